//! Checks SI7: a watcher of a role misses no change of its leader.

use crate::forgetting::role_entry;
use crate::planted_bugs::Planted;
use crate::properties::SI7;
use interregnum_core::leadership::{
    Call, Epoch, LastKnownChange, LeaderChange, LeadershipProcess, News, Reply, RoleId,
};
use interregnum_core::{FingerprintHasher, Layers, ProcessId, StableHash};
use interregnum_sim::check::{
    Check, CopyableCheck, Failure, PropertyCounts, RecentCalls, Report, View,
};
use interregnum_sim::cluster::clock::TrueTime;
use interregnum_sim::cluster::seen::{Event, EventKind, EventKinds};
use litemap::LiteMap;

/// The check of SI7.
#[derive(Clone, Debug)]
pub(super) struct WatcherCheck {
    /// The open calls of watchers: the process asked, the role, and the last change known.
    open_calls: RecentCalls<(ProcessId, RoleId, LastKnownChange)>,
    /// The first answer about each change.
    first_answers: LiteMap<(RoleId, u64), ChangeAnswer>,
    counts: PropertyCounts,
}

#[derive(Clone, Copy, Debug)]
struct ChangeAnswer {
    epoch: Epoch,
    leader: Option<ProcessId>,
    at: TrueTime,
    by: ProcessId,
}

impl WatcherCheck {
    pub(super) const fn new() -> Self {
        Self {
            open_calls: RecentCalls::new(),
            first_answers: LiteMap::new(),
            counts: PropertyCounts::new(&SI7),
        }
    }

    fn fail(
        &mut self,
        summary: String,
        (at, process, why): (TrueTime, ProcessId, String),
        report: &mut Report,
    ) {
        self.counts.violated += 1;
        report.fail(Failure::new(&SI7, summary).because(at, process.node, why));
    }

    /// Judges an answer that reports a change: it must be the one after the change that the watcher knew, and all
    /// answers about it must agree.
    fn on_change(
        &mut self,
        (process, role, last_known): (ProcessId, RoleId, LastKnownChange),
        change: LeaderChange,
        now: TrueTime,
        report: &mut Report,
    ) {
        let LeaderChange { number, epoch, leader } = change;
        self.counts.exercised(now);
        if let Some(known) = last_known
            && number != known + 1
        {
            let summary = format!(
                "a watcher that knows change {known} of {role} is told change {number} next, by {process}"
            );
            return self.fail(
                summary,
                (now, process, "the process gives this answer".to_owned()),
                report,
            );
        }
        let answer = ChangeAnswer { epoch, leader, at: now, by: process };
        let first = *role_entry(&mut self.first_answers, (role, number), |number| number, answer);
        if (first.epoch, first.leader) != (epoch, leader) {
            let summary = format!(
                "change {number} of {role} is reported as {} in {epoch}, but was first reported as {} in {}",
                leader_name(leader),
                leader_name(first.leader),
                first.epoch
            );
            let why = format!("{} gave the first answer", first.by);
            self.fail(summary, (first.at, first.by, why), report);
        }
    }
}

fn leader_name(leader: Option<ProcessId>) -> String {
    leader.map_or_else(|| "no leader".to_owned(), |leader| leader.to_string())
}

impl CopyableCheck<LeadershipProcess<Planted>> for WatcherCheck {
    fn branch(&self) -> Box<dyn CopyableCheck<LeadershipProcess<Planted>>> {
        Box::new(self.clone())
    }

    fn fold(&self, _: View<'_, LeadershipProcess<Planted>>, into: &mut FingerprintHasher) {
        self.open_calls.fold(into);
        for (change, answer) in &self.first_answers {
            (*change, answer.epoch, answer.leader).fold(into);
        }
    }
}

impl Check<LeadershipProcess<Planted>> for WatcherCheck {
    fn branching(self: Box<Self>) -> Option<Box<dyn CopyableCheck<LeadershipProcess<Planted>>>> {
        Some(self)
    }

    fn interest(&self) -> EventKinds {
        EventKinds::of(&[EventKind::Asked, EventKind::Answered])
    }

    fn observe(
        &mut self,
        event: &Event<'_, LeadershipProcess<Planted>>,
        view: View<'_, LeadershipProcess<Planted>>,
        report: &mut Report,
    ) {
        match *event {
            Event::Asked { id, to, call: &Layers::Upper(Call::Watch { role, after }), .. } => {
                self.open_calls.insert(id, (to, role, after));
            }
            Event::Answered { id, reply: &Layers::Upper(Reply::News(news)), .. } => {
                let Some(watch) = self.open_calls.remove(id) else { return };
                match news {
                    News::Change(change) => self.on_change(watch, change, view.now(), report),
                    News::TooOld => self.counts.checked(),
                }
            }
            _ => {}
        }
    }

    fn tallies(&self) -> Vec<PropertyCounts> {
        vec![self.counts.clone()]
    }

    fn counts(&self) -> Vec<(&'static str, u64)> {
        vec![("news", self.counts.exercised)]
    }
}
