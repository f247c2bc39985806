//! Keeps what has happened in a run, for traces and stories. Nothing here affects a run or its verdict.
//!
//! | module | content |
//! | --- | --- |
//! | [`trace`] | makes one line for each event, and hands it to a [`Recorder`](trace::Recorder) |
//! | [`traced`] | the facts of such lines, from which failures are explained |
//! | `activities` | gives each activity of a real program its place in the trace |
//! | `chronicle` | the stops, cuts and words from which a story is told |
//! | `highlights` | the first and the last notable events, which each outcome keeps |
//! | `lost_change` | what a power failure has lost |
//! | `time_line` | the rows that summarise the highlights of a long run |
//! | [`severity`] | guesses from its words whether a printed line reports an error |

mod activities;
pub mod chronicle;
pub(crate) mod highlights;
pub(crate) mod lost_change;
pub mod severity;
pub(crate) mod time_line;
pub mod trace;
pub mod traced;
