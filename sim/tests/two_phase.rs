//! Tests the exhaustive search with a model whose states other checkers have counted: two-phase commit, as Gray and
//! Lamport specify it in "Consensus on Transaction Commit" (2004).
//!
//! A transaction manager and some resource managers share a pool of messages. Messages are never removed from it. The
//! same specification comes with TLA+ (`TwoPhase`) and with stateright (the example `2pc`).

use interregnum_core::Fingerprint;
use interregnum_sim::explore::{Model, Search, SearchEnd, SearchResult, StateKey, StepResult};

#[test]
fn the_number_of_states_is_that_of_tlc_and_stateright() {
    assert_state_counts(&[(3, 288), (5, 8_832)]);
}

#[test]
#[ignore = "is slow (.ci/nightly slow-tests)"]
fn seven_managers_have_as_many_states_as_in_tlc_and_stateright() {
    assert_state_counts(&[(7, 296_448)]);
}

fn assert_state_counts(expected: &[(u8, u64)]) {
    for &(managers, states) in expected {
        let results = search(&TwoPhase { managers, hasty: false });
        for result in &results {
            assert!(result.is_complete(), "{:?}", result.end);
            assert_eq!((result.states, result.distinct), (states, states));
            assert_eq!(result.transitions, results[0].transitions);
        }
    }
}

/// The shortest failure has nine steps: three resource managers become ready and are heard, the transaction manager
/// commits, the fourth aborts, and another one receives the decision.
#[test]
fn a_commit_without_the_last_resource_manager_is_caught() {
    let results = search(&TwoPhase { managers: 4, hasty: true });
    assert!(results.iter().all(|result| matches!(result.end, SearchEnd::Wrong(_))));
    let [one_thread, two_threads, depth_first] = results.map(|result| result.trace.len());
    assert_eq!((one_thread, two_threads), (9, 9));
    assert!(depth_first >= 9);
}

/// Searches breadth-first with one and two threads, and depth-first.
fn search(model: &TwoPhase) -> [SearchResult<Choice, &'static str>; 3] {
    let pool = |threads| rayon::ThreadPoolBuilder::new().num_threads(threads).build().unwrap();
    let search = Search::of(model);
    [search.breadth_first(&pool(1)), search.breadth_first(&pool(2)), search.depth_first()]
}

/// The greatest number of resource managers.
const MOST: usize = 16;

/// The model of a transaction.
#[derive(Clone, Copy, Debug)]
struct TwoPhase {
    /// The number of resource managers, at most [`MOST`].
    managers: u8,
    /// A planted bug: the transaction manager does not wait for the last resource manager.
    hasty: bool,
}

/// The state of a resource manager.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Manager {
    Working,
    Prepared,
    Committed,
    Aborted,
}

/// The decision of the transaction manager.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Decision {
    Open,
    /// The transaction commits, and the message is in the pool.
    Commit,
    /// The transaction aborts, and the message is in the pool.
    Abort,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
struct State {
    /// The resource managers. Those beyond the number in the model stay in `Working`.
    managers: [Manager; MOST],
    /// The resource managers that the transaction manager knows to be ready, one bit for each.
    known_ready: u16,
    /// The resource managers that have sent a message that they are ready, one bit for each.
    ready: u16,
    /// The decision of the transaction manager.
    decision: Decision,
}

/// A step of the protocol.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Choice {
    /// The transaction manager decides to commit.
    Commit,
    /// The transaction manager decides to abort.
    Abort,
    /// The transaction manager receives the message that a resource manager is ready.
    Hear(u8),
    /// A resource manager becomes ready.
    Prepare(u8),
    /// A resource manager aborts on its own.
    GiveUp(u8),
    /// A resource manager receives the decision.
    Obey(u8),
}

impl Model for TwoPhase {
    type State = State;
    type Choice = Choice;
    type Workspace = Option<State>;
    type Failure = &'static str;

    fn workspace(&self) -> Option<State> {
        None
    }

    fn initial(&self, _: &mut Option<State>) -> State {
        let managers = [Manager::Working; MOST];
        State { managers, known_ready: 0, ready: 0, decision: Decision::Open }
    }

    fn key(&self, state: &State) -> StateKey {
        let readiness_bits = u64::from(state.known_ready) << 16 | u64::from(state.ready);
        let manager_bits =
            state.managers.iter().fold(0_u64, |bits, manager| bits << 2 | *manager as u64);
        StateKey::of(Fingerprint::of(&(manager_bits, readiness_bits, state.decision as u64)).0)
    }

    fn choices(&self, state: &State, choices: &mut Vec<Choice>, _: &mut [u64]) {
        let is_open = state.decision == Decision::Open;
        // With the planted bug, the last resource manager counts as ready from the beginning.
        let assumed_ready = u16::from(self.hasty) << (self.managers - 1);
        let all_managers = u16::MAX >> (16 - self.managers);
        if is_open && state.known_ready | assumed_ready == all_managers {
            choices.push(Choice::Commit);
        }
        if is_open {
            choices.push(Choice::Abort);
        }
        for (number, manager) in (0..self.managers).zip(&state.managers) {
            if is_open && state.ready & 1 << number != 0 {
                choices.push(Choice::Hear(number));
            }
            if *manager == Manager::Working {
                choices.extend([Choice::Prepare(number), Choice::GiveUp(number)]);
            }
            if !is_open {
                choices.push(Choice::Obey(number));
            }
        }
    }

    fn step(
        &self,
        next: &mut Option<State>,
        state: &State,
        choice: &Choice,
        _: &mut [u64],
    ) -> StepResult<&'static str> {
        let mut next_state = *state;
        match *choice {
            Choice::Commit => next_state.decision = Decision::Commit,
            Choice::Abort => next_state.decision = Decision::Abort,
            Choice::Hear(number) => next_state.known_ready |= 1 << number,
            Choice::Prepare(number) => {
                next_state.managers[usize::from(number)] = Manager::Prepared;
                next_state.ready |= 1 << number;
            }
            Choice::GiveUp(number) => next_state.managers[usize::from(number)] = Manager::Aborted,
            Choice::Obey(number) => {
                let commits = state.decision == Decision::Commit;
                next_state.managers[usize::from(number)] =
                    if commits { Manager::Committed } else { Manager::Aborted };
            }
        }
        if next_state == *state {
            return StepResult::Same;
        }
        let has = |what| next_state.managers.contains(&what);
        if has(Manager::Committed) && has(Manager::Aborted) {
            return StepResult::Wrong("one resource manager has committed and another has aborted");
        }
        *next = Some(next_state);
        StepResult::To(self.key(&next_state))
    }

    fn build(&self, next: &mut Option<State>, state: &State) -> State {
        next.unwrap_or(*state)
    }
}
