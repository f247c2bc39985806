//! Finds the fields in which the last state of a process differs from those of its peers.

use crate::steps::Steps;
use crate::story::debug_tree::{Change, changes};

/// The most earlier changes of a process among which the origin of a field is searched.
const MAX_SEARCHED_STEPS: usize = 500;
/// Longer states are not compared.
const MAX_STATE_BYTES: usize = 100_000;

/// The parts of a state on which most of its peers agree, and in which it differs from them.
#[derive(Default)]
pub(super) struct Differences<'t> {
    pub(super) peers: Vec<&'t str>,
    /// Each leads from the value of the peers to that of the process.
    pub(super) changes: Vec<Change<'t>>,
}

impl<'t> Differences<'t> {
    pub(super) fn of(steps: &Steps<'t>, process: &str) -> Self {
        let state_of = |name: &str| {
            let state = &*steps.processes.get(name)?.end?.state;
            (state.len() <= MAX_STATE_BYTES).then_some(state)
        };
        let Some(own) = state_of(process) else { return Self::default() };
        let mut peers = Vec::new();
        let mut counted = Vec::<(Change<'t>, usize)>::new();
        for peer in steps.peers_of(process) {
            let Some(theirs) = state_of(peer) else { continue };
            peers.push(peer);
            for change in changes(theirs, own).into_iter().filter(Change::has_path) {
                match counted.iter_mut().find(|(known, _)| *known == change) {
                    Some((_, count)) => *count += 1,
                    // A field with the name of its own node is no difference.
                    None if change.sides() == [peer, process] => {}
                    None => counted.push((change, 1)),
                }
            }
        }
        // An item that only the process has must be missing in all its peers.
        counted.retain(|(change, count)| match change.sides() {
            ["", _] => *count == peers.len(),
            _ => 2 * count > peers.len(),
        });
        Self { peers, changes: counted.into_iter().map(|(change, _)| change).collect() }
    }

    /// Returns true if the process is the odd one among at least three.
    pub(super) const fn is_odd(&self) -> bool {
        self.peers.len() > 1 && !self.changes.is_empty()
    }

    /// Returns the steps that have last changed these fields, the latest first.
    pub(super) fn origins(&self, steps: &Steps<'t>, process: &str) -> Vec<usize> {
        let mut open = Vec::from_iter(&self.changes);
        let mut origins = Vec::new();
        let own = steps.all.iter().enumerate().rev();
        let changing = own.filter(|(_, step)| step.actor() == process && !step.fields.is_empty());
        for (index, step) in changing.take(MAX_SEARCHED_STEPS) {
            let made = step.changes();
            let open_count = open.len();
            open.retain(|difference| !made.iter().any(|change| change.explains(difference)));
            if open.len() < open_count {
                origins.push(index);
            }
            if open.is_empty() {
                break;
            }
        }
        origins
    }
}
