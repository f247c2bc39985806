//! The differences between the ways in which users run a [`Simulation`].

use crate::clients::{LocalClients, Turns};
use crate::simulation::Simulation;
use interregnum_sim::prelude::*;
use interregnum_sim::registry::Parts;
use interregnum_sim::scenario::{Scenario, SeamTrigger};
use interregnum_sim::system::erased::{ErasedSetup, ErasedSystem, Options};

/// The values in which the frontends differ. Stored seeds and verdicts depend on each of them.
#[derive(Clone, Copy, Debug)]
#[non_exhaustive]
pub struct Conventions {
    /// True if faults can deliver old replies on links that keep no order.
    pub has_old_replies: bool,
    /// True if roles are sorted by name, and their timelines follow all checks. Otherwise both keep the order of their
    /// description. A seed chooses a role by its place, and the last timeline counts the leaders.
    pub sorts_roles: bool,
    /// True if a scenario can list any kind of fault, and thereby says that the nodes must survive it. Damage to data is
    /// then always limited to a minority of the nodes.
    pub tolerates_listed_kinds: bool,
    /// The most by which random faults let a clock run fast or slow, unless the scenario's own clocks are worse. With
    /// `None`, the limit is the scenario's, or 500,000 ppm if its clocks are exact.
    pub clock_rate_ppm: Option<u32>,
    /// The time for which healed real programs run at least, so that invariants see their recovery.
    pub min_calm_time_of_programs: Span,
}

impl Conventions {
    /// The values of a Rust test.
    pub const OF_TESTS: Self = Self {
        has_old_replies: true,
        sorts_roles: false,
        tolerates_listed_kinds: false,
        clock_rate_ppm: None,
        min_calm_time_of_programs: Span::secs(3),
    };
}

/// A scenario with the settings and the workload of the frontend `F`.
pub type SetupOf<'a, M, F> =
    ErasedSetup<'a, <F as Frontend<M>>::Settings, <F as Frontend<M>>::Load>;

/// A way in which users describe and run a [`Simulation`]. Tests use [`RustTest`], and never need to name this trait.
/// `interregnum-linux` implements it for `interregnum --programs`.
///
/// A frontend has only the fields of its scenarios and its clients. Any other feature belongs in [`Simulation`], so that all
/// frontends get it.
#[expect(unused_variables, reason = "default methods name their parameters")]
pub trait Frontend<M: Machine>: Sized + 'static {
    /// The type of `settings` in a scenario.
    type Settings: Options;
    /// The type of `workload` in a scenario.
    type Load: Options;

    /// The value of [`System::ID`].
    const ID: &'static str;
    /// The value of [`System::ABOUT`].
    const ABOUT: &'static str;
    /// The place where the user has described the nodes, as the subject of an error message.
    const SOURCE: &'static str;

    /// Follows the failure of a goal that only some of the nodes had to reach.
    const ADVICE_ON_HEALED_NODES: &'static str = "";

    /// The system's own seams.
    const SEAMS: &'static [&'static str] =
        &[SeamTrigger::SEND, SeamTrigger::REPLY, SeamTrigger::SERVICE_WRITE];
    /// The properties of [`Self::checks`], under any settings.
    const PROPERTIES: &'static [Property] = &[];
    /// The result of [`System::service`].
    const SERVICE: Option<&'static Property> = None;

    /// Completes the registration.
    fn register(parts: Parts<ErasedSystem<Self::Settings, Self::Load>>) -> Box<dyn AnySystem> {
        parts.register()
    }

    /// Returns true if the simulation has clients.
    fn has_clients(simulation: &Simulation<M, Self>) -> bool;

    /// Returns true if the clients sit at their nodes.
    fn has_local_calls(simulation: &Simulation<M, Self>) -> bool;

    /// Returns the clients of a run.
    ///
    /// # Errors
    /// Every mistake in the workload, with the JSON path of the field.
    fn workload(
        simulation: &Simulation<M, Self>,
        setup: &SetupOf<'_, M, Self>,
    ) -> Result<Box<dyn Workload<M>>, Vec<Mistake>>;

    /// Returns the checks that come with the scenario's workload.
    fn checks(
        simulation: &Simulation<M, Self>,
        setup: &SetupOf<'_, M, Self>,
    ) -> Vec<Box<dyn Check<M>>> {
        Vec::new()
    }

    /// Returns true if the clients must get time before the first random fault.
    fn needs_warm_up(system: &Simulation<M, Self>, setup: &SetupOf<'_, M, Self>) -> bool {
        false
    }

    /// Returns true if most seeds may leave out the crashes of clients.
    fn may_spare_clients(setup: &SetupOf<'_, M, Self>) -> bool {
        false
    }

    /// Returns the time after the faults that [`Self::checks`] need at most.
    fn calm_bound(setup: &SetupOf<'_, M, Self>) -> Span {
        Span::ZERO
    }
}

/// The [`Frontend`] of a `#[test]`. Methods describe its clients and its settings, so its scenarios need no types for them.
#[derive(Debug)]
#[non_exhaustive]
pub struct RustTest;

impl<M: Machine> Frontend<M> for RustTest {
    type Settings = NoOptions;
    type Load = NoOptions;

    const ID: &'static str = "simulation";
    const ABOUT: &'static str = "a protocol with its test";
    const SOURCE: &'static str = "the test";
    const ADVICE_ON_HEALED_NODES: &'static str = " (see `needs_all_nodes` and `ready_when`)";

    fn register(parts: Parts<ErasedSystem>) -> Box<dyn AnySystem> {
        parts.register_precompiled()
    }

    fn has_clients(test: &Simulation<M>) -> bool {
        test.clients.is_some() || test.local_clients.is_some() || test.custom_workload.is_some()
    }

    fn has_local_calls(test: &Simulation<M>) -> bool {
        test.local_clients.is_some()
    }

    fn workload(
        test: &Simulation<M>,
        setup: &SetupOf<'_, M, Self>,
    ) -> Result<Box<dyn Workload<M>>, Vec<Mistake>> {
        if let Some(new_workload) = &test.custom_workload {
            return Ok(new_workload());
        }
        let Scenario { network, disks, .. } = setup.scenario;
        let answer = network.delay.longest().times(2) + disks.sync.longest();
        let timeout = if test.local_clients.is_some() { Span::secs(1) } else { answer.times(4) };
        let settings = ClientSettings {
            clients: test.client_count(setup.scenario),
            staying: 0,
            nodes: test.first_kind(setup.scenario).len().try_into().unwrap_or(u8::MAX),
            pause: test.client_pause,
            answer,
            timeout: test.client_timeout.or(test.profile().client_timeout).unwrap_or(timeout),
        };
        let remote_call = test.clients.as_ref().map(|(_, new_call)| new_call);
        let new_call = test.local_clients.as_ref().or(remote_call).cloned();
        let meanings = test.reply_meanings();
        let requests = Turns::<M> { new_call, count: 0, meanings, is_read: test.is_read };
        if test.local_clients.is_some() {
            return Ok(Box::new(LocalClients::new(settings, requests)));
        }
        if test.slow_service.is_some() {
            return settings.adaptive_workload(requests);
        }
        Ok(Box::new(RetryingClients::new(settings, requests)))
    }
}
