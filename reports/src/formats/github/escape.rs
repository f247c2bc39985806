//! Escapes text, so that neither Markdown nor GitHub's runner interprets it.

use crate::formatting::{abridged, printable_text};

/// The highest number of characters of a text within a line, and of a line in a code block, and the highest number of
/// lines in a code block.
const MAX_INLINE_CHARS: usize = 300;
const MAX_LINE_CHARS: usize = 2_000;
const MAX_LINES: usize = 60;

/// Escapes text within a line of Markdown.
pub(super) fn escape_inline(text: &str) -> String {
    escape_abridged(text, MAX_INLINE_CHARS)
}

pub(super) fn escape_abridged(text: &str, max_chars: usize) -> String {
    let mut escaped = String::with_capacity(text.len());
    for c in without_commands(text, max_chars).chars() {
        match c {
            '&' => escaped.push_str("&amp;"),
            '<' => escaped.push_str("&lt;"),
            '>' => escaped.push_str("&gt;"),
            '\\' | '`' | '*' | '_' | '[' | ']' | '|' | '~' | '#' | '!' | '$' | '@' => {
                escaped.push('\\');
                escaped.push(c);
            }
            // A colon could create a link or an emoji.
            ':' => escaped.push_str("&#58;"),
            _ => escaped.push(c),
        }
    }
    escaped.replace("www.", "www&#46;")
}

/// Puts lines of text into a code block that none of them can close.
pub(super) fn code_block(text: &str) -> String {
    let mut lines: Vec<_> =
        text.trim_end().lines().map(|line| without_commands(line, MAX_LINE_CHARS)).collect();
    if lines.len() > MAX_LINES {
        // The last line is the command line that repeats the run, so it is kept.
        let last = lines.pop().unwrap_or_default();
        let left_out = lines.len() + 1 - MAX_LINES;
        lines.truncate(MAX_LINES - 1);
        lines.push(format!("... {left_out} lines are left out"));
        lines.push(last);
    }
    let text = lines.join("\n");
    let ticks = text.split(|c| c != '`').map(str::len).max().unwrap_or(0);
    let fence = "`".repeat(3.max(ticks + 1));
    format!("{fence}text\n{text}\n{fence}\n\n")
}

/// Escapes the message of a command for the runner.
pub(super) fn escape_message(text: &str) -> String {
    let text: Vec<_> =
        text.split('\n').map(|line| without_commands(line, MAX_LINE_CHARS)).collect();
    text.join("\n").replace('%', "%25").replace('\r', "%0D").replace('\n', "%0A")
}

/// Escapes the value of a property in a command for the runner.
pub(super) fn escape_property(text: &str) -> String {
    escape_message(&without_commands(text, MAX_LINE_CHARS)).replace(':', "%3A").replace(',', "%2C")
}

/// Removes control characters and the marks of commands: `::` at the beginning of a line, and the older `##[` anywhere.
fn without_commands(text: &str, max_chars: usize) -> String {
    let mut line = printable_text(&abridged(text, max_chars));
    if line.trim_start().starts_with("::") {
        line = line.replacen("::", ":·:", 1);
    }
    line.replace("##[", "##·[")
}
