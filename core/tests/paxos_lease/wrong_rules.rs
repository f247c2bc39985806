//! Wrong rules that `scenarios/audit/paxos-lease` does not plant, each with a schedule that leads to two holders.

use super::{Cluster, cluster};
use crate::harness::{A, B, C};
use interregnum_core::NodeId;
use interregnum_core::paxos_lease::{
    AcceptorRules, Ballot, CorrectRules, ProposerRules, Rules, Timer,
};

/// The correct rules, except for those that a field replaces.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash)]
struct WrongRules {
    accepts_without_promise: bool,
    tells_of_last_lease: bool,
    is_open_by_name: bool,
    is_always_open: bool,
}

impl Rules for WrongRules {}

impl AcceptorRules for WrongRules {
    fn promised_by_accepting(&self, promised: Ballot, ballot: Ballot) -> Ballot {
        match self.accepts_without_promise {
            true => promised,
            false => CorrectRules.promised_by_accepting(promised, ballot),
        }
    }

    fn tells_of_others(&self) -> bool {
        !self.tells_of_last_lease && CorrectRules.tells_of_others()
    }
}

impl ProposerRules for WrongRules {
    fn is_open(&self, live: Option<Ballot>, renewed: Option<Ballot>, me: NodeId) -> bool {
        self.is_always_open
            || (self.is_open_by_name && live.is_some_and(|live| live.node == me))
            || CorrectRules.is_open(live, renewed, me)
    }
}

fn holders(cluster: &Cluster<WrongRules>) -> Vec<NodeId> {
    cluster.ids().filter(|id| cluster.held_ballot(*id).is_some()).collect()
}

/// B grants the lease to A. Then C, which has not heard of it, asks B.
#[test]
fn ignoring_live_leases_leads_to_two_holders() {
    for (is_always_open, expected) in [(false, &[A][..]), (true, &[A, C])] {
        let mut cluster =
            cluster(&WrongRules { is_always_open, ..WrongRules::default() }, 3).started();
        for proposer in [A, C] {
            cluster.fire(proposer, Timer::Attempt);
            cluster.settle_among(&[proposer, B]);
        }
        assert_eq!(holders(&cluster), expected);
    }
}

/// A and C promise A's ballot, and A's accept to C is delayed. Meanwhile A promises B a higher ballot, and C
/// records B's lease. Then C receives A's old accept, and A asks for the lease again. Returns the holders.
fn an_old_accept_hides_a_lease(rules: WrongRules) -> Vec<NodeId> {
    let mut cluster = cluster(&rules, 3).started();
    cluster.fire(A, Timer::Attempt);
    cluster.deliver_between(A, C);
    cluster.deliver_between(C, A);
    let late_accept = cluster.take_between(A, C);
    cluster.in_flight.clear();
    cluster.pass(22);
    cluster.fire(B, Timer::Attempt);
    cluster.in_flight.retain(|envelope| envelope.to == A);
    cluster.deliver_between(B, A);
    cluster.deliver_between(A, B);
    cluster.settle_among(&[B, C]);
    cluster.deliver(late_accept);
    cluster.in_flight.clear();
    cluster.fire(A, Timer::Attempt);
    cluster.settle_among(&[A, C]);
    holders(&cluster)
}

/// An accept below the promise hides a recorded lease behind that of another node. Three rules prevent harm:
/// promising by accepting, reporting other owners first, and not accepting a lease by its owner's name alone.
#[test]
fn one_wrong_rule_of_three_is_harmless() {
    let by_name = WrongRules { is_open_by_name: true, ..WrongRules::default() };
    let without_promise = WrongRules { accepts_without_promise: true, ..WrongRules::default() };
    let all_three =
        WrongRules { is_open_by_name: true, tells_of_last_lease: true, ..without_promise };
    assert_eq!(an_old_accept_hides_a_lease(by_name), [B]);
    assert_eq!(an_old_accept_hides_a_lease(without_promise), [B]);
    assert_eq!(an_old_accept_hides_a_lease(all_three), [A, B]);
}
