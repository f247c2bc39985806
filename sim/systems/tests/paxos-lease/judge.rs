//! Tests of the lease check and of L5 with scripted events. Each test has events that must pass and events that must
//! not.

use interregnum_core::paxos_lease::{
    Ballot, Call, Config, CorrectRules, Fact, LossReason, Message, PaxosLease, Reply, Settings,
    StartNumber, Terms,
};
use interregnum_sim::check::leases::LeaseCheck;
use interregnum_sim::check::{CopyableCheck, Finding, StillCluster};
use interregnum_sim::cluster::event::MessageId;
use interregnum_sim::prelude::*;
use interregnum_systems::paxos_lease::internals::{BallotCheck, lease_check};

type Machine = PaxosLease<CorrectRules>;

const GRANT: Span = Span::millis(100);

/// Events in a cluster of three nodes, passed to a check.
struct LeaseScript<C = LeaseCheck<Machine, Ballot>> {
    cluster: StillCluster<Machine>,
    check: C,
    report: Report,
}

fn main(node: u8) -> ProcessId {
    ProcessId::main(NodeId(node))
}

fn ballot(counter: u32, node: u8) -> Ballot {
    Ballot { counter, restart: StartNumber(1), node: NodeId(node) }
}

const TERMS: Terms = Terms { grant: GRANT, rate: Ppm(0) };

fn prepare(ballot: Ballot) -> Message {
    Message::Prepare { ballot, terms: TERMS }
}

fn accept(ballot: Ballot) -> Message {
    Message::Accept { ballot, terms: TERMS }
}

impl LeaseScript {
    fn new() -> Self {
        Self::with_check(lease_check(3, TERMS))
    }
}

impl<C: Check<Machine>> LeaseScript<C> {
    fn with_check(check: C) -> Self {
        let config =
            |node| Config::new(node, Settings::default(), CorrectRules).expect("good settings");
        let cluster = StillCluster::new(3, 0, config);
        let mut script = Self { cluster, check, report: Report::default() };
        for node in 0..3 {
            script.observe(&Event::Booted { process: main(node), incarnation: 1 })
        }
        script
    }

    fn observe(&mut self, event: &Event<'_, Machine>) {
        self.check.observe(event, self.cluster.view(), &mut self.report);
    }

    fn sent(&mut self, from: u8, to: u8, message: Message) -> &mut Self {
        let id = MessageId(0);
        let from = main(from);
        let to = main(to);
        self.observe(&Event::Sent { id, from, to, message: &message });
        self
    }

    fn delivered(&mut self, from: u8, to: u8, message: Message) {
        let id = MessageId(0);
        self.observe(&Event::Delivered { id, from: main(from), to: main(to), message: &message });
    }

    fn wait(&mut self, millis: u64) -> &mut Self {
        self.cluster.wait(Span::millis(millis));
        self
    }

    /// `node` asks for the lease in its ballot. Node `by` promises the ballot and then accepts the lease.
    fn gets_lease(&mut self, counter: u32, node: u8, by: u8) -> &mut Self {
        let ballot = ballot(counter, node);
        self.sent(node, by, prepare(ballot))
            .sent(by, node, Message::Promise { ballot, live: None })
            .sent(node, by, accept(ballot))
            .sent(by, node, Message::Accepted { ballot })
    }

    fn claims_lease(&mut self, counter: u32, node: u8, millis: u64) -> &mut Self {
        let clock = LocalTime((u64::from(node) << 40) + self.cluster.now.0);
        let until = Deadline::after(clock, Span::millis(millis));
        let fact = Fact::Held { ballot: ballot(counter, node), until };
        self.observe(&Event::Fact { process: main(node), fact: &fact });
        self
    }

    fn acts_for_client(&mut self, counter: u32, node: u8, paused: bool) -> &mut Self {
        let id = CallId(1);
        let process = main(node);
        self.observe(&Event::Called { process, id, call: &Call::Act });
        if paused {
            self.observe(&Event::Paused { process });
            self.wait(500);
            self.observe(&Event::Resumed { process });
        }
        let reply = Reply::Acted { ballot: ballot(counter, node) };
        self.observe(&Event::Replied { process, id, reply: &reply });
        self
    }

    fn restarts(&mut self, node: u8) -> &mut Self {
        self.observe(&Event::Crashed { process: main(node), why: CrashCause::Crash });
        self.observe(&Event::Booted { process: main(node), incarnation: 2 });
        self
    }

    /// Returns the id of the violated property, if any.
    fn violation(&mut self) -> Option<&'static str> {
        std::mem::take(&mut self.report).failure().map(|failure| failure.property.id)
    }
}

#[test]
fn a_lease_can_be_taken_over_when_it_has_ended() {
    let mut script = LeaseScript::new();
    script
        .gets_lease(1, 0, 1)
        .claims_lease(1, 0, 100)
        .acts_for_client(1, 0, false)
        .wait(100)
        .gets_lease(2, 2, 1)
        .claims_lease(2, 2, 100);
    assert_eq!(script.acts_for_client(2, 2, false).violation(), None);
}

#[test]
fn two_holders_at_once_are_detected() {
    let mut script = LeaseScript::new();
    script.gets_lease(1, 0, 1).claims_lease(1, 0, 100).wait(50).gets_lease(2, 2, 1);
    assert_eq!(script.violation(), Some("L2"), "node 1 grants node 2 a lease too early");
    assert_eq!(script.claims_lease(2, 2, 100).violation(), Some("L1"));
}

#[test]
fn claims_and_actions_without_a_majority_are_detected() {
    let mut script = LeaseScript::new();
    script.sent(0, 1, prepare(ballot(1, 0)));
    script.sent(0, 1, accept(ballot(1, 0)));
    assert_eq!(
        script.claims_lease(1, 0, 100).violation(),
        Some("L2"),
        "only its own acceptor granted it"
    );
    let mut script = LeaseScript::new();
    script.gets_lease(1, 0, 1).claims_lease(1, 0, 100).wait(101);
    assert_eq!(
        script.acts_for_client(1, 0, false).violation(),
        Some("L2"),
        "what was granted has ended"
    );
    let mut script = LeaseScript::new();
    script.gets_lease(1, 0, 1);
    assert_eq!(
        script.acts_for_client(1, 0, false).violation(),
        Some("L1"),
        "the node never reported to hold the lease"
    );
}

/// If the node acts on its claim, that violation is reported first. Otherwise, the claim itself is reported at the
/// end.
#[test]
fn a_claim_that_lasts_too_long_is_detected() {
    for (after, millis, violation) in [(0, 100, None), (0, 101, Some("L2")), (5, 96, Some("L2"))] {
        let mut script = LeaseScript::new();
        script
            .gets_lease(1, 0, 1)
            .wait(after)
            .claims_lease(1, 0, millis)
            .acts_for_client(1, 0, false);
        assert_eq!(script.violation(), None);
        script.check.finish(script.cluster.view(), &mut script.report);
        assert_eq!(script.violation(), violation, "{millis} ms, {after} ms after the question");
    }
}

#[test]
fn a_claim_without_a_request_is_explained() {
    let claims = |script: &mut LeaseScript, counter| {
        let report = std::mem::take(&mut script.claims_lease(counter, 0, 50).report);
        let failure = report.failure().expect("a groundless claim");
        assert_eq!((failure.property.id, failure.finding), ("L1", Finding::InconsistentEvidence));
        failure.what.clone()
    };
    let mut script = LeaseScript::new();
    script.gets_lease(1, 0, 1).gets_lease(2, 0, 1);
    assert!(claims(&mut script, 1).ends_with("it has given up asking for"));
    assert!(claims(&mut script, 3).ends_with("it never asked for"));
    script.sent(0, 1, Message::Release { ballot: ballot(2, 0) });
    assert!(claims(&mut script, 2).ends_with("it has released"));
}

#[test]
fn a_proposers_own_acceptor_must_grant_the_lease_too() {
    let mut script = LeaseScript::new();
    script.sent(0, 1, prepare(ballot(1, 0)));
    script.sent(0, 2, Message::Promise { ballot: ballot(2, 2), live: None });
    script.sent(0, 1, accept(ballot(1, 0)));
    script.sent(1, 0, Message::Accepted { ballot: ballot(1, 0) });
    assert_eq!(script.claims_lease(1, 0, 100).violation(), Some("L2"));
    let mut script = LeaseScript::new();
    script.gets_lease(1, 0, 1).restarts(0).gets_lease(2, 0, 1);
    assert_eq!(script.claims_lease(2, 0, 50).violation(), Some("L2"));
}

#[test]
fn a_late_acceptance_of_an_expired_lease_is_harmless() {
    let mut script = LeaseScript::new();
    script.sent(2, 1, prepare(ballot(3, 2)));
    script.sent(1, 2, Message::Promise { ballot: ballot(3, 2), live: None });
    script.wait(100).restarts(1).wait(100).gets_lease(2, 0, 1).claims_lease(2, 0, 100);
    script.sent(1, 2, Message::Accepted { ballot: ballot(3, 2) });
    assert_eq!(script.acts_for_client(2, 0, false).violation(), None);
}

/// Node 1 granted node 0 the lease. It also records one for node 2, which node 2 had requested before node 1
/// restarted. Node 1 reports that old lease to node 2, which then asks again.
#[test]
fn reporting_an_expired_lease_does_not_permit_a_new_one() {
    let mut script = LeaseScript::new();
    script.sent(2, 1, prepare(ballot(3, 2)));
    script.sent(1, 2, Message::Promise { ballot: ballot(3, 2), live: None });
    script.wait(100).restarts(1).wait(100).gets_lease(2, 0, 1).claims_lease(2, 0, 100);
    script.sent(1, 2, Message::Accepted { ballot: ballot(3, 2) });
    let live = Some(ballot(3, 2));
    let ballot = ballot(4, 2);
    script.sent(2, 1, prepare(ballot));
    assert_eq!(script.sent(1, 2, Message::Promise { ballot, live }).violation(), None);
    script.sent(2, 1, accept(ballot));
    assert_eq!(script.sent(1, 2, Message::Accepted { ballot }).violation(), Some("L2"));
}

/// A release ends only the lease of the ballot that it names.
#[test]
fn a_release_ends_one_ballot_only() {
    let mut script = LeaseScript::new();
    script
        .gets_lease(1, 2, 1)
        .wait(100)
        .restarts(1)
        .wait(100)
        .gets_lease(1, 0, 1)
        .claims_lease(1, 0, 100);
    script.sent(1, 2, Message::Accepted { ballot: ballot(1, 2) });
    script.delivered(2, 1, Message::Release { ballot: ballot(1, 2) });
    assert_eq!(script.acts_for_client(1, 0, false).violation(), None);
    let ballot = ballot(2, 2);
    script.sent(2, 1, prepare(ballot));
    assert_eq!(script.sent(1, 2, Message::Promise { ballot, live: None }).violation(), Some("L2"));
}

#[test]
fn a_node_cannot_release_the_lease_of_another() {
    for (from, violation) in [(0, Some("L2")), (2, None)] {
        let mut script = LeaseScript::new();
        script.gets_lease(1, 0, 1).claims_lease(1, 0, 100);
        script.sent(from, 1, Message::Release { ballot: ballot(1, 0) });
        assert_eq!(
            script.acts_for_client(1, 0, false).violation(),
            violation,
            "released by n{from}"
        );
    }
}

#[test]
fn a_property_is_exercised_only_if_it_could_be_violated() {
    let exercised = |script: &LeaseScript| {
        let tallies = Check::<Machine>::tallies(&script.check);
        tallies.iter().map(|counts| counts.exercised).collect::<Vec<_>>()
    };
    let mut script = LeaseScript::new();
    script.gets_lease(1, 0, 1).claims_lease(1, 0, 100);
    assert_eq!(exercised(&script), [0, 1, 0], "no other node asks, and none must be silent");
    script.sent(2, 1, prepare(ballot(2, 2))).acts_for_client(1, 0, false);
    assert_eq!(exercised(&script), [1, 2, 0]);
    script.restarts(1).delivered(2, 1, prepare(ballot(2, 2)));
    assert_eq!(exercised(&script), [1, 2, 1]);
    script.wait(100).delivered(2, 1, prepare(ballot(2, 2)));
    script.sent(1, 2, Message::Promise { ballot: ballot(2, 2), live: None });
    assert_eq!(exercised(&script), [1, 2, 1], "it may answer again");
}

#[test]
fn fingerprints_depend_on_live_leases_only() {
    let fingerprint = |script: &LeaseScript| {
        let mut hasher = FingerprintHasher::new();
        let view = script.cluster.view();
        CopyableCheck::fold(&script.check, view, &mut hasher);
        hasher.fingerprint()
    };
    let mut one_lease = LeaseScript::new();
    one_lease.gets_lease(1, 0, 1);
    let mut two_leases = LeaseScript::new();
    two_leases.gets_lease(1, 0, 1).gets_lease(2, 0, 1);
    assert_ne!(fingerprint(&one_lease), fingerprint(&two_leases), "two grants are not one");
    let mut later = LeaseScript::new();
    later.wait(7).gets_lease(1, 0, 1);
    assert_eq!(fingerprint(&one_lease), fingerprint(&later), "only how much is left matters");
    assert_ne!(fingerprint(&one_lease), fingerprint(one_lease.wait(1)));
    // Promises last for the whole life of a process. All leases have ended.
    let mut expired = LeaseScript::new();
    expired.gets_lease(1, 0, 1).wait(100);
    let mut expired_long_ago = LeaseScript::new();
    expired_long_ago.gets_lease(1, 0, 1).claims_lease(1, 0, 50).wait(900);
    assert_eq!(fingerprint(&expired), fingerprint(&expired_long_ago));
    // Old leases do not matter again after a restart of the acceptor, which had only given promises since.
    let mut promised = LeaseScript::new();
    promised.sent(0, 1, prepare(ballot(1, 0)));
    promised.sent(1, 0, Message::Promise { ballot: ballot(1, 0), live: None });
    assert_eq!(
        fingerprint(expired.restarts(1)),
        fingerprint(promised.sent(0, 2, accept(ballot(1, 0))).wait(100).restarts(1))
    );
}

#[test]
fn a_restarted_node_that_answers_too_soon_is_detected() {
    for (after, violation) in [(99, Some("L3")), (100, None)] {
        let mut script = LeaseScript::new();
        script.gets_lease(1, 0, 1).restarts(1).wait(after);
        script.sent(1, 2, Message::Refused { ballot: ballot(1, 2), promised: ballot(2, 0) });
        assert_eq!(script.violation(), violation, "{after}");
    }
    let mut script = LeaseScript::new();
    script.restarts(1).sent(1, 2, Message::Promise { ballot: ballot(1, 2), live: None });
    assert_eq!(script.violation(), None, "the node had granted nothing before");
}

#[test]
fn late_answers_of_paused_nodes_are_not_judged_and_released_leases_are_free() {
    let mut script = LeaseScript::new();
    script.gets_lease(1, 0, 1).claims_lease(1, 0, 100).acts_for_client(1, 0, true);
    assert_eq!(script.violation(), None);
    let mut script = LeaseScript::new();
    script.gets_lease(1, 0, 1).claims_lease(1, 0, 100);
    let lost = Fact::Lost { ballot: ballot(1, 0), why: LossReason::Released };
    script.observe(&Event::Fact { process: main(0), fact: &lost });
    script.sent(0, 1, Message::Release { ballot: ballot(1, 0) });
    script.delivered(0, 1, Message::Release { ballot: ballot(1, 0) });
    assert_eq!(script.gets_lease(2, 2, 1).claims_lease(2, 2, 100).violation(), None);
}

#[test]
fn a_reused_ballot_is_detected() {
    let request = |script: &mut LeaseScript<BallotCheck>, to, ballot| {
        script.sent(0, to, prepare(ballot)).violation()
    };
    let in_later_life =
        |ballot: Ballot, restart| Ballot { restart: StartNumber(restart), ..ballot };
    let script = || {
        let mut script = LeaseScript::with_check(BallotCheck::new(3));
        for to in [1, 2] {
            assert_eq!(request(&mut script, to, ballot(4, 0)), None, "one question to two nodes");
        }
        script
    };
    for (to, ballot, violation) in [
        (1, ballot(5, 0), None),
        (1, in_later_life(ballot(4, 0), 2), None),
        (1, ballot(4, 0), Some("L5")),
        (2, ballot(3, 0), Some("L5")),
        (2, ballot(5, 1), Some("L5")),
    ] {
        assert_eq!(request(&mut script(), to, ballot), violation, "{ballot} to n{to}");
    }
    for (ballot, violation) in [
        (in_later_life(ballot(1, 0), 2), None),
        (ballot(5, 0), Some("L5")),
        (ballot(4, 0), Some("L5")),
    ] {
        let mut script = script();
        script.restarts(0);
        assert_eq!(request(&mut script, 2, ballot), violation, "{ballot} after a restart");
    }
}
