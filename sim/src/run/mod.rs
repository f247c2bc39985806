//! Executes one run: starts the cluster, the clients and the planned faults, and handles events until the run ends.
//!
//! | module | content |
//! | --- | --- |
//! | `timeline` | orders events by virtual time, and decides when messages and timers are due |
//! | `faults` | begins, aims, ends and describes the planned faults |
//! | `programs` | tells real programs what happens, and waits until they are ready |
//! | `script` | lets a script drive the beginning of the run |
//! | `trials`, `survey`, `lessons` | make the runs that prepare a run, and make a refused run again |
//! | `guarantee`, `fresh_cluster` | tell the judge of liveness what the system promises, and compare its service with a fresh one |
//! | `reference` | makes the runs that tell what is normal |
//! | `queue_watch`, `carried_load`, `load_seeds` | watch the queues under load, judge that the load is carried again after a fault, and let swarms test that |
//! | `sick_nodes` | compares the work beside a sick minority with the work beside a dead one |
//! | `operator` | changes the members |
//! | `calm_phase` | ends the faults and heals enough nodes, so that liveness can be judged |
//! | `imitation` | gives state machines the random faults of real servers |
//! | `observers` | hands each event to the checks, the measures, the judge of liveness and the record |
//! | `conclude`, `known_failures` | collect the outcome from the observers |
//! | `monitor`, `panics` | let callers cancel runs, and describe panics |
//! | `view` | hides the type of the system from the code that only reads a run |
//! | `rerun` | executes a recording of real processes instead of a plan |

pub(crate) mod budget;
mod calm_phase;
mod carried_load;
pub(crate) mod conclude;
pub(crate) mod faults;
mod fresh_cluster;
mod guarantee;
mod imitation;
mod known_failures;
#[doc(hidden)]
pub mod lessons;
pub(crate) mod load_seeds;
pub mod monitor;
pub(crate) mod observers;
mod operator;
pub mod panics;
pub(crate) mod programs;
mod queue_watch;
mod reference;
pub(crate) mod rerun;
mod script;
mod sick_nodes;
mod survey;
pub(crate) mod timeline;
pub(crate) mod trials;
mod view;

pub use crate::measure::latency;
pub use crate::plan::time_until_calm;
#[doc(hidden)]
pub use carried_load::describe_queue;
pub(crate) use fresh_cluster::SERVED_UNDER_LOSS;
pub use observers::WALL_CLOCK_READ;
pub(crate) use sick_nodes::{COUNTS_OF_SICK_NODES, TIME_WHILE_SICK, WORK_WHILE_SICK};

use crate::check::common::{PANIC, SCRIPT};
use crate::check::{Check, Failure, View};
use crate::cluster::clock::{Clock, TrueTime};
use crate::cluster::event::Client;
use crate::cluster::rare_paths::RarePathLedger;
use crate::cluster::{
    ArrivedReply, Cluster, Connections, HostBug, PlantedHostBug, RealPrograms, Scheduler as _,
};
use crate::measure::{Accumulator, Answer, Subject};
use crate::outcome::{Cause, Observed, Outcome};
use crate::plan::Plan;
use crate::plan::survey::Survey;
use crate::record::trace::{Recorder, Tracer};
use crate::run::monitor::{Cancelled, Monitor};
use crate::run::observers::Observers;
use crate::run::panics::AttributedPanic;
use crate::run::timeline::{OrderedLinks, ScheduledEvent, Timeline};
use crate::scenario::{CalmPhase, Rate};
use crate::system::arrivals::{Arrivals, rate_of};
use crate::system::configured::WithSetup;
use crate::system::profile::Profile;
use crate::system::staging::{self, StagedDeployment};
use crate::system::{ClientAction, ClientContext, RunningWorkload, Setup, System, Workload};
use calm_phase::CalmObstacle;
use carried_load::LoadHistory;
use faults::FaultState;
use faults::targets::NodesAtSeam;
use interregnum_core::{LocalTime, NodeId, NodeSet, ProcessId, Span};
use operator::Operator;
use programs::programs_of;
use queue_watch::QueueWatch;
use script::Playing;
use sick_nodes::WorkHistory;
use std::any::Any;
use std::ops::ControlFlow;
use std::panic::{AssertUnwindSafe, catch_unwind, resume_unwind};

/// The highest number of messages in flight. A run with more ends as inconclusive, before it exhausts the memory.
const MAX_IN_FLIGHT: usize = 1 << 20;

/// The number of events between two checks for cancellation.
const CANCEL_CHECK_INTERVAL: u64 = 1 << 10;

/// The time between two looks at real programs that are still starting or stopping.
const POLL_INTERVAL: Span = Span::millis(10);

/// The time between two looks at the queues, or at real programs without clients. All of those may sleep through a limit.
const TICK_INTERVAL: Span = Span::millis(100);

struct Run<'r, S: System> {
    system: &'r S,
    setup: &'r Setup<'r, S>,
    /// The same system and setup, in the form that [`Self::view`] lends.
    configured: WithSetup<'r, S>,
    profile: &'static Profile,
    programs: &'r dyn RealPrograms<S::Process>,
    plan: Plan,
    cluster: Cluster<S::Process>,
    timeline: Timeline<'r, S::Process>,
    clients: RunningWorkload<S::Process>,
    /// The state of each planned fault, in the order of `plan.faults`.
    fault_states: Vec<FaultState>,
    /// The nodes at a seam, while the fault that has waited for it begins.
    at_seam: Option<NodesAtSeam>,
    /// The holders of the first role. Real servers print the changes of their roles, and faults can wait for those.
    role_holders: Vec<ProcessId>,
    /// `None` without `workload.members`.
    operator: Option<Operator>,
    /// `None` unless a script drives the run at present.
    script: Option<Playing<S::Process>>,
    has_script_given_up: bool,
    /// The rest of the scenario's `max_events`, and the time from which they count.
    events_left: u64,
    budget_since: TrueTime,
    /// The events of the budgets that were spent and renewed.
    earlier_events: u64,
    seed: u64,
    /// The time at which the calm phase began. `None` before that.
    calm_since: Option<TrueTime>,
    /// The calm phase with the nodes that it healed, as a scenario file would describe it. `None` before it begins.
    calm_phase: Option<CalmPhase>,
    /// `None` unless the calm phase found no set of nodes that can serve.
    calm_obstacle: Option<CalmObstacle>,
    /// No fault begins before this time, because a command has asked for that.
    fault_break_ends_at: TrueTime,
    /// The next time at which the run looks at its queues, and decides whether the rare paths are paused.
    next_look_at: TrueTime,
    rate: Option<Rate>,
    /// `None` unless the run has a capacity or a rate.
    queue_watch: Option<QueueWatch>,
    load_history: LoadHistory,
    work: WorkHistory,
    monitor: &'r dyn Monitor,
    /// True while workload code runs, so that a panic is attributed to it.
    is_workload_running: bool,
    /// The first event after this time waits for a snapshot, if the recorder wants one.
    next_snapshot_at: TrueTime,
    /// The seed that replaces `seed` at [`ScheduledEvent::Reseed`].
    later_seed: u64,
    /// True if the run saves the logs and files of real programs.
    collects_evidence: bool,
    /// True if this attempt ends early, because it needs a comparison that it cannot make itself.
    awaits_comparison: bool,
}

/// Runs `setup` with `seed` until the run ends or `monitor` cancels it. If there is a `recorder`, it receives the
/// trace.
///
/// With a `fork`, the run continues from that time with the random generators of that seed. This samples one possible
/// continuation. After many of them, it is known how likely the run was to fail from that time on.
///
/// A panic inside a machine ends the run and becomes part of the outcome. Any other panic is passed on, with a text
/// that names its source.
pub(crate) fn run<'r, S: System>(
    system: &'r S,
    setup: &'r Setup<'r, S>,
    survey: &Survey,
    seed: u64,
    fork: trials::Fork,
    recorder: Option<&'r mut dyn Recorder>,
    monitor: &'r dyn Monitor,
) -> Result<Outcome, Cancelled> {
    let folder = recorder.as_ref().and_then(|recorder| recorder.evidence_folder());
    let folder = folder.filter(|_| system.hosting().profile.saves_evidence);
    let collects_evidence = folder.is_some();
    if let Some(folder) = folder {
        programs_of(system).collect_evidence(folder);
        if let Some((node, at)) = recorder.as_ref().and_then(|recorder| recorder.wanted_cores()) {
            programs_of(system).request_cores(node, at);
        }
    }
    let mut run = match Run::new(system, setup, survey, seed, recorder, monitor) {
        Ok(run) => run,
        // `prepare` has already deployed this scenario without mistakes, so a second attempt fails only if the system
        // does not behave the same each time.
        Err(mistakes) => return Ok(crate::outcome::undeployable_outcome(seed, &mistakes)),
    };
    if let Some((from, later_seed)) = fork {
        run.later_seed = later_seed;
        run.timeline.schedule(from, ScheduledEvent::Reseed);
    }
    run.collects_evidence = collects_evidence;
    if let Some(normal) = reference::quiet_steps(system, setup) {
        run.timeline.observers.measures.compare_steps_with(normal);
    }
    run.run_with(Run::run_events)
}

/// Returns the shortest wait that a sound system does not cause without faults. It is an outage, whatever the latency.
pub(crate) fn shortest_outage<S: System>(system: &S, setup: &Setup<'_, S>) -> Span {
    let of_network = latency::shortest_outage(&setup.scenario.network);
    let of_disks = setup.scenario.disks.sync.mean.0.times(10);
    of_network.max(of_disks).max(system.answers_within(setup))
}

/// Gives the cluster the system's own functions, and the planted bug.
fn equip<S: System>(
    cluster: &mut Cluster<S::Process>,
    system: &S,
    setup: &Setup<'_, S>,
    seed: u64,
) {
    cluster.operating_system = system.hosting().operating_system.cloned();
    cluster.class_of = S::CLASSIFIER.message_class;
    cluster.message_bytes = system.hosting().message_bytes;
    cluster.set_record_kind(S::CLASSIFIER.record_kind);
    if let Some(outputs) = system.hosting().program_outputs {
        cluster.program_outputs = outputs;
        cluster.set_program_nodes(system.programs(setup).nodes);
    }
    cluster.seam_of_fact = programs_of(system).seams_of_facts();
    cluster.readiness = system.readiness(setup);
    cluster.has_script = setup.scenario.script.is_some();
    let round_trip = setup.scenario.network.delay.mean.0.times(2).max(Span::millis(1));
    cluster.connections =
        system.hosting().connection_news.map(|news| Connections::new(news, round_trip, seed));
    cluster.rare_paths = RarePathLedger::new(&setup.scenario.rare_paths(), seed);
    if let Some(bug) = setup.mutant {
        cluster.plant_bug(bug.id);
    }
    if let Some(host_bug) = setup.mutant.and_then(|mutant| HostBug::of(mutant.id)) {
        cluster.plant_host_bug(PlantedHostBug::new(host_bug, S::forged));
    }
}

impl<'r, S: System> Run<'r, S> {
    fn new(
        system: &'r S,
        setup: &'r Setup<'r, S>,
        survey: &Survey,
        seed: u64,
        recorder: Option<&'r mut dyn Recorder>,
        monitor: &'r dyn Monitor,
    ) -> Result<Self, Vec<crate::scenario::Mistake>> {
        let scenario = setup.scenario;
        let StagedDeployment { deployment, planned_configs } = staging::stage(system, setup)?;
        let workload = system.workload(setup)?;
        let node_count = scenario.cluster.nodes.saturating_add(deployment.shared_disks);
        let client_count = workload.clients();
        let mut configured = WithSetup::new(system, setup);
        if survey.imitates_servers {
            configured.profile = &Profile::IMITATED_SERVERS;
        }
        let profile = configured.profile;
        let plan = Plan::draw(&configured, node_count, client_count, survey, seed);
        let clock = |node: NodeId| {
            let planned = plan.clocks.get(node.index()).cloned();
            planned.unwrap_or_else(|| (0, Clock::new(0, LocalTime(0))))
        };
        // The calm phase may add one fault.
        let fault_count = plan.faults.len() + 1;
        let computer_count = scenario.cluster.nodes;
        let mut cluster =
            Cluster::new(deployment, computer_count, client_count, fault_count, &clock);
        cluster.set_planned_configs(planned_configs);
        equip(&mut cluster, system, setup, seed);
        let mut checks = system.checks(setup);
        let liveness = guarantee::liveness(system, setup, &checks, plan.network.loss, seed);
        checks.extend(guarantee::each_client_check(system, &liveness.guarantee));
        let mut observers = Observers::new(checks, recorder.map(|to| Tracer::new(to, S::glance)));
        observers.measure(Accumulator::new(Subject {
            shortest_outage: shortest_outage(system, setup),
            longest_start: liveness.guarantee.bound,
            has_clients: client_count > 0,
            waits_until_ready: profile.waits_until_ready || scenario.script.is_some(),
            wanted_roles: observers.checks.iter().flat_map(|check| check.wanted_roles()).collect(),
        }));
        observers.judge_liveness(liveness);
        let operator = system.membership().and_then(|_| Operator::new(scenario));
        if let Some(operator) = &operator {
            observers.liveness.set_members(operator.member_sets());
        }
        observers.report.excused = plan.excused_properties(&configured);
        observers.report.doubted = plan.doubted_properties(&configured);
        observers.ends_claims = S::CLASSIFIER.ends_claims;
        observers.story_line = programs_of(system).story_lines();
        observers.parts = system.description().parts;
        if monitor.chronicle_slot().is_some() {
            let nodes = NodeSet::first(node_count);
            observers.keep_chronicle(system.storyteller(), nodes, &scenario.cluster.groups);
        }
        let mut timeline =
            Timeline::new(seed, &cluster, client_count, &plan.network, &scenario.disks, observers);
        timeline.follow_delay_table(scenario, node_count);
        timeline.is_work = S::CLASSIFIER.is_work;
        timeline.seam_of = system.hosting().seam_finder.unwrap_or(S::CLASSIFIER.seam);
        timeline.has_local_calls = system.hosting().has_local_calls;
        let ordered_links = || OrderedLinks::new(plan.network.delay.longest());
        let is_ordered = system.hosting().has_ordered_links || profile.imitates_servers;
        timeline.ordered_links = is_ordered.then(ordered_links);
        let rate = rate_of::<S>(scenario).map_err(|mistake| vec![mistake])?;
        let mut clients = RunningWorkload::new(workload, seed);
        clients.arrivals = rate.map(|rate| Arrivals::new(rate, client_count, seed));
        Ok(Self {
            system,
            setup,
            configured,
            profile,
            role_holders: Vec::new(),
            programs: programs_of(system),
            fault_states: plan.faults.iter().map(|_| FaultState::default()).collect(),
            at_seam: None,
            operator,
            script: None,
            has_script_given_up: false,
            events_left: scenario.max_events,
            budget_since: TrueTime::ZERO,
            earlier_events: 0,
            plan,
            cluster,
            timeline,
            clients,
            seed,
            calm_since: None,
            calm_phase: None,
            calm_obstacle: None,
            fault_break_ends_at: TrueTime::ZERO,
            next_look_at: TrueTime::ZERO,
            rate,
            queue_watch: None,
            load_history: LoadHistory::default(),
            work: WorkHistory::default(),
            monitor,
            is_workload_running: false,
            next_snapshot_at: TrueTime::ZERO,
            later_seed: seed,
            collects_evidence: false,
            awaits_comparison: false,
        })
    }

    /// Calls `run_events` and returns the outcome of the run, even if a machine panics.
    fn run_with(
        mut self,
        run_events: impl FnOnce(&mut Self) -> Result<Observed, Cancelled>,
    ) -> Result<Outcome, Cancelled> {
        let result = catch_unwind(AssertUnwindSafe(|| run_events(&mut self)));
        if self.collects_evidence {
            self.programs.end_run(&self.cluster.disks_of_stopped_nodes());
        }
        self.programs.count_processor_time();
        let observed = result.unwrap_or_else(|panic| Ok(self.handle_panic(panic)))?;
        Ok(self.outcome(observed))
    }

    /// Handles events in the order of their times until the calm phase is over, a property fails or a limit is reached.
    fn run_events(&mut self) -> Result<Observed, Cancelled> {
        if self.profile.waits_until_ready {
            self.start_programs();
        } else if let Some(script) = self.system.hosting().script
            && self.setup.scenario.script.is_some()
        {
            if let ControlFlow::Break(result) = self.play(script) {
                return result;
            }
        } else {
            self.start();
        }
        if let Some(first) = self.timeline.next_event()
            && let Some(limit) = self.handle_events(first)?
        {
            return Ok(Observed::Inconclusive(limit));
        }
        if self.awaits_comparison
            && let Some(tracer) = &self.timeline.observers.tracer
        {
            tracer.end_attempt();
            return Err(self.cancelled());
        }
        if self.timeline.observers.failure.is_none() {
            self.follow_members();
            let now = self.timeline.time();
            self.programs.end_at(Span::nanos(now.0));
            self.timeline.observers.finish(&self.cluster, now);
        }
        Ok(self.observed())
    }

    fn start(&mut self) {
        self.schedule_plan();
        self.cluster.start_cluster(&mut self.timeline);
        // So far, faults have waited only for these starts.
        self.cluster.stop_all_watching();
        self.handle_pending_faults();
        self.with_clients(|workload, context| workload.begin(context));
    }

    /// Handles this event, and then all others unless a script drives the run. Describes the limit that has ended the run, if any.
    #[inline(never)]
    fn handle_events(&mut self, mut event: ScheduledEvent) -> Result<Option<String>, Cancelled> {
        let is_scripted = self.script.is_some();
        while self.timeline.observers.failure.is_none() {
            if self.events_left.is_multiple_of(CANCEL_CHECK_INTERVAL) {
                if self.events_left == 0 && !self.renew_budget() {
                    return Ok(Some(self.describe_event_limit()));
                }
                self.check_cancelled()?;
                self.report_progress();
            }
            self.events_left -= u64::from(event != ScheduledEvent::Tick);
            let now = self.timeline.time();
            if now > self.next_snapshot_at {
                self.next_snapshot_at = self.timeline.take_snapshots(&self.cluster, now);
            }
            if self.cluster.in_flight_count() > MAX_IN_FLIGHT {
                return Ok(Some(format!("more than {MAX_IN_FLIGHT} messages in flight at {now}")));
            }
            if (event == ScheduledEvent::End && !self.needs_overtime())
                || self.is_settled()
                || self.awaits_comparison
            {
                break;
            }
            self.handle_event(event);
            if self.cluster.has_pending_faults() {
                self.handle_pending_faults();
            }
            if self.profile.runs_commands {
                self.grant_fault_break();
            }
            if self.timeline.time() >= self.next_look_at {
                self.look_around();
            }
            let view = self.timeline.view(&self.cluster);
            self.timeline.observers.liveness.recheck_quorum(view);
            if is_scripted {
                break;
            }
            let Some(next) = self.timeline.next_event() else { break };
            event = next;
        }
        Ok(None)
    }

    #[cold]
    fn look_around(&mut self) {
        self.pause_rare_paths_while_judging();
        let watches_queues = self.queue_watch.is_some() && self.calm_since.is_none();
        if watches_queues {
            self.look_at_queues();
        }
        let next_tick = self.timeline.time().after(TICK_INTERVAL);
        self.next_look_at = self.look_at_sick_nodes(next_tick);
        if watches_queues || !self.cluster.rare_paths.is_off() {
            self.next_look_at = next_tick;
        }
        if self.profile.imitates_servers {
            self.announce_role_changes();
        }
    }

    /// Keeps the rare paths off during a long wait, and while the service is compared with that of a fresh cluster.
    fn pause_rare_paths_while_judging(&mut self) {
        let now = self.timeline.time();
        let paths = &mut self.cluster.rare_paths;
        let liveness = &mut self.timeline.observers.liveness;
        let has_long_wait = liveness.has_long_wait(now);
        if has_long_wait && std::mem::take(&mut paths.has_taken) {
            liveness.forgive_rare_paths(now);
        }
        paths.has_taken &= liveness.has_wait();
        paths.is_paused = has_long_wait || liveness.is_measuring_aftermath(now);
    }

    fn observed(&self) -> Observed {
        match &self.timeline.observers.failure {
            None => Observed::Held,
            Some((failure, _)) if failure.is_liveness_failure() => Observed::Stalled,
            Some(_) => Observed::Violated,
        }
    }

    /// Schedules the faults and the calm phase. Their times count from now.
    fn schedule_plan(&mut self) {
        let start = self.timeline.time();
        self.plan.starts_at = Some(start);
        self.limit_capacity();
        self.timeline.observers.measures.on_ready(start);
        self.plan.calm_at = start.after(self.plan.calm_at.since(TrueTime::ZERO));
        self.timeline.calm_at = self.plan.calm_at;
        for fault_index in self.view().order_of_faults() {
            let planned = &self.plan.faults[fault_index as usize];
            let begins_at = start.after(planned.fault.at.0);
            if planned.is_scripted {
                continue;
            }
            if self.view().awaits_first_start(&planned.fault) {
                self.begin_fault(fault_index);
            } else if begins_at < self.plan.calm_at {
                self.timeline.schedule(begins_at, ScheduledEvent::FaultBegins(fault_index));
            }
        }
        self.timeline.schedule(self.plan.calm_at, ScheduledEvent::Calm);
        if self.profile.waits_until_ready
            && self.clients.calls_made.is_empty()
            && self.system.recovers_fully(self.setup).is_some()
        {
            self.timeline.schedule(start.after(TICK_INTERVAL), ScheduledEvent::Tick);
        }
    }

    #[cold]
    fn tick(&mut self) {
        let now = self.timeline.time();
        self.timeline.observers.after_tick(&self.cluster, now);
        self.timeline.schedule(now.after(TICK_INTERVAL), ScheduledEvent::Tick);
    }

    #[cold]
    fn postpone(&mut self, event: ScheduledEvent) {
        let next = self.timeline.time().after(POLL_INTERVAL);
        self.timeline.schedule(next, event);
    }

    #[cold]
    fn needs_overtime(&mut self) -> bool {
        let now = self.timeline.time();
        let observers = &mut self.timeline.observers;
        observers.checks.iter().any(|check| check.needs_overtime(now))
            || observers.liveness.needs_time(View::new(&self.cluster, now))
    }

    /// Handles reached seams and power failures in the middle of a step. They concern the whole run, so the cluster
    /// only notes them while it handles an event.
    #[cold]
    fn handle_pending_faults(&mut self) {
        while let Some(reached) = self.cluster.next_reached_seam() {
            self.on_reached_seam(reached);
        }
        while let Some((fault_index, node)) = self.cluster.next_power_failure() {
            self.cut_node_power(fault_index, node);
        }
    }

    /// Returns an error if the monitor cancels the run.
    fn check_cancelled(&self) -> Result<(), Cancelled> {
        if self.monitor.is_cancelled() { Err(self.cancelled()) } else { Ok(()) }
    }

    fn cancelled(&self) -> Cancelled {
        let at = self.timeline.time();
        let events = self.timeline.observers.delivered_count();
        Cancelled { at, events }
    }

    /// Turns a panic into an observation if a machine or a script panicked. A panic in a check or in the workload is passed on,
    /// because the run then says nothing about the system.
    fn handle_panic(&mut self, panic: Box<dyn Any + Send>) -> Observed {
        let message = panics::panic_message_with_place(&*panic);
        if let Some(properties) = self.timeline.observers.running_properties() {
            resume_unwind(Box::new(AttributedPanic(format!(
                "the check of {properties} panicked: {message}"
            ))));
        }
        if self.is_workload_running {
            resume_unwind(Box::new(AttributedPanic(format!("the workload panicked: {message}"))));
        }
        if panic.is::<AttributedPanic>() {
            resume_unwind(panic);
        }
        let Some(process) = self.cluster.stepping_process() else {
            if self.script.is_none() {
                resume_unwind(panic);
            }
            self.timeline
                .observers
                .replace_failure(Failure::new(&SCRIPT, message), self.timeline.time());
            return Observed::Violated;
        };
        self.cluster.count_rare_paths_before_panic(process);
        let mut failure =
            Failure::caused_by(&PANIC, Cause::Panic { process: process.to_string(), message });
        let description = failure.what.clone();
        failure.nodes.insert(process.node);
        // This replaces a failure that a check found in the same step, because the run cannot continue after a panic.
        self.timeline.observers.failure = Some((failure, self.timeline.time()));
        Observed::Panicked(description)
    }

    /// Returns the reason for ending a run that spent its budget of events.
    fn describe_event_limit(&self) -> String {
        /// A call of a built-in system with a few nodes takes less than a third of this.
        const MIN_IDLE_EVENTS_PER_CALL: u64 = 200;
        let limit = self.setup.scenario.max_events;
        let now = self.timeline.time();
        let delivered = self.timeline.observers.delivered_count();
        let settings = self.system.description().beat_settings.join("` or `");
        let served = self.timeline.observers.liveness.served_count;
        let is_busy = limit / served.max(1) < MIN_IDLE_EVENTS_PER_CALL;
        let advice = if settings.is_empty() || is_busy {
            "raise `max_events`, or reduce the load".to_owned()
        } else {
            format!(
                "only {served} calls were served, so most events were idle beats; lengthen `{settings}`, or raise `max_events`"
            )
        };
        format!(
            "the budget of {limit} events was spent at {now}, {delivered} of them delivered: {advice}"
        )
    }

    /// Returns true if the calm phase has begun, and neither a check nor a promise needs more time.
    fn is_settled(&mut self) -> bool {
        let now = self.timeline.time();
        if self.calm_since.is_none_or(|since| since >= now) {
            return false;
        }
        let observers = &mut self.timeline.observers;
        if observers.claims_ended.is_some() {
            return true;
        }
        if !observers.checks.iter().all(|check| Check::settled(&**check)) {
            return false;
        }
        observers.liveness.may_end(View::new(&self.cluster, now))
    }

    /// Passes a due event to the part of the run that it concerns.
    fn handle_event(&mut self, event: ScheduledEvent) {
        match event {
            ScheduledEvent::Message(key) => self.cluster.receive(key, &mut self.timeline),
            ScheduledEvent::Action(key) => {
                if let Some(answer) = self.cluster.carry_out(key, &mut self.timeline) {
                    self.deliver_answer(&answer);
                }
            }
            ScheduledEvent::Timer(indices) => {
                let (process_index, timer_index) = indices.split();
                if self.timeline.take_timer_if_due(process_index, timer_index) {
                    let process = usize::from(process_index);
                    let timer = usize::from(timer_index);
                    self.cluster.fire(process, timer, &mut self.timeline);
                }
            }
            ScheduledEvent::Watchdog(watchdog) => {
                let (node, generation) = watchdog.split();
                let node = NodeId(u8::try_from(node).unwrap_or(u8::MAX));
                self.cluster.expire_watchdog(node, generation, &mut self.timeline);
            }
            ScheduledEvent::Wake { client } => {
                if self.timeline.take_client_alarm_if_due(client) {
                    self.wake(Client(client));
                }
            }
            ScheduledEvent::FaultBegins(fault_index) => self.begin_fault(fault_index),
            ScheduledEvent::FaultEnds(fault_index) => self.end_fault(fault_index),
            ScheduledEvent::ChangeRepeats(index) => self.repeat_change(index),
            ScheduledEvent::Calm => {
                self.begin_calm_phase();
                self.show_links();
                self.compare_with_fresh_cluster();
            }
            ScheduledEvent::End => self.postpone(event),
            ScheduledEvent::Reseed => self.reseed(),
            ScheduledEvent::AwaitPrograms => self.await_programs(),
            ScheduledEvent::Tick => self.tick(),
            ScheduledEvent::Deadline => {}
        }
    }

    fn wake(&mut self, client: Client) {
        if let Some(arrived_at) = self.clients.arrivals.as_mut().and_then(|it| it.begin(client)) {
            self.timeline.observers.measures.on_arrival(client, arrived_at);
        }
        match self.clients.fault_that_lets_read(client) {
            None => self.with_clients(|workload, context| workload.on_wake(client, context)),
            Some(fault_index) => {
                self.cluster.record_fault_effect(fault_index);
                self.with_clients(|workload, context| workload.on_wake_to_read(client, context));
            }
        }
    }

    /// Shows the links to the observers after a fault may have changed them. No event tells which links are cut.
    #[cold]
    fn show_links(&mut self) {
        let view = self.timeline.view(&self.cluster);
        if let Some(chronicle) = &mut self.timeline.observers.chronicle {
            chronicle.follow_links(view);
        }
    }

    /// Replaces the seed of all random generators. The planned faults stay, because they were chosen before the run.
    #[cold]
    fn reseed(&mut self) {
        self.seed = self.later_seed;
        self.clients.reseed(self.seed);
        self.timeline.reseed(self.seed);
    }

    /// Delivers an answer to its client. The observers see the answer before the client's next actions.
    fn deliver_answer(&mut self, answer: &ArrivedReply<S::Process>) {
        let ArrivedReply { client, id, reply } = answer;
        if client.is_of_script() && self.cluster.has_script {
            return self.deliver_to_script(answer);
        }
        let served = self
            .call_workload(|workload, context| workload.on_answer(*client, *id, reply, context));
        self.timeline.observers.answer = match (served, (S::CLASSIFIER.is_answer)(reply)) {
            (true, true) if self.clients.is_repeated_result => Answer::Repeats,
            (true, true) => Answer::Serves,
            (true, false) => Answer::Refuses,
            (false, _) => Answer::Postpones,
        };
        self.timeline.observers.liveness.result = self.clients.result;
        self.timeline.see_frequent(&self.cluster, &answer.to_event());
        self.carry_out_actions();
    }

    /// Such an answer is no service, because liveness is owed only to the workload.
    #[cold]
    fn deliver_to_script(&mut self, answer: &ArrivedReply<S::Process>) {
        if let Some(script) = &mut self.script {
            script.keep_reply(answer);
        }
        self.timeline.observers.answer = Answer::Postpones;
        self.timeline.see(&self.cluster, &answer.to_event());
    }

    /// Runs workload code and carries out the actions that it requests.
    fn with_clients(
        &mut self,
        callback: impl FnOnce(&mut dyn Workload<S::Process>, &mut ClientContext<'_, S::Process>),
    ) {
        self.call_workload(callback);
        self.carry_out_actions();
    }

    /// Runs workload code. Returns false if the workload reports that an answer did not serve its client.
    fn call_workload(
        &mut self,
        callback: impl FnOnce(&mut dyn Workload<S::Process>, &mut ClientContext<'_, S::Process>),
    ) -> bool {
        self.is_workload_running = true;
        let is_served = self.clients.handle(self.timeline.time(), callback);
        self.is_workload_running = false;
        is_served
    }

    /// Carries out the actions that the workload requested.
    fn carry_out_actions(&mut self) {
        for action in self.clients.actions.drain(..) {
            match action {
                ClientAction::Call { client, id, to, call } => {
                    self.cluster.send_call(client, id, to, call, &mut self.timeline);
                }
                ClientAction::Wake { client, after } => {
                    self.timeline.set_client_alarm(client, after)
                }
                ClientAction::Pause { client, usual } => {
                    let now = self.timeline.time();
                    let after = match &mut self.clients.arrivals {
                        Some(arrivals) => {
                            arrivals.assign(client, self.clients.is_served, usual, now)
                        }
                        None => usual,
                    };
                    self.timeline.set_client_alarm(client, after);
                }
                ClientAction::WaitsLonger { time } => {
                    let now = self.timeline.time();
                    self.timeline.observers.liveness.on_delay(now, time);
                }
            }
        }
    }
}
