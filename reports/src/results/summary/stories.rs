//! Adds the distributions of a scenario's runs, and the story of one of them.

use super::ScenarioSummary;
use crate::KeptRun;
use crate::explanation::NodeNames;
use crate::formatting::format_time;
use crate::results::distribution::{Distribution, Sample};
use crate::story::Story;
use crate::story::node_names::Names;
use interregnum_sim::campaign::recording::FailureTrace;
use interregnum_sim::campaign::recording::window::Window;
use interregnum_sim::cluster::clock::TrueTime;
use interregnum_sim::outcome::Outcome;
use interregnum_sim::record::chronicle::Chronicle;
use interregnum_sim::registry::AnySystem;

/// A longer run is not repeated only for the states on its page.
const MAX_REPEATED_EVENTS: u64 = 2_000_000;

#[doc(hidden)]
impl ScenarioSummary {
    /// Takes the names of the system's nodes, and the properties of its lower layers.
    #[must_use]
    pub fn of_system(self, system: &dyn AnySystem) -> Self {
        let lower = system.lower_properties().into_iter().map(|property| property.id.to_owned());
        let node_names = NodeNames::of(system.description().node_kinds);
        Self { node_names, lower_properties: lower.collect(), ..self }
    }

    /// Adds the measures of a run. The runs in which an expected failure is missing are no fair sample.
    pub fn add_measures(&mut self, outcome: &Outcome) {
        if let Some(sample) = Sample::of(outcome).filter(|_| !self.expects_failure()) {
            self.distributions.add(&sample);
        }
    }

    /// Returns the seed with the worst value of a broken limit, or else of the first measure, if there are several seeds.
    #[must_use]
    pub fn worst_seed(&self) -> Option<u64> {
        let headline = self.distributions.headlines().into_iter().find(|it| !it.is_always_zero());
        let first = self.broken_limits().first().map(|(broken, _)| *broken).or(headline)?;
        (self.seeds.count > 1).then_some(first.worst_seed)
    }

    /// Returns true if a run has failed because a measure was beyond its limit.
    #[must_use]
    pub fn has_broken_limit(&self) -> bool {
        !self.broken_limits().is_empty()
    }

    /// Returns a sentence for each main measure of the only seed.
    pub(crate) fn measures_of_only_run(&self) -> Option<Vec<String>> {
        let shown = self.distributions.headlines();
        let mut sentences = Vec::new();
        // No healthy leader is lost in most runs, and "Failovers" already stands for both kinds.
        let is_implied =
            |it: &Distribution| it.name.as_deref() == Some("healthy_failovers") && it.worst == 0;
        for measure in shown.iter().filter(|it| !is_implied(it)) {
            let threshold = measure
                .shortest_outage_ns
                .map(|nanos| format!(" (threshold {})", format_time(nanos)));
            sentences.push(format!(
                "{}: {}{}.",
                measure.title,
                measure.describe_worst(),
                threshold.unwrap_or_default()
            ));
        }
        sentences.extend(self.distributions.gaps(&shown, 1));
        (self.seeds.count == 1 && !shown.is_empty()).then_some(sentences)
    }

    /// Keeps the run of [`Self::worst_seed`], and tells its story.
    pub fn add_worst_run(&mut self, mut run: KeptRun, chronicle: &Chronicle) {
        let broken = self.measure_broken_by(&run);
        self.story = Some(Story::of(&run.outcome, chronicle, &self.node_names, broken));
        run.outcome.latency.outages.truncate(super::MAX_OUTAGES);
        self.worst = Some(Box::new(run));
    }

    /// Tells the story of the only run. That of a violation is part of its explanation.
    pub fn tell_story(&mut self, chronicle: &Chronicle) {
        if let Some(run) = self.only_run()
            && run.outcome.violation.is_none()
            && run.outcome.seed == chronicle.seed
        {
            let broken = self.measure_broken_by(run);
            self.story = Some(Story::of(&run.outcome, chronicle, &self.node_names, broken));
        }
    }

    /// Adds to the story what needs a further run: where the processes stand during a wait that has broken a limit, and for a
    /// page also their states at each moment. `trace` repeats the run of an outcome.
    pub fn complete_story(
        &mut self,
        has_page: bool,
        trace: &dyn Fn(&Outcome, Window) -> Option<FailureTrace>,
    ) {
        let Some(mut story) = self.story.take() else { return };
        let parts = story.parts.clone();
        let parts = Vec::from_iter(parts.iter().map(String::as_str));
        let names = Names { nodes: &self.node_names, parts: &parts };
        if let Some(KeptRun { outcome, .. }) = self.worst.as_deref().or(self.only_run()) {
            if let Some(breach) = &story.breach
                && let Some(trace) = trace(outcome, breach.window())
            {
                let lines = breach.describe(&story, outcome, &trace, names);
                story.notes.extend(lines);
            }
            let times = Vec::from_iter(story.moments.iter().map(|moment| moment.at_ns));
            let mut window = Window::default();
            window.from = TrueTime::NEVER;
            window.snapshot_times = times.iter().copied().map(TrueTime).collect();
            if has_page
                && outcome.events <= MAX_REPEATED_EVENTS
                && let Some(trace) = trace(outcome, window)
            {
                let snapshots = trace.snapshots.iter().map(Vec::from_iter);
                story.set_states(names, times.into_iter().zip(snapshots));
            }
        }
        self.story = Some(story);
    }

    pub(crate) fn only_run(&self) -> Option<&KeptRun> {
        if self.runs == 1 { self.kept.first().or(self.example.as_ref()) } else { None }
    }

    pub(crate) fn story_of(&self, run: &KeptRun) -> Option<&Story> {
        self.story.as_ref().filter(|story| story.seed == run.outcome.seed)
    }
}
