//! Runs unchanged Linux programs as the nodes of a test. `docs/programs.md` is the guide.

#![cfg(all(target_os = "linux", target_env = "gnu", target_pointer_width = "64"))]

#[cfg(target_arch = "x86_64")]
mod kernel;
mod limits;
mod net;
#[cfg(target_arch = "x86_64")]
mod tracer;

pub use limits::step_seconds;
pub use net::{
    Error, Hosts, Id, Inbound, Network, OptionName, Outbound, Packet, Protocol, SIMULATED,
    decode_address, earlier, encode_address, hosts,
};
