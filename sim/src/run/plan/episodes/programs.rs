//! The times that suit real programs, and their restarts by `SIGTERM`.
//!
//! Real servers have timeouts of about a second, whatever the network. They also need seconds of real time for each start.

use super::script::Script;
use crate::cluster::rng::SeededRng;
use crate::scenario::{Fault, Target};
use interregnum_core::Span;

/// The shortest mean time between two independent faults of one kind, and their shortest mean length.
pub(in crate::run::plan) const MIN_MEAN_GAP: Span = Span::secs(2);
pub(in crate::run::plan) const MIN_MEAN_LENGTH: Span = Span::millis(200);

/// Chooses the pace of episodes. With most of these, half of the long faults outlast a timeout of a second and the election.
pub(super) fn random_longest_time(rng: &mut SeededRng) -> Span {
    let times = [2, 4, 5, 5].map(Span::secs);
    rng.choose(&times).copied().unwrap_or(times[0])
}

/// Restarts one program after another, as an operator does.
pub(super) fn add_sigterms(script: &mut Script<'_>) {
    let nodes = Vec::from_iter(script.cluster.program_nodes.iter());
    let role = script.cluster.roles.first();
    script.now = Span::ZERO;
    script.wait_within(script.longest);
    while script.now < script.cluster.chaos_length {
        let Some(node) = script.rng.choose(&nodes) else { return };
        let target = match role {
            Some(role) if script.percent(30) => {
                Target::Any { word: (*role).to_owned(), other_than: None }
            }
            _ => node.0.into(),
        };
        let length = script.any_time();
        script.faults.push(Box::new(Fault::sigterm(target).at(script.now).lasting(length)));
        let pause = script.long().max(MIN_MEAN_GAP);
        script.wait(length + pause);
    }
}
