//! The built-in systems: the settings, clients, checks and planted bugs with which the simulator runs the protocols of the core.
//! Each system is a feature, so that a build can leave it out.
//!
//! They use the same public interfaces as systems of other projects. `paxos` is a crate of its own, because a dev build optimises
//! only that system.

#[cfg(feature = "disk-paxos")]
pub mod disk_paxos;
#[cfg(feature = "election")]
pub mod election;
#[cfg(feature = "leadership")]
pub mod leadership;
#[cfg(any(feature = "disk-paxos", feature = "paxos-lease"))]
mod pause;
#[cfg(feature = "paxos-lease")]
pub mod paxos_lease;
#[cfg(feature = "recovery")]
pub mod recovery;
#[cfg(feature = "register")]
pub mod register;

use interregnum_sim::registry::{AnySystem, Registry};

/// Returns the built-in systems.
#[must_use]
pub fn registry() -> Registry {
    let systems: Vec<Box<dyn AnySystem>> = Vec::from([
        #[cfg(feature = "paxos")]
        interregnum_paxos::register(),
        #[cfg(feature = "paxos-lease")]
        paxos_lease::register(),
        #[cfg(feature = "recovery")]
        recovery::register(),
        #[cfg(feature = "register")]
        register::register(),
        #[cfg(feature = "leadership")]
        leadership::register(),
        #[cfg(feature = "election")]
        election::register(),
        #[cfg(feature = "disk-paxos")]
        disk_paxos::register(),
    ]);
    systems.into_iter().fold(Registry::new(), Registry::with)
}
