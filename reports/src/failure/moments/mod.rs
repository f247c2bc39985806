//! The story of a failure of servers: what they print, what their clients get, and the faults that come near.
//!
//! The evidence, the last lines of the failed program and the lines with the failure's key are always told. They show which nodes
//! are involved. The faults, roles and further lines of those nodes follow, until the rows are used up.

mod faults;
mod lines;

use super::wording::Narrator;
use crate::formatting::abridged;
use crate::story::faults::calm_began_ns;
use crate::story::{Moment, MomentKind, Story};
use faults::{stops_node, without_repeats};
use interregnum_core::{Activity, NodeId, NodeSet};
use interregnum_sim::campaign::recording::FailureTrace;
use interregnum_sim::run::outcome::{Observed, Outcome, Violation};
use interregnum_sim::run::stored_text::node_number;
use interregnum_sim::run::traced::{PowerFailure, TracedFault};
use lines::{Interest, Line, quote, without_time};
use std::collections::{BTreeMap, BTreeSet};

/// The characters of a row of a terminal with 100 columns, after the time.
const ROW_CHARS: usize = 86;
/// Optional moments are added up to this number of rows.
const MAX_ROWS: usize = 22;
const MAX_ROLES: usize = 4;
const MAX_KEY_LINES: usize = 8;
const MAX_FURTHER_LINES: usize = 6;
const MAX_LINES_OF_NODE: usize = 3;
const MAX_WAITS: usize = 3;
/// With this many exits after the faults, a server counts as unable to start.
const MIN_EXITS: usize = 3;
/// Evidence of this size is a smallest contradiction, of which each piece is needed.
const MAX_WHOLE_EVIDENCE: usize = 8;
/// The effects of a fault, and the causes of a piece of evidence, are looked for within this time.
const NEAR_NS: u64 = 1_000_000_000;
/// A thread that has not moved for this time counts as stuck.
const SILENCE_NS: u64 = 2_000_000_000;

pub(super) struct ServerStory<'s, 't> {
    pub(super) narrator: &'s Narrator<'s, 't>,
    pub(super) trace: &'t FailureTrace,
    pub(super) outcome: &'s Outcome,
    pub(super) violation: &'s Violation,
    /// Each has its most important loss first.
    pub(super) power_failures: &'s [PowerFailure],
    pub(super) sentence: &'s str,
    /// The sentences about a hang, the most likely cause first.
    pub(super) waits: &'s [String],
    /// A reduced run has only the faults and losses that its failure needs.
    pub(super) is_reduced: bool,
}

/// The story so far.
struct Draft<'t> {
    lines: Vec<Line<'t>>,
    /// Each moment follows its place among those of the same time.
    moments: Vec<(usize, Moment)>,
    /// The index of each told line leads to that of its moment.
    told_lines: BTreeMap<usize, usize>,
    involved: NodeSet,
    /// The times of the evidence and of the lines with the key.
    times: Vec<u64>,
}

impl Draft<'_> {
    fn add(&mut self, place: usize, at_ns: u64, what: String) -> &mut Moment {
        let index = self.moments.len();
        self.moments.push((place, Moment::new(at_ns, MomentKind::Step, what)));
        &mut self.moments[index].1
    }

    fn has_room(&self) -> bool {
        let rows = self.moments.iter().map(|(_, it)| it.what.chars().count().div_ceil(ROW_CHARS));
        rows.sum::<usize>() < MAX_ROWS
    }

    fn last_line_of(&self, node: NodeId, at_ns: u64) -> Option<usize> {
        self.lines
            .iter()
            .rposition(|line| line.node == node && line.at_ns <= at_ns && line.is_printed)
    }
}

impl<'t> ServerStory<'_, 't> {
    /// Returns the end of the sentence of a failed program or command, which quotes its last line. A server often prints more
    /// lines after its error.
    pub(super) fn last_words(&self) -> Option<String> {
        let quoted = self.violation.last_lines();
        let mut lines = Vec::from_iter(quoted.iter().filter_map(|line| line.parts()));
        lines.retain(|(at, _, text)| {
            at.as_nanos() + NEAR_NS >= self.violation.at_ns && !text.trim().is_empty()
        });
        let &(_, node, last) = lines.last()?;
        let is_error = |text: &str| ["FATAL", "Error"].iter().any(|word| text.contains(word));
        let (words, text) = match lines.iter().rfind(|line| is_error(line.2)) {
            Some(&(_, _, error)) if error != last && !self.helpers().contains(node) => {
                ("it has printed", error)
            }
            _ => ("its last line is", last),
        };
        Some(format!("; {words} `{}`", abridged(without_time(text), ROW_CHARS)))
    }

    /// Replaces the moments of the whole run by those that explain its failure.
    pub(super) fn tell(&self, mut story: Story) -> Story {
        let mut draft = Draft {
            lines: lines::lines_of(&self.trace.outputs),
            moments: Vec::new(),
            told_lines: BTreeMap::new(),
            involved: self.violation.nodes.iter().copied().map(NodeId).collect(),
            times: Vec::new(),
        };
        self.add_last_lines(&mut draft);
        self.add_evidence(&story, &mut draft);
        self.add_key_lines(&mut draft);
        let restarting = self.add_restarting_servers(&mut draft);
        if !restarting.is_empty() {
            draft.involved = restarting;
        }
        let named = draft.involved.difference(self.helpers());
        draft.involved =
            if named.is_empty() { self.all_nodes().difference(self.helpers()) } else { named };
        let faults = self.ranked_faults(&draft);
        let told_faults = &without_repeats(&faults)[..];
        for fault in told_faults {
            self.add_fault(fault, &mut draft);
        }
        self.add_roles(&story, &mut draft);
        self.add_recoveries(&story, &mut draft);
        let mut notes = Vec::new();
        // While a server cannot start, the others have good reason to wait.
        if restarting.is_empty() {
            notes = self.add_silences(&mut draft, !named.is_empty());
        }
        // Without a fault, a cycle of transactions is the whole story, and the lines of a start would only hide it.
        if !told_faults.is_empty() || self.outcome.cycle_of_transactions().is_empty() {
            self.add_further_lines(told_faults, &mut draft);
        }
        notes.extend(self.ways_to_go_on(told_faults, &draft));
        draft.moments.sort_by_key(|(place, moment)| (moment.at_ns, *place));
        draft.moments.dedup_by(|(_, later), (_, earlier)| {
            let is_repeat = (later.at_ns, &later.what) == (earlier.at_ns, &earlier.what);
            if is_repeat && later.evidence.is_some() {
                earlier.evidence = later.evidence.take();
            }
            is_repeat && later.evidence.is_none() && earlier.evidence.is_some()
        });
        story.moments = draft.moments.into_iter().map(|(_, moment)| moment).collect();
        story.left_out = (faults.len() - told_faults.len()) as u64;
        story.notes = notes;
        story
    }

    fn calm_ns(&self) -> u64 {
        calm_began_ns(self.outcome).unwrap_or(u64::MAX)
    }

    fn host(&self, node: NodeId) -> String {
        self.narrator.nodes.of_node(node)
    }

    fn kind(&self, node: NodeId) -> String {
        let host = self.host(node);
        host.rsplit_once('-').map_or(&*host, |(kind, _)| kind).to_owned()
    }

    fn all_nodes(&self) -> NodeSet {
        self.trace.programs.iter().filter_map(|process| node_number(process)).map(NodeId).collect()
    }

    /// Returns the nodes of the clients and of the commands. A programs file reserves the names of their kinds.
    fn helpers(&self) -> NodeSet {
        self.all_nodes()
            .iter()
            .filter(|node| ["client", "commands"].contains(&&*self.kind(*node)))
            .collect()
    }

    /// Returns the moment of the line, which may have been told before.
    fn add_line<'d>(&self, index: usize, draft: &'d mut Draft<'t>) -> &'d mut Moment {
        if let Some(moment) = draft.told_lines.get(&index) {
            return &mut draft.moments[*moment].1;
        }
        let line = &draft.lines[index];
        let at_ns = line.at_ns;
        let what = line.describe(&self.host(line.node));
        draft.told_lines.insert(index, draft.moments.len());
        draft.add(index, at_ns, what)
    }

    /// Of a program that has restarted, only the lines of its last life are told.
    fn add_last_lines(&self, draft: &mut Draft<'t>) {
        let quoted = self.violation.last_lines();
        let quoted = Vec::from_iter(quoted.iter().filter_map(|line| line.parts()));
        let Some(&(last_at, node, _)) = quoted.last() else { return };
        let stops = self.trace.faults.iter().filter(|it| it.nodes.contains(node) && stops_node(it));
        let restarts = stops.map(|it| it.at_ns).filter(|at_ns| *at_ns < last_at.as_nanos());
        let since_ns = restarts.max().unwrap_or(0);
        let mut place = 0;
        for (at, _, text) in quoted {
            if at.as_nanos() < since_ns || text.trim().is_empty() {
                continue;
            }
            // The quoted time is rounded, and the quoted text is escaped.
            let letters = |text: &str| {
                String::from_iter(text.chars().filter(char::is_ascii_alphabetic).take(12))
            };
            let is_near = |index: &usize| {
                let line = &draft.lines[*index];
                line.is_printed
                    && line.node == node
                    && line.at_ns.abs_diff(at.as_nanos()) < 1_000
                    && !draft.told_lines.contains_key(index)
            };
            let near = Vec::from_iter((place..draft.lines.len()).filter(is_near));
            let same =
                near.iter().find(|index| letters(draft.lines[**index].text) == letters(text));
            let mut at_ns = at.as_nanos();
            if let Some(&index) = same.or(near.first()) {
                (place, at_ns) = (index, draft.lines[index].at_ns);
                draft.told_lines.insert(index, draft.moments.len());
            }
            draft.add(place, at_ns, quote(&self.host(node), text, 3 * ROW_CHARS));
        }
    }

    fn add_evidence(&self, whole: &Story, draft: &mut Draft<'t>) {
        let steps = self.narrator.steps.of_evidence(self.trace, self.violation);
        let mut counts = BTreeMap::<&str, usize>::new();
        let mut has_end = false;
        for (evidence, step) in self.violation.evidence.iter().zip(steps) {
            let at_ns = evidence.at_ns;
            draft.times.push(at_ns);
            let Some(node) = evidence.node.map(NodeId) else {
                // Reads that repeat a result say nothing new.
                let without_client =
                    evidence.what.trim_start_matches(|it: char| !it.is_ascii_digit());
                let count =
                    counts.entry(without_client.trim_start_matches(char::is_numeric)).or_default();
                *count += 1;
                if *count > 2
                    && at_ns < self.violation.at_ns
                    && self.violation.evidence.len() > MAX_WHOLE_EVIDENCE
                {
                    continue;
                }
                let mut what =
                    abridged(&self.narrator.nodes.translate(&evidence.what), 2 * ROW_CHARS);
                if let Some(server) = step.and_then(|step| self.server_of(step, at_ns)) {
                    draft.involved.insert(server);
                    what += &format!(", from {}", self.host(server));
                    let leaders = self.holders_of_roles(whole, at_ns);
                    if let Some(leaders) = leaders.filter(|it| !it.contains(server)) {
                        let hosts = Vec::from_iter(leaders.iter().map(|node| self.host(node)));
                        let holder = hosts.first().map_or("nobody", String::as_str);
                        what += &format!(", while {holder} leads");
                    }
                }
                has_end |= at_ns == self.violation.at_ns;
                draft.add(usize::MAX, at_ns, what).evidence = Some(String::new());
                continue;
            };
            let what = abridged(&self.narrator.nodes.translate(&evidence.what), 2 * ROW_CHARS);
            let line = self.line_of_evidence(node, at_ns, draft);
            let is_end = at_ns == self.violation.at_ns;
            match line {
                Some(index) => {
                    self.add_line(index, draft).evidence = Some(what);
                    // A failed program has got a moment to finish its traceback.
                    has_end |= self.violation.evidence.len() == 1;
                }
                None if is_end && !self.violation.last_lines().is_empty() => continue,
                // A property of the whole cluster lists the state of each node.
                None if is_end
                    && self.violation.evidence.len() >= self.all_nodes().len() as usize =>
                {
                    continue;
                }
                None => {
                    draft.add(usize::MAX, at_ns, format!("{}: {what}", self.host(node))).evidence =
                        Some(String::new())
                }
            }
            has_end |= is_end;
        }
        if !has_end {
            let what =
                abridged(self.sentence.split("; ").next().unwrap_or_default(), 2 * ROW_CHARS);
            draft.add(usize::MAX, self.violation.at_ns, what).evidence = Some(String::new());
        }
    }

    /// Returns the leaders at this time, or `None` if the servers have no such role.
    fn holders_of_roles(&self, whole: &Story, at_ns: u64) -> Option<NodeSet> {
        let mut lanes = self.outcome.lanes.iter().chain(&whole.leaders);
        let lane = lanes.find(|lane| lane.has_leaders() && !lane.terms.is_empty())?;
        let mut holders = NodeSet::default();
        for term in &lane.terms {
            if term.from_ns <= at_ns && term.ended.as_ref().is_none_or(|(end, _)| at_ns <= *end) {
                holders.insert(NodeId(node_number(&term.who)?));
            }
        }
        Some(holders)
    }

    /// Tells the servers that have kept exiting from the end of the faults until the failure, and returns them.
    fn add_restarting_servers(&self, draft: &mut Draft<'t>) -> NodeSet {
        let mut restarting = NodeSet::default();
        for node in self.all_nodes().difference(self.helpers()).iter() {
            let mut exits = Vec::from_iter(draft.lines.iter().enumerate());
            exits.retain(|(_, line)| {
                line.node == node && line.is_exit() && line.at_ns > self.calm_ns()
            });
            let count = exits.len();
            let Some(&(last, &Line { at_ns, .. })) = exits.last() else {
                continue;
            };
            if count < MIN_EXITS || at_ns + SILENCE_NS < self.violation.at_ns {
                continue;
            }
            restarting.insert(node);
            let previous = exits[count - 2].0;
            let is_own =
                |index: &usize| draft.lines[*index].node == node && draft.lines[*index].is_printed;
            let own = Vec::from_iter((previous..last).filter(is_own));
            let reason = own.iter().rfind(|index| draft.lines[**index].is_warning).or(own.last());
            if let Some(reason) = reason {
                self.add_line(*reason, draft);
            }
            self.add_line(last, draft).what +=
                &format!(", as it has done {count} times since the faults ended");
        }
        restarting
    }

    /// Tells what the involved servers and the last leader have found on their disks at their last start before the failure.
    fn add_recoveries(&self, whole: &Story, draft: &mut Draft<'t>) {
        let leaders = self.holders_of_roles(whole, self.violation.at_ns).unwrap_or_default();
        for node in draft.involved.union(leaders).iter().take(MAX_LINES_OF_NODE) {
            let is_recovery = |line: &Line<'_>| line.node == node && line.tells_recovery();
            let has_restarted = |line: &Line<'_>| {
                self.trace
                    .faults
                    .iter()
                    .any(|it| stops_node(it) && it.nodes.contains(node) && it.at_ns < line.at_ns)
            };
            if let Some(index) = draft.lines.iter().rposition(is_recovery)
                && has_restarted(&draft.lines[index])
            {
                self.add_line(index, draft);
            }
        }
    }

    /// Of several lines at that instant, the failure quotes the one that matters.
    fn line_of_evidence(&self, node: NodeId, at_ns: u64, draft: &Draft<'t>) -> Option<usize> {
        let mut lines = Vec::from_iter(draft.lines.iter().enumerate());
        lines.retain(|(_, line)| line.is_printed && line.node == node && line.at_ns == at_ns);
        let is_quoted = |line: &Line<'_>| {
            let start = String::from_iter(line.text.chars().take(ROW_CHARS / 2));
            self.violation.sentence().contains(&format!("it is `{start}"))
        };
        let quoted = lines.iter().find(|(_, line)| is_quoted(line));
        quoted.or(lines.last()).map(|(index, _)| *index)
    }

    /// Returns the server from which a client program has read last, if it has replied in this step just before this time.
    fn server_of(&self, step: usize, at_ns: u64) -> Option<NodeId> {
        let step = self.narrator.steps.all.get(step).filter(|step| step.first().at_ns <= at_ns)?;
        step.activities().rev().find_map(|activity| match activity {
            Activity::Reads { link, .. } => Some(link.peer),
            _ => None,
        })
    }

    fn add_key_lines(&self, draft: &mut Draft<'t>) {
        let quoted = self.violation.last_lines();
        let mut texts =
            Vec::from_iter(quoted.iter().rev().filter_map(|it| it.parts()).take(2).map(|it| it.2));
        texts.push(self.sentence);
        let hosts = BTreeSet::from_iter(self.all_nodes().iter().map(|node| self.host(node)));
        let mut found = lines::with_key(&draft.lines, &texts, &|word| hosts.contains(word));
        let mut kinds = BTreeMap::<_, usize>::new();
        found.retain(|index| {
            let count = kinds.entry(&draft.lines[*index].pattern).or_default();
            *count += 1;
            *count <= 3
        });
        for index in found.into_iter().take(MAX_KEY_LINES) {
            draft.involved.insert(draft.lines[index].node);
            draft.times.push(draft.lines[index].at_ns);
            self.add_line(index, draft);
        }
    }

    /// Tells who had a role at the first evidence, the changes just after it, and those just before the failure.
    fn add_roles(&self, whole: &Story, draft: &mut Draft<'t>) {
        let mut roles =
            Vec::from_iter(whole.moments.iter().filter(|it| it.kind == MomentKind::Role));
        let hosts = Vec::from_iter(draft.involved.iter().map(|node| self.host(node)));
        let kinds =
            Vec::from_iter(draft.involved.iter().map(|node| format!("{}-", self.kind(node))));
        roles.retain(|role| {
            role.at_ns <= self.violation.at_ns
                && hosts.iter().chain(&kinds).any(|name| role.what.contains(name))
                && draft
                    .moments
                    .iter()
                    .all(|(_, told)| told.at_ns != role.at_ns || told.kind == MomentKind::Fault)
        });
        let first_ns = draft.times.iter().min().copied().unwrap_or(self.violation.at_ns);
        let first = roles.partition_point(|role| role.at_ns < first_ns).saturating_sub(1);
        roles.drain(..first.min(roles.len().saturating_sub(2)));
        if roles.len() > MAX_ROLES {
            roles.drain(MAX_ROLES / 2..roles.len() - MAX_ROLES / 2);
        }
        for role in roles {
            draft.moments.push((usize::MAX, role.clone()));
        }
    }

    /// Tells the nodes that have gone silent. Returns the sentences about their threads.
    fn add_silences(&self, draft: &mut Draft<'t>, are_nodes_named: bool) -> Vec<String> {
        let is_stall = self.outcome.observed == Observed::Stalled;
        let late_ns = self.violation.at_ns.saturating_sub(SILENCE_NS);
        let start_ns = self.outcome.start_of_faults().as_nanos();
        let mut silent = Vec::new();
        for node in draft.involved.iter() {
            let Some(tasks) = self.trace.waiting_tasks.get(&node.to_string()) else { continue };
            let Some(last) = draft.last_line_of(node, u64::MAX) else { continue };
            let at_ns = draft.lines[last].at_ns;
            let is_suspect = is_stall || !are_nodes_named || self.violation.nodes.contains(&node.0);
            if is_suspect && at_ns < late_ns && (at_ns > start_ns || are_nodes_named) {
                let wait = self.narrator.stuck_thread(&node.to_string(), tasks, late_ns);
                silent.extend(wait.map(|wait| (at_ns, last, wait)));
            }
        }
        silent.sort_unstable();
        let mut notes = Vec::new();
        for (_, last, wait) in silent.into_iter().take(MAX_WAITS - 1) {
            let Line { at_ns, node, .. } = draft.lines[last];
            self.add_line(last, draft);
            draft.add(last + 1, at_ns, format!("{} prints nothing from here on", self.host(node)));
            notes.push(wait);
        }
        let without_numbers = |text: &str| text.replace(char::is_numeric, "");
        for wait in self.waits {
            let is_told = notes.iter().any(|told| without_numbers(told) == without_numbers(wait));
            if notes.len() < MAX_WAITS && !is_told {
                notes.push(wait.clone());
            }
        }
        notes.iter().map(|note| abridged(note, 4 * ROW_CHARS)).collect()
    }

    fn add_further_lines(&self, faults: &[&TracedFault], draft: &mut Draft<'t>) {
        let mut periods = Vec::from_iter(faults.iter().map(|fault| self.period_of(fault)));
        for at_ns in draft.times.iter().chain([&self.violation.at_ns]) {
            periods.push((at_ns.saturating_sub(NEAR_NS), *at_ns));
        }
        let harmful = self.trace.faults.iter().filter(|it| it.fault.command_name().is_none());
        let first_fault_ns = harmful.map(|fault| fault.at_ns).min().unwrap_or(0);
        let interest = Interest { nodes: draft.involved, first_fault_ns, periods: &periods };
        let mut counts = BTreeMap::<NodeId, usize>::new();
        for (index, like_count) in lines::most_telling(&draft.lines, &interest) {
            if !draft.has_room() || counts.values().sum::<usize>() == MAX_FURTHER_LINES {
                break;
            }
            let count = counts.entry(draft.lines[index].node).or_default();
            let at_ns = draft.lines[index].at_ns;
            let is_role =
                |(_, told): &(_, Moment)| told.kind == MomentKind::Role && told.at_ns == at_ns;
            let is_told =
                draft.told_lines.contains_key(&index) || draft.moments.iter().any(is_role);
            if *count < MAX_LINES_OF_NODE && !is_told {
                let moment = self.add_line(index, draft);
                *count += 1;
                if like_count > 2 {
                    moment.what += &format!("  (one of {like_count} such lines)");
                }
            }
        }
    }
}
