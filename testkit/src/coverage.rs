//! Sums up what the runs of a test have put to the test, and what they have not.

use interregnum_core::Span;
use interregnum_reports::caveats::CaveatSums;
use interregnum_reports::{format_count, format_number};
use interregnum_sim::campaign::Seeds;
use interregnum_sim::check::common::{CHILD_CRASHES, PROGRAM_EXITS, PROGRAMS_NOT_READY};
use interregnum_sim::check::planted_bugs::DEVIATIONS;
use interregnum_sim::cluster::rare_paths::rare_paths_in;
use interregnum_sim::outcome::verdict::{
    CLIENTS_NEVER_SERVED, Doubt, Verdict, VerdictTally, judge,
};
use interregnum_sim::outcome::{Observed, Outcome};
use interregnum_sim::run::WALL_CLOCK_READ;
use interregnum_sim::scenario::{ChaosKind, FaultFamily, Members, Scenario, SocketFault};
use std::collections::BTreeMap;

/// The sort of closure that an invariant has.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Closure {
    /// It may be true for no reason, so the runs have only *checked* it.
    Plain,
    SaysIfItApplies,
}

/// The names of the kinds of faults, for three lines of the summary.
#[derive(Default)]
struct KindsByEffect {
    with_effect: Vec<String>,
    without_effect: Vec<String>,
    not_tried: Vec<String>,
}

impl KindsByEffect {
    /// Adds a kind with the number of its faults that had an effect. `None` means that no run has planned one.
    fn add(&mut self, name: String, count: Option<u64>) {
        match count {
            None => self.not_tried.push(name),
            Some(0) => self.without_effect.push(name),
            Some(count) => self.with_effect.push(format!("{name} {}", format_number(count))),
        }
    }
}

pub(crate) struct Coverage<'t> {
    closures: &'t BTreeMap<String, Closure>,
    /// The faults of sockets that the nodes carry out.
    socket_faults: &'static [SocketFault],
    /// The seeds that have run.
    pub(crate) seeds: Seeds,
    pub(crate) failed_count: u64,
    event_count: u64,
    /// For each property, the number of runs that have exercised it.
    exercised: BTreeMap<String, u64>,
    /// For each kind of fault that was planned, the number of faults with an effect.
    effects: BTreeMap<String, u64>,
    /// How often machines have reported each probe. A store reports its faults.
    probes: BTreeMap<String, u64>,
    /// The times that each rare path was taken, if a run has reached it.
    rare_paths: BTreeMap<String, u64>,
    /// The sums of the counts of troubles that real programs may have without a failure.
    program_counts: BTreeMap<&'static str, u64>,
    /// The caveats of the runs that have passed.
    notes: CaveatSums,
    reads_wall_clock: bool,
    pub(crate) has_bug_acted: bool,
    inconclusive_count: u64,
    /// The number of those that a limit has cut short, so that they could hide a failure.
    unfinished_count: u64,
    /// The number of those whose script gave up.
    given_up_count: u64,
    /// The first of the most serious reasons why a run is inconclusive.
    first_doubt: Option<(Doubt, String)>,
    /// The runs that have not failed. A failure ends the test, unless it is known. `None` before the first one.
    tally: Option<VerdictTally>,
    /// The number of runs in which a client was never served.
    starved_count: u64,
    /// The longest outage of a run that passed, if it was long, and the seed of that run.
    long_outage: Option<(Span, u64)>,
}

impl<'t> Coverage<'t> {
    pub(crate) fn new(
        first: u64,
        closures: &'t BTreeMap<String, Closure>,
        socket_faults: &'static [SocketFault],
    ) -> Self {
        Self {
            closures,
            socket_faults,
            seeds: Seeds { first, count: 0 },
            failed_count: 0,
            event_count: 0,
            exercised: BTreeMap::new(),
            effects: BTreeMap::new(),
            probes: BTreeMap::new(),
            rare_paths: BTreeMap::new(),
            program_counts: BTreeMap::new(),
            notes: CaveatSums::default(),
            reads_wall_clock: false,
            has_bug_acted: false,
            inconclusive_count: 0,
            unfinished_count: 0,
            given_up_count: 0,
            first_doubt: None,
            tally: None,
            starved_count: 0,
            long_outage: None,
        }
    }

    pub(crate) fn add(&mut self, scenario: &Scenario, outcome: &Outcome) -> Verdict {
        self.seeds.count += 1;
        self.event_count += outcome.events;
        self.reads_wall_clock |= outcome.counts.contains_key(WALL_CLOCK_READ);
        self.has_bug_acted |= outcome.counts.contains_key(DEVIATIONS);
        for (name, count) in &outcome.counts {
            let Some(probe) = name.strip_prefix("probe:") else { continue };
            *self.probes.entry(probe.to_owned()).or_default() += count;
        }
        for (name, count) in rare_paths_in(&outcome.counts) {
            *self.rare_paths.entry(name.to_owned()).or_default() += count;
        }
        for name in [PROGRAM_EXITS, CHILD_CRASHES, PROGRAMS_NOT_READY] {
            if let Some(count) = outcome.counts.get(name)
                && *count > 0
            {
                *self.program_counts.entry(name).or_default() += count;
            }
        }
        for faults in &outcome.faults {
            *self.effects.entry(faults.kind.clone()).or_default() += faults.bit;
        }
        for property in &outcome.properties {
            *self.exercised.entry(property.id.clone()).or_default() +=
                u64::from(property.exercised > 0);
        }
        if scenario.members().random > 0 {
            let has_changed = outcome.counts.contains_key(Members::COUNT);
            *self.exercised.entry(Members::COUNT.to_owned()).or_default() += u64::from(has_changed);
        }
        self.starved_count += u64::from(outcome.counts.contains_key(CLIENTS_NEVER_SERVED));
        let judgement = judge(scenario, outcome);
        if judgement.verdict != Verdict::Failed {
            self.tally.get_or_insert_with(|| VerdictTally::new(scenario)).add(&judgement);
        }
        if judgement.verdict == Verdict::Inconclusive
            && let Some((doubt, reason)) = judgement.doubt.as_ref().zip(judgement.reasons.first())
        {
            self.inconclusive_count += 1;
            let is_undecided =
                outcome.properties.iter().any(|property| property.undecided.is_some());
            self.unfinished_count += u64::from(is_undecided || outcome.observed != Observed::Held);
            self.given_up_count += u64::from(outcome.has_script_given_up());
            if self.first_doubt.as_ref().is_none_or(|(known, _)| doubt > known) {
                self.first_doubt = Some((*doubt, format!("seed {:#x}: {reason}", outcome.seed)));
            }
        }
        if judgement.reasons.is_empty() {
            let outage = outcome.latency.long_outage(outcome.virtual_ns);
            self.long_outage = self.long_outage.max(outage.map(|time| (time, outcome.seed)));
            self.notes.add(outcome);
        }
        self.failed_count += u64::from(judgement.verdict == Verdict::Failed);
        judgement.verdict
    }

    /// Returns at most two lines about the caveats of the passed runs.
    pub(crate) fn notes(&self) -> Vec<String> {
        self.notes.brief_lines(self.seeds.count, "the command `run --verbose` names them")
    }

    pub(crate) fn summary(&self, scenario: &Scenario) -> String {
        let Self { seeds, inconclusive_count, starved_count, .. } = self;
        let events = format_count(self.event_count, "event");
        let system = &scenario.system;
        let mut text = format!("{system}: {seeds}, {events}, {inconclusive_count} inconclusive\n");
        if let Some((time, seed)) = self.long_outage {
            text += &format!(
                "  With seed {seed:#x}, no client was served for {time}. That broke no limit of this test.\n"
            );
        }
        let mut add = |title: &str, items: Vec<String>| {
            if !items.is_empty() {
                text += &format!("  {title}: {}\n", items.join(", "));
            }
        };
        add("first inconclusive", self.first_doubt.iter().map(|(_, text)| text.clone()).collect());
        let runs =
            |(id, count): (&String, &u64)| format!("`{id}` in {}", format_count(*count, "run"));
        let (checked, exercised): (Vec<_>, Vec<_>) =
            self.exercised.iter().partition(|(id, _)| self.is_only_checked(id));
        add("exercised", exercised.into_iter().map(runs).collect());
        add("checked", checked.into_iter().map(runs).collect());
        let counts = self.program_counts.iter();
        add("counted", counts.map(|(name, count)| format!("{name} {count}")).collect());
        let kinds = self.kinds_by_effect(scenario);
        add("faults with an effect", kinds.with_effect);
        add("reached", self.probes.iter().map(|(name, count)| format!("{name} {count}")).collect());
        let (taken, untaken): (Vec<_>, Vec<_>) =
            self.rare_paths.iter().partition(|(_, count)| **count > 0);
        add("rare paths", taken.iter().map(|(name, count)| format!("{name} {count}")).collect());
        add("rare paths never taken", untaken.iter().map(|(name, _)| (*name).clone()).collect());
        add("tried without any effect", kinds.without_effect);
        let methods = if self.socket_faults.is_empty() {
            "`further_faults` and `assumes_clocks`"
        } else {
            "`further_faults`, `socket_faults` and `assumes_clocks`"
        };
        add(&format!("not tried (see {methods})"), kinds.not_tried);
        let has_stepped = self.effects.get(ChaosKind::ClockStep.field()) > Some(&0);
        let was_wrong = scenario.clocks.wall_offset.0 > Span::ZERO || has_stepped;
        if self.reads_wall_clock && !was_wrong {
            text += "  The wall clock was read, and was never set wrong. State what the protocol assumes with `assumes_clocks`.\n";
        }
        if self.effects.get(SocketFault::NewAddress.class()) == Some(&0) {
            text += "  `NewAddress` acts only at restarts, so it needs a fault such as `Crash` besides.\n";
        }
        if *starved_count > 0 {
            text += &format!("  {starved_count} of these seeds have `{CLIENTS_NEVER_SERVED}`\n");
        }
        text
    }

    fn kinds_by_effect(&self, scenario: &Scenario) -> KindsByEffect {
        let mut kinds = KindsByEffect::default();
        for kind in ChaosKind::GENERAL {
            let count = self.effects.get(kind.field()).copied();
            if *kind != ChaosKind::ClockRate || count > Some(0) {
                kinds.add(format!("{kind:?}"), count);
            } else if scenario.clocks.rate_ppm == 0 {
                kinds.add(format!("{kind:?} (drift)"), count);
            }
        }
        for fault in self.socket_faults {
            let count = self.effects.get(fault.class()).copied();
            // Connections within one node are never reset.
            let can_act = *fault != SocketFault::TcpReset || scenario.cluster.nodes > 1;
            if can_act || count.is_some() {
                kinds.add(format!("{fault:?}"), count);
            }
        }
        for kind in ChaosKind::ALL {
            if !matches!(kind.family(), FaultFamily::General | FaultFamily::Sockets)
                && let Some(count) = self.effects.get(kind.name())
            {
                // The methods of a test call this kind `sigterm`.
                let name = if *kind == ChaosKind::SignalTerm {
                    "Sigterm".to_owned()
                } else {
                    format!("{kind:?}")
                };
                kinds.add(name, Some(*count));
            }
        }
        kinds
    }

    fn is_only_checked(&self, id: &str) -> bool {
        self.closures.get(id) == Some(&Closure::Plain)
    }

    /// Explains that no run has put a property to the test.
    fn describe_gap(&self, id: &str) -> String {
        let verb = if self.is_only_checked(id) { "checked" } else { "exercised" };
        let mut text =
            format!("none of {} {verb} `{id}`, so the test shows nothing about that", self.seeds);
        if self.closures.get(id) == Some(&Closure::SaysIfItApplies) {
            text += ". Its closure never returned `Some`";
        }
        text
    }

    pub(crate) fn require_finished(&self) -> Result<(), String> {
        if self.unfinished_count > 0
            && let Some((_, doubt)) = &self.first_doubt
        {
            return Err(format!("the run of the file is inconclusive: {doubt}"));
        }
        Ok(())
    }

    pub(crate) fn require_enough(&self, is_required: impl Fn(&str) -> bool) -> Result<(), String> {
        let seeds = self.seeds;
        let mut gaps = Vec::new();
        for (id, count) in &self.exercised {
            if *count == 0 && is_required(id) {
                gaps.push(self.describe_gap(id));
            }
        }
        // A script that never ends is the reason for all gaps.
        if !gaps.is_empty() && self.given_up_count < seeds.count {
            return Err(gaps.join("\n"));
        }
        let are_many = self.tally.as_ref().is_some_and(|it| it.verdict() == Verdict::Inconclusive);
        let advice = match self.unfinished_count - self.given_up_count {
            0 => "",
            _ => {
                "\nTo stay within the limits, shorten the faults with `lasting`, slow the clients down with `client_times`, \
                  or name the calls that change nothing with `reads`."
            }
        };
        if are_many && let Some((_, doubt)) = &self.first_doubt {
            return Err(format!(
                "{} of {seeds} are inconclusive, such as {doubt}{advice}",
                self.inconclusive_count
            ));
        }
        Ok(())
    }
}
