//! The error type of this crate.

use std::fmt;
use std::path::Path;

/// An error message for the operator of the node.
#[derive(Debug)]
pub struct Error(String, Kind);

#[derive(Debug, PartialEq, Eq)]
enum Kind {
    Outdated,
    Damaged,
    Other,
}

impl Error {
    /// Returns true if the node has stopped, or does not start, because its data folder has gone back in time.
    #[must_use]
    pub fn is_outdated(&self) -> bool {
        self.1 == Kind::Outdated
    }

    /// Returns true if the node does not start because its data is damaged, incomplete or a copy. It has not run with that data.
    #[must_use]
    pub fn is_damaged(&self) -> bool {
        self.1 == Kind::Damaged
    }

    pub(crate) fn outdated(folder: &Path) -> Self {
        let reason = "this folder is older than the state that other nodes have seen of it, as after a backup was \
                      restored; the node has lost promises, and must not run again";
        Self(format!("{}: {reason}", folder.display()), Kind::Outdated)
    }

    pub(crate) fn damaged(path: &Path, reason: impl fmt::Display) -> Self {
        Self(format!("{}: {reason}", path.display()), Kind::Damaged)
    }

    pub(crate) fn new(message: impl fmt::Display) -> Self {
        Self(message.to_string(), Kind::Other)
    }

    /// Like [`Self::with_path`], for a file whose absence is damage.
    pub(crate) fn of_needed(path: &Path) -> impl FnOnce(std::io::Error) -> Self + '_ {
        move |error| match error.kind() {
            std::io::ErrorKind::NotFound => Self::damaged(path, error),
            _ => Self::with_path(path)(error),
        }
    }

    /// Returns a function that adds the path to an I/O error.
    pub(crate) fn with_path(path: &Path) -> impl FnOnce(std::io::Error) -> Self + '_ {
        move |error| Self::new(format!("{}: {error}", path.display()))
    }
}

impl fmt::Display for Error {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.0)
    }
}

impl std::error::Error for Error {}

macro_rules! from {
    ($($error:ty),*) => {$(
        impl From<$error> for Error {
            fn from(error: $error) -> Self {
                Self::new(error)
            }
        }
    )*};
}
from!(
    redb::CommitError,
    redb::DatabaseError,
    redb::StorageError,
    redb::TableError,
    redb::TransactionError
);
