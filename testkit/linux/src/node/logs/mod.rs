//! What programs print, and the logs of the run in the present thread. Machines and checks both write them, and nothing in them
//! decides a run.
//!
//! | module | holds |
//! | --- | --- |
//! | `lines` | a printed line |
//! | `last_lines` | the lines that the message of a failure shows |
//! | `evidence` | the folder with the logs and files of a failed run |

pub(crate) mod evidence;
pub(crate) mod last_lines;
pub(crate) mod lines;

use evidence::{Evidence, LOG};
use interregnum_core::{NodeId, Span};
use interregnum_net::PrintedRun;
use interregnum_sim::check::cause::timestamp;
use interregnum_sim::outcome::QuotedLine;
use last_lines::LastLines;
use lines::{Line, escaped};
use std::cell::RefCell;
use std::collections::BTreeMap;
use std::path::Path;

thread_local! {
    static LOGS: RefCell<Logs> = RefCell::default();
}

#[derive(Default)]
struct Logs {
    nodes: BTreeMap<NodeId, NodeLog>,
    /// `None` unless the run is repeated for its logs and files.
    evidence: Option<Evidence>,
}

#[derive(Default)]
struct NodeLog {
    host: String,
    /// The bytes of a line without an end, and the time of the latest ones.
    unfinished_line: Option<(Span, Vec<u8>)>,
    last_lines: LastLines,
}

fn with_log<T>(node: NodeId, work: impl FnOnce(&mut NodeLog) -> T) -> T {
    LOGS.with_borrow_mut(|logs| {
        work(logs.nodes.get_mut(&node).expect("each life opens its log first"))
    })
}

/// Begins the log of a node, unless an earlier life has done that.
pub(crate) fn open(node: NodeId, host: &str) {
    let new_log = || NodeLog { host: host.to_owned(), ..NodeLog::default() };
    LOGS.with_borrow_mut(|logs| _ = logs.nodes.entry(node).or_insert_with(new_log));
}

pub(crate) fn collect_evidence(folder: &Path) {
    LOGS.with_borrow_mut(|logs| logs.evidence = Some(Evidence::new(folder)));
}

/// Returns `None` unless the run collects evidence.
pub(crate) fn with_evidence<T>(work: impl FnOnce(&mut Evidence) -> T) -> Option<T> {
    LOGS.with_borrow_mut(|logs| logs.evidence.as_mut().map(work))
}

pub(crate) fn host_of(node: NodeId) -> String {
    with_log(node, |log| log.host.clone())
}

pub(crate) fn kind_of(node: NodeId) -> String {
    let host = host_of(node);
    host.rsplit_once('-').map_or(&*host, |(kind, _)| kind).to_owned()
}

pub(crate) fn last_lines_of(node: NodeId) -> Vec<QuotedLine> {
    with_log(node, |log| log.last_lines.quoted())
}

pub(crate) fn log(node: NodeId, at: Span, text: &str) {
    add_to_list(LOG, node, at, text);
}

pub(crate) fn log_line(node: NodeId, at: Span, line: &Line) {
    log(node, at, line.text());
    with_log(node, |log| {
        log.unfinished_line = None;
        if !line.is_of_command {
            log.last_lines.add(line.clone());
        }
    });
}

pub(crate) fn extend_unfinished_line(node: NodeId, now: Span, bytes: &[u8]) {
    with_log(node, |log| {
        let (at, line) = log.unfinished_line.get_or_insert_default();
        *at = now;
        line.extend(bytes);
    });
}

/// Logs the line that a program has begun and cannot end any more.
pub(crate) fn log_unfinished_line(node: NodeId) {
    let unfinished = LOGS.with_borrow_mut(|logs| logs.nodes.get_mut(&node)?.unfinished_line.take());
    if let Some((at, bytes)) = unfinished {
        log(node, at, &String::from_utf8_lossy(&bytes));
    }
}

/// Passes a line of the log or of the list of calls on to its readers, if the node runs a program.
pub(crate) fn add_to_list(list: &str, node: NodeId, at: Span, text: &str) {
    LOGS.with_borrow_mut(|logs| {
        let Some(NodeLog { host, .. }) = logs.nodes.get(&node) else { return };
        if let Some(evidence) = &mut logs.evidence {
            evidence.append(host, list, at, text);
        }
        if PrintedRun::is_in_this_thread() {
            print(node, host, at, text);
        }
    });
}

/// Prints a line for `INTERREGNUM_LOG`.
pub(crate) fn print(node: NodeId, host: &str, at: Span, text: &str) {
    eprintln!("{} {node} {host} {}", timestamp(at), escaped(text, usize::MAX));
}
