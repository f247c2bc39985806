//! Lets a script drive the beginning of a run.
//!
//! The script is a closure inside the run, and calls the loop of events for one event at a time. So the checks see all that it
//! causes, and a seed repeats it. The planned faults count their times from its end, as they wait for real programs.

use super::Run;
use super::calm_phase::list_in_words;
use super::faults::FaultState;
use super::monitor::Cancelled;
use super::panics::refuse_run;
use super::timeline::{OrderedLinks, ScheduledEvent};
use crate::check::View;
use crate::cluster::clock::TrueTime;
use crate::cluster::event::Client;
use crate::cluster::property_time::PropertyTime;
use crate::cluster::{ArrivedReply, Miss, Sent, call_id};
use crate::outcome::Observed;
use crate::plan::PlannedFault;
use crate::record::chronicle::{Clause, Entry};
use crate::run::view::RunView;
use crate::scenario::{ChaosKind, Fault, ScenarioChecker, SystemNames};
use crate::system::System;
use crate::system::script::{BegunFault, Hold, MessageTest, Script, Stage};
use interregnum_core::{CallId, Machine, NodeId, NodeSet, ProcessId, Span};
use std::collections::VecDeque;
use std::ops::ControlFlow;
use std::panic::{AssertUnwindSafe, catch_unwind, resume_unwind};

/// The state of a script while it drives its run.
pub(super) struct Playing<M: Machine> {
    name: &'static str,
    /// The test of each hold. `None` once it has ended.
    holds: Vec<Option<MessageTest<M::Message>>>,
    /// The keys of the held messages, in the order of their arrival.
    held: Vec<u32>,
    /// The keys of the messages that were held when a hold ended. They arrive again before any other event.
    arriving: VecDeque<u32>,
    /// The first reply to each call.
    replies: Vec<Option<M::Reply>>,
    fault_count: u32,
    /// The time of the latest [`ScheduledEvent::Deadline`].
    deadline: Option<TrueTime>,
    have_clients_begun: bool,
}

impl<M: Machine> Playing<M> {
    pub(super) fn keep_reply(&mut self, answer: &ArrivedReply<M>) {
        if let Some(reply) =
            answer.client.number_in_script().and_then(|it| self.replies.get_mut(it))
        {
            reply.get_or_insert_with(|| answer.reply.clone());
        }
    }
}

/// Unwinds a script whose run is over. With a `Result` instead, a script that ignores it could wait for ever.
struct RunEnded(Result<Observed, Cancelled>);

impl<S: System> Run<'_, S> {
    /// Starts the cluster, plays the script, and schedules the plan. Breaks with the result of a run that ends before that.
    #[cold]
    pub(super) fn play(
        &mut self,
        script: &Script<S::Process>,
    ) -> ControlFlow<Result<Observed, Cancelled>> {
        self.script = Some(Playing {
            name: script.name,
            holds: Vec::new(),
            held: Vec::new(),
            arriving: VecDeque::new(),
            replies: Vec::new(),
            fault_count: 0,
            deadline: None,
            have_clients_begun: false,
        });
        self.timeline.calm_at = TrueTime::NEVER;
        self.timeline.observers.liveness.begin_script();
        self.cluster.start_cluster(&mut self.timeline);
        let played = catch_unwind(AssertUnwindSafe(|| {
            self.stop_if_failed();
            if let Err(reason) = (script.play)(self) {
                self.give_up(&reason);
            }
            self.wind_up();
        }));
        if let Err(panic) = played {
            return match panic.downcast::<RunEnded>() {
                Ok(ended) => ControlFlow::Break(ended.0),
                Err(panic) => resume_unwind(panic),
            };
        }
        self.timeline.observers.liveness.end_script(self.timeline.time());
        self.outlast_scripted_faults();
        self.schedule_plan();
        self.start_clients();
        self.script = None;
        ControlFlow::Continue(())
    }

    /// Releases all messages, and waits for a whole millisecond, because the outcome has the start of the faults in that unit.
    fn wind_up(&mut self) {
        for number in 0..self.playing().holds.len() {
            self.release(Hold(number));
        }
        let end = TrueTime(self.timeline.time().0.next_multiple_of(Span::millis(1).as_nanos()));
        while self.advance(end) {}
    }

    /// Postpones the calm phase until the script's faults are over, and no longer block an ordered link.
    fn outlast_scripted_faults(&mut self) {
        let ends = self.fault_states.iter().filter_map(|state| state.ends_at);
        let last_arrival =
            self.timeline.ordered_links.as_ref().and_then(OrderedLinks::last_arrival);
        let end = ends.chain(last_arrival).max().unwrap_or_default();
        let length = end.since(self.timeline.time());
        self.plan.calm_at = self.plan.calm_at.max(TrueTime::ZERO.after(length));
    }

    const fn playing(&self) -> &Playing<S::Process> {
        self.script.as_ref().expect("only a script has the stage")
    }

    const fn playing_mut(&mut self) -> &mut Playing<S::Process> {
        self.script.as_mut().expect("only a script has the stage")
    }

    fn give_up(&mut self, reason: &str) -> ! {
        // A violation may be the reason why the script has waited in vain.
        let now = self.timeline.time();
        self.timeline.observers.judge_so_far(&self.cluster, now);
        self.stop_if_failed();
        self.has_script_given_up = true;
        let reason = format!("the script `{}` gave up: {reason}", self.playing().name);
        end_run(Ok(Observed::Inconclusive(reason)))
    }

    fn stop_if_failed(&self) {
        if self.timeline.observers.failure.is_some() {
            end_run(Ok(self.observed()));
        }
    }

    /// Returns true if a hold applies to this message, or if the message must not overtake one that is held.
    fn must_wait(&self, key: u32) -> bool {
        let Playing { holds, held, .. } = self.playing();
        let ends_of = |key| self.cluster.message_in_flight(key).map(|sent| (sent.from, sent.to));
        let is_behind = || held.iter().any(|earlier| ends_of(*earlier) == ends_of(key));
        (0..holds.len()).any(|number| self.is_of_hold(key, &Hold(number)))
            || self.timeline.ordered_links.is_some() && is_behind()
    }

    /// Lets all held messages arrive again. Those of other holds then wait again.
    fn end_hold(&mut self, hold: &Hold) {
        let Playing { holds, held, arriving, .. } = self.playing_mut();
        holds[hold.0] = None;
        for key in held.drain(..).rev() {
            arriving.push_front(key);
        }
    }

    /// Adds the end of a hold to the story of the run, because no event shows why its messages are late or lost.
    fn tell_fate(&mut self, hold: &Hold, verb: &str) {
        let held = self.held(hold);
        let senders: NodeSet = held.iter().map(|sent| sent.from.node).collect();
        let receivers: NodeSet = held.iter().map(|sent| sent.to.node).collect();
        let count = match held.len() {
            0 => return,
            1 => "1 held message".to_owned(),
            count => format!("{count} held messages"),
        };
        let now = self.timeline.time();
        if let Some(chronicle) = &mut self.timeline.observers.chronicle {
            let [senders, receivers] = [senders, receivers].map(|it| list_in_words(it, "and"));
            let words = format!("the script {verb} {count} from {senders} to {receivers}");
            chronicle.add(now, Entry::Told(Clause { words, line: None }));
        }
    }

    fn is_of_hold(&self, key: u32, hold: &Hold) -> bool {
        let _clocks = PropertyTime::begin(NodeId(0), Stage::view(self));
        match (self.playing().holds.get(hold.0), self.cluster.message_in_flight(key)) {
            (Some(Some(test)), Some(sent)) => test(sent),
            _ => false,
        }
    }
}

fn end_run(result: Result<Observed, Cancelled>) -> ! {
    resume_unwind(Box::new(RunEnded(result)))
}

impl<S: System> Stage<S::Process> for Run<'_, S> {
    fn view(&self) -> View<'_, S::Process> {
        self.timeline.view(&self.cluster)
    }

    fn advance(&mut self, deadline: TrueTime) -> bool {
        if self.playing_mut().deadline.replace(deadline) != Some(deadline) {
            self.timeline.schedule(deadline, ScheduledEvent::Deadline);
        }
        let released = self.playing_mut().arriving.pop_front().map(ScheduledEvent::Message);
        match released.or_else(|| self.timeline.next_event()) {
            // A wait that has ended early leaves its deadline in the queue.
            Some(ScheduledEvent::Deadline) if self.timeline.time() < deadline => {}
            Some(ScheduledEvent::Deadline) | None => {
                self.playing_mut().deadline = None;
                return false;
            }
            Some(ScheduledEvent::Message(key)) if self.must_wait(key) => {
                self.playing_mut().held.push(key)
            }
            Some(event) => match self.handle_events(event) {
                Ok(None) => self.stop_if_failed(),
                Ok(Some(limit)) => end_run(Ok(Observed::Inconclusive(limit))),
                Err(cancelled) => end_run(Err(cancelled)),
            },
        }
        true
    }

    fn hold(&mut self, test: MessageTest<<S::Process as Machine>::Message>) -> Hold {
        let holds = &mut self.playing_mut().holds;
        holds.push(Some(test));
        Hold(holds.len() - 1)
    }

    fn held(&self, hold: &Hold) -> Vec<Sent<'_, <S::Process as Machine>::Message>> {
        let Playing { held, arriving, .. } = self.playing();
        let keys = held.iter().chain(arriving).filter(|key| self.is_of_hold(**key, hold));
        keys.filter_map(|key| self.cluster.message_in_flight(*key)).collect()
    }

    fn release(&mut self, hold: Hold) {
        self.tell_fate(&hold, "releases");
        self.end_hold(&hold);
    }

    fn discard(&mut self, hold: Hold) {
        self.tell_fate(&hold, "drops");
        let Playing { held, arriving, .. } = self.playing_mut();
        held.extend(arriving.drain(..));
        for key in std::mem::take(held) {
            if self.is_of_hold(key, &hold) {
                self.cluster.lose_message(key, &mut self.timeline);
            } else {
                self.playing_mut().held.push(key);
            }
        }
        self.end_hold(&hold);
        self.stop_if_failed();
    }

    fn begin(&mut self, fault: Fault) -> BegunFault {
        let label = fault.label();
        if let Some(mistake) = Run::view(self).mistake_in_scripted(&fault) {
            let name = self.playing().name;
            refuse_run(format!("the script `{name}` cannot begin its fault `{label}`: {mistake}"));
        }
        let index = Run::view(self).next_fault_index();
        self.playing_mut().fault_count += 1;
        self.plan.faults.push(PlannedFault::by_script(fault, self.playing().fault_count));
        self.fault_states.push(FaultState::default());
        self.cluster.add_fault();
        self.begin_fault(index);
        self.handle_pending_faults();
        self.stop_if_failed();
        if self.fault_states[index as usize].has_no_target {
            self.give_up(&format!("no node matched the target of its fault `{label}`"));
        }
        if self.cluster.fault_effects()[index as usize].miss == Some(Miss::Needed) {
            self.give_up(&format!("too few other nodes were ready for its fault `{label}`"));
        }
        BegunFault(index)
    }

    fn end(&mut self, BegunFault(index): BegunFault) {
        let state = &mut self.fault_states[index as usize];
        if state.is_active {
            state.ends_at = Some(self.timeline.time());
        }
        self.end_fault(index);
        self.handle_pending_faults();
        self.stop_if_failed();
    }

    fn call(&mut self, to: ProcessId, call: <S::Process as Machine>::Call) -> CallId {
        let replies = &mut self.playing_mut().replies;
        // Checks take a client's next call for the end of its earlier ones.
        let Some(client) = { Client::OF_SCRIPT }.nth(replies.len()).map(Client) else {
            refuse_run(format!("a script can make at most {} calls", Client::OF_SCRIPT.len()));
        };
        replies.push(None);
        let id = call_id(client, 1);
        self.cluster.send_call(client, id, to, call, &mut self.timeline);
        self.stop_if_failed();
        id
    }

    fn reply(&self, call: CallId) -> Option<&<S::Process as Machine>::Reply> {
        self.playing().replies.get(Client::of(call).number_in_script()?)?.as_ref()
    }

    fn start_clients(&mut self) {
        if !std::mem::replace(&mut self.playing_mut().have_clients_begun, true) {
            self.with_clients(|workload, context| workload.begin(context));
        }
    }
}

impl RunView<'_> {
    /// Returns the reason why a script cannot begin this fault.
    fn mistake_in_scripted(&self, fault: &Fault) -> Option<String> {
        if fault.at.0 != Span::ZERO || fault.every.is_some() {
            return Some(
                "it has a time, but a script's fault begins at once; use `pass`".to_owned(),
            );
        }
        if fault.is(ChaosKind::Clog) && fault.lasts.is_none() {
            return Some(
                "its end decides when messages arrive, so it needs `lasting`; or use `hold`"
                    .to_owned(),
            );
        }
        let description = self.system.description();
        let names = SystemNames {
            message_classes: &self.system.classes(),
            seams: description.seams,
            record_kinds: description.record_kinds,
            parts: description.parts,
            target_words: self.system.target_words(),
        };
        let mut checker = ScenarioChecker {
            scenario: self.scenario,
            names: Some(names),
            places: u8::try_from(self.cluster.all_nodes().len()).unwrap_or(u8::MAX),
            mistakes: Vec::new(),
            asked: Vec::new(),
        };
        checker.check_fault("", fault);
        let mistake = checker.mistakes.into_iter().next()?;
        Some(mistake.message + &mistake.help.map_or(String::new(), |help| format!("; {help}")))
    }
}
