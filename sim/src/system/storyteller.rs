//! Lets a system tell the story of a run in its own words.

use crate::check::View;
use crate::cluster::event::Event;
use interregnum_core::{Machine, NodeId, ProcessId};

/// Tells the moments of a run that the system calls important, and words the steps of a failure.
///
/// A story already has the faults, the changes of roles and the outages. A storyteller is only created for a run that is shown,
/// so it costs a campaign nothing. It cannot change the run or its verdict.
#[expect(unused_variables, reason = "default methods name their parameters")]
pub trait Storyteller<M: Machine>: Send {
    /// Sees each event.
    fn observe(&mut self, event: &Event<'_, M>, view: View<'_, M>, moments: &mut Moments) {}

    /// Sees the state after each step of a process.
    fn after_step(&mut self, process: ProcessId, view: View<'_, M>, moments: &mut Moments) {}

    /// Returns how the short explanation of a failure shows the message, notice, record, fact, call or reply of this event.
    fn wording(&self, event: &Event<'_, M>) -> Wording {
        Wording::Plain
    }

    /// Returns a few words that the picture of the cluster shows at this node, such as its latest checkpoint.
    fn describe_node(&self, node: NodeId) -> Option<String> {
        None
    }
}

/// The way in which the short explanation of a failure shows a value.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
pub enum Wording {
    /// As `Debug` prints it.
    #[default]
    Plain,
    /// In these words.
    Words(String),
    /// Not at all, unless one of the [`lower_properties`](super::System::lower_properties) has failed.
    LowerLayer,
}

/// Takes the moments of a story. Each is a clause in the present tense, such as "the session of n0 expires".
#[derive(Debug, Default)]
pub struct Moments {
    pub(crate) important: Vec<String>,
    pub(crate) details: Vec<String>,
}

impl Moments {
    /// Adds a moment to the story.
    pub fn tell(&mut self, words: String) {
        self.important.push(words);
    }

    /// Adds a moment that only the explanation of a failure may show.
    pub fn add_detail(&mut self, words: String) {
        self.details.push(words);
    }
}
