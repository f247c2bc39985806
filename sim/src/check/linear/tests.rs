//! Compares the checker with a search of all permutations on small histories, and tests its limits.

mod unanswered;

use super::{Checker, CheckerBudget, HistoryVerdict, OperationId, Sequential};
use crate::cluster::rng::{RandomSource, SeededRng};
use proptest::prelude::*;
use proptest::strategy::ValueTree;
use proptest::test_runner::TestRunner;

/// Registers that can be read, written, swapped and compared.
#[derive(Debug)]
struct Registers;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Op {
    Read(u8),
    Write(u8, u8),
    Exchange(u8, u8),
    CompareAndSwap(u8, u8, u8),
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Output {
    Done,
    Value(u8),
    Swapped(bool),
}

impl Sequential for Registers {
    type Key = u8;
    type Op = Op;
    type Output = Output;
    type State = u8;

    fn key(&self, op: &Op) -> u8 {
        match *op {
            Op::Read(key)
            | Op::Write(key, _)
            | Op::Exchange(key, _)
            | Op::CompareAndSwap(key, ..) => key,
        }
    }

    fn initial(&self, _: &u8) -> u8 {
        0
    }

    fn apply(&self, state: &u8, op: &Op) -> (u8, Output) {
        match *op {
            Op::Read(_) => (*state, Output::Value(*state)),
            Op::Write(_, value) => (value, Output::Done),
            Op::Exchange(_, value) => (value, Output::Value(*state)),
            Op::CompareAndSwap(_, from, to) if *state == from => (to, Output::Swapped(true)),
            Op::CompareAndSwap(..) => (*state, Output::Swapped(false)),
        }
    }

    fn only_reads(&self, op: &Op) -> bool {
        matches!(op, Op::Read(_))
    }

    fn only_writes(&self, op: &Op) -> bool {
        matches!(op, Op::Write(..))
    }

    fn only_from(&self, op: &Op, output: Option<&Output>) -> Option<u8> {
        match (*op, output) {
            (Op::Read(_) | Op::Exchange(..), Some(Output::Value(value))) => Some(*value),
            (Op::CompareAndSwap(_, from, _), None | Some(Output::Swapped(true))) => Some(from),
            _ => None,
        }
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum HistoryEvent {
    Invoked,
    Returned(Output),
    Failed,
    Abandoned,
    Closed,
}

/// Operations by number, and their events in order.
#[derive(Clone, Debug, Default)]
struct History {
    ops: Vec<Op>,
    events: Vec<(usize, HistoryEvent)>,
}

/// Generates random histories by choosing which process takes a step, and which step.
fn any_history(max_steps: usize) -> impl Strategy<Value = History> {
    prop::collection::vec((0..4_usize, any::<u8>()), 1..max_steps).prop_map(|steps| {
        let mut history = History::default();
        let mut states = [0_u8; 2];
        let mut current_operations: [Option<(usize, Option<Output>)>; 4] = [None; 4];
        for (process, choice) in steps {
            current_operations[process] = match current_operations[process] {
                None => {
                    let number = history.ops.len();
                    history.ops.push(decode_op(choice));
                    history.events.push((number, HistoryEvent::Invoked));
                    Some((number, None))
                }
                Some((number, None)) if choice < 16 => {
                    history.events.push((number, HistoryEvent::Failed));
                    None
                }
                Some((number, _)) if choice < 32 => {
                    history.events.push((number, HistoryEvent::Closed));
                    None
                }
                Some((number, _)) if choice < 48 => {
                    history.events.push((number, HistoryEvent::Abandoned));
                    None
                }
                Some((number, None)) => {
                    let op = history.ops[number];
                    let state = &mut states[usize::from(Registers.key(&op))];
                    let (after, output) = Registers.apply(state, &op);
                    *state = after;
                    Some((number, Some(output)))
                }
                Some((number, Some(output))) => {
                    history.events.push((number, HistoryEvent::Returned(output)));
                    None
                }
            };
        }
        history
    })
}

fn decode_op(choice: u8) -> Op {
    let key = u8::from(choice & 7 == 7);
    let value = choice >> 3 & 3;
    let other = choice >> 5 & 3;
    match choice & 3 {
        0 => Op::Read(key),
        1 => Op::Write(key, value),
        2 => Op::Exchange(key, value),
        _ => Op::CompareAndSwap(key, value, other),
    }
}

/// Generates a history with one result changed or, more rarely, with two neighbouring events exchanged.
fn broken_history(max_steps: usize) -> impl Strategy<Value = History> {
    (any_history(max_steps), any::<prop::sample::Index>(), 0..5_u8).prop_map(
        |(mut history, at, change)| {
            let events = &mut history.events;
            let has_value = |event| {
                matches!(event, HistoryEvent::Returned(Output::Value(_) | Output::Swapped(_)))
            };
            let results: Vec<_> = (0..events.len()).filter(|at| has_value(events[*at].1)).collect();
            if change < 4 && !results.is_empty() {
                if let HistoryEvent::Returned(output) =
                    &mut events[results[at.index(results.len())]].1
                {
                    *output = match *output {
                        Output::Value(value) => Output::Value(value ^ (change & 1 | 2)),
                        Output::Swapped(swapped) => Output::Swapped(!swapped),
                        Output::Done => Output::Done,
                    };
                }
            } else {
                let at = at.index(events.len());
                if at > 0 && events[at - 1].0 != events[at].0 {
                    events.swap(at - 1, at);
                }
            }
            history
        },
    )
}

fn verdict_of(history: &History, budget: CheckerBudget) -> HistoryVerdict {
    run_checker(Registers, history, budget).verdict()
}

fn run_checker<S>(registers: S, history: &History, budget: CheckerBudget) -> Checker<S>
where
    S: Sequential<Op = Op, Output = Output>,
{
    let mut checker = Checker::new(registers, budget);
    let mut ids: Vec<Option<OperationId>> = vec![None; history.ops.len()];
    for (at_ns, (number, event)) in (0..).zip(&history.events) {
        let id = ids[*number];
        let judged = match (event, id) {
            (HistoryEvent::Invoked, _) => {
                ids[*number] = Some(checker.invoked(at_ns, 0, history.ops[*number]));
                Ok(())
            }
            (HistoryEvent::Returned(output), Some(id)) => checker.returned(at_ns, id, *output),
            (HistoryEvent::Failed, Some(id)) => checker.failed(id),
            (HistoryEvent::Abandoned, Some(id)) => checker.abandoned(id),
            (HistoryEvent::Closed, Some(id)) => checker.closed(id),
            (_, None) => panic!("no operation {number} was invoked"),
        };
        if judged.is_err() {
            break;
        }
    }
    let _ = checker.finish();
    checker
}

/// An operation with its interval, as positions in the history.
struct TimedOperation {
    op: Op,
    invoked: usize,
    /// The position and result of its return. `None` if it never returned.
    returned: Option<(usize, Output)>,
    /// The position after which it takes no effect.
    closed: Option<usize>,
}

/// Tries all orders of the operations. Returns true if one of them explains the history.
fn is_linearizable_by_permutation(history: &History) -> bool {
    let position_of = |wanted: usize, is_wanted: fn(HistoryEvent) -> bool| {
        history.events.iter().position(|(number, event)| *number == wanted && is_wanted(*event))
    };
    let mut ops = Vec::new();
    for (number, op) in history.ops.iter().enumerate() {
        if position_of(number, |event| event == HistoryEvent::Failed).is_some() {
            continue;
        }
        let invoked = position_of(number, |event| event == HistoryEvent::Invoked).unwrap();
        let returned = position_of(number, |event| matches!(event, HistoryEvent::Returned(_)));
        let returned = returned.map(|at| match history.events[at].1 {
            HistoryEvent::Returned(output) => (at, output),
            _ => unreachable!(),
        });
        let closed = position_of(number, |event| event == HistoryEvent::Closed);
        ops.push(TimedOperation { op: *op, invoked, returned, closed });
    }
    is_explained_by_some_order(&mut ops, [0; 2], 0)
}

/// Returns true if some order of the remaining operations explains their results. `now` is the earliest moment at which
/// the next one can take effect.
fn is_explained_by_some_order(
    remaining: &mut Vec<TimedOperation>,
    states: [u8; 2],
    now: usize,
) -> bool {
    let deadline = remaining.iter().filter_map(|op| Some(op.returned?.0)).min();
    let Some(deadline) = deadline else { return true };
    for index in 0..remaining.len() {
        if remaining[index].invoked > deadline
            || remaining[index].closed.is_some_and(|end| end < now)
        {
            continue;
        }
        let candidate = remaining.remove(index);
        let key = usize::from(Registers.key(&candidate.op));
        let (after, output) = Registers.apply(&states[key], &candidate.op);
        let mut states = states;
        states[key] = after;
        let fits = candidate.returned.is_none_or(|(_, returned)| returned == output);
        let is_explained =
            fits && is_explained_by_some_order(remaining, states, now.max(candidate.invoked));
        remaining.insert(index, candidate);
        if is_explained {
            return true;
        }
    }
    false
}

/// Search at once, after a short wait, and only when every result is known.
const BUDGETS: [CheckerBudget; 3] = [
    CheckerBudget { steps: u64::MAX, pending: usize::MAX, speculation: usize::MAX, lookahead: 0 },
    CheckerBudget { steps: u64::MAX, pending: usize::MAX, speculation: 1, lookahead: 4 },
    CheckerBudget { steps: u64::MAX, pending: usize::MAX, speculation: 0, lookahead: usize::MAX },
];

fn verdict_of_permutations(history: &History) -> HistoryVerdict {
    if is_linearizable_by_permutation(history) {
        HistoryVerdict::Linearizable
    } else {
        HistoryVerdict::NotLinearizable
    }
}

proptest! {
    #![proptest_config(ProptestConfig { cases: 4000, ..ProptestConfig::default() })]

    #[test]
    fn histories_of_a_register_are_linearizable(history in any_history(60)) {
        for budget in BUDGETS {
            prop_assert_eq!(verdict_of(&history, budget), HistoryVerdict::Linearizable, "{:?}", budget);
        }
    }

    #[test]
    fn the_checker_agrees_with_all_permutations(history in prop_oneof![any_history(32), broken_history(32)]) {
        let expected = verdict_of_permutations(&history);
        for budget in BUDGETS {
            prop_assert_eq!(verdict_of(&history, budget), expected, "{:?}", budget);
        }
    }

    #[test]
    fn a_small_budget_is_unknown_or_right(history in broken_history(40), steps in 0..60_u64) {
        let whole = verdict_of(&history, BUDGETS[0]);
        let part = verdict_of(&history, CheckerBudget { steps, ..CheckerBudget::default() });
        prop_assert!(part == whole || part == HistoryVerdict::Unknown, "{:?} is {:?}", whole, part);
    }
}

#[test]
fn both_verdicts_are_frequent() {
    let mut runner = TestRunner::deterministic();
    let cases: Vec<_> =
        (0..1000).map(|_| broken_history(32).new_tree(&mut runner).unwrap().current()).collect();
    let wrong = cases.iter().filter(|history| !is_linearizable_by_permutation(history)).count();
    assert!((200..800).contains(&wrong), "{wrong} of 1000 broken histories are not linearizable");
}

fn checker() -> Checker<Registers> {
    Checker::new(Registers, CheckerBudget::default())
}

#[test]
fn a_violation_names_the_operation_and_those_around_it() {
    let mut checker = checker();
    let write = checker.invoked(10, 1, Op::Write(0, 7));
    checker.returned(20, write, Output::Done).unwrap();
    let elsewhere = checker.invoked(25, 4, Op::Write(1, 1));
    checker.returned(26, elsewhere, Output::Done).unwrap();
    let _pending = checker.invoked(30, 2, Op::CompareAndSwap(0, 7, 8));
    let read = checker.invoked(40, 3, Op::Read(0));
    let violation = checker.returned(50, read, Output::Value(0)).unwrap_err();
    assert_eq!(
        violation.to_string(),
        "no order of the operations on 0 allows that client 3's Read(0) gave Value(0)"
    );
    assert_eq!(violation.states, [7]);
    let observed = |observed: &[super::ObservedOperation<Registers>]| -> Vec<String> {
        observed.iter().map(ToString::to_string).collect()
    };
    assert_eq!(observed(&violation.before), ["client 1's Write(0, 7) gave Done"]);
    assert_eq!(observed(&violation.concurrent), ["client 2's CompareAndSwap(0, 7, 8) is pending"]);
    assert_eq!(checker.verdict(), HistoryVerdict::NotLinearizable);
}

#[test]
fn failed_operations_have_no_effect_but_unanswered_ones_may() {
    for fails in [false, true] {
        let mut checker = checker();
        let write = checker.invoked(0, 1, Op::Write(0, 7));
        let read = checker.invoked(1, 2, Op::Read(0));
        checker.returned(2, read, Output::Value(7)).unwrap();
        let judged = if fails { checker.failed(write) } else { checker.abandoned(write) };
        assert_eq!(judged.is_err(), fails);
        assert_eq!(checker.verdict() == HistoryVerdict::NotLinearizable, fails);
    }
}

#[test]
fn a_spent_budget_is_unknown_for_good_and_for_this_key_only() {
    let mut checker =
        Checker::new(Registers, CheckerBudget { pending: 1, ..CheckerBudget::default() });
    let first = checker.invoked(0, 1, Op::Write(0, 1));
    let second = checker.invoked(0, 2, Op::Write(0, 2));
    checker.returned(1, first, Output::Done).unwrap();
    checker.returned(1, second, Output::Done).unwrap();
    let impossible = checker.invoked(2, 1, Op::Read(0));
    checker.returned(3, impossible, Output::Value(9)).unwrap();
    assert_eq!((checker.verdict(), checker.kept_count()), (HistoryVerdict::Unknown, 0));
    let wrong = checker.invoked(4, 1, Op::Read(1));
    checker.returned(5, wrong, Output::Value(9)).unwrap_err();
    assert_eq!(checker.verdict(), HistoryVerdict::NotLinearizable);
}

#[test]
fn memory_does_not_grow() {
    let mut checker = checker();
    let mut value = 0;
    for round in 0..10_000_u64 {
        let next_value = u8::try_from(round % 251).unwrap();
        let write = checker.invoked(round, 1, Op::Write(0, next_value));
        let read = checker.invoked(round, 2, Op::Read(0));
        let result = if round % 3 == 0 { value } else { next_value };
        checker.returned(round, read, Output::Value(result)).unwrap();
        checker.returned(round, write, Output::Done).unwrap();
        value = next_value;
        assert!(
            checker.kept_count() <= 1,
            "{} are kept after {round} rounds",
            checker.kept_count()
        );
    }
    assert_eq!(checker.verdict(), HistoryVerdict::Linearizable);
}

#[test]
fn many_at_once_are_within_the_budget() {
    let mut checker = checker();
    let all: Vec<_> = (1..=120_u8)
        .map(|value| checker.invoked(0, u32::from(value), Op::Exchange(0, value)))
        .collect();
    // The operations took effect in the order of invocation, and return in the opposite order.
    for (before, id) in (0..120_u8).zip(all).rev() {
        checker.returned(1, id, Output::Value(before)).unwrap();
    }
    checker.finish().unwrap();
    assert_eq!(checker.verdict(), HistoryVerdict::Linearizable);
}

#[test]
fn unanswered_operations_are_within_the_budget() {
    let mut checker = checker();
    for round in 0..40_u64 {
        let lost = checker.invoked(round, 1, Op::Write(0, u8::try_from(round % 5).unwrap()));
        checker.abandoned(lost).unwrap();
        let swap = checker.invoked(round, 1, Op::CompareAndSwap(0, 1, 2));
        checker.abandoned(swap).unwrap();
        let read = checker.invoked(round, 2, Op::Read(0));
        checker.returned(round, read, Output::Value(u8::try_from(round / 2 % 3).unwrap())).unwrap();
    }
    assert_eq!(checker.verdict(), HistoryVerdict::Linearizable);
}

/// Clients that give up a write and repeat it leave many writes that may have taken effect.
#[test]
fn abandoned_and_repeated_writes_are_within_the_budget() {
    let mut checker = checker();
    for round in 0..200_u8 {
        let value = 1 + round % 100;
        let lost = checker.invoked(0, 0, Op::Write(0, value));
        checker.abandoned(lost).unwrap();
        let retry = checker.invoked(0, 0, Op::Write(0, value));
        let reads = [1, 2, 3].map(|client| checker.invoked(0, client, Op::Read(0)));
        checker.returned(0, retry, Output::Done).unwrap();
        for read in reads {
            checker.returned(0, read, Output::Value(value)).unwrap();
        }
    }
    assert_eq!(checker.verdict(), HistoryVerdict::Linearizable);
    assert!(checker.max_steps() < 100_000, "{}", checker.max_steps());
}

/// The checker cannot defer an exchange, just as it cannot defer the writes of a `Simulation`.
#[test]
fn hundreds_of_attempts_in_a_long_outage_are_within_the_budget() {
    for (seen, expected) in
        [(2, HistoryVerdict::Linearizable), (9, HistoryVerdict::NotLinearizable)]
    {
        let mut checker = checker();
        for attempt in 0..360_u32 {
            let client = attempt % 3;
            let value = 1 + u8::try_from(client).unwrap();
            let lost = checker.invoked(0, client, Op::Exchange(0, value));
            checker.abandoned(lost).unwrap();
        }
        let read = checker.invoked(0, 0, Op::Read(0));
        let _ = checker.returned(0, read, Output::Value(seen));
        let _ = checker.finish();
        assert_eq!(checker.verdict(), expected);
    }
}

/// No operation sees the abandoned ones, even if one of them builds on another.
#[test]
fn abandoned_swaps_after_repeated_writes_are_within_the_budget() {
    let mut checker = checker();
    for value in 1..=120_u8 {
        for lost in [Op::Write(0, value), Op::CompareAndSwap(0, value, value + 120)] {
            let lost = checker.invoked(0, 0, lost);
            checker.abandoned(lost).unwrap();
        }
        let write = checker.invoked(0, 1, Op::Write(0, 250));
        let read = checker.invoked(0, 2, Op::Read(0));
        checker.returned(0, write, Output::Done).unwrap();
        checker.returned(0, read, Output::Value(250)).unwrap();
    }
    assert!(checker.max_steps() < 100_000, "{}", checker.max_steps());
    // The abandoned operation may still have been seen.
    let read = checker.invoked(0, 2, Op::Read(0));
    checker.returned(0, read, Output::Value(200)).unwrap();
    assert_eq!(checker.verdict(), HistoryVerdict::Linearizable);
    let read = checker.invoked(0, 2, Op::Read(0));
    assert!(checker.returned(0, read, Output::Value(251)).is_err());
}

/// Generates a history of fifty processes on two registers that are hardly ever idle. `create_write` creates an
/// operation from a key and a value that was not written lately. Some operations are abandoned at random.
fn crowded_history(seed: u64, create_write: fn(u8, u8) -> Op) -> History {
    let mut rng = SeededRng::new(seed, RandomSource::Plan);
    let mut history = History::default();
    let mut states = [0; 2];
    let mut current_operations = [None; 50];
    for _ in 0..10_000 {
        let process = &mut current_operations[usize::try_from(rng.word() % 50).unwrap()];
        let (number, output) = *process.get_or_insert_with(|| {
            let number = history.ops.len();
            let key = u8::from(rng.word().is_multiple_of(2));
            let value = u8::try_from(number % 251).unwrap();
            history.ops.push(match rng.word() % 8 {
                0..4 => Op::Read(key),
                4 => Op::CompareAndSwap(key, states[usize::from(key)], value),
                _ => create_write(key, value),
            });
            history.events.push((number, HistoryEvent::Invoked));
            (number, None)
        });
        let key = usize::from(Registers.key(&history.ops[number]));
        *process = match output {
            _ if rng.word().is_multiple_of(300) => {
                history.events.push((number, HistoryEvent::Abandoned));
                None
            }
            None => {
                let (after, output) = Registers.apply(&states[key], &history.ops[number]);
                states[key] = after;
                Some((number, Some(output)))
            }
            Some(output) => {
                history.events.push((number, HistoryEvent::Returned(output)));
                None
            }
        };
    }
    history
}

#[test]
fn fifty_concurrent_processes_can_be_judged() {
    judge_crowded_histories(0..1);
}

#[test]
#[ignore = "is slow (.ci/nightly slow-tests)"]
fn more_histories_of_fifty_processes_can_be_judged() {
    judge_crowded_histories(1..4);
}

fn judge_crowded_histories(seeds: std::ops::Range<u64>) {
    for create_write in [Op::Write as fn(u8, u8) -> Op, Op::Exchange] {
        for seed in seeds.clone() {
            let mut history = crowded_history(seed, create_write);
            let checker = run_checker(Registers, &history, CheckerBudget::default());
            assert_eq!(
                checker.verdict(),
                HistoryVerdict::Linearizable,
                "{seed} {:?}",
                checker.overload()
            );
            let read = |event: &&mut (usize, HistoryEvent)| {
                matches!(event.1, HistoryEvent::Returned(Output::Value(_)))
            };
            let late = history.events.iter_mut().skip(6_000).find(read).unwrap();
            if let HistoryEvent::Returned(Output::Value(value)) = &mut late.1 {
                *value = value.wrapping_add(125) % 251;
            }
            assert_eq!(
                verdict_of(&history, CheckerBudget::default()),
                HistoryVerdict::NotLinearizable
            );
        }
    }
}
