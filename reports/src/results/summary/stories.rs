//! Adds the distributions of a scenario's runs, and the story of one of them.

use super::ScenarioSummary;
use crate::KeptRun;
use crate::explanation::NodeNames;
use crate::results::distribution::Distributions;
use crate::story::Story;
use interregnum_sim::campaign::compare::Measurements;
use interregnum_sim::internal::Chronicle;
use interregnum_sim::registry::AnySystem;
use interregnum_sim::run::outcome::Outcome;
use interregnum_sim::system::{Measure, MeasureUnit};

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

    /// Adds the measures of a run. The runs in which an expected failure is missing are no fair sample.
    #[doc(hidden)]
    pub fn add_measures(&mut self, system: &dyn AnySystem, outcome: &Outcome) {
        if self.expects_failure() || outcome.is_failed() {
            return;
        }
        let measured = Measurements::of(outcome);
        if self.seeds.count == 1 {
            // The story tells the others.
            return self.distributions.add(outcome.seed, &system.measures(measured.run_totals()));
        }
        let mut measures = Distributions::measures_of(system, outcome);
        // A system's own share, such as the goodput of a job, says more than the waits of its clients.
        if measured.counts.get("calls").is_some_and(|count| *count > 0)
            && measures.iter().all(|measure| measure.unit != MeasureUnit::Ppm)
            && let Some(ppm) = measured.availability_ppm()
        {
            measures.push(Measure::new("Time with service", MeasureUnit::Ppm, ppm));
        }
        self.distributions.add(outcome.seed, &measures);
    }

    /// Returns the seed with the worst value of the first measure, if there are several seeds.
    #[must_use]
    #[doc(hidden)]
    pub fn worst_seed(&self) -> Option<u64> {
        let first = self.distributions.shown().next()?;
        (self.seeds.count > 1).then_some(first.worst_seed)
    }

    /// Returns a sentence with the measures of the only seed.
    pub(crate) fn measures_of_only_run(&self) -> Option<String> {
        let mut measures = Vec::new();
        for measure in self.distributions.shown() {
            measures.push(format!("{}: {}.", measure.title, measure.format(measure.worst)));
        }
        (self.seeds.count == 1 && !measures.is_empty()).then(|| measures.join(" "))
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
