//! `regent lead`: waits for a role, runs a program while it has the role, and kills it before its term is over.
//!
//! This process and its guard can kill a program, and with a cgroup the service can too. Any one of them is enough.
//!
//! | module | holds |
//! | --- | --- |
//! | `events` | the threads that wait for the service and for signals |
//! | `candidate` | the client of the election |
//! | `program` | one run of the program, with the times at which it gets SIGTERM and SIGKILL |
//! | `guard` | the child process that is the ancestor of the program, and kills it if this one is killed or stopped |
//! | `launch` | the child of the guard that becomes the program |
//! | `processes`, `enclosure` | the descendants of a process, and the cgroup or the container of a program |

mod candidate;
mod enclosure;
mod events;
mod guard;
mod launch;
mod processes;
mod program;

pub(crate) use guard::guard;
pub(crate) use launch::launch;

use crate::args::LeadArgs;
use crate::cluster::{Cluster, Place};
use crate::election::{beat, duration};
use crate::exit::{self, Failure, Outcome};
use crate::log;
use crate::protocol::{Request, Response, Standing, Welcome};
use crate::socket::{LocalService, Sender};
use candidate::Candidate;
use enclosure::Enclosure;
use events::Event;
use interregnum_core::leadership::Epoch;
use interregnum_core::{LocalTime, Span};
use interregnum_host::now;
use nix::sys::signal::Signal;
use program::{Program, Stop};
use std::io::ErrorKind;

/// The longest wait at the end until the table shows that the role is free. Without the wait, a `regent lead --try` that
/// follows at once could find the role taken.
const RELEASE_TIMEOUT: Span = Span::secs(1);

/// A service that was started together with this process is not reported as missing for this long.
const STARTING_TIME: Span = Span::secs(1);

pub(crate) fn lead(place: &Place, args: &LeadArgs) -> Outcome {
    let cluster = Cluster::read(place)?;
    let term = cluster.settings.term;
    if let Some(grace) = args.grace.filter(|grace| grace.times(2) > term) {
        let most = term.mul_div_floor(1, 2);
        return Err(Failure::usage(format!(
            "found `--grace {grace}`, expected at most half the term, {most}"
        )));
    }
    let service = LocalService::find(&cluster, place)?;
    let events = events::start(&service)?;
    let patience = args.timeout.into_iter().chain(args.only_try.then_some(term)).min();
    let mut lead = Lead {
        args,
        service,
        term,
        sender: None,
        candidate: None,
        program: None,
        standing: Standing::default(),
        give_up_at: patience.map(|patience| now().after(patience)),
        next_beat: now(),
        started_at: now(),
        hold: None,
        end_signal: None,
        ending: None,
    };
    loop {
        if let Some(outcome) = lead.advance() {
            return outcome;
        }
        if lead.program.as_ref().is_some_and(|program| program.defies_container(beat(lead.term))) {
            let message = "a process of the program cannot be killed, so the container ends";
            return Err(Failure::new(exit::ROLE_LOST, message));
        }
        let first = events.recv_timeout(duration(lead.time_to_wait()));
        // If this process was stopped, the guard may have killed the program. Renewals in the queue must not hide that.
        if let Some(program) = &mut lead.program {
            program.enforce_deadline(now());
        }
        for event in first.into_iter().chain(events.try_iter()) {
            lead.on_event(event);
        }
    }
}

struct Lead<'a> {
    args: &'a LeadArgs,
    service: LocalService,
    /// The term of the service.
    term: Span,
    sender: Option<Sender>,
    /// `None` until the service has answered.
    candidate: Option<Candidate>,
    program: Option<Program>,
    standing: Standing,
    /// The end of the wait for the first start of the program. It has no effect while a program runs.
    give_up_at: Option<LocalTime>,
    next_beat: LocalTime,
    started_at: LocalTime,
    hold: Option<Hold>,
    /// A signal that has asked this process to end.
    end_signal: Option<Signal>,
    /// The result of this process once it is known, and the latest time at which it exits.
    ending: Option<(Outcome, LocalTime)>,
}

/// A role that is kept after its program has ended, for `--hold`.
struct Hold {
    epoch: Epoch,
    until: LocalTime,
    exit_code: u8,
}

impl Lead<'_> {
    fn note(&self, text: impl std::fmt::Display) {
        if !self.args.quiet {
            log::note(format!("{}: {text}", self.args.role));
        }
    }

    fn send(&self, request: &Request) {
        if let Some(sender) = &self.sender {
            sender.send(request);
        }
    }

    /// Ends this process as soon as no program runs. The first result counts.
    fn end(&mut self, outcome: Outcome) {
        self.ending.get_or_insert((outcome, now().after(RELEASE_TIMEOUT)));
    }

    fn time_to_wait(&self) -> Span {
        let program = self.program.as_ref().map(|program| program.next_look(now()));
        let end = match &self.ending {
            _ if self.program.is_some() => None,
            Some((_, at)) => Some(*at),
            None => self.give_up_at.or(self.hold.as_ref().map(|hold| hold.until)),
        };
        program.into_iter().chain(end).fold(self.next_beat, LocalTime::min).since(now())
    }

    fn on_event(&mut self, event: Event) {
        match event {
            Event::Connected(sender) => {
                let ticket = self.candidate.as_ref().map(|candidate| candidate.welcome.ticket);
                let role = self.args.role.to_string();
                sender.send(&Request::Join { role, ticket, sent_at: Some(now()) });
                self.sender = Some(sender);
            }
            Event::Disconnected => self.sender = None,
            Event::Unreachable(error) => {
                let failure = self.service.failure(&error);
                let gives_up = self.args.only_try || error.kind() == ErrorKind::PermissionDenied;
                if gives_up && self.candidate.is_none() {
                    self.end(Err(failure));
                } else if now().since(self.started_at) > STARTING_TIME || self.give_up_at.is_some()
                {
                    self.set_standing(Standing {
                        obstacle: Some(failure.message),
                        ..self.standing.clone()
                    });
                }
            }
            Event::Response(response) => self.on_response(*response),
            Event::Signal { signal, is_from_terminal } => self.on_signal(signal, is_from_terminal),
        }
    }

    fn on_response(&mut self, response: Response) {
        match response {
            Response::Welcome(welcome) => self.on_welcome(welcome),
            Response::Standing(standing) => self.set_standing(standing),
            Response::Notice { number, bytes } => {
                let epoch = self.program.as_ref().map(Program::epoch);
                if let Some(candidate) = &mut self.candidate
                    && let Err(failure) = candidate.on_notice(number, bytes, epoch)
                {
                    self.end(Err(failure));
                }
            }
            Response::Forgotten => {
                if let Some(program) = &mut self.program {
                    program.stop(Stop::Forgotten);
                }
                // A running program keeps its old ticket, so the service repeats this answer until it has stopped.
                if self.program.is_none() {
                    self.candidate = None;
                }
            }
            Response::Refused { reason } => {
                let node = &self.service.node_name;
                self.end(Err(Failure::new(
                    exit::UNAVAILABLE,
                    format!("node {node} refuses the program: {reason}"),
                )));
            }
            _ => {}
        }
    }

    fn on_welcome(&mut self, welcome: Welcome) {
        // The service must hear of this client at once, and then in each of its own beats.
        self.term = welcome.term;
        self.next_beat = now();
        self.set_standing(welcome.standing.clone());
        let can_see_service = self.sender.as_ref().is_none_or(Sender::can_see_peer);
        match &mut self.candidate {
            Some(candidate) => candidate.welcome = welcome,
            None => match Candidate::start(self.args, welcome, can_see_service) {
                Ok(candidate) => self.candidate = Some(candidate),
                Err(failure) => self.end(Err(failure)),
            },
        }
        if self.candidate.iter().any(|own| !matches!(own.enclosure, Enclosure::Cgroup(_))) {
            self.send(&Request::NoCgroup);
        }
    }

    fn set_standing(&mut self, standing: Standing) {
        let is_waiting = self.program.is_none()
            && self.hold.is_none()
            && self.ending.is_none()
            && !self.args.only_try;
        if is_waiting
            && standing.obstacle != self.standing.obstacle
            && let Some(obstacle) = &standing.obstacle
        {
            self.note(format!("waiting, because {obstacle}"));
        }
        self.standing = standing;
    }

    /// Passes a signal on to the program. Without a program, the signals that usually end a process end this one.
    fn on_signal(&mut self, signal: Signal, is_from_terminal: bool) {
        let asks_to_end = matches!(signal, Signal::SIGTERM | Signal::SIGINT | Signal::SIGQUIT);
        // Servers read their configuration again on SIGHUP, so it does not mean an end for a running program.
        if asks_to_end || (signal == Signal::SIGHUP && self.program.is_none()) {
            self.end_signal = Some(signal);
        }
        if signal != Signal::SIGCHLD
            && let Some(program) = &mut self.program
        {
            program.pass_on(signal, is_from_terminal);
        }
    }

    /// Does all that is due. Returns the result of this process when it may exit.
    fn advance(&mut self) -> Option<Outcome> {
        self.supervise_program();
        self.end_hold_if_due();
        let is_idle = self.program.is_none() && self.hold.is_none();
        if is_idle {
            self.end_if_due();
            let wants = self.ending.is_none() && !self.standing.is_drained;
            if let Some(candidate) = &mut self.candidate {
                candidate.set_wish(wants);
            }
        }
        if self.next_beat <= now() {
            self.next_beat = now().after(beat(self.term));
            if let Some(candidate) = &mut self.candidate {
                candidate.beat();
            }
        }
        if is_idle {
            self.start_if_elected();
        }
        let notices =
            self.candidate.iter_mut().flat_map(Candidate::take_notices).collect::<Vec<_>>();
        for notice in &notices {
            self.send(notice);
        }
        let is_released = !self.standing.is_leader || self.sender.is_none();
        let may_exit = self.program.is_none();
        let (outcome, _) =
            self.ending.take_if(|(_, at)| may_exit && (is_released || *at <= now()))?;
        if let Some(candidate) = &self.candidate {
            candidate.enclosure.remove();
        }
        self.send(&Request::Done);
        Some(outcome)
    }

    /// Ends this process once the time of `--hold` is over, or something else asks for the role.
    fn end_hold_if_due(&mut self) {
        let epoch = self.candidate.as_ref().and_then(Candidate::tenure).map(|tenure| tenure.epoch);
        let is_cut_short =
            self.end_signal.is_some() || self.standing.is_drained || self.ending.is_some();
        let is_over =
            |hold: &mut Hold| is_cut_short || hold.until <= now() || epoch != Some(hold.epoch);
        if let Some(hold) = self.hold.take_if(is_over) {
            if let Some(candidate) = &mut self.candidate {
                candidate.release();
            }
            self.end(Ok(hold.exit_code));
        }
    }

    fn end_if_due(&mut self) {
        let Standing { is_queued, is_drained, .. } = self.standing;
        let is_refused = self.args.only_try && (is_queued || is_drained);
        if let Some(signal) = self.end_signal {
            self.end(Ok(exit::of_signal(signal as i32)));
        } else if self.give_up_at.is_some_and(|at| is_refused || at <= now()) {
            let reason = self.standing.obstacle.as_deref().unwrap_or("the time is over");
            let message = format!("{}: not started, because {reason}", self.args.role);
            self.end(Err(Failure::new(exit::NOT_ELECTED, message)));
        }
    }

    fn start_if_elected(&mut self) {
        let Some(candidate) = &self.candidate else { return };
        let grace = self.args.grace.unwrap_or(self.term.mul_div_floor(1, 5));
        let grace = grace.min(self.term.mul_div_floor(1, 2));
        // A program that would get SIGTERM at once is not started. The next renewal may give it more time.
        let Some(tenure) = candidate.tenure().filter(|tenure| now().after(grace) < tenure.kill_at)
        else {
            return;
        };
        match Program::start(self.args, &self.service, candidate, tenure, grace) {
            Ok(program) => {
                let node = &candidate.welcome.node_name;
                let epoch = candidate.public_epoch(tenure.epoch);
                self.note(format!("node {node} leads in epoch {epoch}"));
                self.program = Some(program);
            }
            Err(error) => {
                self.end(Err(Failure::new(
                    exit::NOT_EXECUTABLE,
                    format!("the program cannot be started: {error}"),
                )));
            }
        }
    }

    /// Extends or stops the program. Gives its role up once all its processes have ended.
    fn supervise_program(&mut self) {
        let Some((program, candidate)) = self.program.as_mut().zip(self.candidate.as_mut()) else {
            return;
        };
        if let Some(tenure) = candidate.tenure() {
            program.extend(tenure);
        }
        if candidate.is_asked_to_yield() {
            program.stop(Stop::Moved);
        } else if self.standing.is_drained {
            program.stop(Stop::Drained);
        }
        let Some(stop) = program.supervise() else { return };
        if let Stop::Exited(exit_code) = stop {
            let rest = if candidate.is_asked_to_yield() { None } else { self.args.hold };
            let until = program.started_at.after(rest.unwrap_or_default());
            self.hold = Some(Hold { epoch: program.epoch(), until, exit_code });
        } else {
            candidate.release();
        }
        self.program = None;
        if stop != Stop::LateLaunch {
            self.give_up_at = None;
        }
        self.send(&Request::Stopped { reason: stop.to_string() });
        match stop {
            Stop::Exited(_) => {}
            _ if self.args.once => {
                self.end(Err(Failure::new(
                    exit::ROLE_LOST,
                    format!("{}: stopped, because {stop}", self.args.role),
                )));
            }
            _ => self.note(format!("stopped, because {stop}")),
        }
    }
}
