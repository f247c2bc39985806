//! The names that public items had in earlier versions. Programs may still use them.
//!
//! Each module here has the former names of the items in the module of the same name.

/// The former names of items in the root of the crate.
pub(crate) mod root {
    use crate::{CatchUpBounds, DiskReliability, LivenessBounds, PaxosCheck};

    /// The former name of [`CatchUpBounds`].
    #[doc(hidden)]
    #[deprecated = "renamed to `CatchUpBounds`"]
    pub type Policy = CatchUpBounds;

    /// The former name of [`DiskReliability`].
    #[doc(hidden)]
    #[deprecated = "renamed to `DiskReliability`"]
    pub type Disks = DiskReliability;

    /// The former name of [`PaxosCheck`].
    #[doc(hidden)]
    #[deprecated = "renamed to `PaxosCheck`"]
    pub type Judge<M, L> = PaxosCheck<M, L>;

    /// The former name of [`LivenessBounds`].
    #[doc(hidden)]
    #[deprecated = "renamed to `LivenessBounds`"]
    pub type Bounds = LivenessBounds;
}

/// The former names of items in [`evidence`](crate::evidence).
pub(crate) mod evidence {
    use crate::evidence::PaxosEvent;

    /// The former name of [`PaxosLayer`](crate::evidence::PaxosLayer).
    pub use crate::evidence::PaxosLayer as Layer;

    /// The former name of [`PaxosAlone`](crate::evidence::PaxosAlone).
    pub use crate::evidence::PaxosAlone as Whole;

    /// The former name of [`PaxosEvent`].
    #[doc(hidden)]
    #[deprecated = "renamed to `PaxosEvent`"]
    pub type Term<'a, A> = PaxosEvent<'a, A>;
}

/// The former names of items in [`stack`](crate::stack).
pub(crate) mod stack {
    use crate::stack::{
        MESSAGE_CLASSES, RECORD_KINDS, end_of_claims, forged_fact, healable_nodes, message_class,
    };
    use interregnum_core::Layered;
    use interregnum_core::consensus::App;
    use interregnum_core::paxos::{Fact, Message, Paxos, Rules};
    use interregnum_sim::check::{SufficientSets, View};
    use interregnum_sim::cluster::seen::Event;
    use interregnum_sim::system::EndOfClaims;

    /// The former name of [`MESSAGE_CLASSES`].
    #[doc(hidden)]
    #[deprecated = "renamed to `MESSAGE_CLASSES`"]
    pub const CLASSES: &[&str] = MESSAGE_CLASSES;

    /// The former name of [`RECORD_KINDS`].
    #[doc(hidden)]
    #[deprecated = "renamed to `RECORD_KINDS`"]
    pub const RECORDS: &[&str] = RECORD_KINDS;

    /// The former name of [`message_class`].
    #[doc(hidden)]
    #[deprecated = "renamed to `message_class`"]
    #[must_use]
    pub const fn class<A: App>(message: &Message<A>) -> &'static str {
        message_class(message)
    }

    /// The former name of [`forged_fact`].
    #[doc(hidden)]
    #[deprecated = "renamed to `forged_fact`"]
    #[must_use]
    pub const fn forged(fact: &Fact) -> Fact {
        forged_fact(fact)
    }

    /// The former name of [`healable_nodes`].
    #[doc(hidden)]
    #[deprecated = "renamed to `healable_nodes`"]
    #[must_use]
    pub fn core<U, A, R>(members: u8, view: View<'_, U>) -> SufficientSets
    where
        U: Layered<Paxos<A, R>>,
        A: App,
        R: Rules,
    {
        healable_nodes(members, view)
    }

    /// The former name of [`end_of_claims`].
    #[doc(hidden)]
    #[deprecated = "renamed to `end_of_claims`"]
    #[must_use]
    pub fn betrayal<U, A, R>(event: &Event<'_, U>) -> Option<EndOfClaims>
    where
        U: Layered<Paxos<A, R>>,
        A: App,
        R: Rules,
    {
        end_of_claims(event)
    }
}
