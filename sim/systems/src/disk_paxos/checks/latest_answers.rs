//! K7: an answer about the latest decision must come from the disks, not from the processor's memory.
//!
//! This is judged by the reads that completed after the question, and by the decisions that were durable when the
//! question arrived. After a restart, a processor may record an earlier decision than before. From then on, its records
//! are not judged.

use crate::disk_paxos::properties::K7;
use interregnum_core::OpaqueValue;
use interregnum_core::disk_paxos::{Call, Decision, InstanceNumber, Record, Reply, Ticket};
use interregnum_sim::cluster::event::DiskResult;
use interregnum_sim::prelude::*;
use litemap::LiteMap;

/// A question about the latest decision that has no answer yet.
#[derive(Clone, Debug, StableHash)]
struct LatestQuestion {
    process: ProcessId,
    #[stable_hash(skip)]
    asked_at: TrueTime,
    /// The number of reads that all processors had completed before the question.
    #[stable_hash(skip)]
    reads_before: u64,
    /// The lowest correct answer: every majority of the disks has recorded this decision or a later one.
    lowest_correct: InstanceNumber,
}

#[derive(Clone, Debug, Default, StableHash)]
pub(crate) struct LatestAnswerCheck {
    processors: u8,
    disks: u8,
    questions: LiteMap<CallId, LatestQuestion>,
    /// The decisions recorded in each place of each disk.
    recorded: LiteMap<(NodeId, DiskSlot), RecordedDecision>,
    /// The reads by processor and disk. The clients of a search do not ask for the latest decision.
    #[stable_hash(skip)]
    reads: LiteMap<(ProcessId, NodeId), QueryReads>,
    #[stable_hash(skip)]
    read_count: u64,
}

/// The reads of one processor on one disk. A *query* reads the latest decision of every processor from all disks. Its
/// number is the `turn` of the tickets. Reads are numbered in the order in which they complete.
#[derive(Clone, Debug, Default)]
struct QueryReads {
    /// The first read and the number of reads of each query that is not complete.
    partial: LiteMap<u32, (u64, u8)>,
    /// The latest first read of a query that has read all records.
    complete_from: u64,
}

/// The number of incomplete queries that are kept. A processor uses only the answers to its last query.
const MAX_PARTIAL_QUERIES: usize = 16;

/// The decisions recorded in one place of a disk.
#[derive(Clone, Copy, Debug, Default, StableHash)]
struct RecordedDecision {
    /// The latest decision that was ever written there.
    written: InstanceNumber,
    durable: InstanceNumber,
    /// True if the place may now hold an earlier decision than before, or none. It is then no longer judged.
    is_unreliable: bool,
}

impl LatestAnswerCheck {
    pub(crate) fn new(processors: u8, disks: u8) -> Self {
        Self { processors, disks, ..Self::default() }
    }

    fn on_read(&mut self, process: ProcessId, disk: NodeId, query: u32) {
        self.read_count += 1;
        let reads = self.reads.entry((process, disk)).or_default();
        let (first_read, count) = reads.partial.entry(query).or_insert((self.read_count, 0));
        *count += 1;
        if *count >= self.processors {
            reads.complete_from = reads.complete_from.max(*first_read);
            reads.partial.remove(&query);
        } else if reads.partial.len() > MAX_PARTIAL_QUERIES
            && let Some((&oldest, _)) = reads.partial.first()
        {
            reads.partial.remove(&oldest);
        }
    }

    /// Returns the latest decision that a reader of any majority of the disks must find, unless it finds a later
    /// one.
    ///
    /// This is the median of the disks' latest decisions. For example, if three disks have recorded the decisions 4, 6
    /// and 9, every two of them include one with 6 or 9.
    fn latest_on_every_majority(&self) -> InstanceNumber {
        let disks = NodeId::first(self.disks).map(|disk| NodeId(self.processors + disk.0));
        let latest_on_disk = |disk| {
            let records = self.recorded.iter().filter(|((owner, _), _)| *owner == disk);
            let reliable = records.filter(|(_, record)| !record.is_unreliable);
            reliable.map(|(_, record)| record.durable).max().unwrap_or_default()
        };
        let mut latest_by_disk: Vec<_> = disks.map(latest_on_disk).collect();
        latest_by_disk.sort_unstable();
        latest_by_disk.get(usize::from(self.disks) / 2).copied().unwrap_or_default()
    }

    fn record_write(&mut self, place: (NodeId, DiskSlot), number: InstanceNumber) {
        let record = self.recorded.entry(place).or_default();
        if number < record.written {
            return self.stop_judging(place);
        }
        record.written = number;
    }

    /// Stops judging a place that may now hold an earlier decision than before, or none. Open questions may then have
    /// any answer, because their lowest correct one was computed with this place.
    fn stop_judging(&mut self, place: (NodeId, DiskSlot)) {
        self.recorded.entry(place).or_default().is_unreliable = true;
        for (_, question) in self.questions.iter_mut() {
            question.lowest_correct = InstanceNumber::default();
        }
    }

    /// Judges an answer about the latest decision. The processor must have read a majority of the disks since the
    /// question, and must not report an earlier decision than every majority had when the question arrived.
    fn judge_answer(
        &mut self,
        question: LatestQuestion,
        latest: InstanceNumber,
        judge: &mut Judge,
    ) {
        let LatestQuestion { process, asked_at, reads_before, lowest_correct } = question;
        judge.exercised(&K7);
        // A disk counts if one query read the records of all processors there.
        let own_reads = self.reads.iter().filter(|((reader, _), _)| *reader == process);
        let read_count = own_reads.filter(|(_, reads)| reads.complete_from > reads_before).count();
        let summary = if read_count <= usize::from(self.disks) / 2 {
            format!("{read_count} of {} disks were read for the latest decision", self.disks)
        } else if latest < lowest_correct {
            format!(
                "{latest} is reported as the latest decision, but every majority of the disks has {lowest_correct}"
            )
        } else {
            return;
        };
        let failure = Failure::new(&K7, summary)
            .because(asked_at, process.node, "is asked for the latest decision")
            .because(judge.now(), process.node, "answers");
        judge.fail(failure);
    }
}

impl<V, M> CheckRule<M> for LatestAnswerCheck
where
    V: OpaqueValue,
    M: Machine<Ticket = Ticket, Call = Call<V>, Reply = Reply<V>, Record = Record<V>>,
{
    const PROPERTIES: &[Property] = &[K7];
    const EVENTS: EventKinds = {
        use EventKind::*;
        EventKinds::of(&[
            Called, DiskDone, Replied, Crashed, Halted, Written, Durable, Damaged, Replaced,
        ])
    };

    fn observe(&mut self, event: &Event<'_, M>, view: View<'_, M>, judge: &mut Judge) {
        let now = view.now();
        match *event {
            Event::Called { process, id, call: Call::Latest } => {
                let question = LatestQuestion {
                    process,
                    asked_at: now,
                    reads_before: self.read_count,
                    lowest_correct: self.latest_on_every_majority(),
                };
                self.questions.insert(id, question);
            }
            Event::DiskDone {
                process,
                ticket: Ticket::Look { disk, turn: query },
                end: DiskResult::Read,
            } => self.on_read(process, *disk, *query),
            Event::Replied { id, reply, .. } => {
                let latest = match reply {
                    Reply::Latest(Some(decision)) => decision.number,
                    _ => InstanceNumber::default(),
                };
                if let Some(question) = self.questions.remove(&id) {
                    self.judge_answer(question, latest, judge);
                }
            }
            Event::Written { at, record: Record::Decided(Decision { number, .. }), .. } => {
                if let Volume::Shared(disk) = at.volume {
                    self.record_write((disk, at.slot), *number);
                }
            }
            Event::Durable { node, at, record: Record::Decided(decision), .. } => {
                self.recorded.entry((node, at.slot)).or_default().durable = decision.number;
            }
            Event::Damaged { node, at, .. } => self.stop_judging((node, at.slot)),
            Event::Replaced { node } => {
                let places = self.recorded.keys().copied().filter(|(disk, _)| *disk == node);
                let places: Vec<_> = places.collect();
                for place in places {
                    self.stop_judging(place);
                }
            }
            Event::Crashed { process, .. } | Event::Halted { process, .. } => {
                self.questions.retain(|_, question| question.process != process);
                self.reads.retain(|(reader, _), _| *reader != process);
            }
            _ => {}
        }
    }
}
