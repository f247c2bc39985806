//! The functions by which the simulator tells the messages, records, replies and events of a machine apart.

use crate::cluster::event::Event;
use crate::scenario::ChaosKind;
use interregnum_core::{Machine, StableHash as _};

/// The type of [`Classifier::seam`].
pub type SeamFinder<M> = fn(&Event<'_, M>) -> Option<&'static str>;

/// An event after which a system claims nothing any more. For example, too many nodes have lost their disks.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct EndOfClaims {
    /// The event, as a sentence without its full stop.
    pub why: &'static str,
    /// The kinds of faults that can cause it.
    pub kinds: &'static [ChaosKind],
}

/// Tells the values of a machine apart. Set the functions that differ from the default, and end with `..Classifier::DEFAULT`.
///
/// The system's [`Description`](super::Description) lists the names that they return.
pub struct Classifier<M: Machine> {
    /// Returns true if a reply gives the client its result. A refusal or a hint to ask another node does not.
    pub is_answer: fn(&M::Reply) -> bool,
    /// Returns true if a timer stands for a computation, which takes longer on a `slow` node.
    pub is_work: fn(&M::Timer) -> bool,
    /// Returns the class of a message.
    pub message_class: fn(&M::Message) -> &'static str,
    /// Returns the kind of a record.
    pub record_kind: fn(&M::Record) -> &'static str,
    /// Returns the seam that a process is at when an event happens. It is called only while a fault is waiting for a seam, and only
    /// with inputs and effects of a process. For records, it is called when they are written.
    #[doc(alias = "failpoint")]
    pub seam: SeamFinder<M>,
    /// Returns the reason if the system claims nothing any more after an event. Nothing is judged from then on. The run then does
    /// not pass on the strength of earlier events, unless its scenario says that it goes beyond the limits. Typical events are lost
    /// writes, misdirected writes and stale reads that the system cannot detect.
    pub ends_claims: fn(&Event<'_, M>) -> Option<EndOfClaims>,
}

impl<M: Machine> Classifier<M> {
    /// Every reply is an answer, and the class of a message is its variant.
    pub const DEFAULT: Self = Self {
        is_answer: |_| true,
        is_work: |_| false,
        message_class: |message| message.derived_variant_name(),
        record_kind: |_| "",
        seam: |_| None,
        ends_claims: |_| None,
    };
}
