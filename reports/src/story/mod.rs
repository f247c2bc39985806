//! The story of a run: its faults, its changes of roles, and the moments that its system calls important.
//!
//! The terminal, the explanation of a failure and the page all show the same [`Story`].
//!
//! | module | content |
//! | --- | --- |
//! | `whole_run`, `processes`, `roles` | offer the moments of a run, from its chronicle and its outcome |
//! | `selection` | chooses the offers that fit, with their causes |
//! | `words`, `node_names` | the words for faults, processes and roles, and the names of nodes |
//! | `values`, `debug_tree`, `printed_lines` | the words for the values of a system, and for the lines of a program |
//! | `scene` | the state of the cluster at one time |
//! | `breach` | the wait that has broken a limit |

mod breach;
pub(crate) mod debug_tree;
pub(crate) mod fault_kinds;
pub(crate) mod node_names;
pub(crate) mod printed_lines;
mod processes;
mod roles;
pub(crate) mod scene;
pub(crate) mod selection;
pub(crate) mod values;
mod whole_run;
pub(crate) mod words;

pub(crate) use breach::Breach;

use crate::formatting::format_time;
use interregnum_core::{NodeId, NodeSet};
use interregnum_sim::check::RoleLane;
use interregnum_sim::measure::table::Definition;
use interregnum_sim::outcome::{Outcome, as_hex};
use interregnum_sim::record::chronicle::Chronicle;
use node_names::{Names, NodeNames};
use scene::{LinkChange, NodeStates};
use schemars::JsonSchema;
use selection::{Offer, rank_whole_run, select};
use serde::{Deserialize, Serialize};
use words::Words;

/// The most moments that a stored story has.
pub(crate) const MAX_MOMENTS: usize = 300;
/// The most moments of a series that a short story tells one by one.
#[cfg(feature = "command")]
const MAX_UNFOLDED: usize = 2;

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
    /// The number of faults that had an effect before the calm phase.
    #[serde(default)]
    pub(crate) fault_count: u64,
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
    /// The nodes that the failure is about.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub(crate) blamed: Vec<u8>,
    /// The names of a node's processes, if it has several.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub(crate) parts: Vec<String>,
    /// The longest wait, if the run has broken a limit on such waits.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) breach: Option<Breach>,
    /// The leaders, if the run has no lanes.
    #[serde(default, deserialize_with = "crate::migration::read_leaders")]
    pub(crate) leaders: Option<RoleLane>,
}

/// One moment of a story.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub(crate) struct Moment {
    /// The virtual time.
    pub(crate) at_ns: u64,
    /// The kind of moment.
    pub(crate) kind: MomentKind,
    /// A clause in the present tense.
    pub(crate) what: String,
    /// The end of a fault or of a term, if it has ended.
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
    /// True if only the planted bug has brought it into the story.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub(crate) is_added: bool,
    /// The index of the fault that most likely has caused it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) cause: Option<usize>,
    /// Moments with the same number repeat each other.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) series: Option<usize>,
    /// The moments of its series that the story leaves out.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) repeats: Option<Repeats>,
    /// The number of its fault.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) fault: Option<u32>,
    /// True if the reduction could not remove that fault.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub(crate) is_needed: bool,
}

/// Moments that are folded into a similar one.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub(crate) struct Repeats {
    /// Their number.
    pub(crate) count: usize,
    /// The virtual time of the first.
    pub(crate) from_ns: u64,
    /// The virtual time of the last.
    pub(crate) to_ns: u64,
}

impl Repeats {
    fn with(self, other: Option<Self>) -> Self {
        let Some(other) = other else { return self };
        Self {
            count: self.count.saturating_add(other.count),
            from_ns: self.from_ns.min(other.from_ns),
            to_ns: self.to_ns.max(other.to_ns),
        }
    }
}

/// Returns the number of moments that these tell or fold.
fn covered_count<'m>(moments: impl IntoIterator<Item = &'m Moment>) -> u64 {
    let counts = moments.into_iter().map(|it| it.repeats.map_or(0, |repeats| repeats.count));
    counts.fold(0, |sum, count| sum.saturating_add(count as u64).saturating_add(1))
}

/// The kinds of moments.
#[derive(
    Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, JsonSchema,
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
    #[default]
    Step,
}

impl Story {
    /// Returns the story of a run, with at most [`MAX_MOMENTS`]. `broken` is a measure whose limit the run has broken.
    pub(crate) fn of(
        outcome: &Outcome,
        chronicle: &Chronicle,
        nodes: &NodeNames,
        broken: Option<&Definition>,
    ) -> Self {
        let breach = broken.and_then(|measure| Breach::of(measure, outcome, chronicle));
        let (story, offers) = Self::with_offers(outcome, chronicle, nodes, breach);
        story.with_whole_run(offers, outcome)
    }

    pub(crate) fn with_whole_run(self, mut offers: Vec<Offer<'_>>, outcome: &Outcome) -> Self {
        rank_whole_run(&mut offers, self.breach.as_ref());
        let last_ns = self.last_told_ns(outcome);
        let mut count = offers.len() as u64;
        // What a system says at the very end sums up the run.
        let is_aside = |at_ns: u64| last_ns < at_ns && at_ns < outcome.virtual_ns;
        for offer in offers.iter_mut().filter(|offer| is_aside(offer.moment.at_ns)) {
            offer.rank = None;
            offer.moment.series = None;
            count -= 1;
        }
        let moments = select(&offers, MAX_MOMENTS, &|_| 1);
        Self { left_out: count.saturating_sub(covered_count(&moments)), moments, ..self }
    }

    /// Returns the beginning of the calm phase, or the end of the last wait that it has met. What follows is no result of the user's
    /// faults, and matters only if it fails.
    fn last_told_ns(&self, outcome: &Outcome) -> u64 {
        let calm_ns = words::calm_began_ns(outcome).filter(|_| outcome.violation.is_none());
        let Some(calm_ns) = calm_ns else { return u64::MAX };
        let mut waits =
            Vec::from_iter(outcome.latency.outages.iter().map(|it| (it.at_ns, it.until_ns())));
        for lane in self.lanes(outcome) {
            waits.extend(lane.gaps(outcome.virtual_ns).iter().map(|gap| (gap.0, gap.1)));
        }
        waits.retain(|(from_ns, to_ns)| {
            from_ns + whole_run::MIN_OUTAGE_NS < calm_ns && calm_ns < *to_ns
        });
        waits.iter().map(|(_, to_ns)| to_ns + whole_run::MIN_OUTAGE_NS).max().unwrap_or(calm_ns)
    }

    /// Names the nodes and processes in a clause of a system.
    pub(crate) fn with_names(&self, nodes: &NodeNames, clause: &str) -> String {
        let parts = Vec::from_iter(self.parts.iter().map(String::as_str));
        Names { nodes, parts: &parts }.in_clause(clause)
    }

    /// Returns the name of a process or client of a trace.
    pub(crate) fn name_of(&self, nodes: &NodeNames, process: &str) -> String {
        let parts = Vec::from_iter(self.parts.iter().map(String::as_str));
        Names { nodes, parts: &parts }.of_actor(process)
    }

    /// Returns a story without moments, and all moments that it could have.
    pub(crate) fn with_offers<'c>(
        outcome: &Outcome,
        chronicle: &'c Chronicle,
        nodes: &NodeNames,
        breach: Option<Breach>,
    ) -> (Self, Vec<Offer<'c>>) {
        let names = Names { nodes, parts: chronicle.parts };
        let words = Words { names, outcome, all_nodes: chronicle.nodes };
        let mut story = Self { seed: outcome.seed, ..Self::default() };
        if outcome.lanes.is_empty() {
            story.leaders.clone_from(&chronicle.leaders);
        }
        let (changes, histories) = processes::follow(chronicle, nodes, words::end_ns(outcome));
        let lanes = story.lanes(outcome);
        let offers = whole_run::offers(words, chronicle, &changes, &lanes, breach.as_ref());
        let involved = outcome.violation.as_ref().map_or(&[][..], |violation| &violation.nodes);
        let calm_ns = words::calm_began_ns(outcome).unwrap_or(u64::MAX);
        let faults = chronicle.faults.iter().filter(|it| it.has_effect && it.at_ns < calm_ns);
        let hit = faults.clone().fold(NodeSet::EMPTY, |hit, fault| hit.union(fault.nodes));
        story.nodes = scene::most_eventful(histories, &lanes, involved, hit);
        if involved.len() < story.nodes.len() || involved.len() <= 2 {
            story.blamed = involved.to_vec();
        }
        if chronicle.parts.len() > 1 {
            story.parts = chronicle.parts.iter().map(|part| (*part).to_owned()).collect();
        }
        for history in &mut story.nodes {
            history.groups = scene::groups_of(chronicle, history.node);
        }
        story.hidden_nodes = (chronicle.nodes.iter().count() - story.nodes.len()) as u64;
        story.fault_count = faults.count() as u64;
        story.links = scene::link_changes(chronicle, &story.nodes);
        story.other_faults =
            scene::other_periods(outcome, &whole_run::other_faults(words, chronicle));
        if chronicle.lacks_beginning
            && let Some((at_ns, _)) = chronicle.entries.front()
        {
            let from = format_time(*at_ns);
            story
                .notes
                .push(format!("The run is long, so stops and starts before {from} are missing."));
        }
        (Self { breach, ..story }, offers)
    }

    /// Returns the lanes of the system's own roles. `outcome` is that of the story's run.
    pub(crate) fn lanes<'s>(&'s self, outcome: &'s Outcome) -> Vec<&'s RoleLane> {
        let mut lanes = outcome.own_lanes();
        lanes.extend(&self.leaders);
        lanes
    }

    /// Returns the nodes that have a role at this time, also that of a lower layer.
    pub(crate) fn leaders_at(&self, outcome: &Outcome, at_ns: u64) -> NodeSet {
        let lanes = outcome.lanes.iter().chain(&self.leaders).filter(|lane| lane.has_leaders());
        let terms = lanes.flat_map(|lane| &lane.terms);
        let held = terms.filter(|term| scene::is_held_at(term, at_ns.saturating_sub(1)));
        held.filter_map(|term| term.node).filter(|it| *it < NodeSet::CAPACITY).map(NodeId).collect()
    }

    /// Marks the moment in which the planted bug acts, and adds it if the story lacks it.
    pub(crate) fn mark_bug(&mut self, bug: Moment, known_words: Option<&str>) {
        let is_same = |it: &&mut Moment| it.at_ns == bug.at_ns && Some(&*it.what) == known_words;
        if let Some(moment) = self.moments.iter_mut().find(is_same) {
            moment.has_bug = true;
            return;
        }
        let is_later = |it: &Moment| (it.at_ns, it.evidence.is_some()) > (bug.at_ns, false);
        let place = self.moments.iter().position(is_later).unwrap_or(self.moments.len());
        for cause in self.moments.iter_mut().flat_map(|moment| &mut moment.cause) {
            *cause += usize::from(*cause >= place);
        }
        self.moments.insert(place, Moment { has_bug: true, is_added: true, ..bug });
    }

    /// Returns the most important moments whose sizes add up to at most `room`, oldest first.
    #[cfg(feature = "command")]
    pub(crate) fn shortened(&self, room: usize, size: &dyn Fn(&Moment) -> usize) -> Vec<Moment> {
        let mut offers = Vec::from_iter(self.moments.iter().cloned().map(Offer::of));
        rank_whole_run(&mut offers, self.breach.as_ref());
        // A long series is easier to read as one moment than in parts.
        // The stories of earlier releases have no series, and tell the length of a fault only by its end.
        let has_series = self.moments.iter().any(|moment| moment.series.is_some());
        if has_series {
            for offer in &mut offers {
                offer.rank.take_if(|rank| *rank > selection::REPEAT + MAX_UNFOLDED);
            }
        }
        // The words about the repeats of a moment are known only after the selection, and may need one more row.
        let mut planned = room;
        loop {
            let moments = select(&offers, planned, size);
            if planned == 0 || moments.iter().map(size).sum::<usize>() <= room {
                return moments;
            }
            planned -= 1;
        }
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
            _ => return words::instant(at_ns),
        };
        let fraction = at_ns % 1_000_000_000 / 10_u64.pow(9 - decimals);
        format!("{}.{fraction:0width$}s", at_ns / 1_000_000_000, width = decimals as usize)
    }
}
