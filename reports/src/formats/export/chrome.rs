//! Writes traces in Chrome's trace event format, which Perfetto and Firefox's profiler can open too.
//!
//! In this format, each node is a process, and its processes are threads. The number of a node's process is higher by
//! one than that of the node. All clients together are one process.
//! Leadership, stops and pauses are spans. A message is a flow between two slices. A fault is an asynchronous span with
//! an instant at its beginning. Slices last 1 ns, because flows must be bound to slices.
//!
//! Perfetto binds each end of a flow to the slice that lasts at its time, and cannot tell apart slices that begin together. So
//! the lines of one virtual time are moved apart by 1 ns each.
//!
//! Times are in microseconds with three decimals, and are computed without floats.

use super::RecentLines;
use crate::formats::highlight_bars::{Bar, bars_of};
use crate::formatting::printable_text;
use interregnum_sim::check::HighlightKind;
use interregnum_sim::outcome::{Outcome, TraceLine, node_number, part_number};
use serde::Serialize;
use serde_json::Value;
use serde_json::value::RawValue;
use std::collections::BTreeSet;
use std::io::{self, Write};

/// The process numbers for clients, for faults and for everything else.
const CLIENTS_PROCESS: u64 = 1_000;
const FAULTS_PROCESS: u64 = 1_001;
const OTHERS_PROCESS: u64 = 1_002;
/// The thread numbers for the spans of a node. They are higher than those of its processes.
const LEADER_THREAD: u64 = 300;
const DOWN_THREAD: u64 = 301;
const PAUSED_THREAD: u64 = 302;

/// The kinds of lines that can cause a line on another track.
const ARROW_STARTS: [&str; 4] = ["asked", "notified", "replied", "sent"];

/// The threads of each process have numbers of their own: so many times that of the process, plus that of the track. Perfetto takes
/// equal numbers for one thread, and replaces the number 0.
const THREADS_PER_PROCESS: u64 = 1_000_000;

/// The number of a process, and that of a track within it.
type Track = (u64, u64);

/// A trace that is being written. Each method takes the writer.
#[derive(Debug, Default)]
pub struct ChromeTrace {
    has_events: bool,
    /// The time at which the last slice ends.
    free_from_ns: u64,
    /// The tracks and the times of earlier lines at which arrows can start.
    arrow_starts: RecentLines<(Track, u64)>,
    /// The tracks that already have a name.
    named_tracks: BTreeSet<Track>,
}

/// An event with the field names of the format: category, phase, process, thread, time and duration.
#[derive(Default, Serialize)]
struct ChromeEvent<'e> {
    name: &'e str,
    cat: &'e str,
    ph: &'e str,
    pid: u64,
    tid: u64,
    #[serde(skip_serializing_if = "Option::is_none")]
    ts: Option<Box<RawValue>>,
    #[serde(skip_serializing_if = "Option::is_none")]
    dur: Option<Box<RawValue>>,
    /// The number that connects the parts of a flow or of an asynchronous span.
    #[serde(skip_serializing_if = "Option::is_none")]
    id: Option<u64>,
    /// `e` binds the end of a flow to the slice around it.
    #[serde(skip_serializing_if = "Option::is_none")]
    bp: Option<&'e str>,
    /// `g` makes an instant visible on all tracks.
    #[serde(skip_serializing_if = "Option::is_none")]
    s: Option<&'e str>,
    #[serde(skip_serializing_if = "Option::is_none")]
    args: Option<Value>,
}

impl<'e> ChromeEvent<'e> {
    fn new(name: &'e str, cat: &'e str, ph: &'e str, (pid, track): Track, at_ns: u64) -> Self {
        let tid = (pid * THREADS_PER_PROCESS).saturating_add(track);
        Self { name, cat, ph, pid, tid, ts: micros(at_ns), ..Self::default() }
    }
}

fn micros(nanos: u64) -> Option<Box<RawValue>> {
    RawValue::from_string(format!("{}.{:03}", nanos / 1_000, nanos % 1_000)).ok()
}

impl ChromeTrace {
    /// Begins the document.
    ///
    /// # Errors
    /// Returns an error if writing fails.
    pub fn begin(&self, writer: &mut dyn Write) -> io::Result<()> {
        writer.write_all(b"{\"displayTimeUnit\":\"ns\",\"traceEvents\":[")
    }

    fn write_event(&mut self, writer: &mut dyn Write, event: &ChromeEvent<'_>) -> io::Result<()> {
        writer.write_all(if self.has_events { b",\n" } else { b"\n" })?;
        self.has_events = true;
        serde_json::to_writer(writer, event)?;
        Ok(())
    }

    /// Names a track when it first appears.
    fn name_track(&mut self, writer: &mut dyn Write, (pid, tid): Track) -> io::Result<()> {
        if !self.named_tracks.insert((pid, tid)) {
            return Ok(());
        }
        let process = match pid {
            CLIENTS_PROCESS => "clients".to_owned(),
            FAULTS_PROCESS => "faults".to_owned(),
            OTHERS_PROCESS => "others".to_owned(),
            node => format!("n{}", node - 1),
        };
        let thread = match (pid, tid) {
            (CLIENTS_PROCESS, client) => format!("client-{client}"),
            (FAULTS_PROCESS | OTHERS_PROCESS, _) => process.clone(),
            (_, LEADER_THREAD) => "leads".to_owned(),
            (_, DOWN_THREAD) => "down".to_owned(),
            (_, PAUSED_THREAD) => "paused".to_owned(),
            (_, part) => format!("p{part}"),
        };
        for (name, args) in [
            ("process_name", serde_json::json!({ "name": process })),
            ("process_sort_index", serde_json::json!({ "sort_index": pid })),
            ("thread_name", serde_json::json!({ "name": thread })),
        ] {
            let metadata = ChromeEvent::new(name, "__metadata", "M", (pid, tid), 0);
            self.write_event(writer, &ChromeEvent { ts: None, args: Some(args), ..metadata })?;
        }
        Ok(())
    }

    /// Writes a line as a slice on the track of its process, and an arrow from the line that caused it.
    ///
    /// # Errors
    /// Returns an error if writing fails.
    pub fn write_line(&mut self, writer: &mut dyn Write, line: &TraceLine) -> io::Result<()> {
        let [process_or_client, _] = line.ends();
        let track = process_or_client.map_or((FAULTS_PROCESS, 0), track_of);
        self.name_track(writer, track)?;
        let first_word = line.what.split([' ', '{']).next().unwrap_or("");
        let [kind, what, first_word] = [&line.kind, &line.what, first_word].map(printable_text);
        let name = format!("{kind} {first_word}");
        let args = serde_json::json!({
            "line": line.line,
            "event": line.event,
            "peer": line.peer.as_deref().map(printable_text),
            "what": what,
            "found": line.state.as_deref().map(printable_text),
        });
        let at_ns = line.at_ns.max(self.free_from_ns);
        self.free_from_ns = at_ns.saturating_add(1);
        let slice = ChromeEvent::new(name.trim_end(), &kind, "X", track, at_ns);
        self.write_event(writer, &ChromeEvent { dur: micros(1), args: Some(args), ..slice })?;
        self.write_arrow(writer, line, track, at_ns)?;
        if line.kind == "fault-began" {
            let instant = ChromeEvent::new(&what, "fault", "i", track, at_ns);
            self.write_event(writer, &ChromeEvent { s: Some("g"), ..instant })?;
        }
        Ok(())
    }

    /// Writes an arrow to this line, if another track has the line that caused it.
    ///
    /// An arrow is a flow: two events with the same id, name and category. It has the id of its end, because a duplicated message
    /// causes two lines.
    fn write_arrow(
        &mut self,
        writer: &mut dyn Write,
        line: &TraceLine,
        track: Track,
        at_ns: u64,
    ) -> io::Result<()> {
        let flow = |ph, track, at_ns| ChromeEvent {
            id: Some(line.line),
            ..ChromeEvent::new("message", "message", ph, track, at_ns)
        };
        if let Some(cause) = line.cause
            && let Some(&(origin, caused_at_ns)) = self.arrow_starts.get(cause)
            && origin != track
        {
            self.write_event(writer, &flow("s", origin, caused_at_ns))?;
            self.write_event(writer, &ChromeEvent { bp: Some("e"), ..flow("f", track, at_ns) })?;
        }
        if ARROW_STARTS.contains(&line.kind.as_str()) {
            self.arrow_starts.remember(line.line, (track, at_ns), 0);
        }
        Ok(())
    }

    /// Ends the document with the spans of the run.
    ///
    /// # Errors
    /// Returns an error if writing fails.
    pub fn end(&mut self, writer: &mut dyn Write, outcome: &Outcome) -> io::Result<()> {
        let bars = bars_of(outcome, outcome.virtual_ns.max(1));
        for (number, bar) in (0..).zip(&bars) {
            self.write_bar(writer, number, bar)?;
        }
        self.close(writer)
    }

    /// Ends the document of an interrupted run, whose spans are not known.
    ///
    /// # Errors
    /// Returns an error if writing fails.
    pub fn close(&self, writer: &mut dyn Write) -> io::Result<()> {
        writer.write_all(b"\n]}\n")
    }

    /// Writes a fault or the condition of a node as a span. Faults may overlap, so they are asynchronous spans, each
    /// with a number that connects its beginning and its end. Each condition of a node has a track of its own.
    fn write_bar(&mut self, writer: &mut dyn Write, number: u64, bar: &Bar) -> io::Result<()> {
        let name = printable_text(&bar.label);
        let Some(node) = bar.node else {
            self.name_track(writer, (FAULTS_PROCESS, 0))?;
            for (ph, at) in [("b", bar.from), ("e", bar.to)] {
                let event = ChromeEvent::new(&name, "fault", ph, (FAULTS_PROCESS, 0), at);
                self.write_event(writer, &ChromeEvent { id: Some(number), ..event })?;
            }
            return Ok(());
        };
        let tid = match bar.kind {
            HighlightKind::Down => DOWN_THREAD,
            HighlightKind::Paused => PAUSED_THREAD,
            _ => LEADER_THREAD,
        };
        let pid = u64::from(node) + 1;
        self.name_track(writer, (pid, tid))?;
        let span = ChromeEvent::new(&name, "state", "X", (pid, tid), bar.from);
        let dur = micros(bar.to.saturating_sub(bar.from));
        self.write_event(writer, &ChromeEvent { dur, ..span })
    }
}

fn track_of(name: &str) -> Track {
    let client = name.strip_prefix("client-").and_then(|number| number.parse().ok());
    match (client, node_number(name), part_number(name)) {
        (Some(client), ..) => (CLIENTS_PROCESS, client),
        (None, Some(node), Some(part)) => (u64::from(node) + 1, u64::from(part)),
        _ => (OTHERS_PROCESS, 0),
    }
}

#[must_use]
pub(crate) fn chrome_trace(lines: &[TraceLine], outcome: &Outcome) -> String {
    let mut text = Vec::new();
    let mut document = ChromeTrace::default();
    // Writing to memory does not fail.
    let _ = document.begin(&mut text);
    for line in lines {
        let _ = document.write_line(&mut text, line);
    }
    let _ = document.end(&mut text, outcome);
    String::from_utf8(text).unwrap_or_default()
}
