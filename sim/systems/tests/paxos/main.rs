//! Tests of Paxos in the simulator, and of its checks on scripted events.

mod agreement;
mod audit;
mod caveats;
mod damage;
mod durability;
mod explore;
mod faults;
mod lease_holder;
mod leases;
mod linearizability;
mod liveness;
mod member_verdicts;
mod members;
mod parts;
mod recording;
mod reduction;
mod replay;
mod runs;
mod script;
mod stack;
mod varied;
