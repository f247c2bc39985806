//! The tables about one scenario, and about an audit.

use super::{Section, Text, Tone, counted, listed};
use crate::audit::{AuditResults, AuditedBug, result_label};
use crate::formatting::{format_count, format_number, format_time};
use crate::results::summary::Conditions;
use crate::tables::reasons;
use crate::{FaultSum, ScenarioSummary};
use interregnum_sim::check::common::is_common_property;
use interregnum_sim::check::{Finding, PlantedBug, PropertyKind};
use interregnum_sim::cluster::rare_paths::rare_paths_in;
use interregnum_sim::outcome::{Outcome, PropertyOutcome};
use interregnum_sim::system::profile::PROGRAMS_SYSTEM;

/// The part of a system that a property belongs to.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Layer {
    Own,
    Lower,
}

/// How much a text says.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Length {
    Full,
    Brief,
}

/// Returns the invariants, the liveness properties and the faults of a scenario.
pub(crate) fn of_scenario(summary: &ScenarioSummary) -> [Section; 3] {
    let [invariants, liveness] = properties(own_first(summary).into_iter());
    [invariants, liveness, faults_of(summary).with_notes(untested(summary, Length::Full))]
}

pub(crate) fn faults_of(summary: &ScenarioSummary) -> Section {
    faults(summary.faults.iter().map(|(kind, sum)| (&**kind, *sum)))
}

/// Returns the number of planted bugs that a property must catch, with their names as its detail.
pub(crate) fn proving_bugs(summary: &ScenarioSummary, id: &str) -> Text {
    let Some(conditions) = &summary.conditions else { return "–".into() };
    let bugs = conditions.planted_bugs.get(id).map_or(&[][..], Vec::as_slice);
    if let Some(shared) = conditions.planted_bugs.get(PlantedBug::ANY_PROPERTY)
        && bugs.is_empty()
    {
        let detail = format!("Any property may catch these: {}", shared.join(", "));
        return Text::from(format!("{} shared", shared.len())).with_detail(detail);
    }
    Text::number(bugs.len() as u64).with_detail(bugs.join(", "))
}

/// Returns the invariants and the liveness properties of the system itself, or those of its lower layers, each with its planted
/// bugs.
pub(crate) fn proven_properties(summary: &ScenarioSummary, layer: Layer) -> [Section; 2] {
    let all = summary.properties.iter().map(|sum| &sum.total);
    let mut sections = properties(
        all.filter(|it| summary.lower_properties.contains(&it.id) == (layer == Layer::Lower)),
    );
    for section in &mut sections {
        section.columns.push(">Planted bugs".to_owned());
        for row in &mut section.rows {
            row.push(proving_bugs(summary, &row[0].text));
        }
    }
    sections
}

/// Says whether the faults have stayed within the assumptions of the system.
pub(crate) fn within_assumptions(summary: &ScenarioSummary, conditions: &Conditions) -> Text {
    let mut violations = summary.runs_to_explain().filter_map(|run| run.outcome.violation.as_ref());
    if !conditions.beyond.is_empty() {
        Text::toned(
            Tone::Doubtful,
            format!("The scenario goes beyond them: {}.", conditions.beyond.join(", ")),
        )
    } else if let Some(broken) = violations.find_map(|violation| violation.broken.as_ref()) {
        Text::toned(Tone::Doubtful, format!("{broken}."))
    } else if summary.properties.iter().any(|sum| sum.total.verdict == Finding::NotJudged) {
        Text::toned(
            Tone::Doubtful,
            format!("Some properties were not judged, because {}.", why_not_judged(summary)),
        )
    } else if !summary.caveats.is_empty() {
        Text::toned(Tone::Doubtful, "Not everything was judged; the reasons follow the invariants.")
    } else {
        Text::toned(Tone::Good, "No run has reported a fault beyond them.")
    }
}

/// Returns the system's own properties, and then those of its lower layers.
fn own_first(summary: &ScenarioSummary) -> Vec<&PropertyOutcome> {
    let mut all = Vec::from_iter(summary.properties.iter().map(|sum| &sum.total));
    sort_by_number(&mut all, |property| &property.id);
    all.sort_by_key(|property| summary.lower_properties.contains(&property.id));
    all
}

/// Returns the sentences about what the runs have not tested. In brief, properties have no ids, and many are only counted by the
/// verdict.
pub(crate) fn untested(summary: &ScenarioSummary, length: Length) -> Vec<Text> {
    const MAX_BRIEF_NAMES: usize = 2;
    const MIN_RUNS_FOR_RARE_PATHS: u64 = 10;
    let names_with = |verdict: Finding| {
        let mut names = Vec::new();
        for PropertyOutcome { id, name, .. } in
            own_first(summary).iter().filter(|it| it.verdict == verdict)
        {
            // A user's property has its own name as its id, and a general demand as its name.
            let is_numbered = id.ends_with(|sign: char| sign.is_ascii_digit()) && !id.contains(' ');
            names.push(if length == Length::Brief {
                format!("`{}`", if is_numbered || is_common_property(id) { name } else { id })
            } else if id == name {
                id.clone()
            } else {
                format!("{id} ({name})")
            });
        }
        names
    };
    let mut items = names_with(Finding::NotExercised);
    if length == Length::Brief && items.len() > MAX_BRIEF_NAMES {
        items.clear();
    }
    for (kind, _) in summary.faults.iter().filter(|(_, sum)| sum.offered > 0 && sum.bit == 0) {
        items.push(format!("fault {kind} (had no effect)"));
    }
    // One seed leaves most rare paths off by design.
    if length == Length::Full || summary.runs >= MIN_RUNS_FOR_RARE_PATHS {
        let untaken = rare_paths_in(&summary.counts).filter(|(_, count)| *count == 0);
        items.extend(untaken.map(|(name, _)| format!("rare path `{name}` (never taken)")));
    }
    let mut notes = Vec::from_iter(listed(Tone::Untested, "Not exercised", items.into_iter()));
    let mut unjudged = names_with(Finding::NotJudged);
    if length == Length::Brief && unjudged.len() > MAX_BRIEF_NAMES {
        let others = format!("and {} more", unjudged.len() - 1);
        unjudged.splice(1.., [others]);
    }
    notes.extend(listed(
        Tone::Untested,
        &format!("Not judged, because {}", why_not_judged(summary)),
        unjudged.into_iter(),
    ));
    let lines =
        if length == Length::Brief { summary.brief_caveat_lines() } else { summary.caveat_lines() };
    for line in lines {
        notes.push(Text::toned(Tone::Doubtful, format!("Not fully judged: {line}")));
    }
    notes.extend(known_failures(summary).into_iter().map(|it| Text::toned(Tone::Doubtful, it)));
    notes
}

pub(crate) fn why_not_judged(summary: &ScenarioSummary) -> &'static str {
    if summary
        .counts
        .iter()
        .any(|(name, count)| name.starts_with(Outcome::KNOWN_FAILURE) && *count > 0)
    {
        "a known failure has ended the run"
    } else if summary.live {
        "real processes do not show them"
    } else {
        "faults went beyond the system's limits"
    }
}

/// Returns the sentences about what a programs file has set aside, and about the other doubts of its runs.
pub(crate) fn doubts_about_servers(summary: &ScenarioSummary) -> Vec<String> {
    if summary.case.system != PROGRAMS_SYSTEM {
        return Vec::new();
    }
    let caveats =
        summary.brief_caveat_lines().into_iter().map(|line| format!("Not fully judged: {line}"));
    caveats.chain(known_failures(summary)).collect()
}

fn known_failures(summary: &ScenarioSummary) -> Vec<String> {
    let mut notes = Vec::new();
    for (name, count) in &summary.counts {
        let Some(pattern) = name.strip_prefix(Outcome::KNOWN_FAILURE) else { continue };
        let words = match count {
            0 => format!("The pattern `{pattern}` of `known_failures` has matched no failure"),
            _ => format!("The known failure `{pattern}` has ended {}", format_count(*count, "run")),
        };
        notes.push(words);
    }
    notes
}

/// Takes properties whose ids are sorted as text, with `SI10` before `SI2`. Among neighbours with the same prefix, a stable
/// sort by length gives the numeric order.
pub(super) fn sort_by_number<T>(properties: &mut [T], id: impl Fn(&T) -> &str) {
    for group in properties.chunk_by_mut(|one, other| prefix(id(one)) == prefix(id(other))) {
        group.sort_by_key(|property| id(property).len());
    }
}

/// Returns the id of a property without the number at its end.
fn prefix(id: &str) -> &str {
    id.trim_end_matches(|character: char| character.is_ascii_digit())
}

pub(crate) fn properties<'p>(all: impl Iterator<Item = &'p PropertyOutcome>) -> [Section; 2] {
    let mut all: Vec<_> = all.collect();
    sort_by_number(&mut all, |property| &property.id);
    let (invariants, liveness): (Vec<_>, Vec<_>) =
        all.into_iter().partition(|it| it.kind == PropertyKind::Invariant);
    let row = |property: &PropertyOutcome, counts: Vec<Text>| {
        let verb = if property.is_only_checked() { "checked" } else { "exercised" };
        let last =
            property.last_exercised_ns.map(|at| format!(". Last {verb} at {}", format_time(at)));
        let name = Text::from(&property.name)
            .with_detail(property.formula.clone() + &last.unwrap_or_default());
        [vec![Text::from(&property.id), name, Text::result_of(property)], counts].concat()
    };
    let invariants = invariants.into_iter().map(|it| {
        row(
            it,
            vec![Text::number(it.checked), Text::times_exercised(it), Text::number(it.violated)],
        )
    });
    let liveness = liveness.into_iter().map(|it| {
        let counts = [it.exercised, it.violated].map(Text::number);
        row(it, [counts, [it.took_ns, it.bound_ns].map(Text::time)].concat())
    });
    [
        Section::new(
            "Invariants: these must hold at all times",
            &["Invariant", "Name", "Verdict", ">Checked", ">Exercised", ">Violated"],
            invariants,
        ),
        Section::new(
            "Liveness: this must happen in time after the faults",
            &["Liveness", "Name", "Verdict", ">Exercised", ">Missed", ">Longest time", ">Limit"],
            liveness,
        ),
    ]
}

pub(crate) fn faults<'f>(kinds: impl Iterator<Item = (&'f str, FaultSum)>) -> Section {
    let rows = kinds.map(|(kind, sum)| {
        vec![kind.into(), Text::number(sum.offered), Text::number(sum.fired), Text::number(sum.bit)]
    });
    Section::new("Injected faults", &["Fault", ">Planned", ">Began", ">Had effect"], rows)
}

/// Counts the runs of scenarios by verdict: `97 passed, 3 failed`.
pub(crate) fn count_runs(summaries: &[ScenarioSummary]) -> String {
    let counts = summaries.iter().fold([0_u64; 5], |sums, summary| {
        let [failed, inconclusive, silent] = summary.not_passed_counts();
        let own =
            [summary.passed - summary.caught(), summary.caught(), failed, inconclusive, silent];
        std::array::from_fn(|index| sums[index].saturating_add(own[index]))
    });
    counted(counts.into_iter().zip([
        "passed",
        "caught",
        "failed",
        "inconclusive",
        "without the expected failure",
    ]))
}

/// Counts the runs of a scenario by verdict, and then by what happened in them.
pub(crate) fn describe_runs(summary: &ScenarioSummary) -> String {
    let observed =
        summary.observed.iter().map(|(what, count)| format!("{what} in {}", format_number(*count)));
    format!(
        "{} ({})",
        count_runs(std::slice::from_ref(summary)),
        observed.collect::<Vec<_>>().join(", ")
    )
}

/// Returns a row for each planted bug. `link` gives the address of a failed run: true means that of the sound twin.
pub(crate) fn planted_bugs<'b>(
    bugs: impl Iterator<Item = &'b AuditedBug>,
    link: impl Fn(&AuditedBug, bool) -> Option<String>,
) -> Section {
    let rows = bugs.map(|row| {
        let caught_by = match row.caught_by() {
            Some(caught_by) if caught_by == row.bug.expected => caught_by.to_owned(),
            other => format!("{} (must: {})", other.unwrap_or("–"), row.bug.expected),
        };
        let twin = row.twin.as_ref().map_or("–".into(), |twin| match reasons::of_twin(twin) {
            None => Text::toned(Tone::Good, format!("{} held", format_number(twin.seeds))),
            Some(_) if twin.failed.is_some() => {
                Text::toned(Tone::Bad, "failed").with_link(link(row, true))
            }
            Some(why) => Text::toned(Tone::Doubtful, why),
        });
        let link = row.failed.as_ref().and_then(|_| link(row, false));
        vec![
            Text::from(&row.bug.id).with_detail(&row.bug.defect).with_link(link),
            Text::toned(Tone::of(row.verdict()), row.result_text()),
            caught_by.into(),
            row.catch.map_or("–".into(), |_| Text::number(row.seeds)),
            row.deviations.map_or("–".into(), Text::number),
            twin,
        ]
    });
    let columns =
        ["Planted bug", "Verdict", "Caught by", ">Seeds", ">Had effect", "Without the bug"];
    Section::new("Planted bugs", &columns, rows)
}

/// Counts the bugs of an audit by result: `3 planted bugs: 2 caught, 1 survived`.
pub(crate) fn count_bugs(audit: &AuditResults) -> String {
    let counts =
        counted(audit.result_counts().into_iter().map(|(id, count)| (count, result_label(id))));
    let separator = if counts.is_empty() { "" } else { ": " };
    format!("{}{separator}{counts}", format_count(audit.rows.len() as u64, "planted bug"))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::test_data;

    #[test]
    fn properties_with_one_prefix_are_listed_by_number() {
        let outcomes = ["SI1", "SI10", "SI11", "SI2", "always: x", "A1"].map(|id| {
            let mut outcome = test_data::property(Finding::Held);
            outcome.id = id.to_owned();
            outcome.kind = PropertyKind::Invariant;
            outcome
        });
        let [invariants, _] = properties(outcomes.iter());
        let ids: Vec<_> = invariants.rows.iter().map(|row| row[0].text.as_str()).collect();
        assert_eq!(ids, ["SI1", "SI2", "SI10", "SI11", "always: x", "A1"]);
    }
}
