//! Acceptances that are on a disk but do not count yet, because their node does not know that they are durable.
//!
//! After a power failure or a failed sync, a write may be on the disk although its node treats it as lost. If it
//! decays before the node's next life reads it, no node has relied on it, and the node may forget it: a torn write
//! looks the same as a decayed one. If every acceptance counted that was durable at some time, an entry could count as
//! chosen that no correct node has to remember. A2 would then blame the next leader.
//!
//! For example, n1 accepts an entry, and the power fails before its sync completes. The entry reached the disk, but the
//! sector decays before n1 restarts. n1 then promises a later ballot and reports an empty slot, which is correct: n1
//! never told any node that it accepted the entry.
//!
//! If disks can be damaged, an acceptance therefore counts only once a sync completes at its node. A node that reveals
//! the acceptance earlier violates another rule anyway. Three cases need care:
//!
//! - If the record decays before that sync completes, the acceptance still counts in the same life, because the node
//!   cannot know of the damage. The next life can, so there it no longer counts.
//! - If a temporary error hides the record when the node starts, the acceptance waits for the node's next life, which
//!   may find it.
//! - If the node is already overwriting the record with a later ballot's, it will never acknowledge the earlier one, and
//!   the write may tear it. The acceptance waits until that write is durable, or for the node's next life.
//!
//! If disks cannot be damaged, every durable acceptance counts at once.
//!
//! A sync that was issued before the write may complete after it. The acceptance then counts slightly too early. This
//! makes A5 more lenient. It does no harm to a machine that writes each acceptance twice under one sync, or that
//! treats every unreadable entry as lost.

use super::property_judge::PropertyJudge;
use crate::checks::safety::acceptors::AcceptorJudge;
use crate::evidence::{LogMachine, PaxosEvent, area_of};
use interregnum_core::consensus::{App, LogEntry, LogSlot};
use interregnum_core::paxos::{Ballot, Record};
use interregnum_sim::cluster::event::DiskResult;
use interregnum_sim::prelude::*;
use std::collections::{BTreeMap, BTreeSet};

/// The durable acceptances that do not count yet.
#[derive(Clone, Debug, StableHash)]
pub(crate) struct UncountedAcceptances<A: App> {
    acceptances: Vec<Acceptance<A>>,
    /// The places that each node could not read when it started and has not written since. The node treats their
    /// records as lost, whether or not the records still exist or are still being written.
    unreadable: BTreeSet<(NodeId, DiskPlace)>,
    /// Those of these places that gave old content instead of an error, so that the node cannot report their loss.
    stale: BTreeSet<(NodeId, DiskPlace)>,
    /// The ballot of the latest acceptance that each node wrote to a place in this life, until it is durable.
    being_written: BTreeMap<(NodeId, DiskPlace), Ballot>,
}

#[derive(Clone, Debug, StableHash)]
struct Acceptance<A: App> {
    node: NodeId,
    at: DiskPlace,
    slot: LogSlot,
    ballot: Ballot,
    entry: LogEntry<A>,
    /// True if the record was damaged in the meantime.
    is_damaged: bool,
}

impl<A: App> UncountedAcceptances<A> {
    pub(crate) const fn new() -> Self {
        Self {
            acceptances: Vec::new(),
            unreadable: BTreeSet::new(),
            stale: BTreeSet::new(),
            being_written: BTreeMap::new(),
        }
    }

    /// Marks the acceptance at a place as damaged, or all acceptances of `node` if `at` is `None`.
    fn mark_damaged(&mut self, node: NodeId, at: Option<DiskPlace>) {
        let is_affected = |acceptance: &&mut Acceptance<A>| {
            acceptance.node == node && at.is_none_or(|at| at == acceptance.at)
        };
        for affected in self.acceptances.iter_mut().filter(is_affected) {
            affected.is_damaged = true;
        }
    }

    /// Drops the acceptances that `node` cannot find when it starts.
    ///
    /// It also drops those that a stale read hid in its previous life, if the node promised a higher ballot without
    /// reporting them. The node can no longer be said to have accepted them. After a read error it must report the slot
    /// as lost, so that acceptance stays.
    fn on_restarted(&mut self, node: NodeId, acceptors: &AcceptorJudge) {
        let stale = &self.stale;
        let is_unreported = |acceptance: &Acceptance<A>| {
            stale.contains(&(node, acceptance.at))
                && acceptors.has_promised_above(node, acceptance.ballot)
        };
        self.acceptances.retain(|acceptance| {
            acceptance.node != node || !(acceptance.is_damaged || is_unreported(acceptance))
        });
        self.unreadable.retain(|(owner, _)| *owner != node);
        self.stale.retain(|(owner, _)| *owner != node);
        self.being_written.retain(|(owner, _), _| *owner != node);
    }

    /// Records that a temporary error keeps `node` from reading a place when it starts.
    fn on_read_failed(&mut self, node: NodeId, at: DiskPlace, is_stale: bool) {
        self.unreadable.insert((node, at));
        if is_stale {
            self.stale.insert((node, at));
        }
    }

    /// Records a write by `node`. It overwrites any acceptance that the node could not read at that place, which never
    /// counts. But a write of an acceptance in the same `ballot` only restores a copy, and the original stays if it fails.
    fn on_written(&mut self, node: NodeId, at: DiskPlace, ballot: Option<Ballot>) {
        if self.unreadable.remove(&(node, at)) {
            self.stale.remove(&(node, at));
            self.acceptances.retain(|acceptance| {
                (acceptance.node, acceptance.at) != (node, at) || Some(acceptance.ballot) == ballot
            });
        }
    }

    /// Passes the acceptances that count after a completed sync of `node` to `count`, oldest first.
    fn on_synced(&mut self, node: NodeId, mut count: impl FnMut(&Acceptance<A>)) {
        self.acceptances.retain(|acceptance| {
            let place = (node, acceptance.at);
            let is_counted = acceptance.node == node
                && !self.unreadable.contains(&place)
                && self.being_written.get(&place).is_none_or(|later| *later <= acceptance.ballot);
            if is_counted {
                count(acceptance);
            }
            !is_counted
        });
    }

    /// Keeps a durable acceptance until it counts, and drops it if it never will. Returns true if the event needs no
    /// further judging.
    pub(crate) fn track<M: LogMachine<App = A>>(
        &mut self,
        event: &Event<'_, M>,
        now: TrueTime,
        property_judge: &mut PropertyJudge<A>,
        report: &mut Report,
    ) -> bool {
        match *event {
            Event::Durable { node, at, record, .. } => {
                let Some(&Record::Accepted { slot, ballot, ref entry }) = M::log_record(record)
                else {
                    return false;
                };
                let Some(area) = area_of(at.slot, slot) else { return false };
                let being_written = &mut self.being_written;
                if being_written.get(&(node, at)) == Some(&ballot) {
                    being_written.remove(&(node, at));
                }
                // An old acceptance that a node finds late and copies is no newer than the original.
                if !property_judge.acceptors.has_promised_above(node, ballot) {
                    let entry = entry.clone();
                    self.acceptances.push(Acceptance {
                        node,
                        at,
                        slot,
                        ballot,
                        entry,
                        is_damaged: false,
                    });
                }
                let stored = PaxosEvent::Stored { node, ballot, slot, entry, lane: area };
                property_judge.observe(now, &stored, report);
                true
            }
            Event::DiskDone { process, end: DiskResult::Synced, .. } => {
                let node = process.node;
                self.on_synced(node, |acceptance| {
                    let Acceptance { slot, ballot, ref entry, .. } = *acceptance;
                    let counted = PaxosEvent::Counted { node, ballot, slot, entry };
                    property_judge.observe(now, &counted, report);
                });
                true
            }
            Event::Damaged { node, at, .. } => {
                self.mark_damaged(node, Some(at));
                false
            }
            Event::Replaced { node } => {
                self.mark_damaged(node, None);
                false
            }
            Event::Written { process, at, record } => {
                let mut written_ballot = None;
                if let Some(Record::Accepted { ballot, .. }) = M::log_record(record) {
                    self.being_written.insert((process.node, at), *ballot);
                    written_ballot = Some(*ballot);
                }
                self.on_written(process.node, at, written_ballot);
                true
            }
            Event::Misread { process, at, stale } => {
                self.on_read_failed(process.node, at, stale);
                false
            }
            Event::Booted { process, .. } => {
                self.on_restarted(process.node, &property_judge.acceptors);
                false
            }
            _ => false,
        }
    }
}
