//! The step that prepares the files of a node, such as `initdb`.
//!
//! It runs on a kernel of its own, without other nodes and with a fixed seed. So its result is the same for all runs, and a process
//! makes it only once.

use super::installation::Version;
use super::program::{Program, parse};
use crate::kernel::files::{DiskChange, Files, Leftovers, PreparedFiles};
use crate::kernel::{Ending, Kernel, Output};
use crate::node::life::assertions::require_true;
use crate::node::logs;
use crate::node::logs::last_lines::LastLines;
use crate::node::logs::lines::{Line, OpenLine};
use interregnum_core::{DiskImage, Life, LocalTime, Span, WallTime};
use interregnum_net::{Computers, Hosts, PrintedRun};
use interregnum_sim::check::cause::describe_last_lines;
use std::collections::BTreeMap;
use std::sync::{Arc, PoisonError};
use std::{panic, thread};

/// The most simulated time of a preparation.
const TIME_LIMIT: Span = Span::secs(600);
/// By default, a run begins an hour later.
const START_TIME: WallTime = WallTime((1_700_000_000 - 3_600) * 1_000_000_000);

impl Program {
    /// Runs this command line before the first life, with the program's environment and files. It must end with status 0, and
    /// cannot reach other nodes. The files that it leaves are durable, and are the same for all seeds.
    ///
    /// # Panics
    /// If a word has a mistake in a placeholder.
    #[track_caller]
    pub fn prepared_by(mut self, command: impl IntoIterator<Item: AsRef<str>>) -> Self {
        self.preparation.clear();
        for word in command {
            self.preparation.push(parse("the preparation", word.as_ref(), "raw_file"));
        }
        self
    }
}

impl Version {
    /// An error continues the name of the node.
    pub(crate) fn prepared_files(&self, hosts: &Hosts) -> Result<Arc<PreparedFiles>, String> {
        if self.program.preparation.is_empty() {
            return Ok(Arc::default());
        }
        let mut prepared = self.prepared.lock().unwrap_or_else(PoisonError::into_inner);
        let is_printed = PrintedRun::is_in_this_thread();
        let prepare = || {
            // The state of a run belongs to its thread.
            let work = || self.prepare(hosts, is_printed);
            let result = thread::scope(|scope| scope.spawn(work).join());
            result.unwrap_or_else(|panic| panic::resume_unwind(panic)).map(Arc::new)
        };
        prepared.entry((hosts.own, hosts.all.len())).or_insert_with(prepare).clone()
    }

    fn prepare(&self, hosts: &Hosts, is_printed: bool) -> Result<PreparedFiles, String> {
        let hosts = Hosts::new(hosts.own, hosts.all, hosts.kinds.clone());
        let node = hosts.own;
        let seed = node.0.into();
        let mut launch = self.launch(&hosts, seed)?;
        launch.command.clear();
        for word in &self.program.preparation {
            launch.command.push(word.fill(&hosts, node)?);
        }
        let layout = self.layout(&hosts)?;
        let files =
            Files::recover(&layout, &DiskImage::default(), Leftovers::default(), Life(1), seed)?;
        let net = Computers::take_network(hosts, Life(1), LocalTime(0));
        let mut kernel = Kernel::start(launch, net, files, LocalTime(0), START_TIME)?;
        kernel.start_program()?;
        let mut last_lines = LastLines::default();
        let mut log = |line: Line| {
            if is_printed {
                logs::print(node, "preparation", line.at, line.text());
            }
            last_lines.add(line);
        };
        match run_alone(&mut kernel, &mut log) {
            Ok(()) => {
                let inputs = kernel.inputs();
                // A campaign may save its first failure hours later, when these files have changed.
                for file in &inputs.files {
                    file.hash();
                }
                kernel.files.take_prepared(layout.first_files, inputs)
            }
            Err(what) => {
                let lines = describe_last_lines(&last_lines.quoted());
                Err(format!("has a preparation that {what}{lines}"))
            }
        }
    }
}

/// Runs a kernel until its program ends. Its syncs succeed at once. An error continues the name of the program.
fn run_alone(kernel: &mut Kernel, log: &mut impl FnMut(Line)) -> Result<(), String> {
    let node = kernel.net.hosts.own;
    let mut open_line = OpenLine::default();
    let mut open_assertions = BTreeMap::<_, OpenLine>::new();
    let mut now = Span::ZERO;
    while now < TIME_LIMIT {
        kernel.run(&mut |_| None);
        for output in std::mem::take(&mut kernel.outputs) {
            match output {
                Output::Disk(DiskChange::Sync(_, ticket)) | Output::DiskAccess(ticket) => {
                    kernel.end_sync(ticket.number, None)
                }
                Output::Printed(_, bytes) => {
                    for line in open_line.append(&bytes) {
                        log(Line::new(node, Life(1), now, &line));
                    }
                }
                Output::Asserted { thread, bytes } => {
                    for line in open_assertions.entry(thread).or_default().append(&bytes) {
                        require_true(&line)?;
                    }
                }
                Output::Ended(Ending::Exited(0)) => return Ok(()),
                Output::Ended(ending) => {
                    if let Some(line) = open_line.close() {
                        log(Line::new(node, Life(1), now, &line));
                    }
                    return Err(ending.to_string());
                }
                Output::Refused(what) | Output::Deadlock(what) => return Err(what),
                _ => {}
            }
        }
        let Some(next) = kernel.next_timer() else { break };
        now = Span::nanos(next.0).max(now + Span::micros(1));
        let wall = WallTime(START_TIME.0.saturating_add_unsigned(now.as_nanos()));
        kernel.set_time(LocalTime(now.as_nanos()), wall);
    }
    Err(format!(
        "does not end within {TIME_LIMIT}; it cannot reach other nodes, and must leave no process running"
    ))
}
