//! Deposes one leader of real servers after another, each at a chosen moment of its term.
//!
//! The hard bugs of replicated servers need several terms in a row that each leave something behind: a vote, entries that few
//! servers have, or a request without a reply. So each fault waits for the next election, and a deposed leader often stays
//! away until its successor is deposed, too. Two successive majorities then share only one server.

use super::script::{AtSeam, Script, holder_of, one_way, only, reached_by, when};
use crate::cluster::rng::SeededRng;
use crate::plan::FaultList;
use crate::plan::cluster_info::ClusterInfo;
use crate::scenario::{ChaosKind, Fault, SeamTarget, SeamTrigger, Target};
use interregnum_core::Span;

/// The ids of faults to which others refer begin here, far above those of other sources.
const FIRST_ID: u32 = 200_000;
/// A long run has breaks, so that it has about this many series at most.
const MAX_SERIES: u64 = 25;

/// The course of a term until its leader is deposed.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Term {
    /// The leader is deposed before its first message arrives.
    Empty,
    /// It is deposed during its first rounds of messages, which are slow.
    Brief,
    /// It takes requests, but its messages to its peers are lost.
    Mute,
    /// Its messages arrive, but the answers are lost.
    Deaf,
    /// It serves the clients.
    Full,
    /// It serves them while all disks are slow. Then all servers lose power.
    SlowDisks,
    /// It serves them, but one client gets no reply, and repeats its request.
    Unanswered,
    /// It serves them for long, while a follower is down. That follower then needs a snapshot.
    Lagging,
}

/// The terms of the leader at the beginning of a series, with their weights. During later terms, another server is mostly away.
const FIRST_TERMS: [(Term, u32); 6] = [
    (Term::Mute, 30),
    (Term::Deaf, 15),
    (Term::Full, 15),
    (Term::SlowDisks, 10),
    (Term::Unanswered, 15),
    (Term::Lagging, 20),
];
const LATER_TERMS: [(Term, u32); 7] = [
    (Term::Empty, 20),
    (Term::Brief, 20),
    (Term::Mute, 14),
    (Term::Deaf, 8),
    (Term::Full, 22),
    (Term::SlowDisks, 10),
    (Term::Unanswered, 8),
];

/// The way in which a leader is deposed.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Fall {
    Stop,
    /// The leader stops, and the others restart.
    StopOfAll,
    Pause,
    /// The leader loses its peers, but not its clients.
    Cut,
    /// The same, but its packets arrive at the end.
    Clog,
}

/// The election whose winner the faults of one term wait for.
#[derive(Clone, Copy)]
struct Election {
    /// The number of elections since the series began. 0 stands for the present leader.
    nth: u32,
    within: Span,
}

struct Succession<'s> {
    script: Script<'s>,
    role: &'static str,
    failover: Span,
    /// The time of a failover, as the present series assumes it. The trial has measured only one, and that may be a long one.
    pace: Span,
    next_id: u32,
}

/// Returns true if the cluster has a role with a measured failover, and allows the faults that each term needs.
pub(in crate::plan) fn suits(cluster: &ClusterInfo<'_>) -> bool {
    let Some((role, _)) = cluster.survey.failover() else { return false };
    [ChaosKind::Delay, ChaosKind::Partition].iter().all(|kind| cluster.may_hit(role, *kind))
}

/// Returns the faults of one run.
pub(in crate::plan) fn random_faults(cluster: &ClusterInfo<'_>, rng: SeededRng) -> FaultList {
    let Some((role, failover)) = cluster.survey.failover() else { return Vec::new() };
    // The faults begin after time 0, so that the warm-up delays all faults of a series alike.
    let now = Span::micros(1);
    let script = Script { cluster, rng, longest: failover, now, faults: Vec::new() };
    let mut succession = Succession { script, role, failover, pace: failover, next_id: FIRST_ID };
    let mut count = 0;
    while succession.script.now < cluster.chaos_length {
        succession.add_series();
        count += 1;
        let script = &mut succession.script;
        script.now = script.now.max(cluster.chaos_length.mul_div_floor(count, MAX_SERIES));
    }
    succession.script.faults
}

impl Succession<'_> {
    /// Returns a random time between these tenths of the pace.
    fn tenths(&mut self, least: u32, most: u32) -> Span {
        let [least, most] = [least, most].map(|tenths| self.pace.mul_div_floor(tenths.into(), 10));
        self.script.rng.between(least, most).max(Span::micros(1))
    }

    /// Deposes the present leader and some of its successors.
    fn add_series(&mut self) {
        let percent = self.script.one_of([50, 70, 90]);
        self.pace = self.failover.mul_div_floor(percent, 100);
        let count = 1 + self.script.up_to(3);
        let mut length = Span::ZERO;
        for nth in 0..=count {
            let within = length + self.pace.times(3);
            let term_length = self.add_term(Election { nth, within });
            length = length + term_length + self.pace.mul_div_floor(13, 10);
        }
        self.script.wait(length);
    }

    /// Adds the faults of one term, and returns its length.
    fn add_term(&mut self, election: Election) -> Span {
        let weights = if election.nth == 0 { &FIRST_TERMS[..] } else { &LATER_TERMS };
        let term = self.script.weighted(weights).unwrap_or(Term::Full);
        let round_trip = self.script.cluster.round_trip;
        let mut lag =
            self.script.rng.log_uniform(round_trip.mul_div_floor(1, 4), round_trip.times(2));
        let length = match term {
            Term::Empty => round_trip.times(4),
            Term::Brief => {
                lag = self.script.rng.log_uniform(round_trip, round_trip.times(16));
                self.script.rng.between(lag, lag.times(6))
            }
            Term::Mute | Term::Deaf => self.tenths(1, 6),
            Term::Full | Term::SlowDisks => self.tenths(2, 12),
            Term::Unanswered => self.tenths(4, 15),
            Term::Lagging => self.tenths(10, 25),
        };
        // This delay marks the term: the fall waits for its end, and hits its target.
        let id = self.next_id;
        self.next_id += 1;
        let winner = if election.nth == 0 { holder_of(self.role) } else { SeamTarget::Node.into() };
        let delay = Fault::delay(winner.clone(), lag);
        self.add_at(election, Fault { dice: Some(id), ..delay }, length);
        // A deposed leader may still claim the role, so another fault could choose another holder.
        let leader = if election.nth == 0 { Target::Fault(id) } else { winner };
        if let Some(hindrance) = self.hindrance(term, leader) {
            // No message may slip through before the fall.
            let mut lasts = length + round_trip;
            if term == Term::Lagging && self.script.percent(30) {
                // The leader is deposed while the follower catches up.
                lasts = length - self.tenths(1, 4);
            }
            self.add_at(election, hindrance, lasts);
        }
        self.add_fall(term, id, election.within + length.times(2));
        length
    }

    fn hindrance(&mut self, term: Term, leader: Target) -> Option<Fault> {
        let script = &mut self.script;
        let servers = script.programs();
        match term {
            Term::Empty | Term::Mute => Some(one_way(leader, servers)),
            Term::Deaf => Some(one_way(servers, leader)),
            Term::Brief | Term::Full => None,
            Term::SlowDisks => {
                let extra = script.rng.log_uniform(Span::millis(20), Span::millis(150));
                Some(Fault::slow_disk(servers, extra))
            }
            Term::Unanswered => {
                let client = script.rng.choose(&script.cluster.clients())?.clone();
                Some(one_way(servers, client))
            }
            Term::Lagging => Some(Fault::crash(script.cluster.follower_of(self.role))),
        }
    }

    /// Deposes the target of the fault with this id when that fault ends.
    fn add_fall(&mut self, term: Term, id: u32, within: Span) {
        let cluster = self.script.cluster;
        let if_allowed = |kind, weight| if cluster.may_hit(self.role, kind) { weight } else { 0 };
        let weights = [
            (Fall::Stop, if_allowed(ChaosKind::Crash, 15)),
            (Fall::StopOfAll, if_allowed(ChaosKind::Crash, 25)),
            (Fall::Pause, if_allowed(ChaosKind::Pause, 10)),
            (Fall::Cut, if_allowed(ChaosKind::Loss, 35)),
            (Fall::Clog, if_allowed(ChaosKind::Clog, 20)),
        ];
        let mut fall = self.script.weighted(&weights).unwrap_or(Fall::Stop);
        if term == Term::SlowDisks && cluster.may_hit(self.role, ChaosKind::Crash) {
            fall = Fall::StopOfAll;
        }
        let mut away = self.tenths(12, 24);
        let script = &mut self.script;
        let leader = Target::Fault(id);
        let servers = script.programs();
        let fault = match fall {
            Fall::Stop | Fall::StopOfAll => script.stop(leader),
            Fall::Pause => Fault::pause(leader),
            Fall::Cut => only(Fault::loss(leader, 100), None, Some(servers.clone())),
            Fall::Clog => only(Fault::clog(leader), None, Some(servers.clone())),
        };
        if matches!(fall, Fall::Stop | Fall::StopOfAll) && script.percent(20) {
            away = script.brief();
        }
        let seam = SeamTrigger::fault_ends(id);
        let at_end = |fault| when(fault, AtSeam::before(&seam), 1, within);
        script.add(at_end(fault), away);
        if fall == Fall::StopOfAll {
            let stop = script.power_loss(servers);
            script.add_brief(at_end(stop));
        } else if script.percent(10) {
            // Votes then arrive after the timeouts of their candidates.
            let voter = script.program_node();
            let delay = only(Fault::delay(voter.into(), self.tenths(3, 12)), None, Some(servers));
            let length = self.tenths(15, 25);
            self.script.add(at_end(delay), length);
        }
    }

    fn add_at(&mut self, election: Election, mut fault: Fault, length: Span) {
        if election.nth > 0 {
            let seam = SeamTrigger::role_begins(self.role);
            fault = when(fault, AtSeam::after(&seam), election.nth, election.within);
            fault = reached_by(fault, self.script.programs());
        }
        self.script.add(fault, length);
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::cluster::rng::RandomSource;
    use crate::plan::episodes::tests::cluster;
    use crate::plan::survey::{Survey, usual_moments};
    use crate::system::NodeKind;
    use interregnum_core::NodeSet;

    fn runs(kinds: &[ChaosKind], length: Span) -> Vec<FaultList> {
        let survey = Survey {
            failover_time: Some(Span::secs(1)),
            failover_role: Some("leader"),
            ..Survey::default()
        };
        let cluster = ClusterInfo {
            survey: &survey,
            servers: NodeSet::first(3),
            ..cluster(kinds, Span::millis(9), length)
        };
        let draw = |seed| random_faults(&cluster, SeededRng::new(seed, RandomSource::Starts));
        (0..50).map(draw).collect()
    }

    #[test]
    fn each_term_ends_with_a_fault_on_its_leader_even_if_few_kinds_are_allowed() {
        let few = [ChaosKind::Crash, ChaosKind::Partition, ChaosKind::Delay];
        for kinds in [&few, ChaosKind::GENERAL] {
            for faults in runs(kinds, Span::secs(20)) {
                let ids = Vec::from_iter(faults.iter().filter_map(|fault| fault.dice));
                assert!(ids.len() >= 6);
                for id in ids {
                    assert!(faults.iter().any(|it| it.targets().contains(&&Target::Fault(id))));
                }
            }
        }
    }

    #[test]
    fn leaders_that_are_spared_from_delays_get_no_succession() {
        let mut db = NodeKind::new("db", NodeSet::first(3));
        let survey = Survey {
            failover_time: Some(Span::secs(1)),
            failover_role: Some("leader"),
            moments: usual_moments(db.nodes, "leader", Span::secs(20)),
            ..Survey::default()
        };
        let mut cluster = ClusterInfo {
            survey: &survey,
            servers: db.nodes,
            named_kinds: vec![db.clone()],
            ..cluster(ChaosKind::GENERAL, Span::millis(9), Span::secs(20))
        };
        assert!(suits(&cluster));
        db.spared_from = vec![ChaosKind::Delay];
        cluster.named_kinds = vec![db];
        assert!(!suits(&cluster));
    }

    #[test]
    fn faults_stay_few_in_a_run_of_any_length() {
        for length in [Span::nanos(1), Span::millis(3), Span::secs(86_400)] {
            for faults in runs(ChaosKind::GENERAL, length) {
                assert!(faults.len() < 500);
                assert!(
                    faults.iter().all(|it| it.at.0 < length && it.lasts.unwrap().0 > Span::ZERO)
                );
            }
        }
    }
}
