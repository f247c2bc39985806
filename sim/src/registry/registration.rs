//! Prepares a system for the registry, and adds what it supports besides simulation.

use crate::explore::cluster::SearchFunctions;
use crate::registry::AnySystem;
use crate::registry::registered::Registered;
use crate::registry::system_scenario::AsLive;
use crate::system::encoding::{Encoding, OfKind, OfMachine};
use crate::system::erased::ErasedSystem;
use crate::system::{ExplorableSystem, System, id_of};
use interregnum_core::encoded::{Encodable, EncodableMachine};
use interregnum_core::{Contains, Machine, Mixed, SharesDisks};
use std::fmt::{self, Debug};
use std::marker::PhantomData;
use std::sync::Arc;

/// Prepares a [`System`] or a `Simulation` for the registry.
pub fn register<T: Registrable>(system: T) -> Box<dyn AnySystem> {
    Registration::of(system).done()
}

/// Registers a system with shared disks for exhaustive search. In a search, each disk is a process.
pub fn register_searchable_with_shared_disks<S>(system: S) -> Box<dyn AnySystem>
where
    S: ExplorableSystem<Process: SharesDisks> + Clone,
{
    let mut registration = Registration::of(system);
    registration.0.search_functions = Some(SearchFunctions::with_disks_as_processes());
    registration.done()
}

/// A [`System`], or a `Simulation` of the testkit.
#[diagnostic::on_unimplemented(message = "`{Self}` is neither a `System` nor a `Simulation`")]
pub trait Registrable {
    /// The machine that the user has written.
    type Machine: Machine;
    /// The system that the simulator runs.
    #[doc(hidden)]
    type System: System;

    #[doc(hidden)]
    fn into_system(self) -> Self::System;

    #[doc(hidden)]
    fn add_encoding(parts: &mut Parts<Self::System>, encoding: Arc<dyn Encoding<Self::Machine>>);

    #[doc(hidden)]
    fn register(parts: Parts<Self::System>) -> Box<dyn AnySystem>;
}

impl<S: System> Registrable for S {
    type Machine = S::Process;
    type System = S;

    fn into_system(self) -> S {
        self
    }

    fn add_encoding(parts: &mut Parts<S>, encoding: Arc<dyn Encoding<S::Process>>) {
        parts.encodings.push(encoding);
        parts.as_live = Some(|scenario| scenario);
    }

    fn register(parts: Parts<S>) -> Box<dyn AnySystem> {
        parts.register()
    }
}

/// The content of a [`Registration`].
#[doc(hidden)]
pub struct Parts<S: System> {
    pub(super) system: S,
    pub(super) search_functions: Option<SearchFunctions<S>>,
    pub(super) as_live: Option<AsLive<S>>,
    /// Empty unless the system is hosted.
    pub encodings: Vec<Arc<dyn Encoding<S::Process>>>,
    pub(super) with_fixed_members: Option<Box<dyn AnySystem>>,
}

impl<S: System> Parts<S> {
    /// Completes the registration. The crate that calls this compiles the simulator for `S`.
    #[must_use]
    pub fn register(self) -> Box<dyn AnySystem> {
        Box::new(Registered::new(self))
    }
}

impl Parts<ErasedSystem> {
    /// Like [`Self::register`]. This function has no type parameters, so the simulator is compiled here, and only once.
    #[inline(never)]
    #[must_use]
    pub fn register_precompiled(mut self) -> Box<dyn AnySystem> {
        if !self.encodings.is_empty() {
            self.as_live = Some(|scenario| scenario);
        }
        self.register()
    }
}

impl<S: System> Debug for Parts<S> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(id_of(&self.system))
    }
}

/// A system that is being registered, with the functions that it supports besides simulation.
pub struct Registration<T: Registrable>(Parts<T::System>);

impl<T: Registrable> Registration<T> {
    /// Begins the registration of a system that can be simulated.
    #[must_use]
    pub fn of(system: T) -> Self {
        Self(Parts {
            system: system.into_system(),
            search_functions: None,
            as_live: None,
            encodings: Vec::new(),
            with_fixed_members: None,
        })
    }

    /// Passes scenarios without `workload.members` to another system, which has the same settings and some of the same
    /// names. It is for a protocol that changes its members by a layer around its machine.
    #[must_use]
    pub fn with_fixed_members(mut self, system: Box<dyn AnySystem>) -> Self {
        self.0.with_fixed_members = Some(system);
        self
    }

    /// Adds support for running the system's processes on real computers. With kinds of nodes, use [`Self::hosted_kind`].
    #[must_use]
    pub fn hosted(mut self) -> Self
    where
        T::Machine: EncodableMachine,
    {
        T::add_encoding(&mut self.0, Arc::new(OfMachine));
        self
    }

    /// Adds support for exhaustive search.
    #[must_use]
    pub fn searchable(mut self) -> Self
    where
        T::System: ExplorableSystem,
    {
        self.0.search_functions = Some(SearchFunctions::new());
        self
    }

    /// Completes the registration.
    #[must_use]
    pub fn done(self) -> Box<dyn AnySystem> {
        T::register(self.0)
    }
}

impl<M: Machine, T: Registrable<Machine = Mixed<M>>> Registration<T> {
    /// Like [`Self::hosted`], for the nodes that run the machine `K`. Call it once for the machine of each kind.
    #[must_use]
    pub fn hosted_kind<K: EncodableMachine>(mut self) -> Self
    where
        M: Machine<Message: Encodable + Contains<K::Message>, Call: Encodable, Reply: Encodable>,
    {
        T::add_encoding(&mut self.0, Arc::new(OfKind::<K>(PhantomData)));
        self
    }
}

impl<T: Registrable> Debug for Registration<T> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_tuple("Registration").field(&self.0).finish()
    }
}
