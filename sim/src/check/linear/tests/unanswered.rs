//! Histories in which many operations are abandoned and repeated. The search that defers such operations must give the
//! same verdicts as the plain search and as a search of all permutations.

use super::*;

const SEEDS: u64 = 1_000;

/// The same registers without hints about operations, so that the search takes no short cuts.
#[derive(Debug)]
struct WithoutHints;

impl Sequential for WithoutHints {
    type Key = u8;
    type Op = Op;
    type Output = Output;
    type State = u8;

    fn key(&self, op: &Op) -> u8 {
        Registers.key(op)
    }

    fn initial(&self, key: &u8) -> u8 {
        Registers.initial(key)
    }

    fn apply(&self, state: &u8, op: &Op) -> (u8, Output) {
        Registers.apply(state, op)
    }
}

/// Generates histories of one register and four processes that abandon about every third operation. Abandoned
/// operations may take effect later.
struct Generator {
    rng: SeededRng,
    history: History,
    state: u8,
    /// The current operation of each process, with its result once it has taken effect.
    current_operations: [Option<(usize, Option<Output>)>; 4],
    /// The latest operation that each process abandoned.
    abandoned: [Option<Op>; 4],
    /// The abandoned operations that have not taken effect yet.
    pending_effects: Vec<usize>,
    /// True if an abandoned operation has taken effect since the last read.
    has_late_effect: bool,
}

impl Generator {
    fn of(seed: u64, events: usize) -> History {
        let mut generator = Self {
            rng: SeededRng::new(seed, RandomSource::Plan),
            history: History::default(),
            state: 0,
            current_operations: [None; 4],
            abandoned: [None; 4],
            pending_effects: Vec::new(),
            has_late_effect: false,
        };
        while generator.history.events.len() < events {
            generator.step();
        }
        generator.history
    }

    fn random_below(&mut self, below: usize) -> usize {
        usize::try_from(self.rng.word() % below as u64).unwrap()
    }

    fn step(&mut self) {
        // A read has just returned the previous state. So this effect comes too late for a strict history.
        let has_read = |event: &(usize, HistoryEvent)| {
            matches!(event.1, HistoryEvent::Returned(Output::Value(_)))
        };
        if !self.pending_effects.is_empty() && self.history.events.last().is_some_and(has_read) {
            let index = self.random_below(self.pending_effects.len());
            let late_operation = self.pending_effects.swap_remove(index);
            self.take_effect(late_operation);
            self.has_late_effect = true;
        }
        let process = self.random_below(4);
        let Some((number, output)) = self.current_operations[process] else {
            let number = self.history.ops.len();
            let op = self.next_operation(process);
            self.history.ops.push(op);
            self.current_operations[process] = Some((number, None));
            return self.history.events.push((number, HistoryEvent::Invoked));
        };
        let event = match (output, self.random_below(12)) {
            (None, 0) => HistoryEvent::Failed,
            (_, 1..5) => {
                self.abandoned[process] = Some(self.history.ops[number]);
                if output.is_none() {
                    self.pending_effects.push(number);
                }
                HistoryEvent::Abandoned
            }
            (None, _) => {
                let output = self.take_effect(number);
                self.current_operations[process] = Some((number, Some(output)));
                return;
            }
            (Some(output), _) => HistoryEvent::Returned(output),
        };
        self.current_operations[process] = None;
        self.history.events.push((number, event));
    }

    fn take_effect(&mut self, number: usize) -> Output {
        let (state, output) = Registers.apply(&self.state, &self.history.ops[number]);
        self.state = state;
        output
    }

    /// Each value is written by only one request, which may take several attempts.
    fn next_operation(&mut self, process: usize) -> Op {
        if std::mem::take(&mut self.has_late_effect) {
            return Op::Read(0);
        }
        if let Some(retry) = self.abandoned[process].take()
            && self.random_below(3) > 0
        {
            return retry;
        }
        let value = u8::try_from(self.history.ops.len() + 1).unwrap();
        match self.random_below(12) {
            0..4 => Op::Read(0),
            4..9 => Op::Write(0, value),
            9 => Op::CompareAndSwap(0, value.saturating_sub(2), value),
            10 => Op::CompareAndSwap(0, self.state, value),
            _ => Op::Exchange(0, value),
        }
    }
}

/// Returns the same history, but abandoned operations must have taken effect when they were abandoned.
fn with_closed_operations(history: &History) -> History {
    let mut strict = history.clone();
    for (_, event) in &mut strict.events {
        if *event == HistoryEvent::Abandoned {
            *event = HistoryEvent::Closed;
        }
    }
    strict
}

/// Returns the same history with another result for one read.
fn with_wrong_read(history: &History, seed: u64) -> History {
    let mut broken = history.clone();
    let mut rng = SeededRng::new(seed, RandomSource::Workload);
    let reads = |event: &&mut (usize, HistoryEvent)| {
        matches!(event.1, HistoryEvent::Returned(Output::Value(_)))
    };
    let mut reads: Vec<_> = broken.events.iter_mut().filter(reads).collect();
    if !reads.is_empty() {
        let read_index = usize::try_from(rng.word() % reads.len() as u64).unwrap();
        let value = u8::try_from(rng.word() % history.ops.len() as u64).unwrap();
        reads[read_index].1 = HistoryEvent::Returned(Output::Value(value));
    }
    broken
}

/// Demands the expected verdict on many histories and their variants. Both verdicts must be frequent for each variant.
fn assert_verdicts(seeds: u64, events: usize, expected: fn(&History) -> HistoryVerdict) {
    let mut rejected = [0; 4];
    for seed in 0..seeds {
        let plain = Generator::of(seed, events);
        let variants = [
            with_wrong_read(&plain, seed),
            with_closed_operations(&plain),
            with_closed_operations(&with_wrong_read(&plain, seed)),
            plain,
        ];
        for (variant, history) in variants.iter().enumerate() {
            let expected = expected(history);
            for budget in BUDGETS {
                let verdict = verdict_of(history, budget);
                assert_eq!(verdict, expected, "seed {seed}, variant {variant}: {history:?}");
            }
            rejected[variant] += u64::from(expected == HistoryVerdict::NotLinearizable);
        }
    }
    let [misread, strict, both, plain] = rejected;
    assert_eq!(plain, 0, "what was given up may take effect later");
    for rejected in [misread, strict, both] {
        assert!((seeds / 50..seeds * 49 / 50).contains(&rejected), "{rejected} of {seeds}");
    }
}

#[test]
fn unanswered_operations_are_judged_as_by_all_permutations() {
    assert_verdicts(SEEDS, 18, verdict_of_permutations);
}

#[test]
#[ignore = "is slow (.ci/nightly slow-tests)"]
fn unanswered_operations_are_judged_as_by_the_plain_search() {
    assert_verdicts(SEEDS, 30, |history| run_checker(WithoutHints, history, BUDGETS[2]).verdict());
}

/// Simulates an hour of four clients. A third of the writes are never answered and are repeated.
#[test]
fn an_event_costs_no_more_after_many_unanswered_writes() {
    let mut checker = Checker::new(Counters, CheckerBudget::default());
    let mut latest = 0;
    for value in 1..40_000_u64 {
        let lost = checker.invoked(value, 0, CounterOp::Write(value));
        checker.abandoned(lost).unwrap();
        let readers = [1, 2].map(|client| checker.invoked(value, client, CounterOp::Read));
        let retry = checker.invoked(value, 0, CounterOp::Write(value));
        checker.returned(value, readers[0], Some(latest)).unwrap();
        checker.returned(value, retry, None).unwrap();
        checker.returned(value, readers[1], Some(value)).unwrap();
        latest = value;
    }
    assert_eq!(checker.verdict(), HistoryVerdict::Linearizable);
    assert!(checker.max_steps() < 100, "{}", checker.max_steps());
    let pending = CheckerBudget::default().pending;
    assert!(checker.kept_count() < pending + 10, "{} are kept", checker.kept_count());
    // The newest unanswered writes may still take effect.
    let read = checker.invoked(0, 1, CounterOp::Read);
    checker.returned(0, read, Some(latest - 9)).unwrap();
    // The oldest ones may take effect too, but have been dropped.
    let read = checker.invoked(0, 1, CounterOp::Read);
    checker.returned(0, read, Some(5)).unwrap();
    assert_eq!(checker.verdict(), HistoryVerdict::Unknown);
}

/// A register that can hold many different values.
#[derive(Debug)]
struct Counters;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum CounterOp {
    Read,
    Write(u64),
}

impl Sequential for Counters {
    type Key = ();
    type Op = CounterOp;
    type Output = Option<u64>;
    type State = u64;

    fn key(&self, _: &CounterOp) {}

    fn initial(&self, (): &()) -> u64 {
        0
    }

    fn apply(&self, state: &u64, op: &CounterOp) -> (u64, Option<u64>) {
        match *op {
            CounterOp::Read => (*state, Some(*state)),
            CounterOp::Write(value) => (value, None),
        }
    }

    fn only_reads(&self, op: &CounterOp) -> bool {
        *op == CounterOp::Read
    }

    fn only_writes(&self, op: &CounterOp) -> bool {
        *op != CounterOp::Read
    }

    fn only_from(&self, _: &CounterOp, output: Option<&Option<u64>>) -> Option<u64> {
        output.copied().flatten()
    }
}
