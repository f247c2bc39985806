//! The values in which the four forms of nodes differ: state machines, tokio programs, WebAssembly modules and real programs.
//!
//! Other code reads a field of a [`Profile`], and does not ask for the form of a node. So the budgets of the reduction and
//! the limits of explanations can be reviewed here, and the odds of the plan in `plan_odds`. Stored seeds
//! and reduced scenarios depend on these values.

use super::plan_odds::PlanOdds;
use crate::scenario::ChaosKind;
use interregnum_core::Span;

/// The id of the system that a programs file describes.
pub const PROGRAMS_SYSTEM: &str = "programs";

/// The behaviour of the simulator for one form of nodes.
#[derive(Debug)]
#[non_exhaustive]
pub struct Profile {
    /// True if the nodes need time to start. The run loop then tells them of each event, begins the faults and the clients only
    /// when they are ready, and gives them a longer calm phase. Otherwise a fault can hit the first start.
    pub waits_until_ready: bool,
    /// True if a fault can name files as its target, and a trace tells what a power failure has taken from each file.
    pub tracks_files: bool,
    /// True if a fault can wait for a printed line, a change of a role, or a rare change of a file.
    pub has_output_seams: bool,
    /// True if state machines stand in for real servers.
    pub(crate) imitates_servers: bool,
    /// True if the nodes run commands, which may ask for a break between faults.
    pub runs_commands: bool,
    /// The kinds of faults that only these nodes can have.
    pub own_kinds: &'static [ChaosKind],
    /// The kinds that random faults include unless a test lists its kinds.
    pub implied_kinds: &'static [ChaosKind],
    /// True if the user has written the type of the messages, so that its variants are useful classes.
    pub has_typed_messages: bool,
    /// True if the clients are nodes, so that `workload.clients` has no effect.
    pub has_client_nodes: bool,
    /// The time after which a client of a Rust test repeats its call. With `None`, it follows from the network.
    pub client_timeout: Option<Span>,
    /// True if a trial may show whether the nodes read their wall clocks. The first run of a program prints its logs, so that run
    /// must be the user's.
    pub tries_wall_clocks: bool,
    /// True if a run can be refused because the nodes need something that the simulator lacks. That is no internal error.
    pub may_be_refused: bool,
    /// True if a failed run is repeated to save the logs and files of its nodes. A replay can also write core files.
    pub saves_evidence: bool,
    /// True if a run depends on files of this computer, such as libraries, so that a replay must compare them.
    pub reads_host_files: bool,
    /// True if runs are cheap enough to compute the odds of a failure, and to find a passing neighbour of each failed run.
    pub affords_further_runs: bool,
    /// True if a whole run can be made in the middle of another one. Tokio programs and real programs have state outside their run.
    pub nests_runs: bool,
    /// The number of runs of a fresh cluster that must all be much better than a run, before it fails.
    pub fresh_runs: u64,
    /// The odds of random faults.
    pub plan: PlanOdds,
    /// The phases and budgets of a reduction.
    pub reduction: ReductionRules,
    /// The content and the size of the explanation of a failure. Stored results have no system, so an explanation chooses by its
    /// trace. It has the limits of [`Self::PROGRAMS`] if nodes tell their activities, and otherwise those of [`Self::MACHINES`].
    pub explanation: ExplanationLimits,
}

/// The phases and budgets of a reduction.
#[derive(Debug)]
#[non_exhaustive]
pub struct ReductionRules {
    /// The most runs, or `u32::MAX` if only events are counted. A run of real programs counts as one for each 100,000 system
    /// calls.
    pub max_runs: u32,
    /// True if a run without faults is not reduced, because its runs are slow and little else can be removed.
    pub(crate) needs_faults: bool,
    /// The first phase, which comes before the random steps.
    pub(crate) opening: Opening,
    /// The number of events of a state machine that take as long as one event of these nodes. It divides the budgets.
    pub(crate) event_cost: u64,
    /// The most random steps in a row that may fail to gain, if few faults are left.
    pub(crate) patience: u64,
    /// The first value of `max_events` for 100 delivered events. That limit also counts others, such as cancelled timers.
    pub(crate) limit_percent: u64,
    /// True if that value follows the runs. It must stay fixed if runs are made ahead.
    pub(crate) adapts_limit: bool,
    /// True if each smaller run is repeated at once without its limit. Otherwise only the result is, because a second run would
    /// wait out the whole recovery again.
    pub(crate) confirms_candidates: bool,
    /// True if the last phase also removes single losses of power failures.
    pub(crate) reduces_losses: bool,
    /// True if the failure is printed before its reduction begins. Otherwise that happens only if the reduction takes long.
    pub announces_at_once: bool,
    /// True if a test reduces the run of a reduced scenario again.
    pub reduces_again: bool,
}

/// The first phase of a reduction.
#[derive(Clone, Copy, Debug)]
pub(crate) enum Opening {
    /// Tries other random faults. If the runs are limited, it removes halves of the faults instead.
    OtherFaults,
    /// Cuts off most of the run, and then does the same.
    CutEnds,
    /// Removes faults in ways that keep the beginning of the run, because a rare failure is lost after most changes.
    KeepBeginning,
}

/// The content and the size of the explanation of a failure.
#[derive(Debug)]
#[non_exhaustive]
pub struct ExplanationLimits {
    /// The most steps.
    pub max_steps: usize,
    /// The most steps if the run has stalled.
    pub max_steps_of_stall: usize,
    /// True if the terminal shows a short story in place of the steps.
    pub is_brief: bool,
    /// True if steps are chosen by the keys and values of the failure in the data that nodes read and write. Otherwise they are
    /// chosen by the names in messages.
    pub follows_data: bool,
    /// True if all faults of the run are listed, and are steps. An old power failure may be the cause of a program's failure.
    pub tells_all_faults: bool,
    /// True if a report has the logs of the whole run.
    pub keeps_log: bool,
}

impl Profile {
    /// State machines.
    pub const MACHINES: Self = Self {
        waits_until_ready: false,
        tracks_files: false,
        has_output_seams: false,
        imitates_servers: false,
        runs_commands: false,
        own_kinds: &[],
        implied_kinds: &[],
        has_typed_messages: true,
        has_client_nodes: false,
        client_timeout: None,
        tries_wall_clocks: true,
        may_be_refused: false,
        saves_evidence: false,
        reads_host_files: false,
        affords_further_runs: true,
        nests_runs: true,
        fresh_runs: 32,
        plan: PlanOdds::MACHINES,
        reduction: ReductionRules {
            max_runs: u32::MAX,
            needs_faults: false,
            opening: Opening::OtherFaults,
            event_cost: 1,
            patience: 400,
            limit_percent: 200,
            adapts_limit: true,
            confirms_candidates: true,
            reduces_losses: false,
            announces_at_once: false,
            reduces_again: true,
        },
        explanation: ExplanationLimits {
            max_steps: 24,
            max_steps_of_stall: 24,
            is_brief: true,
            follows_data: false,
            tells_all_faults: false,
            keeps_log: false,
        },
    };

    /// Tokio programs, also beside state machines.
    pub const TOKIO: Self = Self {
        has_typed_messages: false,
        nests_runs: false,
        tries_wall_clocks: false,
        reduction: ReductionRules {
            opening: Opening::CutEnds,
            event_cost: 24,
            announces_at_once: true,
            reduces_again: false,
            ..Self::MACHINES.reduction
        },
        explanation: Self::PROGRAMS.explanation,
        ..Self::MACHINES
    };

    /// WebAssembly modules, whose runs take seconds.
    pub const MODULES: Self = Self {
        has_typed_messages: false,
        fresh_runs: 8,
        reduction: ReductionRules { max_runs: 100, ..Self::MACHINES.reduction },
        ..Self::MACHINES
    };

    /// Real programs, also beside other nodes. Most servers have timeouts of about a second, whatever the network, and need
    /// seconds for each start.
    pub const PROGRAMS: Self = Self {
        waits_until_ready: true,
        tracks_files: true,
        has_output_seams: true,
        imitates_servers: false,
        runs_commands: true,
        own_kinds: &[ChaosKind::SignalTerm, ChaosKind::ThreadRests, ChaosKind::UnknownName],
        implied_kinds: &[ChaosKind::TcpReset],
        has_typed_messages: false,
        has_client_nodes: true,
        client_timeout: Some(Span::secs(3)),
        tries_wall_clocks: false,
        may_be_refused: true,
        saves_evidence: true,
        reads_host_files: true,
        affords_further_runs: false,
        nests_runs: false,
        fresh_runs: 8,
        plan: PlanOdds::PROGRAMS,
        reduction: ReductionRules {
            max_runs: 90,
            needs_faults: true,
            opening: Opening::KeepBeginning,
            event_cost: 1,
            patience: 10,
            // Real programs cancel few timers.
            limit_percent: 150,
            adapts_limit: false,
            confirms_candidates: false,
            reduces_losses: true,
            announces_at_once: true,
            reduces_again: false,
        },
        explanation: ExplanationLimits {
            // The steps of programs are longer, and a stall also needs room for the waits.
            max_steps: 22,
            max_steps_of_stall: 16,
            is_brief: false,
            follows_data: true,
            tells_all_faults: true,
            keeps_log: true,
        },
    };

    /// State machines under the random faults of real servers.
    pub(crate) const IMITATED_SERVERS: Self = Self {
        has_output_seams: true,
        imitates_servers: true,
        own_kinds: Self::PROGRAMS.own_kinds,
        plan: PlanOdds::PROGRAMS,
        ..Self::MACHINES
    };
}
