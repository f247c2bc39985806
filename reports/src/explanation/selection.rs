//! Chooses the steps that explain a failure, without knowing the protocol.
//!
//! Each step gets a distance from the failure. The failing step and the evidence have none. From there, the distance
//! grows along causes: messages, syncs, timers, starts, and earlier changes of the same process. Faults, and steps that
//! name the same rare things as the failure, are near wherever they are. The nearest steps are chosen, but a step that
//! changes nothing, or looks like a chosen one, counts as farther away. The unit of distances is arbitrary.

use super::steps::{Steps, TraceStep, is_log, split_head};
use super::values::names_in;
use crate::trace_names::node_number;
use interregnum_sim::cluster::event::EventKind as Kind;
use std::cmp::Reverse;
use std::collections::btree_map::Entry;
use std::collections::{BTreeMap, BTreeSet, BinaryHeap};

pub(super) const MAX_STEPS: usize = 15;
/// A step at a greater distance is not shown, even if there is room.
const MAX_DISTANCE: u32 = 36;
/// The distance of one message.
const HOP: u32 = 10;
/// If there is more evidence, the less important pieces must compete with other steps.
const MAX_EVIDENCE: usize = 6;

/// The start of the search.
pub(super) struct Origin<'o> {
    /// The steps of the evidence, and last the failing one.
    pub(super) steps: Vec<usize>,
    /// The texts whose names belong to the failure, the description first.
    pub(super) texts: Vec<&'o str>,
    /// The nodes that the failure names.
    pub(super) nodes: &'o [u8],
    /// True if the failure is that something did not happen.
    pub(super) is_stall: bool,
}

/// Returns the indices of the chosen steps.
pub(super) fn select(steps: &Steps<'_>, origin: &Origin<'_>) -> BTreeSet<usize> {
    let search = Search::new(steps);
    let mut candidates = search.distances(search.sources(origin));
    let mut chosen = BTreeSet::new();
    while chosen.len() < MAX_STEPS {
        let cost = |(index, distance): (&usize, &u32)| {
            let is_evidence = *distance == 0;
            let extra = if is_evidence { 0 } else { search.dullness(*index, &chosen) };
            (distance + extra, Reverse(*index))
        };
        let nearest = candidates.iter().map(cost).min();
        let Some((_, Reverse(index))) = nearest.filter(|(cost, _)| *cost <= MAX_DISTANCE) else {
            break;
        };
        candidates.remove(&index);
        chosen.insert(index);
    }
    chosen
}

struct Search<'s, 't> {
    steps: &'s Steps<'t>,
    /// The names in each step, and the steps with each name.
    names: Vec<BTreeSet<String>>,
    steps_by_name: BTreeMap<String, Vec<usize>>,
    /// For each step, a number for its kinds of input and effects, and the count of the steps with each number.
    shapes: Vec<usize>,
    shape_counts: Vec<usize>,
}

impl<'s, 't> Search<'s, 't> {
    fn new(steps: &'s Steps<'t>) -> Self {
        let (mut steps_by_name, mut shape_numbers) =
            (BTreeMap::<_, Vec<_>>::new(), BTreeMap::new());
        let (mut names, mut shapes, mut shape_counts) = (Vec::new(), Vec::new(), Vec::new());
        for (index, step) in steps.all.iter().enumerate() {
            let own: BTreeSet<_> =
                step.lines.iter().flat_map(|(_, line)| names_in(&line.what)).collect();
            own.iter().for_each(|name| steps_by_name.entry(name.clone()).or_default().push(index));
            names.push(own);
            let next = shape_numbers.len();
            let shape = *shape_numbers.entry(shape_of(step)).or_insert(next);
            shape_counts.resize(shape_numbers.len(), 0);
            shape_counts[shape] += 1;
            shapes.push(shape);
        }
        Self { steps, names, steps_by_name, shapes, shape_counts }
    }

    /// Returns 1 for a name that most steps have, and one more for each halving of its share.
    fn rarity(&self, name: &str) -> u32 {
        self.steps_by_name
            .get(name)
            .map_or(0, |with| (self.steps.all.len() / with.len()).ilog2() + 1)
    }

    /// Returns the steps at which the search begins, with their distances.
    fn sources(&self, origin: &Origin<'_>) -> Vec<(u32, usize)> {
        let all = &self.steps.all;
        let evidence = origin.steps.iter().rev().enumerate();
        let mut sources: Vec<_> = evidence
            .map(|(age, step)| (if age < MAX_EVIDENCE { 0 } else { 2 * HOP }, *step))
            .collect();
        let is_involved = |name: &str| {
            origin.nodes.is_empty()
                || node_number(name).is_some_and(|node| origin.nodes.contains(&node))
        };
        let disturbances = (0..all.len()).rev().filter(|index| all[*index].is_disturbance());
        let aside = |index: usize| if is_involved(all[index].actor()) { 0 } else { HOP };
        sources.extend(
            (HOP..).step_by(2).zip(disturbances).map(|(age, index)| (age + aside(index), index)),
        );
        // The state of another node may be the other half of a contradiction.
        let involved = self.steps.processes.iter().filter(|(name, _)| is_involved(name));
        sources.extend(involved.filter_map(|(_, process)| Some((2 * HOP, process.latest_change?))));
        // A new leader may lack what the former one told its clients.
        let mut latest_claims = BTreeMap::new();
        let is_new_claim = |index: &usize| {
            let claim =
                all[*index].lines.iter().find(|(kind, line)| *kind == Kind::Fact && !is_log(line));
            claim.map(|(_, line)| head(&line.what)).is_some_and(|claim| {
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
        if origin.is_stall {
            // What followed an open call shows where it got stuck. The end of the run shows what repeats.
            let mut following = BTreeMap::from_iter(origin.steps.last().map(|call| (*call, HOP)));
            for (index, step) in all.iter().enumerate() {
                let cause = step.cause.and_then(|cause| following.get(&cause));
                following.extend(cause.map(|distance| (index, distance + HOP / 3)));
            }
            sources.extend(
                (0..all.len()).rev().take(10 * MAX_STEPS).map(|index| (5 * HOP / 2, index)),
            );
            sources.extend(following.into_iter().map(|(index, distance)| (distance, index)));
        }
        sources
    }

    /// Returns the steps with some of these names. One with all of them has the distance `least`, unless they are common.
    fn namesakes(&self, names: &BTreeSet<String>, least: u32) -> Vec<(u32, usize)> {
        let mut shared = BTreeMap::<usize, u32>::new();
        for (name, with) in names.iter().filter_map(|name| self.steps_by_name.get_key_value(name)) {
            with.iter()
                .for_each(|index| *shared.entry(*index).or_default() += self.rarity(name).pow(2));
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
            if distance > MAX_DISTANCE || distances.len() > 100 * MAX_STEPS {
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
        let (all, step) = (&self.steps.all, &self.steps.all[index]);
        let direct = step.cause.map(|cause| match step.kind {
            Kind::Fired if self.shapes[cause] == self.shapes[index] => (3 * HOP, cause),
            Kind::Fired => (3 * HOP / 2, cause),
            Kind::Delivered => (HOP - 2, cause),
            _ => (HOP / 3, cause),
        });
        let mut causes: Vec<_> = direct.into_iter().collect();
        causes.extend(step.previous_change.map(|change| (HOP, change)));
        for (kind, line) in &step.lines {
            let earlier = match kind {
                Kind::Forgotten => line.cause.and_then(|write| self.steps.step_of_line.get(&write)),
                Kind::Replied => self.steps.calls.get(split_head(line).0),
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
        let (all, step) = (&self.steps.all, &self.steps.all[index]);
        if step.is_disturbance() {
            // The processes of a node often stop and start together.
            let moment =
                |step: &TraceStep<'_>| (step.kind, step.first().at_ns, node_number(step.actor()));
            let is_told = step.lines.len() == 1
                && chosen.iter().any(|other| moment(&all[*other]) == moment(step));
            return if is_told { MAX_DISTANCE } else { 0 };
        }
        let before_disk =
            |step: &&TraceStep<'_>| step.cause.filter(|_| step.kind == Kind::DiskDone);
        let origins = std::iter::successors(Some(step), |step| Some(&all[before_disk(step)?]));
        let origin = origins.take(MAX_STEPS).last().unwrap_or(step);
        let is_routine = self.shape_counts[self.shapes[index]] > 5.max(all.len() / 30);
        let own = match (step.changes_state(), step.lines.len() > 1) {
            _ if step.kind == Kind::Asked && self.steps.fates.contains_key(&step.first().line) => {
                MAX_DISTANCE
            }
            _ if origin.kind == Kind::Booted && origin.is_disturbance() => 3 * HOP / 2,
            _ if origin.kind == Kind::Booted || origin.first().at_ns == 0 => MAX_DISTANCE,
            (false, _) if step.kind == Kind::Noticed => 2 * HOP,
            (true, _) => 0,
            (false, true) => HOP / 2,
            (false, false) => 3 * HOP / 2,
        };
        let similar = chosen.iter().filter(|other| self.shapes[**other] == self.shapes[index]);
        let repeated: u32 = similar
            .map(|other| if all[*other].actor() == step.actor() { HOP } else { HOP / 2 })
            .sum();
        own + repeated + if is_routine && !step.changes_state() { HOP } else { 0 }
    }
}

fn shape_of<'t>(step: &TraceStep<'t>) -> BTreeSet<(Kind, &'t str)> {
    step.lines.iter().map(|(kind, line)| (*kind, head(&line.what))).collect()
}

/// Returns the name of the type or variant of a value, such as `Accept`.
fn head(text: &str) -> &str {
    let mut words = text.split(|c: char| !c.is_alphanumeric());
    words.find(|word| word.starts_with(char::is_uppercase) && *word != "Synced").unwrap_or("")
}
