//! The lines of a program that the message of a failure shows.

use super::lines::{Line, MAX_SHOWN_CHARS, escaped, without_colours};
use interregnum_core::Span;
use interregnum_sim::outcome::QuotedLine;
use interregnum_sim::record::severity::Severity;
use std::collections::VecDeque;

const SHOWN_LINES: usize = 12;
/// Of the shown lines, this many are from the start of a long dump, which names the cause.
const LINES_OF_CAUSE: usize = 8;
/// The longest time that a program takes to print a dump.
const DUMP_TIME: Span = Span::secs(2);

#[derive(Default)]
pub(crate) struct LastLines {
    latest: VecDeque<Line>,
    /// The first lines of the latest dump.
    cause: Vec<Line>,
    /// The number of all lines of that dump.
    dump_length: usize,
}

impl LastLines {
    pub(crate) fn add(&mut self, line: Line) {
        let is_in_dump = |first: &Line| first.life == line.life && line.at <= first.at + DUMP_TIME;
        if !self.cause.first().is_some_and(is_in_dump) {
            self.cause.clear();
            self.dump_length = 0;
        }
        if self.dump_length > 0 || Severity::is_fatal(line.text()) {
            self.dump_length += 1;
            if self.cause.len() < LINES_OF_CAUSE {
                self.cause.push(line.clone());
            }
        }
        if self.latest.len() == SHOWN_LINES {
            self.latest.pop_front();
        }
        self.latest.push_back(line);
    }

    pub(crate) fn quoted(&self) -> Vec<QuotedLine> {
        let Some(last_of_cause) = self.cause.last().filter(|_| self.dump_length > SHOWN_LINES)
        else {
            return self.latest.iter().map(|line| quote(line, line.text())).collect();
        };
        let mut quoted = Vec::from_iter(self.cause.iter().map(|line| quote(line, line.text())));
        let left_out = self.dump_length - SHOWN_LINES;
        quoted.push(quote(last_of_cause, &format!("… {left_out} more")));
        quoted.extend(self.latest.range(LINES_OF_CAUSE..).map(|line| quote(line, line.text())));
        quoted
    }
}

fn quote(line: &Line, text: &str) -> QuotedLine {
    QuotedLine::new(line.at, line.node, escaped(&without_colours(text), MAX_SHOWN_CHARS))
}
