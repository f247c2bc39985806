//! Items for the other crates of this project. They may change in any release.

#[cfg(feature = "leadership")]
pub use crate::leadership::service::silences::Silence;
#[cfg(feature = "recovery")]
pub use crate::recovery::echo::Echo;

/// The name of the planted bug with which Paxos and the service on top of it behave as in version 0.1.3. Recordings of that
/// version can be executed only with it.
pub const FIXED_TIMING: &str = "fixed-timing";
