//! The planted bugs: a table with one row for each bug, and the rules that deviate where a bug is planted.
//!
//! Each rule below asks [`CorrectRules`] first. `answer` returns that result unless the named bug is planted.
//! Otherwise, it returns the result of the closure, and counts a deviation if the two differ.
//!
//! Each command in the log carries the rules by which the table of roles applies it. So `Planted` is part of the
//! messages and records of the machine.

use interregnum_core::leadership::{CorrectRules, Epoch, Priority, Rules};
use interregnum_core::{Deadline, DiskSlot, FingerprintHasher, Life, LocalTime, Span, StableHash};
use interregnum_sim::check::PlantedBug;
use serde::{Deserialize, Deserializer, Serialize, Serializer};
use std::cmp::Ordering;

interregnum_sim::planted_bugs! {
    system "leadership", scenarios in "../scenarios/audit";

    "S1" TimeFromAnswer = "time-from-answer", caught by "SI1":
        "a node counts its session from when it saw the renewal applied, not from when it sent the renewal";
    "S2" ExpiresUnseen = "expires-without-compare", caught by "SI1":
        "a session expires although it was renewed after the proposer had checked it";
    "S6" EpochAgain = "epoch-used-again", caught by "SI2":
        "a client that is elected twice in a row gets the same epoch twice",
        or by [("V2", "a client that has left the epoch ignores its new election")];
    "S7" OpenFrees = "new-session-frees-roles", caught by "SI1":
        "a new session of a node frees its roles although its clients still rely on the old session";
    "S9" LeavesAnyEpoch = "leave-without-epoch", caught by "SI1":
        "a late request to leave an old epoch removes the current leader";
    "S11" FreesOne = "frees-one-role", caught by "V2":
        "when a session ends, only one of the node's roles becomes free";
    "S18" WishesStay = "waits-without-session", caught by "V2":
        "a waiting client is elected although the session of its node has ended";
    "S26" SeqAgain = "renewal-number-again", caught by "SI1":
        "a renewal is sent again under the same number, and the session is counted from the second sending";
    "S27" GivesBackEarly = "gives-back-early", caught by "SI1":
        "a service gives back the role of a hanging client while the client may still act";
    "S32" ForgetsLeft = "forgets-what-was-left", caught by "SI3", searched:
        "a client that has left a role leads it again when an old notice of its election arrives late",
        or by [("SI1", "another client is elected before the first one acts")];
    "S12" WatchMissesNews = "watch-misses-changes", caught by "SI7":
        "a watcher is told the newest change instead of the next one";
    "S13" MoveOverwrites = "move-overwrites-leader", caught by "SI1":
        "a moved role gets a new leader before the old leader has stopped";
    "S14" GoesHomeAtOnce = "goes-home-at-once", caught by "V4":
        "a role moves back to its home as soon as the service there has a session";
    "S23" LeftBeforeStopped = "left-before-stopped", caught by "SI1":
        "a role is given back as soon as its leader has been asked to stop";
    "S41" ForgetsEnds = "forgets-who-has-ended", caught by "SI4":
        "a service extends the time of a client that has ended, so that its role stays occupied";
    "S42" KeepsUnwanted = "keeps-what-it-does-not-want", caught by "SI4":
        "a client that is elected after it gave up its request ignores the election and blocks the role";
    "S43" KeepsPriority = "keeps-first-priority", caught by "V14":
        "a waiting client raises its priority, and the service does not pass the new priority on";
    "S44" OldestFirst = "ignores-priorities", caught by "V14":
        "the client that has waited longest is elected, whatever the priorities";
    "S45" ElectsTheDead = "elects-the-dead", caught by "V4":
        "a service moves a role home although it knows that its clients have ended";
    "S46" AnswersLate = "answers-when-it-is-over", caught by "SI5":
        "a client that hears late of its election tells its user that it leads, although its deadline has passed";
    "S47" HidesRefusals = "hides-refusals", caught by "SI5":
        "a client reports an act as done although the store refused it";
    "S48" SettledForGood = "settled-for-good", caught by "V4":
        "a service that lost its session moves roles home as soon as it has a new one, without waiting again";
    "S49" UndoesMoves = "undoes-moves", caught by "V4":
        "a role that a user has moved goes back to its home at once";
    "S50" HidesFreeRoles = "hides-free-roles", caught by "SI8":
        "watchers are not told that a role has become free";
    "S51" AnswersOneCall = "answers-one-call", caught by "SI9":
        "an elected client answers only one of the users who have asked it to lead";
    "S52" WritesFirstEpoch = "writes-first-epoch-only", caught by "F5":
        "a store writes only the first epoch of each role to its disk";
    "S53" SilentAfterRestart = "silent-after-restart", caught by "V18":
        "a restarted store that finds epochs on its disk answers no action";
    "S54" IgnoresRestarted = "ignores-restarted-clients", caught by "V15":
        "a service does not pass on the requests of a client that has restarted",
        or by [("V2", "no other client wants the role")];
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
    "S62" WaitsForOldSession = "waits-for-old-session", caught by "V16":
        "a restarted service asks for a session only after the old one has expired, so that all roles of its node move";
    "S63" TakesLongerSession = "takes-over-longer-session", caught by "SI1":
        "a restarted service takes over the session of its node, but the others wait only for its own shorter setting";
    "S64" ForgetsDeadlines = "forgets-earlier-deadlines", caught by "SI1":
        "a restarted service frees the role of a hanging client that may still act until an earlier deadline";
    "S65" KeepsAfterPeriod = "keeps-role-after-period", caught by "SI14":
        "a client keeps a role after the end of the period for which it was wanted";
    "S66" AddsPeriods = "adds-up-periods", caught by "SI14":
        "each renewal of a period counts from the end of the last period, so that the end moves further and further away";
    "S67" KeepsUnused = "keeps-unused-roles", caught by "V23":
        "the table keeps every role that a client has ever wanted";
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
        "the host drops all notices between clients and their services";
    "H4" HostForgesFacts = "host-forges-facts", caught by "A7":
        "the host reports other facts than the machine emitted";
    "H5" HostDropsFacts = "host-drops-facts", caught by "A2":
        "the host drops all facts";

    added
    "S68" = "overwrites-last-record", caught by "F5":
        "a restarted store writes its next epoch over its last record, which may belong to another role";
    "S69" = "refuses-latest-epoch", caught by "F1":
        "a store refuses actions of the highest epoch that it has seen";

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

impl Rules for Planted {
    fn time_begins(&self, sent_at: LocalTime, applied_at: LocalTime) -> LocalTime {
        self.answer(Bug::TimeFromAnswer, CorrectRules.time_begins(sent_at, applied_at), || {
            applied_at
        })
    }

    fn next_renewal_number(&self, last_renewal: u64) -> u64 {
        self.answer(Bug::SeqAgain, CorrectRules.next_renewal_number(last_renewal), || {
            last_renewal.max(1)
        })
    }

    fn expiry_wait(&self, duration: Span, own_duration: Span) -> Span {
        self.answer(Bug::WaitsByOwn, CorrectRules.expiry_wait(duration, own_duration), || {
            own_duration
        })
    }

    fn may_give_back(&self, has_deadline_passed: bool) -> bool {
        self.answer(Bug::GivesBackEarly, CorrectRules.may_give_back(has_deadline_passed), || true)
    }

    fn remembers_ends(&self) -> bool {
        self.answer(Bug::ForgetsEnds, CorrectRules.remembers_ends(), || false)
    }

    fn gives_back_unwanted(&self) -> bool {
        self.answer(Bug::KeepsUnwanted, CorrectRules.gives_back_unwanted(), || false)
    }

    fn heeds_election(&self, has_deadline_passed: bool) -> bool {
        self.answer(Bug::AnswersLate, CorrectRules.heeds_election(has_deadline_passed), || true)
    }

    fn reports_act(&self, accepted: bool) -> bool {
        self.answer(Bug::HidesRefusals, CorrectRules.reports_act(accepted), || true)
    }

    fn removes_waiting_client(&self, is_gone: bool) -> bool {
        self.answer(Bug::ElectsTheDead, CorrectRules.removes_waiting_client(is_gone), || false)
    }

    fn settles_anew(&self) -> bool {
        self.answer(Bug::SettledForGood, CorrectRules.settles_anew(), || false)
    }

    fn stays_where_moved(&self, was_moved: bool) -> bool {
        self.answer(Bug::UndoesMoves, CorrectRules.stays_where_moved(was_moved), || false)
    }

    fn proposes_again(&self, has_changed: bool) -> bool {
        self.answer(Bug::KeepsPriority, CorrectRules.proposes_again(has_changed), || false)
    }

    fn election_priority(&self, priority: Priority) -> Priority {
        self.answer(Bug::OldestFirst, CorrectRules.election_priority(priority), Priority::default)
    }

    fn is_left(&self, epoch: Epoch, left_epoch: Epoch) -> bool {
        self.answer(Bug::ForgetsLeft, CorrectRules.is_left(epoch, left_epoch), || false)
    }

    fn may_expire(&self, last_renewal: u64, last_seen: u64) -> bool {
        self.answer(Bug::ExpiresUnseen, CorrectRules.may_expire(last_renewal, last_seen), || true)
    }

    fn takes_session_over(&self, is_as_long: bool) -> bool {
        self.answer(Bug::TakesLongerSession, CorrectRules.takes_session_over(is_as_long), || true)
    }

    fn asks_for_session(&self, is_old_open: bool) -> bool {
        let answer = CorrectRules.asks_for_session(is_old_open);
        self.answer(Bug::WaitsForOldSession, answer, || !is_old_open)
    }

    fn heeds_earlier_deadlines(&self) -> bool {
        self.answer(Bug::ForgetsDeadlines, CorrectRules.heeds_earlier_deadlines(), || false)
    }

    fn ends_periods(&self) -> bool {
        self.answer(Bug::KeepsAfterPeriod, CorrectRules.ends_periods(), || false)
    }

    fn renewed_until(&self, from_now: Deadline, from_last_end: Deadline) -> Deadline {
        let answer = CorrectRules.renewed_until(from_now, from_last_end);
        self.answer(Bug::AddsPeriods, answer, || from_last_end)
    }

    fn epoch_of_deleted(&self, epoch: Epoch) -> Epoch {
        self.answer(Bug::EpochsBeginAgain, CorrectRules.epoch_of_deleted(epoch), || Epoch(0))
    }

    fn deletes_unused(&self) -> bool {
        self.answer(Bug::KeepsUnused, CorrectRules.deletes_unused(), || false)
    }

    fn replaces_open(&self) -> bool {
        self.answer(Bug::OpenFrees, CorrectRules.replaces_open(), || true)
    }

    fn is_current_epoch(&self, change_epoch: Epoch, current_epoch: Epoch) -> bool {
        self.answer(
            Bug::LeavesAnyEpoch,
            CorrectRules.is_current_epoch(change_epoch, current_epoch),
            || true,
        )
    }

    fn next_epoch(&self, last_epoch: Epoch, is_same_leader: bool) -> Epoch {
        let answer = CorrectRules.next_epoch(last_epoch, is_same_leader);
        self.answer(Bug::EpochAgain, answer, || if is_same_leader { last_epoch } else { answer })
    }

    fn frees_next_role(&self, freed_count: usize) -> bool {
        self.answer(Bug::FreesOne, CorrectRules.frees_next_role(freed_count), || freed_count == 0)
    }

    fn ends_wishes(&self) -> bool {
        self.answer(Bug::WishesStay, CorrectRules.ends_wishes(), || false)
    }

    fn waits_for_leader(&self) -> bool {
        self.answer(Bug::MoveOverwrites, CorrectRules.waits_for_leader(), || false)
    }

    fn has_stopped(&self, has_confirmed: bool) -> bool {
        self.answer(Bug::LeftBeforeStopped, CorrectRules.has_stopped(has_confirmed), || true)
    }

    fn may_go_home(&self, is_settled: bool) -> bool {
        let answer =
            self.answer(Bug::NeverGoesHome, CorrectRules.may_go_home(is_settled), || false);
        self.answer(Bug::GoesHomeAtOnce, answer, || true)
    }

    fn next_news(&self, known_number: u64, latest_number: u64) -> u64 {
        self.answer(
            Bug::WatchMissesNews,
            CorrectRules.next_news(known_number, latest_number),
            || latest_number,
        )
    }

    fn remembers_epochs(&self) -> bool {
        self.answer(Bug::StoreForgets, CorrectRules.remembers_epochs(), || false)
    }

    fn becomes_ready(&self, has_records: bool) -> bool {
        let answer = CorrectRules.becomes_ready(has_records);
        self.answer(Bug::SilentAfterRestart, answer, || !has_records)
    }

    fn slot_after(&self, last: DiskSlot) -> DiskSlot {
        self.answer_added("S68", CorrectRules.slot_after(last), || last)
    }

    fn accepts_act(&self, highest: Epoch, epoch: Epoch) -> bool {
        self.answer_added("S69", CorrectRules.accepts_act(highest, epoch), || epoch > highest)
    }

    fn writes_epoch(&self, is_first: bool) -> bool {
        self.answer(Bug::WritesFirstEpoch, CorrectRules.writes_epoch(is_first), || is_first)
    }

    fn stores_change(&self, is_free: bool) -> bool {
        self.answer(Bug::HidesFreeRoles, CorrectRules.stores_change(is_free), || !is_free)
    }

    fn answered_calls(&self, waiting_count: usize) -> usize {
        let answer = CorrectRules.answered_calls(waiting_count);
        self.answer(Bug::AnswersOneCall, answer, || answer.min(1))
    }

    fn serves_life(&self, life: Life) -> bool {
        self.answer(Bug::IgnoresRestarted, CorrectRules.serves_life(life), || life == Life(1))
    }

    fn own_session_time(&self, usable_time: Span, duration: Span) -> Span {
        let answer = CorrectRules.own_session_time(usable_time, duration);
        self.answer(Bug::IgnoresClockErrors, answer, || duration)
    }

    fn asks_to_give_up(&self, is_repeated: bool) -> bool {
        let answer = CorrectRules.asks_to_give_up(is_repeated);
        let answer = self.answer(Bug::AsksOnce, answer, || !is_repeated);
        self.answer(Bug::NeverAsks, answer, || false)
    }

    fn keeps_leader(&self, is_silent: bool) -> bool {
        self.answer(Bug::ExtendsSilent, CorrectRules.keeps_leader(is_silent), || true)
    }

    fn numbers_session_anew(&self, was_renewed: bool) -> bool {
        let answer = CorrectRules.numbers_session_anew(was_renewed);
        self.answer(Bug::ReopensSession, answer, || was_renewed)
    }

    fn sends_deadline(&self, is_informed: bool) -> bool {
        let answer = CorrectRules.sends_deadline(is_informed);
        self.answer(Bug::TellsDeadlineOnce, answer, || !is_informed)
    }
}
