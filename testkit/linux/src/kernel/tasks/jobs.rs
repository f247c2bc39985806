//! Programs that run beside that of the node, such as the commands of a test. A *job* is one of them with all its children.

use super::{INIT, Pid, SignalInfo};
use crate::kernel::Kernel;

/// The number of the first process of a job.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct JobId(pub(super) Pid);

impl Kernel {
    /// Starts the program of the node, which does nothing until [`Self::run`]. An error continues the name of the node.
    pub(crate) fn start_program(&mut self) -> Result<(), String> {
        let command = self.launch.command.clone();
        let environment = self.launch.environment.clone();
        self.start_process(self.first_process, None, &command, &environment)
    }

    /// Like [`Self::start_program`], for a job. It has these variables besides those of the node.
    pub(crate) fn start_job(&mut self, path: &str, variables: &[String]) -> Result<JobId, String> {
        self.latest_id += 1;
        let job = JobId(Pid(self.latest_id));
        let environment = [&self.launch.environment, variables].concat();
        // The program of the node may have finished.
        self.is_over = false;
        self.start_process(job.0, Some(job), &[path.to_owned()], &environment)?;
        Ok(job)
    }

    /// Kills the processes of a job, or with `None` those of the node's program.
    pub(crate) fn kill_all_of(&mut self, job: Option<JobId>) {
        if job.is_none() {
            self.has_dropped_program = true;
        }
        for process in self.processes_of(job) {
            self.send_to_process(process, SignalInfo::from_process(libc::SIGKILL, INIT));
        }
    }

    pub(crate) fn has_processes_of(&self, job: JobId) -> bool {
        !self.processes_of(Some(job)).is_empty()
    }

    pub(super) fn processes_of(&self, job: Option<JobId>) -> Vec<Pid> {
        self.processes.iter().filter(|(_, process)| process.job == job).map(|(id, _)| *id).collect()
    }
}
