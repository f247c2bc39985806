//! The members of the cluster, as the era records on the disks show them.

use crate::leadership::process::Process;
use interregnum_core::paxos::eras::Record;
use interregnum_core::{Layered, Layers, NodeId, NodeSet, Volume};
use interregnum_sim::cluster::event::Event;
use litemap::LiteMap;

/// Spares and removed nodes have no session, so nothing is owed to their clients.
#[derive(Clone, Debug, Default)]
pub(crate) struct Members {
    /// The members of the newest era that any node has begun to enter.
    pub(crate) nodes: NodeSet,
    newest_era: u64,
    /// The era of the log on each volume. If a power failure destroys an era record, its node goes on with the other volume.
    eras: LiteMap<(NodeId, Volume), u64>,
}

impl Members {
    pub(crate) fn new(founders: NodeSet) -> Self {
        Self { nodes: founders, ..Self::default() }
    }

    /// Needs the events `Written`. Returns true if the members have changed.
    pub(crate) fn follow(&mut self, event: &Event<'_, Process>) -> bool {
        let Event::Written { process, record: Layers::Lower(Record::Era(record)), .. } = event
        else {
            return false;
        };
        let volume = Process::outward(Volume::Local(record.volume));
        self.eras.insert((process.node, volume), record.era.number);
        let is_newer = record.era.number > self.newest_era;
        if is_newer {
            self.newest_era = record.era.number;
            self.nodes = record.era.members;
        }
        is_newer
    }

    pub(crate) fn era_of(&self, node: NodeId, volume: Volume) -> u64 {
        self.eras.get(&(node, volume)).copied().unwrap_or(0)
    }
}
