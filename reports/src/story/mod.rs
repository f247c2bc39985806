//! The story of a run: its faults, its changes of roles, and the moments that its system calls important.
//!
//! The terminal, the explanation of a failure and the page all show the same [`Story`].
//!
//! | module | content |
//! | --- | --- |
//! | `processes`, `roles`, `faults` | make moments from the chronicle and the outcome |
//! | `scene` | the state of the cluster at one time |
//! | `values`, `debug_tree`, `node_names`, `fault_words` | the words for values, nodes and faults |

pub(crate) mod debug_tree;
pub(crate) mod fault_words;
pub(crate) mod faults;
pub(crate) mod node_names;
mod processes;
mod roles;
pub(crate) mod scene;
pub(crate) mod values;

use crate::formatting::{abridged, format_length, format_time};
use interregnum_sim::check::RoleLane;
use interregnum_sim::internal::{Chronicle, Entry};
use interregnum_sim::run::latency::Outage;
use interregnum_sim::run::outcome::{Outcome, as_hex};
use node_names::{Names, NodeNames};
use scene::{LinkChange, NodeStates};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};

/// The most moments that a stored story has.
pub(crate) const MAX_MOMENTS: usize = 300;
/// The most characters of a moment, and of a fact in one.
const MAX_MOMENT_CHARS: usize = 240;
const MAX_CLAIM_CHARS: usize = 70;
/// The number of longest spans whose moments come before all others.
const MAX_LONG_SPANS: usize = 4;
/// A shorter outage is no moment, and a shorter time of service does not end a series of outages. The time line shows both.
const MIN_OUTAGE_NS: u64 = 250_000_000;

/// The story of one run.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub(crate) struct Story {
    /// The seed of the run.
    #[serde(with = "as_hex")]
    #[schemars(with = "String")]
    pub(crate) seed: u64,
    /// The moments, oldest first.
    pub(crate) moments: Vec<Moment>,
    /// The number of moments that were left out.
    pub(crate) left_out: u64,
    /// Sentences that belong to no moment.
    pub(crate) notes: Vec<String>,
    /// The nodes that pictures show, the most eventful first.
    pub(crate) nodes: Vec<NodeStates>,
    /// The number of further nodes.
    pub(crate) hidden_nodes: u64,
    /// The changes of the cut links between the shown nodes.
    pub(crate) links: Vec<LinkChange>,
    /// The beginnings and ends of the faults that neither stop a process nor cut a link.
    pub(crate) other_faults: Vec<(u64, u64)>,
    /// The leaders, if the run has no lanes.
    pub(crate) leaders: Option<RoleLane>,
}

/// One moment of a story.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub(crate) struct Moment {
    /// The virtual time.
    pub(crate) at_ns: u64,
    /// The kind of moment.
    pub(crate) kind: MomentKind,
    /// A clause in the present tense.
    pub(crate) what: String,
    /// The end of a fault, if it has ended.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) until_ns: Option<u64>,
    /// For a change of a role or of the service, the longer one of the times that it ends and begins.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) span_ns: Option<u64>,
    /// What the check says about the moment. `None` if it is no evidence.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) evidence: Option<String>,
    /// True if the planted bug acts.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub(crate) has_bug: bool,
}

/// The kinds of moments.
#[derive(
    Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, JsonSchema,
)]
#[serde(rename_all = "kebab-case")]
pub(crate) enum MomentKind {
    /// The calm phase begins.
    Calm,
    /// A fault begins.
    Fault,
    /// A fault ends.
    Repair,
    /// The system tells something.
    System,
    /// A process reports a fact.
    Claim,
    /// A process takes or loses a role.
    Role,
    /// An outage ends, or lasts to the end.
    Service,
    /// A process makes a step that leads to the failure.
    Step,
}

impl Moment {
    pub(crate) const fn new(at_ns: u64, kind: MomentKind, what: String) -> Self {
        Self { at_ns, kind, what, until_ns: None, span_ns: None, evidence: None, has_bug: false }
    }
}

impl Story {
    /// Returns the story of a run, with at most [`MAX_MOMENTS`].
    pub(crate) fn of(outcome: &Outcome, chronicle: &Chronicle, nodes: &NodeNames) -> Self {
        let mut story = Self::unabridged(outcome, chronicle, nodes);
        let kept = Vec::from_iter(story.most_important(MAX_MOMENTS, &|_| 1).into_iter().cloned());
        story.left_out = (story.moments.len() - kept.len()) as u64;
        story.moments = kept;
        story
    }

    pub(crate) fn unabridged(outcome: &Outcome, chronicle: &Chronicle, nodes: &NodeNames) -> Self {
        let names = Names { nodes, parts: chronicle.parts };
        let mut story = Self { seed: outcome.seed, ..Self::default() };
        if outcome.lanes.is_empty() {
            story.leaders.clone_from(&chronicle.leaders);
        }
        let (mut moments, histories) = processes::follow(chronicle, names);
        moments.extend(faults::moments(outcome, chronicle, nodes));
        moments.extend(told_moments(chronicle, names));
        let lanes = story.lanes(outcome);
        moments.extend(roles::moments(&lanes, &moments, names, outcome.virtual_ns));
        moments.extend(outage_moments(outcome));
        moments.sort_by_key(|moment| (moment.at_ns, moment.kind));
        for moment in &mut moments {
            moment.what = abridged(&values::fold_runs_of_nodes(&moment.what), MAX_MOMENT_CHARS);
        }
        let involved = outcome.violation.as_ref().map_or(&[][..], |violation| &violation.nodes);
        story.nodes = scene::most_eventful(histories, &lanes, involved);
        story.moments = moments;
        story.hidden_nodes = (chronicle.nodes.iter().count() - story.nodes.len()) as u64;
        story.links = scene::link_changes(chronicle, &story.nodes);
        story.other_faults = faults::other_periods(outcome, chronicle);
        if chronicle.lacks_beginning
            && let Some((at_ns, _)) = chronicle.entries.front()
        {
            let from = format_time(*at_ns);
            story
                .notes
                .push(format!("The run is long, so stops and starts before {from} are missing."));
        }
        story
    }

    /// Returns the lanes of the system's own roles. `outcome` is that of the story's run.
    pub(crate) fn lanes<'s>(&'s self, outcome: &'s Outcome) -> Vec<&'s RoleLane> {
        let mut lanes = outcome.own_lanes();
        lanes.extend(&self.leaders);
        lanes
    }

    /// Returns the most important moments whose sizes add up to at most `room`, oldest first.
    ///
    /// A fault matters more than its consequences, and its first consequence of each kind more than later ones, apart from the
    /// system's last word. Early faults are preferred, so that a long story at least tells these in full. But the longest spans are
    /// always told, and very short ones come last.
    pub(crate) fn most_important(
        &self,
        mut room: usize,
        size: &dyn Fn(&Moment) -> usize,
    ) -> Vec<&Moment> {
        let mut ranked = Vec::new();
        let mut fault_count = 0;
        let mut counts = BTreeMap::<MomentKind, usize>::new();
        let mut spans = Vec::from_iter(self.moments.iter().filter_map(|moment| moment.span_ns));
        spans.sort_unstable_by_key(|span_ns| Reverse(*span_ns));
        spans.truncate(MAX_LONG_SPANS);
        let short_ns = spans.first().map_or(0, |longest_ns| longest_ns / 50);
        for (index, moment) in self.moments.iter().enumerate() {
            if let Some(span_ns) = moment.span_ns {
                if span_ns < short_ns {
                    ranked.push((usize::MAX, index));
                    continue;
                }
                if let Some(place) = spans.iter().position(|long_ns| *long_ns == span_ns) {
                    spans.remove(place);
                    ranked.push((0, index));
                    continue;
                }
            }
            let next_kind = self.moments.get(index + 1).map(|next| next.kind);
            let base = match moment.kind {
                // The calm phase cuts some nodes off, which can have consequences.
                MomentKind::Calm if next_kind.is_some() => 1,
                MomentKind::Fault | MomentKind::Step => 0,
                MomentKind::System | MomentKind::Role => 1,
                MomentKind::Repair | MomentKind::Service => 3,
                MomentKind::Claim | MomentKind::Calm => 6,
            };
            if moment.kind == MomentKind::Fault {
                fault_count += 1;
            }
            if matches!(moment.kind, MomentKind::Fault | MomentKind::Repair) {
                counts.clear();
            }
            let count = counts.entry(moment.kind).or_default();
            let age = if fault_count == 0 { 3 } else { fault_count };
            let is_result = moment.kind == MomentKind::System && next_kind != Some(moment.kind);
            let repetitions = if is_result { 0 } else { *count };
            ranked.push((base + 2 * repetitions + age, index));
            *count += 1;
        }
        ranked.sort_unstable();
        let mut chosen = BTreeSet::new();
        for (_, index) in ranked {
            let Some(rest) = room.checked_sub(size(&self.moments[index])) else { break };
            room = rest;
            chosen.insert(index);
        }
        chosen.into_iter().map(|index| &self.moments[index]).collect()
    }

    /// Formats the time of a moment, so that the times of the story line up.
    pub(crate) fn format_time(&self, at_ns: u64) -> String {
        let has_steps = self.moments.iter().any(|moment| moment.kind == MomentKind::Step);
        let last_seconds = self.moments.last().map_or(0, |last| last.at_ns / 1_000_000_000);
        let decimals: u32 = match last_seconds {
            0 if has_steps => 4,
            _ if has_steps => 3,
            0 => 3,
            1..100 => 2,
            100..600 => 1,
            _ => return format_length(at_ns),
        };
        let fraction = at_ns % 1_000_000_000 / 10_u64.pow(9 - decimals);
        format!("{}.{fraction:0width$}s", at_ns / 1_000_000_000, width = decimals as usize)
    }
}

/// Returns the moments that the system has told. Of the facts of a process, only those of a new kind count.
fn told_moments(chronicle: &Chronicle, names: Names<'_>) -> Vec<Moment> {
    let mut moments = Vec::new();
    let mut last_claims = BTreeMap::new();
    for (at_ns, entry) in &chronicle.entries {
        match entry {
            Entry::Told(words) => {
                let words = names.in_clause(&values::readable(words));
                moments.push(Moment::new(*at_ns, MomentKind::System, words));
            }
            Entry::Claim(process, fact) => {
                let kind = values::tokens(fact).next();
                if kind.is_some() && last_claims.insert(process, kind) != Some(kind) {
                    let fact = debug_tree::abridged(fact, MAX_CLAIM_CHARS, &BTreeSet::new());
                    let words = format!("{} claims {fact}", names.of_process(*process));
                    moments.push(Moment::new(*at_ns, MomentKind::Claim, words));
                }
            }
            _ => {}
        }
    }
    moments
}

fn outage_moments(outcome: &Outcome) -> Vec<Moment> {
    let mut moments = Vec::new();
    let is_series = |one: &Outage, next: &Outage| next.at_ns < one.until_ns() + MIN_OUTAGE_NS;
    for series in outcome.latency.outages.chunk_by(is_series) {
        if series.iter().all(|outage| outage.lasted_ns < MIN_OUTAGE_NS) {
            continue;
        }
        let span_ns = series.iter().map(|outage| outage.lasted_ns).sum();
        let length = format_length(span_ns);
        let until_ns = series[series.len() - 1].until_ns();
        let (at_ns, words) = match (series.len(), until_ns < outcome.virtual_ns) {
            (1, true) => {
                (until_ns, format!("clients are served again, after an outage of {length}"))
            }
            (1, false) => {
                (series[0].at_ns, format!("no client is served for the last {length} of the run"))
            }
            (count, true) => (
                until_ns,
                format!(
                    "clients are served steadily again, after {count} outages of {length} in all"
                ),
            ),
            (count, false) => (
                series[0].at_ns,
                format!("{count} outages of {length} in all last until the end of the run"),
            ),
        };
        moments.push(Moment {
            span_ns: Some(span_ns),
            ..Moment::new(at_ns, MomentKind::Service, words)
        });
    }
    moments
}
