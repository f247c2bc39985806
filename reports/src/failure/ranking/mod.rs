//! Ranks the steps that explain a failure, without knowing the protocol or the planted bug.
//!
//! Each step gets a distance from the failure. The failing step and the evidence have none. From there, the distance
//! grows along causes: messages, syncs, timers, starts, and earlier changes of the same process. Faults, and steps that
//! name the same rare things as the failure or do something rare, are near wherever they are. The nearest steps come first, but a step that
//! changes nothing, or looks like a chosen one, counts as farther away. The unit of distances is arbitrary.

mod programs;

use super::habits::Habits;
use crate::steps::activities::words_of;
use crate::steps::{Arrival, Steps, TraceStep};
use crate::story::values::{names_in, variants, words_in};
use interregnum_sim::cluster::event::EventKind as Kind;
use interregnum_sim::system::profile::ExplanationLimits;
use std::cmp::Reverse;
use std::collections::btree_map::Entry;
use std::collections::{BTreeMap, BTreeSet, BinaryHeap};

/// The search for near steps ends after this many.
const MAX_CANDIDATES: usize = 2400;
/// The most completions of the disk in a row that are followed back to the step which began them.
const MAX_DISK_STEPS: usize = 24;
/// A step at a greater distance is not shown, even if there is room. An eventful one may be twice as far.
const MAX_DISTANCE: u32 = 36;
/// The distance of one message.
const HOP: u32 = 10;
/// If there is more evidence, the less important pieces must compete with other steps.
const MAX_EVIDENCE: usize = 6;
/// A field that changes more often is a counter or the like. Of the last changes of the other fields, so many are near.
const MAX_RARE_CHANGES: usize = 8;
const MAX_DECISIONS: usize = 4;

/// The start of the search.
pub(super) struct Origin<'o> {
    pub(super) limits: &'static ExplanationLimits,
    /// The steps of the evidence, and last the failing one.
    pub(super) steps: Vec<usize>,
    /// The texts whose names belong to the failure, the description first.
    pub(super) texts: Vec<&'o str>,
    /// The nodes that the failure names.
    pub(super) nodes: &'o [u8],
    /// `Some` if the failure is that something did not happen.
    pub(super) stall: Option<&'o Habits<'o>>,
    /// The processes that are probably at fault, if the evidence does not tell, and their most telling steps.
    pub(super) suspects: Vec<&'o str>,
    pub(super) key_steps: Vec<usize>,
    /// The keys and values of the failure, which the data of programs may contain.
    pub(super) keys: &'o BTreeSet<String>,
    /// The patterns of the lines that programs print in runs that pass, if they are known.
    pub(super) usual_lines: Option<&'o BTreeSet<String>>,
    /// For a hang of programs, the steps after which their tasks have got stuck, and the time of the last service.
    pub(super) last_actions: Vec<usize>,
    pub(super) unserved_since_ns: Option<u64>,
}

/// The steps that a ranking may have.
pub(super) struct Scope<'s> {
    pub(super) max_steps: usize,
    /// For a short explanation, the steps that only pass causes on.
    pub(super) folded: Option<&'s BTreeSet<usize>>,
    /// Returns true for a step that the reader sees anyway.
    pub(super) is_told: &'s dyn Fn(usize) -> bool,
}

/// Steps by their importance.
pub(super) struct Ranking {
    /// The failing step comes first, then the further evidence, and then all others.
    pub(super) steps: Vec<usize>,
    /// The step of the planted bug that an explanation adds to those.
    pub(super) bug: Option<usize>,
}

pub(super) fn rank(steps: &Steps<'_>, origin: &Origin<'_>, scope: &Scope<'_>) -> Ranking {
    let search = Search { folded: scope.folded, ..Search::new(steps, origin.keys) };
    let mut sources = search.sources(origin);
    sources.retain(|(distance, index)| *distance == 0 || !search.is_folded(*index));
    let distances = search.distances(sources);
    let required = search.required_steps_of_programs(origin);
    let max_steps = scope.max_steps + required.len() / 2;
    let mut ranked = Vec::from_iter(origin.steps.iter().rev().take(MAX_EVIDENCE).copied());
    ranked.extend(required.into_iter().chain(origin.key_steps.iter().copied()));
    let mut chosen = BTreeSet::new();
    ranked.retain(|index| chosen.insert(*index));
    let unrelated = search.requests_about_other_keys(origin);
    let mut candidates = distances.clone();
    candidates.retain(|index, distance| {
        let is_hidden = search.is_folded(*index) || steps.all[*index].is_silent();
        let is_dull = is_hidden || unrelated.contains(index) || search.is_aside(*index, origin);
        !chosen.contains(index) && !(scope.is_told)(*index) && (*distance == 0 || !is_dull)
    });
    while ranked.len() < max_steps {
        let cost = |(index, distance): (&usize, &u32)| {
            let extra = if *distance == 0 { 0 } else { search.dullness(*index, &chosen) };
            (distance + extra, Reverse(*index))
        };
        let is_worthwhile = |(cost, index): &(u32, Reverse<usize>)| {
            *cost <= MAX_DISTANCE * if search.is_eventful(index.0) { 2 } else { 1 }
        };
        let Some((_, Reverse(index))) = candidates.iter().map(cost).filter(is_worthwhile).min()
        else {
            break;
        };
        candidates.remove(&index);
        chosen.insert(index);
        ranked.push(index);
    }
    // A bug may act in each step, so only its nearest step is shown.
    let aside = |index: usize| if steps.all[index].is_on(origin.nodes) { 0 } else { HOP / 2 };
    let bugs = (0..steps.all.len()).rev().filter(|index| steps.all[*index].has_bug());
    let bug = bugs.min_by_key(|it| distances.get(it).unwrap_or(&(2 * MAX_DISTANCE)) + aside(*it));
    Ranking { steps: ranked, bug }
}

/// Returns the names in a step. A reply of a program also has those of its call.
fn names_of(steps: &Steps<'_>, step: &TraceStep<'_>) -> BTreeSet<String> {
    if !step.is_of_program {
        let texts = step.lines.iter().map(|line| &*line.what);
        return texts.chain(step.notes().chain(step.retold())).flat_map(names_in).collect();
    }
    let mut names = BTreeSet::from_iter(step.activities().flat_map(words_of));
    for line in step.lines.iter().filter(|line| !line.is_silent() && line.kind != Kind::DiskDone) {
        let call =
            line.call().and_then(|id| steps.calls.get(&id)).map(|call| steps.all[*call].first());
        for text in [line].into_iter().chain(call.as_ref()).map(|line| line.value()) {
            names.extend(names_in(text).chain(words_in(text.as_bytes())));
        }
    }
    names
}

struct Search<'s, 't> {
    steps: &'s Steps<'t>,
    /// The names in each step, and the steps with each name.
    names: Vec<BTreeSet<String>>,
    steps_by_name: BTreeMap<String, Vec<usize>>,
    /// The steps of programs that have a rare key of the failure.
    keyed: BTreeSet<usize>,
    /// For a short explanation, the steps that only a lower layer makes.
    folded: Option<&'s BTreeSet<usize>>,
}

impl<'s, 't> Search<'s, 't> {
    fn new(steps: &'s Steps<'t>, keys: &BTreeSet<String>) -> Self {
        let mut search = Self {
            steps,
            names: Vec::new(),
            steps_by_name: BTreeMap::new(),
            keyed: BTreeSet::new(),
            folded: None,
        };
        for (index, step) in steps.all.iter().enumerate() {
            let own = names_of(steps, step);
            for name in &own {
                search.steps_by_name.entry(name.clone()).or_default().push(index);
            }
            search.names.push(own);
        }
        for key in keys {
            if search.rarity(key) > 2 {
                let keyed =
                    search.steps_by_name[key].iter().filter(|it| steps.all[**it].is_of_program);
                search.keyed.extend(keyed);
            }
        }
        search
    }

    fn is_folded(&self, index: usize) -> bool {
        self.folded.is_some_and(|folded| folded.contains(&index))
    }

    /// Returns true for a step of a stall that only repeats itself, or that is the business of a healthy process.
    fn is_aside(&self, index: usize, origin: &Origin<'_>) -> bool {
        let Some(stall) = origin.stall else { return false };
        let step = &self.steps.all[index];
        let is_healthy = !origin.suspects.is_empty() && !origin.suspects.contains(&step.actor());
        let is_repeated = stall.repeats.contains(&index) && !origin.last_actions.contains(&index);
        is_repeated || is_healthy && !step.is_disturbance() && self.is_routine(index)
    }

    fn is_routine(&self, index: usize) -> bool {
        self.steps.shape_counts[self.steps.all[index].shape] > 6.max(self.steps.visible_count / 30)
    }

    /// Returns true if a step changes the state, and is neither a tick nor a part of the first start. Most programs show no
    /// state, so a rare step of theirs counts, too.
    fn is_eventful(&self, index: usize) -> bool {
        let step = &self.steps.all[index];
        let is_rare = step.activities().next().is_some() && !self.is_routine(index);
        (!step.fields.is_empty() || is_rare) && self.dullness(index, &BTreeSet::new()) == 0
    }

    /// Returns 1 for a name that most steps have, and one more for each halving of its share.
    fn rarity(&self, name: &str) -> u32 {
        let steps = self.steps_by_name.get(name);
        steps.map_or(0, |with| (self.steps.visible_count / with.len()).max(1).ilog2() + 1)
    }

    /// Returns the steps at which the search begins, with their distances.
    fn sources(&self, origin: &Origin<'_>) -> Vec<(u32, usize)> {
        let all = &self.steps.all;
        let evidence = origin.steps.iter().rev().enumerate();
        let mut sources: Vec<_> = evidence
            .map(|(age, step)| (if age < MAX_EVIDENCE { 0 } else { 2 * HOP }, *step))
            .collect();
        if let Some(interrupted) = origin.steps.last().and_then(|last| self.cut_short_by(*last)) {
            sources.push((0, interrupted));
        }
        sources.extend(origin.key_steps.iter().map(|step| (HOP / 5, *step)));
        let is_involved = |step: &TraceStep<'_>| match origin.suspects[..] {
            [] => origin.nodes.is_empty() || step.is_on(origin.nodes),
            _ => origin.suspects.contains(&step.actor()),
        };
        let disturbances = (0..all.len()).rev().filter(|index| all[*index].is_disturbance());
        let aside = |index: usize| if is_involved(&all[index]) { 0 } else { HOP };
        sources.extend(
            (HOP..).step_by(2).zip(disturbances).map(|(age, index)| (age + aside(index), index)),
        );
        // A lost write outlasts any number of restarts, so only later lost writes make it less important.
        let losses = (0..all.len())
            .rev()
            .filter(|index| all[*index].has(Kind::Forgotten) && is_involved(&all[*index]));
        sources.extend((HOP..).step_by(2).zip(losses));
        // The state of another node may be the other half of a contradiction.
        let mut explained = BTreeSet::new();
        for (index, step) in all.iter().enumerate().rev() {
            let lasting =
                step.fields.iter().filter(|field| explained.insert((step.actor(), *field)));
            let is_latest = self
                .steps
                .processes
                .get(step.actor())
                .is_some_and(|it| it.latest_change == Some(index));
            let explains_state = (lasting.count() > 0 || is_latest) && is_involved(step);
            // In a reduced run, each fault is needed. So is probably each message that one has touched.
            let is_brief = self.folded.is_some();
            let is_chance = is_brief && step.arrival == Some(Arrival::Overtaken);
            let is_odd = step.arrival.is_some() && step.changes_state() && !is_chance
                || step.retold().is_some() && step.has(Kind::Probe);
            let reasons = [
                (is_odd, 3 * HOP / 2),
                (explains_state, 2 * HOP),
                (
                    self.is_eventful(index),
                    if self.is_routine(index) { MAX_DISTANCE } else { 5 * HOP / 2 },
                ),
            ];
            sources.extend(reasons.iter().find(|reason| reason.0).map(|reason| (reason.1, index)));
        }
        for decision in self.decisions(origin) {
            sources.extend([decision, self.steps.initiator_of(decision)].map(|step| (HOP, step)));
        }
        // A new leader may lack what the former one told its clients.
        let mut latest_claims = BTreeMap::new();
        let is_new_claim = |index: &usize| {
            let claim = all[*index].lines.iter().find(|line| {
                let is_output = line.logged().or(line.program_action()).is_some();
                line.kind == Kind::Fact && !is_output && !line.is_silent()
            });
            claim.map(|line| variants(&line.what).next()).is_some_and(|claim| {
                latest_claims.insert(all[*index].actor(), claim) != Some(claim)
            })
        };
        let claims: Vec<_> = (0..all.len()).filter(is_new_claim).collect();
        sources.extend((5 * HOP / 2..).step_by(4).zip(claims.into_iter().rev()));
        let failing = origin.steps.last().map(|step| &self.names[*step]);
        let texts = origin.texts.iter().map(|text| names_in(text).collect());
        let groups: Vec<BTreeSet<_>> = texts.chain(failing.cloned()).collect();
        for (number, names) in groups.iter().enumerate() {
            sources.extend(self.namesakes(names, if number == 0 { HOP / 2 } else { HOP }));
        }
        sources.extend(origin.stall.iter().flat_map(|it| self.sources_of_stall(origin, it)));
        if origin.limits.follows_data {
            sources.extend(self.sources_of_programs(origin));
        }
        sources
    }

    /// Returns the last steps in which the processes of the evidence, or the suspects, have set fields that rarely change.
    /// A wrong value lasts from there.
    fn decisions(&self, origin: &Origin<'_>) -> Vec<usize> {
        let actors = origin.steps.iter().map(|index| self.steps.all[*index].actor());
        let involved = BTreeSet::from_iter(actors.chain(origin.suspects.iter().copied()));
        let mut setters = BTreeMap::<_, Vec<usize>>::new();
        for (index, step) in self.steps.all.iter().enumerate() {
            if !involved.contains(step.actor()) {
                continue;
            }
            for (field, _) in &step.fields {
                setters.entry((step.actor(), field)).or_default().push(index);
            }
        }
        let rare = setters.into_values().filter(|steps| steps.len() <= MAX_RARE_CHANGES);
        let mut decisions = Vec::from_iter(BTreeSet::from_iter(rare.filter_map(|mut it| it.pop())));
        decisions.split_off(decisions.len().saturating_sub(MAX_DECISIONS))
    }

    /// Returns the step in the middle of which this one, a crash, has happened.
    fn cut_short_by(&self, index: usize) -> Option<usize> {
        let crash = &self.steps.all[index];
        if crash.kind != Kind::Crashed {
            return None;
        }
        self.steps.all[..index].iter().rposition(|step| {
            step.actor() == crash.actor() && step.first().at_ns == crash.first().at_ns
        })
    }

    /// What followed an open call shows where it got stuck. So may a lost message, and the rare steps of a suspect around the
    /// beginning of the stall.
    fn sources_of_stall(&self, origin: &Origin<'_>, stall: &Habits<'_>) -> Vec<(u32, usize)> {
        let mut following = BTreeMap::from_iter(origin.steps.last().map(|call| (*call, HOP)));
        let mut sources = Vec::new();
        let mut rare = Vec::new();
        for (index, step) in self.steps.all.iter().enumerate() {
            let cause = step.cause.and_then(|cause| following.get(&cause));
            following.extend(cause.map(|distance| (index, distance + HOP / 3)));
            if !origin.suspects.contains(&step.actor()) || self.is_routine(index) {
                continue;
            }
            rare.push((step.first().at_ns.abs_diff(stall.onset_ns), index));
            let mut fates = step.lines.iter().filter_map(|line| self.steps.fates.get(&line.line));
            if fates.any(|fate| fate.kind == Kind::Dropped) {
                sources.push((3 * HOP / 2, index));
            }
        }
        rare.sort_unstable();
        sources.extend((HOP..MAX_DISTANCE).zip(rare.into_iter().map(|(_, index)| index)));
        sources.extend(following.into_iter().map(|(index, distance)| (distance, index)));
        sources
    }

    /// Returns the steps with some of these names. One with all of them has the distance `least`, unless they are common.
    fn namesakes(&self, names: &BTreeSet<String>, least: u32) -> Vec<(u32, usize)> {
        let mut shared = BTreeMap::<usize, u32>::new();
        for (name, with) in names.iter().filter_map(|name| self.steps_by_name.get_key_value(name)) {
            for index in with {
                *shared.entry(*index).or_default() += self.rarity(name).pow(2);
            }
        }
        let whole = names.iter().map(|name| self.rarity(name).pow(2)).sum::<u32>().max(16);
        // A snapshot names nearly everything.
        let bulk = |index: usize| {
            u32::try_from(self.names[index].len().saturating_sub(8)).unwrap_or(MAX_DISTANCE)
        };
        shared
            .into_iter()
            .map(|(index, part)| (least + 4 * HOP - 4 * HOP * part / whole + bulk(index), index))
            .collect()
    }

    fn distances(&self, sources: Vec<(u32, usize)>) -> BTreeMap<usize, u32> {
        let mut queue: BinaryHeap<_> =
            sources.into_iter().map(|(far, step)| (Reverse(far), step)).collect();
        let mut distances = BTreeMap::new();
        while let Some((Reverse(distance), index)) = queue.pop() {
            if distance > MAX_DISTANCE || distances.len() > MAX_CANDIDATES {
                break;
            }
            if let Entry::Vacant(unknown) = distances.entry(index) {
                unknown.insert(distance);
                queue.extend(
                    self.causes(index)
                        .into_iter()
                        .map(|(far, step)| (Reverse(distance + far), step)),
                );
            }
        }
        distances
    }

    /// Returns the steps on which a step depends, with their distances from it.
    fn causes(&self, index: usize) -> Vec<(u32, usize)> {
        let all = &self.steps.all;
        let step = &self.steps.all[index];
        let direct = step.cause.map(|cause| match step.kind {
            _ if self.is_folded(cause) => (1, cause),
            Kind::Fired if step.is_of_program => (2 * HOP, cause),
            // The packets of a handshake are no distance for a reader.
            _ if step.is_of_program && step.is_silent() => (1, cause),
            _ if step.is_of_program => (HOP / 2, cause),
            Kind::Fired if all[cause].shape == all[index].shape => (3 * HOP, cause),
            Kind::Fired => (3 * HOP / 2, cause),
            Kind::Delivered => (HOP - 2, cause),
            _ => (HOP / 3, cause),
        });
        let mut causes: Vec<_> = direct.into_iter().collect();
        if step.is_of_program && step.is_silent() || self.is_folded(index) {
            return causes;
        }
        let mut changes =
            std::iter::successors(step.previous_change, |it| all[*it].previous_change);
        causes.extend(changes.find(|change| !self.is_folded(*change)).map(|change| (HOP, change)));
        causes.extend(step.previous_on_connection.map(|previous| (2 * HOP / 3, previous)));
        for line in &step.lines {
            let earlier = match line.kind {
                Kind::Forgotten => line.cause.and_then(|write| self.steps.step_of_line.get(&write)),
                Kind::Replied => line.call().and_then(|id| self.steps.calls.get(&id)),
                _ => None,
            };
            causes.extend(earlier.map(|earlier| (HOP, *earlier)));
        }
        // A process acts on what it remembers, so the step in which it learned a name matters.
        for name in self.names[index].iter().filter(|name| self.rarity(name) > 2) {
            let mut earlier = self.steps_by_name[name].iter().take_while(|other| **other < index);
            let first = earlier.find(|other| all[**other].actor() == step.actor());
            causes.extend(first.map(|first| (3 * HOP / 2, *first)));
        }
        causes
    }

    /// Returns the distance to add for a step that tells little beside the chosen ones.
    fn dullness(&self, index: usize, chosen: &BTreeSet<usize>) -> u32 {
        let all = &self.steps.all;
        let step = &self.steps.all[index];
        if step.is_disturbance() {
            // The processes of a node often stop and start together.
            let moment = |step: &TraceStep<'_>| (step.kind, step.first().at_ns, step.node);
            let is_told = step.lines.len() == 1
                && chosen.iter().any(|other| moment(&all[*other]) == moment(step));
            return if is_told { MAX_DISTANCE } else { 0 };
        }
        let before_disk =
            |step: &&TraceStep<'_>| if step.kind == Kind::DiskDone { step.cause } else { None };
        let origins = std::iter::successors(Some(step), |step| Some(&all[before_disk(step)?]));
        let origin = origins.take(MAX_DISK_STEPS).last().unwrap_or(step);
        let own = match (step.changes_state(), step.lines.len() > 1) {
            _ if step.kind == Kind::Asked && self.steps.fates.contains_key(&step.first().line) => {
                MAX_DISTANCE
            }
            _ if step.is_formality() => 3 * HOP / 2,
            // The start of a program has its recovery, and may have much of its work.
            _ if step.is_of_program && step.activities().next().is_some() => 0,
            _ if origin.kind == Kind::Booted
                && origin.is_disturbance()
                && step.fields.is_empty() =>
            {
                3 * HOP / 2
            }
            _ if origin.kind == Kind::Booted && !origin.is_disturbance()
                || origin.first().at_ns == 0 =>
            {
                MAX_DISTANCE
            }
            (false, _) if step.kind == Kind::Noticed => 2 * HOP,
            (true, _) => 0,
            (false, true) => HOP / 2,
            (false, false) => 3 * HOP / 2,
        };
        let similar = chosen.iter().filter(|other| all[**other].shape == all[index].shape);
        let repeated: u32 = similar
            .map(|other| if all[*other].actor() == step.actor() { HOP } else { HOP / 2 })
            .sum();
        // The history of one key consists of similar steps.
        if self.keyed.contains(&index) {
            return own + repeated / 4;
        }
        own + repeated
            + if self.is_routine(index) && (!step.changes_state() || step.kind == Kind::Fired) {
                HOP
            } else {
                0
            }
    }
}
