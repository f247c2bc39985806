//! The methods that choose the faults of a test.

use crate::date;
use crate::requests::ClockErrors;
use crate::simulation::Simulation;
use interregnum_core::mixed::Erased;
use interregnum_core::{Machine, Ppm, Span};
use interregnum_sim::cluster::ConnectionNews;
use interregnum_sim::scenario::{
    self, Bandwidth, ChaosKind, Fault, RarePaths, Rate, Scenario, SocketFault,
};
use std::borrow::Borrow;
use std::path::PathBuf;
use std::sync::Arc;

/// What a protocol assumes about wall clocks.
#[derive(Clone, Copy, Debug)]
#[non_exhaustive]
pub enum WallClocks {
    /// Nothing: they may be set forward or back at any time.
    MayStep,
    /// They are never set. Any two differ by at most this time at first, and then drift like the monotonic clocks.
    StartWithin(Span),
}

/// # Faults
impl<M: Machine> Simulation<M> {
    /// Chooses random faults of these kinds, in place of the default ones. Without kinds there are none.
    ///
    /// # Examples
    /// A node without a disk forgets its state in a crash, so this test leaves out crashes and power failures.
    /// [`Self::new`] shows the machine `Gossip`.
    ///
    /// ```
    /// # use interregnum_testkit::gossip::Gossip;
    /// # use interregnum_testkit::prelude::*;
    /// use std::collections::BTreeMap;
    ///
    /// Simulation::<Gossip>::new(3, |_, nodes| nodes)
    ///     .random_faults([ChaosKind::Partition, ChaosKind::Loss, ChaosKind::Pause])
    ///     .invariant("the highest id never falls", BTreeMap::new(), |last, cluster| {
    ///         cluster.nodes().all(|(id, node)| last.insert(id, node.highest) <= Some(node.highest))
    ///     })
    ///     .assert_holds(0..20);
    /// ```
    pub fn random_faults(mut self, kinds: impl IntoIterator<Item = ChaosKind>) -> Self {
        self.requests.random_faults = Some(Vec::from_iter(kinds));
        self
    }

    /// Adds kinds of random faults to the default ones. For those of clocks, use [`Self::assumes_clocks`]: without it, rates
    /// are wrong by up to 50 %.
    pub fn further_faults(mut self, kinds: impl IntoIterator<Item = ChaosKind>) -> Self {
        self.requests.further_faults.get_or_insert_default().extend(kinds);
        self
    }

    /// Adds random faults of sockets to the other random faults, for nodes that run programs. [`SocketFault::ALL`] has all
    /// of them. [`Self::faults`] can list them without this call. By default none is drawn, except for
    /// [`SocketFault::TcpReset`] in a test with real programs.
    ///
    /// [`SocketFault::NewAddress`] acts at restarts, so it needs crashes or power failures besides.
    pub fn socket_faults(mut self, faults: impl IntoIterator<Item: Borrow<SocketFault>>) -> Self {
        for fault in faults {
            self.requests.socket_faults.insert(*fault.borrow());
        }
        self
    }

    /// Adds random restarts of real programs by [`Fault::sigterm`] to the other random faults.
    pub fn random_sigterms(mut self) -> Self {
        self.requests.has_random_sigterms = true;
        self
    }

    /// Lets the wall clocks of all nodes and services begin at midnight UTC of this day, for example so that a certificate
    /// is valid. By default they begin on 14 November 2023, at 22:13:20 UTC.
    ///
    /// # Panics
    /// If there is no such day, or if the year is not from 1971 to 2200.
    #[track_caller]
    pub fn starts_on(self, year: u16, month: u8, day: u8) -> Self {
        let Some(start) = date::midnight(year, month, day) else {
            panic!(
                "`starts_on` got {year}-{month:02}-{day:02}, expected a day of the years 1971 to 2200"
            );
        };
        Self { wall_clock_start: Some(start), ..self }
    }

    /// States what the protocol assumes about clocks, and makes them as wrong as that allows. `drift` is the most by which one
    /// clock is faster than another: `Ppm(10_000)` is 1 %. By default all clocks are right.
    pub fn assumes_clocks(mut self, drift: Ppm, wall: WallClocks) -> Self {
        // With errors of ±e, the fastest clock gains (1 + e) / (1 - e) - 1 on the slowest.
        let error = u64::from(drift.0) * 1_000_000 / (2_000_000 + u64::from(drift.0));
        let rate_ppm = u32::try_from(error).unwrap_or(u32::MAX);
        let wall_offset = match wall {
            WallClocks::MayStep => None,
            WallClocks::StartWithin(time) => Some(time.mul_div_floor(1, 2)),
        };
        self.requests.clocks = Some(ClockErrors { rate_ppm, wall_offset });
        self
    }

    /// Lists faults. There are no random ones besides, unless [`Self::random_faults`], [`Self::further_faults`] or
    /// [`Self::socket_faults`] asks for them.
    ///
    /// # Examples
    /// Node 2 is cut off for a second, and then node 0 crashes and stays down for 300 ms.
    /// [`Self::new`] shows the machine `Gossip`.
    ///
    /// ```
    /// # use interregnum_testkit::gossip::Gossip;
    /// # use interregnum_testkit::prelude::*;
    /// Simulation::<Gossip>::new(3, |_, nodes| nodes)
    ///     .faults([
    ///         Fault::isolate(Target::from(2)).at(Span::millis(50)).lasting(Span::secs(1)),
    ///         Fault::crash(Target::from(0)).at(Span::millis(1500)).lasting(Span::millis(300)),
    ///     ])
    ///     .needs_all_nodes()
    ///     .eventually("all nodes have heard of node 2", Span::secs(2), |cluster| {
    ///         cluster.all(|node| node.highest == NodeId(2))
    ///     })
    ///     .assert_holds(0..5);
    /// ```
    pub fn faults(mut self, faults: impl IntoIterator<Item = Fault>) -> Self {
        self.requests.faults.get_or_insert_default().extend(faults);
        self
    }

    /// Sets the time of the faults. It should be many times the protocol's longest timeout. Random faults last 5 s by default,
    /// and 20 s in a test with real programs.
    ///
    /// # Examples
    /// The only timer of this protocol takes 100 ms, so two seconds of faults are enough.
    /// [`Self::new`] shows the machine `Gossip`.
    ///
    /// ```
    /// # use interregnum_testkit::gossip::Gossip;
    /// # use interregnum_testkit::prelude::*;
    /// Simulation::<Gossip>::new(3, |_, nodes| nodes)
    ///     .lasting(Span::secs(2))
    ///     .invariant("no node goes below its own id", (), |(), cluster| {
    ///         cluster.nodes().all(|(id, node)| node.highest >= id)
    ///     })
    ///     .assert_holds(0..20);
    /// ```
    pub fn lasting(mut self, time: Span) -> Self {
        self.requests.lasting = Some(time);
        self
    }

    /// Lets each call of `rarely` return false, as in production.
    pub fn without_rare_paths(self) -> Self {
        self.edit_scenario(|scenario| scenario.set_rare_paths(RarePaths::Drawn(false)))
    }

    /// Keeps the messages of each link in order, and duplicates none by default, as TCP does. Messages may still be lost,
    /// as when a connection breaks.
    pub fn ordered_links(self) -> Self {
        Self { has_ordered_links: true, ..self }
    }

    /// Like [`Self::ordered_links`], but a connection that loses a message also loses all later ones, and both ends learn that
    /// it broke and came back. `news` makes the message that tells them. It seems to come from the other end.
    pub fn connections(self, news: fn(ConnectionNews) -> M::Message) -> Self {
        Self {
            connection_news: Some(Box::new(move |it| Erased::new(news(it)))),
            ..self.ordered_links()
        }
    }

    /// Lets requests arrive at random times, with this mean number in a second. Each one waits for a free client. This is the
    /// scenario's `workload.rate`.
    pub fn request_rate(self, per_second: u32) -> Self {
        self.edit_scenario(move |it| _ = it.workload.insert(Rate::FIELD.into(), per_second.into()))
    }

    /// Lets each node need this time for each message and call, one after the other. This is the scenario's `cluster.per_message`.
    pub fn per_message(self, time: Span) -> Self {
        self.edit_scenario(move |it| it.cluster.per_message = Some(scenario::Duration(time)))
    }

    /// Limits the rate at which each node sends. [`Machine::message_bytes`] gives messages their sizes. This is the scenario's
    /// `network.bandwidth`.
    pub fn bandwidth(self, bits_per_second: u64) -> Self {
        self.edit_scenario(move |it| it.network.bandwidth = Some(Bandwidth(bits_per_second)))
    }

    /// Changes any field of the scenario, such as the delays of the network. A `clocks.rate_ppm` above zero also limits random
    /// faults of clocks.
    ///
    /// `change` gets the scenario of all other calls, earlier and later ones. If it overrides a value that another method
    /// sets, the test fails. It does not see the file of [`Self::based_on_file`], to which its changes are added afterwards.
    pub fn edit_scenario(mut self, change: impl Fn(&mut Scenario) + Send + Sync + 'static) -> Self {
        self.requests.editors.push(Arc::new(change));
        self
    }

    /// Runs this scenario file, such as the reduced one of an earlier failure. Its own seed is run first. All properties must
    /// hold, even if the file expects a failure. Planted bugs are not tried; for that, use [`Self::based_on_file`].
    ///
    /// A file with a `seed` is one recorded run, so other methods do not change it, and the test warns about them. To a file
    /// without a seed, the methods add their listed faults and changes, and the fields that the file leaves open. The file
    /// always decides if there are random faults, and how many nodes are spares.
    pub fn scenario_file(self, path: impl Into<PathBuf>) -> Self {
        Self { scenario_file: Some(path.into()), is_regression: true, ..self }
    }

    /// Like [`Self::scenario_file`], for a file that describes the whole test. As in a test without a file, the runs must
    /// catch each planted bug, and random faults must make each `sometimes` true.
    pub fn based_on_file(self, path: impl Into<PathBuf>) -> Self {
        Self { is_regression: false, ..self.scenario_file(path) }
    }
}
