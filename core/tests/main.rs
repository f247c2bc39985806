//! Scripted tests of machines: a test decides every step. Random runs and searches are in `sim/systems/tests` and
//! `scenarios`.

mod disk_paxos;
mod harness;
mod layers;
mod leadership;
mod networked;
mod paxos;
mod paxos_lease;
