//! Exit codes. Those above 64 follow `sysexits.h` and the shell, so that few programs use them for something else.

use std::fmt::Display;
use std::path::Path;

pub(crate) const SUCCESS: u8 = 0;
/// The request could not be carried out, or the cluster has no majority.
pub(crate) const FAILED: u8 = 1;
/// The command line or a file is wrong.
pub(crate) const USAGE: u8 = 2;
/// The service of the node cannot be reached, or it refuses the program.
pub(crate) const UNAVAILABLE: u8 = 69;
/// The role was not obtained in time, so the program never started.
pub(crate) const NOT_ELECTED: u8 = 75;
/// The program was stopped because it lost its role.
pub(crate) const ROLE_LOST: u8 = 76;
pub(crate) const NOT_EXECUTABLE: u8 = 126;
pub(crate) const NOT_FOUND: u8 = 127;

/// Returns the code by which shells report that a signal has ended a process.
pub(crate) fn of_signal(signal: i32) -> u8 {
    u8::try_from(128 + signal).unwrap_or(u8::MAX)
}

/// The exit code of a command, or its failure.
pub(crate) type Outcome = Result<u8, Failure>;

/// An error message with its exit code.
#[derive(Debug)]
pub(crate) struct Failure {
    pub(crate) code: u8,
    pub(crate) message: String,
}

impl Failure {
    pub(crate) fn new(code: u8, message: impl Display) -> Self {
        Self { code, message: message.to_string() }
    }

    pub(crate) fn usage(message: impl Display) -> Self {
        Self::new(USAGE, message)
    }

    pub(crate) fn failed(message: impl Display) -> Self {
        Self::new(FAILED, message)
    }

    /// Returns a function that adds the path to an error.
    pub(crate) fn of_file<E: Display>(path: &Path) -> impl FnOnce(E) -> Self + '_ {
        move |error| Self::failed(format!("{}: {error}", path.display()))
    }
}

impl From<interregnum_host::Error> for Failure {
    fn from(error: interregnum_host::Error) -> Self {
        Self::failed(error)
    }
}
