//! Applies faults to messages on links that are not cut.

use crate::cluster::clock::TrueTime;
use crate::cluster::event::DropCause;
use crate::cluster::rng::{DelayDistribution, SeededRng, is_within};
use crate::cluster::{Cluster, Endpoint, LinkEnds, Miss, Payload, SendOutcome};
use crate::scenario::{LinkKind, Ratio};
use interregnum_core::{Machine, NodeId, NodeSet, Span};

/// A current fault of some links.
#[derive(Debug)]
pub(crate) struct LinkFault {
    pub(crate) fault_index: u32,
    pub(crate) filter: ResolvedFilter,
    pub(crate) effect: LinkEffect,
    pub(crate) rng: SeededRng,
}

/// Selects the messages that a fault affects. A message must match all fields.
#[derive(Clone, Debug, Default)]
pub(crate) struct ResolvedFilter {
    /// The senders or receivers of the message.
    pub(crate) ends: LinkEnds,
    /// The other end of the link. `None` means all.
    pub(crate) peers: Option<LinkEnds>,
    /// Neither end may be one of these.
    pub(crate) spared: NodeSet,
    /// True if only messages from `ends` to `peers` match.
    pub(crate) is_one_way: bool,
    /// `None` means all.
    pub(crate) message_class: Option<String>,
    /// `None` means all, except for links between the processes of one node.
    pub(crate) link_kind: Option<LinkKind>,
}

/// The effect of a fault on a message.
#[derive(Clone, Copy, Debug)]
pub(crate) enum LinkEffect {
    /// This share of messages is lost. A machine that asks for a fault of the filter's class gets one as often.
    Loss(Ratio),
    /// This share of messages arrives twice.
    Duplication(Ratio),
    /// Every message takes longer.
    Delay(DelayDistribution),
    /// This share of messages takes longer, so that later ones overtake them.
    Hold(Ratio, DelayDistribution),
    /// Messages are held back until this time.
    Clog(TrueTime),
    /// The node is slow: everything takes this many times as long until the given time. Work that is left then
    /// continues at normal speed.
    Slow(u16, TrueTime),
}

impl ResolvedFilter {
    /// Returns true if the fault concerns the link between these nodes, in either direction.
    pub(crate) fn has_link(&self, one: NodeId, other: NodeId) -> bool {
        !self.spared.contains(one) && !self.spared.contains(other) && self.joins(one, other)
    }

    /// Like [`Self::has_link`], but spared nodes count too.
    fn joins(&self, one: NodeId, other: NodeId) -> bool {
        let leads = |from, to| {
            self.ends.nodes.contains(from)
                && self.peers.as_ref().is_none_or(|peers| peers.nodes.contains(to))
        };
        leads(one, other) || leads(other, one)
    }

    /// Returns true if the fault affects this message, call, answer or notice.
    pub(super) fn matches<M: Machine>(
        &self,
        cluster: &Cluster<M>,
        from: Endpoint,
        to: Endpoint,
        payload: Payload<'_, M>,
    ) -> bool {
        let is_in = |end: Endpoint, ends: &LinkEnds| match end.node {
            Some(node) => ends.nodes.contains(node),
            None => ends.clients.iter().any(|client| cluster.client_endpoint(*client) == end),
        };
        let leads = |from, to| {
            is_in(from, &self.ends) && self.peers.as_ref().is_none_or(|peers| is_in(to, peers))
        };
        let ends_match = leads(from, to) || !self.is_one_way && leads(to, from);
        let link_kind = match payload {
            Payload::Message(_) => LinkKind::Nodes,
            Payload::Call | Payload::Reply => LinkKind::Clients,
            Payload::Disk => LinkKind::Disks,
            Payload::Notice => LinkKind::Parts,
        };
        // Unless the scenario names this kind of link, faults of the network do not affect notices within a node.
        ends_match
            && ![from.node, to.node].into_iter().flatten().any(|node| self.spared.contains(node))
            && self.link_kind.map_or(link_kind != LinkKind::Parts, |only| only == link_kind)
            && self.message_class.as_ref().is_none_or(
                |only| matches!(payload, Payload::Message(message) if (cluster.class_of)(message) == only),
            )
    }
}

impl LinkFault {
    /// Applies the fault to one message. Returns the reason if this had no effect.
    ///
    /// Several faults can affect one message. Each of them changes `outcome`, which earlier ones may have changed
    /// before. `normal_delay` is the delay without any fault. `slow_end_delay` is the delay that slow nodes have added
    /// so far: if both ends are slow, only the slower one counts. `copy_delay` is the distribution of the delay between
    /// a message and its duplicate, or `None` if the message cannot be duplicated.
    pub(super) fn apply(
        &mut self,
        outcome: &mut SendOutcome,
        normal_delay: Span,
        slow_end_delay: &mut Span,
        now: TrueTime,
        copy_delay: Option<&DelayDistribution>,
    ) -> Option<Miss> {
        // Each fault uses one random number per message, even if the message is already lost. If the fault affects only
        // a share of the messages, the high half decides about this one, and the low half gives its delay.
        let random_bits = self.rng.word();
        let SendOutcome::Arrives { after, duplicate_after } = outcome else {
            return Some(Miss::Preceded);
        };
        let before = (*after, *duplicate_after);
        // A delay applies to both copies of a message.
        let mut extra_delay = Span::ZERO;
        match self.effect {
            LinkEffect::Duplication(_) if copy_delay.is_none() => return Some(Miss::NotAMessage),
            LinkEffect::Duplication(_) if duplicate_after.is_some() => return Some(Miss::Preceded),
            LinkEffect::Loss(ratio)
            | LinkEffect::Duplication(ratio)
            | LinkEffect::Hold(ratio, _)
                if !is_within(random_bits >> 32, ratio) =>
            {
                return Some(Miss::Ratio);
            }
            LinkEffect::Loss(_) => {
                *outcome = SendOutcome::Lost(DropCause::Fault);
                return None;
            }
            LinkEffect::Duplication(_) => {
                *duplicate_after = copy_delay.map(|delay| *after + delay.sample(random_bits << 32));
            }
            LinkEffect::Delay(distribution) => extra_delay = distribution.sample(random_bits),
            LinkEffect::Hold(_, distribution) => {
                extra_delay = distribution.sample(random_bits << 32)
            }
            LinkEffect::Clog(until) => {
                let time_until_open = until.since(now);
                *after = time_until_open.max(*after);
                *duplicate_after = duplicate_after.map(|after| time_until_open.max(after));
            }
            LinkEffect::Slow(times, until) => {
                // A subtraction of spans gives zero if the result would be negative.
                let own_delay = slowed_down(normal_delay, times, until.since(now)) - normal_delay;
                extra_delay = own_delay - *slow_end_delay;
                *slow_end_delay = own_delay.max(*slow_end_delay);
            }
        }
        *after = *after + extra_delay;
        *duplicate_after = duplicate_after.map(|after| after + extra_delay);
        ((*after, *duplicate_after) == before).then_some(Miss::NoChange)
    }

    /// Decides a machine's question for a fault of its own.
    pub(super) fn hits(&mut self, class: &str, ends: [NodeId; 2]) -> bool {
        self.ratio_of_class(class, ends).is_some_and(|ratio| self.rng.chance(ratio))
    }

    /// Returns the answer that `hits` would give now.
    pub(super) fn would_hit(&self, class: &str, ends: [NodeId; 2]) -> bool {
        self.ratio_of_class(class, ends).is_some_and(|ratio| self.rng.clone().chance(ratio))
    }

    /// Returns the ratio if this is a `loss` of this class, on the link between these nodes.
    fn ratio_of_class(&self, class: &str, [one, other]: [NodeId; 2]) -> Option<Ratio> {
        let LinkEffect::Loss(ratio) = self.effect else { return None };
        let has_class = self.filter.message_class.as_deref() == Some(class);
        (has_class && self.filter.joins(one, other)).then_some(ratio)
    }

    /// Returns the time that a disk operation or a computation of this node takes under the fault.
    pub(super) fn work_time(&self, node: NodeId, normal_time: Span, now: TrueTime) -> Span {
        match self.effect {
            LinkEffect::Slow(times, until) if self.filter.ends.nodes.contains(node) => {
                slowed_down(normal_time, times, until.since(now))
            }
            _ => normal_time,
        }
    }
}

/// Returns the time that an operation takes if everything takes `factor` times as long, but only for the time
/// `slow_time_left`. At worst, the operation makes no progress until then.
fn slowed_down(normal_time: Span, factor: u16, slow_time_left: Span) -> Span {
    normal_time.times(u64::from(factor)).min(slow_time_left + normal_time)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::cluster::rng::RandomSource;
    use crate::scenario::{Delay, Duration};

    fn distribution(millis: u64) -> DelayDistribution {
        let span = Duration(Span::millis(millis));
        DelayDistribution::new(&Delay { min: span, mean: span, max: Some(span) })
    }

    /// Returns the arrival times of both copies of a message whose normal delay is 1 ms, after these effects.
    fn arrivals(link_effects: &[LinkEffect]) -> (Span, Option<Span>) {
        let mut outcome = SendOutcome::Arrives { after: Span::millis(1), duplicate_after: None };
        let mut slow_end_delay = Span::ZERO;
        for effect in link_effects {
            let filter = ResolvedFilter::default();
            let rng = SeededRng::new(1, RandomSource::Plan);
            let mut link_fault = LinkFault { fault_index: 0, filter, effect: *effect, rng };

            link_fault.apply(
                &mut outcome,
                Span::millis(1),
                &mut slow_end_delay,
                TrueTime::ZERO,
                Some(&distribution(2)),
            );
        }
        let SendOutcome::Arrives { after, duplicate_after } = outcome else {
            panic!("nothing is lost")
        };
        (after, duplicate_after)
    }

    #[test]
    fn a_slow_end_adds_to_a_delay_in_any_order_and_the_slower_of_two_counts() {
        let later = TrueTime::ZERO.after(Span::secs(9));
        let [delay, slow, slower] = [
            LinkEffect::Delay(distribution(30)),
            LinkEffect::Slow(3, later),
            LinkEffect::Slow(5, later),
        ];
        for link_effects in [[delay, slow, slower], [slower, slow, delay], [slow, delay, slower]] {
            assert_eq!(
                arrivals(&link_effects),
                (Span::millis(1 + 30 + 4), None),
                "{link_effects:?}"
            );
        }
    }

    #[test]
    fn a_delay_applies_to_both_copies_of_a_message() {
        let twice = LinkEffect::Duplication(Ratio::ONE);
        let later = TrueTime::ZERO.after(Span::secs(9));
        for (effect, extra_delay) in [
            (LinkEffect::Delay(distribution(100)), 100),
            (LinkEffect::Hold(Ratio::ONE, distribution(100)), 100),
            (LinkEffect::Slow(101, later), 100),
        ] {
            let expected = (Span::millis(1 + extra_delay), Some(Span::millis(3 + extra_delay)));
            assert_eq!(arrivals(&[twice, effect]), expected, "{effect:?}");
            assert_eq!(arrivals(&[effect, twice]), expected, "{effect:?} first");
        }
    }
}
