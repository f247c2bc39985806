//! Decides when messages leave their nodes, if links have a limited bandwidth. It knows a message only by its key.
//!
//! The messages of one class to one node are a *flow*, and leave one after the other, as on a connection of their own. On
//! ordered links, all messages to one node are one flow. The flows of a sender share each limit fairly (max-min fairness).
//!
//! Small messages that fill less than one packet leave in their order, as from the buffer of a network card. Their time is
//! known at once, so they need no event of their own.

use super::queues::{QueueKind, QueueState, WaitTimes};
use crate::cluster::clock::TrueTime;
use crate::scenario::{Bytes, Network, Scenario};
use interregnum_core::{Fingerprint, NodeId, NodeSet, Span};
use std::collections::{BTreeMap, VecDeque};

const PACKET_BYTES: u64 = 1_500;

/// On a thin link, even one packet is a queue that users must see.
const MAX_BUFFERED_TIME: Span = Span::millis(1);

const NANOS_PER_SECOND: u128 = 1_000_000_000;

/// The size of a message on its link, and its fate if that link is busy.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct WireSize {
    /// The size, with all headers.
    pub bytes: u64,
    /// The case in which the message is lost.
    pub loss: QueueLoss,
}

/// The case in which a link does not take a message.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum QueueLoss {
    /// The amount `network.queue` already waits for the link.
    IfFull,
    /// Its sender has a window, and blocks instead.
    Never,
    /// Like `Never`, for a message that its sender may repeat.
    Original(Fingerprint),
    /// The original of this message, or an earlier copy, still waits for the link.
    IfWaiting(Fingerprint),
}

/// A rate that some flows of each sender share.
pub(crate) struct LinkLimit {
    pub(crate) bits_per_second: u64,
    /// The receivers to which it applies, for each sender.
    pub(crate) receivers: Vec<NodeSet>,
    /// `None` means all.
    pub(crate) class: Option<String>,
    /// The index of the fault, or `None` for a limit of the scenario's network.
    pub(crate) fault: Option<u32>,
}

impl LinkLimit {
    fn applies(&self, from: NodeId, message: &Outgoing) -> bool {
        self.receivers[from.index()].contains(message.to)
            && self.class.as_ref().is_none_or(|class| class == message.class)
    }
}

#[derive(Clone, Copy, Debug)]
pub(super) struct Outgoing {
    pub(super) to: NodeId,
    pub(super) class: &'static str,
    pub(super) size: WireSize,
}

/// The messages of one class that were sent over links with a limit.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Traffic {
    pub(crate) class: &'static str,
    /// The size from `network.sizes`.
    listed_bytes: Option<u64>,
    pub(crate) count: u64,
    pub(crate) bytes: u64,
    pub(crate) lost_count: u64,
}

pub(super) enum Admission {
    LeavesAfter(Span),
    MustWait(Outgoing),
    Lost,
}

struct Waiting {
    key: u32,
    message: Outgoing,
    since: TrueTime,
}

struct Flow {
    /// The message that is being sent.
    first: Waiting,
    others: VecDeque<Waiting>,
    bytes_of_others: u64,
    /// The part of `first` that is left, in billionths of a bit.
    rest: u128,
    bits_per_second: u64,
}

#[derive(Default)]
struct Sender {
    flows: Vec<Flow>,
    /// The time up to which the bandwidth has been given out.
    used_until: TrueTime,
    /// The times for which the cluster has scheduled a look at this sender, the earliest last.
    looks: Vec<TrueTime>,
    times: WaitTimes,
}

pub(super) struct Uplinks {
    limits: Vec<LinkLimit>,
    senders: Vec<Sender>,
    queue_bytes: u64,
    is_ordered: bool,
    sizes: BTreeMap<String, Bytes>,
    pub(super) traffic: Vec<Traffic>,
    /// The picoseconds for a byte, if small messages need no flow. Then `network.bandwidth` is the only limit.
    buffered_byte_time: Option<u64>,
}

impl Uplinks {
    pub(super) fn new(scenario: &Scenario, is_ordered: bool) -> Self {
        let Scenario { network, cluster, .. } = scenario;
        let nodes = NodeSet::first(cluster.nodes);
        let mut uplinks = Self {
            limits: Vec::new(),
            senders: nodes.iter().map(|_| Sender::default()).collect(),
            queue_bytes: network.queue.unwrap_or(Network::DEFAULT_QUEUE).0,
            is_ordered,
            sizes: network.sizes.clone(),
            traffic: Vec::new(),
            buffered_byte_time: None,
        };
        let limit = |bits_per_second, receivers| LinkLimit {
            bits_per_second,
            receivers,
            class: None,
            fault: None,
        };
        let mut unlisted = vec![nodes; cluster.nodes.into()];
        uplinks.limits.extend(network.bandwidth.map(|it| limit(it.0, unlisted.clone())));
        for links in network.between() {
            let mut receivers = Vec::new();
            for (from, rest) in nodes.iter().zip(&mut unlisted) {
                let own = rest.iter().filter(|to| links.has_link(cluster, from.0, to.0)).collect();
                *rest = rest.difference(own);
                receivers.push(own);
            }
            uplinks.limits.extend(links.bandwidth.map(|it| limit(it.0, receivers)));
        }
        uplinks.change_limits(TrueTime::ZERO, |_| {});
        uplinks
    }

    /// Afterwards, the caller must ask for the [`Self::next_look`] of each sender.
    pub(super) fn change_limits(
        &mut self,
        now: TrueTime,
        change: impl FnOnce(&mut Vec<LinkLimit>),
    ) {
        change(&mut self.limits);
        let count = self.senders.len();
        self.buffered_byte_time = None;
        if let [limit] = &*self.limits
            && limit.fault.is_none()
            && limit.receivers.iter().all(|nodes| nodes.len() as usize == count)
            && !self.is_ordered
        {
            self.buffered_byte_time = Some(8_000_000_000_000 / limit.bits_per_second);
        }
        for from in NodeId::first(NodeSet::CAPACITY).take(count) {
            self.senders[from.index()].advance(now);
            self.share_limits(from);
        }
    }

    /// Counts a message, and decides its fate. `stated` is the size that its machine or its kernel knows.
    #[inline]
    pub(super) fn admit(
        &mut self,
        now: TrueTime,
        [from, to]: [NodeId; 2],
        class: &'static str,
        stated: Option<WireSize>,
    ) -> Admission {
        // Equal texts nearly always have one address, which is much quicker to compare.
        let index = self.traffic.iter().position(|it| std::ptr::eq(it.class, class));
        let index = index.unwrap_or_else(|| self.index_of_class(class));
        let traffic = &mut self.traffic[index];
        let mut size =
            stated.unwrap_or(WireSize { bytes: Network::DEFAULT_SIZE.0, loss: QueueLoss::IfFull });
        size.bytes = traffic.listed_bytes.unwrap_or(size.bytes);
        traffic.count += 1;
        traffic.bytes = traffic.bytes.saturating_add(size.bytes);
        let sender = &mut self.senders[from.index()];
        if let Some(byte_time) = self.buffered_byte_time
            && size.bytes <= PACKET_BYTES
            && sender.flows.is_empty()
        {
            let own_time = Span::nanos(size.bytes * byte_time / 1_000);
            let wait = sender.used_until.since(now) + own_time;
            if wait <= MAX_BUFFERED_TIME.min(Span::nanos(PACKET_BYTES * byte_time / 1_000)) {
                sender.used_until = now.after(wait);
                sender.times.add_busy(own_time);
                sender.times.add_wait(wait);
                return Admission::LeavesAfter(wait);
            }
        }
        let admission = self.admit_to_flow(from, Outgoing { to, class, size });
        self.traffic[index].lost_count += u64::from(matches!(admission, Admission::Lost));
        admission
    }

    #[cold]
    fn index_of_class(&mut self, class: &'static str) -> usize {
        self.traffic.iter().position(|it| it.class == class).unwrap_or_else(|| {
            let listed_bytes = self.sizes.get(class).map(|size| size.0);
            self.traffic.push(Traffic { class, listed_bytes, count: 0, bytes: 0, lost_count: 0 });
            self.traffic.len() - 1
        })
    }

    #[inline(never)]
    fn admit_to_flow(&self, from: NodeId, message: Outgoing) -> Admission {
        let Some(index) = self.flow_of(from, &message) else {
            let is_limited = self.limits.iter().any(|limit| limit.applies(from, &message));
            return match is_limited {
                true => Admission::MustWait(message),
                false => Admission::LeavesAfter(Span::ZERO),
            };
        };
        let flows = &self.senders[from.index()].flows;
        let is_lost = match message.size.loss {
            QueueLoss::IfFull => {
                let on_link = flows.iter().filter(|flow| flow.first.message.to == message.to);
                on_link.map(|flow| flow.bytes_of_others).fold(0, u64::saturating_add)
                    >= self.queue_bytes
            }
            QueueLoss::IfWaiting(id) => {
                let mut waiting = flows[index].others.iter().chain([&flows[index].first]);
                let copies = [QueueLoss::Original(id), QueueLoss::IfWaiting(id)];
                waiting.any(|it| copies.contains(&it.message.size.loss))
            }
            QueueLoss::Never | QueueLoss::Original(_) => false,
        };
        if is_lost { Admission::Lost } else { Admission::MustWait(message) }
    }

    fn flow_of(&self, from: NodeId, message: &Outgoing) -> Option<usize> {
        self.senders[from.index()].flows.iter().position(|flow| {
            let first = &flow.first.message;
            first.to == message.to && (self.is_ordered || first.class == message.class)
        })
    }

    /// Adds a message that must wait. Returns the faults that hold it up.
    pub(super) fn enqueue(
        &mut self,
        now: TrueTime,
        from: NodeId,
        message: Outgoing,
        key: u32,
    ) -> Vec<u32> {
        let waiting = Waiting { key, message, since: now };
        if let Some(index) = self.flow_of(from, &message) {
            let flow = &mut self.senders[from.index()].flows[index];
            flow.bytes_of_others = flow.bytes_of_others.saturating_add(message.size.bytes);
            flow.others.push_back(waiting);
        } else {
            let sender = &mut self.senders[from.index()];
            sender.advance(now);
            sender.flows.push(Flow::beginning_with(waiting));
            self.share_limits(from);
        }
        let limits = self.limits.iter().filter(|limit| limit.applies(from, &message));
        limits.filter_map(|limit| limit.fault).collect()
    }

    /// Handles a look that is due. Returns the keys of the messages that have left.
    pub(super) fn take_sent(&mut self, now: TrueTime, from: NodeId) -> Vec<u32> {
        let sender = &mut self.senders[from.index()];
        sender.looks.pop();
        sender.advance(now);
        let mut keys = Vec::new();
        sender.flows.retain_mut(|flow| {
            if flow.rest > 0 {
                return true;
            }
            keys.push(flow.first.key);
            sender.times.add_wait(now.since(flow.first.since));
            flow.begin_next()
        });
        self.share_limits(from);
        keys
    }

    /// Removes the messages whose keys pass the test, and returns these keys.
    pub(super) fn remove(
        &mut self,
        now: TrueTime,
        from: NodeId,
        is_removed: &dyn Fn(u32) -> bool,
    ) -> Vec<u32> {
        let sender = &mut self.senders[from.index()];
        sender.advance(now);
        let mut keys = Vec::new();
        sender.flows.retain_mut(|flow| {
            let is_first_removed = is_removed(flow.first.key);
            keys.extend(is_first_removed.then_some(flow.first.key));
            keys.extend(flow.others.iter().map(|it| it.key).filter(|key| is_removed(*key)));
            flow.others.retain(|waiting| !is_removed(waiting.key));
            let sizes = flow.others.iter().map(|waiting| waiting.message.size.bytes);
            flow.bytes_of_others = sizes.fold(0, u64::saturating_add);
            !is_first_removed || flow.begin_next()
        });
        self.share_limits(from);
        keys
    }

    /// Returns the time at which the caller must call [`Self::take_sent`], unless it will do so earlier anyway.
    pub(super) fn next_look(&mut self, from: NodeId) -> Option<TrueTime> {
        let sender = &mut self.senders[from.index()];
        let nanos_of = |flow: &Flow| flow.rest.div_ceil(flow.bits_per_second.into());
        let nanos = sender.flows.iter().map(nanos_of).min()?;
        let at = sender.used_until.after(Span::nanos(nanos.try_into().unwrap_or(u64::MAX)));
        if sender.looks.last().is_some_and(|next| *next <= at) {
            return None;
        }
        sender.looks.push(at);
        Some(at)
    }

    /// Gives each flow its rate. The limit that leaves the smallest share decides for its flows, and the others share the rest.
    fn share_limits(&mut self, from: NodeId) {
        const UNDECIDED: u64 = u64::MAX;
        let flows = &mut self.senders[from.index()].flows;
        for flow in flows.iter_mut() {
            flow.bits_per_second = UNDECIDED;
        }
        let share_under = |limit: &LinkLimit, flows: &[Flow]| {
            let mut rest = limit.bits_per_second;
            let mut count = 0;
            for flow in flows.iter().filter(|flow| limit.applies(from, &flow.first.message)) {
                match flow.bits_per_second {
                    UNDECIDED => count += 1,
                    rate => rest = rest.saturating_sub(rate),
                }
            }
            rest.checked_div(count)
        };
        loop {
            let shares = self.limits.iter().filter_map(|it| Some((share_under(it, flows)?, it)));
            let Some((share, limit)) = shares.min_by_key(|(share, _)| *share) else { return };
            for flow in flows.iter_mut().filter(|flow| flow.bits_per_second == UNDECIDED) {
                if limit.applies(from, &flow.first.message) {
                    flow.bits_per_second = share.max(1);
                }
            }
        }
    }

    pub(super) fn waiting_at(&self, from: NodeId) -> impl Iterator<Item = &Outgoing> {
        let flows = self.senders[from.index()].flows.iter();
        flows.flat_map(|flow| flow.others.iter().chain([&flow.first])).map(|it| &it.message)
    }

    pub(super) fn take_states(&mut self, now: TrueTime, states: &mut Vec<QueueState>) {
        for (node, sender) in NodeId::first(NodeSet::CAPACITY).zip(&mut self.senders) {
            sender.advance(now);
            let oldest = sender.flows.iter().map(|flow| flow.first.since).min();
            states.push(sender.times.take_state(node, QueueKind::Links, oldest, now));
        }
    }
}

impl Sender {
    /// Lets the flows send until now, at their present rates.
    fn advance(&mut self, now: TrueTime) {
        let time = now.since(self.used_until);
        self.used_until = self.used_until.max(now);
        for flow in &mut self.flows {
            let sent = u128::from(time.as_nanos()) * u128::from(flow.bits_per_second);
            flow.rest = flow.rest.saturating_sub(sent);
        }
        if !self.flows.is_empty() {
            self.times.add_busy(time);
        }
    }
}

impl Flow {
    fn beginning_with(first: Waiting) -> Self {
        let rest = Self::length_of(&first);
        Self { first, others: VecDeque::new(), bytes_of_others: 0, rest, bits_per_second: 1 }
    }

    fn length_of(waiting: &Waiting) -> u128 {
        u128::from(waiting.message.size.bytes) * 8 * NANOS_PER_SECOND
    }

    /// Replaces the first message. Returns false if there is no other.
    fn begin_next(&mut self) -> bool {
        let Some(next) = self.others.pop_front() else { return false };
        self.bytes_of_others = self.bytes_of_others.saturating_sub(next.message.size.bytes);
        self.rest = Self::length_of(&next);
        self.first = next;
        true
    }
}
