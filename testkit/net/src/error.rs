//! The ways in which a call fails.

use libc::c_int;

/// The reason why a call has failed.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Error {
    /// A value of `errno`.
    Code(c_int),
    /// The simulation cannot do this. The text continues the name of the node, and gives the remedy if there is one.
    Unsupported(String),
}

impl From<c_int> for Error {
    fn from(code: c_int) -> Self {
        Self::Code(code)
    }
}

impl From<String> for Error {
    fn from(text: String) -> Self {
        Self::Unsupported(text)
    }
}
