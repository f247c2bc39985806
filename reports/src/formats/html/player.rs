//! Shows a story that the reader can play: its time line, and a picture of the cluster beside the list of moments.
//!
//! The picture is drawn for one moment. Each item of the list carries the state of the cluster at its time, from which `player.js`
//! redraws the picture. The picture itself carries the states for the times between the moments, and each node those of its processes.

mod layout;

use super::table::with_code;
use super::timeline::Shown;
use crate::formatting::{abridged, format_count};
use crate::story::scene::{MAX_NODES, NodeStates};
use crate::story::{Moment, MomentKind, Story};
use interregnum_sim::outcome::Outcome;
use layout::Layout;
use maud::{Html, html};
use serde::Serialize;
use std::collections::{BTreeMap, BTreeSet};

/// The most roles that are named at one node.
const MAX_ROLES: usize = 2;
const MAX_ROLE_CHARS: usize = 24;
const MAX_UNTOLD_SCENES: usize = 100;

/// The picture at one moment.
#[derive(Serialize)]
struct Scene {
    nodes: Vec<NodeScene>,
    /// For each pair of nodes, the class of its line.
    links: Vec<&'static str>,
    /// The cut links in words.
    cut: String,
}

#[derive(Serialize)]
struct NodeScene {
    /// A sign if the failure is about this node, and has begun.
    mark: &'static str,
    condition: &'static str,
    roles: String,
    description: String,
}

/// Returns the pairs of indices of all nodes.
fn pairs(count: usize) -> impl Iterator<Item = (usize, usize)> {
    (0..count).flat_map(move |one| (one + 1..count).map(move |other| (one, other)))
}

impl Scene {
    fn at(at_ns: u64, story: &Story, outcome: &Outcome, nodes: &[&NodeStates]) -> Self {
        let mut scene = Self { nodes: Vec::new(), links: Vec::new(), cut: String::new() };
        for history in nodes {
            let roles = story.roles_at(outcome, history.node, at_ns);
            let named = roles.iter().take(MAX_ROLES).map(|role| abridged(role, MAX_ROLE_CHARS));
            let mut named = Vec::from_iter(named);
            if roles.len() > MAX_ROLES {
                named.push(format!("{} more", roles.len() - MAX_ROLES));
            }
            let has_failed =
                failure_moment(&story.moments).is_some_and(|it| story.moments[it].at_ns <= at_ns);
            let is_blamed = has_failed && story.blamed.contains(&history.node);
            scene.nodes.push(NodeScene {
                mark: if is_blamed { "✘ " } else { "" },
                condition: history.condition_at(at_ns).words(),
                roles: named.join(", "),
                description: history.description_at(at_ns).to_owned(),
            });
        }
        let cut_links = story.cut_links_at(at_ns);
        let mut words = Vec::new();
        for (one, other) in pairs(nodes.len()).map(|(one, other)| (nodes[one], nodes[other])) {
            let forth = cut_links.contains(&(one.node, other.node));
            let back = cut_links.contains(&(other.node, one.node));
            let (class, arrow) = match (forth, back) {
                (true, true) => ("link cut", "↔"),
                (true, false) => ("link cut one-way", "→"),
                (false, true) => ("link cut one-way", "←"),
                (false, false) => ("link", ""),
            };
            scene.links.push(class);
            if !arrow.is_empty() {
                words.push(format!("{}\u{a0}{arrow}\u{a0}{}", one.name, other.name));
            }
        }
        if let Some(sides) = describe_sides(nodes, cut_links) {
            scene.cut = format!("The sides of the partition: {sides}");
        } else if !words.is_empty() {
            scene.cut = format!("Cut links: {}", words.join(", "));
        }
        scene
    }
}

/// Lists the sides of a partition, if exactly the links between them are cut, in both directions.
fn describe_sides(nodes: &[&NodeStates], cut_links: &[(u8, u8)]) -> Option<String> {
    let is_cut = |from: &NodeStates, to: &NodeStates| cut_links.contains(&(from.node, to.node));
    let side_of = |node: &NodeStates| nodes.iter().position(|first| !is_cut(first, node));
    let mut sides = BTreeMap::<_, Vec<_>>::new();
    for from in nodes {
        if nodes.iter().any(|to| is_cut(from, to) != (side_of(from) != side_of(to))) {
            return None;
        }
        sides.entry(side_of(from)).or_default().push(from.name.as_str());
    }
    let sides = Vec::from_iter(sides.values().map(|names| names.join(", ")));
    (sides.len() > 1).then(|| sides.join(" | "))
}

/// Returns the last piece of evidence. A stall has none, and fails at the end of its story.
fn failure_moment(moments: &[Moment]) -> Option<usize> {
    moments.iter().rposition(|moment| moment.evidence.is_some()).or(moments.len().checked_sub(1))
}

/// Returns the moment at which the story opens: the failure, the beginning of the wait that breaks a limit, or the first fault.
fn decisive_moment(shown: &Shown<'_>) -> usize {
    let moments = &shown.story.moments;
    if shown.outcome.violation.is_some() {
        return failure_moment(moments).unwrap_or(0);
    }
    let is_near =
        |it: &Moment| shown.story.breach.as_ref().is_none_or(|wait| wait.is_near(it.at_ns));
    let fault = moments.iter().position(|it| it.kind == MomentKind::Fault && is_near(it));
    fault.or(moments.iter().position(is_near)).unwrap_or(0)
}

/// Returns the beginning of the run, and the first times at which the picture changes although the story tells nothing.
fn untold_changes(story: &Story, outcome: &Outcome) -> Vec<u64> {
    let mut times = BTreeSet::from([0]);
    times.extend(story.links.iter().map(|(at_ns, _)| *at_ns));
    times.extend(story.nodes.iter().flat_map(|it| &it.conditions).map(|(at_ns, _)| *at_ns));
    for term in story.lanes(outcome).into_iter().flat_map(|lane| &lane.terms) {
        times.insert(term.from_ns);
        times.extend(term.ended.as_ref().map(|(at_ns, _)| *at_ns));
    }
    for moment in &story.moments {
        times.remove(&moment.at_ns);
    }
    times.into_iter().take(MAX_UNTOLD_SCENES).collect()
}

pub(super) fn player(shown: &Shown<'_>) -> Html {
    let Shown { story, outcome, .. } = *shown;
    let nodes = story.shown_nodes(MAX_NODES);
    let current = decisive_moment(shown);
    let scene_at = |moment: &Moment| Scene::at(moment.at_ns, story, outcome, &nodes);
    let untold = untold_changes(story, outcome).into_iter();
    let untold =
        Vec::from_iter(untold.map(|at_ns| (at_ns, Scene::at(at_ns, story, outcome, &nodes))));
    html! {
        div.player {
            (shown.figure())
            @if let Some(moment) = story.moments.get(current) && !nodes.is_empty() {
                div.stage data-scenes=(serde_json::to_string(&untold).unwrap_or_default()) {
                    (cluster(&nodes, &scene_at(moment)))
                    p.now aria-live="polite" { b { (story.format_time(moment.at_ns)) } " " span { (with_code(&moment.text())) } }
                    @if story.hidden_nodes > 0 { p.soft { "The picture leaves out " (format_count(story.hidden_nodes, "node")) "." } }
                }
            }
            div {
                ol.story {
                    @for (index, moment) in story.moments.iter().enumerate() {
                        @let scene = serde_json::to_string(&scene_at(moment)).unwrap_or_default();
                        li.fault[moment.kind == MomentKind::Fault].evidence[moment.evidence.is_some()]
                            aria-current=[(index == current).then_some("step")] data-at=(moment.at_ns) data-scene=(scene) {
                            b.n { (story.format_time(moment.at_ns)) } " "
                            span { (words(moment)) }
                        }
                    }
                }
                @let omitted = if outcome.violation.is_some() { "other fault" } else { "moment" };
                @if story.left_out > 0 { p.soft { "This story leaves out " (format_count(story.left_out, omitted)) "." } }
                @for note in &story.notes { p.note.small { (with_code(note)) } }
            }
        }
    }
}

fn words(moment: &Moment) -> Html {
    html! {
        (with_code(&moment.text()))
        @if moment.is_needed { " " span.fact { "← needed" } }
        @if let Some(note) = &moment.evidence { " " span.fact { "✘ " (note) } }
        @if moment.has_bug { " " span.fact { "← the planted bug acts" } }
    }
}

fn cluster(nodes: &[&NodeStates], scene: &Scene) -> Html {
    let layout = Layout::of(nodes);
    html! {
        div.cluster.rows[layout.has_rows] style={ "height:" (layout.height_rem) "rem" } {
            @for (name, [left, top, width, height]) in &layout.boxes {
                div.group style={ "left:" (left) "%;top:" (top) "%;width:" (width) "%;height:" (height) "%" } { (name) }
            }
            svg aria-hidden="true" {
                @for ((one, other), class) in pairs(nodes.len()).zip(&scene.links) {
                    @let (x1, y1) = layout.places[one];
                    @let (x2, y2) = layout.places[other];
                    line class=(class) x1={ (x1) "%" } y1={ (y1) "%" } x2={ (x2) "%" } y2={ (y2) "%" } {}
                }
            }
            @for ((history, node), (x, y)) in nodes.iter().zip(&scene.nodes).zip(&layout.places) {
                @let states = serde_json::to_string(&history.states).unwrap_or_default();
                div.node.blamed[!node.mark.is_empty()] data-condition=(node.condition) data-states=(states) style={ "left:" (x) "%;top:" (y) "%" } {
                    span.mark { (node.mark) } b { (history.name) } " "
                    span.condition { (node.condition) }
                    span.roles { (node.roles) }
                    span.description { (node.description) }
                }
            }
        }
        p.cut { (scene.cut) }
    }
}
