//! Tests of the built-in systems in the simulator, a folder for each. They are one program, so that slow tests of one
//! system run beside those of the others.

#[path = "disk-paxos/main.rs"]
mod disk_paxos;
#[path = "election/main.rs"]
mod election;
#[path = "leadership/main.rs"]
mod leadership;
#[path = "paxos/main.rs"]
mod paxos;
#[path = "paxos-lease/main.rs"]
mod paxos_lease;
#[path = "recovery/main.rs"]
mod recovery;
#[path = "register/main.rs"]
mod register;

mod common;
mod conformance;
mod support;
