//! Sums up several scenarios, or a campaign, in the order in which a reviewer asks.

use super::scenario::{count_runs, doubts_about_servers, sort_by_number};
use super::{Section, Text, Tone, counted, listed};
use crate::formatting::{abridged, finding_text, format_count, format_number, format_time};
use crate::fuzz::{CampaignResults, Course, FoundBug};
use crate::json::CommandResults;
use crate::results::summary::combine_properties;
use crate::tables::reasons;
use crate::{PropertySum, ScenarioSummary};
use interregnum_sim::check::Finding;
use interregnum_sim::outcome::verdict::Verdict;
use interregnum_sim::system::profile::PROGRAMS_SYSTEM;
use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;

/// The most characters of a reason in a table.
const MAX_REASON_CHARS: usize = 300;
/// The most examples that a cell or a sentence names.
const MAX_NAMED: usize = 3;

pub(crate) struct Overview {
    pub(crate) verdict: Text,
    /// The counts that follow the verdict, and the effort.
    pub(crate) totals: String,
    pub(crate) effort: String,
    /// The words that follow the totals if runs have passed in spite of a long outage.
    pub(crate) outage: String,
    /// The reasons why the results prove less than they seem to.
    pub(crate) doubts: Vec<Text>,
    /// The scenarios that did not pass, or the findings of a campaign.
    pub(crate) failures: Section,
    pub(crate) systems: Section,
    /// Pages show a larger table in place of this one.
    pub(crate) properties: Section,
    /// Faults, probes and scenarios.
    pub(crate) details: Vec<Section>,
}

impl Overview {
    /// `link` gives the address of the explanation of the scenario with an index.
    pub(crate) fn of(results: &CommandResults<'_>, link: &dyn Fn(usize) -> Option<String>) -> Self {
        let all = results.summaries;
        let systems = System::all(all);
        let sum =
            |count: fn(&ScenarioSummary) -> u64| all.iter().map(count).fold(0, u64::saturating_add);
        let interrupted = results
            .interrupted
            .then(|| "Interrupted: runs or reductions were cut short".to_owned());
        let doubts = interrupted
            .iter()
            .chain(results.doubts)
            .map(|doubt| Text::toned(Tone::Doubtful, doubt));
        let mut indices: Vec<_> = (0..all.len()).collect();
        indices
            .sort_by_key(|index| Reverse(all[*index].verdict().unwrap_or(Verdict::Inconclusive)));
        let row = |index: &usize| scenario_row(&all[*index], link(*index));
        let columns = ["Verdict", "Scenario", "System", ">Runs", "Result"];
        let not_passed =
            indices.iter().filter(|index| all[**index].verdict() != Some(Verdict::Passed));
        Self {
            verdict: Text::command_verdict(results.command_verdict()),
            totals: format!(
                "{}: {}",
                format_count(all.len() as u64, "scenario"),
                count_scenarios(all.iter())
            ),
            outage: longest_outage(all),
            effort: format!(
                "{}, {}, {} of {}",
                format_count(sum(|summary| summary.runs), "run"),
                format_count(sum(|summary| summary.events), "event"),
                format_time(sum(|summary| summary.virtual_ns) / 1_000_000 * 1_000_000),
                all.first().map_or("virtual time", ScenarioSummary::kind_of_time)
            ),
            doubts: results
                .error
                .map(|error| Text::toned(Tone::Bad, error))
                .into_iter()
                .chain(doubts)
                .collect(),
            failures: Section::new("Not passed", &columns, not_passed.map(row)),
            systems: systems_section(&systems, planted_bugs_note(all)),
            properties: properties_section(&systems),
            details: vec![
                faults_section(&systems),
                probes_section(&systems),
                Section::new("Scenarios", &columns, indices.iter().map(row)),
            ],
        }
    }

    /// `results` are those of the campaign, perhaps shortened. `out` is its folder, as the reader would name it.
    pub(crate) fn of_campaign(
        results: &CommandResults<'_>,
        campaign: &CampaignResults,
        course: &Course,
        out: &Path,
    ) -> Self {
        let mut overview = Self::of(results, &|_| None);
        let count = campaign.findings.len() as u64;
        let runs = format_count(campaign.runs, "run");
        let scenarios = campaign.scenarios.len() as u64;
        overview.totals = format!(
            "{} in {runs} of {}",
            format_count(count, "finding"),
            format_count(scenarios, "scenario")
        );
        if let Some(name) = &campaign.name {
            overview.totals += &format!(", in the campaign {name}");
        }
        overview.outage.clear();
        let mut by_verdict = count_runs(&campaign.scenarios);
        if by_verdict.is_empty() {
            by_verdict = "0 passed".to_owned();
        }
        let verified = format_number(campaign.verified);
        overview.effort = format!("{by_verdict}; {verified} checked for determinism");
        let fixed = campaign.account.fixed.iter().map(|folder| describe_fixed(folder));
        let closing = campaign.findings.first().map(|finding| {
            Text::from(format!(
                "To close a finding, correct the bug, or the limit that is too tight. To keep it without failing, add `--set-aside {}` to the campaign.",
                finding.id
            ))
        });
        let further = campaign.describe_further_findings(out);
        let further = further.map(|text| Text::from(text).with_link(campaign.further_file.clone()));
        let columns = ["Finding", "Failure", ">Runs", "First seen in"];
        overview.failures =
            Section::new("Findings", &columns, campaign.findings.iter().map(finding_row))
                .with_notes(fixed.chain(further).chain(closing));
        let (example, inconclusive) = inconclusive_runs(results.summaries);
        let last_new = course.describe().map(Text::from);
        overview.systems.notes.extend(
            [self_test(campaign), sweep_note(results.summaries), example, last_new]
                .into_iter()
                .flatten(),
        );
        let proofs = campaign.describe_planted_bugs().map(Text::from);
        overview
            .details
            .splice(2..2, [inconclusive, Section::new("Self-test", &[], []).with_notes(proofs)]);
        overview
    }
}

fn longest_outage(all: &[ScenarioSummary]) -> String {
    match (all, all.iter().max_by_key(|summary| summary.long_outage_ns())) {
        ([only], _) => only.outage_remark(),
        (_, Some(worst)) if worst.long_outage_ns().is_some() => {
            format!("{} in {}", worst.outage_remark(), worst.case.path)
        }
        _ => String::new(),
    }
}

/// Returns a sentence with one example, and a row for each scenario that had such runs.
fn inconclusive_runs(all: &[ScenarioSummary]) -> (Option<Text>, Section) {
    let firsts = all.iter().filter_map(|it| Some((it, it.first_inconclusive.as_ref()?)));
    let mut firsts: Vec<_> = firsts.collect();
    firsts.sort_by_key(|(summary, _)| Reverse(summary.inconclusive));
    let total = all.iter().map(|summary| summary.inconclusive).fold(0, u64::saturating_add);
    let example = firsts.first().map(|(summary, run)| {
        let path = &summary.case.path;
        let total = format_count(total, "inconclusive run");
        let text = format!("{total}, such as seed {:#x} of {path}: {}", run.seed, cut(&run.reason));
        Text::toned(Tone::Untested, text)
    });
    let rows = firsts.iter().map(|(summary, run)| {
        let count = Text::number(summary.inconclusive);
        let seed = format!("{:#x}", run.seed);
        vec![Text::from(&summary.case.path), count, seed.into(), cut(&run.reason).into()]
    });
    (
        example,
        Section::new("Inconclusive runs", &["Scenario", ">Runs", "First seed", "Reason"], rows),
    )
}

fn cut(reason: &str) -> String {
    abridged(reason, MAX_REASON_CHARS)
}

fn scenario_row(summary: &ScenarioSummary, link: Option<String>) -> Vec<Text> {
    let case = &summary.case;
    let caveats = summary.brief_caveat_lines().into_iter().take(MAX_NAMED);
    let caveats: String =
        caveats.map(|line| format!(". Not fully judged: {}", cut(&line))).collect();
    let result = match summary.verdict() {
        Some(Verdict::Passed) if summary.expects_failure() => {
            format!("as expected, {}{caveats}", case.expectation)
        }
        Some(Verdict::Passed) => {
            describe_held(&summary.properties) + &summary.outage_remark() + &caveats
        }
        _ if summary.explanations.iter().any(|it| it.reduced.is_some()) => {
            format!("before the reduction, {}", cut(&reasons::of_scenario(summary)))
        }
        _ => cut(&reasons::of_scenario(summary)),
    };
    let name = Text::from(&case.path).with_detail(&case.title).with_link(link);
    let system = case.mutant.as_ref().unwrap_or(&case.system);
    vec![
        Text::scenario_verdict(summary),
        name,
        system.into(),
        Text::number(summary.runs),
        result.into(),
    ]
}

/// Returns `12 of 14 properties held (2 not exercised)`.
pub(crate) fn describe_held(properties: &[PropertySum]) -> String {
    let mut counts = BTreeMap::<_, u64>::new();
    let mut only_checked = 0;
    for sum in properties {
        if sum.total.is_only_checked() {
            only_checked += 1;
        } else {
            *counts.entry(sum.total.verdict).or_default() += 1;
        }
    }
    let held = counts.remove(&Finding::Held).unwrap_or(0);
    let total = properties.len();
    let noun = if total == 1 { "property" } else { "properties" };
    let others = counts.into_iter().map(|(finding, count)| (count, finding_text(finding)));
    let others = counted(others.chain([(only_checked, "only checked")]));
    let others = if others.is_empty() { others } else { format!(" ({others})") };
    format!("{held} of {total} {noun} held{others}")
}

fn finding_row(FoundBug { id, what, runs, scenario, seed, known, .. }: &FoundBug) -> Vec<Text> {
    let name = Text::toned(Tone::Bad, format!("{id}{}", if *known { " (known)" } else { "" }));
    let name = name.with_link(Some(format!("findings/{id}/index.html")));
    vec![name, cut(what).into(), Text::number(*runs), format!("{scenario}, seed {seed:#x}").into()]
}

/// Describes a finding of an earlier campaign whose retries have passed.
fn describe_fixed(folder: &str) -> Text {
    let text = format!(
        "Fixed: {folder} no longer fails. Each campaign retries it until you remove that folder."
    );
    Text::toned(Tone::Good, text)
}

/// Says how many of the single lasting faults of all scenarios the runs have had.
fn sweep_note(summaries: &[ScenarioSummary]) -> Option<Text> {
    let (mut swept, mut all, mut idle) = (0, 0, 0);
    for summary in summaries {
        let (own_swept, own_all) = summary.sweep.progress();
        swept += own_swept;
        all += own_all;
        idle += summary.sweep.idle_count();
    }
    let (tone, share) = if swept == all {
        (Tone::Good, "all".to_owned())
    } else {
        (Tone::Untested, format!("{} of", format_number(swept)))
    };
    let faults = format_count(all, "single lasting fault");
    let mut text = format!("Sweep: these runs have had {share} {faults}");
    if idle > 0 {
        text += &format!("; {} of them had no effect", format_number(idle));
    }
    (all > 0).then(|| Text::toned(tone, text))
}

/// Names the planted bugs that the campaign has found. A system without one is among the doubts.
fn self_test(campaign: &CampaignResults) -> Option<Text> {
    let (proofs, untested): (Vec<_>, Vec<_>) =
        campaign.proofs.iter().partition(|proof| proof.bugs > 0);
    let caught = proofs.iter().filter_map(|proof| proof.found.as_ref());
    let names = Vec::from_iter(caught.map(|bug| bug.mutant.as_str()));
    let found = names.len();
    let names = names.join(", ");
    let untested: String =
        untested.iter().map(|proof| format!("; {} has no planted bugs", proof.system)).collect();
    let tone = if found > 0 && found == proofs.len() { Tone::Good } else { Tone::Untested };
    let systems = format_count(proofs.len() as u64, "system");
    let text = format!(
        "Self-test: these runs have found a planted bug in {found} of {systems} ({names}){untested}"
    );
    let text =
        if found == 0 { format!("Self-test: no planted bug was found{untested}") } else { text };
    (!campaign.proofs.is_empty()).then(|| Text::toned(tone, text))
}

/// Counts the planted bugs that were caught. Several scenarios may have the same bug, and all of them must catch it.
fn planted_bugs_note(all: &[ScenarioSummary]) -> Option<Text> {
    let planted = || all.iter().filter(|summary| summary.expects_planted_bug());
    let worst =
        planted().map(|summary| summary.verdict().unwrap_or(Verdict::Inconclusive)).max()?;
    let bugs: BTreeSet<_> = planted().map(|summary| &summary.case.mutant).collect();
    let missed: BTreeSet<_> =
        planted().filter(|it| !it.is_bug_caught()).map(|it| &it.case.mutant).collect();
    let caught = bugs.len() - missed.len();
    let scenarios = format_count(planted().count() as u64, "scenario");
    let meaning = "deliberate mistakes that the checks must find";
    Some(Text::toned(
        Tone::of(worst),
        format!("{caught} of {} planted bugs caught in {scenarios}: {meaning}", bugs.len()),
    ))
}

/// Counts scenarios by verdict: `64 passed, 1 failed`.
fn count_scenarios<'s>(summaries: impl Iterator<Item = &'s ScenarioSummary> + Clone) -> String {
    let verdicts = summaries.map(|summary| (summary.verdict(), summary.is_bug_caught()));
    let count = |wanted| verdicts.clone().filter(|verdict| *verdict == wanted).count() as u64;
    counted([
        (count((Some(Verdict::Passed), false)), "passed"),
        (count((Some(Verdict::Passed), true)), "caught"),
        (count((Some(Verdict::Failed), false)), "failed"),
        (count((Some(Verdict::Inconclusive), false)), "inconclusive"),
        (count((None, false)), "not run"),
    ])
}

/// The scenarios of one system that have no planted bug to catch. A planted bug that is not expected makes a system of its own.
pub(crate) struct System<'s> {
    pub(crate) name: &'s str,
    pub(crate) scenarios: Vec<&'s ScenarioSummary>,
    /// Without the scenarios that expect a failure, which do not show whether the system works.
    pub(crate) properties: Vec<PropertySum>,
    /// The number of faults with an effect, for each kind that was planned.
    pub(crate) effects: BTreeMap<&'s str, u64>,
    /// For each known probe, true if it was reached.
    probes: BTreeMap<&'s str, bool>,
    /// False if only the reached probes are known.
    lists_probes: bool,
}

impl<'s> System<'s> {
    pub(crate) fn all(summaries: &'s [ScenarioSummary]) -> Vec<Self> {
        let mut by_name = BTreeMap::<&str, Vec<_>>::new();
        for summary in summaries.iter().filter(|summary| !summary.expects_planted_bug()) {
            let name = summary.case.mutant.as_ref().unwrap_or(&summary.case.system);
            by_name.entry(name).or_default().push(summary);
        }
        let systems = by_name.into_iter().map(|(name, scenarios)| {
            let listing = summaries.iter().filter(|it| it.case.system == scenarios[0].case.system);
            let listed = listing.flat_map(|summary| &summary.probes);
            let mut probes: BTreeMap<_, _> = listed.map(|probe| (probe.as_str(), false)).collect();
            let lists_probes = !probes.is_empty();
            let counts = scenarios.iter().flat_map(|summary| summary.counts.keys());
            probes.extend(counts.filter_map(|name| Some((name.strip_prefix("probe:")?, true))));
            let mut effects = BTreeMap::<_, u64>::new();
            for (kind, sum) in scenarios.iter().flat_map(|summary| &summary.faults) {
                let total = effects.entry(kind.as_str()).or_default();
                *total = total.saturating_add(sum.bit);
            }
            let sound = scenarios.iter().filter(|summary| !summary.expects_failure());
            let mut properties = combine_properties(sound.flat_map(|summary| &summary.properties));
            sort_by_number(&mut properties, |sum| &sum.total.id);
            let lower_ids = scenarios.first().map_or(&[][..], |summary| &summary.lower_properties);
            properties.sort_by_key(|sum| lower_ids.contains(&sum.total.id));
            Self { name, scenarios, properties, effects, probes, lists_probes }
        });
        systems.collect()
    }

    /// Lists the properties whose result has this tone. A few also get their names.
    fn note(&self, tone: Tone, label: &str) -> Option<Text> {
        let all = self.properties.iter().map(|sum| &sum.total);
        let with_tone: Vec<_> =
            all.filter(|it| Text::finding(it.verdict).tone == Some(tone)).collect();
        let has_names = with_tone.len() < MAX_NAMED;
        let items = with_tone
            .iter()
            .map(|it| if has_names { format!("{} ({})", it.id, it.name) } else { it.id.clone() });
        listed(tone, &format!("{label} in {}", self.name), items)
    }

    fn row(&self) -> Vec<Text> {
        let share = |part: usize, whole: usize| Text {
            value: Some(part as u64),
            ..if whole > 0 { format!("{part} of {whole}") } else { "–".to_owned() }.into()
        };
        let verdicts =
            self.scenarios.iter().map(|it| it.verdict().unwrap_or(Verdict::Inconclusive));
        let not_passed = verdicts.max().map(Tone::of).filter(|tone| *tone != Tone::Good);
        let tones = || self.properties.iter().filter_map(|sum| Text::result_of(&sum.total).tone);
        let held = share(tones().filter(|tone| *tone == Tone::Good).count(), self.properties.len());
        // A dash before a count would read as a minus, and a tick beside a failed scenario as a pass.
        let is_clear =
            |tone: &Tone| *tone < Tone::Untested || (*tone == Tone::Good && not_passed.is_none());
        let reached = self.probes.values().filter(|is_reached| **is_reached).count();
        vec![
            format!(
                "{}{}",
                if self.scenarios[0].case.mutant.is_some() { "planted bug " } else { "" },
                self.name
            )
            .into(),
            Text { tone: not_passed, ..count_scenarios(self.scenarios.iter().copied()).into() },
            Text::number(
                self.scenarios.iter().map(|summary| summary.runs).fold(0, u64::saturating_add),
            ),
            Text { tone: tones().min().filter(is_clear), ..held },
            share(self.effects.values().filter(|count| **count > 0).count(), self.effects.len()),
            if self.lists_probes || reached == 0 {
                share(reached, self.probes.len())
            } else {
                Text::number(reached as u64)
            },
        ]
    }
}

fn systems_section(systems: &[System<'_>], planted_bugs: Option<Text>) -> Section {
    let lists = [
        (Tone::Bad, "Violated"),
        (Tone::Doubtful, "Undecided"),
        (Tone::Untested, "Never exercised or not judged"),
    ];
    let notes = lists
        .into_iter()
        .flat_map(|(tone, label)| systems.iter().filter_map(move |it| it.note(tone, label)));
    let properties = systems.iter().flat_map(|system| &system.properties);
    let only_checked = properties.filter(|sum| sum.total.is_only_checked());
    let names = only_checked.map(|sum| sum.total.id.clone());
    let notes = notes.chain(listed(Tone::Untested, "Only checked", names));
    let scenarios = systems.iter().flat_map(|it| &it.scenarios);
    let of_servers = BTreeSet::from_iter(scenarios.clone().flat_map(|it| doubts_about_servers(it)));
    let notes = notes.chain(of_servers.into_iter().map(|line| Text::toned(Tone::Doubtful, line)));
    let others = scenarios.filter(|it| it.case.system != PROGRAMS_SYSTEM);
    let mut caveats =
        others.filter_map(|it| Some((&it.case.path, it.brief_caveat_lines().into_iter().next()?)));
    let with_caveats = caveats.next().map(|(path, line)| {
        let scenarios = match caveats.count() as u64 {
            0 => path.clone(),
            others => format!("{}, such as {path}", format_count(1 + others, "scenario")),
        };
        Text::toned(Tone::Untested, format!("Not fully judged: {scenarios}: {}", cut(&line)))
    });
    let columns = [
        "System",
        "Scenarios",
        ">Runs",
        ">Properties held",
        ">Fault kinds with effect",
        ">Probes reached",
    ];
    Section::new("Did it hold, and was it tested?", &columns, systems.iter().map(System::row))
        .with_notes(notes.chain(with_caveats).chain(planted_bugs))
}

fn properties_section(systems: &[System<'_>]) -> Section {
    let row = |system: &System<'_>, sum: &PropertySum| {
        let sound = system.scenarios.iter().filter(|summary| !summary.expects_failure());
        let by = sound.filter_map(|summary| {
            let own = &summary.properties.iter().find(|own| own.total.id == sum.total.id)?.total;
            let name = Path::new(&summary.case.path).file_stem()?.to_str()?;
            (own.exercised > 0).then_some((Reverse((own.violated, own.exercised)), name))
        });
        let mut by: Vec<_> = by.collect();
        by.sort_unstable();
        let names: Vec<_> = by.iter().take(MAX_NAMED).map(|(_, name)| *name).collect();
        vec![
            system.name.into(),
            Text::from(format!("{} {}", sum.total.id, sum.total.name))
                .with_detail(&sum.total.formula),
            Text::result_of(&sum.total),
            Text::times_exercised(&sum.total),
            Text::number(by.len() as u64),
            names.join(", ").into(),
        ]
    };
    let rows =
        systems.iter().flat_map(|system| system.properties.iter().map(move |sum| row(system, sum)));
    let mut rows: Vec<Vec<Text>> = rows.collect();
    rows.sort_by_key(|row| row[2].tone);
    Section::new(
        "Properties",
        &["System", "Property", "Verdict", ">Exercised", ">Scenarios", "Most often by"],
        rows,
    )
}

fn faults_section(systems: &[System<'_>]) -> Section {
    let kinds: BTreeSet<_> =
        systems.iter().flat_map(|system| system.effects.keys().copied()).collect();
    let rows = kinds.into_iter().map(|kind| {
        let cells = systems.iter().map(|system| match system.effects.get(kind) {
            None => "–".into(),
            Some(0) => Text::toned(Tone::Doubtful, "0"),
            Some(count) => Text::number(*count),
        });
        [kind.into()].into_iter().chain(cells).collect()
    });
    let mut section = Section::new("Faults that had an effect", &["Kind"], rows);
    section.columns.extend(systems.iter().map(|system| format!(">{}", system.name)));
    section
}

fn probes_section(systems: &[System<'_>]) -> Section {
    let notes = systems.iter().filter_map(|system| {
        let unreached = system.probes.iter().filter(|(_, is_reached)| !**is_reached);
        listed(Tone::Untested, system.name, unreached.map(|(name, _)| (*name).to_owned()))
    });
    Section::new("Probes that were never reached: rare branches without a test", &[], [])
        .with_notes(notes)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::test_data;
    use interregnum_sim::outcome::{Caveat, Observed};

    fn systems_of(summaries: &[ScenarioSummary]) -> Overview {
        Overview::of(&CommandResults::of(summaries), &|_| None)
    }

    #[test]
    fn probes_are_a_share_only_if_all_of_them_are_known() {
        let mut outcome = test_data::outcome(0, Observed::Held, 0);
        outcome.counts.insert("probe:often".to_owned(), 1);
        let unlisted = test_data::summary("t", 1, &[outcome]);
        let listed = systems_of(&[unlisted.clone().with_probes(&["often", "never"], &[])]);
        assert_eq!(listed.systems.rows[0][5].text, "1 of 2");
        assert_eq!(listed.details[1].notes[0].text, "none: never");
        assert_eq!(systems_of(&[unlisted]).systems.rows[0][5].text, "1");
    }

    #[test]
    fn a_passed_scenario_keeps_its_caveats() {
        let mut outcome = test_data::outcome(0, Observed::Held, 0);
        outcome.caveats = vec![Caveat {
            at_ns: 0,
            what: "clocks are too fast".to_owned(),
            ends_claims: false,
            ..Caveat::default()
        }];
        let overview = systems_of(&[test_data::summary("t", 1, &[outcome])]);
        assert!(overview.systems.notes.iter().any(|it| it.text.starts_with("Not fully judged: ")));
        assert!(overview.details[2].rows[0][4].text.ends_with("clocks are too fast"));
    }

    #[test]
    fn a_planted_bug_that_is_not_expected_is_not_blamed_on_its_system() {
        let [sound, mut planted] = [Observed::Held, Observed::Violated]
            .map(|observed| test_data::summary("t", 1, &[test_data::outcome(0, observed, 1)]));
        planted.case.mutant = Some("none/bug".to_owned());
        let rows = systems_of(&[sound, planted]).systems.rows;
        let rows: Vec<_> = rows.iter().map(|row| (&*row[0].text, row[1].tone)).collect();
        assert_eq!(rows, [("none", None), ("planted bug none/bug", Some(Tone::Bad))]);
    }
}
