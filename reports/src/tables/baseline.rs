//! Compares results with those of an earlier command.
//!
//! Other seeds give other counts, so a difference is a change only if chance does not explain it.

mod measures;

use super::{Section, Text, Tone};
use crate::formatting::{format_count, format_number};
use crate::results::distribution::Distribution;
use crate::{PropertySum, ScenarioSummary};
use interregnum_sim::outcome::verdict::Verdict;
use interregnum_sim::scenario::Scenario;
use std::collections::BTreeSet;
use std::path::{Component, Path};

/// A difference counts if other seeds alone cause it less often than this, in parts per million. A suite has thousands of
/// differences that could occur.
const MAX_CHANCE_PPM: u128 = 20;
/// Fewer runs, or fewer values, do not show the spread of a measure.
const MIN_RUNS_FOR_SPREAD: u64 = 10;
/// The most properties that are compared. A stored file may have any number.
const MAX_PROPERTIES: usize = 2_000;
/// The most scenarios that a sentence names.
const MAX_NAMED: usize = 3;

/// The results of an earlier command.
#[derive(Clone, Debug)]
pub struct Baseline {
    /// Its folder, as the user named it.
    pub name: String,
    /// Its scenarios, or the reason why they cannot be read.
    pub scenarios: Result<Vec<ScenarioSummary>, String>,
}

/// The same scenario, before and now.
#[derive(Clone, Copy)]
struct Pair<'s> {
    before: &'s ScenarioSummary,
    now: &'s ScenarioSummary,
}

impl Baseline {
    /// Returns a row for each change, the worst first, and sentences about what could not be compared.
    pub(crate) fn changes(&self, all: &[ScenarioSummary]) -> Section {
        let mut section =
            Section::new("Changes since the baseline", &["Change", "Where", "What"], []);
        let earlier = match &self.scenarios {
            Ok(earlier) => earlier,
            Err(reason) => {
                let note =
                    format!("Nothing was compared, because the baseline cannot be read: {reason}");
                return section.with_notes([Text::toned(Tone::Doubtful, note)]);
            }
        };
        let mut pairs = Vec::new();
        let mut added = Vec::new();
        for now in all {
            let before = counterpart(now, earlier, all);
            section.rows.extend(new_violations(before, now));
            match before {
                Some(before) => pairs.push(Pair { before, now }),
                None => added.push(now),
            }
        }
        for pair in &pairs {
            section.rows.extend(pair.other_verdict());
            section.rows.extend(pair.more_failures());
            section.rows.extend(pair.newly_broken_limits());
            section.rows.extend(pair.worse_measures());
        }
        section.rows.extend(unexercised(earlier, all, &pairs));
        section.rows.sort_by_key(|row| row[0].tone);
        let compared = format_count(pairs.len() as u64, "scenario");
        section.notes.push(match section.rows.len() as u64 {
            0 if pairs.is_empty() => Text::toned(
                Tone::Doubtful,
                format!("The baseline {} has none of these scenarios.", self.name),
            ),
            0 => Text::toned(
                Tone::Good,
                format!("No change in {compared} since the baseline {}.", self.name),
            ),
            count => Text::toned(
                section.rows[0][0].tone.unwrap_or(Tone::Doubtful),
                format!(
                    "{} in {compared} since the baseline {}.",
                    format_count(count, "change"),
                    self.name
                ),
            ),
        });
        let is_gone =
            |it: &&ScenarioSummary| pairs.iter().all(|pair| !std::ptr::eq(pair.before, *it));
        section
            .notes
            .extend(named("Only in the baseline", &Vec::from_iter(earlier.iter().filter(is_gone))));
        section.notes.extend(named("Not in the baseline", &added));
        let with_spread = pairs.iter().filter(|pair| pair.shows_spread());
        let new_measures = BTreeSet::from_iter(with_spread.flat_map(|pair| pair.new_measures()));
        let label = "Not compared, because the baseline lacks these measures, or has other definitions of them";
        section.notes.extend(super::listed(Tone::Doubtful, label, new_measures.into_iter()));
        let with_spread = pairs.iter().filter(|pair| pair.shows_spread());
        let lost = BTreeSet::from_iter(with_spread.flat_map(|pair| pair.lost_measures()));
        let label = "Not compared, because the new results lack these measures";
        section.notes.extend(super::listed(Tone::Doubtful, label, lost.into_iter()));
        if !pairs.iter().all(|pair| pair.shows_spread()) {
            let note = format!(
                "Measures are compared only if both commands have at least {MIN_RUNS_FOR_SPREAD} seeds."
            );
            section.notes.push(Text::toned(Tone::Untested, note));
        }
        section
    }
}

/// Finds a scenario in the baseline by its file and its system. A file that has moved is found by its title, if no other has
/// that title. Without a title, it is found by its content.
fn counterpart<'s>(
    now: &ScenarioSummary,
    earlier: &'s [ScenarioSummary],
    all: &[ScenarioSummary],
) -> Option<&'s ScenarioSummary> {
    let has_system = |before: &ScenarioSummary| before.case.system == now.case.system;
    if let Some(same) = earlier.iter().find(|it| is_same_file(it, now) && has_system(it)) {
        return Some(same);
    }
    let is_moved = |it: &&ScenarioSummary| {
        it.case.hash == now.case.hash && all.iter().all(|other| !is_same_file(it, other))
    };
    if now.case.title == Scenario::default_title(&now.case.system) {
        return earlier.iter().find(is_moved);
    }
    let has_title = |it: &&ScenarioSummary| it.case.title == now.case.title && has_system(it);
    let namesakes = [earlier, all].map(|summaries| summaries.iter().filter(has_title).count());
    if namesakes == [1, 1] { earlier.iter().find(has_title) } else { None }
}

fn is_same_file(one: &ScenarioSummary, other: &ScenarioSummary) -> bool {
    let [one, other] = [one, other]
        .map(|it| Path::new(&it.case.path).components().filter(|part| *part != Component::CurDir));
    one.eq(other)
}

fn named(label: &str, scenarios: &[&ScenarioSummary]) -> Option<Text> {
    let mut names = Vec::from_iter(scenarios.iter().take(MAX_NAMED).map(|it| it.case.path.clone()));
    if scenarios.len() > MAX_NAMED {
        names.push(format!("and {} more", scenarios.len() - MAX_NAMED));
    }
    super::listed(Tone::Untested, label, names.into_iter())
}

fn row(tone: Tone, change: &str, place: &str, what: String) -> Vec<Text> {
    vec![Text::toned(tone, change), place.into(), what.into()]
}

fn property_of<'s>(summary: &'s ScenarioSummary, id: &str) -> Option<&'s PropertySum> {
    summary.properties.iter().find(|sum| sum.total.id == id)
}

fn new_violations(before: Option<&ScenarioSummary>, now: &ScenarioSummary) -> Vec<Vec<Text>> {
    let mut rows = Vec::new();
    for sum in now.properties.iter().filter(|sum| sum.violated_runs > 0 && !now.expects_failure()) {
        let earlier = before.and_then(|before| property_of(before, &sum.total.id));
        if earlier.is_none_or(|earlier| earlier.violated_runs == 0) {
            let what = format!(
                "{} {}, in {} of {}",
                sum.total.id,
                sum.total.name,
                format_number(sum.violated_runs),
                format_count(now.runs, "run")
            );
            rows.push(row(Tone::Bad, "newly violated", &now.case.path, what));
        }
    }
    rows
}

/// Returns true if chance hardly puts all `count` special runs among `own` runs, and none among the `others`.
fn is_significant(count: u64, own: u64, others: u64) -> bool {
    is_rare_split(count, own, 0, others)
}

/// Returns true if chance hardly divides the special runs like this between two groups. Each group is given as the number of
/// its special runs, and the number of all its runs.
fn is_rare_split(count: u64, own: u64, other_count: u64, others: u64) -> bool {
    /// Further runs hardly matter, and a stored file may have any number.
    const MAX_FACTORS: u64 = 100_000;
    /// The chance is counted in these parts of one ppm, so that rounding does not matter.
    const PARTS: u128 = 1_000_000_000;
    let mut chance = 1_000_000 * PARTS;
    let special = [count.min(own), other_count.min(others)].map(u128::from);
    let mut left = [own, others].map(u128::from);
    let mut taken = [0, 0];
    for step in 1..=(special[0] + special[1]).min(MAX_FACTORS.into()) {
        // The groups take turns in proportion, so that the chance never falls far below its final value.
        let is_first = taken[0] < special[0] && taken[0] * special[1] <= taken[1] * special[0];
        let group = usize::from(!is_first);
        taken[group] += 1;
        chance = chance * left[group] / (left[0] + left[1]) * step / taken[group];
        left[group] -= 1;
    }
    chance < MAX_CHANCE_PPM * PARTS
}

/// Returns a row for each property that no scenario of a system exercises any more, or that one of them exercises far less.
fn unexercised(
    earlier: &[ScenarioSummary],
    all: &[ScenarioSummary],
    pairs: &[Pair<'_>],
) -> Vec<Vec<Text>> {
    let mut properties = BTreeSet::new();
    for before in earlier.iter().filter(|before| !before.expects_failure()) {
        for sum in before.properties.iter().filter(|sum| sum.exercised_runs > 0) {
            properties.insert((&before.case.system, &sum.total.id, &sum.total.name));
        }
    }
    let mut rows = Vec::new();
    for (system, id, name) in properties.into_iter().take(MAX_PROPERTIES) {
        let counts = |summary: &ScenarioSummary| {
            summary.case.system == *system && !summary.expects_failure()
        };
        let exercising = |summary: &ScenarioSummary| {
            property_of(summary, id).map_or(0, |sum| sum.exercised_runs)
        };
        let lost = |place: &str, count: u64| {
            let what = format!(
                "{id} {name}, which {} of the baseline exercised",
                format_count(count, "run")
            );
            row(Tone::Doubtful, "no longer exercised", place, what)
        };
        let of_system = Vec::from_iter(pairs.iter().filter(|pair| counts(pair.now)));
        if !of_system.is_empty() && all.iter().all(|now| !counts(now) || exercising(now) == 0) {
            let count =
                earlier.iter().filter(|it| counts(it)).map(exercising).fold(0, u64::saturating_add);
            let runs = |summaries: &[ScenarioSummary]| {
                summaries
                    .iter()
                    .filter(|it| counts(it))
                    .map(|it| it.runs)
                    .fold(0, u64::saturating_add)
            };
            if of_system.iter().all(|pair| pair.has_same_seeds())
                || is_significant(count, runs(earlier), runs(all))
            {
                rows.push(lost(system, count));
                continue;
            }
        }
        for Pair { before, now } in of_system {
            if exercising(now) == 0 && is_significant(exercising(before), before.runs, now.runs) {
                rows.push(lost(&now.case.path, exercising(before)));
            } else if is_far_less(exercising(before), before.runs, exercising(now), now.runs) {
                let [old, new] = [before, now].map(|it| {
                    format!("{} of {}", format_number(exercising(it)), format_count(it.runs, "run"))
                });
                let what = format!("{id} {name}, in {new}; before, in {old}");
                rows.push(row(Tone::Doubtful, "less exercised", &now.case.path, what));
            }
        }
    }
    rows
}

/// Returns true if a share of runs has fallen to a half or less, and chance does not explain that.
fn is_far_less(count_before: u64, runs_before: u64, count: u64, runs: u64) -> bool {
    let product = |count: u64, runs: u64| u128::from(count) * u128::from(runs);
    product(count, runs_before) <= product(count_before, runs) / 2
        && is_rare_split(count_before, runs_before, count, runs)
}

impl Pair<'_> {
    fn has_same_seeds(self) -> bool {
        self.before.seeds == self.now.seeds
    }

    fn shows_spread(self) -> bool {
        self.before.runs.min(self.now.runs) >= MIN_RUNS_FOR_SPREAD
    }

    fn other_verdict(self) -> Option<Vec<Text>> {
        let Self { before, now } = self;
        // The faults of a few among many seeds may miss, and one such run makes its scenario inconclusive.
        let is_by_chance = |doubtful: &ScenarioSummary, passed: &ScenarioSummary| {
            doubtful.verdict() == Some(Verdict::Inconclusive)
                && passed.verdict() == Some(Verdict::Passed)
                && (1..doubtful.runs).contains(&doubtful.inconclusive)
                && !self.has_same_seeds()
                && !is_significant(doubtful.inconclusive, doubtful.runs, passed.runs)
        };
        if before.verdict() == now.verdict()
            || is_by_chance(before, now)
            || is_by_chance(now, before)
        {
            return None;
        }
        let verdict = Text::scenario_verdict(now);
        let what = format!("{}; before: {}", verdict.text, Text::scenario_verdict(before).text);
        Some(row(verdict.tone?, "another verdict", &now.case.path, what))
    }

    /// Returns a row if a scenario that has failed before fails in more runs now.
    fn more_failures(self) -> Option<Vec<Text>> {
        let Self { before, now } = self;
        let product = |count: u64, runs: u64| u128::from(count) * u128::from(runs);
        let has_risen = product(now.failed, before.runs) > product(before.failed, now.runs);
        let is_certain = self.has_same_seeds()
            || is_rare_split(now.failed, now.runs, before.failed, before.runs);
        if before.failed == 0 || !has_risen || !is_certain {
            return None;
        }
        let [old, new] = [before, now]
            .map(|it| format!("{} of {}", format_number(it.failed), format_count(it.runs, "run")));
        Some(row(Tone::Bad, "more failed runs", &now.case.path, format!("{new}; before: {old}")))
    }

    /// Returns a row for each limit that is broken now, in a scenario that has failed for another reason before.
    fn newly_broken_limits(self) -> Vec<Vec<Text>> {
        let mut rows = Vec::new();
        for now in &self.now.distributions.0 {
            if self.before.failed > 0
                && self.now.breaks_limit_of(now)
                && self.earlier(now).is_none_or(|before| !self.before.breaks_limit_of(before))
            {
                let what = format!("{}: {}", now.title, now.describe_worst());
                rows.push(row(Tone::Bad, "newly broken limit", &self.now.case.path, what));
            }
        }
        rows
    }

    /// Returns the same measure in the baseline. The measures of 0.1.5 have no names, and other definitions.
    fn earlier(&self, now: &Distribution) -> Option<&Distribution> {
        let earlier = &self.before.distributions.0;
        let has_names = |all: &[Distribution]| all.iter().any(|it| it.name.is_some());
        if has_names(earlier) != has_names(&self.now.distributions.0) {
            return None;
        }
        earlier
            .iter()
            .find(|it| (&it.title, it.unit, it.revision) == (&now.title, now.unit, now.revision))
    }

    fn worse_measures(self) -> Vec<Vec<Text>> {
        let mut rows = Vec::new();
        for now in &self.now.distributions.0 {
            if let Some(before) = self.earlier(now)
                && self.shows_spread()
                && let Some(what) = measures::describe_worsening(before, now)
            {
                rows.push(row(Tone::Doubtful, "a worse measure", &self.now.case.path, what));
            }
        }
        rows
    }

    /// Returns the titles of the measures that the baseline lacks, such as those that its release did not have.
    fn new_measures(self) -> Vec<String> {
        let mut measures = self.now.distributions.headlines();
        measures.retain(|now| self.earlier(now).is_none());
        measures.into_iter().map(|it| it.title.clone()).collect()
    }

    fn lost_measures(self) -> Vec<String> {
        let mut lost = Self { before: self.now, now: self.before }.new_measures();
        lost.retain(|title| self.now.distributions.0.iter().all(|now| now.title != *title));
        lost
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::test_data;
    use interregnum_sim::check::Finding;
    use interregnum_sim::outcome::Observed;

    /// Returns 100 runs from a seed on. The first ones exercise the property with the index 1.
    fn hundred_runs(first: u64, exercising: u64) -> ScenarioSummary {
        let runs = (0..100).map(|number| test_data::outcome(first + number, Observed::Held, 0));
        let mut summary = test_data::summary("t", 100, &Vec::from_iter(runs));
        summary.seeds.first = first;
        summary.properties[1].exercised_runs = exercising;
        summary.properties[1].total.verdict =
            if exercising > 0 { Finding::Held } else { Finding::NotExercised };
        summary
    }

    fn changes(before: ScenarioSummary, now: &ScenarioSummary) -> Vec<String> {
        let baseline = Baseline { name: "old".to_owned(), scenarios: Ok(vec![before]) };
        let rows = baseline.changes(std::slice::from_ref(now)).rows;
        rows.into_iter().map(|row| row[0].text.clone()).collect()
    }

    #[test]
    fn a_rare_case_may_be_missing_from_other_seeds_but_not_from_the_same() {
        assert_eq!(changes(hundred_runs(0, 3), &hundred_runs(100, 0)), [""; 0]);
        assert_eq!(changes(hundred_runs(0, 3), &hundred_runs(0, 0)), ["no longer exercised"]);
        assert_eq!(changes(hundred_runs(0, 30), &hundred_runs(100, 0)), ["no longer exercised"]);
    }

    #[test]
    fn far_fewer_exercising_runs_are_a_change_unless_chance_explains_them() {
        assert_eq!(changes(hundred_runs(0, 100), &hundred_runs(0, 8)), ["less exercised"]);
        assert_eq!(changes(hundred_runs(0, 100), &hundred_runs(100, 60)), [""; 0]);
        assert_eq!(changes(hundred_runs(0, 12), &hundred_runs(100, 3)), [""; 0]);
        assert!(is_far_less(100, 1_000, 40, 1_000) && !is_far_less(1, 1, 1, 1_000));
    }

    #[test]
    fn one_more_failed_run_is_a_change_only_with_the_same_seeds() {
        let failing = |first, failed| {
            let mut summary = hundred_runs(first, 100);
            summary.failed = failed;
            summary
        };
        assert_eq!(changes(failing(0, 1), &failing(0, 2)), ["more failed runs"]);
        assert_eq!(changes(failing(0, 1), &failing(100, 2)), [""; 0]);
        assert_eq!(changes(failing(0, 1), &failing(100, 50)), ["more failed runs"]);
        assert_eq!(changes(failing(0, 2), &failing(0, 1)), [""; 0]);
    }

    #[test]
    fn a_file_without_a_title_is_found_only_by_its_path_or_its_content() {
        let mut before = hundred_runs(0, 100);
        before.case.title = Scenario::default_title(&before.case.system);
        let mut now = before.clone();
        now.case.path = "other.json".to_owned();
        let earlier = [before];
        assert!(counterpart(&now, &earlier, std::slice::from_ref(&now)).is_some());
        now.case.hash.0 ^= 1;
        assert!(counterpart(&now, &earlier, std::slice::from_ref(&now)).is_none());
    }

    #[test]
    fn a_violation_is_new_only_once() {
        let [held, violated] = [Observed::Held, Observed::Violated]
            .map(|observed| test_data::summary("t", 1, &[test_data::outcome(0, observed, 1)]));
        let mut failing = violated.clone();
        failing.properties[0].violated_runs = 1;
        let found = changes(held, &failing);
        assert!(
            found.contains(&"newly violated".to_owned())
                && found.contains(&"another verdict".to_owned()),
            "{found:?}"
        );
        assert_eq!(changes(failing.clone(), &failing), [""; 0]);
    }
}
