//! The checks of the workload `set`. Reads may be stale, so only the end of the calm phase can show a loss.

use super::{Exchange, OpenRequests, SERVED};
use crate::protocol::{Reply, Request};
use interregnum_sim::check::EventName;
use interregnum_sim::prelude::*;
use std::collections::{BTreeMap, BTreeSet};

pub(super) const GENUINE: Property = Property::invariant(
    "W10",
    "no element is invented",
    "a read returns only elements that a client has added, and none whose `add` was refused",
);
pub(super) const KEPT: Property = Property::invariant(
    "W11",
    "no acknowledged element is lost",
    "within `settings.recovery` after the faults, a read holds all acknowledged elements",
);

/// The most lost elements that a failure names.
const MAX_NAMED: usize = 5;

#[derive(Default)]
pub(super) struct Elements {
    requests: OpenRequests,
    sent: BTreeSet<u64>,
    /// The refusal of each refused element, and the first read of each element. Either can come first.
    refusals: BTreeMap<u64, EventName>,
    first_reads: BTreeMap<u64, EventName>,
    /// In the order of their arrival.
    acknowledgements: Vec<Acknowledgement>,
    /// `None` if the faults last, or if too few nodes were healed.
    calm_since: Option<TrueTime>,
    /// The length of the longest prefix of `acknowledgements` that one read after the faults has held.
    kept_count: usize,
    last_read: Option<FinalRead>,
}

struct Acknowledgement {
    element: u64,
    node: NodeId,
    at: TrueTime,
    event: EventName,
}

/// A read that began after the faults.
struct FinalRead {
    elements: BTreeSet<u64>,
    node: NodeId,
    at: TrueTime,
    event: EventName,
}

impl Elements {
    fn on_read(&mut self, exchange: &Exchange<'_>, elements: &[u64], judge: &mut Judge) {
        judge.exercised_if(&GENUINE, !elements.is_empty());
        for element in elements {
            if !self.sent.contains(element) {
                let text = format!("returns the element {element}, which no client has added");
                return judge.fail(exchange.failure(&GENUINE, text));
            }
            self.first_reads.entry(*element).or_insert(exchange.event);
            judge.fail_on(self.read_although_refused(*element));
        }
        let Some(since) = self.calm_since else { return };
        if exchange.asked_at < since {
            return;
        }
        // An element from after the faults cannot show that they lose nothing.
        judge.exercised_if(&KEPT, self.acknowledgements.first().is_some_and(|it| it.at < since));
        let elements: BTreeSet<u64> = elements.iter().copied().collect();
        let held = self.acknowledgements.iter().take_while(|it| elements.contains(&it.element));
        self.kept_count = self.kept_count.max(held.count());
        self.last_read = Some(FinalRead {
            elements,
            node: exchange.node,
            at: judge.now(),
            event: exchange.event,
        });
    }

    fn read_although_refused(&self, element: u64) -> Option<Failure> {
        let refusal = *self.refusals.get(&element)?;
        let read = *self.first_reads.get(&element)?;
        let text = format!("a read returns the element {element}, although its `add` was refused");
        let failure = Failure::new(&GENUINE, text)
            .because_of(refusal, "this error promises that the `add` has no effect")
            .because_of(read, format!("this read returns {element}"));
        Some(failure)
    }

    /// Describes the elements that `read` lacks, although they were acknowledged by the time `due`.
    fn loss(&self, read: &FinalRead, due: TrueTime, waited: Span) -> Option<Failure> {
        let is_lost = |it: &&Acknowledgement| it.at <= due && !read.elements.contains(&it.element);
        let lost: Vec<_> = self.acknowledgements.iter().filter(is_lost).collect();
        let first = lost.first()?;
        let mut names: Vec<_> =
            lost.iter().take(MAX_NAMED).map(|it| it.element.to_string()).collect();
        if lost.len() > MAX_NAMED {
            names.push("…".to_owned());
        }
        let text = format!(
            "{} of {} acknowledged elements {} lost; no read in the {waited} after the faults holds all, and the last one \
             lacks {}",
            lost.len(),
            self.acknowledgements.len(),
            if lost.len() == 1 { "is" } else { "are" },
            names.join(", "),
        );
        let mut failure = Failure::new(&KEPT, text)
            .because_of(first.event, format!("{} has acknowledged {}", first.node, first.element))
            .because_of(
                read.event,
                format!("the last read, of {}, lacks {}", read.node, first.element),
            );
        failure.nodes.insert(first.node);
        failure.nodes.insert(read.node);
        Some(failure)
    }
}

impl<M: Machine<Call = Request, Reply = Reply>> CheckRule<M> for Elements {
    const PROPERTIES: &[Property] = &[GENUINE, KEPT, SERVED];
    const EVENTS: EventKinds = OpenRequests::EVENTS.union(EventKinds::of(&[EventKind::Calm]));

    fn observe(&mut self, event: &Event<'_, M>, view: View<'_, M>, judge: &mut Judge) {
        match *event {
            Event::Asked { call: &Request::Add(element), .. } => {
                self.sent.insert(element);
            }
            Event::Calm { core } if !core.is_empty() => self.calm_since = Some(view.now()),
            _ => {}
        }
        let Some(exchange) = self.requests.follow(event, view.now()) else { return };
        match (exchange.request, exchange.reply) {
            (Request::Add(element), Reply::AddOk) => {
                let Exchange { node, event, .. } = exchange;
                self.acknowledgements.push(Acknowledgement {
                    element,
                    node,
                    at: view.now(),
                    event,
                });
            }
            (Request::Add(element), reply) if reply.is_refusal() => {
                self.refusals.insert(element, exchange.event);
                judge.fail_on(self.read_although_refused(element));
            }
            (Request::ReadElements, reply) => {
                if let Some(elements) = reply.elements() {
                    self.on_read(&exchange, elements, judge);
                }
            }
            _ => {}
        }
    }

    fn settled(&self) -> bool {
        self.kept_count == self.acknowledgements.len()
    }

    fn finish(&mut self, view: View<'_, M>, judge: &mut Judge) {
        // Without any read, the check of the service fails.
        let (Some(since), Some(read)) = (self.calm_since, &self.last_read) else { return };
        let Some(missing) = self.acknowledgements.get(self.kept_count) else { return };
        let waited = view.now().since(since);
        // A later element has had too little time to spread, and an earlier read says too little about a loss.
        let halfway = since.after(waited.mul_div_floor(1, 2));
        if missing.at > halfway && !read.elements.contains(&missing.element) {
            return;
        }
        if read.at > halfway {
            return judge.fail_on(self.loss(read, halfway, waited));
        }
        let text = format!(
            "no read has a result in the last {}, and no earlier one holds all acknowledged elements",
            view.now().since(read.at)
        );
        judge.fail(Failure::new(&SERVED, text).because_of(read.event, "the last result of a read"));
    }
}
