//! Hand-written histories of one register. A write returns the previous value.

use super::*;
use crate::check::PropertyKind;

const RIGHT: Property =
    Property::invariant("H", "right answers", "some order explains the answers");

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Op {
    Get,
    Put(u64),
}

#[derive(Clone, Debug)]
struct Register;

impl Sequential for Register {
    type Key = ();
    type Op = Op;
    type Output = Option<u64>;
    type State = Option<u64>;

    fn key(&self, _: &Op) {}

    fn initial(&self, (): &()) -> Option<u64> {
        None
    }

    fn apply(&self, state: &Option<u64>, op: &Op) -> (Option<u64>, Option<u64>) {
        match op {
            Op::Get => (*state, *state),
            Op::Put(value) => (Some(*value), *state),
        }
    }

    fn only_reads(&self, op: &Op) -> bool {
        *op == Op::Get
    }
}

/// A client, and the number of its call.
type Id = (u32, u32);

fn call_id((client, number): Id) -> CallId {
    CallId(u64::from(client) << 32 | u64::from(number))
}

/// A history of calls and answers, and the first failure in it.
struct TestHistory {
    check: Linearizability<Register>,
    now: TrueTime,
    failure: Option<Failure>,
}

impl TestHistory {
    fn new() -> Self {
        let check = Linearizability::new(&RIGHT, Register, CheckerBudget::default());
        Self { check, now: TrueTime(0), failure: None }
    }

    fn call(&mut self, id: Id, request: Option<u64>, op: Op, repeats: bool) -> &mut Self {
        self.now.0 += 1;
        let asked = RequestedOperation { op, request, repeats };
        let new_failure = self.check.on_call(self.now, Client(id.0), call_id(id), asked);
        self.failure = self.failure.take().or(new_failure);
        self
    }

    fn put(&mut self, id: Id, request: u64, value: u64) -> &mut Self {
        self.call(id, Some(request), Op::Put(value), true)
    }

    fn get(&mut self, id: Id, request: u64) -> &mut Self {
        self.call(id, Some(request), Op::Get, true)
    }

    fn answer(&mut self, id: Id, answer: CallOutcome<Option<u64>>) -> &mut Self {
        self.now.0 += 1;
        let new_failure = self.check.on_answer(self.now, Client(id.0), call_id(id), answer);
        self.failure = self.failure.take().or(new_failure);
        self
    }

    fn gave(&mut self, id: Id, value: Option<u64>) -> &mut Self {
        self.answer(id, CallOutcome::Gave(value))
    }

    fn assert_linearizable(&mut self) -> &mut Self {
        let failure = self.failure.take().or_else(|| self.check.end_history());
        assert!(failure.is_none(), "{failure:?}");
        self
    }

    fn assert_violated(&mut self, what: &str) -> Failure {
        let failure = self.failure.take().expect("a failure");
        assert_eq!((failure.property.id, failure.property.kind), ("H", PropertyKind::Invariant));
        assert!(failure.what.contains(what), "{failure:?}");
        failure
    }
}

#[test]
fn a_stale_answer_is_caught() {
    let mut history = TestHistory::new();
    history.put((1, 0), 1, 5).gave((1, 0), None);
    history.put((1, 1), 2, 6).gave((1, 1), Some(5));
    history.get((2, 0), 1).gave((2, 0), Some(6));
    history.get((3, 0), 1).gave((3, 0), Some(5));
    let failure = history.assert_violated("client 3's Get gave Some(5)");
    let expected = "the state was Some(6), so Some(6) was expected";
    assert!(failure.what.ends_with(expected), "{}", failure.what);
    let times: Vec<_> = failure.evidence.iter().map(|event| event.at_ns).collect();
    assert!(times.is_sorted() && times.len() == 8, "{:?}", failure.evidence);
}

/// However long ago a value was written, the evidence includes the call that wrote it, even if it was never answered or
/// was refused.
#[test]
fn the_evidence_includes_the_write_whose_value_is_read() {
    let reads = |history: &mut TestHistory, value| {
        for number in 0..20 {
            history.get((3, number), u64::from(number)).gave((3, number), value);
        }
    };
    let mut overwritten = TestHistory::new();
    overwritten.put((1, 0), 1, 5).gave((1, 0), None).put((1, 1), 2, 6).gave((1, 1), Some(5));
    reads(&mut overwritten, Some(6));
    let mut unanswered = TestHistory::new();
    unanswered.put((1, 0), 1, 5).get((2, 0), 1).gave((2, 0), Some(5)).get((1, 1), 2);
    unanswered.put((2, 1), 2, 6).gave((2, 1), Some(5));
    reads(&mut unanswered, Some(6));
    let mut refused = TestHistory::new();
    refused.put((1, 0), 1, 5).answer((1, 0), CallOutcome::Nothing);
    reads(&mut refused, None);
    for (mut history, first) in [
        (overwritten, "client 1 requests Put(5)"),
        (unanswered, "client 1 requests Put(5), without a result"),
        (refused, "client 1 requests Put(5), without a result"),
    ] {
        history.get((4, 0), 1).gave((4, 0), Some(5));
        let failure = history.assert_violated("client 4's Get gave Some(5)");
        assert_eq!(failure.evidence[0].what, first, "{:?}", failure.evidence);
        assert!(failure.evidence.len() <= 12, "{:?}", failure.evidence);
    }
}

#[test]
fn an_early_answer_is_caught_and_a_concurrent_one_is_fine() {
    let mut history = TestHistory::new();
    history.put((1, 0), 1, 5).get((2, 0), 1).gave((2, 0), Some(5));
    history.get((3, 0), 1).gave((1, 0), None).gave((3, 0), Some(5));
    history.get((4, 0), 1).gave((4, 0), Some(6)).assert_violated("client 4");
}

#[test]
fn attempts_of_one_request_take_effect_once() {
    let mut history = TestHistory::new();
    history.put((1, 0), 1, 5).answer((1, 0), CallOutcome::Unknown);
    history.get((2, 0), 1).gave((2, 0), Some(5));
    history.put((2, 1), 2, 6).gave((2, 1), Some(5));
    // The first attempt took effect earlier, and the second one returns the same answer.
    history.put((1, 1), 1, 5).gave((1, 1), None);
    history.get((2, 2), 3).gave((2, 2), Some(6));
    history.get((2, 3), 4).gave((2, 3), Some(5)).assert_violated("client 2");
}

#[test]
fn each_call_without_a_number_takes_effect() {
    let mut history = TestHistory::new();
    history.call((1, 0), None, Op::Put(5), true).answer((1, 0), CallOutcome::Unknown);
    history.call((1, 1), None, Op::Put(5), true).gave((1, 1), None);
    history.put((2, 0), 1, 6).gave((2, 0), Some(5));
    // Only the first call can have written this value.
    history.get((3, 0), 1).gave((3, 0), Some(5));
    history.put((2, 1), 2, 7).gave((2, 1), Some(5));
    history.get((3, 1), 2).gave((3, 1), Some(5)).assert_violated("client 3");
}

#[test]
fn answers_to_one_request_are_equal_unless_each_attempt_reads() {
    let mut twice = TestHistory::new();
    twice.put((1, 0), 1, 5).put((1, 1), 1, 5).gave((1, 0), None).gave((1, 1), None);
    twice.gave((1, 1), Some(5)).assert_violated("after None");

    for repeats in [false, true] {
        let mut history = TestHistory::new();
        history.call((1, 0), Some(1), Op::Get, repeats).call((1, 1), Some(1), Op::Get, repeats);
        history.gave((1, 0), None).put((2, 0), 1, 5).gave((2, 0), None).gave((1, 1), Some(5));
        if repeats {
            history.assert_violated("after None");
        } else {
            history.assert_linearizable();
        }
    }
}

#[test]
fn a_refused_operation_has_no_effect() {
    let mut history = TestHistory::new();
    history.put((1, 0), 1, 5).answer((1, 0), CallOutcome::Nothing);
    history.get((2, 0), 1).gave((2, 0), Some(5)).assert_violated("client 2");

    let mut second_try = TestHistory::new();
    second_try.get((1, 0), 1).answer((1, 0), CallOutcome::Nothing);
    second_try.put((2, 0), 1, 5).gave((2, 0), None);
    second_try.get((1, 1), 1).gave((1, 1), None).assert_violated("client 1");

    let mut unsure = TestHistory::new();
    unsure.put((1, 0), 1, 5).put((1, 1), 1, 5).answer((1, 0), CallOutcome::Nothing);
    unsure.get((2, 0), 1).gave((2, 0), Some(5)).gave((1, 1), None).assert_linearizable();

    let mut both = TestHistory::new();
    both.put((1, 0), 1, 5).answer((1, 0), CallOutcome::Nothing).gave((1, 0), None);
    both.assert_violated("which was refused");
}

#[test]
fn an_abandoned_operation_may_take_effect_later_or_never() {
    for late in [Some(5), None] {
        let mut history = TestHistory::new();
        history.put((1, 0), 1, 5).answer((1, 0), CallOutcome::Unknown);
        history.get((1, 1), 2).gave((1, 1), None);
        history.get((2, 0), 1).gave((2, 0), late);
        let opposite = if late.is_some() { None } else { Some(6) };
        history.get((2, 1), 2).gave((2, 1), opposite).assert_violated("client 2");
    }
}

#[test]
fn memory_does_not_grow_with_answers_or_attempts() {
    let mut history = TestHistory::new();
    let mut value = None;
    for number in 0..5_000 {
        history.put((1, number), u64::from(number), u64::from(number)).gave((1, number), value);
        history.get((2, number), 1);
        value = Some(u64::from(number));
    }
    let Linearizability { checker, latest, .. } = &history.assert_linearizable().check;
    let kept = checker.kept_count()
        + latest.values().map(|latest| 1 + latest.attempts.len()).sum::<usize>();
    assert!(kept < 100, "{kept} things are kept");
}
