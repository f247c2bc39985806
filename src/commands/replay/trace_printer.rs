//! Prints the trace of a replay, filtered by the options.

use super::nodes::SelectedNodes;
use crate::args::{ReplayArgs, TraceFormat};
use crate::io::Io;
use interregnum_core::Fingerprint;
use interregnum_reports::explanation::NodeNames;
use interregnum_reports::export::chrome::ChromeTrace;
use interregnum_reports::export::shiviz::ShivizLog;
use interregnum_reports::format_number;
use interregnum_reports::terminal::{trace_header, trace_line};
use interregnum_sim::check::Highlight;
use interregnum_sim::cluster::clock::TrueTime;
use interregnum_sim::outcome::{Outcome, TraceLine};
use interregnum_sim::record::trace::Recorder;
use std::collections::BTreeMap;
use std::io::Write;
use std::sync::atomic::{AtomicBool, Ordering};

/// The most replies that are remembered until their clients receive them.
const MAX_PENDING_REPLIES: usize = 1 << 16;
/// Few terminals keep more lines than this.
const LONG_TRACE_LINES: u64 = 10_000;

/// Prints the trace lines that the options select.
pub(super) struct TracePrinter<'p> {
    args: &'p ReplayArgs,
    io: &'p mut Io,
    /// The names of the nodes given by `--node`. If there are none, all lines are selected.
    selected_nodes: Vec<String>,
    names: NodeNames,
    /// The replies that clients have not received yet, by line. True if the reply came from a selected node.
    pending_replies: BTreeMap<u64, bool>,
    printed_lines: u64,
    chrome: ChromeTrace,
    shiviz: ShivizLog,
    /// Becomes true when standard output can no longer be written, and then ends the run.
    is_output_unusable: &'p AtomicBool,
}

impl<'p> TracePrinter<'p> {
    /// Prints the header of the trace.
    pub(super) fn begin(
        args: &'p ReplayArgs,
        nodes: SelectedNodes,
        io: &'p mut Io,
        is_output_unusable: &'p AtomicBool,
    ) -> Self {
        let chrome = ChromeTrace::default();
        let shiviz = ShivizLog::default();
        // `Io` remembers failures of its stream, so they are ignored here.
        match args.format {
            TraceFormat::Human if !args.quiet => io.print(&(trace_header(io.style()) + "\n")),
            TraceFormat::Human | TraceFormat::Json => {}
            TraceFormat::Chrome => drop(chrome.begin(io)),
            TraceFormat::Shiviz => drop(shiviz.begin(io)),
        }
        let selected_nodes = nodes.ids.iter().map(ToString::to_string).collect();
        Self {
            args,
            io,
            selected_nodes,
            names: nodes.names,
            pending_replies: BTreeMap::new(),
            printed_lines: 0,
            chrome,
            shiviz,
            is_output_unusable,
        }
    }

    /// Completes the document. Chrome traces end with the faults and other spans of the run, if the run was completed.
    pub(super) fn end(&mut self, outcome: Option<&Outcome>) {
        if self.args.format == TraceFormat::Human && !self.args.quiet && outcome.is_some() {
            self.print_advice();
        }
        if self.args.format != TraceFormat::Chrome {
            return;
        }
        let _ = match outcome.map(|outcome| self.with_selected_highlights(outcome)) {
            Some(shown) => self.chrome.end(self.io, &shown),
            None => self.chrome.close(self.io),
        };
    }

    fn print_advice(&mut self) {
        if self.printed_lines > LONG_TRACE_LINES {
            self.io.print_note_line(&format!(
                "the trace has {} lines; `--node`, `--from` and `--grep` select some, and `--steps` shows only the steps of a failure",
                format_number(self.printed_lines)
            ));
        } else if self.printed_lines == 0 && self.args.grep.is_some() {
            self.io.print_note_line(
                "no line matches; `--grep` takes plain text, and is case-sensitive",
            );
        }
    }

    /// Returns the run with only the selected highlights. With `--grep` or `--quiet` there are none, because highlights
    /// are not lines of text.
    fn with_selected_highlights(&self, outcome: &Outcome) -> Outcome {
        let mut shown = outcome.clone();
        if let Some(until) = &self.args.until {
            shown.virtual_ns = shown.virtual_ns.min(until.0.as_nanos());
        }
        let end = shown.virtual_ns;
        let hides_highlights = self.args.quiet || self.args.grep.is_some();
        let is_shown = |highlight: &Highlight| {
            let node = highlight.node.map(|node| format!("n{node}"));
            let is_selected = self.selected_nodes.is_empty()
                || node.is_none_or(|node| self.selected_nodes.contains(&node));
            is_selected && highlight.at_ns <= end && !hides_highlights
        };
        let before_gap = shown.highlights.iter().take(shown.highlights_gap);
        shown.highlights_gap = before_gap.filter(|highlight| is_shown(highlight)).count();
        shown.highlights.retain(is_shown);
        shown
    }

    /// Returns true if a process such as `n1/p2` belongs to a selected node.
    fn is_selected(&self, process: &str) -> bool {
        let node = process.split('/').next().unwrap_or(process);
        self.selected_nodes.iter().any(|selected| selected == node)
    }

    /// Returns true if a line involves a selected node. Lines without any process always count. A reply that arrives at
    /// a client counts for the node that sent it.
    fn involves_selected_node(&mut self, line: &TraceLine) -> bool {
        if self.selected_nodes.is_empty() {
            return true;
        }
        let process = line.process.as_deref();
        let peer = line.peer.as_deref();
        let is_selected = match (process, peer) {
            (None, None) => true,
            (None, Some(_)) => {
                line.cause.and_then(|cause| self.pending_replies.remove(&cause)).unwrap_or(false)
            }
            _ => [process, peer].into_iter().flatten().any(|name| self.is_selected(name)),
        };
        if line.kind == "replied" {
            self.pending_replies.insert(line.line, is_selected);
            if self.pending_replies.len() > MAX_PENDING_REPLIES {
                self.pending_replies.pop_first();
            }
        }
        is_selected
    }
}

impl Recorder for TracePrinter<'_> {
    fn wants(&mut self, _: u64, at: TrueTime, _: Fingerprint) -> bool {
        if self.io.is_stdout_unusable() {
            self.is_output_unusable.store(true, Ordering::Relaxed);
        }
        let is_too_early = self.args.from.is_some_and(|from| at.0 < from.0.as_nanos());
        let is_too_late = self.args.until.is_some_and(|until| at.0 > until.0.as_nanos());
        !(self.args.quiet || is_too_early || is_too_late || self.io.is_stdout_unusable())
    }

    fn wants_states(&self) -> bool {
        self.args.state
    }

    fn take(&mut self, mut line: TraceLine) {
        if !self.involves_selected_node(&line) {
            return;
        }
        // Programs read the other formats, and expect numbers.
        if self.args.format == TraceFormat::Human {
            // Such a fact of a real program is only for the checks or the fingerprint.
            if line.kind == "fact" && line.what.is_empty() {
                return;
            }
            line = self.names.in_trace_line(line);
        }
        let fields =
            [Some(&line.kind), line.process.as_ref(), line.peer.as_ref(), Some(&line.what)];
        let mut fields = fields.into_iter().flatten();
        if let Some(pattern) = &self.args.grep
            && !fields.any(|field| field.contains(pattern))
        {
            return;
        }
        self.printed_lines += 1;
        let _ = match self.args.format {
            TraceFormat::Human => {
                self.io.print(&(trace_line(self.io.style(), &line) + "\n"));
                Ok(())
            }
            TraceFormat::Json => serde_json::to_writer(&mut *self.io, &line)
                .map_err(Into::into)
                .and_then(|()| self.io.write_all(b"\n")),
            TraceFormat::Chrome => self.chrome.write_line(self.io, &line),
            TraceFormat::Shiviz => self.shiviz.write_line(self.io, &line),
        };
    }
}
