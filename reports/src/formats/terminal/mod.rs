//! Prints reports to a terminal: stories, tables, failures and traces.

#[cfg(feature = "command")]
mod audit;
#[cfg(feature = "command")]
mod distributions;
pub(crate) mod failure;
#[cfg(feature = "command")]
pub(crate) mod overview;
#[cfg(feature = "command")]
pub(crate) mod run;
mod story;
#[cfg(feature = "command")]
mod table;
#[cfg(feature = "command")]
mod time_line;
mod trace;

#[cfg(feature = "command")]
pub use audit::audit;
pub(crate) use failure::failure_in;
pub use failure::{
    detailed_explanation, explained_failure, explanation, failure, hint_at_details, short_failure,
};
#[cfg(feature = "command")]
pub use overview::{Verbosity, campaign, changes_since, overview_parts};
#[cfg(feature = "command")]
pub use run::{brief_summary, short_summary, summary, summary_among_others, whole_story};
#[cfg(feature = "command")]
pub use table::table;
pub use trace::{answer, trace_header, trace_line};

use crate::formatting::printable_text;
use crate::tables::{Text, Tone};
use anstyle::{AnsiColor, Style};
use interregnum_sim::outcome::verdict::Verdict;
use std::fmt::Display;
use textwrap::{WordSeparator, WordSplitter, WrapAlgorithm};

/// The properties of the terminal.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct TerminalStyle {
    /// True to use colours. No information is given by colour alone.
    pub color: bool,
    /// The width in columns.
    pub width: u16,
}

impl TerminalStyle {
    /// The settings for files, pipes and tests.
    pub const PLAIN: Self = Self { color: false, width: 100 };

    /// Returns the same settings without a limit on the width, for output that other programs filter.
    #[must_use]
    pub const fn unwrapped(self) -> Self {
        Self { width: u16::MAX, ..self }
    }

    /// Breaks a text between words into rows, each with a line feed. The first row begins with `head`, and the others with `indent`
    /// spaces.
    pub(crate) fn wrapped(self, head: &str, indent: usize, text: &str) -> String {
        let indent = " ".repeat(indent);
        // A very narrow terminal must not get one word in each row.
        let options = textwrap::Options::new(usize::from(self.width).max(indent.len() + 30))
            .initial_indent(head)
            .subsequent_indent(&indent)
            .break_words(false)
            .word_separator(WordSeparator::AsciiSpace)
            .word_splitter(WordSplitter::NoHyphenation)
            .wrap_algorithm(WrapAlgorithm::FirstFit);
        let mut rows = String::new();
        for row in textwrap::wrap(text, options) {
            // GitHub's runner takes a row that begins with `::` for a command.
            let is_command = row.trim_start().starts_with("::");
            rows += &if is_command { row.replacen("::", ":·:", 1) } else { row.into_owned() };
            rows.push('\n');
        }
        rows
    }

    fn paint(self, style: Style, text: impl Display) -> String {
        if self.color { format!("{style}{text}{style:#}") } else { text.to_string() }
    }

    pub(crate) fn bold(self, text: impl Display) -> String {
        self.paint(Style::new().bold(), text)
    }

    pub(crate) fn dim(self, text: impl Display) -> String {
        self.paint(Style::new().dimmed(), text)
    }

    pub(crate) fn cyan(self, text: impl Display) -> String {
        self.paint(AnsiColor::Cyan.on_default(), text)
    }

    /// Formats a verdict as a sign and a word.
    pub(crate) fn verdict(self, verdict: Option<Verdict>) -> String {
        self.bold(self.signed(&Text::verdict(verdict)))
    }

    pub(crate) fn verdict_color(self, verdict: Verdict, text: impl Display) -> String {
        self.toned(Tone::of(verdict), text)
    }

    fn toned(self, tone: Tone, text: impl Display) -> String {
        let style = match tone {
            Tone::Good => AnsiColor::Green.on_default(),
            Tone::Bad => AnsiColor::Red.on_default(),
            Tone::Doubtful => AnsiColor::Yellow.on_default(),
            Tone::Untested => Style::new().dimmed(),
        };
        self.paint(style, text)
    }

    pub(crate) fn signed(self, text: &Text) -> String {
        let printable = self.printable(&text.text);
        text.tone.map_or(printable.clone(), |tone| {
            self.toned(tone, format!("{} {printable}", tone.sign()))
        })
    }

    /// Replaces characters that could control the terminal, and breaks up `##[`, which begins a command for GitHub's
    /// runner anywhere in a line.
    #[must_use]
    pub fn printable(self, text: &str) -> String {
        printable_text(text).replace("##[", "##·[")
    }
}

#[cfg(test)]
mod tests {
    use super::TerminalStyle;

    #[test]
    fn no_break_turns_a_text_into_a_command_of_github() {
        let text = format!("{} ::error::x a::b", "w".repeat(95));
        assert!(TerminalStyle::PLAIN.wrapped("", 2, &text).ends_with("w\n  :·:error::x a::b\n"));
    }
}
