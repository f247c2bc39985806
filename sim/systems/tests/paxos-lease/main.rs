//! Tests of PaxosLease in the simulator, and of its checks on scripted events.

mod clocks;
mod judge;
mod moot;
mod reduction;
mod runs;
mod terms;
