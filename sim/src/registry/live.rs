//! Runs the processes and clients of a scenario on real computers, and checks their recordings.
//!
//! The host only handles bytes, so it can run every system whose messages and records have an encoding.

use crate::cluster::clock::TrueTime;
use crate::cluster::event::Client;
use crate::outcome::Outcome;
use crate::record::trace::Recorder;
use crate::registry::PreparedScenario;
use crate::run::monitor::{Cancelled, Monitor, NoMonitor};
use crate::scenario::join_mistakes;
use crate::system::encoding::{Encoding, Encodings, encoding_of, not_hosted};
use crate::system::staging::stage;
use crate::system::{ClientAction, ClientContext, RunningWorkload, Setup, System, Workload};
use interregnum_core::encoded::EncodedMachineConfig;
use interregnum_core::{CallId, DiskPlace, LocalTime, Machine, ProcessId, Span};
use std::sync::Arc;

pub use crate::run::rerun::{
    ClientCall, FaultTargets, FollowedCluster, InjectedFault, RecordedCluster,
};

/// A scenario whose processes can run on real computers.
pub trait LiveScenario: Sync {
    /// Returns the processes that run from the beginning.
    ///
    /// # Errors
    /// Returns the reason if they cannot run on real computers.
    fn processes(&self) -> Result<Vec<LiveProcess>, String>;

    /// Returns the clients. `seed` determines their random requests.
    ///
    /// # Errors
    /// Returns the mistakes in the workload.
    fn clients(&self, seed: u64) -> Result<Box<dyn LiveClients>, String>;

    /// Calls `act` with a cluster that starts after the time `start`. `act` passes on its recordings, and gets the targets
    /// of faults. `seed` makes the random choices.
    ///
    /// # Errors
    /// Returns the mistakes in the scenario.
    fn follow(
        &self,
        start: LocalTime,
        seed: u64,
        act: &mut dyn FnMut(&mut dyn FollowedCluster),
    ) -> Result<(), String>;

    /// Executes the recorded processes again and checks them like a simulated run.
    ///
    /// # Errors
    /// Fails if the run was cancelled.
    fn judge(
        &self,
        recorded: RecordedCluster<'_>,
        recorder: Option<&mut dyn Recorder>,
        monitor: &dyn Monitor,
    ) -> Result<Outcome, Cancelled>;
}

/// The recordings of a cluster, in the form of a run. The seed has no effect.
pub struct RecordedRun<'r> {
    /// The scenario that the cluster ran.
    pub live: &'r dyn LiveScenario,
    /// The recordings of its processes.
    pub cluster: RecordedCluster<'r>,
}

impl PreparedScenario for RecordedRun<'_> {
    fn run(&self, seed: u64) -> Outcome {
        self.run_until(seed, &NoMonitor).expect("this monitor never cancels")
    }

    fn trace(&self, seed: u64, recorder: &mut dyn Recorder) -> Outcome {
        self.trace_until(seed, recorder, &NoMonitor).expect("this monitor never cancels")
    }

    fn run_until(&self, _: u64, monitor: &dyn Monitor) -> Result<Outcome, Cancelled> {
        self.live.judge(self.cluster, None, monitor)
    }

    fn trace_until(
        &self,
        _: u64,
        recorder: &mut dyn Recorder,
        monitor: &dyn Monitor,
    ) -> Result<Outcome, Cancelled> {
        self.live.judge(self.cluster, Some(recorder), monitor)
    }
}

/// A process, and the contents of its disk before its first start.
#[derive(Debug)]
pub struct LiveProcess {
    /// The id of the process.
    pub id: ProcessId,
    /// The machine with its configuration.
    pub machine: EncodedMachineConfig,
    /// The records on its disk.
    pub records: Vec<(DiskPlace, Vec<u8>)>,
}

/// An action of a client.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum EncodedAction {
    /// The client calls a process.
    Call {
        /// The id of the call. The answer has the same id.
        id: CallId,
        /// The process that the client calls.
        to: ProcessId,
        /// The encoded call.
        call: Vec<u8>,
    },
    /// The client sets its alarm. This replaces an earlier setting.
    Wake {
        /// The client.
        client: Client,
        /// The time from now until the alarm.
        after: Span,
    },
}

/// The clients of a scenario. Times count from the beginning of the run.
pub trait LiveClients {
    /// Begins the run and returns the first actions of all clients.
    fn begin(&mut self) -> Vec<EncodedAction>;

    /// Handles the alarm of a client and returns its next actions.
    fn wake(&mut self, client: Client, now: Span) -> Vec<EncodedAction>;

    /// Handles an answer. Returns the client's next actions, and true if the answer counts as served.
    fn answer(&mut self, id: CallId, reply: &[u8], now: Span) -> (Vec<EncodedAction>, bool);
}

pub(super) fn list_processes<S: System>(
    system: &S,
    setup: &Setup<'_, S>,
    encodings: &Encodings<S::Process>,
) -> Result<Vec<LiveProcess>, String> {
    if let Some(reason) = system.only_simulated(setup) {
        return Err(reason);
    }
    if system.membership().is_some() && !setup.scenario.has_fixed_members() {
        return Err("changes of members are only simulated".to_owned());
    }
    let mut targets = setup.scenario.faults.iter().flat_map(|fault| fault.targets());
    if targets.any(|target| target.as_client(system.target_words()).is_some()) {
        return Err("faults of single clients are only simulated".to_owned());
    }
    let staged = stage(system, setup).map_err(|mistakes| join_mistakes(&mistakes))?;
    if staged.deployment.shared_disks > 0 {
        return Err("shared disks are only simulated".to_owned());
    }
    let mut processes = Vec::new();
    for process in staged.deployment.processes.into_iter().filter(|process| process.running) {
        let id = process.id;
        let encoding = encoding_of(encodings, id, &process.config)?;
        let mut records = Vec::new();
        for (place, record) in &process.records {
            records.push((*place, encoding.encode_record(record)?));
        }
        let machine = encoding.machine(process.config).ok_or_else(|| not_hosted(id))?;
        processes.push(LiveProcess { id, machine, records });
    }
    Ok(processes)
}

pub(super) fn create_clients<S: System>(
    system: &S,
    setup: &Setup<'_, S>,
    encodings: &Encodings<S::Process>,
    seed: u64,
) -> Result<Box<dyn LiveClients>, String> {
    let workload = system.workload(setup).map_err(|mistakes| join_mistakes(&mistakes))?;
    let encoding = Arc::clone(encodings.first().ok_or("the system is not hosted")?);
    Ok(Box::new(EncodedClients { workload: RunningWorkload::new(workload, seed), encoding }))
}

/// The clients of a workload. Their calls and answers are encoded.
struct EncodedClients<M: Machine> {
    workload: RunningWorkload<M>,
    encoding: Arc<dyn Encoding<M>>,
}

impl<M: Machine> EncodedClients<M> {
    /// Lets the workload handle an event. Returns the clients' next actions, and false if the event was an answer that
    /// did not serve its client.
    fn run_workload(
        &mut self,
        now: Span,
        handle_event: impl FnOnce(&mut dyn Workload<M>, &mut ClientContext<'_, M>),
    ) -> (Vec<EncodedAction>, bool) {
        let is_served = self.workload.handle(TrueTime::ZERO.after(now), handle_event);
        let encoded_actions = self.workload.actions.drain(..).filter_map(|action| match action {
            ClientAction::Call { client: _, id, to, call } => {
                Some(EncodedAction::Call { id, to, call: self.encoding.encode_call(&call).ok()? })
            }
            ClientAction::Wake { client, after } | ClientAction::Pause { client, usual: after } => {
                Some(EncodedAction::Wake { client, after })
            }
            ClientAction::WaitsLonger { .. } => None,
        });
        (encoded_actions.collect(), is_served)
    }
}

impl<M: Machine> LiveClients for EncodedClients<M> {
    fn begin(&mut self) -> Vec<EncodedAction> {
        self.run_workload(Span::ZERO, |workload, context| workload.begin(context)).0
    }

    fn wake(&mut self, client: Client, now: Span) -> Vec<EncodedAction> {
        self.run_workload(now, |workload, context| workload.on_wake(client, context)).0
    }

    fn answer(&mut self, id: CallId, reply: &[u8], now: Span) -> (Vec<EncodedAction>, bool) {
        let client = Client::of(id);
        let Some(reply) = self.encoding.decode_reply(reply) else {
            return (Vec::new(), false);
        };
        self.run_workload(now, |workload, context| workload.on_answer(client, id, &reply, context))
    }
}
