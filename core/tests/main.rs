//! Scripted tests of machines: a test decides every step. Random runs and searches are in `systems/tests` and
//! `scenarios`.

mod disk_paxos;
mod former_rules;
mod harness;
mod layers;
mod leadership;
mod networked;
mod paxos;
mod paxos_lease;
