//! The one-line summary of a process's state for traces.

use super::{LeadershipProcess, RoleKey, RoleLog, Rules};
use core::fmt;

impl<R: Rules, N: RoleKey, L: RoleLog<R, N>> fmt::Display for LeadershipProcess<R, N, L> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Service(service) => service.fmt(f),
            Self::Store(store) => write!(f, "{store:?}"),
            Self::Client(client) => client.fmt(f),
            Self::Library(library) => write!(f, "{}; {}", library.client(), library.service()),
        }
    }
}
