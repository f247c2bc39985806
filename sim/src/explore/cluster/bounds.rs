//! The bounds of a search, and the budgets that follow from them.

use crate::explore::Budgets;
use crate::scenario::Mistake;
use crate::scenario::search::SearchBounds;

/// The kinds of events that are limited in number for a whole schedule.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Budget {
    Crashes,
    PowerLosses,
    TornWrites,
    Timers,
    Drops,
    Duplicates,
    DiskErrors,
    Beats,
    Pauses,
    Partitions,
}

/// The names of the bounds, for counting exclusions: first the budgets in the order of [`Budget`], then all others. The
/// constants below are the positions of the others in this list.
pub(super) const BOUNDS: &[&str] = &[
    "crashes",
    "power_losses",
    "torn_writes",
    "timers",
    "drops",
    "duplicates",
    "disk_errors",
    "beats",
    "pauses",
    "partitions",
    "calls",
    "effects",
    "picks",
    "unsynced",
    "system",
    "claims",
    "timers_each",
    "active",
    "unsteady",
];

/// A client has made all its calls.
pub(super) const CALLS_BOUND: usize = 10;
/// A step was interrupted at the last point that `effects` allows. It may have later ones.
pub(super) const EFFECTS_BOUND: usize = 11;
/// A step has more combinations of random values than may be tried.
pub(super) const COMBINATIONS_BOUND: usize = 12;
/// A node has more unsynced changes than can be tried in every combination.
pub(super) const UNSYNCED_BOUND: usize = 13;
/// The system itself excludes the state.
pub(super) const SYSTEM_BOUND: usize = 14;
/// The system claims nothing after this event.
pub(super) const CLAIMS_BOUND: usize = 15;
/// The timers of a node have fired as often as allowed.
pub(super) const TIMERS_EACH_BOUND: usize = 16;
/// A timer or a call is excluded because the node is not active.
pub(super) const ACTIVE_BOUND: usize = 17;
/// A fault is excluded because the node is not among the `unsteady` ones.
pub(super) const UNSTEADY_BOUND: usize = 18;

fn initial_amounts(bounds: &SearchBounds) -> [(Budget, u8); Budgets::COUNT] {
    [
        (Budget::Crashes, bounds.crashes),
        (Budget::PowerLosses, bounds.power_losses),
        (Budget::TornWrites, bounds.torn_writes),
        (Budget::Timers, bounds.timers),
        (Budget::Drops, bounds.drops),
        (Budget::Duplicates, bounds.duplicates),
        (Budget::DiskErrors, bounds.disk_errors),
        (Budget::Beats, bounds.time.and_then(|time| time.beats).unwrap_or(0)),
        (Budget::Pauses, bounds.pauses),
        (Budget::Partitions, bounds.partitions),
    ]
}

/// Returns the mistakes in the bounds: values out of range, and values that have no effect without another one.
pub(super) fn check_bounds(bounds: &SearchBounds, node_count: usize) -> Vec<Mistake> {
    let mistake_at = |name: &str, message: String| {
        let within = if name == "beats" { "time." } else { "" };
        Mistake::new(format!("explore.bounds.{within}{name}"), message)
    };
    let too_large =
        initial_amounts(bounds).into_iter().filter(|(_, amount)| *amount > Budgets::MAX);
    let too_large = too_large.map(|(budget, amount)| {
        let message = format!("found `{amount}`, expected at most {}", Budgets::MAX);
        mistake_at(BOUNDS[budget as usize], message)
    });
    let can_interrupt = bounds.crashes > 0 || bounds.pauses > 0;
    // Each entry is the name of a bound, true if it lacks another bound, and the name of that one.
    let ineffective = [
        ("pauses", bounds.pauses > 0 && bounds.effects == 0, "effects"),
        ("effects", bounds.effects > 0 && !can_interrupt, "crashes` or `pauses"),
        ("torn_writes", bounds.torn_writes > 0 && bounds.power_losses == 0, "power_losses"),
        ("calls", bounds.calls > 0 && bounds.clients == 0, "clients"),
        ("clients", bounds.clients > 0 && bounds.calls == 0, "calls"),
        ("timers_each", bounds.timers_each.is_some() && bounds.timers == 0, "timers"),
    ];
    let ineffective = ineffective
        .into_iter()
        .filter(|(_, lacks_other, _)| *lacks_other)
        .map(|(name, _, other)| mistake_at(name, format!("has no effect without `{other}`")));
    let node_counts = [("active", bounds.active), ("unsteady", bounds.unsteady)];
    let too_many_nodes = node_counts.into_iter().filter_map(|(name, count)| {
        let count = usize::from(count?);
        let message = || format!("found `{count}`, expected at most {node_count} nodes");
        (count > node_count).then(|| mistake_at(name, message()))
    });
    too_large.chain(ineffective).chain(too_many_nodes).collect()
}

/// Returns true if the bounds allow crashes, pauses, power failures or disk errors.
pub(super) const fn has_node_faults(bounds: &SearchBounds) -> bool {
    let SearchBounds { crashes, power_losses, pauses, disk_errors, .. } = *bounds;
    crashes > 0 || power_losses > 0 || pauses > 0 || disk_errors > 0
}

pub(super) fn initial_budgets(bounds: &SearchBounds) -> Budgets {
    let mut all = [0; Budgets::COUNT];
    for (budget, amount) in initial_amounts(bounds) {
        all[budget as usize] = amount;
    }
    Budgets::new(all)
}
