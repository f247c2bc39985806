//! Tells the judge of liveness what a system promises, and which nodes it needs for that.

use super::conclude::tallies;
use crate::check::{Check, PropertyCounts, SufficientSets, View};
use crate::liveness::{EachClientServed, Liveness, RequiredNodes, ServiceGuarantee, UnderSlowness};
use crate::scenario::{Fault, Ratio, Scenario};
use crate::system::staging::{bound_of_other_settings, nodes_with_equal_settings};
use crate::system::{NodeKind, Setup, Slowness, System};
use interregnum_core::{NodeSet, Span};

/// The nodes of client programs that a healthy core needs. One is too few, because it may be a client that only reads.
const CLIENTS_OF_CORE: u32 = 2;

/// One of this many seeds goes on after the recovery, to see a relapse.
const SEEDS_PER_RELAPSE: u64 = 8;

pub(super) fn liveness<'r, S: System>(
    system: &'r S,
    setup: &'r Setup<'r, S>,
    checks: &[Box<dyn Check<S::Process>>],
    network_loss: Ratio,
    seed: u64,
) -> Liveness<'r, S::Process> {
    let full_recovery = system.recovers_fully(setup);
    let is_chosen = seed % SEEDS_PER_RELAPSE == SEEDS_PER_RELAPSE - 1;
    let awaits_relapse =
        full_recovery.is_some() && (is_chosen || setup.scenario.calm.within.is_some());
    let property = system.service();
    let bound = limit(system, setup);
    let is_of_service =
        |counts: &PropertyCounts| property.is_some_and(|it| it.id == counts.property.id);
    let bound_of_checks = tallies(checks).into_iter().find(is_of_service).and_then(|it| it.bound);
    let calm_bound = bound.max(bound_of_checks.unwrap_or_default());
    let of_settings = bound_of_other_settings(system, setup);
    let guarantee = ServiceGuarantee {
        property,
        bound,
        calm_bound,
        under_slowness: Box::new(|faults| under_slowness(system, setup, faults)),
        allowance: Box::new(move |view, delays| {
            reported_allowance::<S>(view).min(system.longest_allowance(setup, delays)) + of_settings
        }),
        equal_settings: Box::new(|view| {
            nodes_with_equal_settings(setup.scenario, |node, index| {
                view.has_read_settings(node, index)
            })
        }),
        full_recovery,
        relapse_watch: awaits_relapse.then(|| calm_bound - time_for_faults(system, setup)),
        network_loss,
        awaits_service: S::awaits_service,
        has_local_clients: system.membership().is_some_and(|it| it.has_local_clients()),
    };
    let possible_members = setup.scenario.possible_members();
    let required_nodes =
        move |view: View<'_, S::Process>, sets: &[NodeSet], unsteady| RequiredNodes {
            serving: match system.membership() {
                Some(membership) if !sets.is_empty() => {
                    let mut serving = Vec::new();
                    if !system.description().node_kinds.is_empty() {
                        serving = serving_sets(system, setup, unsteady, view);
                        serving.retain(|it| it.among.intersection(possible_members).is_empty());
                    }
                    serving.extend(sets.iter().map(|set| membership.core_of(*set, view)));
                    serving
                }
                _ => serving_sets(system, setup, unsteady, view),
            },
            disks: system.core_disks(setup, view),
            indispensable: system.always_healed(setup),
        };
    Liveness::new(guarantee, Some(Box::new(required_nodes)))
}

/// Returns the time within which a client must be served.
fn limit<S: System>(system: &S, setup: &Setup<'_, S>) -> Span {
    let stated = system.recovers_fully(setup).filter(|recovery| recovery.is_stated);
    stated.map_or_else(|| system.calm_bound(setup), |recovery| recovery.within)
}

/// Returns the part of the limit that a system adds for the kinds of faults that could occur. Without that part, a run lasts
/// equally long whether its faults are drawn or listed.
fn time_for_faults<S: System>(system: &S, setup: &Setup<'_, S>) -> Span {
    let scenario = &Scenario { faults: Vec::new(), chaos: None, ..setup.scenario.clone() };
    limit(system, setup) - limit(system, &Setup { scenario, ..*setup })
}

/// Returns the check that no client is stuck, if the system promises that.
pub(super) fn each_client_check<S: System>(
    system: &S,
    guarantee: &ServiceGuarantee<'_, S::Process>,
) -> Option<Box<dyn Check<S::Process>>> {
    guarantee.full_recovery.filter(|recovery| recovery.serves_each_client)?;
    let kinds = system.description().node_kinds;
    let has_several_kinds = kinds.iter().filter(|kind| !kind.is_service).count() > 1;
    let are_clients_nodes = system.hosting().has_local_calls && has_several_kinds;
    let property = guarantee.property?;
    Some(Box::new(EachClientServed::new(
        property,
        guarantee.calm_bound,
        S::awaits_service,
        are_clients_nodes,
    )))
}

/// Returns the sets of which a core needs one each.
fn serving_sets<S: System>(
    system: &S,
    setup: &Setup<'_, S>,
    unsteady: NodeSet,
    view: View<'_, S::Process>,
) -> Vec<SufficientSets> {
    let serving = system.serving(setup, unsteady, view);
    let mut kinds = system.description().node_kinds.to_vec();
    if kinds.is_empty() {
        return vec![serving];
    }
    if system.recovers_fully(setup).is_some() {
        for kind in kinds.iter_mut().filter(|kind| kind.is_client) {
            kind.needed = kind.needed.min(CLIENTS_OF_CORE);
        }
    }
    // The kinds replace the system's own count, but not its knowledge of nodes that cannot serve at present.
    let unable = system.core(setup, view).among.difference(serving.among);
    let mut sets = NodeKind::sufficient_sets(&kinds);
    sets.retain(|sets| sets.at_least > 0);
    for sets in &mut sets {
        sets.among = sets.among.difference(unable);
    }
    sets
}

fn under_slowness<S: System>(system: &S, setup: &Setup<'_, S>, faults: &[&Fault]) -> UnderSlowness {
    let slowness = Slowness::of(setup.scenario, faults);
    let added = slowness.round_trip() - Slowness::of(setup.scenario, &[]).round_trip();
    let slows_work = slowness.times > 2 || slowness.per_message > Span::ZERO;
    UnderSlowness {
        service: system.slow_service(setup, &slowness),
        added_delay: (!slows_work).then_some(added),
    }
}

/// Returns the highest [`System::calm_allowance`] of all processes.
fn reported_allowance<S: System>(view: View<'_, S::Process>) -> Span {
    let allowance_of = |id| Some(S::calm_allowance(view.machine(id)?, view.config(id)?));
    view.processes().filter_map(allowance_of).max().unwrap_or_default()
}
