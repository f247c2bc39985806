//! The communication library of a node, which has the connections to the other nodes of an epoch.
//!
//! It offers the usual operations of such libraries, along the tree of the working nodes (`topology`):
//! - a message from one proxy to another,
//! - a **broadcast**: all ranks get a value of the first rank,
//! - an **all-reduce**: the contributions to a step are summed on their way up to the root, and the total comes down,
//! - a **barrier**: the root learns that each rank has saved a state. It costs no messages, because sums also name that state.
//!
//! The library keeps nothing when its process ends, and its connections are lost with it. It does not connect again by
//! itself: the other ranks may have received contributions that it no longer knows. So the service then launches a new
//! proxy and a new library for the next epoch.
//!
//! The library has no timers. In each beat of its proxy, it tells the neighbours that wait for it that it waits too. So only the node
//! or the link at the end of a wait is silent. That word has the class of the awaited message, and so shares its fate.

use super::id::Epoch;
use super::job::{JobState, Sum, Total};
use super::message::{LibraryNotice, Message, Notice, Release, StepTimes};
use super::rules::Rules;
use super::topology::TreePlace;
use super::training::Weights;
use super::{Config, Cx, LIBRARY, PROXY, Recovery, notify, send};
use crate::{Input, Layers, LocalTime, NodeId, NodeSet, Span};
use alloc::boxed::Box;
use core::fmt;
use litemap::LiteMap;

/// The time of a link is a child's wait less the part for which its parent has held the sum. Two clocks measure these, so that part
/// counts this many times. This hides no link that delays the job, because the parent gets its sum last.
const MAX_RATIO_OF_CLOCKS: u64 = 3;

/// The library of one node. It has no connections until its proxy asks for them.
#[derive(Debug, Default)]
pub(super) struct Library(Option<Connections>);

/// The connections to the other members of an epoch, and the operations under way.
#[derive(Debug)]
struct Connections {
    epoch: Epoch,
    place: TreePlace,
    /// The contributions of this node to the step under way.
    own: Option<Part>,
    release: Release,
    /// The latest sum of each child.
    sums: LiteMap<NodeId, Part>,
    /// The time at which the sum for the step under way first went to the parent.
    sent_at: Option<LocalTime>,
    /// It is kept because a child may have missed the total.
    completed: Option<CompletedStep>,
    /// The neighbours that have shown since the last beat that they do their part.
    heard: NodeSet,
    /// The weights of the first rank, once known.
    weights: Option<Weights>,
}

#[derive(Clone, Copy, Debug)]
struct Part {
    step: u64,
    sum: Sum,
    arrived_at: LocalTime,
}

#[derive(Clone, Copy, Debug)]
struct CompletedStep {
    step: u64,
    total: Total,
    at: LocalTime,
    saved: Option<JobState>,
    times: Option<StepTimes>,
}

/// Whether the proxy has asked for a step before.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Request {
    First,
    Repeated,
}

impl fmt::Display for Library {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match &self.0 {
            Some(connections) => write!(f, "{}: connected", connections.epoch),
            None => f.write_str("not connected"),
        }
    }
}

impl Library {
    pub(super) fn step<R: Rules>(
        &mut self,
        config: &Config<R>,
        input: Input<Recovery<R>>,
        cx: &mut Cx<'_, R>,
    ) {
        match (input, &mut self.0) {
            (Input::Notice { notice: Layers::Upper(Notice::Library(request)), .. }, _) => {
                self.on_request(config, request, cx);
            }
            (Input::Message { from, message: Layers::Upper(message) }, Some(connections)) => {
                connections.on_message(config, from.node, message, cx);
            }
            // Without connections, messages are lost.
            _ => {}
        }
    }

    fn on_request<R: Rules>(
        &mut self,
        config: &Config<R>,
        request: LibraryNotice,
        cx: &mut Cx<'_, R>,
    ) {
        let LibraryNotice::Connect { life, epoch, place, takes_part } = request else {
            if let Some(connections) = &mut self.0 {
                connections.on_request(config, request, cx);
            }
            return;
        };
        // A late request to a previous life must not connect this one.
        if life != Some(cx.life()) {
            if life.is_some() {
                cx.probe("recovery/stale-connect");
            }
            return answer(LibraryNotice::Hello(cx.life()), cx);
        }
        let connections = self.0.get_or_insert_with(|| Connections::new(epoch, place));
        let silent = if takes_part { connections.on_beat(config, cx) } else { NodeSet::EMPTY };
        answer(LibraryNotice::Connected { epoch, silent }, cx);
    }
}

fn answer<R: Rules>(notice: LibraryNotice, cx: &mut Cx<'_, R>) {
    notify(PROXY, Notice::Library(notice), cx);
}

impl Connections {
    const fn new(epoch: Epoch, place: TreePlace) -> Self {
        Self {
            epoch,
            place,
            own: None,
            release: Release::Hold,
            sums: LiteMap::new(),
            sent_at: None,
            completed: None,
            heard: NodeSet::EMPTY,
            weights: None,
        }
    }

    fn on_request<R: Rules>(
        &mut self,
        config: &Config<R>,
        request: LibraryNotice,
        cx: &mut Cx<'_, R>,
    ) {
        match request {
            LibraryNotice::Send { to, message } => send(to, LIBRARY, *message, cx),
            LibraryNotice::Broadcast { epoch, weights } if epoch == self.epoch => {
                self.broadcast(config, weights, cx);
            }
            LibraryNotice::Reduce { epoch, step, own, release } if epoch == self.epoch => {
                self.reduce(config, step, own, release, cx);
            }
            LibraryNotice::Reduce { .. } => cx.probe("recovery/stale-reduce"),
            _ => {}
        }
    }

    fn on_message<R: Rules>(
        &mut self,
        config: &Config<R>,
        from: NodeId,
        message: Message,
        cx: &mut Cx<'_, R>,
    ) {
        let current = self.epoch;
        let is_current = |sent_in| config.rules.is_current(current, sent_in);
        match message {
            Message::Contribute { epoch, .. } | Message::Total { epoch, .. }
                if !is_current(epoch) =>
            {
                cx.probe("recovery/stale-contribution");
            }
            Message::Contribute { sum: None, .. } | Message::Total { total: None, .. } => {
                self.heard.insert(from);
            }
            Message::Contribute { sum: Some((step, sum)), .. } => {
                self.on_sum(config, from, Part { step, sum, arrived_at: cx.now() }, cx);
            }
            Message::Total { total: Some((step, total)), held, .. } => {
                if let Some(sent_at) = self.sent_at
                    && self.own.is_some_and(|own| own.step == step)
                {
                    self.heard.insert(from);
                    let link = cx.now().since(sent_at) - held.times(MAX_RATIO_OF_CLOCKS);
                    self.complete_step(total, None, link, cx);
                }
            }
            Message::Broadcast { epoch, weights } if is_current(epoch) => {
                self.on_broadcast(from, weights, cx);
            }
            Message::Broadcast { .. } => cx.probe("recovery/stale-broadcast"),
            message => answer(LibraryNotice::Received { from, message: Box::new(message) }, cx),
        }
    }

    /// Repeats the sum, and tells the neighbours that this node waits. Returns the silent ones among the nodes that it waits for.
    fn on_beat<R: Rules>(&mut self, config: &Config<R>, cx: &mut Cx<'_, R>) -> NodeSet {
        let epoch = self.epoch;
        let mut awaited = self.place.children;
        for (child, _) in self.sums.iter().filter(|(_, part)| !self.is_completed(part.step)) {
            awaited.remove(*child);
            send(*child, LIBRARY, Message::Total { epoch, total: None, held: Span::ZERO }, cx);
        }
        if let Some(parent) = self.place.parent {
            let sum =
                self.sent_at.and_then(|_| self.gather(config)).map(|(it, _)| (it.step, it.sum));
            send(parent, LIBRARY, Message::Contribute { epoch, sum }, cx);
            if sum.is_some() {
                awaited.insert(parent);
            }
        }
        if self.own.is_none() {
            awaited.insert(config.me());
        }
        let heard = core::mem::take(&mut self.heard);
        awaited.difference(config.rules.excused_nodes(heard))
    }

    fn is_completed(&self, step: u64) -> bool {
        self.completed.is_some_and(|completed| step <= completed.step)
    }

    /// Begins a broadcast at the first rank, which has the weights, or asks the parent for them.
    fn broadcast<R: Rules>(
        &mut self,
        config: &Config<R>,
        weights: Option<Weights>,
        cx: &mut Cx<'_, R>,
    ) {
        let epoch = self.epoch;
        match (self.weights, weights, self.place.parent) {
            (Some(_), ..) => answer(LibraryNotice::Broadcast { epoch, weights: self.weights }, cx),
            (None, Some(weights), _) => self.spread(weights, cx),
            _ if !config.rules.awaits_broadcast() => self.spread(Weights::default(), cx),
            (None, None, Some(parent)) => {
                send(parent, LIBRARY, Message::Broadcast { epoch, weights: None }, cx);
            }
            (None, None, None) => {}
        }
    }

    /// Gives the weights to the children and to the proxy.
    fn spread<R: Rules>(&mut self, weights: Weights, cx: &mut Cx<'_, R>) {
        let epoch = self.epoch;
        let weights = Some(weights);
        self.weights = weights;
        for child in self.place.children.iter() {
            send(child, LIBRARY, Message::Broadcast { epoch, weights }, cx);
        }
        answer(LibraryNotice::Broadcast { epoch, weights }, cx);
    }

    fn on_broadcast<R: Rules>(
        &mut self,
        from: NodeId,
        weights: Option<Weights>,
        cx: &mut Cx<'_, R>,
    ) {
        match (weights, self.weights) {
            (Some(weights), None) => self.spread(weights, cx),
            (None, weights @ Some(_)) => {
                send(from, LIBRARY, Message::Broadcast { epoch: self.epoch, weights }, cx);
            }
            _ => {}
        }
    }

    /// Takes the contributions of this node. The proxy repeats them until it has the total.
    fn reduce<R: Rules>(
        &mut self,
        config: &Config<R>,
        step: u64,
        sum: Sum,
        release: Release,
        cx: &mut Cx<'_, R>,
    ) {
        if self.is_completed(step) {
            return self.report_total(cx);
        }
        let request = if self.own.is_some() { Request::Repeated } else { Request::First };
        self.own.get_or_insert(Part { step, sum, arrived_at: cx.now() });
        self.release = release;
        self.pass_on(config, request, cx);
    }

    /// Handles the sum of a child. If its step is complete, the child has missed the total.
    fn on_sum<R: Rules>(
        &mut self,
        config: &Config<R>,
        from: NodeId,
        part: Part,
        cx: &mut Cx<'_, R>,
    ) {
        if self.is_completed(part.step) {
            if config.rules.keeps_total() {
                self.send_total(from, cx);
            }
            return;
        }
        self.heard.insert(from);
        let is_new = self.sums.get(&from).is_none_or(|known| known.step < part.step);
        if is_new && self.place.children.contains(from) {
            self.sums.insert(from, part);
            self.pass_on(config, Request::First, cx);
        }
    }

    /// Returns the sum of this node and of the children that have contributed to its step, and the number of the other children.
    fn gather<R: Rules>(&self, config: &Config<R>) -> Option<(Part, u32)> {
        let mut all = self.own?;
        let mut missing_count = self.place.children.len();
        for part in self.sums.values().filter(|it| config.rules.is_of_step(it.step, all.step)) {
            let saved = config.rules.saved_by_both(all.sum.saved, part.sum.saved);
            all.sum = Sum { saved, ..all.sum.plus(part.sum) };
            missing_count -= 1;
        }
        Some((all, missing_count))
    }

    /// Sends a complete sum to the parent. At the root, it completes the step, unless the proxy holds the total back.
    fn pass_on<R: Rules>(&mut self, config: &Config<R>, request: Request, cx: &mut Cx<'_, R>) {
        let epoch = self.epoch;
        let Some((Part { step, sum, .. }, missing_count)) = self.gather(config) else { return };
        if let Some(parent) = self.place.parent {
            if missing_count == 0 && self.sent_at.is_none() {
                self.sent_at = Some(cx.now());
                send(parent, LIBRARY, Message::Contribute { epoch, sum: Some((step, sum)) }, cx);
            }
            return;
        }
        let is_whole = sum.has_each_rank_once(config.settings().ranks);
        if self.release == Release::Hold {
            if is_whole {
                answer(LibraryNotice::Gathered { epoch, step, saved: sum.saved }, cx);
            }
        } else if config.rules.is_reduced(is_whole, request == Request::Repeated) {
            let is_last = self.release == Release::Last;
            let total = Total { is_last, ..Total::of(epoch, step, sum) };
            self.complete_step(total, sum.saved, Span::ZERO, cx);
        }
    }

    /// Gives the total of the step under way to the children and to the proxy.
    fn complete_step<R: Rules>(
        &mut self,
        total: Total,
        saved: Option<JobState>,
        link: Span,
        cx: &mut Cx<'_, R>,
    ) {
        let Some(Part { step, arrived_at, .. }) = self.own.take() else { return };
        let times = self.completed.map(|last| StepTimes { own: arrived_at.since(last.at), link });
        self.completed = Some(CompletedStep { step, total, at: cx.now(), saved, times });
        self.sent_at = None;
        for child in self.place.children.iter() {
            self.send_total(child, cx);
        }
        self.report_total(cx);
    }

    fn send_total<R: Rules>(&self, child: NodeId, cx: &mut Cx<'_, R>) {
        let Some(CompletedStep { step, total, at, .. }) = self.completed else { return };
        let held = self.sums.get(&child).map_or(Span::ZERO, |part| at.since(part.arrived_at));
        let total = Some((step, total));
        send(child, LIBRARY, Message::Total { epoch: self.epoch, total, held }, cx);
    }

    /// Tells the proxy the total of the last completed step.
    fn report_total<R: Rules>(&self, cx: &mut Cx<'_, R>) {
        if let Some(CompletedStep { step, total, saved, times, .. }) = self.completed {
            answer(LibraryNotice::Reduced { epoch: self.epoch, step, total, saved, times }, cx);
        }
    }
}
