//! Shows mistakes in scenario files together with the part of the file that contains them.
//!
//! `miette` draws the message. It receives only a part of the file, because a file may be a single line of a megabyte.
//! Characters that could control the terminal are replaced.

use crate::formatting::{abridged, printable_text};
use crate::terminal::TerminalStyle;
use interregnum_sim::scenario::LocatedMistake;
use miette::{
    Diagnostic, GraphicalReportHandler, GraphicalTheme, LabeledSpan, MietteError,
    MietteSpanContents, Severity, SourceCode, SourceSpan, SpanContents,
};
use std::fmt;

/// The highest number of characters shown on either side of a mistake in a long line.
const CONTEXT_CHARS: usize = 60;
/// The length up to which a line is shown in full.
const MAX_LINE_CHARS: usize = 110;
/// The highest number of characters that are underlined.
const MAX_MARKED_CHARS: usize = 60;
/// The highest number of characters in a message.
const MAX_MESSAGE_CHARS: usize = 600;
/// The highest number of characters in the path of a field.
const MAX_PATH_CHARS: usize = 120;

/// Shows the mistakes in the file at `path`.
#[must_use]
pub fn format_problems(
    style: TerminalStyle,
    path: &str,
    file: &[u8],
    problems: &[LocatedMistake],
) -> String {
    draw_problems(style, path, file, problems, Severity::Error)
}

/// Shows warnings about the file at `path`.
#[must_use]
pub fn format_warnings(
    style: TerminalStyle,
    path: &str,
    file: &[u8],
    warnings: &[LocatedMistake],
) -> String {
    draw_problems(style, path, file, warnings, Severity::Warning)
}

fn draw_problems(
    style: TerminalStyle,
    path: &str,
    file: &[u8],
    problems: &[LocatedMistake],
    severity: Severity,
) -> String {
    let theme =
        if style.color { GraphicalTheme::unicode() } else { GraphicalTheme::unicode_nocolor() };
    let handler = GraphicalReportHandler::new_themed(theme)
        .with_width(usize::from(style.width))
        .with_links(false);
    let (source, ..) = encoding_rs::UTF_8.decode(file);
    let mut text = String::new();
    for problem in problems {
        let diagnostic = ProblemDiagnostic::new(path, &source, problem, severity);
        // Writing to memory does not fail. If drawing fails nevertheless, the plain message is printed.
        if handler.render_report(&mut text, &diagnostic).is_err() {
            text.push_str(&format!("{path}:{}:{}: {problem:?}\n", problem.line, problem.column));
        }
        text.push('\n');
    }
    text
}

/// A mistake in the form that miette expects.
#[derive(Debug)]
struct ProblemDiagnostic<'p> {
    problem: &'p LocatedMistake,
    severity: Severity,
    path: String,
    /// The part of the file around the mistake.
    excerpt: String,
    marked: SourceSpan,
    /// The number of characters of the line that were cut off before the excerpt.
    cut_chars: usize,
}

impl<'p> ProblemDiagnostic<'p> {
    /// Cuts the excerpt out of the file. A short line is shown in full. Of a long line, only the mistake and a few
    /// characters around it are shown. Replacing characters changes the number of bytes, so the marked range is
    /// computed from the replaced text.
    fn new(path: &str, source: &str, problem: &'p LocatedMistake, severity: Severity) -> Self {
        let span = problem.span.start.min(source.len())..problem.span.end.min(source.len());
        let line_start = source[..span.start].rfind('\n').map_or(0, |newline| newline + 1);
        let line_end = source[span.start..].find('\n').map_or(source.len(), |n| span.start + n);
        let is_short = source[line_start..line_end].chars().nth(MAX_LINE_CHARS).is_none();
        let start = if is_short {
            line_start
        } else {
            position_before(source, span.start, CONTEXT_CHARS).max(line_start)
        };
        let marked_end =
            span.end.min(position_after(source, span.start, MAX_MARKED_CHARS)).min(line_end);
        let end = if is_short {
            line_end.max(marked_end)
        } else {
            position_after(source, marked_end, CONTEXT_CHARS).min(line_end)
        };
        let from = printable_text(&source[start..span.start]).len();
        Self {
            problem,
            severity,
            path: printable_text(path),
            excerpt: printable_text(&source[start..end]),
            marked: (from, printable_text(&source[span.start..marked_end]).len()).into(),
            cut_chars: source[line_start..start].chars().count(),
        }
    }
}

/// Limits the length of a text that may quote the file.
fn shorten(text: &str, max_chars: usize) -> String {
    printable_text(&abridged(text, max_chars))
}

/// Returns the byte position that is this many characters before `position`, or 0 if there are fewer.
fn position_before(text: &str, position: usize, char_count: usize) -> usize {
    let chars_before = text[..position].char_indices().rev().take(char_count);
    chars_before.last().map_or(position, |(index, _)| index)
}

/// Returns the byte position that is this many characters after `position`, or the end of the text.
fn position_after(text: &str, position: usize, char_count: usize) -> usize {
    let mut chars_after = text[position..].char_indices();
    chars_after.nth(char_count).map_or(text.len(), |(index, _)| position + index)
}

impl SourceCode for ProblemDiagnostic<'_> {
    fn read_span<'a>(
        &'a self,
        _: &SourceSpan,
        _: usize,
        _: usize,
    ) -> Result<Box<dyn SpanContents<'a> + 'a>, MietteError> {
        let path = self.path.clone();
        let text = self.excerpt.as_bytes();
        let span = SourceSpan::from((0, text.len()));
        let line = self.problem.line - 1;
        let column = self.problem.column - 1;
        Ok(Box::new(MietteSpanContents::new_named(path, text, span, line, column, 1)))
    }
}

impl fmt::Display for ProblemDiagnostic<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&shorten(&self.problem.message, MAX_MESSAGE_CHARS))
    }
}

impl std::error::Error for ProblemDiagnostic<'_> {}

impl Diagnostic for ProblemDiagnostic<'_> {
    fn severity(&self) -> Option<Severity> {
        Some(self.severity)
    }

    fn help<'a>(&'a self) -> Option<Box<dyn fmt::Display + 'a>> {
        let help = self.problem.help.as_ref()?;
        Some(Box::new(shorten(help, MAX_MESSAGE_CHARS)))
    }

    fn source_code(&self) -> Option<&dyn SourceCode> {
        Some(self)
    }

    fn labels(&self) -> Option<Box<dyn Iterator<Item = LabeledSpan> + '_>> {
        let path = &self.problem.path;
        let mut label =
            if path.is_empty() { "here".to_owned() } else { shorten(path, MAX_PATH_CHARS) };
        if self.cut_chars > 0 {
            label.push_str(&format!(" (column {})", self.problem.column));
        }
        Some(Box::new(std::iter::once(LabeledSpan::new_with_span(Some(label), self.marked))))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use interregnum_sim::registry::Registry;
    use interregnum_sim::registry::load_scenario;

    fn format_mistakes(file: &[u8]) -> String {
        let found = load_scenario(file, &Registry::new()).unwrap_err();
        format_problems(TerminalStyle::PLAIN, "a.json", file, &found)
    }

    #[test]
    fn a_megabyte_on_one_line_is_a_short_message() {
        let file = format!("{{\"a\": [{}], \"b\"; 1}}", "1, ".repeat(300_000) + "1");
        let text = format_mistakes(file.as_bytes());
        assert!(text.len() < 1_000, "{text}");
        assert!(text.contains("\"b\"; 1}"), "{text}");
    }

    #[test]
    fn a_name_of_a_megabyte_is_cut_wherever_it_is_quoted() {
        let long = "x".repeat(1_000_000);
        for file in [
            format!(r#"{{"version": 1, "title": "t", "system": "{long}"}}"#),
            format!(r#"{{"version": {}, "title": "t"}}"#, "9".repeat(1_000_000)),
            format!(
                r#"{{"version": 1, "title": "t", "system": "s", "cluster": {{"groups": {{"{long}": []}}}}}}"#
            ),
        ] {
            let text = format_mistakes(file.as_bytes());
            assert!(text.len() < 8_000 && text.contains('…'), "{}", text.len());
        }
    }

    #[test]
    fn a_file_cannot_steer_the_terminal() {
        let file = "{\"a\u{1b}[31m\u{9b}\u{202e}\": \u{1b}]0;pwned\u{7}}".as_bytes();
        let text = format_mistakes(file);
        assert!(
            text.chars().all(|c| c == '\n' || (!c.is_control() && c != '\u{202e}')),
            "{text:?}"
        );
    }

    #[test]
    fn every_cut_of_a_file_is_drawn() {
        let file = "{\n \"ä→𝄞\": [1,\r\n\t{\"b\": \"𝄞𝄞\"}], \"x\": tru\n}\n\n".as_bytes();
        for end in 0..=file.len() {
            assert!(format_mistakes(&file[..end]).contains("a.json:"), "{end}");
        }
    }
}
