//! Follows a number from the call that writes it, through the sockets and into the files of real programs.
//!
//! The number is recognised only as decimal text, and only in bytes from a node that has it already.

use crate::cluster::clock::TrueTime;
use crate::cluster::event::EventKind;
use crate::record::traced::TracedEvent;
use interregnum_core::{Activity, FileActivity, NodeId, NodeSet};

/// The first arrival of the number at a node. All times are virtual.
#[derive(Clone, Debug)]
pub struct ValueOnNode {
    /// The time of the arrival.
    pub at_ns: u64,
    /// The node.
    pub node: NodeId,
    /// The sender.
    pub from: NodeId,
    /// The first write of the number to each file of the node.
    pub writes: Vec<ValueInFile>,
}

/// A write of the number to a file.
#[derive(Clone, Debug)]
pub struct ValueInFile {
    /// The time of the write.
    pub at_ns: u64,
    /// The latest path of the file.
    pub path: String,
    /// The time at which the next sync of the file has begun.
    pub sync_ns: Option<u64>,
}

pub(super) struct FollowedValue {
    digits: String,
    holders: NodeSet,
    pub(super) arrivals: Vec<ValueOnNode>,
}

impl FollowedValue {
    pub(super) fn new(digits: &str) -> Self {
        Self { digits: digits.to_owned(), holders: NodeSet::EMPTY, arrivals: Vec::new() }
    }

    fn is_in(&self, bytes: &[u8]) -> bool {
        bytes.split(|byte| !byte.is_ascii_digit()).any(|number| number == self.digits.as_bytes())
    }

    pub(super) fn add_line(&mut self, line: &TracedEvent) {
        if line.kind == EventKind::Called
            && self.is_in(line.value().as_bytes())
            && let Some(node) = line.node()
        {
            self.holders.insert(NodeId(node));
        }
    }

    pub(super) fn add_activity(&mut self, at: TrueTime, node: NodeId, activity: &Activity) {
        if let Activity::Reads { link, bytes, .. } = activity
            && self.holders.contains(link.peer)
            && !self.holders.contains(node)
            && self.is_in(bytes)
        {
            self.holders.insert(node);
            let from = link.peer;
            self.arrivals.push(ValueOnNode { at_ns: at.0, node, from, writes: Vec::new() });
        }
        let Activity::File { path, operation } = activity else { return };
        let Some(index) = self.arrivals.iter().position(|it| it.node == node) else { return };
        if let FileActivity::Write { bytes, .. } = operation
            && self.arrivals[index].writes.iter().all(|write| write.path != *path)
            && self.is_in(bytes)
        {
            self.arrivals[index].writes.push(ValueInFile {
                at_ns: at.0,
                path: path.clone(),
                sync_ns: None,
            });
        }
        for write in &mut self.arrivals[index].writes {
            match operation {
                FileActivity::RenameFrom(former) if *former == write.path => {
                    write.path.clone_from(path)
                }
                FileActivity::Sync if *path == write.path || path.is_empty() => {
                    write.sync_ns.get_or_insert(at.0);
                }
                _ => {}
            }
        }
    }
}
