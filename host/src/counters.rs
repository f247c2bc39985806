//! Counts the problems of a node's connections.

use std::sync::atomic::{AtomicU64, Ordering::Relaxed};

/// Counters of a node's connections.
#[derive(Debug, Default)]
pub struct ConnectionCounters {
    refused_connections: AtomicU64,
    dropped_frames: AtomicU64,
    opened_connections: AtomicU64,
}

impl ConnectionCounters {
    /// Returns the number of refused connections: without the right key, from other clusters, from outdated nodes, and over
    /// the limits.
    #[must_use]
    pub fn refused_connections(&self) -> u64 {
        self.refused_connections.load(Relaxed)
    }

    /// Returns the number of messages and answers that were dropped because the receiver could not be reached in time.
    /// Those that were under way when a connection broke are not counted.
    #[must_use]
    pub fn dropped_frames(&self) -> u64 {
        self.dropped_frames.load(Relaxed)
    }

    /// Returns the number of connections that this process has opened. It grows each time one has broken.
    #[must_use]
    pub fn opened_connections(&self) -> u64 {
        self.opened_connections.load(Relaxed)
    }

    pub(crate) fn add_opened_connection(&self) {
        self.opened_connections.fetch_add(1, Relaxed);
    }

    pub(crate) fn add_refused_connection(&self) {
        self.refused_connections.fetch_add(1, Relaxed);
    }

    pub(crate) fn add_dropped_frames(&self, count: usize) {
        self.dropped_frames.fetch_add(count as u64, Relaxed);
    }
}
