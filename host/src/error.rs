//! The error type of this crate.

use std::fmt;
use std::path::Path;

/// An error message for the operator of the node.
#[derive(Debug)]
pub struct Error(String);

const OUTDATED: &str = "this folder is older than the state that other nodes have seen of it, as after a backup was \
                        restored; the node has lost promises, and must not run again";

impl Error {
    /// Returns true if the node has stopped, or does not start, because its data folder has gone back in time.
    #[must_use]
    pub fn is_outdated(&self) -> bool {
        self.0.ends_with(OUTDATED)
    }

    pub(crate) fn outdated(folder: &Path) -> Self {
        Self(format!("{}: {OUTDATED}", folder.display()))
    }

    pub(crate) fn new(message: impl fmt::Display) -> Self {
        Self(message.to_string())
    }

    /// Returns a function that adds the path to an I/O error.
    pub(crate) fn with_path(path: &Path) -> impl FnOnce(std::io::Error) -> Self + '_ {
        move |error| Self(format!("{}: {error}", path.display()))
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
