//! Answers the questions that follow an explanation. Each needs one repetition of the run, which the caller makes.
//!
//! | module | answer |
//! | --- | --- |
//! | `snapshot` | all processes, messages and faults at one time |
//! | `history` | the steps that have changed a field, and those that led to an event |

mod history;
mod snapshot;

use crate::steps::Steps;
use crate::steps::wording::Narrator;
use crate::story::debug_tree;
use crate::story::node_names::{Names, NodeNames, node_in};
use crate::story::words::time;
use interregnum_core::NodeSet;
use interregnum_sim::campaign::recording::FailureTrace;
use interregnum_sim::campaign::recording::window::{States, Window};
use interregnum_sim::cluster::clock::TrueTime;
use interregnum_sim::outcome::Outcome;
use interregnum_sim::registry::AnySystem;
use std::collections::BTreeSet;

/// What a user wants to know about a run.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Question {
    /// The processes, messages and faults after the last event up to this time.
    At(TrueTime),
    /// The steps that change the field with this path, such as `log.commit`.
    Field(String),
    /// The steps that led to the event with this number.
    Cause(u64),
}

/// A question about one run.
pub struct Inspection<'i> {
    /// The question.
    pub question: Question,
    /// The system of the run.
    pub system: &'i dyn AnySystem,
    /// The outcome of the run.
    pub outcome: &'i Outcome,
    /// The nodes to look at. If there are none, all are meant.
    pub nodes: NodeSet,
    /// The part of the run in which a field is followed.
    pub period: (Option<TrueTime>, Option<TrueTime>),
    /// True to leave nothing out.
    pub is_verbose: bool,
}

/// Rows of text, each with its depth. Those at depth 0 are headings.
#[derive(Debug, Default)]
pub struct Answer(pub(crate) Vec<(usize, String)>);

impl Answer {
    fn add(&mut self, depth: usize, text: impl Into<String>) {
        self.0.push((depth, text.into()));
    }
}

impl Inspection<'_> {
    /// Returns the part of the run that [`Self::answer`] needs.
    #[must_use]
    pub fn window(&self) -> Window {
        let mut window = Window::default();
        match &self.question {
            Question::At(at) => {
                window.until = Some(*at);
                window.snapshot_times = vec![self.within_run(*at)];
                window.states = States::WholeInSnapshots;
            }
            Question::Field(path) => {
                let path = path.clone();
                (window.from, window.until) = (self.period.0.unwrap_or_default(), self.period.1);
                window.snapshot_times =
                    vec![self.within_run(window.until.unwrap_or(TrueTime::NEVER))];
                window.states = States::Part(Box::new(move |state| {
                    let value = debug_tree::field(state, &path);
                    value.map(|value| format!("{path}: {value}")).unwrap_or_default()
                }));
            }
            Question::Cause(event) => window.last_event = Some(*event),
        }
        window
    }

    /// Answers the question from the trace of [`Self::window`].
    ///
    /// # Errors
    /// The run has no such field or event.
    pub fn answer(&self, trace: &FailureTrace) -> Result<Answer, String> {
        let description = self.system.description();
        let node_names = NodeNames::of(description.node_kinds);
        let steps = Steps::of(trace, self.outcome.virtual_ns);
        let nodes = Names { nodes: &node_names, parts: description.parts };
        let narrator = Narrator { steps: &steps, names: BTreeSet::new(), nodes, usual_lines: None };
        let mut answer = match &self.question {
            Question::At(at) => self.snapshot(self.within_run(*at), &narrator, trace),
            Question::Field(path) => self.history_of_field(path, &narrator, trace)?,
            Question::Cause(event) => self.causes_of_event(*event, &narrator, trace)?,
        };
        let first = trace.events.iter().find(|line| line.line >= steps.complete_from);
        if let Some(first) = first.filter(|_| trace.lacks_beginning) {
            let since = time(first.at_ns);
            answer.add(1, format!("The run is long, so only the events since {since} were read."));
        }
        Ok(answer)
    }

    fn within_run(&self, at: TrueTime) -> TrueTime {
        at.min(TrueTime(self.outcome.virtual_ns))
    }

    fn is_selected(&self, process: &str) -> bool {
        self.nodes.is_empty() || node_in(process).is_some_and(|node| self.nodes.contains(node))
    }
}
