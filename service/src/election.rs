//! The machines of the election, and their times. All times follow from the term.

use interregnum_core::encoded::{EncodedMachineConfig, encode, encode_records};
use interregnum_core::leadership::{
    self, Config, CorrectRules, Epoch, LeadershipProcess, ProcessLayout, RoleKey, RoleName, Terms,
};
use interregnum_core::{DiskPlace, Layers, Machine, NodeId, Ppm, Span, Window, paxos};
use serde::Serialize;
use serde::de::DeserializeOwned;
use std::time::Duration;

pub(crate) type Process<N = RoleName> = LeadershipProcess<CorrectRules, N>;
pub(crate) type Service = leadership::Service<CorrectRules, RoleName>;
pub(crate) type Call<N = RoleName> = <Process<N> as Machine>::Call;
pub(crate) type Record = <Process as Machine>::Record;
pub(crate) type Notice = <Process as Machine>::Notice;

/// The largest error of a clock's rate. `chrony` may change the rate by 83,333 ppm.
pub(crate) const CLOCK_ERROR: Ppm = Ppm(100_000);

/// The configuration of one node.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Election {
    pub(crate) node: NodeId,
    pub(crate) node_count: u8,
    pub(crate) term: Span,
}

/// Returns the time between two renewals of a session.
pub(crate) fn beat(term: Span) -> Span {
    term.mul_div_floor(1, 20)
}

/// Returns the range of a heartbeat round of the log. A new leader of the log is found in at most ten rounds, so that
/// sessions outlast the search.
pub(crate) fn heartbeat(term: Span) -> Window {
    Window { min: term.mul_div_floor(1, 40), max: term.mul_div_floor(1, 30) }
}

/// Returns the shortest time between two syncs that store only renewals. It is below two heartbeat rounds, after which the
/// log takes a disk for hanging. With the default term, it allows 2.8 syncs a second.
pub(crate) fn idle_sync_interval(term: Span) -> Span {
    term.mul_div_floor(36, 1_000)
}

/// Returns the epoch that programs see. The generation is its upper half, so it exceeds all epochs of earlier generations.
pub(crate) fn public_epoch(generation: u32, epoch: Epoch) -> u64 {
    (u64::from(generation) << 32) + epoch.0
}

pub(crate) const fn duration(span: Span) -> Duration {
    Duration::from_nanos(span.as_nanos())
}

pub(crate) fn encode_call<N: RoleKey + Serialize + DeserializeOwned>(
    call: leadership::Call<N>,
) -> Vec<u8> {
    encode::<Call<N>>(&Layers::Upper(call)).expect("a call has an encoding")
}

impl Election {
    fn config(self) -> Config<CorrectRules> {
        // The host keeps clusters apart, so the log's own number stays the default, as in the simulator.
        let settings = paxos::Settings {
            members: self.node_count,
            heartbeat: heartbeat(self.term),
            stall_rounds: 2,
            ..paxos::Settings::default()
        };
        let log = paxos::Config::new(paxos::CorrectRules, self.node, settings);
        Config {
            rules: CorrectRules,
            log: log.expect("the nodes and the term were checked"),
            terms: Terms { session: self.term, rate: CLOCK_ERROR, beat: beat(self.term) },
            form: ProcessLayout::Processes,
            homes: None,
        }
    }

    pub(crate) fn machine<N: RoleKey + Serialize + DeserializeOwned>(self) -> EncodedMachineConfig {
        EncodedMachineConfig::of::<Process<N>>(self.config())
    }

    /// Returns the records of the service before its first start.
    pub(crate) fn initial_records<N: RoleKey + Serialize + DeserializeOwned>(
        self,
    ) -> Vec<(DiskPlace, Vec<u8>)> {
        let records: Vec<_> =
            leadership::initial_records::<_, N>(&self.config(), self.node).collect();
        encode_records(&records).expect("records have an encoding")
    }
}
