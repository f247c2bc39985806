//! The client of the election, for one role. It is part of `regent lead`, which therefore knows its deadline while the
//! service restarts.
//!
//! When a client is asked to yield, it gives up its role in the same step. The program needs time to stop, so that notice
//! is held back until it has. The election allows any delay of a notice.

use super::enclosure::Enclosure;
use crate::args::LeadArgs;
use crate::election::{Election, Notice, Process, beat, encode_call, public_epoch};
use crate::exit::{self, Failure};
use crate::log;
use crate::procfs;
use crate::protocol::{Request, Welcome};
use interregnum_core::encoded::decode;
use interregnum_core::leadership::{self, Call, Epoch, Priority, RoleName, SERVICE};
use interregnum_core::{CallId, Layers, Life, LocalTime, ProcessId};
use interregnum_host::{LocalProcess, now};

/// The right to run the program.
#[derive(Clone, Copy, Debug)]
pub(super) struct Tenure {
    pub(super) epoch: Epoch,
    /// One beat before the deadline, so that a late wake-up does no harm.
    pub(super) kill_at: LocalTime,
}

pub(super) struct Candidate {
    /// The latest answer of the service.
    pub(super) welcome: Welcome,
    pub(super) enclosure: Enclosure,
    role: RoleName,
    client: LocalProcess,
    call_count: u64,
    wants: bool,
    /// A request to yield, with the service's life and the notice's number.
    held_notice: Option<(Life, u64, Vec<u8>)>,
}

impl Candidate {
    pub(super) fn start(
        args: &LeadArgs,
        welcome: Welcome,
        can_see_service: bool,
    ) -> Result<Self, Failure> {
        let Welcome { node, node_count, term, ticket, .. } = welcome;
        let start = |recording_limit| {
            let machine = Election::new(node, node_count, term).machine::<RoleName>();
            let process = ProcessId { node, part: ticket.part };
            LocalProcess::start(
                machine,
                process,
                ticket.life,
                &welcome.recording_folder,
                recording_limit,
            )
        };
        let client = start(welcome.recording_limit).or_else(|error| {
            log::note(format!("warning: nothing is recorded: {error}"));
            start(0)
        })?;
        let enclosure = match Enclosure::cgroup(&welcome) {
            Ok(cgroup) => cgroup,
            Err(reason) if args.require_cgroup => {
                let message = format!("{}: not started without a cgroup: {reason}", args.role);
                return Err(Failure::new(exit::UNAVAILABLE, message));
            }
            // A service in the same container would be killed with the program.
            Err(_) if std::process::id() == 1 && !can_see_service => Enclosure::Container,
            Err(_) if procfs::shows_own_ids() => Enclosure::None,
            Err(reason) => {
                let message = format!(
                    "{}: not started, because its processes could not be found: /proc does not show those of this namespace, \
                     and there is no cgroup: {reason}",
                    args.role
                );
                return Err(Failure::new(exit::UNAVAILABLE, message));
            }
        };
        Ok(Self {
            welcome,
            enclosure,
            role: args.role,
            client,
            call_count: 0,
            wants: false,
            held_notice: None,
        })
    }

    pub(super) fn public_epoch(&self, epoch: Epoch) -> u64 {
        public_epoch(self.welcome.generation, epoch)
    }

    pub(super) fn tenure(&self) -> Option<Tenure> {
        let Process::Client(client) = self.client.machine().downcast_ref::<Process>()? else {
            return None;
        };
        let now = now();
        let rest = client.deadline(self.role)?.remaining(now) - beat(self.welcome.term);
        Some(Tenure { epoch: client.leading_epoch(self.role, now)?, kill_at: now.after(rest) })
    }

    /// Asks for the role, or gives it up. No program may run.
    pub(super) fn set_wish(&mut self, wants: bool) {
        if std::mem::replace(&mut self.wants, wants) != wants {
            let role = self.role;
            let call = if wants {
                Call::Want { role, priority: Priority::default() }
            } else {
                Call::Leave { role }
            };
            self.call_count += 1;
            self.client.call(CallId(self.call_count), encode_call(call));
        }
    }

    /// Leaves the present epoch, after all processes of the program have ended.
    pub(super) fn release(&mut self) {
        if let Some((life, number, bytes)) = self.held_notice.take() {
            self.client.deliver_notice(SERVICE, life, number, bytes);
        }
        // Even after its deadline, the client would let a late renewal continue the epoch.
        self.set_wish(false);
    }

    /// Handles a notice of the service. `running` is the epoch of the program, if one runs.
    pub(super) fn on_notice(
        &mut self,
        number: u64,
        bytes: Vec<u8>,
        running: Option<Epoch>,
    ) -> Result<(), Failure> {
        let life = self.welcome.service_life;
        match decode::<Notice>(&bytes) {
            Some(Layers::Upper(leadership::Notice::Elected { until, .. }))
                if until.remaining(now()) > self.welcome.term =>
            {
                let message = "the clock of the service is ahead, as in another time namespace; upgrade the service";
                return Err(Failure::new(exit::UNAVAILABLE, message));
            }
            Some(Layers::Upper(leadership::Notice::Yield { epoch, .. })) if running.is_some() => {
                if running <= Some(epoch) {
                    self.held_notice = Some((life, number, bytes));
                }
            }
            _ => self.client.deliver_notice(SERVICE, life, number, bytes),
        }
        Ok(())
    }

    pub(super) const fn is_asked_to_yield(&self) -> bool {
        self.held_notice.is_some()
    }

    /// Lets the client report its status.
    pub(super) fn beat(&mut self) {
        self.client.fire_timers();
    }

    pub(super) fn take_notices(&mut self) -> Vec<Request> {
        let notices = self.client.take_notices().into_iter();
        notices
            .map(|(number, _, bytes)| Request::Notice { number, bytes, sent_at: Some(now()) })
            .collect()
    }
}
