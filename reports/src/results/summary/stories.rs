//! Adds the distributions of a scenario's runs, and the story of one of them.

use super::ScenarioSummary;
use crate::KeptRun;
use crate::explanation::NodeNames;
use crate::results::distribution::Distributions;
use crate::story::Story;
use interregnum_sim::internal::Chronicle;
use interregnum_sim::registry::AnySystem;
use interregnum_sim::run::outcome::Outcome;

#[doc(hidden)]
impl ScenarioSummary {
    /// Takes the names of the system's nodes, and the properties of its lower layers.
    #[must_use]
    #[doc(hidden)]
    pub fn of_system(self, system: &dyn AnySystem) -> Self {
        let lower = system.lower_properties().into_iter().map(|property| property.id.to_owned());
        let node_names = NodeNames::of(&system.node_kinds());
        Self { node_names, lower_properties: lower.collect(), ..self }
    }

    /// Adds the measures of a run, if there are several seeds. The runs in which an expected failure is missing are no fair sample.
    #[doc(hidden)]
    pub fn add_measures(&mut self, system: &dyn AnySystem, outcome: &Outcome) {
        if self.seeds.count > 1 && !self.expects_failure() {
            self.distributions.add(outcome.seed, &Distributions::measures_of(system, outcome));
        }
    }

    /// Returns the seed with the worst value of the first measure.
    #[must_use]
    #[doc(hidden)]
    pub fn worst_seed(&self) -> Option<u64> {
        self.distributions.shown().next().map(|distribution| distribution.worst_seed)
    }

    /// Keeps the run of [`Self::worst_seed`], and tells its story.
    #[doc(hidden)]
    pub fn add_worst_run(&mut self, run: KeptRun, chronicle: &Chronicle) {
        self.story = Some(Story::of(&run.outcome, chronicle, &self.node_names));
        self.worst = Some(Box::new(run));
    }

    /// Tells the story of the only run. That of a violation is part of its explanation.
    #[doc(hidden)]
    pub fn tell_story(&mut self, chronicle: &Chronicle) {
        if let Some(run) = self.only_run()
            && run.outcome.violation.is_none()
            && run.outcome.seed == chronicle.seed
        {
            self.story = Some(Story::of(&run.outcome, chronicle, &self.node_names));
        }
    }

    pub(crate) fn only_run(&self) -> Option<&KeptRun> {
        if self.runs == 1 { self.kept.first().or(self.example.as_ref()) } else { None }
    }

    pub(crate) fn story_of(&self, run: &KeptRun) -> Option<&Story> {
        self.story.as_ref().filter(|story| story.seed == run.outcome.seed)
    }
}
