//! Checks the isolation of transactions that append to lists and read them.
//!
//! No element is appended twice to one key. So a read tells the order of the appends that it has seen, and with that the
//! dependencies between transactions. Each level of isolation forbids certain cycles of them, which Adya has named. The time of
//! the check grows with the total length of the reads, so it needs no budget. Only the longest reads of one key can have a
//! quadratic number of dependencies, on the appends that no read shows.
//!
//! | module | job |
//! | --- | --- |
//! | `history` | records transactions, and judges them |
//! | `model` | the levels of isolation |
//! | `anomaly` | the ways to break them, and their names |
//! | `keys` | finds the anomalies and the dependencies that the reads of one key show |
//! | `graph`, `cycles` | the graph of all dependencies, and its short cycles |
//! | `wording` | explains an anomaly |
//! | `isolation` | the check of a run |
//!
//! ```
//! use interregnum_sim::check::transactions::{AnomalyKind, IsolationModel, Step, TransactionHistory};
//!
//! // Each transaction reads one key, and appends to the other one.
//! let mut history = TransactionHistory::default();
//! let one = history.begin(0, vec![Step::Read { key: 0 }, Step::Append { key: 1, element: 7 }]);
//! let other = history.begin(1, vec![Step::Read { key: 1 }, Step::Append { key: 0, element: 8 }]);
//! history.commit(one, vec![vec![]]);
//! history.commit(other, vec![vec![]]);
//!
//! assert!(history.anomalies(IsolationModel::SnapshotIsolation).is_empty());
//! assert_eq!(history.anomalies(IsolationModel::Serializable)[0].kind(), AnomalyKind::G2Item);
//! ```

mod anomaly;
mod cycles;
mod graph;
mod history;
mod isolation;
mod keys;
mod model;
#[cfg(test)]
mod tests;
mod wording;

pub use anomaly::AnomalyKind;
pub use history::{Step, TransactionHistory};
pub use isolation::{Isolation, TransactionDecoder};
pub use model::IsolationModel;
pub(crate) use wording::CycleEdge;
