//! Helpers for writing episodes: random nodes, random times, and faults that wait for a seam.

use crate::cluster::rng::SeededRng;
use crate::plan::FaultList;
use crate::plan::cluster_info::ClusterInfo;
use crate::scenario::{
    AffectedLinks, ChaosKind, Delay, Duration, Fault, FaultKind, HeldMessages, LinkKind,
    MessageFilter, Partition, Ratio, SeamSide, SeamTrigger, Target, WRITE_SEAM,
};
use interregnum_core::Span;

/// `docs/workloads.md` recommends this timeout for client programs.
const USUAL_CLIENT_TIMEOUT: Span = Span::secs(1);

/// A side of a seam.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(in crate::plan) struct AtSeam<'s> {
    pub(in crate::plan) side: SeamSide,
    pub(in crate::plan) seam: &'s str,
}

impl<'s> AtSeam<'s> {
    pub(in crate::plan) const fn before(seam: &'s str) -> Self {
        Self { side: SeamSide::Before, seam }
    }

    pub(in crate::plan) const fn after(seam: &'s str) -> Self {
        Self { side: SeamSide::After, seam }
    }
}

/// The faults of the episodes so far.
pub(in crate::plan) struct Script<'s> {
    pub(in crate::plan) cluster: &'s ClusterInfo<'s>,
    pub(in crate::plan) rng: SeededRng,
    /// The upper limit of [`Self::long`].
    pub(in crate::plan) longest: Span,
    /// The time at which the next fault begins.
    pub(in crate::plan) now: Span,
    pub(in crate::plan) faults: FaultList,
}

impl Script<'_> {
    pub(in crate::plan) fn percent(&mut self, percent: u32) -> bool {
        self.up_to(100) <= percent
    }

    /// Like [`Self::percent`], but takes no random number for 100 %.
    pub(in crate::plan) fn occurs(&mut self, percent: u32) -> bool {
        percent == 100 || self.percent(percent)
    }

    /// Returns a random number from 1 to `max`.
    pub(in crate::plan) fn up_to(&mut self, max: u32) -> u32 {
        u32::try_from(1 + self.rng.word() % u64::from(max.max(1))).unwrap_or(1)
    }

    pub(in crate::plan) fn one_of<T: Copy, const N: usize>(&mut self, items: [T; N]) -> T {
        items[self.rng.index(N).unwrap_or(0)]
    }

    /// Returns an item with a probability that follows its weight. `None` means that all weights are 0.
    pub(in crate::plan) fn weighted<T: Copy>(&mut self, items: &[(T, u32)]) -> Option<T> {
        let mut point = self.up_to(items.iter().map(|(_, weight)| weight).sum());
        for &(item, weight) in items {
            if point <= weight {
                return Some(item);
            }
            point -= weight;
        }
        None
    }

    /// Returns a time so short that the other nodes hardly notice a stop: about 1 to 15 ms with the default delays.
    pub(in crate::plan) fn brief(&mut self) -> Span {
        let tenth = self.cluster.round_trip.mul_div_floor(1, 10);
        self.rng.log_uniform(tenth, tenth.times(16))
    }

    /// Returns the time of a few operations.
    pub(in crate::plan) fn short(&mut self) -> Span {
        let round_trip = self.cluster.round_trip;
        self.rng.log_uniform(round_trip, round_trip.times(8).max(self.longest.mul_div_floor(1, 4)))
    }

    /// Returns a time that may be enough for a timeout and an election.
    pub(in crate::plan) fn long(&mut self) -> Span {
        self.rng.log_uniform(self.longest.mul_div_floor(1, 8), self.longest)
    }

    /// Returns a time that is mostly enough for a failover. Without a measured failover, it is a long time.
    pub(in crate::plan) fn election(&mut self) -> Span {
        match self.cluster.survey.failover_time {
            Some(time) => self.rng.between(time.mul_div_floor(9, 8), time.mul_div_floor(5, 2)),
            None => self.long(),
        }
    }

    /// Returns a time after which a new leader has mostly served some requests, if the old one has fallen silent. Even after a fast
    /// election, the clients first wait for their own timeout.
    pub(in crate::plan) fn return_of_clients(&mut self) -> Span {
        let after_timeout = self.rng.between(Span::millis(100), Span::millis(600));
        self.election().max(USUAL_CLIENT_TIMEOUT + after_timeout)
    }

    pub(in crate::plan) fn any_time(&mut self) -> Span {
        self.rng.log_uniform(self.cluster.round_trip, self.longest)
    }

    pub(in crate::plan) fn wait(&mut self, time: Span) {
        self.now = self.now + time;
    }

    /// Waits for a random part of `time`, and returns the rest.
    pub(in crate::plan) fn wait_within(&mut self, time: Span) -> Span {
        let rest = self.rng.between(Span::micros(1), time);
        self.wait(time - rest);
        rest
    }

    pub(in crate::plan) fn node(&mut self) -> u8 {
        if let Some(node) = self.cluster.preferred_node(&mut self.rng) {
            return node;
        }
        u8::try_from(self.up_to(self.cluster.member_count.into()) - 1).unwrap_or(0)
    }

    /// Returns another random node, unless there is only one.
    pub(in crate::plan) fn node_other_than(&mut self, node: u8) -> u8 {
        let count = u32::from(self.cluster.member_count).max(1);
        let other = (u32::from(node) + self.up_to(count - 1)) % count;
        u8::try_from(other).unwrap_or(node)
    }

    /// Returns the holder of a random role, or `node` if the system has no roles.
    pub(in crate::plan) fn leader_or(&mut self, node: u8) -> Target {
        match self.rng.choose(&self.cluster.roles) {
            Some(role) => holder_of(role),
            None => node.into(),
        }
    }

    pub(in crate::plan) fn others(&self, node: u8) -> Target {
        Target::Nodes((0..self.cluster.member_count).filter(|own| *own != node).collect())
    }

    pub(in crate::plan) fn programs(&self) -> Target {
        self.cluster.servers.into()
    }

    /// Returns a node with a real program. There must be one.
    pub(in crate::plan) fn program_node(&mut self) -> u8 {
        let nodes = Vec::from_iter(self.cluster.servers.iter());
        self.rng.choose(&nodes).map_or(0, |node| node.0)
    }

    /// Returns this moment of a sync, or the moment after a write if the disks are shared. Their syncs are no seam.
    pub(in crate::plan) const fn at_disk(&self, moment: AtSeam<'static>) -> AtSeam<'static> {
        if self.cluster.has_shared_disks { AtSeam::after(WRITE_SEAM) } else { moment }
    }

    /// Returns two random halves of the other nodes of each kind. With an odd number, each forms a majority with `node`.
    pub(in crate::plan) fn halves(&mut self, node: u8) -> [Target; 2] {
        let mut halves = [Vec::new(), Vec::new()];
        for kind in &self.cluster.node_kinds {
            let mut nodes = Vec::from_iter(kind.iter().map(|own| own.0).filter(|own| *own != node));
            self.rng.shuffle(&mut nodes);
            let first_count = (nodes.len() + usize::from(self.percent(50))) / 2;
            halves[0].extend(nodes.split_off(first_count));
            halves[1].extend(nodes);
        }
        halves.map(|mut half| {
            half.sort_unstable();
            Target::Nodes(half)
        })
    }

    /// Adds a fault that begins now, unless its kind is not allowed or the cluster is too small for its targets.
    pub(in crate::plan) fn add(&mut self, fault: Fault, length: Span) {
        let is_empty = |target: &Target| matches!(target, Target::Nodes(nodes) if nodes.is_empty());
        let lacks_nodes = fault.targets().into_iter().chain(fault.reached_by()).any(is_empty);
        let is_possible = self.cluster.allows_fault(&fault) && !lacks_nodes;
        if is_possible && self.now < self.cluster.chaos_length {
            self.faults.push(Box::new(fault.at(self.now).lasting(length)));
        }
    }

    /// Adds a fault that is over in a moment, and returns its length.
    pub(in crate::plan) fn add_brief(&mut self, fault: Fault) -> Span {
        let length = self.brief();
        self.add(fault, length);
        length
    }

    /// Returns a power failure, which may tear a write. If neither is allowed, returns a crash.
    pub(in crate::plan) fn power_loss(&mut self, target: Target) -> Fault {
        if self.percent(25) && self.cluster.allows(ChaosKind::TornWrite) {
            Fault::torn_write(target)
        } else if self.cluster.allows(ChaosKind::PowerLoss) {
            Fault::power_loss(target)
        } else {
            Fault::crash(target)
        }
    }

    /// Returns a crash or a power failure.
    pub(in crate::plan) fn stop(&mut self, target: Target) -> Fault {
        if self.percent(50) { Fault::crash(target) } else { self.power_loss(target) }
    }

    /// In half of the cases, lets a fault that stops or pauses processes begin after 0 to 3 effects of a step.
    pub(in crate::plan) fn within_step(&mut self, mut fault: Fault) -> Fault {
        let count = self.percent(50).then(|| self.up_to(4) - 1);
        match &mut fault.kind {
            FaultKind::Crash(crash) => crash.after_effects = count,
            FaultKind::Pause(pause) => pause.after_effects = count,
            FaultKind::PowerLoss(loss) => loss.after_effects = count,
            FaultKind::TornWrite(torn) => torn.after_effects = count,
            _ => {}
        }
        fault
    }

    /// Returns a fault that holds a part of the messages for at least `min`, and on average for `spread` more.
    pub(in crate::plan) fn hold(&mut self, target: Target, min: Span, spread: Span) -> Fault {
        let ratio = Ratio::ppm(250_000 * self.up_to(4));
        let extra = random_delay(min, spread);
        FaultKind::Hold(HeldMessages { ratio, extra, target: Some(target), only: None }).into()
    }

    /// Returns the moment after a message or a reply.
    pub(in crate::plan) fn output(&mut self) -> AtSeam<'static> {
        let is_reply = self.cluster.has_calls && self.percent(50);
        AtSeam::after(if is_reply { SeamTrigger::REPLY } else { SeamTrigger::SEND })
    }

    /// Adds a fault that delivers the replies to `node` when it asks alike again: copies, or those of some peers themselves.
    pub(in crate::plan) fn add_old_replies(&mut self, node: u8, length: Span) {
        if !self.cluster.has_old_replies {
            return;
        }
        let [half, _] = self.halves(node);
        let fault = if self.cluster.allows(ChaosKind::OldReplies) && self.percent(85) {
            Fault::special(ChaosKind::OldReplies, node.into(), self.one_of([50, 100, 100]))
        } else {
            let links = AffectedLinks { target: Some(node.into()), peer: Some(half) };
            FaultKind::WithheldReplies(links).into()
        };
        self.add(fault, length);
    }

    /// Returns a random client, if there is one.
    pub(in crate::plan) fn client(&mut self) -> Option<Target> {
        let number = self.up_to(self.cluster.client_count) - 1;
        (self.cluster.client_count > 0).then(|| Target::client(number))
    }
}

/// Returns the target for any node that has this role when the fault begins.
pub(in crate::plan) fn holder_of(role: &str) -> Target {
    Target::Any { word: role.to_owned(), other_than: None }
}

pub(in crate::plan) fn random_delay(min: Span, spread: Span) -> Delay {
    Delay { min: Duration(min), mean: Duration(min + spread), max: None }
}

/// Lets a fault wait for a seam.
pub(in crate::plan) fn when(
    fault: Fault,
    AtSeam { side, seam }: AtSeam<'_>,
    nth: u32,
    within: Span,
) -> Fault {
    let within = Some(Duration(within));
    let when = SeamTrigger { seam: seam.to_owned(), side, nth, within, reached_by: None };
    Fault { when: Some(when), ..fault }
}

/// Lets a fault wait until `node` reaches a seam, and then hit its own targets.
pub(in crate::plan) fn when_at(
    node: u8,
    fault: Fault,
    moment: AtSeam<'_>,
    nth: u32,
    within: Span,
) -> Fault {
    reached_by(when(fault, moment, nth, within), node.into())
}

/// Lets a fault that waits for a seam watch these processes, and then hit its own targets.
pub(in crate::plan) fn reached_by(mut fault: Fault, processes: Target) -> Fault {
    if let Some(when) = &mut fault.when {
        when.reached_by = Some(processes);
    }
    fault
}

/// Limits a fault of messages to one kind of links, or to those with some peers.
pub(in crate::plan) fn only(
    mut fault: Fault,
    links: Option<LinkKind>,
    peer: Option<Target>,
) -> Fault {
    if let Some(filter) = fault.kind.message_filter_mut() {
        *filter = Some(MessageFilter { peer, class: None, links });
    }
    fault
}

/// Cuts the links in one direction.
pub(in crate::plan) fn one_way(from: Target, to: Target) -> Fault {
    let partition = Partition { from: Some(from), to: Some(to), ..Partition::default() };
    FaultKind::Partition(partition).into()
}
