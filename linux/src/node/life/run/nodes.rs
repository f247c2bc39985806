//! What the run in the present thread knows about each program. It outlasts crashes and power failures.

use super::commands::Agenda;
use super::evidence::Evidence;
use super::installation::Version;
use super::last_lines::LastLines;
use super::lines::Line;
use super::time_shares::TimeShares;
use crate::kernel::Ending;
use crate::kernel::files::Layout;
use crate::kernel::shortfalls::Shortfalls;
use interregnum_core::{Life, NodeId, NodeSet, Span};
use interregnum_sim::check::Failure;
use interregnum_sim::check::common::PROGRAMS_RUN;
use interregnum_sim::run::stored_text::Statement;
use std::cell::RefCell;
use std::collections::{BTreeMap, VecDeque};
use std::path::Path;
use std::sync::Arc;

/// The most output of one node in a run.
const MAX_MEBIBYTES: usize = 32;
const MAX_LINES: usize = 250_000;

thread_local! {
    /// Each run has a thread of its own.
    static RUN: RefCell<Run> = RefCell::default();
}

#[derive(Default)]
pub(super) struct Run {
    pub(super) nodes: BTreeMap<NodeId, History>,
    /// `None` unless the run is repeated for its logs and files.
    pub(super) evidence: Option<Evidence>,
    pub(super) time_shares: TimeShares,
    /// The processor time of the own instructions of clients, and of servers before they were ready.
    pub(super) other_user_time: Span,
    pub(super) call_count: u64,
    /// The number of processes that a fault of an instruction or `abort` has ended.
    pub(super) crash_count: u64,
    /// The nodes whose programs are not clients of a workload.
    pub(super) servers: NodeSet,
    /// The nodes from which a fault has taken synced data without a trace that their kernel could notice.
    pub(super) with_lost_data: NodeSet,
    pub(super) exit_count: u64,
    /// The program with which each node begins. It is known before the first node starts.
    pub(super) first_versions: BTreeMap<NodeId, Arc<Version>>,
    pub(super) has_upgrade: bool,
    /// That of the first life of the first node.
    pub(super) seed: Option<u64>,
    /// The time of the latest step or fault, or of the end of the run.
    pub(super) now: Span,
    pub(super) faults_began_at: Option<Span>,
    pub(super) agenda: Agenda,
    pub(super) history: interregnum_workloads::History,
    /// True once a command, an assertion or a check of lines has been put to the test.
    pub(super) has_own_check: bool,
}

/// An end of a program that no fault has asked for.
#[derive(Clone, Copy)]
pub(super) struct Exit {
    pub(super) ending: Ending,
    /// True if the program was ready, and its status is 0.
    pub(super) is_orderly: bool,
}

pub(super) struct History {
    pub(super) host: String,
    /// The program of the latest life.
    pub(super) version: Arc<Version>,
    /// `None` while the program waits for others.
    pub(super) first_start_at: Option<Span>,
    pub(super) has_been_ready: bool,
    /// The program has become ready in spite of these, so they do not explain why a later start fails.
    pub(super) harmless_shortfalls: Shortfalls,
    /// True while the faults wait for the node.
    pub(super) is_awaited: bool,
    pub(super) paused_since: Option<Span>,
    /// Until this time, pauses and rests may have delayed the lines of the node.
    held_up_until: Span,
    /// True if a client has sent a packet or answered a request. An earlier exit cannot be the effect of a fault on its servers.
    pub(super) has_worked_as_client: bool,
    pub(super) latest_exit: Option<Exit>,
    /// True from the end of a pause to the next step of the node.
    pub(super) has_resumed: bool,
    /// The number and the layout of the latest life.
    pub(super) latest_life: (Life, Layout),
    /// The bytes of a line without an end, and the time of the latest ones.
    pub(super) unfinished_line: Option<(Span, Vec<u8>)>,
    /// The lines that no check has seen yet. If the files keep the whole step in which a crash has fallen, the lines of that step
    /// must count, too. The next life passes them on.
    pub(super) unseen_lines: VecDeque<Line>,
    printed_bytes: usize,
    line_count: usize,
    last_lines: LastLines,
}

pub(super) fn with_run<T>(work: impl FnOnce(&mut Run) -> T) -> T {
    RUN.with_borrow_mut(work)
}

pub(super) fn with_history<T>(node: NodeId, work: impl FnOnce(&mut History) -> T) -> T {
    with_run(|run| work(run.nodes.get_mut(&node).expect("each life announces itself first")))
}

/// Returns a violation of [`PROGRAMS_RUN`] with the last lines of the node. `what` continues the name of the node.
pub(super) fn failure_of(node: NodeId, what: &str) -> Failure {
    let description = with_history(node, |history| history.describe(node, what));
    let mut failure = Failure::new(&PROGRAMS_RUN, description);
    failure.nodes.insert(node);
    failure
}

impl Run {
    /// Returns false for a node that has only commands, or their entry point.
    pub(super) fn is_server(&self, node: NodeId) -> bool {
        self.first_versions.get(&node).is_none_or(|version| !version.program.serves_commands)
    }

    /// Also adds the first files of earlier lives to `layout`. The disk has only the changes of those files. The
    /// seed of the first life decides the order of names in folders.
    pub(super) fn begin_life(
        &mut self,
        node: NodeId,
        (host, version): (&str, &Arc<Version>),
        life: Life,
        seed: u64,
        layout: &mut Layout,
    ) {
        self.seed.get_or_insert(seed);
        let history = self.nodes.entry(node).or_insert_with(|| History {
            host: host.to_owned(),
            version: Arc::clone(version),
            first_start_at: None,
            has_been_ready: false,
            harmless_shortfalls: Shortfalls::default(),
            is_awaited: true,
            paused_since: None,
            held_up_until: Span::ZERO,
            has_worked_as_client: false,
            latest_exit: None,
            has_resumed: false,
            latest_life: (life, Layout { listing_seed: seed, ..Layout::default() }),
            unfinished_line: None,
            unseen_lines: VecDeque::new(),
            printed_bytes: 0,
            line_count: 0,
            last_lines: LastLines::default(),
        });
        history.version = Arc::clone(version);
        history.paused_since = None;
        let mut inherited = std::mem::take(&mut history.latest_life.1.first_files);
        inherited.retain(|(path, _)| !is_replaced(Path::new(path), layout));
        layout.first_files.extend(inherited);
        layout.copies = std::mem::take(&mut history.latest_life.1.copies);
        layout.listing_seed = history.latest_life.1.listing_seed;
        history.latest_life = (life, layout.clone());
    }
}

/// Returns true if a layout leaves no room for an earlier file at this path.
fn is_replaced(earlier: &Path, layout: &Layout) -> bool {
    let files = layout.first_files.iter().map(|(path, _)| Path::new(path));
    let mounts = layout.mounts.iter().map(|(path, _)| Path::new(path));
    files.chain(mounts).any(|path| path.starts_with(earlier) || earlier.starts_with(path))
}

impl History {
    /// Counts output before it is split into lines. The error continues the name of the node.
    pub(super) fn count_output(&mut self, bytes: &[u8]) -> Result<(), String> {
        self.printed_bytes += bytes.len();
        self.line_count += bytes.iter().filter(|byte| **byte == b'\n').count();
        if self.printed_bytes <= MAX_MEBIBYTES << 20 && self.line_count <= MAX_LINES {
            return Ok(());
        }
        Err(format!(
            "prints more than {MAX_MEBIBYTES} MiB or {MAX_LINES} lines in one run, which is the limit \
             for a node. It may be in a loop; otherwise lower the level of its log"
        ))
    }

    /// Counts a pause or rests of this length. The node then gets as much time again to catch up.
    pub(super) fn add_stall(&mut self, start: Span, length: Span) {
        self.held_up_until = self.held_up_until.max(start + length) + length;
    }

    pub(super) fn is_held_up(&self, now: Span) -> bool {
        self.paused_since.is_some() || now < self.held_up_until
    }

    pub(super) fn remember(&mut self, line: Line) {
        self.unfinished_line = None;
        self.unseen_lines.pop_front();
        if !line.is_of_command {
            self.last_lines.add(line);
        }
    }

    /// Returns a sentence about the node, followed by its last lines.
    pub(super) fn describe(&self, node: NodeId, action: &str) -> String {
        let lines = self.last_lines.quoted();
        Statement::Program { node, host: &self.host, action }.with_last_lines(&lines)
    }
}
