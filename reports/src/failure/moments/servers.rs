//! Offers what real programs print, and what their clients get.
//!
//! The evidence, the last lines of the failed program and the lines with the failure's key are always told. They show which nodes
//! are involved. The faults, roles and further lines of those nodes follow.

use super::lines::{Interest, Lines, most_telling, with_key};
use super::{FURTHER, FailureStory, NEAR_NS, RELATED, ROW_CHARS};
use crate::failure::waits::Wait;
use crate::formatting::{abridged, format_count, format_length, printable_text};
use crate::story::fault_kinds::stops_processes;
use crate::story::printed_lines::{quote, without_time};
use crate::story::scene::is_held_at;
use crate::story::selection::{Offer, REQUIRED};
use crate::story::words::calm_began_ns;
use crate::story::{Moment, MomentKind, Story};
use interregnum_core::{Activity, NodeId, NodeSet};
use interregnum_sim::campaign::recording::hung_calls::HungCall;
use interregnum_sim::outcome::{Observed, QuotedLine};
use interregnum_sim::record::severity::Severity;
use interregnum_sim::scenario::{ChaosKind, SeamTrigger};
use interregnum_sim::system::BUSY_CLIENT;
use std::collections::{BTreeMap, BTreeSet};

/// The rows that a story should have at most.
const MAX_ROWS: usize = 26;
const MAX_KEY_LINES: usize = 8;
const MAX_STORY_LINES: usize = 3;
const MAX_FURTHER_LINES: usize = 6;
const MAX_LINES_OF_NODE: usize = 3;
const MAX_WAITS: usize = 3;
/// The most kinds of replies that a hang shows.
const MAX_REPLIES: usize = 3;
/// With this many exits after the faults, a server counts as unable to start.
const MIN_EXITS: usize = 3;
/// Evidence of this size is a smallest contradiction, of which each piece is needed.
const MAX_WHOLE_EVIDENCE: usize = 8;
/// A thread that has not moved for this time counts as stuck.
const SILENCE_NS: u64 = 2_000_000_000;

impl FailureStory<'_, '_> {
    /// Returns the nodes that are neither clients nor run the commands.
    pub(super) fn servers(&self) -> NodeSet {
        let kinds = self.kinds.iter().filter(|kind| !kind.is_client && !kind.is_service);
        kinds.flat_map(|kind| kind.nodes.iter()).collect()
    }

    /// Returns the end of the sentence of a failed program or command, which quotes the line that reports its error.
    pub(in crate::failure) fn last_words(&self) -> Option<String> {
        let mut lines = Vec::from_iter(&self.violation.last_lines);
        lines.retain(|line| {
            line.at_ns + NEAR_NS >= self.violation.at_ns && !line.text.trim().is_empty()
        });
        let last = lines.len().checked_sub(1)?;
        // A dump begins with its cause, and a traceback ends with it. A command ends with its verdict.
        // The indented lines of a traceback quote source code, which may have any words.
        let is_fatal = |text: &str| !text.starts_with(' ') && Severity::of(text) == Severity::Fatal;
        let fatal = lines.iter().position(|line| is_fatal(&line.text));
        let error = lines.iter().rposition(|line| Severity::of(&line.text) == Severity::Error);
        let is_server = self.servers().contains(NodeId(lines[last].node));
        let index = if is_server { fatal.or(error).unwrap_or(last) } else { last };
        let mut text = without_time(&lines[index].text).to_owned();
        if text.ends_with(':') && index < last {
            text = format!("{text} {}", lines[index + 1].text.trim());
        }
        let words = if index == last { "its last line is" } else { "it has printed" };
        Some(format!("; {words} `{}`", abridged(&text, 2 * ROW_CHARS)))
    }

    /// `waits` has the sentences about a hang, the most likely cause first.
    pub(in crate::failure) fn tell_servers(mut self, sentence: &str, waits: &[Wait]) -> Story {
        let lines = &mut Lines::of(&self.trace.outputs);
        self.rank_story_lines(lines);
        self.offer_last_lines(lines);
        self.offer_evidence(sentence, lines);
        self.offer_key_lines(sentence, lines);
        self.offer_hung_calls();
        let mut notes = Vec::from_iter(self.offer_way_of_value());
        let restarting = self.offer_restarting_servers(lines);
        let named = if restarting.is_empty() {
            self.involved.intersection(self.servers())
        } else {
            restarting
        };
        self.involved = if named.is_empty() { self.servers() } else { named };
        // Whenever it came, a loss may keep a server from starting.
        let has_losses = |story: &Self, offer: &Offer<'_>| {
            let is_late = restarting.is_empty() && story.is_late(offer.moment.at_ns);
            story.losses_of(offer).any(|failure| !is_late || story.names_loss(failure))
        };
        let faults = self.rank_faults(&has_losses);
        for index in &faults {
            self.offer_trigger(*index, lines);
            self.offer_resumption(*index, lines);
            if has_losses(&self, &self.offers[*index]) {
                self.offer_losses(*index);
            }
        }
        self.offer_recoveries(lines);
        // While a server cannot start, the others have good reason to wait.
        if restarting.is_empty() {
            notes.extend(self.offer_silences(!named.is_empty(), waits, lines));
        }
        // Without a fault, a cycle of transactions is the whole story, and the lines of a start would only hide it.
        if !faults.is_empty() || self.outcome.cycle_of_transactions().is_empty() {
            self.offer_further_lines(&faults, lines);
        }
        notes.extend(self.ways_to_go_on(&faults));
        self.finish(MAX_ROWS, notes)
    }

    /// Ranks the last of the lines that the test has chosen for the story. The whole run has already offered them.
    fn rank_story_lines(&mut self, lines: &mut Lines<'_>) {
        let mut count = 0;
        for offer in (0..self.offers.len()).rev() {
            let moment = &self.offers[offer].moment;
            if moment.kind != MomentKind::System {
                continue;
            }
            let first = lines.all.partition_point(|line| line.at_ns < moment.at_ns);
            let mut same_time = lines.all[first..].iter().take_while(|it| it.at_ns == moment.at_ns);
            let place = same_time.position(|it| it.describe(&self.host(it.node)) == moment.what);
            let Some(place) = place else { continue };
            lines.offers.insert(first + place, offer);
            self.offers[offer].place = first + place + 2;
            if count < MAX_STORY_LINES {
                self.offers[offer].raise_to(RELATED);
                count += 1;
            }
        }
    }

    /// Returns the moment of the line, which may have been offered before.
    fn offer_line(&mut self, index: usize, rank: usize, lines: &mut Lines<'_>) -> &mut Moment {
        let line = &lines.all[index];
        let offer = *lines.offers.entry(index).or_insert(self.offers.len());
        if offer == self.offers.len() {
            self.add(rank, line.at_ns, index, line.describe(&self.host(line.node)));
        }
        self.offers[offer].raise_to(rank);
        &mut self.offers[offer].moment
    }

    /// Of a program that has restarted, only the lines of its last life are told.
    fn offer_last_lines(&mut self, lines: &mut Lines<'_>) {
        let quoted = &self.violation.last_lines;
        let Some(last) = quoted.last() else { return };
        let node = NodeId(last.node);
        let stops =
            self.trace.faults.iter().filter(|it| it.nodes.contains(node) && stops_processes(it));
        let since_ns = stops.map(|it| it.at_ns).filter(|at_ns| *at_ns < last.at_ns).max();
        let mut place = 0;
        for QuotedLine { at_ns, text, .. } in quoted {
            if Some(*at_ns) < since_ns || text.trim().is_empty() {
                continue;
            }
            let mut at_ns = *at_ns;
            if let Some(index) = lines.find_quoted(place, at_ns, node, text) {
                (place, at_ns) = (index, lines.all[index].at_ns);
                lines.offers.insert(index, self.offers.len());
            }
            self.add(REQUIRED, at_ns, place, quote(&self.host(node), text, 3 * ROW_CHARS));
        }
    }

    fn offer_evidence(&mut self, sentence: &str, lines: &mut Lines<'_>) {
        let violation = self.violation;
        let steps = self.narrator.steps.of_evidence(self.trace, violation);
        let node_count = self.kinds.iter().map(|kind| kind.nodes.len() as usize).sum();
        let mut counts = BTreeMap::<&str, usize>::new();
        let mut has_end = false;
        for (evidence, step) in violation.evidence.iter().zip(steps) {
            let at_ns = evidence.at_ns;
            let is_end = at_ns == violation.at_ns;
            let mut what =
                abridged(&self.narrator.nodes.nodes.translate(&evidence.what), 2 * ROW_CHARS);
            self.times.push(at_ns);
            if let Some(node) = evidence.node.map(NodeId) {
                if let Some(index) = lines.of_evidence(node, at_ns, violation.sentence()) {
                    self.offer_line(index, REQUIRED, lines).evidence = Some(what);
                    // A failed program has got a moment to finish its traceback.
                    has_end |= is_end || violation.evidence.len() == 1;
                    continue;
                }
                // A property of the whole cluster lists the state of each node.
                if is_end
                    && (!violation.last_lines.is_empty()
                        || self.outcome.observed == Observed::Stalled
                            && evidence.what.contains('{')
                        || violation.evidence.len() >= node_count)
                {
                    continue;
                }
                what = format!("{}: {what}", self.host(node));
            } else {
                // Reads that repeat a result say nothing new.
                let without_client =
                    evidence.what.trim_start_matches(|it: char| !it.is_ascii_digit());
                let count =
                    counts.entry(without_client.trim_start_matches(char::is_numeric)).or_default();
                *count += 1;
                if *count > 2 && !is_end && violation.evidence.len() > MAX_WHOLE_EVIDENCE {
                    continue;
                }
                what += &step.and_then(|step| self.name_server(step, at_ns)).unwrap_or_default();
            }
            self.add(REQUIRED, at_ns, usize::MAX, what).moment.evidence = Some(String::new());
            has_end |= is_end;
        }
        if !has_end {
            let what = abridged(sentence.split("; ").next().unwrap_or_default(), 2 * ROW_CHARS);
            self.add(REQUIRED, violation.at_ns, usize::MAX, what).moment.evidence =
                Some(String::new());
        }
    }

    /// Names the server from which a client program has read last, if it has replied in this step just before this time.
    fn name_server(&mut self, step: usize, at_ns: u64) -> Option<String> {
        let step = self.narrator.steps.all.get(step).filter(|step| step.first().at_ns <= at_ns)?;
        let server = step.activities().rev().find_map(|activity| match activity {
            Activity::Reads { link, .. } => Some(link.peer),
            _ => None,
        })?;
        self.involved.insert(server);
        let mut words = format!(", from {}", self.host(server));
        if let Some(leaders) = self.leaders_at(at_ns).filter(|it| !it.contains(server)) {
            let leader = leaders.iter().next().map(|node| self.host(node));
            words += &format!(", while {} leads", leader.as_deref().unwrap_or("no node"));
        }
        Some(words)
    }

    /// Returns `None` if the servers have no such role.
    fn leaders_at(&self, at_ns: u64) -> Option<NodeSet> {
        let mut lanes = self.story.lanes(self.outcome).into_iter();
        let lane = lanes.find(|lane| lane.has_leaders() && !lane.terms.is_empty())?;
        let terms = lane.terms.iter().filter(|term| is_held_at(term, at_ns));
        terms.map(|term| term.node.map(NodeId)).collect()
    }

    fn offer_key_lines(&mut self, sentence: &str, lines: &mut Lines<'_>) {
        let quoted = &self.violation.last_lines;
        let mut texts = Vec::from_iter(quoted.iter().rev().take(2).map(|line| line.text.as_str()));
        texts.push(sentence);
        let nodes = self.kinds.iter().flat_map(|kind| kind.nodes.iter());
        let hosts = BTreeSet::from_iter(nodes.map(|node| self.host(node)));
        for index in with_key(&lines.all, &texts, &hosts).into_iter().take(MAX_KEY_LINES) {
            self.involved.insert(lines.all[index].node);
            self.times.push(lines.all[index].at_ns);
            self.offer_line(index, REQUIRED, lines);
        }
    }

    /// Offers the first call of a hang, and the first reply of each kind from then on.
    fn offer_hung_calls(&mut self) {
        let mut calls = Vec::from_iter(&self.trace.hung_calls);
        // The last call of a healthy client may be open too.
        calls.retain(|call| call.at_ns + NEAR_NS < self.violation.at_ns);
        let kind_of =
            |call: &HungCall| call.reply.as_ref().map(|(_, it)| it.replace(char::is_numeric, ""));
        let mut kinds = BTreeSet::new();
        // The workload itself refuses the calls of a program that still works on an earlier one.
        let is_seen =
            |call: &&HungCall| call.reply.as_ref().is_none_or(|it| !it.1.contains(BUSY_CLIENT));
        for call in calls
            .iter()
            .copied()
            .filter(is_seen)
            .filter(|call| kinds.insert(kind_of(call)))
            .take(MAX_REPLIES)
        {
            let result = match &call.reply {
                Some((at_ns, reply)) => {
                    let length = format_length(at_ns - call.at_ns);
                    format!("replies after {length}: {}", abridged(reply, 2 * ROW_CHARS))
                }
                None => {
                    let length = format_length(self.violation.at_ns.saturating_sub(call.at_ns));
                    format!("has not replied {length} later, at the failure")
                }
            };
            let request = abridged(&call.request, ROW_CHARS);
            let mut what =
                format!("{} gets the call {request}, and {result}", self.host(call.node));
            let count = calls.iter().filter(|other| kind_of(other) == kind_of(call)).count() - 1;
            if count > 0 {
                what += &format!(
                    " (and at least {} like it)",
                    format_count(count as u64, "later call")
                );
            }
            self.add(REQUIRED, call.at_ns, usize::MAX - 3, printable_text(&what));
        }
    }

    /// Offers the servers that have kept exiting from the end of the faults until the failure, and returns them.
    fn offer_restarting_servers(&mut self, lines: &mut Lines<'_>) -> NodeSet {
        let calm_ns = calm_began_ns(self.outcome).unwrap_or(u64::MAX);
        let mut restarting = NodeSet::default();
        for node in self.servers().iter() {
            let exits = lines.indices(|it| it.node == node && it.is_exit && it.at_ns > calm_ns);
            let [.., previous, last] = exits[..] else { continue };
            if exits.len() < MIN_EXITS || lines.all[last].at_ns + SILENCE_NS < self.violation.at_ns
            {
                continue;
            }
            restarting.insert(node);
            let own = (previous..last)
                .filter(|it| lines.all[*it].node == node && lines.all[*it].is_printed);
            if let Some(reason) = own.max_by_key(|index| lines.all[*index].severity) {
                self.offer_line(reason, REQUIRED, lines);
            }
            let count = exits.len();
            self.offer_line(last, REQUIRED, lines).what +=
                &format!(", as it has done {count} times since the faults ended");
        }
        restarting
    }

    /// Offers the printed line for which a fault has waited.
    fn offer_trigger(&mut self, fault: usize, lines: &mut Lines<'_>) -> Option<()> {
        let (traced, rank) = self.offers[fault].fault.zip(self.offers[fault].rank)?;
        let part = traced.fault.when.as_ref()?.seam.strip_prefix(SeamTrigger::PRINT)?;
        let part = part.strip_prefix(':').unwrap_or(part);
        let index = *lines
            .indices(|it| it.at_ns == traced.at_ns && it.is_printed && it.text.contains(part))
            .first()?;
        self.offer_line(index, rank, lines).cause = Some(fault);
        for (_, earlier) in lines.offers.range(..=index) {
            self.offers[*earlier].place = 0;
        }
        Some(())
    }

    /// Offers the end of a pause shortly before the evidence, and the next line of that node. A node that resumes acts on
    /// outdated knowledge, so it may have caused the failure of other nodes.
    fn offer_resumption(&mut self, fault: usize, lines: &mut Lines<'_>) -> Option<()> {
        let pause = &self.offers[fault];
        pause.fault.filter(|traced| traced.fault.is(ChaosKind::Pause))?;
        let nodes = pause.nodes;
        let end_ns = pause.moment.until_ns?;
        let evidence_ns = self.times.iter().find(|it| (end_ns..end_ns + NEAR_NS).contains(it))?;
        let period = end_ns..=*evidence_ns;
        for offer in &mut self.offers {
            let is_end = offer.moment.kind == MomentKind::Repair && offer.moment.at_ns == end_ns;
            if is_end && offer.nodes == nodes {
                offer.raise_to(RELATED);
            }
        }
        let next = lines
            .indices(|it| nodes.contains(it.node) && it.is_printed && period.contains(&it.at_ns));
        self.offer_line(*next.first()?, RELATED, lines);
        Some(())
    }

    /// Offers what the involved servers and the last leader have found on their disks at their last start before the failure.
    fn offer_recoveries(&mut self, lines: &mut Lines<'_>) {
        let leaders = self.leaders_at(self.violation.at_ns).unwrap_or_default();
        for node in self.involved.union(leaders).iter().take(MAX_LINES_OF_NODE) {
            let stop =
                self.trace.faults.iter().find(|it| stops_processes(it) && it.nodes.contains(node));
            let Some(stop) = stop else { continue };
            let found =
                lines.indices(|it| it.node == node && it.at_ns > stop.at_ns && it.tells_recovery());
            if let Some(index) = found.last() {
                self.offer_line(*index, RELATED, lines);
            }
        }
    }

    /// Offers the nodes that have gone silent, and returns sentences about threads. Those that were idle before a hang are no news.
    fn offer_silences(
        &mut self,
        are_nodes_named: bool,
        waits: &[Wait],
        lines: &mut Lines<'_>,
    ) -> Vec<String> {
        let is_stall = self.outcome.observed == Observed::Stalled;
        let late_ns = self.violation.at_ns.saturating_sub(SILENCE_NS);
        let start_ns =
            if are_nodes_named { 0 } else { self.outcome.start_of_faults().as_nanos() + 1 };
        let period = match self.hang_ns {
            Some(hang_ns) => hang_ns.saturating_sub(NEAR_NS)..late_ns.min(hang_ns + 2 * SILENCE_NS),
            None => start_ns..late_ns,
        };
        let mut silent = Vec::new();
        for node in self.involved.iter() {
            let Some(tasks) = self.trace.waiting_tasks.get(&node.to_string()) else { continue };
            let Some(last) = lines.all.iter().rposition(|it| it.node == node && it.is_printed)
            else {
                continue;
            };
            let is_suspect = is_stall || !are_nodes_named || self.violation.nodes.contains(&node.0);
            if is_suspect && period.contains(&lines.all[last].at_ns) {
                let wait = self.narrator.stuck_thread(&node.to_string(), tasks, late_ns);
                silent.extend(wait.map(|wait| (last, node, wait)));
            }
        }
        silent.sort_unstable();
        let mut notes = Vec::new();
        for (last, node, wait) in silent.into_iter().take(MAX_WAITS - 1) {
            let at_ns = self.offer_line(last, RELATED, lines).at_ns;
            self.add(
                RELATED,
                at_ns,
                last + 1,
                format!("{} prints nothing from here on", self.host(node)),
            );
            notes.push(wait);
        }
        let is_news = |wait: &&Wait| {
            wait.idle_since_ns.is_none_or(|since_ns| since_ns > 0 && period.contains(&since_ns))
        };
        notes.extend(waits.iter().filter(is_news).map(|wait| wait.words.clone()));
        let mut kinds = BTreeSet::new();
        notes.retain(|note| kinds.insert(note.replace(char::is_numeric, "")));
        notes.iter().take(MAX_WAITS).map(|note| abridged(note, 4 * ROW_CHARS)).collect()
    }

    fn offer_further_lines(&mut self, faults: &[usize], lines: &mut Lines<'_>) {
        let mut periods =
            Vec::from_iter(faults.iter().map(|it| self.period_of(&self.offers[*it].moment)));
        for at_ns in self.times.iter().chain([&self.violation.at_ns]) {
            periods.push((at_ns.saturating_sub(NEAR_NS), *at_ns));
        }
        let harmful = self.trace.faults.iter().filter(|it| it.fault.command_name().is_none());
        let first_fault_ns = harmful.map(|fault| fault.at_ns).min().unwrap_or(0);
        let hang_ns = self.hang_ns;
        // A library of a client may be the code under test.
        let clients =
            self.kinds.iter().filter(|kind| kind.is_client).flat_map(|it| it.nodes.iter());
        let clients =
            clients.filter(|node| hang_ns.is_some() || self.violation.nodes.contains(&node.0));
        let nodes = self.involved.union(clients.collect());
        let mut counts = BTreeMap::<NodeId, usize>::new();
        let mut telling = most_telling(
            &lines.all,
            &Interest { nodes, first_fault_ns, hang_ns, periods: &periods },
        );
        let terms = self.story.lanes(self.outcome).into_iter().flat_map(|lane| &lane.terms);
        let term_times = BTreeSet::from_iter(terms.map(|term| term.from_ns));
        telling.retain(|(it, _)| {
            !lines.offers.contains_key(it) && !term_times.contains(&lines.all[*it].at_ns)
        });
        telling.retain(|(index, _)| {
            let count = counts.entry(lines.all[*index].node).or_default();
            *count += 1;
            *count <= MAX_LINES_OF_NODE
        });
        for (place, (index, like_count)) in telling.into_iter().take(MAX_FURTHER_LINES).enumerate()
        {
            let moment = self.offer_line(index, FURTHER + 2 * place, lines);
            if like_count > 2 {
                moment.what += &format!("  (one of {like_count} such lines)");
            }
        }
    }
}
