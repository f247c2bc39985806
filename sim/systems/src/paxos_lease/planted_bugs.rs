//! The planted bugs of PaxosLease: a table with one row for each bug, and the rules that deviate where a bug is
//! planted.
//!
//! The safety of PaxosLease depends on the host in one respect: the number of starts is durable once its sync
//! completes. Deadlines are compared with the clock, so a timer that fires early does not end a lease. But an attempt
//! fails if it ends before any node could answer.

use interregnum_core::paxos_lease::{
    AcceptorRules, Ballot, CorrectRules, Fact, PaxosLease, ProposerRules, Rules, Terms,
};
use interregnum_sim::prelude::*;

/// Most of these bugs lead to two holders in the end.
const TWO_HOLDERS: [(&str, &str); 1] =
    [("L1", "another node gets the lease while the first one still holds it")];

/// Some of them show in a message, even if they do no damage.
const FALSE_MESSAGE: [(&str, &str); 2] =
    [TWO_HOLDERS[0], ("L8", "a promise, an acceptance or a request is false")];

/// The consequences of a false message.
const NO_MAJORITY: [(&str, &str); 2] =
    [TWO_HOLDERS[0], ("L2", "a grantor of the holder supports another node")];

interregnum_sim::planted_bugs! {
    system "paxos-lease", scenarios in "../../scenarios/audit";

    "E1" HeldFromReceipt = "held-from-receipt", caught by "L2", searched:
        "a lease is counted from the last acceptance, not from the time of the request", or by TWO_HOLDERS;
    "E1b" HeldFromAccept = "held-from-accept", caught by "L1", searched:
        "a lease is counted from phase 2 of the request, not from phase 1",
        or by [("L2", "an acceptor forgets its promise in a restart, and promises a new ballot meanwhile")];
    "E2" HeldWithoutMargin = "held-without-margin", caught by "L2", searched:
        "a node holds its lease for the full time granted, without a margin for clock drift", or by TWO_HOLDERS;
    "E2b" GrantWithoutMargin = "granted-without-margin", caught by "L2", searched:
        "acceptors record a lease only for the time it is held, without a margin for clock drift", or by FALSE_MESSAGE;
    "E3" NoSilence = "no-silence-after-restart", caught by "L3", searched:
        "a restarted acceptor answers at once, although a lease that it granted may still run",
        or by [("L2", "the restarted node counts its grant to itself, for which it sends no message")];
    "E3b" ShortSilence = "silence-a-tick-short", caught by "L3", searched:
        "a restarted acceptor answers one tick before the last lease that it granted must have ended";
    "E5" ReleaseByOwner = "release-by-owner", caught by "L2", searched:
        "a late release of an old lease also ends the owner's newer one", or by FALSE_MESSAGE;
    "E6" LateReplies = "late-replies-count", caught by "L2", searched:
        "a reply to an earlier request counts for the current one", or by FALSE_MESSAGE;
    "P9" VotesByMessage = "votes-by-message", caught by "L2", searched:
        "votes are counted by message, so that a duplicate counts twice", or by FALSE_MESSAGE;
    "P10" MinorityQuorum = "minority-quorum", caught by "L2", searched:
        "one node fewer than a majority counts as a quorum", or by FALSE_MESSAGE;
    "P3" AcceptIgnoresPromise = "accept-ignores-promise", caught by "L2", searched:
        "an acceptor accepts a lease in a ballot below the one that it promised", or by FALSE_MESSAGE;
    "E4" OwnIsOpen = "own-lease-is-open", caught by "L2":
        "a node treats a lease from an attempt that it gave up as its own, without knowing when it ends",
        or by FALSE_MESSAGE;
    "E22" LateReplaces = "late-record-replaces", caught by "L2":
        "a request that arrives too late replaces the record of another owner's lease", or by FALSE_MESSAGE;
    "E26" TellsOfLast = "tells-of-the-last-lease", caught by "L2":
        "an acceptor reports the lease recorded last, which may be an expired one, instead of the one that runs",
        or by FALSE_MESSAGE;
    "E21" HeldRoundedUp = "held-rounded-up", caught by "L2", searched:
        "the duration of a lease is rounded up instead of down", or by TWO_HOLDERS;
    "E25" HeldForOneClock = "held-for-one-clock", caught by "L2":
        "the margin of a lease covers the error of one clock instead of two", or by TWO_HOLDERS;
    "E7" EndsByTimer = "ends-by-timer", caught by "L2", searched:
        "a lease ends only when a timer fires, and the timer may be late", or by TWO_HOLDERS;
    "E8" WallClock = "wall-clock", caught by "L2":
        "durations are measured on the wall clock, which may be set back", or by FALSE_MESSAGE;
    "E11" HearsAll = "hears-other-terms", caught by "L2":
        "an acceptor with a short lease time grants leases to a node that holds them for longer", or by FALSE_MESSAGE;
    "E11b" ForgetsTerms = "forgets-its-terms", caught by "L3":
        "a node restarted with a shorter lease time waits for that time only, not for the old one",
        or by TWO_HOLDERS;
    "E12" RenewsEarly = "renews-before-majority", caught by "L2", searched:
        "a renewal extends the lease before a majority has recorded it", or by TWO_HOLDERS;
    "P5" StartNotDurable = "start-not-durable", caught by "L3", searched:
        "a node answers, and asks for the lease, before its number of starts is durable",
        or by [
            ("L2", "the holder has no majority"),
            ("L5", "the next life has the same number of starts, and uses the same ballots"),
            ("L8", "the node asks before its disk holds the number of its start"),
        ];
    "E23" AmnesiacAsks = "amnesiac-asks", caught by "L5":
        "a node asks for the lease although its disk lost the number of its starts",
        or by [("L2", "the holder has no majority")];
    "E24" PromiseSinks = "promise-sinks", caught by "L2", searched:
        "an acceptor promises a ballot below the one that it promised before", or by FALSE_MESSAGE;
    "H1" HostAcksBeforeSync = "host-acks-before-sync", caught by "L3":
        "the host reports a sync as complete before the data is durable",
        or by [
            ("L2", "the proposer's own acceptor forgot the lease that it had recorded"),
            ("L5", "the next life has the same number of starts, and uses the same ballots"),
            ("L8", "the node asks before its disk holds the number of its start"),
        ];
    "H2" HostFiresTimersEarly = "host-fires-timers-early", caught by "V10":
        "the host fires timers after a quarter of the shortest time requested";
    "H4" HostForgesFacts = "host-forges-facts", caught by "L1":
        "the host passes on altered facts instead of those that the machine reported";
    "H5" HostDropsFacts = "host-drops-facts", caught by "L1":
        "the host drops all facts that the machine reports";
    "P6" BallotsTie = "ballots-tie", caught by "L8":
        "ballots with the same counter compare as equal, although different nodes own them", or by NO_MAJORITY;
    "E37" ReleaseEndsAnyLease = "release-ends-any-lease", caught by "L8":
        "a late release also ends the lease of another owner", or by NO_MAJORITY;
    "E38" RecordsOnePromiseShort = "records-one-promise-short", caught by "L8":
        "a node asks to record its lease when one node fewer than a majority has promised", or by NO_MAJORITY;
    "E39" AsksBeforeStartIsDurable = "asks-before-start-is-durable", caught by "L8":
        "a node asks for the lease before its number of starts is durable",
        or by [("L5", "the next life has the same number of starts, and uses the same ballots")];
    "E40" BystanderStaysSlow = "bystander-stays-slow", caught by "V10":
        "a node that does not hold the lease keeps the long pauses of a slow time, so that a later failover is slow too";
    "E41" IgnoresLateRefusals = "ignores-late-refusals", caught by "V10":
        "only late grants lengthen the pauses between attempts, so that two nodes refuse each other for minutes";
    "E43" DeafNodeCompetes = "deaf-node-competes", caught by "sick nodes":
        "a node that hears no acceptances asks as often as the others, and each of its records blocks the lease for a whole grant";
    "E44" GivesUpAtOneRefusal = "gives-up-at-one-refusal", caught by "limit":
        "a node gives up its attempt at the first refusal, so that one node whose requests reach no other node hinders all others";

    exempt
    "E9" = "subtraction-wraps":
        "the clock is read once in each step, and the remaining time of a lease is never below zero";
    "E10" = "remote-timestamps": "no message contains a clock reading";
    "E13" = "late-write-overwrites":
        "a holder writes no records; its requests to acceptors carry a ballot, which they compare";
    "E14" = "no-fencing":
        "there is no protected resource: the receiver of a holder's actions must order them itself";
    "E15" = "token-regenerates":
        "no fencing tokens are handed out; only acceptors compare ballots";
    "E16" = "dead-time-from-now":
        "no node infers that the holder is dead; an acceptor's record expires a fixed time after it \
         was made";
    "E17" = "wait-starts-anew":
        "an acceptor's record expires a fixed time after it was made; later requests by others do \
         not extend it";
    "E18" = "unbounded-steps":
        "no node reads a value and then writes it back: a pause between request and answer only \
         costs time";
    "E19" = "write-in-a-new-ballot":
        "there is no register; both phases of an attempt use the same ballot";
    "E20" = "counts-from-a-repetition":
        "no request is repeated: each attempt has its own ballot";
    "P4" = "accept-is-no-promise":
        "a second rule prevents the damage: an acceptor reports a lease that it recorded until it \
         ends, whatever it promised; a test of the core disables both rules";
    "H3" = "host-drops-notices": "each node runs a single process, so there are no notices to drop";
}

/// PaxosLease sends no notices that could be lost. This line fails to compile if it ever does.
const _: fn(&<PaxosLease<CorrectRules> as Machine>::Notice) -> ! = |notice| match *notice {};

/// Returns the fact that a forging host reports instead of this one. It claims a lease in a ballot that no node used.
pub(crate) const fn forged_fact(fact: &Fact) -> Fact {
    match *fact {
        Fact::Held { ballot, until } => {
            let counter = ballot.counter.wrapping_add(1);
            Fact::Held { ballot: Ballot { counter, ..ballot }, until }
        }
        fact => fact,
    }
}

impl Rules for Planted {}

interregnum_sim::planted_rules! {
    impl AcceptorRules from CorrectRules;

    fn may_promise(promised: Ballot, ballot: Ballot) -> bool:
        PromiseSinks => true,
        BallotsTie => ballot.counter >= promised.counter;
    fn may_accept(promised: Ballot, ballot: Ballot) -> bool:
        AcceptIgnoresPromise => true,
        BallotsTie => ballot.counter >= promised.counter;
    fn tells_of_others() -> bool:
        TellsOfLast => false;
    fn may_replace(live_ballot: Ballot, ballot: Ballot) -> bool:
        LateReplaces => true;
    fn grant_duration(terms: &Terms) -> Span:
        GrantWithoutMargin => terms.hold();
    fn may_answer(start_is_durable: bool) -> bool:
        StartNotDurable => true;
    fn are_terms_compatible(own_terms: &Terms, other_terms: &Terms) -> bool:
        HearsAll => true;
    fn terms_of_earlier_grants(earlier_terms: &Terms, own_terms: &Terms) -> Terms:
        ForgetsTerms => *own_terms;
    fn quarantine(terms: &Terms) -> Span:
        NoSilence => Span::ZERO,
        ShortSilence => terms.hold() - Span::nanos(1);
    fn is_released(recorded_ballot: Ballot, released_ballot: Ballot) -> bool:
        ReleaseEndsAnyLease => true,
        ReleaseByOwner => recorded_ballot.node == released_ballot.node;

    impl ProposerRules from CorrectRules;

    fn attempt_time_of_bystander(measured: Span) -> Span:
        BystanderStaysSlow => measured;
    fn learns_from_others() -> bool:
        IgnoresLateRefusals => false;
    fn backs_off() -> bool:
        DeafNodeCompetes => false;
    fn may_use_ballot(start_is_durable: bool) -> bool:
        StartNotDurable => true,
        AsksBeforeStartIsDurable => true;
    fn may_propose_after_amnesia() -> bool:
        AmnesiacAsks => true;
    fn hold_duration(terms: &Terms) -> Span:
        HeldRoundedUp => {
            // Measures in ticks of a tenth of the grant.
            let tick = terms.grant.as_nanos().div_ceil(10).max(1);
            let rate = u64::from(terms.rate.0);
            let hold = terms.grant.mul_div_ceil(1_000_000 - rate, 1_000_000 + rate);
            Span::nanos(hold.as_nanos().next_multiple_of(tick))
        },
        HeldForOneClock => terms.grant.mul_div_floor(1_000_000 - u64::from(terms.rate.0), 1_000_000),
        HeldWithoutMargin => terms.grant;
    fn end_to_request(from_prepare: Deadline, from_accept: Deadline) -> Deadline:
        HeldFromAccept => from_accept;
    fn deadline(requested: Deadline, now: LocalTime, hold: Span) -> Deadline:
        HeldFromReceipt => Deadline::after(now, hold);
    fn is_lease_live(until: Deadline, now: LocalTime) -> bool:
        EndsByTimer => true;
    fn is_open(live_ballot: Option<Ballot>, renewed_ballot: Option<Ballot>, me: NodeId) -> bool:
        OwnIsOpen => live_ballot.is_none_or(|live_ballot| live_ballot.node == me);
    fn counts_reply(ballot: Ballot, reply_ballot: Ballot) -> bool:
        LateReplies => true;
    fn is_quorum(replies: ReplyCount, members: u8) -> bool:
        MinorityQuorum => (replies.voters.len() + 1) * 2 > u32::from(members),
        VotesByMessage => replies.replies * 2 > u32::from(members);
    fn may_ask_to_record(promises: ReplyCount, members: u8) -> bool, like is_quorum:
        RecordsOnePromiseShort => (promises.voters.len() + 1) * 2 > u32::from(members);
    fn renews_before_quorum() -> bool:
        RenewsEarly => true;
    fn trusts_wall_clock() -> bool:
        WallClock => true;
}
