//! Prints the trace of a run, and the answer to a question about it.

use super::TerminalStyle;
use crate::formatting::{format_number, format_time, shortened};
use crate::inspection::Answer;
use interregnum_sim::outcome::TraceLine;

/// The most characters of a value or a state.
const MAX_CHARS: usize = 1_000;

/// Returns the names of the columns.
#[must_use]
pub fn trace_header(style: TerminalStyle) -> String {
    style.bold(format!("{:>8}  {:>14}  {:<8}  {:<12}  what", "event", "time", "process", "kind"))
}

/// Formats one line of the trace. If the line contains the state of the process, that follows on a second line.
#[must_use]
pub fn trace_line(style: TerminalStyle, line: &TraceLine) -> String {
    let process = line.process.as_deref().unwrap_or("");
    // Padding comes before colours, because it must not count colour codes.
    let event = style.dim(format_args!("{:>8}", line.event));
    let time = format_time(line.at_ns);
    let kind = style.cyan(format_args!("{:<12}", line.kind));
    let (arrow, peer, gap) = match (line.peer.as_deref(), line.kind.as_str()) {
        (None, _) => ("", "", ""),
        (Some(peer), "sent" | "notified") => ("→ ", peer, "  "),
        (Some(peer), _) => ("← ", peer, "  "),
    };
    let what = cut(style, &line.what);
    let mut text = format!("{event}  {time:>14}  {process:<8}  {kind}  {arrow}{peer}{gap}{what}");
    text.truncate(text.trim_end().len());
    if let Some(state) = &line.state {
        let state = style.dim(format!("state before: {}", cut(style, state)));
        text.push_str(&format!("\n{:40}{state}", ""));
    }
    text
}

/// Prints the rows of an answer.
#[must_use]
pub fn answer(style: TerminalStyle, answer: &Answer) -> String {
    let mut text = String::new();
    for (depth, row) in &answer.0 {
        let row = style.printable(row);
        let row = if *depth == 0 { style.bold(row) } else { row };
        text += &style.wrapped(&"  ".repeat(*depth), 2 * depth + 4, &row);
    }
    text
}

fn cut(style: TerminalStyle, text: &str) -> String {
    let Some(short) = shortened(text, MAX_CHARS) else { return style.printable(text) };
    let more = format_number(text[short.len()..].chars().count() as u64);
    format!("{}… ({more} more characters with --format json)", style.printable(short))
}
