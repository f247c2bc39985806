//! The scenario files of the user in which a finding was found.
//!
//! A finding is retried on its own copies of those scenarios, so an edit of the user's file cannot hide a bug. Only the limits
//! follow that file, because a limit that was too tight would otherwise fail for ever.

use super::CampaignPlan;
use super::findings::{SCENARIO_FILE, read_finding, write_scenario};
use crate::files::{replace_synced, sync_folder};
use interregnum_core::Fingerprint;
use interregnum_sim::outcome::{as_hex, as_text};
use interregnum_sim::registry::LoadedScenario;
use interregnum_sim::scenario::{
    Amount, Bound, Expectation, Limit, Scenario, Seed, to_formatted_json,
};
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use std::fs;
use std::io::ErrorKind;
use std::path::{Path, PathBuf};

/// The source of `scenario.json`. It has JSON, but no extension, so that nothing takes it for a scenario.
const SOURCE_FILE: &str = "source";
/// The list with the sources of the further scenarios.
const FURTHER_SOURCES: &str = "failing-files";

/// The run of a user's file that has shown a finding.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(super) struct Source {
    /// The path of the file, as the user named it.
    scenario: String,
    /// The result of [`content_hash`].
    #[serde(with = "as_text")]
    hash: Fingerprint,
    #[serde(with = "as_hex")]
    seed: u64,
    /// The name of the further scenario in the finding's folder. Version 0.1.6 stored none.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(super) copy: Option<String>,
}

impl Source {
    pub(super) fn new(path: &Path, loaded: &LoadedScenario, seed: u64) -> Self {
        Self { scenario: path.display().to_string(), hash: content_hash(loaded), seed, copy: None }
    }

    /// Reads the source of a scenario in the folder of a finding.
    pub(super) fn of_stored(path: &Path, loaded: &LoadedScenario) -> Option<Self> {
        let folder = path.parent()?;
        if !path.ends_with(SCENARIO_FILE) {
            let mut sources = read_further_sources(folder).ok()?.into_iter();
            return sources.find(|it| it.copy.as_ref().is_some_and(|copy| path.ends_with(copy)));
        }
        if let Ok(text) = fs::read(folder.join(SOURCE_FILE)) {
            return serde_json::from_slice(&text).ok();
        }
        // A finding of an earlier version names its source only until its first retry.
        let stored = read_finding(folder)?;
        let source = Self::new(Path::new(&stored.case.path), loaded, stored.found.seed);
        write_json(folder, SOURCE_FILE, &source).ok()?;
        Some(source)
    }

    pub(super) fn is_file(&self, path: &Path) -> bool {
        // A built-in scenario has no file, so only its name can be compared.
        let own = Path::new(&self.scenario);
        match (own.canonicalize(), path.canonicalize()) {
            (Ok(own), Ok(other)) => own == other,
            _ => own == path,
        }
    }

    /// Returns the present scenario of the file, if the campaign has it.
    fn present_file<'p>(&self, plan: &'p CampaignPlan<'_>) -> Option<&'p LoadedScenario> {
        Some(&plan.scenarios[plan.paths.iter().position(|path| self.is_file(path))?])
    }

    /// Loosens or removes the limits of a stored scenario, as far as the user has done so in its source.
    pub(super) fn correct_limits(&self, plan: &CampaignPlan<'_>, stored: &mut Expectation) {
        let Some(present) = self.present_file(plan) else { return };
        let present = &present.scenario.expect;
        loosen(&mut stored.at_most, &present.at_most, Bound::AtMost);
        loosen(&mut stored.at_least, &present.at_least, Bound::AtLeast);
        stored.unserved = stored.unserved.zip(present.unserved).map(|(old, new)| old.max(new));
    }
}

fn loosen(stored: &mut BTreeMap<String, Amount>, present: &BTreeMap<String, Amount>, bound: Bound) {
    stored.retain(|name, _| present.contains_key(name));
    for (name, amount) in stored {
        if (Limit { bound, name, amount: *amount }).is_broken_by(present[name].number()) {
            *amount = present[name];
        }
    }
}

/// Adds a failing scenario with its seed to the folder of a finding, and returns its path. No stored scenario is replaced.
pub(super) fn store_scenario(
    folder: &Path,
    scenario: &Scenario,
    seed: u64,
    source: Option<Source>,
) -> Result<PathBuf, String> {
    let scenario = Scenario { seed: Some(Seed(seed)), schema: None, ..scenario.clone() };
    let text = to_formatted_json(&scenario);
    let first = folder.join(SCENARIO_FILE);
    // Two files with the same content get a copy each, because the user may correct the limits of only one.
    let origin = source.as_ref().map_or("", |source| &source.scenario);
    let is_first_again = fs::read(&first).is_ok_and(|stored| stored == text.as_bytes())
        && (origin.is_empty()
            || read_first_source(folder).is_none_or(|it| it.is_file(Path::new(origin))));
    if !first.exists() || is_first_again {
        write_scenario(folder, SCENARIO_FILE, &text)?;
        if let Some(source) = source.filter(|_| !folder.join(SOURCE_FILE).exists()) {
            write_json(folder, SOURCE_FILE, &Source { copy: None, ..source })?;
        }
        return Ok(first);
    }
    let hash = Fingerprint::of(format!("{origin}\n{text}").as_str());
    let name = format!("scenario-{:.8}.json", hash.to_string());
    write_scenario(folder, &name, &text)?;
    // A damaged list stays as it is, and keeps the finding open.
    if let (Some(source), Ok(mut sources)) = (source, read_further_sources(folder)) {
        let is_replaced = |it: &Source| match &it.copy {
            Some(copy) => *copy == name,
            None => it.scenario == source.scenario,
        };
        sources.retain(|it| !is_replaced(it));
        sources.push(Source { copy: Some(name.clone()), ..source });
        write_json(folder, FURTHER_SOURCES, &sources)?;
    }
    Ok(folder.join(name))
}

fn read_first_source(folder: &Path) -> Option<Source> {
    serde_json::from_slice(&fs::read(folder.join(SOURCE_FILE)).ok()?).ok()
}

pub(super) fn read_further_sources(folder: &Path) -> Result<Vec<Source>, String> {
    match fs::read(folder.join(FURTHER_SOURCES)) {
        Err(error) if error.kind() == ErrorKind::NotFound => Ok(Vec::new()),
        text => serde_json::from_slice(&text.unwrap_or_default())
            .map_err(|_| format!("its file {FURTHER_SOURCES} is damaged")),
    }
}

/// Version 0.1.6 noted only the seed with which a further file had broken the same limit. This stores those files.
pub(super) fn store_noted_files(plan: &CampaignPlan<'_>, folder: &Path) -> Result<(), String> {
    let first = read_first_source(folder);
    for source in read_further_sources(folder).unwrap_or_default() {
        if source.copy.is_none()
            && first.as_ref().is_some_and(|first| !first.is_file(Path::new(&source.scenario)))
            && let Some(loaded) = source.present_file(plan)
            && read_finding(folder).is_some_and(|it| !it.run.outcome.is_failed())
        {
            store_scenario(folder, &loaded.scenario, source.seed, Some(source.clone()))?;
        }
    }
    Ok(())
}

fn write_json(folder: &Path, name: &str, value: &impl Serialize) -> Result<(), String> {
    let text = serde_json::to_string(value).map_err(|error| error.to_string())?;
    replace_synced(folder, name, &(text + "\n"))?;
    sync_folder(folder);
    Ok(())
}

/// Returns a hash of all that decides a verdict. The hash of a scenario leaves its expectation out, which has its limits.
pub(super) fn content_hash(loaded: &LoadedScenario) -> Fingerprint {
    let expect = serde_json::to_string(&loaded.scenario.expect).unwrap_or_default();
    Fingerprint::of(format!("{} {expect}", loaded.hash).as_str())
}
