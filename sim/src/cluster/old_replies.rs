//! Delivers an old reply at the moment when its receiver could take it for a new one.
//!
//! A process that restarts or regains a role often reuses the number of a request, or an index. A random delay almost never
//! ends just then. So each reply is kept under the *points* of the request that it probably answers, and arrives when the
//! receiver returns to one of them.

use super::clock::TrueTime;
use super::messages::Envelope;
use super::rng::SeededRng;
use super::{Cluster, MessageInFlight, Scheduler, to_u32};
use crate::scenario::Ratio;
use interregnum_core::{Fingerprint, Machine, NodeSet, ProcessId, Span};
use std::borrow::Cow;
use std::collections::{BTreeMap, VecDeque};
use std::fmt::Debug;

/// Copies cause further messages, which would be copied in turn without this limit for each fault.
const MAX_DELIVERIES: u32 = 400;
/// The number of requests among which the one for a reply is sought.
const RECENT_REQUESTS: usize = 4;

/// The place of a value in a message, such as `Append.index`, and its number. The name of a variant has none.
type Point = (Fingerprint, Option<u64>);

/// The options of a fault with the class `old-replies`.
pub(crate) struct OldRepliesFault {
    pub(crate) fault: u32,
    pub(crate) receivers: NodeSet,
    pub(crate) senders: NodeSet,
    /// True if a reply arrives only once, at the latest when the fault ends. Otherwise only copies are late.
    pub(crate) withholds: bool,
    /// The share of the returns to a point at which its reply arrives.
    pub(crate) ratio: Ratio,
    /// After a silence this long, even an unchanged value counts as a return.
    pub(crate) silence: Span,
    pub(crate) rng: SeededRng,
}

pub(super) struct OldReplies<M: Machine> {
    options: OldRepliesFault,
    /// By the process that asks, and the one that replies.
    links: BTreeMap<(ProcessId, ProcessId), Link>,
    kept: Vec<Option<MessageInFlight<M>>>,
    delivery_count: u32,
    known_points: KnownPoints,
}

/// The points of recent messages. Most messages go to several nodes or are repeated, and printing one is slow.
#[derive(Default)]
struct KnownPoints(BTreeMap<Fingerprint, Vec<Point>>);

impl KnownPoints {
    const CAPACITY: usize = 256;

    fn of(&mut self, hash: Fingerprint, message: &dyn Debug) -> &[Point] {
        if self.0.len() >= Self::CAPACITY {
            self.0.clear();
        }
        self.0.entry(hash).or_insert_with(|| points(&format!("{message:?}")))
    }
}

#[derive(Default)]
struct Link {
    /// For each place, the latest number, and the life and time in which it was sent.
    latest: BTreeMap<Fingerprint, (Option<u64>, u32, TrueTime)>,
    /// For each place that has returned, its old reply, once for each further request that is to get it. The first request may
    /// be a mere heartbeat.
    returned: BTreeMap<Fingerprint, std::iter::RepeatN<usize>>,
    /// The newest comes first.
    requests: VecDeque<Vec<Point>>,
    /// The index of the latest reply in `kept`.
    replies: BTreeMap<Point, usize>,
}

impl Link {
    /// Notes a request, and returns the replies for the points to which it returns.
    fn ask(&mut self, points: &[Point], life: u32, now: TrueTime, silence: Span) -> Vec<usize> {
        let mut due = Vec::new();
        for &(place, number) in points {
            let stays = self.latest.insert(place, (number, life, now)).is_some_and(
                |(old, old_life, at)| (old, old_life) == (number, life) && now.since(at) < silence,
            );
            if !stays {
                self.returned.remove(&place);
                let reply = self.replies.remove(&(place, number));
                let count = number.map_or(1, |_| 4);
                self.returned.extend(reply.map(|reply| (place, std::iter::repeat_n(reply, count))));
            }
            due.extend(self.returned.get_mut(&place).and_then(Iterator::next));
        }
        self.requests.push_front(points.to_vec());
        self.requests.truncate(RECENT_REQUESTS);
        due.sort_unstable();
        due.dedup();
        due
    }

    /// Files a reply under the recent request with which it shares the most numbers.
    fn reply(&mut self, points: &[Point], index: usize) {
        let is_shared =
            |point: &&Point| point.1.is_some() && points.iter().any(|it| it.1 == point.1);
        let request =
            self.requests.iter().rev().max_by_key(|it| it.iter().filter(is_shared).count());
        self.replies.extend(request.into_iter().flatten().map(|point| (*point, index)));
    }
}

/// A word of a `Debug` output, and the punctuation after it.
struct Piece<'t> {
    word: &'t str,
    /// Empty at the end of the text.
    sign: &'t str,
}

/// Removes the text up to the next punctuation, and leaves out the name of a field. This runs for each message, so it reads
/// bytes: the patterns of `str` took a fifth of a test's time in a dev build.
fn take_piece<'t>(text: &mut &'t str) -> Piece<'t> {
    let bytes = text.as_bytes();
    let mut start = 0;
    let mut end = 0;
    while end < bytes.len() {
        match bytes[end] {
            b'(' | b'{' | b'[' | b')' | b'}' | b']' | b',' | b'"' => break,
            b':' => start = end + 1,
            _ => {}
        }
        end += 1;
    }
    let next = (end + 1).min(bytes.len());
    let piece = Piece { word: text[start..end].trim_ascii(), sign: &text[end..next] };
    *text = &text[next..];
    piece
}

/// Returns the points in the `Debug` output of a message. Lists are left out, and so are sets and maps, whose order may be
/// random.
fn points(text: &str) -> Vec<Point> {
    let mut points = Vec::new();
    let mut outer = Vec::new();
    let mut skipped_depth = 0_u32;
    let mut place = Fingerprint(0);
    let mut is_quoted = false;
    let mut text = Cow::Borrowed(text);
    if text.as_bytes().contains(&b'\\') {
        text = Cow::Owned(text.replace("\\\\", "").replace("\\\"", ""));
    }
    let mut rest = &*text;
    while !rest.is_empty() {
        let Piece { word, sign } = take_piece(&mut rest);
        let inner = Fingerprint::of(&(place, word));
        if skipped_depth == 0 && !is_quoted {
            if let Ok(number) = word.parse() {
                points.push((place, Some(number)));
            }
            if word.starts_with(char::is_uppercase) {
                points.push((inner, None));
            }
        }
        match sign {
            "\"" => is_quoted = !is_quoted,
            _ if is_quoted => {}
            "(" | "{" | "[" if skipped_depth > 0 => skipped_depth += 1,
            ")" | "}" | "]" if skipped_depth > 0 => skipped_depth -= 1,
            _ if skipped_depth > 0 => {}
            "{" | "[" if word.is_empty() => skipped_depth = 1,
            "(" | "{" | "[" => outer.push(std::mem::replace(&mut place, Fingerprint::of(&inner))),
            "," => place = Fingerprint::of(&place),
            _ => place = outer.pop().unwrap_or(place),
        }
    }
    points
}

impl<M: Machine> Cluster<M> {
    pub(crate) fn keep_old_replies(&mut self, options: OldRepliesFault) {
        let links = BTreeMap::new();
        let kept = Vec::new();
        let known_points = KnownPoints::default();
        self.old_replies.push(OldReplies { options, links, kept, delivery_count: 0, known_points });
    }

    /// Ends one such fault, or all.
    pub(crate) fn end_old_replies(
        &mut self,
        fault: Option<u32>,
        scheduler: &mut impl Scheduler<M>,
    ) {
        let is_over = |it: &mut OldReplies<M>| fault.is_none_or(|fault| fault == it.options.fault);
        let ended = self.old_replies.extract_if(.., is_over).filter(|it| it.options.withholds);
        for reply in ended.flat_map(|it| it.kept).flatten() {
            scheduler.schedule_message(self.messages.insert(reply), Span::ZERO);
        }
    }

    /// Shows a message to these faults, as a request and as a reply. Returns true if one withholds it.
    #[cold]
    pub(super) fn match_old_replies(
        &mut self,
        sender_index: usize,
        to: ProcessId,
        message: &M::Message,
        scheduler: &mut impl Scheduler<M>,
    ) -> bool {
        let from = self.processes[sender_index].id;
        let life = self.processes[sender_index].life;
        let Some(receiver_index) = self.process_index(to).map(to_u32) else { return false };
        let envelope = Envelope { id: self.latest_message(), from, receiver_index };
        let hash = Fingerprint::of(message);
        let mut faults = std::mem::take(&mut self.old_replies);
        let mut is_withheld = false;
        for OldReplies { options, links, kept, delivery_count, known_points } in &mut faults {
            let OldRepliesFault { fault, receivers, senders, withholds, ratio, silence, .. } =
                *options;
            if from == to || *delivery_count >= MAX_DELIVERIES {
                continue;
            }
            if receivers.contains(from.node) && senders.contains(to.node) {
                let due = links.entry((from, to)).or_default().ask(
                    known_points.of(hash, message),
                    life,
                    scheduler.now(),
                    silence,
                );
                for index in due {
                    if !options.rng.chance(ratio) {
                        continue;
                    }
                    let reply = if withholds { kept[index].take() } else { kept[index].clone() };
                    let Some(reply) = reply else { continue };
                    *delivery_count += 1;
                    self.record_fault_effect(fault);
                    scheduler.schedule_message(self.messages.insert(reply), Span::micros(1));
                }
            }
            let is_on_its_way = !is_withheld && !self.network.is_cut(from.node, to.node);
            if is_on_its_way && let Some(link) = links.get_mut(&(to, from)) {
                link.reply(known_points.of(hash, message), kept.len());
                kept.push(Some(MessageInFlight { envelope, message: message.clone() }));
                if withholds {
                    is_withheld = true;
                    self.record_fault_effect(fault);
                }
            }
        }
        self.old_replies = faults;
        is_withheld
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::prelude::*;

    #[test]
    fn a_reply_is_due_when_a_later_life_repeats_the_number_of_its_request() {
        let mut link = Link::default();
        let ask =
            |link: &mut Link, text, life| link.ask(&points(text), life, TrueTime::ZERO, Span::MAX);
        assert!(ask(&mut link, "Put { id: 1, value: 70 }", 1).is_empty());
        assert!(ask(&mut link, "Put { id: 2, value: 80 }", 1).is_empty());
        link.reply(&points("Ack(1)"), 0);
        link.reply(&points("Ack(2)"), 1);
        assert!(ask(&mut link, "Put { id: 2, value: 80 }", 1).is_empty());
        assert!(ask(&mut link, "Get { id: 1 }", 2).is_empty());
        assert_eq!(ask(&mut link, "Put { id: 9, value: 1 }", 2), [1]);
        assert_eq!(ask(&mut link, "Put { id: 1, value: 90 }", 2), [0]);
    }

    proptest! {
        #![proptest_config(ProptestConfig { rng_seed: proptest::test_runner::RngSeed::Fixed(1), ..ProptestConfig::default() })]

        #[test]
        fn the_content_of_a_map_has_no_points(map: BTreeMap<String, Option<u8>>, text: String) {
            points(&text);
            prop_assert_eq!(points(&format!("Ask {{ a: {map:?}, b: 3 }}")), points("Ask { a: {}, b: 3 }"));
        }
    }
}
