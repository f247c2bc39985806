//! Starts the processes of a cluster, and applies faults to them.

use super::clocks::FaultyClocks;
use super::cluster::write_faults;
use super::effects::ProcessEffect;
use super::serve::{DISK_ERROR_CODE, NodeMessage, StartedLife};
use interregnum_core::{Life, ProcessId};
use interregnum_host::{DiskFault, NodeFaults};
use interregnum_sim::registry::live::{FaultTargets, InjectedFault};
use std::collections::{BTreeMap, BTreeSet};
use std::io::{self, Read as _, Write as _};
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};

/// The processes of a cluster. They are killed when this value is dropped.
pub(super) struct Processes {
    folder: PathBuf,
    processes: BTreeMap<ProcessId, ClusterProcess>,
    clocks: FaultyClocks,
    /// The faults so far, in the order of their beginnings.
    injected: Vec<InjectedFault>,
    /// The processes that ended although no fault stopped them. A later fault may have started them again.
    unexpectedly_ended: BTreeSet<ProcessId>,
}

#[derive(Default)]
struct ClusterProcess {
    state: ProcessState,
    /// The effects of the present faults, with the fault's number. Faults may overlap.
    effects: Vec<(u32, ProcessEffect)>,
}

#[derive(Default)]
enum ProcessState {
    Running(Child),
    /// The process has ended or has not started yet.
    #[default]
    Stopped,
    /// The process stopped because of an injected disk error.
    DiskFailed,
}

impl Processes {
    pub(super) fn start(
        folder: &Path,
        ids: impl Iterator<Item = ProcessId>,
    ) -> Result<Self, String> {
        let mut processes = Self {
            folder: folder.to_owned(),
            processes: ids.map(|id| (id, ClusterProcess::default())).collect(),
            clocks: FaultyClocks::default(),
            injected: Vec::new(),
            unexpectedly_ended: BTreeSet::new(),
        };
        let ids: Vec<_> = processes.ids().collect();
        for id in ids {
            processes.spawn(id)?;
        }
        Ok(processes)
    }

    pub(super) fn ids(&self) -> impl Iterator<Item = ProcessId> + Clone {
        self.processes.keys().copied()
    }

    /// Returns the processes that ended although no fault stopped them.
    pub(super) fn unexpectedly_ended(mut self) -> BTreeSet<ProcessId> {
        self.find_ended();
        std::mem::take(&mut self.unexpectedly_ended)
    }

    pub(super) fn stopped(&self) -> Vec<ProcessId> {
        let is_stopped =
            |process: &ClusterProcess| !matches!(process.state, ProcessState::Running(_));
        let stopped = self.processes.iter().filter(|(_, process)| is_stopped(process));
        stopped.map(|(id, _)| *id).collect()
    }

    pub(super) fn injected(&self) -> &[InjectedFault] {
        &self.injected
    }

    /// Reports the processes that have ended by themselves to the others of their nodes. Starts those again that stopped
    /// because of an injected disk error, once no such fault is left.
    pub(super) fn handle_ended(&mut self) -> Result<(), String> {
        self.find_ended();
        let can_restart = |process: &ClusterProcess| {
            matches!(process.state, ProcessState::DiskFailed) && !process.has_disk_error()
        };
        let stopped = self.processes.iter().filter(|(_, process)| can_restart(process));
        let stopped: Vec<_> = stopped.map(|(id, _)| *id).collect();
        for id in stopped {
            self.spawn(id)?;
        }
        Ok(())
    }

    /// Finds the processes that have ended by themselves, and reports them to the others of their nodes.
    fn find_ended(&mut self) {
        let mut ended = Vec::new();
        for (id, process) in &mut self.processes {
            let ProcessState::Running(child) = &mut process.state else { continue };
            let status = match child.try_wait() {
                Ok(None) => continue,
                Ok(Some(status)) => status.code(),
                Err(_) => None,
            };
            ended.push((*id, started_life(child)));
            process.state = if status == Some(DISK_ERROR_CODE) {
                ProcessState::DiskFailed
            } else {
                self.unexpectedly_ended.insert(*id);
                ProcessState::Stopped
            };
        }
        self.report_exits(&ended);
    }

    /// Tells all running processes which others of their node have ended.
    fn report_exits(&mut self, ended: &[(ProcessId, Option<Life>)]) {
        for (ended, life) in ended {
            // A process that was killed before it had a life had no effect on others either.
            let Some(life) = *life else { continue };
            let siblings = self.processes.iter_mut().filter(|(id, _)| id.node == ended.node);
            for (_, sibling) in siblings {
                sibling.send(&NodeMessage::Exited { part: ended.part, life });
            }
        }
    }

    pub(super) fn begin(
        &mut self,
        fault: u32,
        targets: FaultTargets,
        effects: Vec<(ProcessId, ProcessEffect)>,
    ) -> Result<(), String> {
        let began_at = interregnum_host::now();
        self.injected.push(InjectedFault { fault, began_at, ended_at: None, targets });
        write_faults(&self.folder, &self.injected)?;
        self.find_ended();
        let mut killed = Vec::new();
        for (id, effect) in effects {
            let Some(process) = self.processes.get_mut(&id) else { continue };
            match effect {
                ProcessEffect::Kill => killed.extend(process.kill().map(|life| (id, life))),
                ProcessEffect::Pause => {
                    process.set_paused(true).map_err(|e| format!("{id}: {e}"))?
                }
                ProcessEffect::Clock(effect) => self.clocks.begin(id.node, fault, effect),
                ProcessEffect::Inject(_) => {}
            }
            process.effects.push((fault, effect));
            process.send_faults(id, &self.clocks);
        }
        self.report_exits(&killed);
        Ok(())
    }

    /// Ends a fault. If several faults keep a process down or paused, the last one decides when it goes on.
    pub(super) fn end(&mut self, fault: u32) -> Result<(), String> {
        let mut injected = self.injected.iter_mut();
        if let Some(injected) = injected.find(|injected| injected.fault == fault) {
            injected.ended_at = Some(interregnum_host::now());
        }
        write_faults(&self.folder, &self.injected)?;
        let ids: Vec<_> = self.ids().collect();
        for id in ids {
            let Some(process) = self.processes.get_mut(&id) else { continue };
            let is_of_fault = |(number, _): &mut (u32, ProcessEffect)| *number == fault;
            let ended: Vec<_> = process.effects.extract_if(.., is_of_fault).collect();
            for (_, effect) in ended {
                match effect {
                    ProcessEffect::Kill | ProcessEffect::Pause
                        if self.processes[&id].is_under(&effect) => {}
                    ProcessEffect::Kill => self.spawn(id)?,
                    ProcessEffect::Pause => self.resume(id).map_err(|e| format!("{id}: {e}"))?,
                    ProcessEffect::Clock(_) => {
                        self.clocks.end(id.node, fault);
                        self.send_faults(id);
                    }
                    ProcessEffect::Inject(_) => self.send_faults(id),
                }
            }
        }
        Ok(())
    }

    fn send_faults(&mut self, id: ProcessId) {
        if let Some(process) = self.processes.get_mut(&id) {
            process.send_faults(id, &self.clocks);
        }
    }

    fn resume(&mut self, id: ProcessId) -> io::Result<()> {
        if let Some(process) = self.processes.get_mut(&id) {
            process.set_paused(false)?;
        }
        self.send_faults(id);
        Ok(())
    }

    /// Starts a process: this program with the command `serve`.
    fn spawn(&mut self, id: ProcessId) -> Result<(), String> {
        let program = std::env::current_exe().map_err(|error| error.to_string())?;
        let mut command = Command::new(program);
        command.args(["serve", "--until-eof", "--node", &id.node.0.to_string()]);
        command.args(["--part", &id.part.0.to_string()]);
        command.arg(&self.folder).stdin(Stdio::piped()).stdout(Stdio::piped());
        // Ctrl-C must reach only this process.
        #[cfg(unix)]
        std::os::unix::process::CommandExt::process_group(&mut command, 0);
        let child = command.spawn().map_err(|error| format!("{id}: {error}"))?;
        if let Some(process) = self.processes.get_mut(&id) {
            process.state = ProcessState::Running(child);
            // As in the simulator, a pause ends with its process.
            process.effects.retain(|(_, effect)| *effect != ProcessEffect::Pause);
        }
        self.send_faults(id);
        Ok(())
    }
}

/// Returns the life of a process that has ended. `None` if it ended before it had one.
fn started_life(child: &mut Child) -> Option<Life> {
    let mut text = String::new();
    // An incomplete line counts as none.
    let _ = child.stdout.take()?.read_to_string(&mut text);
    serde_json::from_str(text.lines().next()?).ok().map(|StartedLife { life }| life)
}

impl ClusterProcess {
    /// Returns true if a present fault has this effect.
    fn is_under(&self, effect: &ProcessEffect) -> bool {
        self.effects.iter().any(|(_, present)| present == effect)
    }

    fn has_disk_error(&self) -> bool {
        let is_error = |fault: &DiskFault| matches!(fault, DiskFault::Errors { .. });
        self.injected_faults().disk.iter().any(is_error)
    }

    /// Returns the faults that the process must inject into its messages and its disk.
    fn injected_faults(&self) -> NodeFaults {
        let mut all = NodeFaults::default();
        for (_, effect) in &self.effects {
            if let ProcessEffect::Inject(NodeFaults { links, disk, .. }) = effect {
                all.links.extend_from_slice(links);
                all.disk.extend_from_slice(disk);
            }
        }
        all
    }

    /// Tells the process its injected faults. A paused process is told when it continues: it reads nothing, so writing
    /// to it could block.
    fn send_faults(&mut self, id: ProcessId, clocks: &FaultyClocks) {
        if !self.is_under(&ProcessEffect::Pause) {
            let clocks = clocks.of(id.node);
            self.send(&NodeMessage::Faults(NodeFaults { clocks, ..self.injected_faults() }));
        }
    }

    /// Sends a message to the process, if it is running.
    fn send(&mut self, message: &NodeMessage) {
        let ProcessState::Running(child) = &mut self.state else { return };
        if let (Some(input), Ok(line)) = (child.stdin.as_mut(), serde_json::to_string(message)) {
            // The process may have ended.
            let _ = writeln!(input, "{line}");
        }
    }

    /// Kills the process. Returns its life if it was running.
    fn kill(&mut self) -> Option<Option<Life>> {
        let ProcessState::Running(mut child) = std::mem::take(&mut self.state) else { return None };
        // The process may already have ended.
        let _ = child.kill();
        let _ = child.wait();
        Some(started_life(&mut child))
    }

    /// Pauses or continues the process, unless it has ended.
    #[cfg(unix)]
    fn set_paused(&mut self, is_paused: bool) -> io::Result<()> {
        use rustix::process::{Pid, Signal, kill_process};
        let ProcessState::Running(child) = &mut self.state else { return Ok(()) };
        // After the end of a process, its id may belong to another one.
        if child.try_wait()?.is_some() {
            return Ok(());
        }
        let signal = if is_paused { Signal::STOP } else { Signal::CONT };
        Ok(kill_process(Pid::from_child(child), signal)?)
    }

    #[cfg(not(unix))]
    fn set_paused(&mut self, _: bool) -> io::Result<()> {
        Err(io::Error::new(io::ErrorKind::Unsupported, "processes can be paused only on Unix"))
    }
}

impl Drop for Processes {
    fn drop(&mut self) {
        for process in self.processes.values_mut() {
            process.kill();
        }
    }
}
