//! Applies a choice to the cluster.

use super::bounds::Budget;
use super::choices::{affected_node, change_outcomes};
use super::workspace::ClusterWorkspace;
use super::{ClusterModel, ClusterState};
use crate::check;
use crate::cluster::event::{Client, CrashCause, Event};
use crate::cluster::{
    DiskRequest, Interruption, PlannedInterruption, PowerLossOutcome, SEARCH_FAULT, Scheduler as _,
    call_id,
};
use crate::run::panics::panic_message;
use crate::scenario::search::{SearchEvent, SearchStep};
use crate::system::ExplorableSystem;
use interregnum_core::{Explorable, LocalTime, NodeId};
use std::panic::{AssertUnwindSafe, catch_unwind};

/// A failure in a search.
#[derive(Debug)]
pub enum SearchFailure {
    /// A property was violated.
    Violated(Box<check::FailureDetails>),
    /// A machine or a check panicked, with this message.
    Panicked(String),
    /// A check could not decide this property within its limit on work.
    Unknown(String),
    /// The machine cannot be searched, for this reason.
    Unfit(String),
}

/// Calls code of machines and checks, and catches panics.
///
/// # Errors
/// Returns the message of the panic.
pub(super) fn catch_panic<T>(function: impl FnOnce() -> T) -> Result<T, SearchFailure> {
    catch_unwind(AssertUnwindSafe(function))
        .map_err(|panic| SearchFailure::Panicked(panic_message(&*panic).to_owned()))
}

impl<M: Explorable> ClusterWorkspace<'_, M> {
    /// Applies the choice to the cluster. Returns the disk requests of the node that were in progress before the step
    /// and still are. Returns `None` if the choice is not possible in this state, for example because its budget is
    /// used up. At the end, `answer_and_restart` starts a process that must restart, so [`SearchEvent::Start`] needs
    /// nothing else.
    pub(super) fn apply_choice<S: ExplorableSystem<Process = M>>(
        &mut self,
        model: &ClusterModel<'_, S>,
        state: &ClusterState<M>,
        choice: SearchStep,
    ) -> Option<Vec<DiskRequest<M>>> {
        let node_index = affected_node(choice.what, state)?;
        let node_state = &state.nodes[node_index];
        self.prepare_interruption(node_index, choice)?;
        let mut disk_requests = node_state.disk_requests.clone();
        match choice.what {
            SearchEvent::Deliver(index) => self.deliver(state, index)?,
            SearchEvent::Duplicate(index) => {
                self.spend(Budget::Duplicates, 1)?;
                self.deliver(state, index)?;
            }
            SearchEvent::Drop(_) => self.spend(Budget::Drops, 1)?,
            SearchEvent::Complete(event) => {
                let disk_request = take_nth(&mut disk_requests, event.nth)?;
                let (cluster, mut scheduler) = self.scheduler();
                cluster.complete(node_index, disk_request, &mut scheduler);
            }
            SearchEvent::FailSync(changes) => {
                let disk_request = take_nth(&mut disk_requests, changes.nth)?;
                self.fail_sync(node_index, disk_request, changes.fates)?;
            }
            SearchEvent::Fire(event) => {
                self.spend(Budget::Timers, 1)?;
                let timer = usize::from(event.nth);
                node_state.timers.get(timer)?;
                let (cluster, mut scheduler) = self.scheduler();
                cluster.fire(node_index, timer, &mut scheduler);
            }
            SearchEvent::Crash(_) => {
                node_state.machine.as_ref()?;
                self.spend(Budget::Crashes, 1)?;
                let (cluster, mut scheduler) = self.scheduler();
                cluster.crash(node_index, CrashCause::Crash, &mut scheduler);
            }
            SearchEvent::LosePower(changes) => {
                disk_requests.clear();
                self.lose_power(node_index, changes.fates)?;
            }
            SearchEvent::Start(_) => {}
            SearchEvent::Resume(_) => {
                let (cluster, mut scheduler) = self.scheduler();
                cluster.resume(node_index, SEARCH_FAULT, &mut scheduler);
            }
            // These choices affect no single node and are handled elsewhere.
            SearchEvent::Pass(_) | SearchEvent::Part(_) | SearchEvent::Heal => return None,
            SearchEvent::Ask(call) => {
                let client = usize::from(call.client);
                let next_call = usize::from(state.clients.get(client)?.calls_made);
                self.make_call(node_index, client, model.script.get(client)?.get(next_call)?)?;
            }
        }
        self.answer_and_restart(node_index, choice, &mut disk_requests)?;
        Some(disk_requests)
    }

    fn fail_sync(
        &mut self,
        node_index: usize,
        disk_request: DiskRequest<M>,
        fates: u32,
    ) -> Option<()> {
        self.spend(Budget::DiskErrors, 1)?;
        self.effects.failing_sync = Some(fates.into());
        let (cluster, mut scheduler) = self.scheduler();
        cluster.complete(node_index, disk_request, &mut scheduler);
        self.effects.failing_sync = None;
        Some(())
    }

    /// Prepares a crash or a pause within the step, if the choice has one.
    fn prepare_interruption(&mut self, node_index: usize, choice: SearchStep) -> Option<()> {
        let (after_effects, kind, budget) = match (choice.crash_after, choice.pause_after) {
            (Some(after), _) => (after, Interruption::Crash, Budget::Crashes),
            (_, Some(after)) => (after, Interruption::Pause, Budget::Pauses),
            _ => return Some(()),
        };
        self.spend(budget, 1)?;
        let interruption = PlannedInterruption {
            after_effects: after_effects.into(),
            kind,
            fault: SEARCH_FAULT,
            at_once: false,
        };
        self.cluster.plan_interruption(node_index, interruption);
        Some(())
    }

    fn deliver(&mut self, state: &ClusterState<M>, index: u16) -> Option<()> {
        let message = state.messages.get(usize::from(index))?;
        let (cluster, mut scheduler) = self.scheduler();
        cluster.deliver_message(message.sent.clone(), &mut scheduler);
        Some(())
    }

    fn make_call(&mut self, node_index: usize, client: usize, call: &M::Call) -> Option<()> {
        let progress = self.next.clients.get_mut(client)?;
        progress.calls_made += 1;
        progress.is_waiting = true;
        let client = Client(u32::try_from(client).ok()?);
        let id = call_id(client, progress.calls_made.into());
        let (cluster, mut scheduler) = self.scheduler();
        let to = cluster.process_at(node_index).id;
        let asked = Event::Asked { client, id, to, call };
        scheduler.see(cluster, &asked);
        cluster.deliver_call(node_index, id, call.clone(), &mut scheduler);
        Some(())
    }

    fn lose_power(&mut self, node_index: usize, fates: u32) -> Option<()> {
        // A number of 32 bits has at most 21 digits to the base of three, and the last of them is never 2 (torn).
        let torn_count = change_outcomes(fates).take(20).filter(|outcome| *outcome == 2).count();
        self.spend(Budget::PowerLosses, 1)?;
        self.spend(Budget::TornWrites, torn_count)?;
        let (cluster, mut scheduler) = self.scheduler();
        cluster.crash(node_index, CrashCause::Power, &mut scheduler);
        let mut outcomes = change_outcomes(fates).map(|outcome| match outcome {
            0 => PowerLossOutcome::Lost,
            1 => PowerLossOutcome::Kept,
            _ => PowerLossOutcome::Torn,
        });
        let id = NodeId(u8::try_from(node_index).ok()?);
        let next_outcome = &mut || outcomes.next().unwrap_or(PowerLossOutcome::Lost);
        let may_tear = &|_, _, _| true;
        cluster.lose_power(id, SEARCH_FAULT, LocalTime(0), next_outcome, may_tear, &mut scheduler);
        Some(())
    }

    /// Completes a step: answers reach clients, and a crashed process restarts. A process that stopped by itself stays
    /// down.
    fn answer_and_restart(
        &mut self,
        node_index: usize,
        choice: SearchStep,
        disk_requests: &mut Vec<DiskRequest<M>>,
    ) -> Option<()> {
        self.deliver_answers();
        let is_down = !self.cluster.process_at(node_index).is_up;
        if choice.crash_after.is_some() && !is_down {
            // The step had fewer effects, so the crash did not happen.
            return None;
        }
        if choice.pause_after.is_some() && !self.cluster.process_at(node_index).is_paused() {
            return None;
        }
        if is_down {
            *disk_requests = disk_requests.drain(..).map(DiskRequest::without_receiver).collect();
        }
        let must_restart = matches!(
            choice.what,
            SearchEvent::Crash(_) | SearchEvent::LosePower(_) | SearchEvent::Start(_)
        );
        if must_restart || choice.crash_after.is_some() {
            let (cluster, mut scheduler) = self.scheduler();
            cluster.release(node_index, SEARCH_FAULT, &mut scheduler);
            cluster.start(node_index, &mut scheduler);
        }
        Some(())
    }

    /// Delivers the answers to clients. Everything else in progress stays there.
    fn deliver_answers(&mut self) {
        let pending_actions = std::mem::take(&mut self.effects.pending_actions);
        for action in pending_actions {
            if !self.cluster.is_answer(action) {
                self.effects.pending_actions.push(action);
                continue;
            }
            let (cluster, mut scheduler) = self.scheduler();
            let answer = cluster.carry_out(action, &mut scheduler);
            let Some(answer) = answer else { continue };
            scheduler.see(cluster, &answer.to_event());
            self.effects.has_refused_call |= (self.is_refusal)(&answer.reply);
            if let Some(client) = self.next.clients.get_mut(answer.client.0 as usize) {
                client.is_waiting = false;
            }
        }
    }
}

/// Removes the request with this number from the list and returns it.
fn take_nth<M: interregnum_core::Machine>(
    disk_requests: &mut Vec<DiskRequest<M>>,
    nth: u8,
) -> Option<DiskRequest<M>> {
    let nth = usize::from(nth);
    (nth < disk_requests.len()).then(|| disk_requests.remove(nth))
}
