//! Lines for the operator. A closed output must not end a process that has a program to stop, so errors are ignored.

use interregnum_core::Span;
use std::fmt::Display;
use std::io::{self, Write as _};
use std::time::SystemTime;

/// Prints a line that must stand out from the output of a program.
pub(crate) fn note(text: impl Display) {
    // One write keeps the line together.
    let _ = io::stderr().write_all(format!("regent: {text}\n").as_bytes());
}

/// Prints a line of the service's log.
pub(crate) fn event(text: impl Display) {
    let _ = io::stderr().write_all(format!("{} {text}\n", timestamp()).as_bytes());
}

/// Prints a command's result. Returns false if the output is closed.
pub(crate) fn result(text: impl Display) -> bool {
    writeln!(io::stdout(), "{text}").is_ok()
}

pub(crate) fn timestamp() -> String {
    humantime::format_rfc3339_millis(SystemTime::now()).to_string()
}

/// Rounds a time up to tenths of a second.
pub(crate) const fn rounded(span: Span) -> Span {
    Span::millis(span.as_nanos().div_ceil(100_000_000) * 100)
}
