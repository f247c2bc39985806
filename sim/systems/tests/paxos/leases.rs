//! Tests of the lease check with scripted events of Paxos: two nodes must never hold the lease at the same true time,
//! and a holder needs the grants of a majority.

use super::script::ballot;
use interregnum_core::consensus::LogSlot;
use interregnum_core::kv::Kv;
use interregnum_core::paxos::{
    Ballot, Body, ClusterId, Config, CorrectRules, Fact, Lease, Message, Paxos, Settings,
};
use interregnum_core::{NodeId, Ppm, ProcessId, Span};
use interregnum_paxos::internals::lease_check;
use interregnum_sim::check::leases::LeaseCheck;
use interregnum_sim::check::{Check, Failure, Finding, Report, StillCluster};
use interregnum_sim::cluster::event::{Event, MessageId};

type Machine = Paxos<Kv, CorrectRules>;

/// The duration of a grant, and the time for which a leader relies on it.
const GRANT: Span = Span::millis(100);
const HELD: Span = Span::millis(90);

const BOTH: &str = "n0 and n2 both hold";

/// Events in a cluster of three nodes, in which node 1 first grants a lease to node 0 and then to node 2.
struct LeaseScript {
    cluster: StillCluster<Machine>,
    leases: LeaseCheck<Machine, Ballot>,
    report: Report,
}

impl LeaseScript {
    /// Creates a cluster in which the clock of node 0 runs fast by `ppm`.
    fn new(ppm: i32) -> Self {
        let config =
            |node| Config::new(CorrectRules, node, Settings::default()).expect("good settings");
        let cluster = StillCluster::new(3, ppm, config);
        let terms = Lease { grant: GRANT, guard: GRANT - HELD, rate: Ppm(0) };
        Self { cluster, leases: lease_check(3, &terms), report: Report::default() }
    }

    fn observe(&mut self, event: &Event<'_, Machine>) {
        self.leases.observe(event, self.cluster.view(), &mut self.report);
    }

    fn sent(&mut self, from: u8, to: u8, body: Body<Kv>) {
        let message = &Message { cluster: ClusterId(1), body };
        let id = MessageId(0);
        let from = main(from);
        let to = main(to);
        self.observe(&Event::Sent { id, from, to, message });
        self.observe(&Event::Delivered { id, from, to, message });
    }

    /// A heartbeat reaches node 1.
    fn receives_heartbeat(&mut self, ballot: Ballot, sequence: u64) -> &mut Self {
        let heartbeat = Body::Heartbeat { ballot, sequence, chosen_upto: LogSlot::ZERO };
        self.sent(ballot.node.0, 1, heartbeat);
        self
    }

    /// The owner of `ballot` asks node 1 for a grant, and gets it.
    fn granted(&mut self, ballot: Ballot) -> &mut Self {
        self.receives_heartbeat(ballot, 1);
        self.sent(1, ballot.node.0, Body::Grant { ballot, sequence: 1 });
        self
    }

    fn claims_lease(&mut self, ballot: Ballot) -> &mut Self {
        let until = self.cluster.local_time(ballot.node).after(HELD);
        self.reports(ballot, &Fact::LeaseHeld { ballot, until })
    }

    fn reports(&mut self, ballot: Ballot, fact: &Fact) -> &mut Self {
        self.observe(&Event::Fact { process: main(ballot.node.0), fact });
        self
    }

    fn wait(&mut self, millis: u64) -> &mut Self {
        self.cluster.wait(Span::millis(millis));
        self
    }

    fn failure(&mut self) -> Option<Failure> {
        let view = self.cluster.view();
        self.leases.finish(view, &mut self.report);
        std::mem::take(&mut self.report).failure().cloned()
    }

    /// Asserts that nothing failed, and that L1 judged this number of claims.
    fn assert_ok(&mut self, claims: u64) {
        assert!(self.failure().is_none(), "{:?}", self.leases);
        let tallies = self.leases.tallies();
        let counts = tallies.iter().find(|counts| counts.property.id == "L1").expect("L1");
        assert_eq!((counts.checked, counts.violated), (claims, 0));
    }

    fn assert_violated(&mut self, property: &str, what: &str) {
        let failure = self.failure().expect("a failure");
        let finding = (failure.property.id, failure.finding);
        assert_eq!(finding, (property, Finding::Violated), "{failure:?}");
        assert!(failure.what.contains(what), "{failure:?}");
    }
}

const fn main(node: u8) -> ProcessId {
    ProcessId::main(NodeId(node))
}

/// Node 0 holds a lease that node 1 granted, and node 1 then grants one to a later leader.
fn two_grants(ppm: i32, apart_ms: u64) -> LeaseScript {
    let mut script = LeaseScript::new(ppm);
    script.granted(ballot(1, 0)).claims_lease(ballot(1, 0));
    script.wait(apart_ms).granted(ballot(2, 2));
    script
}

#[test]
fn two_holders_at_one_instant_are_caught() {
    two_grants(0, 89).claims_lease(ballot(2, 2)).assert_violated("L1", BOTH);
    two_grants(0, 90).claims_lease(ballot(2, 2)).assert_ok(2);
}

/// The same true time, measured by a slow clock and by a fast one.
#[test]
fn holders_are_compared_in_true_time() {
    two_grants(-100_000, 95).claims_lease(ballot(2, 2)).assert_violated("L1", BOTH);
    two_grants(-100_000, 100).claims_lease(ballot(2, 2)).assert_ok(2);
    two_grants(100_000, 85).claims_lease(ballot(2, 2)).assert_ok(2);
}

#[test]
fn a_released_lease_is_no_longer_held() {
    let mut script = two_grants(0, 10);
    script.reports(ballot(1, 0), &Fact::LeaseLost { ballot: ballot(1, 0) });
    script.claims_lease(ballot(2, 2)).assert_ok(2);
}

/// Node 1 delays its answer until its promise is durable. The heartbeats that arrive in the meantime are outdated.
#[test]
fn late_heartbeats_do_not_hide_a_grant() {
    let mut script = LeaseScript::new(0);
    script.receives_heartbeat(ballot(2, 2), 1);
    script
        .receives_heartbeat(ballot(1, 0), 1)
        .receives_heartbeat(ballot(1, 0), 2)
        .receives_heartbeat(ballot(1, 0), 3);
    script.sent(1, 2, Body::Grant { ballot: ballot(2, 2), sequence: 1 });
    script.claims_lease(ballot(2, 2)).assert_ok(1);
}

/// A restarted node does not answer messages from before its restart.
#[test]
fn a_restarted_node_grants_only_what_it_hears() {
    let mut script = LeaseScript::new(0);
    script.receives_heartbeat(ballot(2, 2), 1);
    script.observe(&Event::Booted { process: main(1), incarnation: 2 });
    script.sent(1, 2, Body::Grant { ballot: ballot(2, 2), sequence: 1 });
    script.claims_lease(ballot(2, 2)).assert_violated("L2", "only 1 of 3 nodes");
}

/// A heartbeat that is sent again under the same number counts from the first time.
#[test]
fn a_lease_counts_from_the_first_sending_of_its_heartbeat() {
    let mut script = LeaseScript::new(0);
    script.granted(ballot(1, 0)).wait(10).granted(ballot(1, 0));
    script.claims_lease(ballot(1, 0)).assert_violated("L2", "10ms longer than it may hold it");
}
