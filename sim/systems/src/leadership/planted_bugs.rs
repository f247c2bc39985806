//! The planted bugs: a table with one row for each bug, and the rules that deviate where a bug is planted.
//!
//! Each command in the log carries the rules by which the table of roles applies it. So `Planted` is part of the
//! messages and records of the machine.

use interregnum_core::leadership::{CorrectRules, Epoch, Priority, Rules};
use interregnum_core::{Deadline, DiskSlot, FingerprintHasher, Life, LocalTime, Span, StableHash};
use interregnum_sim::check::PlantedBug;
use serde::{Deserialize, Deserializer, Serialize, Serializer};
use std::cmp::Ordering;

interregnum_sim::planted_bugs! {
    system "leadership", scenarios in "../../scenarios/audit";

    "S1" TimeFromAnswer = "time-from-answer", caught by "SI1":
        "a node counts its session from when it saw the renewal applied, not from when it sent the renewal";
    "S2" ExpiresUnseen = "expires-without-compare", caught by "SI1":
        "a session expires although it was renewed after the proposer had checked it";
    "S6" EpochAgain = "epoch-used-again", caught by "SI2":
        "a client process that is elected twice in a row gets the same epoch twice",
        or by [("V2", "a client process that has left the epoch ignores its new election")];
    "S7" OpenFrees = "new-session-frees-roles", caught by "SI1":
        "a new session of a node frees its roles although its client processes still rely on the old session";
    "S9" LeavesAnyEpoch = "leave-without-epoch", caught by "SI1":
        "a late request to leave an old epoch removes the current leader";
    "S11" FreesOne = "frees-one-role", caught by "V2":
        "when a session ends, only one of the node's roles becomes free";
    "S18" WishesStay = "waits-without-session", caught by "V2":
        "a waiting client process is elected although the session of its node has ended";
    "S26" SeqAgain = "renewal-number-again", caught by "SI1":
        "a renewal is sent again under the same number, and the session is counted from the second sending";
    "S27" GivesBackEarly = "gives-back-early", caught by "SI1":
        "a service gives back the role of a hanging client process that may still act";
    "S32" ForgetsLeft = "forgets-what-was-left", caught by "SI3", searched:
        "a client process that has left a role leads it again when an old notice of its election arrives late",
        or by [("SI1", "another client process is elected before the first one acts")];
    "S12" WatchMissesNews = "watch-misses-changes", caught by "SI7":
        "a watcher is told the newest change instead of the next one";
    "S13" MoveOverwrites = "move-overwrites-leader", caught by "SI1":
        "a moved role gets a new leader before the old leader has stopped";
    "S14" GoesHomeAtOnce = "goes-home-at-once", caught by "V4":
        "a role moves back to its home as soon as the service there has a session";
    "S23" LeftBeforeStopped = "left-before-stopped", caught by "SI1":
        "a role is given back as soon as its leader has been asked to stop";
    "S41" ForgetsEnds = "forgets-who-has-ended", caught by "SI4":
        "a service extends the time of a client process that has ended, so that its role stays occupied";
    "S42" KeepsUnwanted = "keeps-what-it-does-not-want", caught by "SI4":
        "a client process that is elected after it gave up its request ignores the election and blocks the role";
    "S43" KeepsPriority = "keeps-first-priority", caught by "V14":
        "a waiting client process raises its priority, and the service does not pass the new priority on";
    "S44" OldestFirst = "ignores-priorities", caught by "V14":
        "the client process that has waited longest is elected, whatever the priorities";
    "S45" ElectsTheDead = "elects-the-dead", caught by "V4":
        "a service moves a role home although it knows that its client processes have ended";
    "S46" AnswersLate = "answers-when-it-is-over", caught by "SI5":
        "a client process that hears late of its election tells its user that it leads, although its deadline has passed";
    "S47" HidesRefusals = "hides-refusals", caught by "SI5":
        "a client process reports an act as done although the store refused it";
    "S48" SettledForGood = "settled-for-good", caught by "V4":
        "a service that lost its session moves roles home as soon as it has a new one, without waiting again";
    "S49" UndoesMoves = "undoes-moves", caught by "V4":
        "a role that a user has moved goes back to its home at once";
    "S50" HidesFreeRoles = "hides-free-roles", caught by "SI8":
        "watchers are not told that a role has become free";
    "S51" AnswersOneCall = "answers-one-call", caught by "SI9":
        "an elected client process answers only one of the users who have asked it to lead";
    "S52" WritesFirstEpoch = "writes-first-epoch-only", caught by "F5":
        "a store writes only the first epoch of each role to its disk";
    "S53" SilentAfterRestart = "silent-after-restart", caught by "V18":
        "a restarted store that finds epochs on its disk answers no action";
    "S54" IgnoresRestarted = "ignores-restarted-clients", caught by "V15":
        "a service does not pass on the requests of a client process that has restarted",
        or by [("V2", "no other client process wants the role")];
    "S55" TellsDeadlineOnce = "tells-deadline-once", caught by "V16":
        "a service renews its session, but does not tell leaders of their new deadlines";
    "S56" NeverGoesHome = "never-goes-home", caught by "V17":
        "a service never asks for the roles of which it is the home";
    "S57" IgnoresClockErrors = "ignores-clock-errors", caught by "SI10":
        "a node relies on its session for the whole duration, as if all clocks ran at the same rate";
    "S58" AsksOnce = "asks-once-to-give-up", caught by "SI11":
        "a leader is asked only once to give up a role that moves";
    "S59" ExtendsSilent = "extends-hanging-leaders", caught by "SI12":
        "a service extends the time of a leader that hangs, so that its role stays occupied";
    "S60" ReopensSession = "reopens-expired-session", caught by "SI13":
        "a service whose session expires before its first renewal asks for the same session again";
    "S61" NeverAsks = "never-asks-to-give-up", caught by "V22":
        "a leader is never asked to give up a role that moves";
    "S71" RepeatsAllWishes = "repeats-all-wishes", caught by "V2":
        "each beat sends all missing wishes again, so that renewals wait behind them and the sessions lapse once more";
    "S62" WaitsForOldSession = "waits-for-old-session", caught by "V16":
        "a restarted service asks for a session only after the old one has expired, so that all roles of its node move";
    "S63" TakesLongerSession = "takes-over-longer-session", caught by "SI1":
        "a restarted service takes over the session of its node, but the others wait only for its own shorter setting";
    "S64" ForgetsDeadlines = "forgets-earlier-deadlines", caught by "SI1":
        "a restarted service frees the role of a hanging client process that may still act until an earlier deadline";
    "S65" KeepsAfterPeriod = "keeps-role-after-period", caught by "SI14":
        "a client process keeps a role after the end of the period for which it was wanted";
    "S66" AddsPeriods = "adds-up-periods", caught by "SI14":
        "each renewal of a period counts from the end of the last period, so that the end moves further and further away";
    "S67" KeepsUnused = "keeps-unused-roles", caught by "V23":
        "the table keeps every role that a client process has ever wanted";
    "E15" EpochsBeginAgain = "epochs-begin-again", caught by "SI2":
        "the epochs of a role begin again at 1 after the role was deleted",
        or by [("F1", "a store refuses the new leader, or accepts a former one")];
    "E11" WaitsByOwn = "waits-by-own-setting", caught by "SI1":
        "a node waits for another node's renewal only as long as its own sessions last";
    "E14" StoreForgets = "store-forgets", caught by "F1":
        "a restarted store accepts any epoch";
    "H1" HostAcksBeforeSync = "host-acks-before-sync", caught by "A1":
        "the host reports a sync as complete before the data is durable",
        or by [("A5", "an entry counts as chosen although an acceptor has lost it")];
    "H2" HostFiresTimersEarly = "host-fires-timers-early", caught by "V2":
        "the host fires timers after a quarter of their shortest time",
        or by [("V1", "the log has no leader either")];
    "H3" HostDropsNotices = "host-drops-notices", caught by "V2":
        "the host drops all notices between client processes and their services";
    "H4" HostForgesFacts = "host-forges-facts", caught by "A7":
        "the host reports other facts than the machine emitted";
    "H5" HostDropsFacts = "host-drops-facts", caught by "A2":
        "the host drops all facts";
    "S68" OverwritesLastRecord = "overwrites-last-record", caught by "F5":
        "a restarted store writes its next epoch over its last record, which may belong to another role";
    "S69" RefusesLatestEpoch = "refuses-latest-epoch", caught by "F1":
        "a store refuses actions of the highest epoch that it has seen";
    "S70" FixedTiming = "fixed-timing", caught by "V2":
        "the rounds of the log never grow, a new leader proposes all old slots at once, and a restarted service forgets how long others were silent";
    "M25" StopFreesRoles = "stop-frees-roles", caught by "SI1":
        "the session of a removed node ends at once";
    "M26" WatchesOnlyMembers = "watches-only-members", caught by "V2":
        "only the sessions of members expire";
    "M27" EraBeginsEmpty = "era-begins-empty", caught by "A10":
        "the next era begins with an empty table";

    exempt
    "E8" = "session-on-wall-clock": "no part of the system reads a wall clock";
}

impl Ord for Planted {
    fn cmp(&self, _: &Self) -> Ordering {
        Ordering::Equal
    }
}

impl PartialOrd for Planted {
    fn partial_cmp(&self, other: &Self) -> Option<Ordering> {
        Some(self.cmp(other))
    }
}

impl StableHash for Planted {
    fn fold(&self, _: &mut FingerprintHasher) {}
}

/// Between real processes, commands carry no rules, so that planted bugs do not change the encoding. A process that
/// receives a command applies it correctly.
impl Serialize for Planted {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.serialize_unit()
    }
}

impl<'de> Deserialize<'de> for Planted {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        <()>::deserialize(deserializer)?;
        Ok(Self::of(None))
    }
}

/// Returns true if the bug changes the way in which commands are applied to the table of roles.
pub(crate) fn changes_table(bug: &PlantedBug) -> bool {
    let table_bugs = [
        Bug::EpochAgain,
        Bug::EpochsBeginAgain,
        Bug::ExpiresUnseen,
        Bug::FreesOne,
        Bug::HidesFreeRoles,
        Bug::LeavesAnyEpoch,
        Bug::MoveOverwrites,
        Bug::OldestFirst,
        Bug::OpenFrees,
        Bug::TakesLongerSession,
        Bug::WishesStay,
    ];
    Planted::of(Some(bug)).bug().is_some_and(|bug| table_bugs.contains(&bug))
}

interregnum_sim::planted_rules! {
    impl Rules from CorrectRules;

    fn time_begins(sent_at: LocalTime, applied_at: LocalTime) -> LocalTime:
        TimeFromAnswer => applied_at;
    fn next_renewal_number(last_renewal: u64) -> u64:
        SeqAgain => last_renewal.max(1);
    fn expiry_wait(duration: Span, own_duration: Span) -> Span:
        WaitsByOwn => own_duration;
    fn watches_session(is_member: bool) -> bool:
        WatchesOnlyMembers => is_member;
    fn has_expired(has_time_passed: bool, is_member: bool) -> bool:
        StopFreesRoles => has_time_passed || !is_member;
    fn may_give_back(has_deadline_passed: bool) -> bool:
        GivesBackEarly => true;
    fn remembers_ends() -> bool:
        ForgetsEnds => false;
    fn gives_back_unwanted() -> bool:
        KeepsUnwanted => false;
    fn heeds_election(has_deadline_passed: bool) -> bool:
        AnswersLate => true;
    fn reports_act(accepted: bool) -> bool:
        HidesRefusals => true;
    fn removes_waiting_client(is_gone: bool) -> bool:
        ElectsTheDead => false;
    fn settles_anew() -> bool:
        SettledForGood => false;
    fn stays_where_moved(was_moved: bool) -> bool:
        UndoesMoves => false;
    fn proposes_again(has_changed: bool) -> bool:
        KeepsPriority => false;
    fn election_priority(priority: Priority) -> Priority:
        OldestFirst => Priority::default();
    fn is_left(epoch: Epoch, left_epoch: Epoch) -> bool:
        ForgetsLeft => false;
    fn may_expire(last_renewal: u64, last_seen: u64) -> bool:
        ExpiresUnseen => true;
    fn takes_session_over(is_as_long: bool) -> bool:
        TakesLongerSession => true;
    fn asks_for_session(is_old_open: bool) -> bool:
        WaitsForOldSession => !is_old_open;
    fn heeds_earlier_deadlines() -> bool:
        ForgetsDeadlines => false;
    fn ends_periods() -> bool:
        KeepsAfterPeriod => false;
    fn renewed_until(from_now: Deadline, from_last_end: Deadline) -> Deadline:
        AddsPeriods => from_last_end;
    fn epoch_of_deleted(epoch: Epoch) -> Epoch:
        EpochsBeginAgain => Epoch(0);
    fn deletes_unused() -> bool:
        KeepsUnused => false;
    fn replaces_open() -> bool:
        OpenFrees => true;
    fn is_current_epoch(change_epoch: Epoch, current_epoch: Epoch) -> bool:
        LeavesAnyEpoch => true;
    fn next_epoch(last_epoch: Epoch, is_same_leader: bool) -> Epoch:
        EpochAgain(correct) => if is_same_leader { last_epoch } else { correct };
    fn frees_next_role(freed_count: usize) -> bool:
        FreesOne => freed_count == 0;
    fn ends_wishes() -> bool:
        WishesStay => false;
    fn waits_for_leader() -> bool:
        MoveOverwrites => false;
    fn has_stopped(has_confirmed: bool) -> bool:
        LeftBeforeStopped => true;
    fn may_go_home(is_settled: bool) -> bool:
        NeverGoesHome => false,
        GoesHomeAtOnce => true;
    fn next_news(known_number: u64, latest_number: u64) -> u64:
        WatchMissesNews => latest_number;
    fn remembers_epochs() -> bool:
        StoreForgets => false;
    fn becomes_ready(has_records: bool) -> bool:
        SilentAfterRestart => !has_records;
    fn slot_after(last: DiskSlot) -> DiskSlot:
        OverwritesLastRecord => last;
    fn accepts_act(highest: Epoch, epoch: Epoch) -> bool:
        RefusesLatestEpoch => epoch > highest;
    fn writes_epoch(is_first: bool) -> bool:
        WritesFirstEpoch => is_first;
    fn stores_change(is_free: bool) -> bool:
        HidesFreeRoles => !is_free;
    fn answered_calls(waiting_count: usize) -> usize:
        AnswersOneCall(correct) => correct.min(1);
    fn serves_life(life: Life) -> bool:
        IgnoresRestarted => life == Life(1);
    fn own_session_time(usable_time: Span, duration: Span) -> Span:
        IgnoresClockErrors => duration;
    fn asks_to_give_up(is_repeated: bool) -> bool:
        AsksOnce => !is_repeated,
        NeverAsks => false;
    fn keeps_leader(is_silent: bool) -> bool:
        ExtendsSilent => true;
    fn numbers_session_anew(was_renewed: bool) -> bool:
        ReopensSession => was_renewed;
    fn sends_deadline(is_informed: bool) -> bool:
        TellsDeadlineOnce => !is_informed;
}
