//! The former names of public items, so that existing programs still compile.
//!
//! Each module here has the former names of the public module with the same name, which exports them again.

pub(crate) mod root {
    use crate::{CatchUpBounds, DiskReliability, LivenessBounds, PaxosCheck};
    use interregnum_core::renamed;

    renamed! {
        type Policy = CatchUpBounds;
        type Disks = DiskReliability;
        type Judge<M, L> = PaxosCheck<M, L>;
        type Bounds = LivenessBounds;
    }
}

pub(crate) mod evidence {
    use crate::evidence::PaxosEvent;
    use interregnum_core::renamed;

    pub use crate::evidence::{PaxosAlone as Whole, PaxosLayer as Layer};

    renamed! { type Term<'a, A> = PaxosEvent<'a, A>; }
}

pub(crate) mod stack {
    use crate::stack::{
        MESSAGE_CLASSES, RECORD_KINDS, end_of_claims, forged_fact, healable_nodes, message_class,
    };
    use interregnum_core::consensus::App;
    use interregnum_core::paxos::{Fact, Message, Paxos, Rules};
    use interregnum_core::{Layered, renamed};
    use interregnum_sim::check::{SufficientSets, View};
    use interregnum_sim::cluster::seen::Event;
    use interregnum_sim::system::EndOfClaims;

    renamed! {
        const CLASSES: &[&str] = MESSAGE_CLASSES;
        const RECORDS: &[&str] = RECORD_KINDS;
        const fn class<A: App>(message: &Message<A>) -> &'static str = message_class;
        const fn forged(fact: &Fact) -> Fact = forged_fact;
        fn core<U, A, R>(members: u8, view: View<'_, U>) -> SufficientSets
            where U: Layered<Paxos<A, R>>, A: App, R: Rules = healable_nodes;
        fn betrayal<U, A, R>(event: &Event<'_, U>) -> Option<EndOfClaims>
            where U: Layered<Paxos<A, R>>, A: App, R: Rules = end_of_claims;
    }
}
