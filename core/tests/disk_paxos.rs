//! Disk Paxos with a disk that silently loses a write, and with slots that are reused.

use interregnum_core::disk_paxos::{
    Ballot, Block, Call, Config, CorrectRules, Decision, DiskPaxos, InstanceNumber, Proposal,
    Record, Reply, Settings, SlotReuse, record,
};
use interregnum_core::{
    CallId, Context, DiskImage, DiskOutcome, DiskPlace, Effect, Host, Input, LocalTime, Machine,
    NodeId, RecordRange, SlotContent, Span, WallTime, Window,
};
use std::collections::{BTreeMap, VecDeque};
use std::num::NonZeroU32;

type Processor = DiskPaxos<Proposal, CorrectRules>;

/// A processor and its only disk. Operations complete immediately. The timer fires when nothing else is left to
/// do.
struct Harness {
    disk: BTreeMap<u64, Record<Proposal>>,
    /// The number of the write that is lost, or 0. The sync after it still succeeds, because the disk reported
    /// the failure to another sync.
    lost_write: u32,
    write_count: u32,
    effects: VecDeque<Effect<Processor>>,
}

impl Host<Processor> for Harness {
    fn now(&mut self) -> LocalTime {
        LocalTime(0)
    }

    fn wall(&mut self) -> WallTime {
        WallTime(0)
    }

    fn pick(&mut self, _: NonZeroU32) -> u32 {
        0
    }

    fn emit(&mut self, effect: Effect<Processor>) {
        self.effects.push_back(effect);
    }
}

impl Harness {
    /// Carries out an effect. Returns the resulting input for the processor, if any.
    fn carry_out(&mut self, effect: Effect<Processor>) -> Option<Input<Processor>> {
        match effect {
            Effect::Write { at, records: RecordRange::One(record) } => {
                self.write_count += 1;
                if self.write_count != self.lost_write {
                    self.disk.insert(at.slot.0, record);
                }
                None
            }
            Effect::Read { at, ticket } => {
                let record = self.disk.get(&at.slot.0);
                let content = record.map_or(SlotContent::Empty, |record| SlotContent::Intact {
                    home: at,
                    record: *record,
                });
                Some(Input::Disk { ticket, outcome: DiskOutcome::Read(Box::new(content)) })
            }
            Effect::Sync { ticket, .. } => {
                Some(Input::Disk { ticket, outcome: DiskOutcome::Synced })
            }
            _ => None,
        }
    }

    /// Returns the number of blocks on the disk in which `proposal` is committed.
    fn count_committed(&self, proposal: Proposal) -> usize {
        let is_committed = |record: &&Record<Proposal>| match record {
            Record::Block(block) => block.inp == Some(proposal) && block.bal == block.mbal,
            _ => false,
        };
        self.disk.values().filter(is_committed).count()
    }
}

/// Makes the processor decide on a proposal while the write number `lost_write` is lost. Returns the number of
/// retries.
fn decide(lost_write: u32) -> u32 {
    let (disk, proposal) = (NodeId(1), Proposal(7));
    let window = Window { min: Span::ZERO, max: Span::millis(1) };
    let settings = Settings { processors: 1, disks: 1, retry: Span::millis(1), backoff: window };
    let config = Config::new(NodeId(0), settings, CorrectRules).expect("a configuration");
    let (DiskPlace { slot, .. }, format) = record::initial_record(disk);
    let disk = BTreeMap::from([(slot.0, format)]);
    let mut harness = Harness { disk, lost_write, write_count: 0, effects: VecDeque::new() };
    let me = interregnum_core::ProcessId::main(NodeId(0));
    let mut processor =
        Processor::boot(&config, &DiskImage::default(), &mut Context::new(me, &mut harness));
    let call = Call::Propose { number: InstanceNumber(1), proposal };
    let mut next = Some(Input::Call { id: CallId(0), call });
    let (mut armed_timer, mut retry_count) = (None, 0);
    for _ in 0..200 {
        if let Some(input) = next.take() {
            processor.step(&config, input, &mut Context::new(me, &mut harness));
        }
        next = match harness.effects.pop_front() {
            Some(Effect::Reply { reply, .. }) => {
                assert!(matches!(reply, Reply::Decided(decision) if decision.proposal == proposal));
                assert_eq!(harness.count_committed(proposal), 2, "both copies are on the disk");
                return retry_count;
            }
            Some(Effect::Arm { timer, .. }) => {
                armed_timer = Some(timer);
                None
            }
            Some(effect) => harness.carry_out(effect),
            None => {
                retry_count += 1;
                armed_timer.take().map(Input::Timer)
            }
        };
    }
    panic!("nothing is decided");
}

#[test]
fn a_block_counts_only_if_it_is_readable_after_the_sync() {
    assert_eq!(decide(0), 0, "nothing is lost");
    // The processor writes two copies in phase 1 and two in phase 2.
    for lost in 1..=4 {
        assert_eq!(decide(lost), 1, "write {lost} is lost");
    }
}

/// One of two processors that share a disk, whose slots are reused after two instances.
struct Reusing {
    config: Config<CorrectRules>,
    processor: Processor,
}

impl Reusing {
    const DISK: NodeId = NodeId(2);

    fn harness() -> Harness {
        let (DiskPlace { slot, .. }, format) = record::initial_record(Self::DISK);
        let disk = BTreeMap::from([(slot.0, format)]);
        Harness { disk, lost_write: 0, write_count: 0, effects: VecDeque::new() }
    }

    fn boot(node: u8, harness: &mut Harness) -> Self {
        let backoff = Window::exactly(Span::millis(1));
        let settings = Settings { processors: 2, disks: 1, retry: Span::millis(1), backoff };
        let config = Config::new(NodeId(node), settings, CorrectRules).expect("a configuration");
        let config = config.with_slot_reuse(SlotReuse::after(NonZeroU32::new(2).expect("not 0")));
        let mut cx = Context::new(interregnum_core::ProcessId::main(config.me()), harness);
        Self { processor: Processor::boot(&config, &DiskImage::default(), &mut cx), config }
    }

    /// Proposes a value, and returns the reply.
    fn propose(&mut self, harness: &mut Harness, number: u32, value: u64) -> Reply<Proposal> {
        let call = Call::Propose { number: InstanceNumber(number), proposal: Proposal(value) };
        let (mut next, mut armed_timer) = (Some(Input::Call { id: CallId(0), call }), None);
        for _ in 0..500 {
            if let Some(input) = next.take() {
                let me = interregnum_core::ProcessId::main(self.config.me());
                self.processor.step(&self.config, input, &mut Context::new(me, harness));
            }
            match harness.effects.pop_front() {
                Some(Effect::Reply { reply, .. }) => {
                    harness.effects.clear();
                    return reply;
                }
                Some(Effect::Arm { timer, .. }) => armed_timer = Some(timer),
                Some(effect) => next = harness.carry_out(effect),
                None => next = armed_timer.take().map(Input::Timer),
            }
        }
        panic!("the proposal for instance {number} is not answered");
    }
}

/// Returns the decision of an instance for its own number.
fn decision(number: u32) -> Decision<Proposal> {
    Decision { number: InstanceNumber(number), proposal: Proposal(number.into()) }
}

#[test]
fn an_instance_decides_after_a_duel_of_nearly_a_million_ballots() {
    let harness = &mut Reusing::harness();
    let purpose = record::SlotPurpose::Block { number: InstanceNumber(1), of: NodeId(1), copy: 0 };
    let block = Block { mbal: Ballot { counter: 999_998, node: NodeId(1) }, ..Block::NONE };
    harness.disk.insert(record::place(Reusing::DISK, purpose, 2).slot.0, Record::Block(block));
    assert_eq!(Reusing::boot(0, harness).propose(harness, 1, 1), Reply::Decided(decision(1)));
}

#[test]
fn instances_move_to_fresh_slots_when_the_generations_are_used_up() {
    let harness = &mut Reusing::harness();
    let mut first = Reusing::boot(0, harness);
    // The last generation of the first slots consists of the instances 8,586 and 8,587.
    for number in 8_584..8_592 {
        assert_eq!(first.propose(harness, number, number.into()), Reply::Decided(decision(number)));
    }
    assert_eq!(harness.disk.len(), 10, "the format, a decision, and two copies of four blocks");
    let mut propose = |number| Reusing::boot(1, harness).propose(harness, number, 0);
    assert_eq!(propose(8_585), Reply::Latest(Some(decision(8_591))));
    assert_eq!(propose(8_587), Reply::Decided(decision(8_587)));
    assert_eq!(
        first.propose(harness, u32::MAX, u32::MAX.into()),
        Reply::Decided(decision(u32::MAX))
    );
}

#[test]
fn reused_slots_give_no_instance_a_second_or_a_foreign_value() {
    let harness = &mut Reusing::harness();
    let mut first = Reusing::boot(0, harness);
    for number in 1..=9 {
        assert_eq!(first.propose(harness, number, number.into()), Reply::Decided(decision(number)));
    }
    assert_eq!(harness.disk.len(), 6, "the format, a decision, and two copies of two blocks");
    assert_eq!(first.propose(harness, 7, 0), Reply::Latest(Some(decision(9))));
    // A processor that has just started finds the later instance in its own block, or in that of the other one.
    for node in [0, 1] {
        let mut propose = |number| Reusing::boot(node, harness).propose(harness, number, 0);
        assert_eq!(propose(7), Reply::Latest(Some(decision(9))));
        assert_eq!(propose(9), Reply::Decided(decision(9)));
    }
    assert_eq!(Reusing::boot(1, harness).propose(harness, 10, 10), Reply::Decided(decision(10)));
}
