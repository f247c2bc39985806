//! The machines of the election, and their times. All times follow from the term.

use interregnum_core::behaviour::Adaptation;
use interregnum_core::consensus::{ClientId, RequestId};
use interregnum_core::encoded::{EncodedMachineConfig, encode, encode_records};
use interregnum_core::leadership::{
    self, ChangingLog, Config, CorrectRules, Epoch, LeadershipProcess, ProcessLayout, RoleKey,
    RoleName, Terms,
};
use interregnum_core::paxos::eras::{self, DiskNumber};
use interregnum_core::{DiskPlace, Layers, Machine, NodeId, Ppm, Span, Window, paxos};
use serde::Serialize;
use serde::de::DeserializeOwned;
use std::time::Duration;

type Log<N = RoleName> = ChangingLog<CorrectRules, N>;
pub(crate) type Process<N = RoleName> = LeadershipProcess<CorrectRules, N, Log<N>>;
pub(crate) type Service = leadership::Service<CorrectRules, RoleName, Log>;
pub(crate) type Call<N = RoleName> = <Process<N> as Machine>::Call;
pub(crate) type Record = <Process as Machine>::Record;
pub(crate) type Notice = <Process as Machine>::Notice;

/// The largest error of a clock's rate. `chrony` may change the rate by 83,333 ppm.
pub(crate) const CLOCK_ERROR: Ppm = Ppm(100_000);

/// The most slots between two snapshots. Up to version 0.1.2, clusters had this interval with any term.
pub(crate) const MAX_SNAPSHOT_INTERVAL: u64 = 1_000;
/// The slots in a log just before a snapshot. The number is fixed, so that a log still fits after a change of the term.
const LOG_SLOTS: u64 = 1_500;

/// The configuration of one node.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Election {
    pub(crate) node: NodeId,
    /// The number of founders. A client does not use it.
    pub(crate) node_count: u8,
    pub(crate) term: Span,
    pub(crate) snapshot_interval: u64,
    pub(crate) adaptation: Adaptation,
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

/// Returns the number of slots between two snapshots.
///
/// After a restart of all nodes, the leader of the log proposes each slot since the last snapshot again. Sessions are not
/// renewed meanwhile, so a short term needs few slots.
pub(crate) fn snapshot_interval(term: Span) -> u64 {
    let slots = heartbeat(term).min.as_nanos() / Span::micros(250).as_nanos();
    slots.min(MAX_SNAPSHOT_INTERVAL)
}

/// Returns the number of slots below a snapshot that stay in the log.
pub(crate) const fn retained_slots(snapshot_interval: u64) -> u64 {
    LOG_SLOTS - snapshot_interval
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

/// Returns the call that asks the leader of the log for a change of the members.
pub(crate) fn encode_stop(stop: eras::Stop) -> Vec<u8> {
    let client = ClientId(0);
    let request = RequestId(stop.era + 1);
    let call = paxos::Call::Submit { client, request, command: eras::Command::Stop(stop.into()) };
    encode::<Call>(&Layers::Lower(call)).expect("a call has an encoding")
}

impl Election {
    pub(crate) fn new(node: NodeId, node_count: u8, term: Span) -> Self {
        Self {
            node,
            node_count,
            term,
            snapshot_interval: snapshot_interval(term),
            adaptation: Adaptation::Full,
        }
    }

    fn config(self) -> Config<CorrectRules> {
        // The host keeps clusters apart, so the log's own number stays the default, as in the simulator.
        let settings = paxos::Settings {
            members: self.node_count,
            heartbeat: heartbeat(self.term),
            stall_rounds: 2,
            snapshot_interval: self.snapshot_interval,
            retained: retained_slots(self.snapshot_interval),
            ..paxos::Settings::default()
        };
        let log = paxos::Config::new(paxos::CorrectRules, NodeId(0), settings);
        Config {
            rules: CorrectRules,
            log: log
                .expect("the nodes and the term were checked")
                .for_node(self.node)
                .with_adaptation(self.adaptation),
            terms: Terms { session: self.term, rate: CLOCK_ERROR, beat: beat(self.term) },
            form: ProcessLayout::Processes,
            homes: None,
        }
    }

    pub(crate) fn machine<N: RoleKey + Serialize + DeserializeOwned>(self) -> EncodedMachineConfig {
        EncodedMachineConfig::of::<Process<N>>(self.config())
    }

    /// Returns the records of the service before its first start. Founders do not use `disk`.
    pub(crate) fn initial_records<N: RoleKey + Serialize + DeserializeOwned>(
        self,
        disk: DiskNumber,
    ) -> Vec<(DiskPlace, Vec<u8>)> {
        let log = eras::initial_records(&self.config().log, disk);
        let records: Vec<_> =
            leadership::with_first_start::<CorrectRules, N, Log<N>>(log).collect();
        encode_records(&records).expect("records have an encoding")
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use interregnum_core::encoded::{Encodable, decode};
    use proptest::prelude::*;
    use proptest::test_runner::{Config, RngSeed};

    type Fixed = LeadershipProcess<CorrectRules, RoleName>;

    /// Requires that bytes which a node with fixed members decodes mean the same to one with eras. Returns true if it does.
    fn means_the_same<F: Encodable, C: Encodable>(bytes: &[u8]) -> bool {
        let fixed = decode::<F>(bytes);
        let changing = decode::<C>(bytes);
        let fixed = fixed.map(|it| encode(&it));
        let changing = changing.map(|it| encode(&it));
        assert!(fixed.is_none() || fixed == changing, "{bytes:?}");
        fixed.is_some()
    }

    #[test]
    fn a_short_term_has_frequent_snapshots_and_room_for_the_log_of_a_long_one() {
        let log = |seconds| Election::new(NodeId(0), 3, Span::secs(seconds)).config().log;
        assert_eq!(log(1).settings().snapshot_interval, 100);
        assert_eq!(log(10).settings().snapshot_interval, MAX_SNAPSHOT_INTERVAL);
        assert_eq!(log(1).max_log_length(), log(3_600).max_log_length());
    }

    proptest! {
        #![proptest_config(Config { cases: 8, rng_seed: RngSeed::Fixed(1), failure_persistence: None, ..Config::default() })]

        #[test]
        fn era_zero_has_the_bytes_of_fixed_members(all in prop::collection::vec(prop::collection::vec(0..14_u8, 1..12), 3_000)) {
            let mut messages = 0;
            let mut records = 0;
            for bytes in all.iter().map(|rest| [&[0], &rest[..]].concat()) {
                messages += u32::from(means_the_same::<<Fixed as Machine>::Message, <Process as Machine>::Message>(&bytes));
                records += u32::from(means_the_same::<<Fixed as Machine>::Record, Record>(&bytes));
            }
            prop_assert!(messages > 0 && records > 0);
        }
    }
}
