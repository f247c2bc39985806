//! Judges whether a cluster is alive.
//!
//! **A promise is broken if progress is demanded, and none comes within its limit, while enough nodes stay healthy.** The calm
//! phase is one way to get such nodes, and a time in which the faults leave them alone is another. Checks declare a [`Promise`]
//! and report its demands. The promise of `System::service` needs no check, because the simulator sees all calls and answers.
//! A wait that outlasts its limit and does not fail the run is named in the result. Its excuse is a proof or a doubt.
//!
//! | module | content |
//! | --- | --- |
//! | `health` | whether enough nodes are healthy, and when that last changed |
//! | `disturbances`, `slow_faults`, `healthy_core` | the present faults, and the search for enough nodes beside them |
//! | `stopwatch`, `excuse` | the wait for the progress of one promise, and the reasons why it may be long |
//! | `promises`, `calls` | the promises of checks, and that of `System::service` |
//! | `each_client` | the promise to leave no client stuck |
//! | `unserved`, `updates`, `aftermath` | other questions that read the same health: `expect.unserved`, whether the faults had updates to destroy, and the service long after them |

mod aftermath;
mod calls;
mod disturbances;
mod each_client;
mod excuse;
mod health;
mod healthy_core;
mod promises;
mod slow_faults;
mod stopwatch;
mod unserved;
mod updates;

pub(crate) use aftermath::Measurement;
pub(crate) use disturbances::InjectedFault;
pub(crate) use each_client::EachClientServed;
pub(crate) use healthy_core::RequiredNodes;
pub(crate) use slow_faults::UnderSlowness;

use crate::check::promise::Promise;
use crate::check::{ExcusedWait, Failure, Property, PropertyCounts, View};
use crate::cluster::clock::TrueTime;
use crate::cluster::event::Event;
use crate::scenario::{ChaosKind, Ratio};
use crate::system::workload::ResultKind;
use crate::system::{FullRecovery, TrueDelays};
use aftermath::Aftermath;
use disturbances::Disturbances;
use excuse::Excuse;
use health::{Change, Health, RequiredNodesOf};
use interregnum_core::{Machine, NodeSet, Span};
use slow_faults::{ServiceUnder, SlowFaults};
use stopwatch::Stopwatch;
use unserved::Unserved;
use updates::Updates;

/// A function that returns the time that the system may lose because its timeouts have grown.
type AllowanceOf<'r, M> = Box<dyn Fn(View<'_, M>, &TrueDelays) -> Span + Send + 'r>;

/// A function that returns the sets of nodes with equal settings.
type EqualSettingsOf<'r, M> = Box<dyn Fn(View<'_, M>) -> Vec<NodeSet> + Send + 'r>;

/// All that the judge must know of a system and its scenario.
pub(crate) struct ServiceGuarantee<'r, M: Machine> {
    /// The property of `System::service`.
    pub(crate) property: Option<&'static Property>,
    /// The longest time until a client is served, after the start and after each change.
    pub(crate) bound: Span,
    /// The same after the faults, for which a check may allow more time.
    pub(crate) calm_bound: Span,
    pub(crate) under_slowness: ServiceUnder<'r>,
    pub(crate) allowance: AllowanceOf<'r, M>,
    pub(crate) equal_settings: EqualSettingsOf<'r, M>,
    pub(crate) full_recovery: Option<FullRecovery>,
    /// The time for which the run goes on once all is well, so that a relapse shows.
    pub(crate) relapse_watch: Option<Span>,
    /// The share of messages that the network loses without any fault.
    pub(crate) network_loss: Ratio,
    /// Returns false for a call that begins no wait.
    pub(crate) awaits_service: fn(&M::Call, View<'_, M>) -> bool,
    pub(crate) has_local_clients: bool,
}

impl<M: Machine> ServiceGuarantee<'_, M> {
    /// Guarantees nothing, for a run without times.
    pub(crate) fn none() -> Self {
        Self {
            property: None,
            bound: Span::ZERO,
            calm_bound: Span::ZERO,
            under_slowness: Box::new(|_| UnderSlowness::default()),
            allowance: Box::new(|_, _| Span::ZERO),
            equal_settings: Box::new(|_| Vec::new()),
            full_recovery: None,
            relapse_watch: None,
            network_loss: Ratio::default(),
            awaits_service: |_, _| true,
            has_local_clients: false,
        }
    }
}

/// The judge of all promises of a run.
pub(crate) struct Liveness<'r, M: Machine> {
    pub(crate) guarantee: ServiceGuarantee<'r, M>,
    health: Health<'r, M>,
    slow_faults: SlowFaults,
    /// The allowance for grown timeouts. It is fixed at the first demand after a change, so that timeouts that grow without end
    /// cannot raise their own limit.
    allowance: Option<Span>,
    /// The stopwatch for the property of the guarantee.
    service: Stopwatch,
    promises: Vec<(Promise, Stopwatch)>,
    pub(crate) counts: Vec<PropertyCounts>,
    /// The first wait with each excuse.
    excused: Vec<ExcusedWait>,
    /// The last time at which a wait can begin that the end of the run waits for.
    waits_until: Option<TrueTime>,
    /// The first promise that was broken in the calm phase. Its failure waits for the end of the run, because a wrong result that
    /// the checks may still find is worse.
    broken: Option<(Promise, Failure)>,
    /// True while a script drives the run. It may hold messages back, which no event shows.
    is_scripted: bool,
    /// True while the checks finish.
    is_finishing: bool,
    /// False once that has happened, or the system claims nothing any more.
    is_judging: bool,
    /// The kind of the result in the present answer, if the workload has reported one.
    pub(crate) result: Option<ResultKind>,
    served_at: Option<TrueTime>,
    /// The number of answers that served their clients.
    pub(crate) served_count: u64,
    /// The number of such answers before the calm phase, if the system recovers fully and its network loses messages.
    pub(crate) served_under_loss: u64,
    unserved: Unserved,
    updates: Updates,
    /// `None` unless the system recovers fully.
    aftermath: Option<Aftermath>,
}

impl<'r, M: Machine> Liveness<'r, M> {
    pub(crate) fn new(
        guarantee: ServiceGuarantee<'r, M>,
        required_nodes: Option<RequiredNodesOf<'r, M>>,
    ) -> Self {
        let faults = Disturbances::new(guarantee.full_recovery.is_some(), guarantee.network_loss);
        Self {
            health: Health::new(required_nodes, faults),
            slow_faults: SlowFaults::default(),
            allowance: None,
            service: Stopwatch::new(TrueTime::ZERO),
            promises: Vec::new(),
            counts: Vec::new(),
            excused: Vec::new(),
            waits_until: None,
            broken: None,
            is_scripted: false,
            is_finishing: false,
            is_judging: true,
            result: None,
            served_at: None,
            served_count: 0,
            served_under_loss: 0,
            unserved: Unserved::new(guarantee.bound),
            updates: Updates::default(),
            aftermath: guarantee.full_recovery.map(|recovery| Aftermath::new(recovery.within)),
            guarantee,
        }
    }

    /// Takes the present members, and the wanted ones of each change that is not complete.
    pub(crate) fn set_members(&mut self, sets: Vec<NodeSet>) {
        self.health.member_sets = sets;
    }

    /// Suspends all limits.
    pub(crate) const fn begin_script(&mut self) {
        self.is_scripted = true;
    }

    /// Lets all limits begin anew.
    pub(crate) fn end_script(&mut self, now: TrueTime) {
        self.is_scripted = false;
        if let Some(aftermath) = &mut self.aftermath {
            aftermath.on_delay(now);
        }
        let change = self.health.change_everywhere(now, Excuse::Script);
        self.apply(&change, now);
    }

    /// Records a fault just before the event of its beginning.
    pub(crate) fn add_fault(&mut self, fault: &InjectedFault<'_>, now: TrueTime) {
        self.measure_updates(now);
        self.slow_faults.on_begin(fault);
        self.health.faults.add_fault(fault, now);
    }

    /// Handles an event that may change nodes, links, clocks or disks.
    pub(crate) fn on_event(&mut self, now: TrueTime, event: &Event<'_, M>) {
        match *event {
            Event::Probe { .. } => return,
            // A fault during the start can prevent the first answer.
            Event::FaultBegan { kind, .. } => {
                let silences_clients = kind == ChaosKind::ReadsOnly.label();
                let kind = ChaosKind::GENERAL.iter().find(|known| known.field() == kind);
                let cuts =
                    kind.is_some_and(|kind| kind.allows_service() && kind.disconnects_nodes());
                if silences_clients || cuts {
                    self.unserved.end_start(now);
                }
            }
            Event::FaultEnded { index, .. } => {
                self.measure_updates(now);
                self.slow_faults.on_end(Some(index));
                let faults = &self.health.faults;
                if faults.lengthens_limits(index)
                    || faults.makes_sick(index) && self.time_of_sick_nodes() > Span::ZERO
                {
                    self.doubt_overdue_waits();
                }
            }
            Event::Calm { .. } => self.on_calm(now),
            _ => {}
        }
        let change = self.health.on_event(now, event);
        if let Some(aftermath) = &mut self.aftermath
            && (change.is_some() || matches!(event, Event::Calm { .. }))
        {
            aftermath.on_event(now, event, self.health.is_quiet());
        }
        if let Some(change) = change {
            self.apply(&change, now);
        }
    }

    fn on_calm(&mut self, now: TrueTime) {
        self.slow_faults.on_end(None);
        self.measure_updates(now);
        self.updates.on_calm(now);
        if self.guarantee.network_loss.as_ppm() > 0 && self.aftermath.is_some() {
            self.served_under_loss = self.served_count;
        }
        self.unserved.forget_start();
        self.end_unserved(now);
        self.doubt_overdue_waits();
        self.service.on_calm(now);
        for (_, stopwatch) in &mut self.promises {
            stopwatch.on_calm(now);
        }
    }

    fn doubt_overdue_waits(&mut self) {
        let ruling = self.service.doubt_if_overdue();
        if let Some(property) = self.guarantee.property {
            self.note_excuse(property, Promise::CLIENTS_WAITED, ruling);
        }
        for index in 0..self.promises.len() {
            let (promise, stopwatch) = &mut self.promises[index];
            let ruling = stopwatch.doubt_if_overdue();
            let promise = promise.clone();
            self.note_excuse(promise.property, &promise.wait, ruling);
        }
    }

    fn apply(&mut self, change: &Change, now: TrueTime) {
        if self.service.on_change(change, now) {
            self.allowance = None;
        }
        for (_, stopwatch) in &mut self.promises {
            stopwatch.on_change(change, now);
        }
    }

    /// Handles a message, call or disk request that the network loses without any fault.
    pub(crate) fn on_random_loss(&mut self, now: TrueTime) {
        if self.health.faults.recovers_fully {
            self.health.mark_change(now);
        } else {
            let change = self.health.change_everywhere(now, Excuse::RandomFault);
            self.apply(&change, now);
        }
    }

    /// Records that a fault delays one message or disk operation by this time. Its late arrival is a part of that fault.
    pub(crate) fn add_true_delay(&mut self, now: TrueTime, delay: Span) {
        self.health.faults.add_delay(delay);
        self.health.add_delay(now.after(delay));
    }

    /// Handles a delay that holds up a disk, a link or a client. The limit under slowness allows for it, but the normal limit
    /// does not.
    pub(crate) fn on_delay(&mut self, now: TrueTime, delay: Span) {
        let until = now.after(delay);
        self.health.add_delay(until);
        if let Some(aftermath) = &mut self.aftermath {
            aftermath.on_delay(until);
        }
        if self.slow_faults.is_empty() && self.health.calm.is_none() {
            let change = self.health.change_everywhere(until, Excuse::Slowness);
            self.apply(&change, now);
        }
    }

    /// Records that nodes or links have a limited capacity until the calm phase, so that checks cannot rely on the usual delays.
    pub(crate) fn expect_queues(&mut self) {
        self.health.faults.expect_queues();
    }

    /// Lets all limits begin anew, because a message has waited in a queue for longer than they assume.
    pub(crate) fn on_queueing(&mut self, now: TrueTime, wait: Span) {
        self.health.faults.add_delay(wait);
        let change = self.health.change_everywhere(now, Excuse::Queues);
        self.apply(&change, now);
    }

    /// Returns true if the cluster has lost data or changed its members, so that no run without faults is its equal.
    pub(crate) fn is_altered(&self) -> bool {
        self.aftermath.as_ref().is_some_and(|aftermath| aftermath.is_altered)
    }

    pub(crate) fn has_wait(&self) -> bool {
        self.service.is_running() || self.promises.iter().any(|(_, watch)| watch.is_running())
    }

    /// Returns true if some progress has been due for this time.
    pub(crate) fn has_waited(&self, time: Span, now: TrueTime) -> bool {
        let mut all = self.promises.iter().map(|(_, watch)| watch).chain([&self.service]);
        all.any(|watch| watch.waited(now) >= Some(time))
    }

    /// Returns true if some wait has used half of its limit.
    pub(crate) fn has_long_wait(&self, now: TrueTime) -> bool {
        self.service.is_long(self.guarantee.bound, now)
            || self.promises.iter().any(|(promise, watch)| watch.is_long(promise.limit, now))
    }

    /// Returns true if the service is measured for the comparison with a fresh cluster, or soon will be.
    pub(crate) fn is_measuring_aftermath(&self, now: TrueTime) -> bool {
        self.aftermath.as_ref().is_some_and(|aftermath| aftermath.is_due(now))
    }

    /// Lets all limits begin anew, because rare paths may have caused the waits so far.
    pub(crate) fn forgive_rare_paths(&mut self, now: TrueTime) {
        let change = self.health.change_everywhere(now, Excuse::RarePath);
        self.apply(&change, now);
    }

    /// Returns the time that the system may lose from now on, because its timeouts have grown.
    pub(crate) fn present_allowance(&self, view: View<'_, M>) -> Span {
        (self.guarantee.allowance)(view, &self.health.faults.true_delays(view.now()))
    }

    /// Returns true if no fault acts at random or slows anything down, and the network loses few messages.
    #[inline]
    pub(crate) const fn is_steady(&self) -> bool {
        self.health.faults.is_steady
    }

    /// Returns true if enough nodes can serve under constant faults, and nothing has changed for `quiet_time`. By default, that
    /// is the bound of the guarantee.
    pub(crate) fn is_stable(&mut self, view: View<'_, M>, quiet_time: Span) -> bool {
        view.now().since(self.health.changed_at) > quiet_time
            && self.is_before_calm()
            && self.slow_faults.is_empty()
            && self.health.faults.are_constant()
            && self.can_serve(view)
    }

    /// Returns true in the time of the planned faults, unless nothing is judged any more.
    const fn is_before_calm(&self) -> bool {
        self.is_judging && !self.is_scripted && self.health.calm.is_none()
    }

    #[inline]
    pub(crate) fn can_serve(&mut self, view: View<'_, M>) -> bool {
        let can_serve = self.health.can_serve(view);
        if !can_serve {
            self.unserved.end_wait(self.health.quorum_changed_at);
            if let Some(aftermath) = &mut self.aftermath {
                aftermath.on_too_few_nodes();
            }
        }
        can_serve
    }
}
