//! Complete protocols with their tests. `cargo test -p interregnum-testkit --test examples` runs them.

mod election;
mod numbers;
mod raft;
mod register;
mod two_phase_commit;
