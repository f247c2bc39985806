//! The planted bugs: a table with one row for each bug, and the rules that deviate where a bug is planted.

use interregnum_core::election::{CorrectRules, Rules, Terms};
use interregnum_core::starts::StartNumber;
use interregnum_core::{Deadline, LocalTime, Span};

/// The other properties that are violated if a node holds a period for too long, or does not wait for the end of one.
const TWO_LEADERS: [(&str, &str); 2] = [
    ("L1", "another node leads before the first one acts"),
    ("L7", "another node asks for the next period before the first one acts"),
];

interregnum_sim::planted_bugs! {
    system "election", scenarios in "../../scenarios/audit";

    "E1" HeldFromAnswer = "held-from-answer", caught by "L6", searched:
        "a leader counts its time from when it learns that it owns the period, not from when it asked", or by TWO_LEADERS;
    "E2" HeldWithoutMargin = "held-without-margin", caught by "L6", searched:
        "a leader holds a period for as long as the others wait, without a margin for clock drift", or by TWO_LEADERS;
    "E7" EndsByTimer = "never-over", caught by "L6":
        "a leader goes on after its period until it learns of another leader", or by TWO_LEADERS;
    "E11" WaitsByOwn = "waits-by-own-setting", caught by "L7":
        "a node waits for the end of another node's period for the length of its own grants", or by TWO_LEADERS;
    "E14" NoFencing = "no-fencing", caught by "F3", searched:
        "the resource accepts acts of any period";
    "E17" NoWait = "no-wait-after-start", caught by "L7", searched:
        "a restarted node does not wait for the end of the period that it finds", or by TWO_LEADERS;
    "E20" CountsFromRepetition = "counts-from-repetition", caught by "L6", searched:
        "a node that repeats its request counts its time from the repetition", or by TWO_LEADERS;
    "E21" HeldRoundedUp = "held-rounded-up", caught by "L6", searched:
        "the time for which a period is held is rounded up to whole ticks", or by TWO_LEADERS;
    "E22" AttemptsAnew = "attempts-numbered-anew", caught by "F6":
        "the number of an attempt does not contain the candidate's number of starts",
        or by [("L6", "a node takes an old attempt for its own before it begins a new one")];
    "E26" TellsWhenSent = "told-before-taken", caught by "F4":
        "a client is told that it acted as soon as its act is sent";
    "E27" TakesBeforeSync = "taken-before-remembered", caught by "F3":
        "the resource accepts an act while the period is still being written";
    "E28" RefusesSentActs = "refuses-sent-acts", caught by "F7":
        "a replaced leader tells clients that it did not act, although it has sent their acts";
    "E29" TrustsSingleCopy = "trusts-single-copy", caught by "F3":
        "the resource relies on a period of which its disk holds only one copy";
    "E30" RenewsLate = "renews-late", caught by "V19":
        "a leader asks for the next period only when the other nodes do";
    "E31" IdleAfterRestart = "idle-after-restart", caught by "V20":
        "a restarted node neither asks for periods nor looks for new ones",
        or by [("V11", "no node is left that asks for periods")];
    "E32" DropsWaitingActs = "drops-waiting-acts", caught by "V21":
        "the resource forgets the acts that wait until their period is durable";
    "E33" OverwritesOnlyCopy = "overwrites-only-copy", caught by "F3":
        "after a restart, the resource first overwrites the only copy of its period";
    "E34" RepliesTwice = "replies-twice", caught by "F7":
        "a client gets another reply if the network duplicates its act";
    "E35" RefusesLatest = "refuses-latest-period", caught by "F3":
        "the resource refuses acts of the highest period that it has seen";
    "E36" StopsEarly = "stops-early", caught by "F7":
        "a leader turns clients away before its period is over";
    "E42" IgnoresSuccessors = "ignores-successors", caught by "limit":
        "a leader stands aside after each repeated lapse, although its successors have done no better";
    "E45" BacksOffLate = "backs-off-late", caught by "limit":
        "candidates abort each other's requests to a register for seconds, before they back off";
    "H1" HostAcksBeforeSync = "host-acks-before-sync", caught by "F3":
        "the host reports a sync as complete before the data is durable",
        or by [
            ("F6", "a node uses a number of starts that is not durable"),
            ("F2", "the substrate has lost a period, which now has a second owner"),
            ("L1", "another node leads before the first one acts"),
            ("L6", "an old attempt is taken for a new one, because the number of starts was lost"),
        ];
    "H4" HostForgesFacts = "host-forges-facts", caught by "L6":
        "the host reports other facts than the machine emitted";
    "H5" HostDropsFacts = "host-drops-facts", caught by "L6":
        "the host drops all facts";

    exempt
    "E12" = "renews-before-decree": "a leader's time is extended only by a period that has been decided";
    "E19" = "write-in-a-new-attempt": "a substrate always decides a whole decree, which includes the attempt";
    "H2" = "host-fires-timers-early": "deadlines are compared with the clock, and no decision depends on a timer";
    "H3" = "host-drops-notices": "the processes of a node exchange no notices";
}

interregnum_sim::planted_rules! {
    impl Rules from CorrectRules;

    fn hold_duration(terms: &Terms) -> Span:
        HeldWithoutMargin => terms.grant,
        HeldRoundedUp(correct) => {
            // A tick is a tenth of the grant.
            let tick = terms.grant.as_nanos().div_ceil(10).max(1);
            Span::nanos(correct.as_nanos().next_multiple_of(tick))
        };
    fn holds_until(from_request: Deadline, now: LocalTime, hold: Span) -> Deadline:
        HeldFromAnswer => Deadline::after(now, hold);
    fn keeps_attempt() -> bool:
        CountsFromRepetition => false;
    fn attempt_start_number(start: StartNumber) -> StartNumber:
        AttemptsAnew => StartNumber(0);
    fn still_leads(until: Deadline, now: LocalTime) -> bool:
        EndsByTimer => true,
        StopsEarly => until.remaining(now) > Span::millis(500);
    fn expiry_wait(grant: Span, own_grant: Span) -> Span:
        WaitsByOwn => own_grant;
    fn waits_after_start() -> bool:
        NoWait => false;
    fn accepts_act(highest_period: u64, period: u64) -> bool:
        NoFencing => true,
        RefusesLatest => period > highest_period;
    fn may_answer_act(is_durable: bool) -> bool:
        TakesBeforeSync => true;
    fn tells_when_sent() -> bool:
        TellsWhenSent => true;
    fn refuses_sent_acts() -> bool:
        RefusesSentActs => true;
    fn trusts_single_copy() -> bool:
        TrustsSingleCopy => true;
    fn copy_to_write_first(worse: u8) -> u8:
        OverwritesOnlyCopy => 1 - worse;
    fn replies_once() -> bool:
        RepliesTwice => false;
    fn keeps_waiting_acts() -> bool:
        DropsWaitingActs => false;
    fn renews_early() -> bool:
        RenewsLate => false;
    fn checks_after_restart() -> bool:
        IdleAfterRestart => false;
}
