//! The stored scenarios of findings that a campaign retries.

use super::account::{is_set_aside, may_have_shown, retries_of};
use super::findings::RETRY_SEEDS;
use super::journal::Schedule;
use super::source::{Source, store_noted_files};
use super::{CampaignPlan, stored_findings};
use crate::input::{self, LoadError};
use interregnum_reports::fuzz::CampaignResults;
use interregnum_sim::registry::LoadedScenario;
use std::path::{Path, PathBuf};
use std::rc::Rc;

/// A stored scenario with the present limits of its source.
pub(super) struct Retry {
    pub(super) path: PathBuf,
    pub(super) loaded: LoadedScenario,
    pub(super) source: Option<Source>,
}

/// The retries in the order of their sums, which follow those of the user's scenarios in the results.
#[derive(Default)]
pub(super) struct Retries(pub(super) Vec<Rc<Retry>>);

impl Retries {
    /// Loads the retries that a journal has. Fails with the reason if one of their files is gone.
    pub(super) fn of_journal(
        plan: &CampaignPlan<'_>,
        state: &CampaignResults,
    ) -> Result<Self, String> {
        let mut files = Vec::new();
        for finding in stored_findings::list(&plan.args.out) {
            files.extend(finding.scenarios.iter().map(|path| (finding.key_of(path), path.clone())));
        }
        let mut retries = Vec::new();
        for summary in state.known_findings() {
            let stored_path = &summary.case.path;
            let file = files.iter().find(|(key, _)| Path::new(stored_path).ends_with(key));
            let retry = file.and_then(|(_, path)| load(plan, path).ok());
            retries.push(Rc::new(retry.ok_or(format!("{stored_path} can no longer be run"))?));
        }
        Ok(Self(retries))
    }

    /// Adds the scenarios in the campaign's folder that the campaign has neither retried nor shown to fail.
    pub(super) fn add_stored(
        &mut self,
        plan: &CampaignPlan<'_>,
        state: &mut CampaignResults,
        schedule: &mut Schedule,
    ) -> Result<(), String> {
        for finding in stored_findings::list(&plan.args.out) {
            store_noted_files(plan, &finding.folder)?;
        }
        schedule.unreadable.clear();
        for finding in stored_findings::list(&plan.args.out) {
            if is_set_aside(&finding, &schedule.set_aside) {
                continue;
            }
            for path in &finding.scenarios {
                if retries_of(state, &finding, path).is_some() {
                    continue;
                }
                match load(plan, path) {
                    Ok(_) if may_have_shown(state, &finding) => {}
                    Ok(retry) => {
                        // A finding is tried with its own seed and those after it.
                        let seed = retry.loaded.scenario.seed.map_or(0, |seed| seed.0);
                        plan.add_summary(state, &retry.path, &retry.loaded, seed);
                        state.known += 1;
                        state.planned = state.planned.map(|runs| runs.saturating_add(RETRY_SEEDS));
                        self.0.push(Rc::new(retry));
                    }
                    Err(mistake) => {
                        schedule
                            .unreadable
                            .insert(finding.key_of(path).display().to_string(), mistake);
                    }
                }
            }
        }
        Ok(())
    }

    /// Returns the retry with this number among all scenarios of the campaign, or `None` for a scenario of the user.
    pub(super) fn at(&self, plan: &CampaignPlan<'_>, number: usize) -> Option<&Retry> {
        Some(&self.0[number.checked_sub(plan.scenarios.len())?])
    }

    /// Returns the path and the content of the campaign's scenario with this number.
    pub(super) fn scenario<'s>(
        &'s self,
        plan: &'s CampaignPlan<'_>,
        number: usize,
    ) -> (&'s Path, &'s LoadedScenario) {
        match self.at(plan, number) {
            Some(retry) => (&retry.path, &retry.loaded),
            None => (&plan.paths[number], &plan.scenarios[number]),
        }
    }
}

/// Fails with the first mistake of the file.
fn load(plan: &CampaignPlan<'_>, path: &Path) -> Result<Retry, String> {
    let mut loaded = input::try_load_scenario(plan.program, path).map_err(|error| match error {
        LoadError::Unreadable(reason) => reason,
        LoadError::Invalid(_, mistakes) => {
            mistakes.into_iter().next().map(|mistake| mistake.message).unwrap_or_default()
        }
    })?;
    let source = Source::of_stored(path, &loaded);
    if let Some(source) = &source {
        source.correct_limits(plan, &mut loaded.scenario.expect);
    }
    Ok(Retry { path: path.to_owned(), loaded, source })
}
