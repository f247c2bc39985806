//! The planted bugs of Paxos: a table with one row for each bug, and the rules that deviate where a bug is planted.
//!
//! Each row names the property whose formula the bug violates first. The literature may name another one. If an
//! acceptor forgets a promise, the messages show it (A1) before two entries are chosen (A2). An entry that was never
//! durable was never chosen (A5).
//!
//! The safety of Paxos depends on the host in one respect: a completed sync means that the data is durable. The only
//! timer of Paxos begins an election round, and leases compare clock readings. A timer that fires early therefore
//! cannot break safety. It only ends rounds before all nodes had time to answer.

use interregnum_core::consensus::LogSlot;
use interregnum_core::kv::Kv;
use interregnum_core::paxos::{
    AcceptorRules, Ballot, CorrectRules, Damage, Fact, LearnerRules, Lease, Paxos, ProposerRules,
    ReaderRules, ReplyCount, RequestProgress, Rules, SnapshotStage, Timer,
};
use interregnum_core::{Fingerprint, LocalTime, Machine, NodeId, Span};

/// The other properties that may catch a leader that reads its own state after its lease has ended.
const OVERTAKEN_LEADER: [(&str, &str); 2] = [
    ("L1", "the next leader already holds its lease"),
    ("A9", "another leader has answered in the meantime, and the read misses that write"),
];

/// The messages show a leader without a majority of promises, even if it does no damage.
const UNPROMISED: (&str, &str) = ("A4", "a node leads in a ballot that no majority promised");

interregnum_sim::planted_bugs! {
    system "paxos", scenarios in "../scenarios/audit";

    "P1" PromiseNotDurable = "promise-not-durable", caught by "A1", searched:
        "an acceptor sends its promise before the promise is durable";
    "P2" AcceptedNotDurable = "accepted-not-durable", caught by "A1", searched:
        "an acceptor acknowledges an entry before its acceptance is durable",
        or by [
            ("A5", "a leader counts its own acceptance, which no message shows"),
            ("A2", "an entry counted as chosen is lost, and another one is proposed"),
        ];
    "P3" AcceptIgnoresPromise = "accept-ignores-promise", caught by "A1", searched:
        "an acceptor accepts an entry in a ballot below the one that it promised",
        or by [
            ("A2", "two leaders propose different entries in one slot"),
            ("A3", "the acceptance overwrites one from a higher ballot"),
        ];
    "P4" AcceptIsNoPromise = "accept-is-no-promise", caught by "A1", searched:
        "an acceptor accepts an entry in a higher ballot without raising its promise";
    "P5" BallotNotDurable = "ballot-not-durable", caught by "A4", searched:
        "a proposer uses a ballot before its own promise for it is durable",
        or by [("A1", "the node had already sent the promise that it lost in a restart")];
    "P6" BallotsTie = "ballots-tie", caught by "A1", searched:
        "ballots of the same round compare as equal, although different nodes own them",
        or by [
            ("A2", "two leaders of one round propose different entries"),
            ("A3", "an acceptance overwrites one from the higher ballot of its round"),
        ];
    "P7" ValuePickLowest = "value-pick-lowest", caught by "A2":
        "a proposer picks the reported entry with the lowest ballot instead of the highest",
        or by [
            ("A5", "an entry that was accepted in two ballots is treated as chosen"),
            ("A3", "the newly proposed entry overwrites the chosen one"),
        ];
    "P8" IgnoresReportedValue = "ignores-reported-value", caught by "A2", searched:
        "a proposer ignores the entries that other acceptors report, and considers only its own";
    "P9" VotesByMessage = "votes-by-message", caught by "A5", searched:
        "votes are counted by message, so that a duplicate counts twice",
        or by [("A2", "a quorum of promises misses a chosen entry"), UNPROMISED];
    "P10" MinorityQuorum = "minority-quorum", caught by "A5", searched:
        "one node fewer than a majority counts as a quorum",
        or by [("A2", "a quorum of promises misses a chosen entry"), UNPROMISED];
    "P11" VotesAcrossBallots = "votes-across-ballots", caught by "A5":
        "a leader adds up votes for an equal entry from different ballots",
        or by [
            ("A2", "a later ballot proposes another entry"),
            ("A7", "the state contains an entry that is chosen only later, or never"),
            ("A8", "an answer shows the effect of an entry that was not chosen in the end"),
        ];
    "P12" LateReplies = "late-replies-count", caught by "A2":
        "replies to an earlier ballot count for the current one",
        or by [("A5", "an entry that was never chosen is treated as chosen"), UNPROMISED];
    "P13" DamageReadAsEmpty = "damage-read-as-empty", caught by "A1":
        "an acceptor treats a damaged log entry as an empty slot",
        or by [
            ("A2", "no message shows a proposer's promise to itself, but one shows the entry it proposes"),
        ];
    "P14" BlankVotes = "blank-votes", caught by "A1":
        "a node whose disk was replaced by a blank one votes under its old id";
    "P15" CompactedIsEmpty = "compacted-is-empty", caught by "A1":
        "a promise does not say where the log of its sender starts",
        or by [("A2", "slots below the log start are filled with new entries")];
    "P16" SessionsLeftOut = "sessions-left-out", caught by "A7":
        "a node installs a snapshot without the clients' sessions",
        or by [("A8", "a retried request takes effect twice, and its answer shows it")];
    "P17" InstallsOlder = "installs-older-snapshot", caught by "A6":
        "a node installs a snapshot that is older than its state",
        or by [
            ("A7", "the state goes back, and entries are applied to it again"),
            ("A5", "the node treats slots as chosen that are no longer in its state"),
            ("A9", "a read returns the older state"),
        ];
    "P18" TruncatesEarly = "truncates-early", caught by "A3":
        "a node truncates its log before the snapshot is durable",
        or by [("A6", "enough other nodes still hold the erased entries")];
    "P19" AppliesOverGaps = "applies-over-gaps", caught by "A8":
        "a node applies an entry although it does not know the entry before it",
        or by [
            ("A5", "the node treats all slots up to the end of the gap as chosen"),
            ("A7", "a snapshot lacks an entry"),
        ];
    "P20" AcknowledgesEarly = "acknowledges-early", caught by "A5", searched:
        "a leader acknowledges a command as soon as it is proposed";
    "P21" ReadsAfterLease = "reads-after-lease", caught by "L2":
        "a leader reads its own state without checking that its lease still runs", or by OVERTAKEN_LEADER;
    "P23" FailedSyncForgiven = "failed-sync-forgiven", caught by "A1", searched:
        "after a failed sync, a node syncs again and relies on the second sync",
        or by [("A5", "a leader counts its own acceptance, which no message shows")];
    "P24" Duels = "duels", caught by "V1":
        "a node outbids the candidate of every election round";
    "P25" RaisesBallot = "raises-ballot-in-place", caught by "A2", searched:
        "a refused leader raises its ballot but keeps the promises for the old one",
        or by [("A8", "a client gets an answer from an entry that another one replaces"), UNPROMISED];
    "P26" FaultyCountsAsEmpty = "faulty-counts-as-empty", caught by "A2":
        "a proposer treats a slot that an acceptor reports as damaged as an empty one";
    "P27" ReadsBeforeRecovery = "reads-before-recovery", caught by "A9":
        "a new leader reads its own state before it has applied the entries found in phase 1";
    "P29" GrantsBelowPromise = "grants-below-promise", caught by "L2":
        "a node grants a lease in a ballot below the one that it promised", or by OVERTAKEN_LEADER;
    "P30" AmnesiacProposes = "amnesiac-proposes", caught by "A1":
        "a node that lost both copies of its promise proposes in ballots that it used before";
    "P31" PromiseHalfDurable = "promise-half-durable", caught by "A1":
        "an acceptor sends its promise when only one of its two copies is durable";
    "P32" NeverAbdicates = "never-abdicates", caught by "V1":
        "a leader that gets no answers from a majority stays leader";
    "P33" LeadsOnOvertaken = "leads-on-overtaken", caught by "A7":
        "a leader continues although another ballot chose a different entry than it proposed",
        or by [("A5", "the leader announces its own entry as chosen")];
    "P34" DisplacesChosen = "displaces-chosen", caught by "A5":
        "a late accept overwrites an entry that is known to be chosen";
    "P35" NeverErases = "never-erases", caught by "V7":
        "a node never erases truncated log entries from its disk";
    "P36" SparesRefusers = "spares-refusers", caught by "V1":
        "a proposer never again asks an acceptor that refused it once";
    "P37" OlderSyncCounts = "older-sync-counts", caught by "A1":
        "a node treats an acceptance as durable after a sync that began before the write",
        or by [("A5", "a leader counts its own acceptance, which no message shows")];
    "E1, P22" LeaseFromReceipt = "lease-from-receipt", caught by "L2":
        "a lease is counted from the time of the grant, not from the time of the request",
        or by OVERTAKEN_LEADER;
    "E2" LeaseWithoutMargin = "lease-without-margin", caught by "L2":
        "a leader holds its lease for the full time granted, without a margin for clock drift", or by OVERTAKEN_LEADER;
    "E3" NoSilence = "no-silence-after-restart", caught by "L3":
        "a restarted acceptor promises at once, although a lease that it granted may still run", or by OVERTAKEN_LEADER;
    "E5" ReleaseByOwner = "release-by-owner", caught by "L2":
        "a late release of an old lease also ends the owner's newer one", or by OVERTAKEN_LEADER;
    "E6" GrantsWithoutNumber = "grants-without-number", caught by "L2":
        "a grant for an earlier heartbeat counts for the latest one", or by OVERTAKEN_LEADER;
    "E9" LeaseWraps = "lease-subtraction-wraps", caught by "L2":
        "the remaining time of an expired lease is computed unsigned, and wraps around to a huge value",
        or by OVERTAKEN_LEADER;
    "E12" LeaseBeforeMajority = "lease-before-majority", caught by "L2":
        "a leader holds its lease before a majority has granted it", or by OVERTAKEN_LEADER;
    "E20" HeartbeatAgain = "heartbeat-sent-again", caught by "L2":
        "a later heartbeat reuses the number of an earlier one, so that old grants count for it",
        or by OVERTAKEN_LEADER;
    "E21" LeaseRoundedUp = "lease-rounded-up", caught by "L2":
        "the duration of a lease is rounded up instead of down", or by OVERTAKEN_LEADER;
    "E25" LeaseForOneClock = "lease-for-one-clock", caught by "L2":
        "the margin of a lease covers the error of one clock instead of two", or by OVERTAKEN_LEADER;
    "H1" HostAcksBeforeSync = "host-acks-before-sync", caught by "A1":
        "the host reports a sync as complete before the data is durable",
        or by [
            ("A5", "an entry whose acceptances were not all durable is treated as chosen"),
            ("A2", "an acceptance that was counted is lost, and another entry is proposed"),
        ];
    "H2" HostFiresTimersEarly = "host-fires-timers-early", caught by "V1":
        "the host fires timers after a quarter of the shortest time requested";
    "H4" HostForgesFacts = "host-forges-facts", caught by "A7":
        "the host passes on altered facts instead of those that the machine reported";
    "H5" HostDropsFacts = "host-drops-facts", caught by "A2":
        "the host drops all facts that the machine reports";
    "P38" BallotHalfDurable = "ballot-half-durable", caught by "A1":
        "a proposer uses a ballot when only one of the two copies of its own promise is durable";
    "P39" StoresRefusedEntry = "stores-refused-entry", caught by "A1":
        "an acceptor refuses a late accept, but writes its entry over the one of a higher ballot",
        or by [("A2", "the refused entry is on a majority"), ("A3", "the overwritten entry was chosen")];
    "P40" ReportsPromisedBallot = "reports-promised-ballot", caught by "A1":
        "a promise reports its own ballot for each entry, instead of the ballot of the acceptance",
        or by [("A2", "an old entry outranks the chosen one")];
    "P41" OmitsOwnAcceptance = "omits-own-acceptance", caught by "A1":
        "a promise leaves out the entries that its sender accepted as a leader",
        or by [("A2", "a quorum of promises misses a chosen entry")];
    "P42" LeadsOnePromiseShort = "leads-one-promise-short", caught by "A4":
        "a proposer leads when one node fewer than a majority has promised",
        or by [("A2", "the promises miss a chosen entry")];
    "P43" LeadsOnAfterSnapshot = "leads-on-after-snapshot", caught by "A5":
        "a leader continues after a snapshot has replaced slots in which it proposed",
        or by [("A7", "a follower takes the leader's entries for the chosen ones")];
    "P44" ErasesBeforePointer = "erases-before-pointer", caught by "A6":
        "a node erases its log when the snapshot is durable, but not yet the pointer to it",
        or by [("A3", "a majority loses the entries"), ("A1", "a promise omits the erased slots")];
    "P45" FixedTiming = "fixed-timing", caught by "V1":
        "rounds never grow, and a new leader proposes all old slots at once, so that busy nodes elect each other forever";
    "P46" GivesUpOnSlowDisk = "gives-up-on-slow-disk", caught by "V1":
        "a leader takes each slow sync for a hung disk, and steps down before it has decided anything";
    "P47" KeepsSlowLeader = "keeps-slow-leader", caught by "V1":
        "a fast majority waits for its slow leader in each round, and a slow node runs for leader as early as a fast one";
    "P48" KeepsStuckLeader = "keeps-stuck-leader", caught by "V1":
        "a leader stays while its heartbeats are answered, although none of its entries is chosen";
    "P49" OneFollowerKeepsLeader = "one-follower-keeps-leader", caught by "V1":
        "a leader whose fastest majority is slow stays, because one follower has a fast link to it";
    "P50" RunsAfterPromise = "runs-after-promise", caught by "limit":
        "a node runs for leader although it has just promised another node's ballot, so that one crash gives a chain of leaders";
    "P51" IgnoresSuccessors = "ignores-successors", caught by "V1":
        "a late answer makes a node patient for minutes, although another leader has done better meanwhile";
    "P52" CutsLogUnderSnapshot = "cuts-log-under-snapshot", caught by "limit":
        "a node forgets the entries after a snapshot that it is still sending, so that the receiver needs one snapshot after another";
    "P53" ExpectsReleaseInOrder = "expects-release-in-order", caught by "limit":
        "a node expects a release after the last heartbeat and before the next prepare message, so that the next leader waits if they overtake each other";
    "M1" AppliesAfterStop = "applies-after-stop", caught by "A5":
        "a node applies the entries after a stop to its slots and sessions",
        or by [("A10", "the handover has another slot than the stop")];
    "M2" SecondStopWins = "second-stop-wins", caught by "A10":
        "a stop that follows another one in the log replaces it";
    "M3" HandsOverUnchosenStop = "hands-over-unchosen-stop", caught by "A10":
        "a leader hands over as soon as it has proposed a stop";
    "M4" HandoverDropsSessions = "handover-drops-sessions", caught by "A10":
        "the handover lacks the sessions of clients",
        or by [("A7", "a snapshot differs from the replay")];
    "M5" StopsForEarlierEra = "stops-for-earlier-era", caught by "A10":
        "a leader proposes a stop that names an earlier era";
    "M6" LeadsOnAfterStop = "leads-on-after-stop", caught by "L1":
        "a leader keeps its lease until it has written the next era",
        or by [("A9", "a read misses a write of the next era"), ("A11", "the leader acts in the old era")];
    "M7" HandsOverEmptyState = "hands-over-empty-state", caught by "A10":
        "a node that cannot read its snapshot hands over the empty state with which it has started";
    "M8" EraRecordFirst = "era-record-first", caught by "A11":
        "a node writes the era record before the new log is durable";
    "M9" EraCopiesTogether = "era-copies-together", caught by "A11":
        "a node writes both copies of the era record under one sync";
    "M10" VolumeNotErased = "volume-not-erased", caught by "A11":
        "a node begins a new log on a volume without erasing it";
    "M11" EraCopyNotRepaired = "era-copy-not-repaired", caught by "A11":
        "a restart does not complete the second copy of the era record";
    "M12" EraRecordNotSynced = "era-record-not-synced", caught by "A11":
        "a restart relies on a copy of the era record that was never synced";
    "M13" ErasesOldEraFirst = "erases-old-era-first", caught by "A11":
        "a node erases the old log before the new era's record is durable";
    "M14" EntersEraAgain = "enters-era-again", caught by "A11":
        "a node accepts the handover of the era that it is in";
    "M15" RestartsWithFounders = "restarts-with-founders", caught by "A11":
        "after a restart, a node takes the founders for the members",
        or by [("A10", "the node announces other members"), ("V1", "the node ignores the other members")];
    "M16" IgnoresDiskNumber = "ignores-disk-number", caught by "A11":
        "a node with a new disk takes the place of its predecessor";
    "M17" VolumeByParity = "volume-by-parity", caught by "A11":
        "a node chooses the volume by the parity of the era";
    "M18" EarlierEraSyncCounts = "earlier-era-sync-counts", caught by "A1":
        "a sync of the old era's log counts for the new one",
        or by [("A5", "a leader counts its own acceptance")];
    "M19" NeverAnnounces = "never-announces", caught by "V24":
        "a node sends the handover only to nodes that ask for it",
        or by [("V1", "no majority of the new members hears of the era")];
    "M20" OffWhenChosen = "off-when-chosen", caught by "V1":
        "the operator switches the removed nodes off as soon as the stop is chosen",
        or by [("V24", "no healed node can hand over")];
    "M21" RemovedNodeIsSilent = "removed-node-is-silent", caught by "V24":
        "a removed node does not pass the handover on",
        or by [("V1", "no new member hears of the era")];
    "M22" OnlyNextEra = "only-next-era", caught by "V24":
        "a node accepts only the handover of the era after its own",
        or by [("V1", "too few members can enter the era")];
    "M23" AnnouncesNoAddresses = "announces-no-addresses", caught by "V24":
        "the announcement of an era lacks the addresses of its nodes",
        or by [("V1", "too few members can enter the era")];
    "M25" UnreadableEraCopyStays = "unreadable-era-copy-stays", caught by "A11":
        "a node that cannot read the only copy of its first era record leaves it on the disk";

    exempt
    "M24" = "id-used-again": "a simulated node keeps its id, and `Era::admits` refuses a stop that gives it to another";
    "P28" = "non-leader-acknowledges":
        "only a leader counts acceptances, and it announces a chosen entry after applying it, so \
         no node can acknowledge an entry that the lease holder has not applied";
    "E7" = "lease-ends-by-timer":
        "no timer ends a lease: before each use, its end is compared with the clock";
    "E8" = "lease-on-wall-clock": "Paxos never reads a wall clock";
    "H3" = "host-drops-notices": "each node runs a single process, so there are no notices to drop";
}

/// The only timer ends a round of the election, and no lease. This line fails to compile if Paxos gets another timer.
const _: fn(Timer) = |Timer::Round| ();

/// Paxos sends no notices that could be lost. This line fails to compile if it ever does.
const _: fn(&<Paxos<Kv, CorrectRules> as Machine>::Notice) -> ! = |notice| match *notice {};

/// Returns the fact that a forging host reports instead of this one. Only state fingerprints are altered. Facts about
/// leases and ballots pass unchanged: they are only counted and shown in reports, so a forged one would contradict no
/// evidence.
#[must_use]
pub const fn forged_fact(fact: &Fact) -> Fact {
    match *fact {
        Fact::State { applied, state: Fingerprint(state) } => {
            Fact::State { applied, state: Fingerprint(!state) }
        }
        fact => fact,
    }
}

impl Rules for Planted {}

interregnum_sim::planted_rules! {
    impl AcceptorRules from CorrectRules;

    fn may_promise(promised: Ballot, ballot: Ballot) -> bool:
        BallotsTie => ballot.round >= promised.round;
    fn may_accept(promised: Ballot, ballot: Ballot) -> bool:
        BallotsTie => ballot.round >= promised.round,
        AcceptIgnoresPromise => true;
    fn may_displace(is_chosen: bool, is_same_entry: bool) -> bool:
        DisplacesChosen => true;
    fn promised_by_accepting(promised: Ballot, ballot: Ballot) -> Ballot:
        AcceptIsNoPromise => promised;
    fn may_reveal_promise(durable_copy_count: u8) -> bool:
        PromiseHalfDurable => durable_copy_count >= 1,
        PromiseNotDurable => true;
    fn stores_refused_entry() -> bool:
        StoresRefusedEntry => true;
    fn reported_ballot(me: NodeId, accepted_in: Ballot, promised: Ballot) -> Ballot:
        ReportsPromisedBallot(correct) => if correct.is_none() { correct } else { promised },
        OmitsOwnAcceptance(correct) => if correct.node == me { Ballot::NONE } else { correct };
    fn reports_lost_slots() -> bool:
        DamageReadAsEmpty => false;
    fn may_vote_after(damage: Damage) -> bool:
        BlankVotes => damage == Damage::Format;
    fn makes_up_for_failed_sync() -> bool:
        FailedSyncForgiven => true;
    fn may_reveal_acceptance(is_durable: bool) -> bool:
        AcceptedNotDurable => true;
    fn makes_durable(synced_ballot: Ballot, current_ballot: Ballot) -> bool:
        OlderSyncCounts => !current_ballot.is_none();
    fn log_start_told(log_start: LogSlot) -> LogSlot:
        CompactedIsEmpty => LogSlot::FIRST;
    fn may_grant(promised: Ballot, ballot: Ballot) -> bool:
        BallotsTie => ballot.round >= promised.round,
        GrantsBelowPromise => true;
    fn is_released(granted_ballot: Ballot, released_ballot: Ballot) -> bool:
        ReleaseByOwner => granted_ballot.node == released_ballot.node;
    fn silence_after_restart(longest_lease: Span) -> Span:
        NoSilence => Span::ZERO;
    fn may_truncate(stage: SnapshotStage) -> bool:
        TruncatesEarly => true,
        ErasesBeforePointer => stage >= SnapshotStage::Durable;
    fn erases_what_is_cut() -> bool:
        NeverErases => false;

    impl ProposerRules from CorrectRules;

    fn may_propose_after(damage: Damage) -> bool:
        AmnesiacProposes => damage == Damage::Promise;
    fn counts_promise_for_lost_slot() -> bool:
        FaultyCountsAsEmpty => true;
    fn may_use_ballot(durable_copy_count: u8) -> bool:
        BallotNotDurable => true,
        BallotHalfDurable => durable_copy_count >= 1;
    fn repeats_prepare(has_refused: bool) -> bool:
        SparesRefusers => !has_refused;
    fn counts_reply(ballot: Ballot, reply_ballot: Ballot) -> bool:
        LateReplies => reply_ballot <= ballot;
    fn ballot_after_refusal(ballot: Ballot, promised: Ballot) -> Ballot:
        RaisesBallot => Ballot { round: promised.round + 1, ..ballot };
    fn is_quorum(replies: ReplyCount, members: u8) -> bool:
        MinorityQuorum => (replies.voters.len() + 1) * 2 > u32::from(members),
        VotesByMessage => replies.replies * 2 > u32::from(members);
    fn may_lead_with(promises: ReplyCount, members: u8) -> bool, like is_quorum:
        LeadsOnePromiseShort => (promises.voters.len() + 1) * 2 > u32::from(members);
    fn snapshot_confirms_proposals() -> bool:
        LeadsOnAfterSnapshot => true;
    fn heeds_report_of(me: NodeId, reporter: NodeId) -> bool:
        IgnoresReportedValue => me == reporter;
    fn replaces_best_entry(best_ballot: Ballot, reported_ballot: Ballot) -> bool:
        ValuePickLowest => reported_ballot < best_ballot;
    fn may_lead_on(is_own_entry: bool) -> bool:
        LeadsOnOvertaken => true;
    fn may_stay_elected(has_majority: bool) -> bool:
        NeverAbdicates => true;
    fn abdicates(fruitless_rounds: u32, limit: u32) -> bool:
        NeverAbdicates => false;
    fn may_take_over(is_happy: bool, is_any_happy: bool, is_connected: bool) -> bool:
        Duels => is_connected;

    impl LearnerRules from CorrectRules;

    fn counts_vote(ballot: Ballot, vote_ballot: Ballot) -> bool:
        VotesAcrossBallots => true;
    fn counts_report(ballot: Ballot, reported_ballot: Ballot) -> bool:
        VotesAcrossBallots => true;
    fn may_apply(applied: LogSlot, slot: LogSlot) -> bool:
        AppliesOverGaps => slot > applied;
    fn may_install(applied_upto: LogSlot, snapshot_upto: LogSlot) -> bool:
        InstallsOlder => true;
    fn installs_sessions() -> bool:
        SessionsLeftOut => false;
    fn may_acknowledge(progress: RequestProgress) -> bool:
        AcknowledgesEarly(correct) => correct || progress == RequestProgress::Proposed;

    impl ReaderRules from CorrectRules;

    fn has_recovered(applied: LogSlot, last_reported: LogSlot) -> bool:
        ReadsBeforeRecovery => true;
    fn next_heartbeat(last_heartbeat: u64) -> u64:
        HeartbeatAgain => last_heartbeat.max(1);
    fn counts_grant(heartbeat: u64, granted_heartbeat: u64) -> bool:
        GrantsWithoutNumber => true;
    fn may_hold(grants: ReplyCount, members: u8) -> bool:
        LeaseBeforeMajority => true;
    fn lease_begins(sent_at: LocalTime, granted_at: LocalTime) -> LocalTime:
        LeaseFromReceipt => granted_at;
    fn lease_usable(lease: &Lease) -> Span:
        LeaseRoundedUp(correct) => {
            // Measures in ticks of a tenth of the grant.
            let tick = lease.grant.as_nanos().div_ceil(10).max(1);
            Span::nanos(correct.as_nanos().next_multiple_of(tick))
        },
        LeaseForOneClock => {
            let rate = u64::from(lease.rate.0);
            lease.grant.mul_div_floor(1_000_000 - rate, 1_000_000) - lease.guard
        },
        LeaseWithoutMargin => lease.grant;
    fn is_lease_live(now: LocalTime, until: LocalTime) -> bool:
        ReadsAfterLease => true,
        LeaseWraps => until.0.wrapping_sub(now.0) != 0;
}
