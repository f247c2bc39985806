//! Workloads for nodes that read and print Maelstrom's lines of JSON, such as WebAssembly modules and client programs.
//!
//! The clients and checks fit any machine whose calls are [`Request`] and whose replies are [`Reply`].
//!
//! | module | holds |
//! | --- | --- |
//! | `protocol` | the lines, requests and replies |
//! | `load` | the field `workload` of a scenario |
//! | `clients` | the choice of requests and of their times |
//! | `final_reads` | the servers and keys that the reads after the faults ask for |
//! | `transactions` | the requests of `txn-list-append` |
//! | `checks` | the properties |

mod checks;
mod clients;
mod final_reads;
mod fresh_keys;
mod habits;
mod history;
mod load;
mod protocol;
mod transactions;

pub use checks::{ALL_PROPERTIES, PROTOCOL, SERVED, checks, checks_never_naming};
pub use clients::Clients;
pub use history::History;
pub use load::{Callers, Kind, Load};
pub use protocol::{
    Message, Printed, Reply, Request, SETUP_CLIENT, Text, grid, parse_line, request_line,
};
pub use transactions::Transaction;
