//! An object store like S3, with the faults that its callers really see. `docs/stores.md` is the guide.

mod answers;
mod bucket;
mod wording;

pub use interregnum_core::store::*;

use crate::{Cluster, Simulation};
use answers::Answers;
use bucket::Bucket;
use faults::{
    CONFLICT, HIDDEN_RETRY, LATE_COPY, LATE_EFFECT, LOST_ANSWER, LOST_REQUEST, SLOW_ANSWER,
};
use interregnum_sim::prelude::{
    Contains, Context, Event, Input, Machine, Mixed, ProcessId, Span, Window, machine,
};
use interregnum_sim::scenario::{Fault, SeamTrigger, Target};
use interregnum_sim::system::erased::seam_at;
use std::collections::BTreeMap;
use std::fmt::{self, Debug};
use std::num::NonZeroU32;

/// The name of the store's kind.
pub const KIND: &str = "store";

const EIGHT: NonZeroU32 = NonZeroU32::new(8).expect("it is not zero");

type Caller = (ProcessId, RequestId);
type Outcome = Result<Answer, StoreError>;

/// The machine of the store. [`Simulation::store`] adds it to a test.
#[derive(Default)]
pub struct Store {
    bucket: Bucket,
    answers: Answers,
    delayed: BTreeMap<Caller, (Request, Rest)>,
}

/// What a fault has left for later.
enum Rest {
    Effect,
    Retry,
    Answer(Outcome),
}

#[machine]
impl Machine for Store {
    type Message = StoreMessage;
    type Timer = Caller;

    fn step(&mut self, _: &(), input: Input<Self>, cx: &mut Context<'_, Self>) {
        match input {
            Input::Message { from, message: StoreMessage::Request(id, request) } => {
                if self.answers.admit((from, id)) {
                    self.begin((from, id), request, cx);
                    return;
                }
                cx.retell(format_args!("gets a copy of an earlier request of {from}"));
                if let Some(outcome) = self.answers.for_copy((from, id)) {
                    cx.send(from, StoreMessage::Answer(id, outcome));
                }
            }
            Input::Timer(caller) => self.finish(caller, cx),
            _ => {}
        }
    }
}

impl Store {
    fn begin(&mut self, caller: Caller, request: Request, cx: &mut Context<'_, Self>) {
        let fault = faults::ALL
            .into_iter()
            .find(|class| self.can_hit(class, &request) && cx.has_fault(class, caller.0));
        if let Some(class) = fault {
            cx.probe(class);
        }
        let outcome = match fault {
            Some(LOST_REQUEST | LATE_EFFECT) => Err(StoreError::Unknown),
            Some(CONFLICT) => Err(StoreError::AlreadyExists),
            _ => self.apply(&request, cx),
        };
        let (words, rest) = match fault {
            Some(LOST_REQUEST) => (", because the request is lost", None),
            Some(LOST_ANSWER) => (", but the answer is lost", None),
            Some(LATE_EFFECT) => (", but the request is still on its way", Some(Rest::Effect)),
            Some(HIDDEN_RETRY) => {
                (", but its client library will repeat it unseen", Some(Rest::Retry))
            }
            Some(CONFLICT) => (", says the answer to a conflict, although it does not", None),
            Some(SLOW_ANSWER) => (", but the answer is slow", Some(Rest::Answer(outcome.clone()))),
            Some(LATE_COPY) => (", but an earlier attempt is still on its way", Some(Rest::Effect)),
            _ => ("", None),
        };
        tell(caller, &request, &outcome, words, cx);
        match fault {
            Some(HIDDEN_RETRY | SLOW_ANSWER) => {}
            Some(LOST_ANSWER) => self.answer(caller, Err(StoreError::Unknown), cx),
            _ => self.answer(caller, outcome, cx),
        }
        if let Some(rest) = rest {
            // From 8 ms to 2 s, and short times are as likely as long ones.
            let least = Span::millis(8 << cx.pick(EIGHT));
            cx.arm(caller, Window::between(least, least.times(2)));
            self.delayed.insert(caller, (request, rest));
        }
    }

    fn can_hit(&self, class: &str, request: &Request) -> bool {
        match class {
            LATE_EFFECT => request.is_write(),
            LATE_COPY => matches!(
                request,
                Request::Put(.., Precondition::Always) | Request::Copy(.., Precondition::Always)
            ),
            // S3 may answer a repeated completion as it did the first.
            HIDDEN_RETRY => request.is_write() && !matches!(request, Request::CompleteUpload(..)),
            CONFLICT => {
                matches!(request, Request::Put(key, _, Precondition::IfAbsent) if !self.bucket.objects.contains_key(key))
            }
            _ => true,
        }
    }

    fn finish(&mut self, caller: Caller, cx: &mut Context<'_, Self>) {
        let Some((request, rest)) = self.delayed.remove(&caller) else { return };
        let (outcome, words) = match &rest {
            Rest::Effect => (self.apply(&request, cx), ", long after its answer"),
            Rest::Retry => (self.apply(&request, cx), ", at the unseen second attempt"),
            Rest::Answer(outcome) => (outcome.clone(), ", says the slow answer from earlier"),
        };
        tell(caller, &request, &outcome, words, cx);
        if !matches!(rest, Rest::Effect) {
            self.answer(caller, outcome, cx);
        }
    }

    fn apply(&mut self, request: &Request, cx: &mut Context<'_, Self>) -> Outcome {
        // S3 may end a page early. Tests have too few objects to fill one.
        let is_listing = matches!(request, Request::List { .. } | Request::ListFolder { .. });
        let is_short = is_listing && cx.pick(EIGHT) == 0;
        let eighths = if is_short { 1 + cx.pick(EIGHT) as usize } else { 8 };
        self.bucket.apply(request.clone(), cx.preview().wall, eighths)
    }

    fn answer(&mut self, caller: Caller, outcome: Outcome, cx: &mut Context<'_, Self>) {
        cx.send(caller.0, StoreMessage::Answer(caller.1, outcome.clone()));
        self.answers.keep(caller, outcome, cx.now());
    }
}

fn tell(
    (from, _): Caller,
    request: &Request,
    outcome: &Outcome,
    words: &str,
    cx: &mut Context<'_, Store>,
) {
    if cx.preview().is_traced {
        cx.retell(format_args!(
            "sees that {from} {}: {}{words}",
            wording::action(request),
            wording::result(outcome)
        ));
    }
}

impl Debug for Store {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Store").field("objects", &self.bucket.objects).finish()
    }
}

/// Returns one of the [`faults`] for [`Simulation::faults`]. It hits this share of the requests of `callers`.
#[must_use]
pub fn store_fault(class: &str, callers: Target, percent: u32) -> Fault {
    Fault::of_service(class, callers, percent)
}

impl<M: Machine<Message: Contains<StoreMessage>>> Simulation<Mixed<M>> {
    /// Adds an object store as the service `store`, and its faults to the random ones. [`Self::service_faults`] chooses
    /// among them.
    pub fn store(mut self) -> Self {
        self.seam_finder = Some(|event| match event {
            Event::Sent { message, .. } if matches!(message.typed::<M::Message>().as_lower(), Some(StoreMessage::Request(_, it)) if it.is_write()) => {
                Some(SeamTrigger::SERVICE_WRITE)
            }
            _ => seam_at(event),
        });
        self.has_store = true;
        self.service::<Store>(KIND, |_, _| ())
    }
}

impl<'a, M: Machine> Cluster<'a, Mixed<M>> {
    /// Returns the objects in the store, by their keys.
    #[must_use]
    pub fn objects(self) -> &'a BTreeMap<String, Object> {
        // The store starts after the other nodes.
        static NONE: BTreeMap<String, Object> = BTreeMap::new();
        self.of::<Store>().next().map_or(&NONE, |(_, store)| &store.bucket.objects)
    }
}
