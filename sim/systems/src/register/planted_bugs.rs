//! The planted bugs of the register: a table with one row for each bug, and the rules that deviate where a bug is
//! planted.

use interregnum_core::OpaqueValue;
use interregnum_core::register::{BlockState, CorrectRules, Round, Rules, Timestamp};
use interregnum_core::starts::{StartCounter, StartNumber};
use interregnum_sim::prelude::*;

/// Clients can notice errors that began on disks.
const CLIENTS_NOTICE: [(&str, &str); 3] = [
    ("RI1", "a client reads a value that was overwritten"),
    ("RI2", "an interrupted write takes effect after a client saw that it had not"),
    ("RI8", "a client reads a value that too few disks have"),
];

/// A comparison of the answers of bricks with their disks shows some of these errors, too.
const DISKS_SHOW: [(&str, &str); 4] = [
    CLIENTS_NOTICE[0],
    CLIENTS_NOTICE[1],
    CLIENTS_NOTICE[2],
    ("RI7", "a brick reports data that is not durable"),
];

/// The disks show a write without enough orders, even if it does no damage.
const UNORDERED: (&str, &str) =
    ("RI7", "a coordinator writes with a timestamp that too few bricks have ordered");

/// A wrong count of answers also affects the orders.
const TOO_FEW_ORDERED: [(&str, &str); 4] =
    [CLIENTS_NOTICE[0], CLIENTS_NOTICE[1], CLIENTS_NOTICE[2], UNORDERED];

interregnum_sim::planted_bugs! {
    system "register", scenarios in "../../scenarios/audit";

    "R1" IgnoresOrders = "read-ignores-orders", caught by "RI2":
        "a read returns the value of a majority although a newer write is under way",
        or by [
            ("RI1", "two readers see the new value and then the old one"),
            ("RI8", "too few bricks have the value"),
        ];
    "R2" NoWriteBack = "no-write-back", caught by "RI8":
        "a read returns the value of an interrupted write before that is on a majority",
        or by [
            ("RI1", "two clients see the new value and then the old one"),
            ("RI2", "a later client does not see the value"),
        ];
    "R3" NoOrder = "writes-without-order", caught by "RI2":
        "a coordinator writes a value without ordering its timestamp first",
        or by [("RI1", "a read that completes an earlier write overtakes this one"), UNORDERED];
    "R4" LateWrite = "write-ignores-orders", caught by "RI2":
        "a brick stores a value although a later timestamp is ordered",
        or by [
            ("RI1", "the value replaces one that a client has already seen"),
            ("RI5", "an acknowledged write is missing on a majority"),
            ("RI7", "a brick stores what it must refuse"),
        ];
    "R5" NotDurable = "answers-before-sync", caught by "RI5":
        "a brick answers before its data is durable", or by DISKS_SHOW;
    "R5b" OneCopy = "answers-after-one-copy", caught by "RI5":
        "a brick answers when only one of its two copies is durable", or by DISKS_SHOW;
    "R8" NoStart = "timestamps-without-start", caught by "RI4":
        "timestamps lack the coordinator's number of starts, so that a restart repeats them",
        or by [("RI3", "two values have one timestamp")];
    "R9" VotesByMessage = "votes-by-message", caught by "RI5":
        "votes are counted by message, so that a duplicate counts twice", or by TOO_FEW_ORDERED;
    "R9b" LateAnswers = "late-answers-count", caught by "RI5":
        "an answer to an earlier request counts for the current one", or by TOO_FEW_ORDERED;
    "R10" MinorityQuorum = "minority-quorum", caught by "RI5":
        "one brick fewer than a majority counts as a quorum", or by TOO_FEW_ORDERED;
    "R15" BlankVotes = "blank-brick-votes", caught by "RI6":
        "a brick whose disk was replaced takes part as if it had never stored anything",
        or by [
            ("RI1", "a client reads an older value"),
            ("RI2", "a client reads an older value"),
            ("RI4", "the coordinator on that node uses its timestamps again"),
            ("RI7", "the brick reports older timestamps than before"),
        ];
    "R17" NeverLearns = "timestamps-never-learned", caught by "V5":
        "a coordinator ignores the higher timestamps that bricks report, so that they reject its own";
    "R18" StartsTimerAnew = "timer-starts-anew", caught by "V12":
        "each new call restarts the retry timer, which delays the retries of earlier calls";
    "R19" ReadsUnsynced = "reads-before-sync", caught by "RI7":
        "a brick answers a read before the reported data is durable", or by CLIENTS_NOTICE;
    "R20" NeverRecovers = "reader-never-recovers", caught by "V12":
        "a reader that finds an interrupted write waits for its crashed writer until it gives up",
        or by [("V5", "all clients wait for such blocks")];
    "H1" HostAcksBeforeSync = "host-acks-before-sync", caught by "RI5":
        "the host reports a sync as complete before the data is durable",
        or by [DISKS_SHOW[0], DISKS_SHOW[1], DISKS_SHOW[2], DISKS_SHOW[3], ("RI9", "both copies are unsynced")];
    "R21" OrdersOneBrickShort = "orders-one-brick-short", caught by "RI7":
        "a coordinator writes when one brick fewer than a majority has ordered its timestamp", or by CLIENTS_NOTICE;
    "R22" OrderHidesValue = "order-hides-value", caught by "RI7":
        "the answer to an order reports the block as never written", or by CLIENTS_NOTICE;
    "R23" TrustsSingleCopy = "trusts-single-copy", caught by "RI9":
        "a restarted brick relies on a block that it found in one copy, and does not repair the other",
        or by [("RI7", "the other copy is older"), ("RI5", "the other copy is older")];
    "R24" OverwritesTheGoodCopy = "overwrites-the-good-copy", caught by "RI9":
        "a restarted brick first overwrites the better copy of a block, and not the damaged one";
    "R25" WritesBothCopiesAtOnce = "writes-both-copies-at-once", caught by "RI9":
        "a brick writes both copies of a block under one sync, so that a power failure may tear both";
    "R26" RepeatsWithoutBackoff = "repeats-without-backoff", caught by "V5":
        "a coordinator repeats its requests to slow bricks at fixed intervals, and so keeps them slow";

    exempt
    "R6" = "value-apart-from-timestamp": "a value and its timestamp are one record";
    "R7" = "recovers-with-old-timestamp":
        "a reader first orders its own timestamp; after that, no brick accepts the old one";
    "R11" = "writes-after-abort":
        "a coordinator that gives up a call drops its state, so it cannot retry";
    "R12" = "value-from-outside": "every answer contains the value, so it is never read from elsewhere";
    "R13" = "mixed-stripes": "values are stored whole";
    "R14" = "early-collection": "values are stored whole, and there is no log to collect";
    "R16" = "retries-are-one-operation":
        "this is a bug of checkers; here, each call is judged as its own operation";
    "H2" = "host-fires-timers-early":
        "the only timer triggers retries, which do no harm at any time";
    "H3" = "host-drops-notices": "each node runs a single process, so there are no notices to drop";
    "H4" = "host-forges-facts": "the machine reports no facts";
    "H5" = "host-drops-facts": "the machine reports no facts";
}

interregnum_sim::planted_rules! {
    impl Rules from CorrectRules;

    fn may_vote(starts: StartCounter) -> bool:
        BlankVotes => true;
    fn may_write<V>(state: &BlockState<V>, timestamp: Timestamp) -> bool:
        LateWrite => timestamp > state.written;
    fn is_settled<V>(state: &BlockState<V>) -> bool:
        IgnoresOrders => true;
    fn awaits_copies() -> bool:
        OneCopy => false;
    fn awaits_sync() -> bool:
        NotDurable => false;
    fn awaits_sync_for_reads() -> bool:
        ReadsUnsynced => false;
    fn recovers() -> bool:
        NeverRecovers => false;
    fn is_quorum(replies: ReplyCount, brick_count: u8) -> bool:
        MinorityQuorum => (replies.voters.len() + 1) * 2 > u32::from(brick_count),
        VotesByMessage => replies.replies * 2 > u32::from(brick_count);
    fn is_ordered(replies: ReplyCount, brick_count: u8) -> bool, like is_quorum:
        OrdersOneBrickShort => (replies.voters.len() + 1) * 2 > u32::from(brick_count);
    fn reported_state<V: OpaqueValue>(state: BlockState<V>, is_order: bool) -> BlockState<V>:
        OrderHidesValue(correct) => if is_order {
            BlockState { ordered: state.ordered, ..BlockState::NOTHING }
        } else {
            correct
        };
    fn trusts_single_copy() -> bool:
        TrustsSingleCopy => true;
    fn copy_to_write_first(worse_copy: u8) -> u8:
        OverwritesTheGoodCopy => 1 - worse_copy;
    fn writes_copies_in_turn() -> bool:
        WritesBothCopiesAtOnce => false;
    fn counts_answer(current_round: Round, answered_round: Round) -> bool:
        LateAnswers => true;
    fn orders_first() -> bool:
        NoOrder => false;
    fn writes_back() -> bool:
        NoWriteBack => false;
    fn timestamp_start_number(start: StartNumber) -> StartNumber:
        NoStart => StartNumber(0);
    fn learns_timestamps() -> bool:
        NeverLearns => false;
    fn keeps_timer() -> bool:
        StartsTimerAnew => false;
}
