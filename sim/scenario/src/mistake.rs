//! A mistake that is known by its JSON path.

use std::fmt;

/// A mistake found by a check of the whole scenario or by the system. Its path names the field:
/// `faults[2].crash.target`.
#[derive(Clone, Debug, PartialEq, Eq)]
#[doc(alias = "validation error")]
pub struct Mistake {
    /// The JSON path of the field.
    pub path: String,
    /// A description without a full stop, such as `found 3, expected at most 2`.
    pub message: String,
    /// A hint on how to correct it, if the message does not say so.
    pub help: Option<String>,
}

impl Mistake {
    /// Creates a mistake without a hint.
    pub fn new(path: impl Into<String>, message: impl Into<String>) -> Self {
        Self { path: path.into(), message: message.into(), help: None }
    }

    /// Adds a hint.
    #[must_use]
    pub fn with_help(mut self, help: impl Into<String>) -> Self {
        self.help = Some(help.into());
        self
    }
}

/// Returns all mistakes as one line of text.
#[must_use]
pub fn join_mistakes(mistakes: &[Mistake]) -> String {
    mistakes.iter().map(ToString::to_string).collect::<Vec<_>>().join("; ")
}

impl fmt::Display for Mistake {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}: {}", self.path, self.message)
    }
}
