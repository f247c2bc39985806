//! Prints reports to a terminal: tables, failures and traces.

mod audit;
mod failure;
mod fuzz;
mod run;
mod table;
mod trace;

pub use audit::audit;
pub(crate) use failure::failure_in;
pub use failure::{explained_failure, explanation, failure, short_failure};
pub use fuzz::fuzz;
pub use run::{brief_summary, overview, short_summary, summary};
pub use table::table;
pub use trace::{trace_header, trace_line};

use crate::formatting::printable;
use anstyle::{AnsiColor, Style};
use interregnum_sim::check::Finding;
use interregnum_sim::run::verdict::Verdict;
use std::fmt::Display;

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
        match verdict {
            Some(Verdict::Passed) => self.paint(AnsiColor::Green.on_default().bold(), "✔ passed"),
            Some(Verdict::Failed) => self.paint(AnsiColor::Red.on_default().bold(), "✘ failed"),
            Some(Verdict::Inconclusive) => {
                self.paint(AnsiColor::Yellow.on_default().bold(), "? inconclusive")
            }
            None => self.paint(AnsiColor::Yellow.on_default().bold(), "– nothing ran"),
        }
    }

    /// Formats a text in the colour of its verdict.
    pub(crate) fn verdict_color(self, verdict: Verdict, text: impl Display) -> String {
        let color = match verdict {
            Verdict::Passed => AnsiColor::Green,
            Verdict::Failed => AnsiColor::Red,
            Verdict::Inconclusive => AnsiColor::Yellow,
        };
        self.paint(color.on_default(), text)
    }

    /// Formats a finding as a sign and a word.
    pub(crate) fn finding(self, finding: Finding) -> String {
        let text = crate::formatting::finding_text(finding);
        match finding {
            Finding::Held => self.paint(AnsiColor::Green.on_default(), format!("✔ {text}")),
            Finding::NotExercised | Finding::NotJudged => self.dim(format!("– {text}")),
            Finding::Unknown => self.paint(AnsiColor::Yellow.on_default(), format!("? {text}")),
            Finding::InconsistentEvidence | Finding::Violated => {
                self.paint(AnsiColor::Red.on_default(), format!("✘ {text}"))
            }
        }
    }

    /// Replaces characters that could control the terminal, and breaks up `##[`, which begins a command for GitHub's
    /// runner anywhere in a line.
    #[must_use]
    pub fn printable(self, text: &str) -> String {
        text.chars().map(printable).collect::<String>().replace("##[", "##·[")
    }
}

pub use crate::former_names::terminal::*;
