//! Judges the outcome of runs against the expectation of the scenario. A run passes only if its properties were really
//! tested.

use crate::check::common::{LIMIT, PANIC, is_common_property};
use crate::check::planted_bugs::DEVIATIONS;
use crate::check::{Finding, PropertyKind};
use crate::cluster::clock::TrueTime;
use crate::measure::latency::Outage;
use crate::measure::limits::{self, LimitResult};
use crate::measure::readings::RunMeasures;
use crate::measure::table::{Definition, Topic};
use crate::outcome::{Caveat, Observed, Outcome, PropertyOutcome, Untested};
use crate::scenario::{Amount, Bound, Limit};
use crate::scenario::{
    ChaosKind, ChaosLimits, Expectation, ExpectedResult, Fault, Repetition, Scenario,
};
use interregnum_core::Span;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use std::fmt;

/// The reason why a run that has tested only liveness is inconclusive.
pub(crate) const NO_INVARIANT: &str = "no invariant was exercised";

/// The count that is present, and zero, if the system needs no clients.
pub(crate) const CLIENTS: &str = "clients";

/// The count of the clients that made a call, and that no answer of the whole run served.
pub const CLIENTS_NEVER_SERVED: &str = "clients_never_served";

/// The count of the longest wait of a single client before the calm phase. A run has it only if `expect` names it.
pub(crate) const CLIENT_WAIT: &str = "max_ms_client_waited";

/// The result of comparing a run with the scenario's expectation.
#[derive(
    Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, JsonSchema,
)]
#[serde(rename_all = "kebab-case")]
pub enum Verdict {
    /// The run met the expectation.
    Passed,
    /// The run does not show whether the expectation is met.
    Inconclusive,
    /// The run did not meet the expectation.
    Failed,
}

impl fmt::Display for Verdict {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.pad(match self {
            Self::Passed => "passed",
            Self::Inconclusive => "inconclusive",
            Self::Failed => "failed",
        })
    }
}

/// A verdict with its reasons.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Judgement {
    /// The verdict.
    pub verdict: Verdict,
    /// The reasons why the run did not pass, the most important first.
    pub reasons: Vec<String>,
    /// The most serious kind of reason that makes the run inconclusive.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub doubt: Option<Doubt>,
}

/// The kind of a reason why a run is inconclusive. It decides how many such runs a range of seeds may have.
#[derive(
    Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, JsonSchema,
)]
#[serde(rename_all = "kebab-case")]
#[non_exhaustive]
pub enum Doubt {
    /// The run does not show the failure that the scenario expects. One run must.
    LacksFailure,
    /// The run has not reached something rare. One run must.
    Unreached,
    /// Chance has left something untested, such as all random faults. Half of the runs may have that.
    ByChance,
    /// A checker has spent its budget, or random faults have left a count too low or settings unread. One run in twenty may have that.
    Undecided,
    /// The system may be at fault, or the scenario asks for more. No run may have that.
    Firm,
}

impl Doubt {
    /// Returns the doubt for something that the scenario asks for, and that only random faults may prevent.
    pub(super) fn unless_random(scenario: &Scenario) -> Self {
        if has_random_faults(scenario) { Self::ByChance } else { Self::Firm }
    }

    /// Returns the doubt for something that the scenario asks only of the runs outside the sweep. With [`Self::ByChance`],
    /// a range could pass by the runs of the sweep alone.
    fn outside_sweep(scenario: &Scenario) -> Self {
        if has_random_faults(scenario) { Self::Undecided } else { Self::Firm }
    }
}

impl Judgement {
    /// Returns a judgement without reasons.
    #[must_use]
    pub const fn of(verdict: Verdict) -> Self {
        Self { verdict, reasons: Vec::new(), doubt: None }
    }

    fn fail(&mut self, reason: String) {
        self.reasons
            .insert(if self.verdict == Verdict::Failed { self.reasons.len() } else { 0 }, reason);
        self.verdict = Verdict::Failed;
    }

    /// Adds a reason why the run is inconclusive.
    pub fn doubt(&mut self, doubt: Doubt, reason: String) {
        let is_worst = self.verdict != Verdict::Failed && Some(doubt) > self.doubt;
        self.reasons.insert(if is_worst { 0 } else { self.reasons.len() }, reason);
        self.doubt = self.doubt.max(Some(doubt));
        self.verdict = self.verdict.max(Verdict::Inconclusive);
    }
}

/// Judges a single run. Use [`VerdictTally`] to judge the scenario, even if it has only one run. If the scenario
/// expects a failure, a run without that failure is inconclusive, because another seed may show it.
#[must_use]
pub fn judge(scenario: &Scenario, outcome: &Outcome) -> Judgement {
    let expect = &scenario.expect;
    let mut judgement = Judgement::of(Verdict::Passed);
    if let Some(property) = find_unexpected_catch(expect, outcome) {
        // A test cannot know whether its planted bug harms safety or liveness.
        let expects_any = expect.observed == ExpectedResult::Violated && expect.invariant.is_none();
        if expects_any && outcome.observed == Observed::Stalled {
            return judgement;
        }
        let reason =
            format!("{property} caught the planted bug before the expected property could");
        judgement.doubt(Doubt::LacksFailure, reason);
        return judgement;
    }
    judge_observed(expect, outcome, &mut judgement);
    let wants_inconsistency = expect.observed == ExpectedResult::InconsistentEvidence;
    for property in &outcome.properties {
        match property.verdict {
            Finding::Unknown => {
                let reason =
                    format!("{} could not be decided within the checker's limit", property.id);
                let overload = property.undecided.as_ref().map(|overload| format!(" ({overload})"));
                judgement.doubt(Doubt::Undecided, reason + &overload.unwrap_or_default());
            }
            Finding::InconsistentEvidence if !wants_inconsistency => judgement
                .fail(format!("{}: the machine's claims contradict the evidence", property.id)),
            Finding::InconsistentEvidence
            | Finding::Held
            | Finding::NotExercised
            | Finding::NotJudged
            | Finding::Violated => {}
        }
    }
    // A run that ended early because it found the expected failure need not test anything else. If a scenario expects a
    // failure, a run without one is already inconclusive.
    if outcome.observed == Observed::Held && !expects_failure(scenario) {
        judge_coverage(scenario, outcome, &mut judgement);
    }
    judgement
}

/// Returns the reason if a run breaks a limit in `expect` whose breach fails it. A count that is too low is no such breach.
#[must_use]
#[doc(hidden)]
pub fn broken_limit(scenario: &Scenario, outcome: &Outcome) -> Option<String> {
    let mut judgement = Judgement::of(Verdict::Passed);
    judge_outages(scenario, outcome, &mut judgement);
    judge_limits(scenario, outcome, &mut judgement);
    let Judgement { verdict, reasons, .. } = judgement;
    reasons.into_iter().next().filter(|_| verdict == Verdict::Failed)
}

pub(crate) fn expects_broken_limit(scenario: &Scenario) -> bool {
    scenario.expect.invariant.as_deref() == Some(LIMIT.id)
}

pub(super) fn expects_failure(scenario: &Scenario) -> bool {
    !matches!(scenario.expect.observed, ExpectedResult::Held)
}

/// Returns the property that caught the planted bug, if the scenario expects another property or another kind of
/// failure. The seed decides which of the violated properties fails first.
fn find_unexpected_catch<'o>(expect: &Expectation, outcome: &'o Outcome) -> Option<&'o str> {
    let violation = outcome.violation.as_ref().filter(|violation| violation.shows_planted)?;
    let is_expected = match expect.observed {
        ExpectedResult::Held => return None,
        ExpectedResult::Violated => {
            let is_violated =
                matches!(outcome.observed, Observed::Violated | Observed::Panicked(_));
            is_violated && !outcome.is_inconsistent()
        }
        ExpectedResult::Stalled => outcome.observed == Observed::Stalled,
        ExpectedResult::InconsistentEvidence => outcome.is_inconsistent(),
    };
    let is_named = expect.invariant.as_ref().is_none_or(|named| *named == violation.invariant);
    (!is_expected || !is_named).then_some(&violation.invariant)
}

/// Compares the kind of result and the failed property with those that the scenario expects.
fn judge_observed(expect: &Expectation, outcome: &Outcome, judgement: &mut Judgement) {
    // The properties that every system must have count as the expected failure only if the scenario names them.
    let is_expected =
        |id: &str| expect.invariant.as_deref().map_or(!is_common_property(id), |named| named == id);
    match (&outcome.observed, expect.observed) {
        (Observed::Inconclusive(why), _) => {
            let is_chance = outcome.has_known_failure() || outcome.has_script_given_up();
            let doubt = if is_chance { Doubt::ByChance } else { Doubt::Firm };
            judgement.doubt(doubt, why.clone());
        }
        (Observed::Panicked(_), ExpectedResult::Violated) if is_expected(PANIC.id) => {}
        (Observed::Panicked(panic), _) => judgement.fail(format!("a machine panicked: {panic}")),
        (Observed::Held, ExpectedResult::Held) => {}
        (Observed::Held, _) => {
            let cause = match outcome.counts.get(DEVIATIONS) {
                Some(0) => ": the planted bug never acted",
                Some(_) => "; `audit` looks for a seed that shows the planted bug",
                None => "",
            };
            let reason = format!("everything held, although the scenario expects a failure{cause}");
            judgement.doubt(Doubt::LacksFailure, reason);
        }
        (Observed::Violated, ExpectedResult::InconsistentEvidence)
            if !outcome.is_inconsistent() =>
        {
            let reason =
                "an invariant was violated, although the scenario expects contradictory claims";
            judgement.fail(reason.to_owned());
        }
        (Observed::Violated, ExpectedResult::Violated | ExpectedResult::InconsistentEvidence)
        | (Observed::Stalled, ExpectedResult::Stalled) => {
            if let Some(violation) = &outcome.violation
                && !is_expected(&violation.invariant)
            {
                judgement.fail(format!(
                    "{} failed instead of the expected property",
                    violation.invariant
                ));
            }
        }
        (Observed::Violated | Observed::Stalled, _) => {
            let reason = outcome.violation.as_ref().map_or_else(
                || "a property failed".to_owned(),
                |violation| format!("{} failed: {}", violation.invariant, violation.sentence()),
            );
            judgement.fail(reason);
        }
    }
}

/// Checks that a run in which every property held tested enough to pass.
fn judge_coverage(scenario: &Scenario, outcome: &Outcome, judgement: &mut Judgement) {
    if let Some((doubt, reason)) = describe_lack_of_invariants(scenario, outcome) {
        judgement.doubt(doubt, reason);
    }
    // If claims ended or faults excuse a failure, the scenario must name the kinds of these faults.
    let is_unexpected = |caveat: &&Caveat| {
        let is_due_to_faults = caveat.ends_claims || !caveat.kinds.is_empty();
        is_due_to_faults && !may_exceed_claims(scenario, &caveat.kinds)
    };
    for caveat in outcome.caveats.iter().filter(is_unexpected) {
        let reason = format!("at {} {}", TrueTime(caveat.at_ns), caveat.what);
        judgement.doubt(Doubt::Firm, reason);
    }
    let served_count = outcome.counts.get("served").copied().unwrap_or(0);
    // Faults that the system does not claim to survive may end all service. Such runs judge only safety.
    let may_end_service =
        scenario.chaos.as_ref().is_some_and(|chaos| chaos.limits == ChaosLimits::Beyond);
    let needs_clients = outcome.counts.get(CLIENTS) != Some(&0);
    if served_count == 0 && needs_clients && scenario.choices.is_none() && !may_end_service {
        judgement.doubt(Doubt::unless_random(scenario), "no client was answered".to_owned());
    }
    // A node that is dead for good never starts with its new settings.
    for unread in outcome.unread_settings.iter().filter(|_| outcome.focus.is_none()) {
        judgement.doubt(Doubt::outside_sweep(scenario), unread.clone());
    }
    for caveat in &outcome.caveats {
        if let Some(doubt) = caveat.untested.as_ref().and_then(|part| part.doubt(scenario)) {
            // The sweep also tries the faults that cannot harm this system, and they must not make its range inconclusive.
            let is_idle_sweep =
                outcome.focus.is_some() && caveat.untested == Some(Untested::RandomFaults);
            let doubt = if is_idle_sweep { Doubt::Unreached } else { doubt };
            judgement.doubt(doubt, caveat.what.clone());
        }
    }
    if heals_too_few(scenario, outcome) {
        let reason = "`calm` heals too few nodes or links to serve, so liveness was not tested";
        judgement.doubt(Doubt::Firm, reason.to_owned());
    }
    judge_outages(scenario, outcome, judgement);
    judge_faults(scenario, outcome, judgement);
    judge_limits(scenario, outcome, judgement);
}

/// Returns true if the nodes in `calm.healed` could not serve, although the system claims liveness in this run.
///
/// A scenario may show on purpose that a system stands still with a majority. It then requires counts in `at_least`.
fn heals_too_few(scenario: &Scenario, outcome: &Outcome) -> bool {
    let Some(listed) = &scenario.calm.healed else { return false };
    let is_claimed = |property: &PropertyOutcome| {
        property.kind == PropertyKind::Liveness && property.verdict != Finding::NotJudged
    };
    // The calm phase then heals only shared disks.
    let healed = outcome.calm.as_ref().and_then(|calm| calm.healed.as_ref());
    let nodes = outcome.nodes_drawn().unwrap_or(scenario.cluster.nodes);
    let is_majority = listed.iter().filter(|node| **node < nodes).count() > usize::from(nodes / 2);
    let is_intended = is_majority
        && scenario.calm.hub.is_none()
        && scenario.has_fixed_members()
        && !scenario.expect.at_least.is_empty();
    !is_intended
        && healed.is_some_and(|healed| healed.iter().all(|node| *node >= nodes))
        && outcome.properties.iter().any(is_claimed)
}

/// Returns the reason if no invariant was both exercised and judged. Liveness properties do not count, because progress
/// alone does not test safety.
fn describe_lack_of_invariants(scenario: &Scenario, outcome: &Outcome) -> Option<(Doubt, String)> {
    let is_exercised = |property: &&PropertyOutcome| {
        property.kind == PropertyKind::Invariant && property.exercised > 0
    };
    let mut exercised = outcome.properties.iter().filter(is_exercised).peekable();
    if exercised.peek().is_none() {
        let is_invariant = |property: &&PropertyOutcome| property.kind == PropertyKind::Invariant;
        let doubt = match outcome.properties.iter().filter(is_invariant).map(|it| it.checked).max()
        {
            // A test may be about liveness alone.
            None if !outcome.properties.is_empty() => return None,
            // An invariant about a rare case seldom applies.
            Some(1..) => Doubt::Unreached,
            _ => Doubt::ByChance,
        };
        return Some((doubt, NO_INVARIANT.to_owned()));
    }
    exercised.all(|property| property.verdict == Finding::NotJudged).then(|| {
        let kinds: Vec<_> = scenario.beyond.iter().map(|kind| kind.name()).collect();
        let faults = match kinds.join("`, `") {
            kinds if kinds.is_empty() => "these faults".to_owned(),
            kinds => format!("faults of the kind `{kinds}`"),
        };
        let reason = format!(
            "no invariant was judged: the system claims none of the exercised ones under {faults}"
        );
        (Doubt::Firm, reason)
    })
}

/// Compares the longest outage with `expect.unserved`.
fn judge_outages(scenario: &Scenario, outcome: &Outcome, judgement: &mut Judgement) {
    let Some(limit) = scenario.expect.unserved else { return };
    if outcome.latency.unserved_ns > limit.0.as_nanos() {
        let outage = outcome.latency.unserved();
        let reason = format!(
            "no client was served for {outage}, although enough nodes could serve; expected at most {limit}"
        );
        judgement.fail(reason);
    } else if let Some(cause) = describe_idle_outage_limit(outcome, limit.0.as_nanos()) {
        let reason = format!("`expect.unserved` of {limit} could not be exceeded: {cause}");
        judgement.doubt(Doubt::Firm, reason);
    }
}

/// Returns the reason if no measured wait could have been longer than `limit_ns`.
fn describe_idle_outage_limit(outcome: &Outcome, limit_ns: u64) -> Option<String> {
    let latency = &outcome.latency;
    let calm_ns = outcome.calm_began_ns();
    let longest = latency.unserved();
    let started_ns = latency.start_up.map_or(0, |start| start.until_ns());
    // What an outage lasts beyond the longest measured wait is due to a lack of nodes.
    let excused = |outage: &Outage| {
        outage.until_ns().min(calm_ns).saturating_sub(outage.at_ns + longest.lasted_ns)
    };
    let excused_ns: u64 = latency.outages.iter().map(excused).sum();
    let watched_ns = calm_ns.saturating_sub(started_ns).saturating_sub(excused_ns);
    let exceeds_later = |outage: &Outage| {
        outage.at_ns < calm_ns && outage.until_ns().saturating_sub(longest.at_ns) > limit_ns
    };
    if longest.lasted_ns == 0 {
        Some("before the calm phase, no client waited while enough nodes could serve".to_owned())
    } else if watched_ns <= limit_ns {
        let watched = Span::micros(watched_ns / 1_000);
        Some(format!("between the start and the calm phase, clients could be served for {watched}"))
    } else if longest.until_ns() >= calm_ns && latency.outages.iter().any(exceeds_later) {
        Some("the calm phase began during a longer outage; make `duration` longer".to_owned())
    } else {
        None
    }
}

/// Requires an effect of each listed fault.
fn judge_faults(scenario: &Scenario, outcome: &Outcome, judgement: &mut Judgement) {
    let causes: BTreeMap<_, _> = outcome.caveats.iter().filter_map(Caveat::idle_fault).collect();
    let targets: BTreeMap<_, _> =
        outcome.scripted.iter().map(|hit| (hit.fault, &hit.whom)).collect();
    for index in &outcome.idle_faults {
        let kind = scenario.faults.get(*index).map_or("", Fault::label);
        let targets = targets.get(index).filter(|targets| !targets.is_empty());
        let targets = targets.map_or(String::new(), |targets| format!(" ({targets})"));
        let cause = causes.get(index).map_or(String::new(), |cause| format!(": {cause}"));
        let reason = format!("fault {index}: {kind}{targets} had no effect{cause}");
        let is_random = scenario.faults.get(*index).is_some_and(comes_at_random);
        let doubt = if is_random { Doubt::Unreached } else { Doubt::unless_random(scenario) };
        judgement.doubt(doubt, reason);
    }
}

/// Compares the measures and counts of a run with the limits of its scenario.
fn judge_limits(scenario: &Scenario, outcome: &Outcome, judgement: &mut Judgement) {
    let limits = scenario.expect.limits();
    if limits.is_empty() {
        return;
    }
    let measures = outcome.measures.clone().unwrap_or_default();
    for limit in limits {
        let is_count = matches!(limit.amount, Amount::Count(_))
            && (outcome.counts.contains_key(limit.name)
                || Definition::of_count(limit.name).is_some());
        let is_measure = limits::is_on_measure(limit) || measures.get(limit.name).is_some();
        if is_count || !is_measure {
            judge_count(scenario, limit, outcome, &measures, judgement);
            continue;
        }
        match limits::judge(limit, &measures) {
            LimitResult::Kept => {}
            LimitResult::Broken(reason) => judgement.fail(reason),
            LimitResult::Open(reason) => doubt_open(scenario, limit, reason, judgement),
            LimitResult::Untested(reason) => {
                let reason = format!("the limit on `{}` was not tested: {reason}", limit.name);
                judgement.doubt(Doubt::Firm, reason);
            }
        }
    }
}

/// A low count may be due to the seed, so the run is then inconclusive and not failed.
fn judge_count(
    scenario: &Scenario,
    limit: Limit<'_>,
    outcome: &Outcome,
    measures: &RunMeasures,
    judgement: &mut Judgement,
) {
    let Limit { bound, name, amount } = limit;
    let count = count_of(outcome, name);
    match (bound, limit.is_broken_by(count)) {
        // The author has written the minimum for the usual random faults.
        (Bound::AtLeast, true) if outcome.focus.is_some() => {}
        (Bound::AtLeast, true) => {
            let reason = format!("too few `{name}`: {count}, expected at least {amount}");
            judgement.doubt(Doubt::outside_sweep(scenario), reason);
        }
        (Bound::AtMost, true) => {
            let is_time = Definition::of_count(name).is_some_and(|it| it.count_unit() > 1);
            let reason = match is_time {
                true => format!("`{name}` is {count}, expected at most {amount}"),
                false => format!("too many `{name}`: {count}, expected at most {amount}"),
            };
            judgement.fail(reason);
        }
        (Bound::AtLeast, false) => {}
        (Bound::AtMost, false) => {
            let measure = Definition::of_count(name);
            let reading = measure.and_then(|measure| measures.get(measure.name));
            let lacks_roles =
                measure.is_some_and(|it| it.topic == Topic::Roles) && reading.is_none();
            let why_idle = match lacks_roles {
                true => Some("the system reports no leaders"),
                false if measure.is_some() && measures.is_cut_short => Some(limits::CUT_SHORT),
                false => describe_idle_limit(outcome, name, amount.number()),
            };
            if let Some(reason) = why_idle {
                judgement.doubt(
                    Doubt::Firm,
                    format!("the limit on `{name}` could not be exceeded: {reason}"),
                );
            } else if name != CLIENT_WAIT
                && let Some(reason) = reading.and_then(|it| limits::why_open(it, amount.number()))
            {
                doubt_open(scenario, limit, reason, judgement);
            }
        }
    }
}

/// Returns true if the scenario draws faults, or lists those that a seed has drawn, as a reduced scenario does.
pub(super) fn has_random_faults(scenario: &Scenario) -> bool {
    scenario.chaos.is_some() || scenario.faults.iter().any(|fault| fault.dice.is_some())
}

const fn comes_at_random(fault: &Fault) -> bool {
    matches!(fault.every, Some(Repetition::Mean(_)))
}

/// Reports a limit that was still open when the measures ended. If faults come at random times, that is a matter of chance.
fn doubt_open(scenario: &Scenario, limit: Limit<'_>, state: &str, judgement: &mut Judgement) {
    let reason = format!("the limit on `{}` is still open, because {state}", limit.name);
    if scenario.chaos.is_some() || scenario.faults.iter().any(comes_at_random) {
        judgement.doubt(Doubt::ByChance, Caveat::tested_too_little(&reason).what);
    } else {
        judgement.doubt(Doubt::Firm, format!("{reason}; make `duration` longer"));
    }
}

/// Returns the reason if a count could not have exceeded its limit.
fn describe_idle_limit(outcome: &Outcome, name: &str, limit: u64) -> Option<&'static str> {
    if name == CLIENT_WAIT && limit >= outcome.calm_began_ns() / 1_000_000 {
        return Some("it is longer than the time before the calm phase");
    }
    if [CLIENTS_NEVER_SERVED, CLIENT_WAIT].contains(&name) && count_of(outcome, "calls") == 0 {
        return Some("no client made a call");
    }
    let is_unjudged =
        |property: &PropertyOutcome| property.id == name && property.verdict == Finding::NotJudged;
    if outcome.properties.iter().any(is_unjudged) {
        return Some("the property is not judged in this run");
    }
    // The names of times contain their unit. A run that goes wrong lasts until the longest bound is over.
    let unit_ns = name.split('_').find_map(|word| match word {
        "ms" => Some(1_000_000),
        "us" => Some(1_000),
        _ => None,
    });
    let bound_ns = outcome.properties.iter().filter_map(|property| property.bound_ns).max();
    let longest_ns =
        outcome.calm_began_ns().saturating_add(bound_ns.unwrap_or(0)).max(outcome.virtual_ns);
    let is_too_long = unit_ns.is_some_and(|unit_ns| limit >= longest_ns / unit_ns);
    is_too_long.then_some("it is longer than the run can last")
}

/// Returns true if the scenario declares that faults of one of these kinds may exceed what the system tolerates.
pub(crate) fn may_exceed_claims(scenario: &Scenario, kinds: &[ChaosKind]) -> bool {
    let has_one = |declared: &[ChaosKind]| declared.iter().any(|kind| kinds.contains(kind));
    let chaos = scenario.chaos.as_ref().filter(|chaos| chaos.limits == ChaosLimits::Beyond);
    let random_kinds = chaos.map(|chaos| chaos.kinds.as_deref().unwrap_or(ChaosKind::GENERAL));
    has_one(&scenario.beyond) || random_kinds.is_some_and(has_one)
}

/// Returns one of the run's counts, or the number of times that the property `name` was exercised.
fn count_of(outcome: &Outcome, name: &str) -> u64 {
    outcome.counts.get(name).copied().unwrap_or_else(|| {
        let is_judged = |property: &&PropertyOutcome| {
            property.id == name && property.verdict != Finding::NotJudged
        };
        outcome.properties.iter().find(is_judged).map_or(0, |property| property.exercised)
    })
}

pub use super::tally::VerdictTally;
