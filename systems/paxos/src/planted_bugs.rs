//! The planted bugs of Paxos: a table with one row for each bug, and the rules that deviate where a bug is planted.
//!
//! Each row names the property whose formula the bug violates first. The literature may name another one. If an
//! acceptor forgets a promise, the messages show it (A1) before two entries are chosen (A2). An entry that was never
//! durable was never chosen (A5).
//!
//! The safety of Paxos depends on the host in one respect: a completed sync means that the data is durable. The only
//! timer of Paxos begins an election round, and leases compare clock readings. A timer that fires early therefore
//! cannot break safety. It only ends rounds before all nodes had time to answer.
//!
//! Each rule below asks [`CorrectRules`] first. `answer` returns that result unless the named bug is planted.
//! Otherwise, it returns the result of the closure, and counts a deviation if the two differ.

use interregnum_core::consensus::LogSlot;
use interregnum_core::kv::Kv;
use interregnum_core::paxos::{
    AcceptorRules, Ballot, CorrectRules, Damage, Fact, LearnerRules, Lease, Paxos, ProposerRules,
    ReaderRules, ReplyCount, RequestProgress, Rules, SnapshotStage,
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
        or by [("A2", "two leaders of one round propose different entries")];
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

    added
    "P38" = "ballot-half-durable", caught by "A1":
        "a proposer uses a ballot when only one of the two copies of its own promise is durable";
    "P39" = "stores-refused-entry", caught by "A1":
        "an acceptor refuses a late accept, but writes its entry over the one of a higher ballot",
        or by [("A2", "the refused entry is on a majority"), ("A3", "the overwritten entry was chosen")];
    "P40" = "reports-promised-ballot", caught by "A1":
        "a promise reports its own ballot for each entry, instead of the ballot of the acceptance",
        or by [("A2", "an old entry outranks the chosen one")];
    "P41" = "omits-own-acceptance", caught by "A1":
        "a promise leaves out the entries that its sender accepted as a leader",
        or by [("A2", "a quorum of promises misses a chosen entry")];
    "P42" = "leads-one-promise-short", caught by "A4":
        "a proposer leads when one node fewer than a majority has promised",
        or by [("A2", "the promises miss a chosen entry")];
    "P43" = "leads-on-after-snapshot", caught by "A5":
        "a leader continues after a snapshot has replaced slots in which it proposed",
        or by [("A7", "a follower takes the leader's entries for the chosen ones")];
    "P44" = "erases-before-pointer", caught by "A6":
        "a node erases its log when the snapshot is durable, but not yet the pointer to it",
        or by [("A3", "a majority loses the entries"), ("A1", "a promise omits the erased slots")];

    exempt
    "P28" = "non-leader-acknowledges":
        "only a leader counts acceptances, and it announces a chosen entry after applying it, so \
         no node can acknowledge an entry that the lease holder has not applied";
    "E7" = "lease-ends-by-timer":
        "no timer ends a lease: before each use, its end is compared with the clock";
    "E8" = "lease-on-wall-clock": "Paxos never reads a wall clock";
    "H3" = "host-drops-notices": "each node runs a single process, so there are no notices to drop";
}

/// Paxos sends no notices that could be lost. This line fails to compile if it ever does.
const _: fn(&<Paxos<Kv, CorrectRules> as Machine>::Notice) -> ! = |notice| match *notice {};

/// Returns the fact that a forging host reports instead of this one. Only state fingerprints are altered. Facts about
/// leases and ballots pass unchanged: they are only counted and shown in reports, so a forged one would contradict no
/// evidence.
pub(crate) const fn forged_fact(fact: &Fact) -> Fact {
    match *fact {
        Fact::State { applied, state: Fingerprint(state) } => {
            Fact::State { applied, state: Fingerprint(!state) }
        }
        fact => fact,
    }
}

impl Planted {
    /// Returns `correct`, which says whether `ballot` may follow `promised`. If the bug `BallotsTie` is planted,
    /// compares only the rounds of the two ballots.
    fn may_follow(&self, correct: bool, promised: Ballot, ballot: Ballot) -> bool {
        self.answer(Bug::BallotsTie, correct, || ballot.round >= promised.round)
    }
}

impl Rules for Planted {}

impl AcceptorRules for Planted {
    fn may_promise(&self, promised: Ballot, ballot: Ballot) -> bool {
        self.may_follow(CorrectRules.may_promise(promised, ballot), promised, ballot)
    }

    fn may_accept(&self, promised: Ballot, ballot: Ballot) -> bool {
        let answer = CorrectRules.may_accept(promised, ballot);
        let answer = self.may_follow(answer, promised, ballot);
        self.answer(Bug::AcceptIgnoresPromise, answer, || true)
    }

    fn may_displace(&self, is_chosen: bool, is_same_entry: bool) -> bool {
        let answer = CorrectRules.may_displace(is_chosen, is_same_entry);
        self.answer(Bug::DisplacesChosen, answer, || true)
    }

    fn promised_by_accepting(&self, promised: Ballot, ballot: Ballot) -> Ballot {
        let answer = CorrectRules.promised_by_accepting(promised, ballot);
        self.answer(Bug::AcceptIsNoPromise, answer, || promised)
    }

    fn may_reveal_promise(&self, durable_copy_count: u8) -> bool {
        let answer = CorrectRules.may_reveal_promise(durable_copy_count);
        let answer = self.answer(Bug::PromiseHalfDurable, answer, || durable_copy_count >= 1);
        self.answer(Bug::PromiseNotDurable, answer, || true)
    }

    fn stores_refused_entry(&self) -> bool {
        self.answer_added("P39", CorrectRules.stores_refused_entry(), || true)
    }

    fn reported_ballot(&self, me: NodeId, accepted_in: Ballot, promised: Ballot) -> Ballot {
        let answer = CorrectRules.reported_ballot(me, accepted_in, promised);
        let answer =
            self.answer_added("P40", answer, || if answer.is_none() { answer } else { promised });
        self.answer_added("P41", answer, || if answer.node == me { Ballot::NONE } else { answer })
    }

    fn reports_lost_slots(&self) -> bool {
        self.answer(Bug::DamageReadAsEmpty, CorrectRules.reports_lost_slots(), || false)
    }

    fn may_vote_after(&self, damage: Damage) -> bool {
        let answer = CorrectRules.may_vote_after(damage);
        self.answer(Bug::BlankVotes, answer, || damage == Damage::Format)
    }

    fn makes_up_for_failed_sync(&self) -> bool {
        self.answer(Bug::FailedSyncForgiven, CorrectRules.makes_up_for_failed_sync(), || true)
    }

    fn may_reveal_acceptance(&self, is_durable: bool) -> bool {
        let answer = CorrectRules.may_reveal_acceptance(is_durable);
        self.answer(Bug::AcceptedNotDurable, answer, || true)
    }

    fn makes_durable(&self, synced_ballot: Ballot, current_ballot: Ballot) -> bool {
        let answer = CorrectRules.makes_durable(synced_ballot, current_ballot);
        self.answer(Bug::OlderSyncCounts, answer, || !current_ballot.is_none())
    }

    fn log_start_told(&self, log_start: LogSlot) -> LogSlot {
        let answer = CorrectRules.log_start_told(log_start);
        self.answer(Bug::CompactedIsEmpty, answer, || LogSlot::FIRST)
    }

    fn may_grant(&self, promised: Ballot, ballot: Ballot) -> bool {
        let answer = self.may_follow(CorrectRules.may_grant(promised, ballot), promised, ballot);
        self.answer(Bug::GrantsBelowPromise, answer, || true)
    }

    fn is_released(&self, granted_ballot: Ballot, released_ballot: Ballot) -> bool {
        let answer = CorrectRules.is_released(granted_ballot, released_ballot);
        self.answer(Bug::ReleaseByOwner, answer, || granted_ballot.node == released_ballot.node)
    }

    fn silence_after_restart(&self, longest_lease: Span) -> Span {
        self.answer(Bug::NoSilence, CorrectRules.silence_after_restart(longest_lease), || {
            Span::ZERO
        })
    }

    fn may_truncate(&self, stage: SnapshotStage) -> bool {
        let answer = self.answer(Bug::TruncatesEarly, CorrectRules.may_truncate(stage), || true);
        self.answer_added("P44", answer, || stage >= SnapshotStage::Durable)
    }

    fn erases_what_is_cut(&self) -> bool {
        self.answer(Bug::NeverErases, CorrectRules.erases_what_is_cut(), || false)
    }
}

impl ProposerRules for Planted {
    fn may_propose_after(&self, damage: Damage) -> bool {
        let answer = CorrectRules.may_propose_after(damage);
        self.answer(Bug::AmnesiacProposes, answer, || damage == Damage::Promise)
    }

    fn counts_promise_for_lost_slot(&self) -> bool {
        self.answer(Bug::FaultyCountsAsEmpty, CorrectRules.counts_promise_for_lost_slot(), || true)
    }

    fn may_use_ballot(&self, durable_copy_count: u8) -> bool {
        let answer = CorrectRules.may_use_ballot(durable_copy_count);
        let answer = self.answer(Bug::BallotNotDurable, answer, || true);
        self.answer_added("P38", answer, || durable_copy_count >= 1)
    }

    fn repeats_prepare(&self, has_refused: bool) -> bool {
        self.answer(Bug::SparesRefusers, CorrectRules.repeats_prepare(has_refused), || !has_refused)
    }

    fn counts_reply(&self, ballot: Ballot, reply_ballot: Ballot) -> bool {
        self.answer(Bug::LateReplies, CorrectRules.counts_reply(ballot, reply_ballot), || {
            reply_ballot <= ballot
        })
    }

    fn ballot_after_refusal(&self, ballot: Ballot, promised: Ballot) -> Ballot {
        let answer = CorrectRules.ballot_after_refusal(ballot, promised);
        self.answer(Bug::RaisesBallot, answer, || Ballot { round: promised.round + 1, ..ballot })
    }

    fn is_quorum(&self, replies: ReplyCount, members: u8) -> bool {
        let answer = CorrectRules.is_quorum(replies, members);
        let answer = self.answer(Bug::MinorityQuorum, answer, || {
            (replies.voters.len() + 1) * 2 > u32::from(members)
        });
        self.answer(Bug::VotesByMessage, answer, || replies.replies * 2 > u32::from(members))
    }

    fn may_lead_with(&self, promises: ReplyCount, members: u8) -> bool {
        self.answer_added("P42", self.is_quorum(promises, members), || {
            (promises.voters.len() + 1) * 2 > u32::from(members)
        })
    }

    fn snapshot_confirms_proposals(&self) -> bool {
        self.answer_added("P43", CorrectRules.snapshot_confirms_proposals(), || true)
    }

    fn heeds_report_of(&self, me: NodeId, reporter: NodeId) -> bool {
        let answer = CorrectRules.heeds_report_of(me, reporter);
        self.answer(Bug::IgnoresReportedValue, answer, || me == reporter)
    }

    fn replaces_best_entry(&self, best_ballot: Ballot, reported_ballot: Ballot) -> bool {
        let answer = CorrectRules.replaces_best_entry(best_ballot, reported_ballot);
        self.answer(Bug::ValuePickLowest, answer, || reported_ballot < best_ballot)
    }

    fn may_lead_on(&self, is_own_entry: bool) -> bool {
        self.answer(Bug::LeadsOnOvertaken, CorrectRules.may_lead_on(is_own_entry), || true)
    }

    fn may_stay_elected(&self, has_majority: bool) -> bool {
        self.answer(Bug::NeverAbdicates, CorrectRules.may_stay_elected(has_majority), || true)
    }

    fn abdicates(&self, fruitless_rounds: u32, limit: u32) -> bool {
        self.answer(Bug::NeverAbdicates, CorrectRules.abdicates(fruitless_rounds, limit), || false)
    }

    fn may_take_over(&self, is_happy: bool, is_any_happy: bool, is_connected: bool) -> bool {
        let answer = CorrectRules.may_take_over(is_happy, is_any_happy, is_connected);
        self.answer(Bug::Duels, answer, || is_connected)
    }
}

impl LearnerRules for Planted {
    fn counts_vote(&self, ballot: Ballot, vote_ballot: Ballot) -> bool {
        self.answer(Bug::VotesAcrossBallots, CorrectRules.counts_vote(ballot, vote_ballot), || true)
    }

    fn counts_report(&self, ballot: Ballot, reported_ballot: Ballot) -> bool {
        self.answer(
            Bug::VotesAcrossBallots,
            CorrectRules.counts_report(ballot, reported_ballot),
            || true,
        )
    }

    fn may_apply(&self, applied: LogSlot, slot: LogSlot) -> bool {
        self.answer(Bug::AppliesOverGaps, CorrectRules.may_apply(applied, slot), || slot > applied)
    }

    fn may_install(&self, applied_upto: LogSlot, snapshot_upto: LogSlot) -> bool {
        self.answer(
            Bug::InstallsOlder,
            CorrectRules.may_install(applied_upto, snapshot_upto),
            || true,
        )
    }

    fn installs_sessions(&self) -> bool {
        self.answer(Bug::SessionsLeftOut, CorrectRules.installs_sessions(), || false)
    }

    fn may_acknowledge(&self, progress: RequestProgress) -> bool {
        let answer = CorrectRules.may_acknowledge(progress);
        self.answer(Bug::AcknowledgesEarly, answer, || {
            answer || progress == RequestProgress::Proposed
        })
    }
}

impl ReaderRules for Planted {
    fn has_recovered(&self, applied: LogSlot, last_reported: LogSlot) -> bool {
        self.answer(
            Bug::ReadsBeforeRecovery,
            CorrectRules.has_recovered(applied, last_reported),
            || true,
        )
    }

    fn next_heartbeat(&self, last_heartbeat: u64) -> u64 {
        self.answer(Bug::HeartbeatAgain, CorrectRules.next_heartbeat(last_heartbeat), || {
            last_heartbeat.max(1)
        })
    }

    fn counts_grant(&self, heartbeat: u64, granted_heartbeat: u64) -> bool {
        let answer = CorrectRules.counts_grant(heartbeat, granted_heartbeat);
        self.answer(Bug::GrantsWithoutNumber, answer, || true)
    }

    fn may_hold(&self, grants: ReplyCount, members: u8) -> bool {
        self.answer(Bug::LeaseBeforeMajority, CorrectRules.may_hold(grants, members), || true)
    }

    fn lease_begins(&self, sent_at: LocalTime, granted_at: LocalTime) -> LocalTime {
        self.answer(Bug::LeaseFromReceipt, CorrectRules.lease_begins(sent_at, granted_at), || {
            granted_at
        })
    }

    fn lease_usable(&self, lease: &Lease) -> Span {
        let answer = CorrectRules.lease_usable(lease);
        let answer = self.answer(Bug::LeaseRoundedUp, answer, || {
            // Measures in ticks of a tenth of the grant.
            let tick = lease.grant.as_nanos().div_ceil(10).max(1);
            Span::nanos(answer.as_nanos().next_multiple_of(tick))
        });
        let answer = self.answer(Bug::LeaseForOneClock, answer, || {
            let rate = u64::from(lease.rate.0);
            lease.grant.mul_div_floor(1_000_000 - rate, 1_000_000) - lease.guard
        });
        self.answer(Bug::LeaseWithoutMargin, answer, || lease.grant)
    }

    fn is_lease_live(&self, now: LocalTime, until: LocalTime) -> bool {
        let answer = CorrectRules.is_lease_live(now, until);
        let answer = self.answer(Bug::ReadsAfterLease, answer, || true);
        self.answer(Bug::LeaseWraps, answer, || until.0.wrapping_sub(now.0) != 0)
    }
}
