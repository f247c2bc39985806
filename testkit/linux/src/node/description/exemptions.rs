//! The ways to set a failure aside, so that the search can find others.

use super::program::Program;
use interregnum_core::Span;
use interregnum_sim::scenario::{ChaosKind, PathPattern};
use regex_lite::Regex;

#[derive(Clone, Debug, Default)]
pub(crate) struct Exemptions {
    pub(crate) spared_from: Vec<ChaosKind>,
    /// True if the kind has several servers, and the programs file does not say how many of them are enough.
    pub(crate) lacks_needs: bool,
    /// Each pattern follows its text.
    pub(crate) durable_files: Vec<(String, PathPattern)>,
    /// This and the next field hold for the whole test.
    pub(crate) settling_time: Option<Span>,
    pub(crate) known_failures: Vec<Regex>,
}

/// # Getting past a failure
/// The result of a run has a note for each of these methods.
impl Program {
    /// Keeps random faults of these kinds from all nodes of the program's kind, and from their links. Use it for a mock, or for a
    /// dependency that is not under test. The test needs several kinds of nodes.
    pub fn spared_from(mut self, kinds: impl IntoIterator<Item: Into<ChaosKind>>) -> Self {
        self.exemptions.spared_from.extend(kinds.into_iter().map(Into::into));
        self
    }

    /// Like [`Self::spared_from`], for all kinds of faults.
    pub fn spared_from_all(self) -> Self {
        self.spared_from(ChaosKind::GENERAL.iter().copied())
    }

    /// Lets no power failure damage the files that match these patterns, such as `data/VERSION` or `*.conf`. A folder stands for all its files.
    ///
    /// # Panics
    /// If a text is no pattern.
    #[track_caller]
    pub fn durable_files(mut self, patterns: impl IntoIterator<Item: AsRef<str>>) -> Self {
        for text in patterns {
            let text = text.as_ref();
            let path = text.strip_prefix("./").filter(|rest| !rest.is_empty()).unwrap_or(text);
            for pattern in [path, &format!("{}/**", path.trim_end_matches('/'))] {
                match PathPattern::new(pattern) {
                    Ok(pattern) => self.exemptions.durable_files.push((text.to_owned(), pattern)),
                    Err(reason) => panic!("`{text}` is no pattern of files: {reason}"),
                }
            }
        }
        self
    }

    /// Lets the whole cluster run for this time after its `first_` command. The files of all nodes are then synced, and the
    /// faults begin. If several programs have such a time, the longest one counts.
    pub fn settles_for(mut self, time: Span) -> Self {
        self.exemptions.settling_time = Some(time);
        self
    }
}
