//! The machine that the examples in the documentation of the testkit share. If each example included the source, each would
//! have a type of its own, and would compile the simulator again.

include!("../src/docs/gossip.rs");
