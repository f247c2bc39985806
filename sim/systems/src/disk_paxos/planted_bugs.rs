//! The planted bugs of Disk Paxos: a table with one row for each bug, and the rules that deviate where a bug is
//! planted.

use interregnum_core::disk_paxos::{
    Ballot, Block, CorrectRules, Decision, DiskPaxos, InstanceNumber, Phase, Proposal, Rules,
};
use interregnum_core::{Machine, NodeId, OpaqueValue};

/// The blocks on the disks show that a decision is not safe, even if no client notices.
const DISKS_SHOW: (&str, &str) =
    ("K8", "too few disks have a decision, or a higher ballot proposes something else");

/// The blocks on the disks also show a wrong phase 1 before any decision.
const PHASES_SHOW: (&str, &str) = ("K12", "a block from phase 2 does not follow from phase 1");

/// The consequences of a wrong phase 1.
const SECOND_DECISION: [(&str, &str); 2] = [DISKS_SHOW, ("K2", "an instance decides twice")];

interregnum_sim::planted_bugs! {
    system "disk-paxos", scenarios in "../../scenarios/audit";

    "D1" ReadsFirst = "reads-before-writing", caught by "K2", searched:
        "a processor reads the others' blocks on a disk before its own block is durable there",
        or by [DISKS_SHOW, PHASES_SHOW];
    "D3" NeverGivesWay = "commits-whatever-it-reads", caught by "K2", searched:
        "a processor in phase 2 continues although it read a higher ballot",
        or by [DISKS_SHOW];
    "D4" BelievesLatest = "believes-the-latest-ballot", caught by "K2", searched:
        "a processor adopts the block with the highest ballot in phase 1 instead of phase 2",
        or by [DISKS_SHOW, PHASES_SHOW];
    "D5" CommitsEarly = "commits-in-phase-1", caught by "K2", searched:
        "an old proposal counts as committed in a new ballot as soon as phase 1 of that ballot begins",
        or by [DISKS_SHOW, ("K3", "phase 1 ends with another proposal than it began with"), PHASES_SHOW];
    "D6" NoRecovery = "starts-without-reading", caught by "K4", searched:
        "a restarted processor writes its blocks before it has read them",
        or by [
            DISKS_SHOW,
            ("K2", "the new blocks overwrite a decision"),
            ("K3", "the processor makes another proposal in a ballot that it used before"),
            PHASES_SHOW,
        ];
    "D7" RecoversFromOne = "recovers-from-one-disk", caught by "K4", searched:
        "a restarted processor reads its own blocks from only one disk",
        or by [
            DISKS_SHOW,
            ("K2", "the new blocks overwrite a decision"),
            ("K3", "the processor makes another proposal in a ballot that it used before"),
            PHASES_SHOW,
        ];
    "D10" BadIsAbsent = "bad-block-is-absent", caught by "K2":
        "a processor treats an unreadable block as one that was never written",
        or by [DISKS_SHOW, PHASES_SHOW];
    "D11" BlankDiskCounts = "blank-disk-counts", caught by "K2":
        "a blank replacement disk counts like the original one",
        or by [DISKS_SHOW, ("K4", "a restarted processor finds none of its blocks on the new disk"), PHASES_SHOW];
    "D12" BallotsTie = "ballots-without-owner", caught by "K5", searched:
        "a ballot does not name its owner, so that two processors may use the same one";
    "D13" MinorityQuorum = "minority-of-disks", caught by "K2", searched:
        "one disk fewer than a majority counts as a quorum",
        or by [DISKS_SHOW, ("K4", "a restarted processor reads none of the disks that it wrote to"), PHASES_SHOW];
    "D14" DecidesOwn = "answers-what-was-asked", caught by "K2", searched:
        "a processor reports its client's proposal as the decision, even if it committed another one",
        or by [DISKS_SHOW];
    "D16" ForgetsCommitted = "new-ballot-forgets", caught by "K4", searched:
        "when a processor begins a new ballot, it erases the proposal that it committed before",
        or by [DISKS_SHOW, ("K2", "a decision is lost"), PHASES_SHOW];
    "D20" OneCopyCounts = "one-copy-counts", caught by "K8":
        "a block counts as written when only one of its two copies is durable",
        or by [
            ("K2", "the other copy of a decision is lost"),
            ("K4", "a processor restarts, and the copy is lost"),
            PHASES_SHOW,
        ];
    "D21" TellsFromMemory = "latest-from-memory", caught by "K7":
        "a processor reports the latest decision that it remembers, without reading the disks";
    "D23" TellsNothing = "latest-is-nothing", caught by "K7":
        "a processor reads the latest decision from the disks, but reports that there is none";
    "D22" LeavesCallers = "leaves-callers-waiting", caught by "V13":
        "a processor gives up an instance after a later one has decided, although clients still wait for it",
        or by [("K4", "a client asks again, and the processor starts over before its last write has arrived")];
    "D24" SameTimeout = "same-timeout-each-time", caught by "V6":
        "a processor gives disks the same short time for an answer in each retry",
        or by [("V13", "the clients of one processor get no answer")];
    "D25" AnswersLatest = "answers-with-the-latest", caught by "K6":
        "a processor answers a proposal for an old instance with the latest decision";
    "D26" RecordsOnce = "records-on-one-disk", caught by "K9":
        "a processor records its decisions on one disk only, where the others may not find them";
    "D27" OverwritesGoodCopy = "overwrites-the-good-copy", caught by "K10":
        "a restarted processor first overwrites the better copy of its block, and not the damaged one";
    "D28" SyncsBeforeWriting = "syncs-before-writing", caught by "K11":
        "a processor syncs a disk before it writes the first copy of its block, and then writes the second copy";
    "H1" HostAcksBeforeSync = "host-acks-before-sync", caught by "K2":
        "the host reports a sync as complete before the data is durable",
        or by [DISKS_SHOW, ("K4", "a processor restarts, and its last writes are lost"), PHASES_SHOW];
    "D29" AdoptsAnEarlierGeneration = "adopts-an-earlier-generation", caught by "K6":
        "a processor adopts the value of an earlier instance that used the same slots";
    "D30" PreparesOnOneDisk = "prepares-on-one-disk", caught by "K12":
        "a processor completes phase 1 with only one disk", or by SECOND_DECISION;
    "D31" IgnoresOwnBlock = "ignores-own-block", caught by "K12":
        "a processor adopts only the values of others, and not the one that it committed before", or by SECOND_DECISION;
    "D32" ForgetsItsBallot = "forgets-its-ballot", caught by "K12":
        "a restarted processor counts its ballots from the start again",
        or by [
            ("K3", "the processor makes another proposal in a ballot that it used before"),
            ("K4", "the ballot of phase 2 falls"),
        ];
    "D33" RecordsEarlierDecision = "records-earlier-decision", caught by "K9":
        "a processor that decides an earlier instance late overwrites its record of the latest decision";

    exempt
    "D2" = "separate-majorities":
        "a disk counts only after the processor has written its own block there and read all \
         others; the two are not counted separately";
    "D9" = "late-write-lands":
        "a disk handles the requests of one processor in the order in which they were sent";
    "D15" = "two-with-one-number": "each processor uses the number of its node";
    "D17" = "old-writes-after-restart":
        "a disk handles a processor's requests from before a restart before those made after it; a \
         test shows this";
    "D18" = "duplicated-write": "no write reaches a disk twice";
    "H2" = "host-fires-timers-early":
        "a processor doubles its timeout with each retry, so timers that fire early only cost time";
    "H3" = "host-drops-notices": "each node runs a single process, so there are no notices to drop";
    "H4" = "host-forges-facts": "processors report no facts";
    "H5" = "host-drops-facts": "processors report no facts";
}

/// Disk Paxos has neither notices nor facts. These lines fail to compile if it ever does.
const _: fn(&<DiskPaxos<Proposal, CorrectRules> as Machine>::Notice) -> ! =
    |notice| match *notice {};
const _: fn(&<DiskPaxos<Proposal, CorrectRules> as Machine>::Fact) -> ! = |fact| match *fact {};

interregnum_sim::planted_rules! {
    impl Rules from CorrectRules;

    fn recovers() -> bool:
        NoRecovery => false;
    fn next_ballot(highest_seen: Ballot, me: NodeId) -> Ballot:
        BallotsTie(correct) => Ballot { node: NodeId(0), ..correct };
    fn prepared_block<V: OpaqueValue>(block: Block<V>, ballot: Ballot) -> Block<V>:
        CommitsEarly(correct) => match block.inp {
            Some(_) => Block { bal: ballot, ..correct },
            None => correct,
        },
        ForgetsCommitted => Block { mbal: ballot, ..Block::NONE };
    fn writes_first() -> bool:
        ReadsFirst => false;
    fn needs_both_copies() -> bool:
        OneCopyCounts => false;
    fn syncs_after_write() -> bool:
        SyncsBeforeWriting => false;
    fn writes_worse_copy_first() -> bool:
        OverwritesGoodCopy => false;
    fn must_give_way(phase: Phase, own_ballot: Ballot, other_ballot: Ballot) -> bool:
        NeverGivesWay(correct) => correct && phase != Phase::Commit;
    fn may_miss_blocks() -> bool:
        BadIsAbsent => true;
    fn counts_disk(is_formatted: bool) -> bool:
        BlankDiskCounts => true;
    fn is_quorum(phase: Phase, exchange_count: u32, disk_count: u8) -> bool:
        PreparesOnOneDisk(correct) => correct || phase == Phase::Prepare && exchange_count > 0,
        RecoversFromOne(correct) => correct || phase == Phase::Recover && exchange_count > 0,
        MinorityQuorum => exchange_count > 0 && (exchange_count + 1) * 2 > u32::from(disk_count);
    fn may_adopt(number: InstanceNumber, proposed_in: InstanceNumber) -> bool:
        AdoptsAnEarlierGeneration => true;
    fn highest_used_ballot<V>(own_block: &Block<V>) -> Ballot:
        ForgetsItsBallot => Ballot::NONE;
    fn adopts_own_value() -> bool:
        IgnoresOwnBlock => false;
    fn records_decision(number: InstanceNumber, latest: Option<InstanceNumber>) -> bool:
        RecordsEarlierDecision => true;
    fn prefers<V>(block: &Block<V>, other_block: &Block<V>) -> bool:
        BelievesLatest => block.mbal >= other_block.mbal;
    fn decision_to_report<V: OpaqueValue>(committed: V, own_proposal: V) -> V:
        DecidesOwn => own_proposal;
    fn tells_what_it_read() -> bool:
        TellsNothing => false;
    fn records_on_all_disks() -> bool:
        RecordsOnce => false;
    fn extends_timeouts() -> bool:
        SameTimeout => false;
    fn known_decision<V: OpaqueValue>(asked: Decision<V>, latest: Option<Decision<V>>) -> Decision<V>:
        AnswersLatest => latest.unwrap_or(asked);
    fn may_tell_from_memory() -> bool:
        TellsFromMemory => true;
    fn is_given_up(has_callers: bool) -> bool:
        LeavesCallers => true;
}
