//! Says in words what a program has seen and done in a step.

use super::TraceStep;
use super::connections::link_of;
use super::wording::{Narrator, is_sync};
use crate::formatting::{format_count, format_number, printable_text};
use crate::story::values::{round_times, words_in};
use interregnum_core::{Activity, FileActivity, HexDump, Link, LogLevel, ShortBytes, Span};
use interregnum_sim::campaign::recording::LogLine;
use interregnum_sim::cluster::event::{CrashCause, EventKind as Kind};
use interregnum_sim::record::traced::{Detail, TracedEvent};
use std::collections::BTreeSet;
use std::ops::Range;

/// A longer step loses its least important phrases.
const MAX_STEP_CHARS: usize = 380;
const MAX_LINE_CHARS: usize = 140;
/// The most reads or writes in a row that are shown one by one.
const MAX_PARTS: usize = 3;
/// A read says when its bytes were sent if that was longer ago, and a write says that it was never read.
pub(crate) const LATE_NS: u64 = 50_000_000;
/// The most bytes of one read or write that a page shows, and the most of these for one step.
const MAX_WHOLE_BYTES: usize = 64 << 10;
const MAX_WHOLE_VALUES: usize = 4;

/// The words for some activities, or for a line.
struct Clause {
    words: String,
    /// The same words with only the length of their data, if they have data.
    without_data: Option<String>,
    /// The clauses with the lowest weight are left out first.
    weight: u8,
    thread: Option<u64>,
}

/// The weight of a line that runs which pass do not print, and of a change of a role. These are never left out.
const ALWAYS_SHOWN: u8 = 5;
/// A dump of a crash has hundreds of such lines, and its first ones name the cause.
const MAX_ALWAYS_SHOWN: usize = 8;

/// An activity with the index of its line in the step.
type Placed<'t> = (usize, &'t Activity);

fn bytes_of(activity: &Activity) -> Option<&[u8]> {
    match activity {
        Activity::Reads { bytes, .. } | Activity::Writes { bytes, .. } => Some(bytes),
        Activity::File {
            operation: FileActivity::Read { bytes, .. } | FileActivity::Write { bytes, .. },
            ..
        } => Some(bytes),
        _ => None,
    }
}

/// Returns the words of an activity by which it can be related to others, such as keys and values.
pub(crate) fn words_of(activity: &Activity) -> Vec<String> {
    match (LogLine::of(activity), bytes_of(activity)) {
        (Some(line), _) => words_in(line.text.as_bytes()),
        (None, Some(bytes)) => words_in(bytes),
        (None, None) => Vec::new(),
    }
}

/// Returns a text that is the same for similar activities: their kind, and the first word of their data or their path.
pub(crate) fn shape_of(activity: &Activity) -> String {
    let first_word = || {
        let first = words_of(activity).into_iter().next().unwrap_or_default();
        first.replace(|it: char| !it.is_alphabetic(), "")
    };
    match activity {
        Activity::File { path, operation } => {
            format!(
                "{:?} {}",
                std::mem::discriminant(operation),
                path.replace(char::is_numeric, "")
            )
        }
        Activity::Writes { bytes, offered, .. } if bytes.len() < *offered => "a part".to_owned(),
        Activity::Rests { .. } => "a rest".to_owned(),
        Activity::Loses { error, .. } => error.clone(),
        Activity::Exits(text) | Activity::Undergoes(text) => text.clone(),
        _ if let Some(line) = LogLine::of(activity) => line.pattern(),
        _ => format!("{:?} {}", std::mem::discriminant(activity), first_word()),
    }
}

/// Returns true if an activity only opens or closes a connection in the usual way.
pub(crate) const fn is_formality(activity: &Activity) -> bool {
    match activity {
        Activity::Connects(_) | Activity::Accepts(_) | Activity::EndsWriting(_) => true,
        Activity::Closes { unread, .. } => *unread == 0,
        Activity::Reads { bytes, .. } => bytes.is_empty(),
        _ => false,
    }
}

/// Returns the range of its stream or file that an activity has read or written.
fn range_of(activity: &Activity) -> Option<Range<u64>> {
    let start = match activity {
        Activity::Reads { position, .. } | Activity::Writes { position, .. } => *position,
        Activity::File {
            operation: FileActivity::Read { offset, .. } | FileActivity::Write { offset, .. },
            ..
        } => *offset,
        _ => return None,
    };
    Some(start..start + bytes_of(activity)?.len() as u64).filter(|range| !range.is_empty())
}

/// Returns true if a read or a write goes on where another has ended, so that one clause tells both.
fn continues(one: &Activity, next: &Activity) -> bool {
    use Activity::{File, Reads, Writes};
    if range_of(one).zip(range_of(next)).is_none_or(|(one, next)| one.end != next.start) {
        return false;
    }
    match (one, next) {
        (Reads { .. }, Reads { .. }) => link_of(one) == link_of(next),
        (Writes { bytes, offered, .. }, Writes { bytes: more, offered: wanted, .. }) => {
            link_of(one) == link_of(next) && bytes.len() == *offered && more.len() == *wanted
        }
        (File { path, operation }, File { path: other, operation: later }) => {
            path == other && std::mem::discriminant(operation) == std::mem::discriminant(later)
        }
        _ => false,
    }
}

fn data_of(run: &[Placed<'_>]) -> String {
    let parts = Vec::from_iter(run.iter().filter_map(|(_, activity)| bytes_of(activity)));
    let whole = parts.concat();
    if parts.len() > MAX_PARTS || ShortBytes(&whole).is_cut() && parts.len() > 1 {
        return format!("{} in {} calls", ShortBytes(&whole), parts.len());
    }
    Vec::from_iter(parts.iter().map(|part| ShortBytes(part).to_string())).join(", then ")
}

/// Both ends give a connection the same name.
pub(crate) fn name_of(link: Link) -> String {
    let Link { own_port, peer_port, .. } = link;
    format!(
        "{}{}↔{}",
        if link.is_udp { "UDP " } else { "" },
        own_port.max(peer_port),
        own_port.min(peer_port)
    )
}

/// Returns the data and the lines of a step that its words do not show in full.
pub(crate) fn whole_values(step: &TraceStep<'_>) -> Vec<String> {
    let mut values = Vec::new();
    let activities = Vec::from_iter(step.activities());
    for run in activities.chunk_by(|one, next| continues(one, next)) {
        let bytes = Vec::from_iter(run.iter().filter_map(|it| bytes_of(it))).concat();
        let shown = &bytes[..bytes.len().min(MAX_WHOLE_BYTES)];
        if ShortBytes(&bytes).is_cut() {
            let text = str::from_utf8(shown)
                .ok()
                .filter(|text| !text.contains(|it: char| it.is_control() && !it.is_whitespace()));
            let mut value = text.map_or_else(|| HexDump(shown).to_string(), str::to_owned);
            if shown.len() < bytes.len() {
                value += &format!(
                    "… and {}",
                    format_count((bytes.len() - shown.len()) as u64, "further byte")
                );
            }
            values.push(value);
        } else if let Some(line) =
            LogLine::of(run[0]).filter(|line| line.text.len() > MAX_LINE_CHARS)
        {
            values.push(line.text[..line.text.floor_char_boundary(MAX_WHOLE_BYTES)].to_owned());
        }
    }
    values.split_off(values.len().saturating_sub(MAX_WHOLE_VALUES))
}

impl<'t> Narrator<'_, 't> {
    /// Describes a step of a program. `followed` has the lines that are never left out.
    pub(crate) fn describe_program(&self, index: usize, followed: &BTreeSet<u64>) -> String {
        let step = &self.steps.all[index];
        let mut clauses = Vec::new();
        let mut pending = Vec::<Placed<'t>>::new();
        let mut link = None;
        for (number, line) in step.lines.iter().enumerate() {
            let mut words = Vec::from_iter(line.notes.iter().map(|note| printable_text(note)));
            let begins_sync = pending.last().is_some_and(|(_, it)| {
                matches!(it, Activity::File { operation: FileActivity::Sync, .. })
            });
            let is_told = line.kind == Kind::DiskDone
                && (begins_sync || !is_sync(line) || line.is_sync_of_name());
            let is_lost_sector = line.kind == Kind::Forgotten && self.lost_write(line).is_silent();
            if !line.is_silent() && !is_told && !is_lost_sector {
                let own = match line.kind {
                    Kind::DiskDone if number > 0 && line.value() == "()" => "syncs".to_owned(),
                    _ => self.describe_line(line),
                };
                words.insert(0, round_times(&own));
            }
            if !words.is_empty() {
                self.add_clauses(
                    index,
                    followed,
                    &std::mem::take(&mut pending),
                    &mut link,
                    &mut clauses,
                );
            }
            let is_needed = number == 0 || followed.contains(&line.line) || line.call().is_some();
            for words in words {
                clauses.push(Clause {
                    words,
                    without_data: None,
                    weight: if is_needed { 4 } else { 2 },
                    thread: None,
                });
            }
            pending.extend(line.activities.iter().map(|it| (number, &it.activity)));
        }
        self.add_clauses(index, followed, &pending, &mut link, &mut clauses);
        shortened(clauses)
    }

    /// Describes one activity without its step.
    pub(crate) fn describe_activity(&self, index: usize, placed: Placed<'_>) -> String {
        self.words_for(index, &[placed], &mut None)
    }

    /// `link` is the connection that the step has named last.
    fn add_clauses(
        &self,
        index: usize,
        followed: &BTreeSet<u64>,
        activities: &[Placed<'_>],
        link: &mut Option<Link>,
        clauses: &mut Vec<Clause>,
    ) {
        for run in activities.chunk_by(|one, next| continues(one.1, next.1)) {
            let (number, first) = run[0];
            if LogLine::of(first).is_some_and(|line| line.text.is_empty()) {
                continue;
            }
            let line = self.steps.all[index].lines[number];
            let has_name =
                run.iter().flat_map(|it| words_of(it.1)).any(|word| self.names.contains(&word));
            let weight = match first {
                Activity::ChangesRole { .. } => ALWAYS_SHOWN,
                _ if self.is_unusual(first) => ALWAYS_SHOWN,
                Activity::Prints(_) if followed.contains(&line.line) => 4,
                Activity::Exits(_) | Activity::Undergoes(_) => 4,
                Activity::Loses { .. } | Activity::Rests { .. } => 4,
                _ if has_name || LogLine::of(first).is_some_and(LogLine::is_warning) => 3,
                Activity::Prints(_) | Activity::Logs(..) => 1,
                _ if is_formality(first) && *link == link_of(first) => 0,
                _ => 2,
            };
            let words = self.words_for(index, run, link);
            let length: usize = run.iter().filter_map(|it| bytes_of(it.1)).map(<[u8]>::len).sum();
            let without_data = (length > 0 && !has_name)
                .then(|| words.replacen(&data_of(run), &format_count(length as u64, "byte"), 1));
            let told = line.activities.iter().find(|it| std::ptr::eq(&it.activity, first));
            let has_threads = self.steps.with_threads.contains(self.steps.all[index].actor());
            let thread = told.and_then(|it| it.task).filter(|_| has_threads);
            clauses.push(Clause { words, without_data, weight, thread });
        }
    }

    fn is_unusual(&self, activity: &Activity) -> bool {
        let line = LogLine::of(activity);
        line.zip(self.usual_lines).is_some_and(|(line, usual)| !usual.contains(&line.pattern()))
    }

    fn words_for(&self, index: usize, run: &[Placed<'_>], named: &mut Option<Link>) -> String {
        let (number, first) = run[0];
        let step = &self.steps.all[index];
        if let Some(link) = link_of(first) {
            let is_named = named.replace(link) == Some(link);
            return self.words_for_socket(index, run, link, is_named);
        }
        match first {
            Activity::Prints(text) => format!("prints `{}`", self.excerpt(text)),
            Activity::Logs(LogLevel::Error, text) => {
                format!("logs the error `{}`", self.excerpt(text))
            }
            Activity::Logs(LogLevel::Warn, text) => format!("warns `{}`", self.excerpt(text)),
            Activity::Logs(_, text) => format!("logs `{}`", self.excerpt(text)),
            Activity::Exits(words) | Activity::Undergoes(words) | Activity::Rests { words, .. } => {
                printable_text(words)
            }
            Activity::ChangesRole { name, has_role: true } => format!("takes the role `{name}`"),
            Activity::ChangesRole { name, has_role: false } => {
                format!("gives up the role `{name}`")
            }
            Activity::File { path, operation: FileActivity::Sync } => {
                let next = step.lines[number + 1..]
                    .iter()
                    .find(|line| !line.is_silent() || !line.activities.is_empty());
                let is_last = step.lines[number]
                    .activities
                    .last()
                    .is_some_and(|it| std::ptr::eq(&it.activity, first));
                let verb =
                    if is_last && next.is_some_and(is_sync) { "syncs" } else { "begins to sync" };
                if path.is_empty() {
                    format!("{verb} all files")
                } else {
                    format!("{verb} {}", quoted(path))
                }
            }
            Activity::File { path, operation } => {
                let path = quoted(path);
                let words = match operation {
                    FileActivity::Read { offset, .. } => {
                        return format!("reads {} from {path}{}", data_of(run), at_byte(*offset));
                    }
                    FileActivity::Write { offset, .. } => {
                        format!("writes {} to {path}{}", data_of(run), at_byte(*offset))
                    }
                    FileActivity::Resize(length) => {
                        format!("sets the length of {path} to {}", format_number(*length))
                    }
                    FileActivity::Create => format!("creates {path}"),
                    FileActivity::Link(target) => format!("links {path} to {}", quoted(target)),
                    FileActivity::RenameFrom(old) => format!("renames {} to {path}", quoted(old)),
                    _ => format!("removes {path}"),
                };
                words + &self.fate_of_change(step.lines[run[run.len() - 1].0])
            }
            _ => String::new(),
        }
    }

    fn words_for_socket(
        &self,
        index: usize,
        run: &[Placed<'_>],
        link: Link,
        is_named: bool,
    ) -> String {
        let (number, first) = run[0];
        let line = self.steps.all[index].lines[number];
        let peer = self.nodes.nodes.of_node(link.peer);
        let name = name_of(link);
        let other_end =
            |word: &str| if is_named { String::new() } else { format!(" {word} {peer} on {name}") };
        let connection = if is_named {
            "the connection".to_owned()
        } else {
            format!("the connection {name} with {peer}")
        };
        match first {
            Activity::Connects(_) => format!("connects to {peer} on {name}"),
            Activity::Accepts(_) => format!("accepts {name} from {peer}"),
            Activity::Reads { bytes, .. } if bytes.is_empty() && !link.is_udp => {
                format!("reads the end of the stream{}", other_end("from"))
            }
            Activity::Reads { position, .. } => {
                let writer = self.steps.connections.writers.get(&(index, link, *position));
                let sent_at_ns = match writer {
                    Some(writer) => Some(self.steps.all[*writer].last_ns()),
                    None if link.is_udp => line.sent_at.map(|at| at.0),
                    None => None,
                };
                let delay = match sent_at_ns {
                    Some(at_ns) if line.at_ns > at_ns + LATE_NS => {
                        round_times(&format!(" (sent at {})", Span::nanos(at_ns)))
                    }
                    _ => String::new(),
                };
                format!("reads {}{}{delay}", data_of(run), other_end("from"))
            }
            Activity::Writes { position, bytes, offered, .. } => {
                let mut words = format!("sends {}{}", data_of(run), other_end("to"));
                if bytes.len() < *offered {
                    words +=
                        &format!(" (the socket takes only {} of {offered} bytes)", bytes.len());
                }
                if link.is_udp {
                    words += self.loss(line);
                } else if self.steps.connections.is_unread(index, link, *position)
                    && line.at_ns + LATE_NS < self.steps.failed_at_ns
                {
                    words += " (never read)";
                }
                words
            }
            Activity::EndsWriting(_) => format!("ends its stream{}", other_end("to")),
            Activity::Closes { unread: 0, .. } => format!("closes {connection}"),
            Activity::Closes { unread, .. } => {
                format!("closes {connection} with {}", format_count(*unread as u64, "unread byte"))
            }
            Activity::Loses { error, .. } => format!("{connection} fails: {error}"),
            _ => String::new(),
        }
    }

    /// Says if a change of a file was not synced. The step of a power failure tells whether it has survived.
    fn fate_of_change(&self, write: &TracedEvent) -> String {
        if write.kind != Kind::Written || write.line < self.steps.complete_from {
            return String::new();
        }
        let Some(fate) = self.steps.fates.get(&write.line) else {
            return " (never synced)".to_owned();
        };
        let is_at_failure = self
            .steps
            .power_failures
            .iter()
            .any(|it| it.at_ns == fate.at_ns && Some(it.node.to_string()) == write.process);
        // A sync can end in the very instant of a power failure.
        let is_before_stop = || {
            let mut stops = self.steps.all.iter().map(TraceStep::first);
            stops.any(|it| {
                it.detail == Some(Detail::Stop(CrashCause::Power))
                    && (it.at_ns, &it.process) == (fate.at_ns, &write.process)
                    && it.line > fate.line
            })
        };
        match fate.kind {
            _ if is_at_failure && (fate.kind != Kind::Durable || !is_before_stop()) => round_times(
                &format!(" (still unsynced when the power fails at {})", Span::nanos(fate.at_ns)),
            ),
            Kind::Durable => String::new(),
            _ => " (a failed sync loses that)".to_owned(),
        }
    }

    /// Cuts a long line. It keeps its beginning, its end, and the first name of the failure between them.
    fn excerpt(&self, text: &str) -> String {
        let characters = Vec::from_iter(text.chars());
        if characters.len() <= MAX_LINE_CHARS {
            return printable_text(text);
        }
        let part = |range: &[char]| printable_text(&String::from_iter(range));
        let (start, rest) = characters.split_at(MAX_LINE_CHARS / 4);
        let (middle, end) = rest.split_at(rest.len() - MAX_LINE_CHARS / 4);
        let middle_text = part(middle);
        let is_named =
            |word: &&str| words_in(word.as_bytes()).iter().any(|it| self.names.contains(it));
        match middle_text.split(' ').find(is_named) {
            Some(named) => format!("{}… {named:.60} …{}", part(start), part(end)),
            // A printed line often begins with a time, and ends with its message.
            None => {
                format!("{}…{}", part(start), part(&rest[rest.len() - MAX_LINE_CHARS * 3 / 4..]))
            }
        }
    }
}

fn quoted(path: &str) -> String {
    format!("`{}`", printable_text(path))
}

fn at_byte(offset: u64) -> String {
    if offset == 0 { String::new() } else { format!(" at byte {}", format_number(offset)) }
}

/// Joins the clauses. If they are too long, data gives way first. Then those with the lowest weight are only counted, the earliest
/// first.
fn shortened(mut clauses: Vec<Clause>) -> String {
    let mut order = Vec::from_iter(0..clauses.len());
    order.sort_by_key(|index| std::cmp::Reverse((clauses[*index].weight, *index)));
    let mut excess = clauses
        .iter()
        .map(|it| it.words.chars().count())
        .sum::<usize>()
        .saturating_sub(MAX_STEP_CHARS);
    for index in order.iter().rev() {
        let clause = &mut clauses[*index];
        if let Some(short) =
            clause.without_data.take().filter(|it| excess > 0 && it.len() < clause.words.len())
        {
            excess = excess.saturating_sub(clause.words.len() - short.len());
            clause.words = short;
        }
    }
    let always_shown = (0..clauses.len()).filter(|index| clauses[*index].weight == ALWAYS_SHOWN);
    let mut kept = BTreeSet::from_iter(always_shown.take(MAX_ALWAYS_SHOWN));
    let min_count = kept.len() + 3;
    let mut length = 0;
    for index in order.into_iter().filter(|index| clauses[*index].weight < ALWAYS_SHOWN) {
        length += clauses[index].words.chars().count();
        if kept.len() < min_count
            || length <= MAX_STEP_CHARS * if clauses[index].weight > 3 { 2 } else { 1 }
        {
            kept.insert(index);
        }
    }
    let mut named_thread = None;
    let mut texts = Vec::new();
    let indices = Vec::from_iter(0..clauses.len());
    for run in indices.chunk_by(|one, next| !kept.contains(one) && !kept.contains(next)) {
        if kept.contains(&run[0]) {
            let Clause { words, thread, .. } = &clauses[run[0]];
            match thread.filter(|thread| named_thread.replace(*thread) != Some(*thread)) {
                Some(thread) => texts.push(format!("(thread {thread}) {words}")),
                None => texts.push(words.clone()),
            }
        } else {
            texts.push(format!("… {} more", run.len()));
        }
    }
    texts.join("; ")
}
