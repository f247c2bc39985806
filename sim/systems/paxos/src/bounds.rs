//! The bounds that follow from the settings, and that the checks of liveness enforce.

use interregnum_core::{Span, StableHash};

/// The time bounds for recovery after the faults.
#[derive(Clone, Copy, Debug, StableHash)]
pub struct LivenessBounds {
    /// The time until a majority hears one leader: B1.
    pub leader: Span,
    /// The additional time until every client is answered.
    pub patience: Span,
    /// The number of clients that must get an answer. They come first in the numbering of clients.
    pub clients: u32,
    /// The bounds for lagging nodes.
    pub catch_up: CatchUpBounds,
}

/// The bounds for lagging nodes.
#[derive(Clone, Copy, Debug, StableHash)]
pub struct CatchUpBounds {
    /// The time after which every node must have caught up.
    pub within: Span,
    /// The length that the log on a disk must stay below, in slots before the last one applied.
    pub log: u64,
}
