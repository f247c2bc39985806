//! A scripted sequence of events for the judge, with assertions about its findings.

use interregnum_core::consensus::{ClientId, LogEntry, LogSlot, Operation, Replica, RequestId};
use interregnum_core::kv::{Kv, KvCommand, KvOutput, KvQuery};
use interregnum_core::paxos::record::EntryArea;
use interregnum_core::paxos::{Ballot, Batch, Call, Promise, ReadMode, Reply, Snapshot};
use interregnum_paxos::evidence::PaxosEvent;
use interregnum_paxos::internals::PropertyJudge;
use interregnum_paxos::{CatchUpBounds, LivenessBounds};
use interregnum_sim::check::Finding;
use interregnum_sim::prelude::*;
use std::ops::{Range, RangeInclusive};

/// Events in a cluster of three nodes, one millisecond apart.
pub(super) struct Script {
    pub(super) property_judge: PropertyJudge<Kv>,
    pub(super) now: TrueTime,
    report: Report,
    call_counts: [u64; 2],
    /// The place of each node's next snapshot: the one that its pointer does not name.
    pub(super) next_snapshot_places: [usize; 3],
}

const BOUNDS: LivenessBounds = LivenessBounds {
    leader: Span::millis(100),
    patience: Span::millis(100),
    clients: 2,
    catch_up: CatchUpBounds { within: Span::millis(300), log: 10 },
};

pub(super) fn ballot(round: u64, node: u8) -> Ballot {
    Ballot { round, node: NodeId(node) }
}

/// Request `request` of client 0, which writes that number to key 1.
pub(super) fn put(request: u64) -> LogEntry<Kv> {
    LogEntry::Request {
        client: ClientId(0),
        request: RequestId(request),
        operation: Operation::Command(KvCommand::Put { key: 1, value: request }),
    }
}

/// Returns the state after these entries, which start at slot 1.
pub(super) fn replay(entries: &[LogEntry<Kv>]) -> Replica<Kv> {
    let mut replica = Replica::default();
    for (slot, entry) in (1..).zip(entries) {
        replica.apply(LogSlot(slot), entry);
    }
    replica
}

pub(super) fn applied(slot: u64, output: Option<u64>) -> Reply<Kv> {
    Reply::Applied { slot: LogSlot(slot), output: KvOutput::Value(output) }
}

pub(super) fn read(as_of: u64, output: Option<u64>) -> Reply<Kv> {
    Reply::Read { as_of: LogSlot(as_of), output: KvOutput::Value(output) }
}

impl Script {
    pub(super) fn new() -> Self {
        Self {
            property_judge: PropertyJudge::new(3, BOUNDS),
            now: TrueTime::ZERO,
            report: Report::default(),
            call_counts: [0; 2],
            next_snapshot_places: [0; 3],
        }
    }

    /// Returns a script for which V1 and V7 are not judged.
    pub(super) fn without_liveness() -> Self {
        Self { report: Report::excusing(vec!["V1", "V7"]), ..Self::new() }
    }

    pub(super) fn event(&mut self, event: PaxosEvent<'_, Kv>) -> &mut Self {
        self.now = self.now.after(Span::millis(1));
        self.property_judge.observe(self.now, &event, &mut self.report);
        self
    }

    pub(super) fn wait(&mut self, millis: u64) -> &mut Self {
        self.now = self.now.after(Span::millis(millis));
        self
    }

    /// The owner of `ballot` sends an accept.
    pub(super) fn accept(&mut self, ballot: Ballot, slot: u64, entry: &LogEntry<Kv>) -> &mut Self {
        let slot = LogSlot(slot);
        let chosen_upto = LogSlot::ZERO;
        self.event(PaxosEvent::Accept { from: ballot.node, ballot, slot, entry, chosen_upto })
    }

    /// Acceptances become durable at these nodes.
    pub(super) fn durable(
        &mut self,
        nodes: &[u8],
        ballot: Ballot,
        slot: u64,
        entry: &LogEntry<Kv>,
    ) -> &mut Self {
        for node in nodes {
            let node = NodeId(*node);
            let slot = LogSlot(slot);
            self.event(PaxosEvent::DurableAccepted {
                node,
                ballot,
                slot,
                entry,
                lane: EntryArea::Zero,
            });
        }
        self
    }

    /// These requests are chosen in ballot 1, one in the slot of the same number.
    pub(super) fn chosen(&mut self, puts: RangeInclusive<u64>) -> &mut Self {
        for request in puts {
            self.durable(&[0, 1], ballot(1, 0), request, &put(request));
        }
        self
    }

    pub(super) fn claim_upto(&mut self, node: u8, upto: u64) -> &mut Self {
        self.event(PaxosEvent::ClaimedUpto { from: NodeId(node), upto: LogSlot(upto) })
    }

    /// `node` erases its records of these slots.
    pub(super) fn erase(&mut self, node: u8, slots: Range<u64>) -> &mut Self {
        let first = LogSlot(slots.start);
        self.event(PaxosEvent::Erased { node: NodeId(node), first, end: LogSlot(slots.end) })
    }

    /// Node 2 sends a promise that is on its disk.
    pub(super) fn send_promise(&mut self, promise: &Promise<Kv>) {
        let node = NodeId(2);
        let ballot = promise.ballot;
        self.event(PaxosEvent::DurablePromised { node, copy: 0, ballot });
        self.event(PaxosEvent::Promised { from: node, promise });
    }

    pub(super) fn send_batch(&mut self, first: u64, entries: &[LogEntry<Kv>]) -> &mut Self {
        let batch =
            Batch { first: LogSlot(first), entries: entries.to_vec(), chosen_upto: LogSlot::ZERO };
        self.event(PaxosEvent::ClaimedEntries { from: NodeId(2), batch: &batch })
    }

    /// `node` reports its state and stores a snapshot at the place that its pointer does not name.
    pub(super) fn snapshot(&mut self, node: u8, applied: u64, replica: &Replica<Kv>) -> &mut Self {
        self.report_state(node, applied, replica).store_snapshot(node, applied, replica)
    }

    pub(super) fn store_snapshot(
        &mut self,
        node: u8,
        applied: u64,
        replica: &Replica<Kv>,
    ) -> &mut Self {
        let snapshot = Snapshot { applied: LogSlot(applied), replica: replica.clone() };
        let place = self.next_snapshot_places[usize::from(node)];
        self.event(PaxosEvent::DurableSnapshot { node: NodeId(node), place, snapshot: &snapshot })
    }

    /// `node`'s pointer names the place of its last snapshot.
    pub(super) fn pointer(&mut self, node: u8, applied: u64, log_start: u64) -> &mut Self {
        let applied = LogSlot(applied);
        let log_start = LogSlot(log_start);
        let next = &mut self.next_snapshot_places[usize::from(node)];
        let place = std::mem::replace(next, 1 - *next);
        self.event(PaxosEvent::Truncated { node: NodeId(node), place, applied, log_start })
    }

    pub(super) fn report_state(&mut self, node: u8, slot: u64, replica: &Replica<Kv>) -> &mut Self {
        let node = NodeId(node);
        let applied = LogSlot(slot);
        self.event(PaxosEvent::StateTold { node, applied, state: replica.fingerprint() })
    }

    /// Client `client` makes a call.
    fn call(&mut self, client: u32, call: &Call<Kv>) -> CallId {
        let call_counts = &mut self.call_counts[client as usize];
        *call_counts += 1;
        let id = CallId(u64::from(client) << 32 | *call_counts);
        self.event(PaxosEvent::Asked { client: Client(client), id, call });
        id
    }

    pub(super) fn call_put(&mut self, request: u64) -> CallId {
        let command = KvCommand::Put { key: 1, value: request };
        self.call(0, &Call::Submit { client: ClientId(0), request: RequestId(request), command })
    }

    pub(super) fn call_read(&mut self, client: u32, request: u64) -> CallId {
        let of = ClientId(client);
        let request = RequestId(request);
        let query = KvQuery::Get { key: 1 };
        let mode = ReadMode::Lease;
        self.call(client, &Call::Read { client: of, request, query, mode })
    }

    pub(super) fn reply(&mut self, id: CallId, reply: &Reply<Kv>) -> &mut Self {
        self.event(PaxosEvent::Replied { node: NodeId(0), id, reply })
    }

    /// A node sends the reply, and it reaches the client.
    pub(super) fn deliver_answer(&mut self, id: CallId, reply: &Reply<Kv>) -> &mut Self {
        self.reply(id, reply);
        let client = Client(u32::try_from(id.0 >> 32).expect("a client"));
        self.event(PaxosEvent::Answered { client, id, reply })
    }

    pub(super) fn calm(&mut self) -> &mut Self {
        self.event(PaxosEvent::Calm { healed: NodeSet::first(2) })
    }

    pub(super) fn finish(&mut self) -> &mut Self {
        self.property_judge.finish(self.now, &mut self.report);
        self
    }

    fn failure(&self) -> Option<&Failure> {
        self.report.failure()
    }

    /// Returns the property that failed, if any, and the kind of finding.
    pub(super) fn finding(&self) -> Option<(&'static str, Finding)> {
        self.failure().map(|failure| (failure.property.id, failure.finding))
    }

    /// Returns the evidence of the failure: time in milliseconds, node and description.
    pub(super) fn facts(&self) -> Vec<(u64, Option<u8>, &str)> {
        let evidence = self.failure().map_or(&[][..], |failure| &failure.evidence);
        evidence.iter().map(|fact| (fact.at_ns / 1_000_000, fact.node, &*fact.what)).collect()
    }

    #[track_caller]
    pub(super) fn assert_violated(&self, property: &'static str) {
        assert_eq!(self.finding(), Some((property, Finding::Violated)), "{:?}", self.failure());
    }

    #[track_caller]
    pub(super) fn assert_inconsistent(&self, property: &'static str) {
        let expected = Some((property, Finding::InconsistentEvidence));
        assert_eq!(self.finding(), expected, "{:?}", self.failure());
    }

    #[track_caller]
    pub(super) fn assert_ok(&self) {
        assert_eq!(self.finding(), None, "{:?}", self.failure());
    }

    /// Returns the number of times that the property was exercised.
    pub(super) fn exercised(&self, property: &str) -> u64 {
        let tallies = self.property_judge.tallies();
        tallies.iter().find(|t| t.property.id == property).map_or(0, |counts| counts.exercised)
    }
}
