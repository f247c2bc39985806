//! Makes the words for faults, processes, roles and outages from their types. Nodes get their names here.

use super::fault_kinds::{ends_processes, is_instant, only_stops};
use super::node_names::{Names, fold_runs_of_nodes};
use super::processes::ProcessChange;
use super::values::round_times;
use super::{Moment, Repeats};
use crate::formatting::{format_count, format_length, format_number, format_time, three_digits};
use interregnum_core::{NodeId, NodeSet, ProcessId, Span};
use interregnum_sim::check::{HighlightKind, HolderTerm, RoleLane};
use interregnum_sim::cluster::link_ends::LinkEnds;
use interregnum_sim::outcome::Outcome;
use interregnum_sim::record::traced::{Cut, TracedFault};
use interregnum_sim::run::latency::Outage;
use interregnum_sim::scenario::{
    ChaosKind, Fault, FaultKind, Ratio, SeamSide, SocketFault, Target,
};
use std::collections::BTreeMap;

/// If the calm phase heals more nodes, the others are listed.
const MAX_LISTED_HEALED: u32 = 5;

/// The facts of a run on which its words depend.
#[derive(Clone, Copy)]
pub(crate) struct Words<'w> {
    pub(crate) names: Names<'w>,
    pub(crate) outcome: &'w Outcome,
    pub(crate) all_nodes: NodeSet,
}

pub(crate) fn calm_began_ns(outcome: &Outcome) -> Option<u64> {
    let calm = outcome.highlights.iter().find(|it| it.kind == HighlightKind::Calm);
    calm.map(|calm| calm.at_ns)
}

/// Returns the nodes that keep their faults in the calm phase, and all numbers beyond the cluster.
pub(crate) fn unhealed_nodes(outcome: &Outcome) -> NodeSet {
    let Some(healed) = outcome.calm.as_ref().and_then(|calm| calm.healed.as_ref()) else {
        return NodeSet::EMPTY;
    };
    NodeSet::first(NodeSet::CAPACITY).iter().filter(|node| !healed.contains(&node.0)).collect()
}

/// Returns the time of the failure, or else that of the end of the run.
pub(crate) fn end_ns(outcome: &Outcome) -> u64 {
    outcome.violation.as_ref().map_or(outcome.virtual_ns, |violation| violation.at_ns)
}

/// Returns a time within a sentence, rounded down to milliseconds.
pub(crate) fn time(at_ns: u64) -> String {
    round_times(&format_time(at_ns))
}

impl Words<'_> {
    /// Lists nodes and clients. Of the nodes in `single_processes`, only those processes are meant.
    pub(crate) fn list(self, ends: &LinkEnds, single_processes: &[ProcessId]) -> String {
        let mut names = Vec::new();
        for node in ends.nodes.iter() {
            let own = single_processes.iter().filter(|process| process.node == node);
            let own = Vec::from_iter(own.map(|process| self.names.of_process(*process)));
            names.extend(if own.is_empty() { vec![self.names.nodes.of_node(node)] } else { own });
        }
        if ends.nodes == self.all_nodes && names.len() > 3 && single_processes.is_empty() {
            names = vec!["all nodes".to_owned()];
        }
        names.extend(ends.clients.iter().map(|client| format!("client {}", client.0)));
        fold_runs_of_nodes(&names.join(", "))
    }

    fn sides(self, cut: &Cut) -> String {
        let is_whole = cut.from.nodes.union(cut.to.nodes) == self.all_nodes;
        let others = if cut.from.nodes.len() > cut.to.nodes.len() { &cut.from } else { &cut.to };
        let is_crowd = is_whole && others.nodes.len() > 3 && cut.from != cut.to;
        cut.describe(&|ends| {
            if is_crowd && ends == others && ends.clients.is_empty() {
                "all other nodes".to_owned()
            } else {
                self.list(ends, &[])
            }
        })
    }

    pub(super) fn cuts(self, cuts: &[Cut]) -> String {
        let sides = Vec::from_iter(cuts.iter().map(|cut| self.sides(cut)));
        format!("nothing gets through {}", sides.join("; "))
    }

    /// Says what a fault does, and for how long.
    pub(crate) fn fault(self, traced: &TracedFault) -> String {
        let TracedFault { fault, nodes, clients, single_processes, cuts, .. } = traced;
        let hit =
            self.list(&LinkEnds { nodes: *nodes, clients: clients.clone() }, single_processes);
        if let Some(change) = &traced.change {
            let end =
                if change.switch_off { ", then the removed nodes are switched off" } else { "" };
            return format!("change of members to {}{end}", self.list(&(*nodes).into(), &[]));
        }
        if let Some(name) = fault.command_name() {
            return format!("the command `{}` on {hit}", name.escape_debug());
        }
        let effect = match fault.socket_fault() {
            Some(SocketFault::TcpReset) => format!("TCP connections are reset on {hit}"),
            Some(SocketFault::NewAddress) => format!("a restart brings a new address on {hit}"),
            Some(SocketFault::NoDescriptors) => {
                format!("`accept` runs out of descriptors on {hit}")
            }
            _ if fault.is(ChaosKind::SignalTerm) => format!("SIGTERM on {hit}"),
            _ if fault.is(ChaosKind::UnknownName) => {
                format!("the host names of {hit} are unknown during stops")
            }
            _ if fault.is(ChaosKind::ReadsOnly) => {
                let hits_all = fault.targets().iter().all(|target| **target == Target::All);
                format!("no writes come from {}", if hits_all { "any client" } else { &hit })
            }
            _ if !cuts.is_empty() => self.cuts(cuts),
            _ => format!("{} on {hit}", kind_of(fault)),
        };
        effect + &self.length(traced) + &self.details(fault)
    }

    pub(crate) fn end_of_fault(traced: &TracedFault) -> String {
        format!("the fault `{}` from {} ends", kind_of(&traced.fault), time(traced.at_ns))
    }

    fn length(self, traced: &TracedFault) -> String {
        let TracedFault { at_ns, ended_at_ns, nodes, .. } = traced;
        let end_ns = end_ns(self.outcome);
        let has_calm = calm_began_ns(self.outcome).is_some_and(|calm_ns| calm_ns <= end_ns);
        let keeping = nodes.intersection(unhealed_nodes(self.outcome));
        let is_unhealed = !keeping.is_empty() && keeping == *nodes;
        match ended_at_ns.filter(|ended_ns| *ended_ns <= end_ns) {
            Some(ended_ns) if ended_ns > *at_ns => {
                format!(", for {}", format_length(ended_ns - at_ns))
            }
            None if is_instant(traced) => String::new(),
            None if has_calm && is_unhealed && ends_processes(traced) => {
                ", which stays down".to_owned()
            }
            None if has_calm && is_unhealed => ", for good".to_owned(),
            None if has_calm && !keeping.is_empty() => {
                format!(
                    ", until the faults end, and on {} for good",
                    self.list(&keeping.into(), &[])
                )
            }
            None if has_calm => ", until the faults end".to_owned(),
            None if self.outcome.violation.is_some() => ", until the failure".to_owned(),
            _ => String::new(),
        }
    }

    /// Returns the fields of a fault that its kind and its nodes do not tell, each after a comma.
    fn details(self, fault: &Fault) -> String {
        use FaultKind::*;
        let kind = &fault.kind;
        let longer = |extra: Span| format!("{} longer on average", time(extra.as_nanos()));
        let of_records = |records: &String| format!("in the records `{records}`");
        let strength = match kind {
            Delay(slow) => Some(longer(slow.extra.mean.0)),
            Hold(held) => Some(longer(held.extra.mean.0)),
            SlowDisk(slow) => Some(longer(slow.extra.mean.0)),
            Slow(slow) => Some(format!("{} times as long", slow.times)),
            Throttle(links) => Some(format!("{}/s", links.bandwidth)),
            ClockRate(rate) => Some(clock_rate(rate.ppm.into())),
            ClockStep(step) => {
                let direction = if step.offset_ns() < 0 { "back" } else { "forward" };
                Some(format!("{direction} by {}", format_length(step.offset_ns().unsigned_abs())))
            }
            Pause(pause) if pause.clock_stops => Some("and the clock stops".into()),
            DiskError(errors) => {
                errors.only.map(|only| format!("only in a {only:?}").to_lowercase())
            }
            TornWrite(torn) => torn.records.as_ref().map(of_records),
            Rot(damage) | BadSector(damage) => damage.records.as_ref().map(of_records),
            LostWrite(disks) | MisdirectedWrite(disks) | StaleRead(disks) => {
                disks.records.as_ref().map(of_records)
            }
            _ => None,
        };
        let mut details = Vec::from_iter(strength);
        if let Slow(slow) = kind {
            details.extend(slow.per_message.map(|cost| format!("{cost} for each message")));
        }
        let users = match kind {
            DiskError(errors) => errors.from.as_ref(),
            SlowDisk(slow) => slow.from.as_ref(),
            HungDisk(disks) | DeadDisk(disks) => disks.from.as_ref(),
            LostWrite(disks) | MisdirectedWrite(disks) | StaleRead(disks) => disks.from.as_ref(),
            _ => None,
        };
        details.extend(users.and_then(|it| self.target(it)).map(|it| format!("only for {it}")));
        if let Some(files) = fault.file_target() {
            details.extend(files.path.map(|path| format!("in the files `{path}`")));
            details.extend(files.once.then(|| "once".to_owned()));
        }
        let peer = kind.peer().filter(|peer| **peer != Target::All);
        details.extend(peer.and_then(|it| self.target(it)).map(|it| format!("only with {it}")));
        if let Some(only) = kind.message_filter() {
            let class = only.class.as_ref();
            details.extend(class.map(|class| format!("only for messages of the class `{class}`")));
            details.extend(only.links.map(|it| format!("only on links of {it:?}").to_lowercase()));
        }
        let ratio = kind.ratio().filter(|ratio| *ratio != Ratio::ONE);
        details.extend(ratio.map(|ratio| format!("in {ratio} of the cases")));
        let effects = kind.after_effects().map(|count| format_count(count.into(), "effect"));
        details.extend(effects.map(|effects| format!("after {effects} of a step")));
        if let Some(when) = &fault.when {
            let side = if when.side == SeamSide::Before { "before" } else { "after" };
            details.push(match when.awaited_fault() {
                Some(_) => format!("just {side} an earlier fault ends"),
                None => format!("just {side} a `{}`", when.seam),
            });
        }
        details.iter().map(|detail| format!(", {detail}")).collect()
    }

    /// Returns `None` for all nodes.
    fn target(self, target: &Target) -> Option<String> {
        let list = |nodes: &[u8]| {
            let nodes = NodeSet::from_iter(nodes.iter().copied().map(NodeId));
            (nodes != self.all_nodes).then(|| self.list(&nodes.into(), &[]))
        };
        match target {
            Target::All => None,
            Target::Node { node, part: None } => list(&[*node]),
            Target::Nodes(nodes) => list(nodes),
            Target::Named(word) | Target::Group(word) | Target::Any { word, .. } => {
                Some(word.clone())
            }
            _ => serde_json::to_string(target).ok(),
        }
    }

    /// `length_ns` is the time until all processes run again, and `None` if one of them does not.
    pub(super) fn processes(self, change: &ProcessChange<'_>, length_ns: Option<u64>) -> String {
        let (singular, plural) = change.kind.verbs();
        let is_one = change.nodes.len() == 1 && change.single_processes.len() <= 1;
        let subject = self.list(&change.nodes.into(), &change.single_processes);
        let mut words = format!("{subject} {}", if is_one { singular } else { plural });
        match length_ns {
            Some(0) => {}
            Some(length_ns) if change.ends.len() > 1 => {
                words += &format!(", for up to {}", format_length(length_ns));
            }
            Some(length_ns) => words += &format!(", for {}", format_length(length_ns)),
            None if change.kind.is_stop() && change.ends.is_empty() => {
                words += if is_one { ", and stays down" } else { ", and stay down" };
            }
            None => {}
        }
        if let Some(traced) = change.fault.filter(|it| only_stops(&it.fault)) {
            words += &self.details(&traced.fault);
        }
        change.kind.reason().map_or(words.clone(), |reason| format!("{words}: {reason}"))
    }

    /// Lists the faults that the calm phase does not end, after a semicolon. Empty if there are none.
    pub(super) fn lasting_faults(self, faults: &[TracedFault]) -> String {
        let mut lasting = BTreeMap::<_, NodeSet>::new();
        for traced in faults.iter().filter(|it| it.ended_at_ns.is_none() && it.change.is_none()) {
            let keeping = traced.nodes.intersection(unhealed_nodes(self.outcome));
            if traced.has_effect && !is_instant(traced) && !keeping.is_empty() {
                let nodes = lasting.entry(kind_of(&traced.fault)).or_default();
                *nodes = nodes.union(keeping);
            }
        }
        let clause = |(kind, nodes): (String, NodeSet)| {
            format!("; the {kind} stays on {}", self.list(&nodes.into(), &[]))
        };
        lasting.into_iter().map(clause).collect()
    }

    /// Says which nodes and links the calm phase heals, after a semicolon. Empty if it heals all.
    pub(crate) fn limits_of_calm(self) -> String {
        let Some(calm) = &self.outcome.calm else { return String::new() };
        let healed = calm.healed.iter().flatten().copied().map(NodeId).collect::<NodeSet>();
        let hub = calm.hub.map(|hub| self.names.nodes.of_node(NodeId(hub)));
        if calm.healed.is_some() && healed.is_empty() {
            return "; no node is sure to work".to_owned();
        }
        if calm.healed.is_none() || healed.len() >= self.all_nodes.len() {
            let words = hub.map(|hub| format!("; only the links of {hub} are sure to work"));
            return words.unwrap_or_default();
        }
        let others = self.all_nodes.difference(healed);
        let healed = match healed.len() > MAX_LISTED_HEALED && others.len() < healed.len() {
            true => format!("the nodes besides {}", self.list(&others.into(), &[])),
            false => self.list(&healed.into(), &[]),
        };
        match hub {
            Some(hub) => format!("; only {healed} are sure to work, and to reach {hub}"),
            None => format!("; only {healed} are sure to work and reach each other"),
        }
    }

    pub(super) fn holder(self, term: &HolderTerm) -> String {
        self.names.in_clause(&term.who)
    }

    pub(super) fn term(self, lane: &RoleLane, term: &HolderTerm, verb: &str) -> String {
        // Most single words name the holder, such as `master`. Several words name what it leads, such as `role 0`.
        let role = match lane.name.as_str() {
            "leader" => String::new(),
            "log" => " the log".to_owned(),
            name if name.contains(' ') => format!(" {name}"),
            name => format!(" as {name}"),
        };
        let detail = term.detail.as_ref().map(|detail| format!(" in {detail}"));
        format!("{} {verb}{role}{}", self.holder(term), detail.unwrap_or_default())
    }
}

fn kind_of(fault: &Fault) -> String {
    fault.label().replace(['_', '-'], " ")
}

/// Takes the error of a clock's rate in parts per million.
pub(crate) fn clock_rate(ppm: i64) -> String {
    let share = Ratio::ppm(u32::try_from(ppm.unsigned_abs()).unwrap_or(u32::MAX).min(1_000_000));
    match ppm {
        ..0 => format!("{share} slow"),
        0..=1_000_000 => format!("{share} fast"),
        _ => format!("{}% fast", ppm / 10_000),
    }
}

/// Formats a time of a run with three digits, but at least to the second.
pub(super) fn instant(at_ns: u64) -> String {
    const SECOND_NS: u64 = 1_000_000_000;
    format_time(three_digits(at_ns).max(at_ns / SECOND_NS * SECOND_NS))
}

/// Describes outages that follow each other closely, at their end.
pub(super) fn outages(series: &[Outage]) -> String {
    let length = format_length(series.iter().map(|outage| outage.lasted_ns).sum());
    match series.len() {
        1 => format!("clients are served again, after an outage of {length}"),
        count => format!("clients are served again, after {count} outages of {length} in all"),
    }
}

/// Sums up a run whose story is not whole. The numbers are its measures.
#[cfg(feature = "command")]
pub(crate) fn totals(story: &super::Story, outcome: &Outcome) -> String {
    let measures = outcome.measures.clone().unwrap_or_default();
    let value = |name: &str| measures.get(name).map_or(0, |reading| reading.value);
    let mut totals = Vec::new();
    if story.fault_count > 0 {
        totals.push(format_count(story.fault_count, "fault") + " with an effect");
    }
    if let Some(changes) = measures.get("leader_changes_after_start") {
        let role = changes.role.as_ref().map_or(String::new(), |role| format!(" of {role}"));
        totals.push(format_count(changes.value, "new leader") + &role);
    }
    if value("standstills") > 0 {
        let count = format_count(value("standstills"), "standstill");
        totals.push(format!("{count} of {}", format_length(value("total_standstill"))));
    }
    let outages = measures.outages_among(&outcome.latency.outages);
    // A kept run may lack later outages.
    if outages.len() as u64 == value("outages") && !outages.is_empty() {
        let length = format_length(outages.iter().map(|outage| outage.lasted_ns).sum());
        totals.push(format!("{} of {length}", format_count(value("outages"), "outage")));
    } else if value("outages") > 0 {
        totals.push(format_count(value("outages"), "outage"));
    }
    if totals.is_empty() {
        totals.push("no fault and no outage".to_owned());
    }
    format!("Before the calm phase: {}.", totals.join(", "))
}

impl Moment {
    /// Returns the clause, with the repeats that it stands for.
    pub(crate) fn text(&self) -> String {
        let Some(Repeats { count, from_ns, to_ns }) = self.repeats else {
            return self.what.clone();
        };
        let from = instant(from_ns);
        let to = instant(to_ns);
        let when = if from == to { format!("at {from}") } else { format!("from {from} to {to}") };
        format!("{} ({} more like it {when})", self.what, format_number(count as u64))
    }
}
