//! Compares the exhaustive search with that of stateright, on clusters of Paxos.
//!
//! In `cluster`, both search the same model, so they must visit the same states and reach the same verdict. That cannot
//! show a mistake in the model, so in `synods` stateright searches a Paxos of its own, which must have the same outcomes.

mod cluster;
mod peer;
mod synod;
mod synods;

fn pool(threads: usize) -> rayon::ThreadPool {
    rayon::ThreadPoolBuilder::new().num_threads(threads).build().expect("threads")
}
