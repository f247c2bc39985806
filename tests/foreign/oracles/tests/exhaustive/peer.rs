//! Lets stateright search one of our models.

use interregnum_sim::explore::{Model, StateKey, StepResult};
use stateright::{Checker, Model as Peer, Property};
use std::collections::BTreeSet;
use std::fmt;
use std::hash::{Hash, Hasher};
use std::sync::{Arc, Mutex};

const NO_FAILURE: &str = "no step fails";

/// Searches a model breadth-first. Returns its states or, if it fails, the length of the shortest trace.
pub(crate) fn search<M: Model + Send + 'static>(
    model: &Arc<M>,
) -> Result<BTreeSet<StateKey>, usize> {
    let workspace = Mutex::new(model.workspace());
    let adapter = Adapter { model: Arc::clone(model), workspace, keys: Mutex::default() };
    let checker = adapter.checker().threads(1).spawn_bfs().join();
    if let Some(path) = checker.discovery(NO_FAILURE) {
        return Err(path.into_actions().len());
    }
    let keys = checker.model().keys.lock().expect("no panic").clone();
    assert_eq!(keys.len(), checker.unique_state_count());
    Ok(keys)
}

/// One of our models as one of stateright's.
struct Adapter<M: Model> {
    model: Arc<M>,
    /// One workspace is enough, because one thread searches.
    workspace: Mutex<M::Workspace>,
    /// The states that stateright has checked.
    keys: Mutex<BTreeSet<StateKey>>,
}

/// A state, which stateright identifies by its key.
struct Seen<M: Model> {
    key: StateKey,
    /// `None` after a step that failed.
    state: Option<Arc<M::State>>,
}

/// A choice, by its number among those of its state.
#[derive(Clone, Debug)]
struct Nth<C>(usize, C);

impl<M: Model> Clone for Seen<M> {
    fn clone(&self) -> Self {
        Self { key: self.key, state: self.state.clone() }
    }
}

impl<M: Model> fmt::Debug for Seen<M> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.key.fmt(f)
    }
}

impl<M: Model> PartialEq for Seen<M> {
    fn eq(&self, other: &Self) -> bool {
        self.key == other.key && self.state.is_some() == other.state.is_some()
    }
}

impl<M: Model> Hash for Seen<M> {
    fn hash<H: Hasher>(&self, hasher: &mut H) {
        (self.key, self.state.is_some()).hash(hasher);
    }
}

impl<C> PartialEq for Nth<C> {
    fn eq(&self, other: &Self) -> bool {
        self.0 == other.0
    }
}

impl<M: Model> Peer for Adapter<M> {
    type State = Seen<M>;
    type Action = Nth<M::Choice>;

    fn init_states(&self) -> Vec<Seen<M>> {
        // Stateright calls this again to rebuild a trace, and the first state needs a fresh workspace.
        let mut workspace = self.model.workspace();
        let state = self.model.initial(&mut workspace);
        *self.workspace.lock().expect("no panic") = workspace;
        let key = self.model.key(&state);
        vec![Seen { key, state: Some(Arc::new(state)) }]
    }

    fn actions(&self, seen: &Seen<M>, actions: &mut Vec<Nth<M::Choice>>) {
        let Some(state) = &seen.state else { return };
        let mut choices = Vec::new();
        self.model.choices(state, &mut choices, &mut vec![0; self.model.bounds().len()]);
        actions.extend(choices.into_iter().enumerate().map(|(nth, choice)| Nth(nth, choice)));
    }

    fn next_state(&self, seen: &Seen<M>, Nth(_, choice): Nth<M::Choice>) -> Option<Seen<M>> {
        let state = seen.state.as_ref()?;
        let mut workspace = self.workspace.lock().expect("no panic");
        let mut cuts = vec![0; self.model.bounds().len()];
        match self.model.step(&mut workspace, state, &choice, &mut cuts) {
            StepResult::Same | StepResult::Beyond(_) => None,
            StepResult::To(key) => {
                let next = self.model.build(&mut workspace, state);
                Some(Seen { key, state: Some(Arc::new(next)) })
            }
            StepResult::Wrong(_) => Some(Seen { key: seen.key, state: None }),
        }
    }

    fn properties(&self) -> Vec<Property<Self>> {
        vec![Property::always(NO_FAILURE, |adapter: &Self, seen: &Seen<M>| {
            adapter.keys.lock().expect("no panic").insert(seen.key);
            seen.state.is_some()
        })]
    }
}
