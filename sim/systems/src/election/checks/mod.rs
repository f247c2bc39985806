//! The checks of leaders, of their requests for periods, and of the replies to clients.
//!
//! | module | contents |
//! | --- | --- |
//! | `leaders` | checks which node leads, and which acts the resource accepts: L1, L6, F3, F2 |
//! | `requests` | checks when nodes ask for a period, how they number their attempts, and for how long they lead: L7, F6, L6 |
//! | `act_replies`, `refusals` | check what clients are told about their acts: F4, F7, V21 |
//! | `steady_leaders` | checks that a leader keeps its leadership, and that all candidates learn of it: V19, V20 |

pub(crate) mod act_replies;
pub(crate) mod leaders;
pub(crate) mod refusals;
pub(crate) mod requests;
pub(crate) mod steady_leaders;
