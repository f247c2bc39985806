//! Explains and reduces the failures of `run`, and stores what they leave.

use super::RunSession;
use crate::args::ResultFormat;
use crate::exit::Exit;
use crate::output::regression_store::store_evidence;
use interregnum_reports::failure::InvestigatedFailure;
use interregnum_reports::failure::explanation::Explanation;
use interregnum_reports::json::CommandResults;
use interregnum_reports::{KeptRun, ScenarioSummary, terminal};
use interregnum_sim::campaign::investigation::Investigation;
use interregnum_sim::campaign::recording::program_evidence::EvidenceRequest;
use interregnum_sim::outcome::verdict::Verdict;
use interregnum_sim::registry::AnySystem;
use interregnum_sim::scenario::Scenario;
use std::path::Path;

/// A failure of servers before its reduction.
pub(super) struct Original {
    explanation: Explanation,
    /// It knows whether the run of the explanation has saved the evidence.
    request: Option<EvidenceRequest>,
}

impl<'s> RunSession<'s> {
    /// Explains the first failed run of each property of servers, unless that is done. Further seeds and reductions take minutes,
    /// so the explanations are printed and reported before those.
    pub(super) fn explain_originals(
        &mut self,
        path: &Path,
        scenario: &Scenario,
        summary: &mut ScenarioSummary,
        do_seeds_follow: bool,
    ) {
        let system = self.program.system_of(scenario);
        let mut text = String::new();
        for run in summary.runs_to_record() {
            let seed = run.outcome.seed;
            let request = self.evidence_request(path, system, scenario, seed);
            let investigation = self.investigation(system, scenario, run, request.as_ref());
            if !investigation.tells_servers() || self.originals.contains_key(&seed) {
                continue;
            }
            let examination = investigation.examine_original(&run.to_investigate(system));
            let explanation = InvestigatedFailure::new(examination, run).explanation;
            if do_seeds_follow || investigation.will_reduce(&run.outcome) {
                text += &terminal::explanation(self.output.io.stderr_style(), run, &explanation);
            }
            self.originals.insert(seed, Original { explanation, request });
        }
        if !text.is_empty() {
            self.report_early(summary, &text);
        }
    }

    /// Explains the first failed run of each property, and reduces the unexpected ones.
    pub(super) fn explain(
        &mut self,
        path: &Path,
        scenario: &Scenario,
        summary: &mut ScenarioSummary,
    ) {
        let system = self.program.system_of(scenario);
        let name = path.file_stem().unwrap_or_default().to_string_lossy();
        self.explain_originals(path, scenario, summary, false);
        let mut originals = std::mem::take(&mut self.originals);
        let mut explanations = Vec::new();
        for run in summary.runs_to_record() {
            let (original, request) = match originals.remove(&run.outcome.seed) {
                Some(Original { explanation, request }) => (Some(explanation), request),
                None => (None, self.evidence_request(path, system, scenario, run.outcome.seed)),
            };
            let investigation = self.investigation(system, scenario, run, request.as_ref());
            let failed = run.to_investigate(system);
            let mut failure = match original {
                Some(original) => InvestigatedFailure::revised(
                    investigation.reduce_explained(&failed),
                    run,
                    original,
                ),
                None => InvestigatedFailure::new(investigation.investigate(&failed), run),
            };
            let io = &mut *self.output.io;
            if let Some(regressions) = &self.regressions {
                self.progress.line.suspend(|| regressions.store(&mut failure, scenario, &name, io));
            }
            if let Some(request) = &request {
                let note = format!("{}: the logs and files of the nodes", request.folder.display());
                match store_evidence(request, &failure, system, scenario) {
                    Ok(()) => self.progress.line.suspend(|| io.print_note_line(&note)),
                    Err(error) => io.fail(Exit::Usage, &error),
                }
            }
            explanations.push(failure.explanation);
        }
        summary.add_explanations(explanations);
    }

    fn evidence_request(
        &self,
        path: &Path,
        system: &dyn AnySystem,
        scenario: &Scenario,
        seed: u64,
    ) -> Option<EvidenceRequest> {
        if !system.profile().saves_evidence {
            return None;
        }
        let store = self.regressions.as_ref()?;
        let name = path.file_stem().unwrap_or_default().to_string_lossy();
        Some(store.evidence_request(seed, scenario, &name))
    }

    fn investigation<'i>(
        &self,
        system: &'i dyn AnySystem,
        scenario: &'i Scenario,
        run: &KeptRun,
        evidence: Option<&'i EvidenceRequest>,
    ) -> Investigation<'i>
    where
        's: 'i,
    {
        let mut investigation = Investigation::new(system, scenario, self.progress);
        investigation.effort = self.args.reduction.effort;
        investigation.pool = Some(self.pool);
        investigation.records = self.regressions.is_some();
        investigation.evidence = evidence;
        let is_reducible = scenario.chaos.is_some() || investigation.records;
        investigation.reduces = is_reducible && run.judgement.verdict == Verdict::Failed;
        investigation
    }

    /// Writes a report with the original runs, and prints their explanations on standard error.
    fn report_early(&mut self, summary: &ScenarioSummary, text: &str) {
        let mut summaries = self.summaries.clone();
        let mut draft = summary.clone();
        draft.add_explanations(self.originals.values().map(|it| it.explanation.clone()));
        summaries.push(draft);
        let results =
            CommandResults { summaries: &summaries, interrupted: true, error: None, doubts: &[] };
        let page = self.output.write_draft(&results);
        if self.args.output.quiet || self.args.output.format != ResultFormat::Human {
            return;
        }
        let io = &mut *self.output.io;
        self.progress.line.suspend(|| {
            io.print_note(&format!("{text}\n"));
            if let Some(page) = page {
                io.print_report_path(&page);
            }
        });
    }
}
