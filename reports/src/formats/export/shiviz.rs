//! Writes traces for ShiViz, which draws space-time diagrams from vector clocks and compares executions.
//!
//! ```text
//! (?<host>\S+) "(?<event>.*)" (?<clock>\{.*\})      the expression for the lines below
//!                                                   empty, because there is only one execution
//! n1 "sent → n2 Prepare { ballot: b2.n1 }" {"n1":17,"n2":4}
//! ```
//! Each process and each client is a host. Events that concern no process belong to the host `faults`. A clock counts
//! the lines of its own host. It also includes the clock of the host's previous line and that of the line that caused
//! this one.

use super::RecentLines;
use crate::formatting::printable;
use interregnum_sim::outcome::TraceLine;
use std::collections::BTreeMap;
use std::fmt::Write as _;
use std::io::{self, Write};

/// The expression with which ShiViz parses a line.
pub(crate) const EXPRESSION: &str = r#"(?<host>\S+) "(?<event>.*)" (?<clock>\{.*\})"#;

/// The number of known lines of each host, by the host's number. Missing hosts have no known lines.
type Clock = Vec<u32>;

/// A log that is being written. Each method takes the writer.
#[derive(Debug, Default)]
pub struct ShivizLog {
    /// The number of each host, and its name as a JSON string.
    hosts: BTreeMap<String, (usize, String)>,
    /// The current clock of each host.
    clocks: Vec<Clock>,
    lines: RecentLines<Clock>,
}

impl ShivizLog {
    /// Begins the log.
    ///
    /// # Errors
    /// Returns an error if writing fails.
    pub fn begin(&self, writer: &mut dyn Write) -> io::Result<()> {
        write!(writer, "{EXPRESSION}\n\n")
    }

    /// Writes a line with its vector clock. The clock takes the higher of each count from the host's previous line and
    /// from the line that caused this one, and then counts this line.
    ///
    /// # Errors
    /// Returns an error if writing fails.
    pub fn write_line(&mut self, writer: &mut dyn Write, line: &TraceLine) -> io::Result<()> {
        let [process_or_client, _] = line.ends();
        let host = process_or_client.unwrap_or("faults");
        let host: String = host.chars().map(host_name_char).collect();
        let number = self.host_number(&host)?;
        let clock = &mut self.clocks[number];
        if let Some(cause) = line.cause.and_then(|cause| self.lines.get(cause)) {
            clock.resize(clock.len().max(cause.len()), 0);
            for (known, count) in clock.iter_mut().zip(cause) {
                *known = (*known).max(*count);
            }
        }
        clock.resize(clock.len().max(number + 1), 0);
        clock[number] = clock[number].saturating_add(1);
        let clock = clock.clone();
        let text = self.clock_text(&clock);
        let bytes = size_of_val(&*clock);
        self.lines.remember(line.line, clock, bytes);
        let peer = match (&line.peer, line.kind.as_str()) {
            (None, _) => String::new(),
            (Some(peer), "sent" | "notified") => format!(" → {peer}"),
            (Some(peer), _) => format!(" ← {peer}"),
        };
        let event = format!("{}{peer} {}", line.kind, line.what);
        let event: String =
            event.chars().map(|c| if c == '"' { '\'' } else { printable(c) }).collect();
        writeln!(writer, "{host} \"{}\" {text}", event.trim_end())
    }

    /// Returns the number of a host. A new host gets the next number.
    fn host_number(&mut self, host: &str) -> io::Result<usize> {
        if let Some((number, _)) = self.hosts.get(host) {
            return Ok(*number);
        }
        let number = self.clocks.len();
        let name = serde_json::to_string(host)?;
        self.hosts.insert(host.to_owned(), (number, name));
        self.clocks.push(Clock::new());
        Ok(number)
    }

    /// Returns the memory use of the remembered clocks in bytes.
    #[cfg(test)]
    pub(super) const fn remembered_bytes(&self) -> usize {
        self.lines.bytes
    }

    fn clock_text(&self, clock: &[u32]) -> String {
        let mut text = String::from("{");
        for (number, name) in self.hosts.values() {
            if let Some(count) = clock.get(*number).filter(|count| **count > 0) {
                let comma = if text.len() > 1 { "," } else { "" };
                // Writing to memory does not fail.
                let _ = write!(text, "{comma}{name}:{count}");
            }
        }
        text + "}"
    }
}

/// Replaces blanks and quotation marks, which a host's name cannot contain.
fn host_name_char(c: char) -> char {
    let c = printable(c);
    if c.is_whitespace() || c == '"' { '_' } else { c }
}

#[must_use]
pub(crate) fn shiviz_log(lines: &[TraceLine]) -> String {
    let mut text = Vec::new();
    let mut log = ShivizLog::default();
    // Writing to memory does not fail.
    let _ = log.begin(&mut text);
    for line in lines {
        let _ = log.write_line(&mut text, line);
    }
    String::from_utf8(text).unwrap_or_default()
}
