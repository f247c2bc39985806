//! Checks SI7: a watcher of a role misses no change of its leader.

use crate::leadership::checks::forgetting::role_entry;
use crate::leadership::process::Process;
use crate::leadership::properties::SI7;
use interregnum_core::leadership::{
    Call, Epoch, LastKnownChange, LeaderChange, News, Reply, RoleId,
};
use interregnum_sim::check::{CopyableRule, RecentCalls};
use interregnum_sim::prelude::*;
use litemap::LiteMap;

#[derive(Clone, Debug, Default)]
pub(crate) struct WatcherCheck {
    /// The open calls of watchers: the process asked, the role, and the last change known.
    open_calls: RecentCalls<(ProcessId, RoleId, LastKnownChange)>,
    /// The first answer about each change.
    first_answers: LiteMap<(RoleId, u64), ChangeAnswer>,
    news_count: u64,
}

#[derive(Clone, Copy, Debug)]
struct ChangeAnswer {
    epoch: Epoch,
    leader: Option<ProcessId>,
    at: TrueTime,
    by: ProcessId,
}

impl WatcherCheck {
    /// Judges an answer that reports a change: it must be the one after the change that the watcher knew, and all
    /// answers about it must agree.
    fn on_change(
        &mut self,
        process: ProcessId,
        role: RoleId,
        last_known: LastKnownChange,
        change: LeaderChange,
        judge: &mut Judge,
    ) {
        let now = judge.now();
        let LeaderChange { number, epoch, leader } = change;
        judge.exercised(&SI7);
        self.news_count += 1;
        if let Some(known) = last_known
            && number != known + 1
        {
            let summary = format!(
                "a watcher that knows change {known} of {role} is told change {number} next, by {process}"
            );
            let why = "the process gives this answer";
            return judge.fail(Failure::new(&SI7, summary).because(now, process.node, why));
        }
        let answer = ChangeAnswer { epoch, leader, at: now, by: process };
        let first = *role_entry(&mut self.first_answers, role, number, |number| number, answer);
        if (first.epoch, first.leader) != (epoch, leader) {
            let summary = format!(
                "change {number} of {role} is reported as {} in {epoch}, but was first reported as {} in {}",
                leader_name(leader),
                leader_name(first.leader),
                first.epoch
            );
            let why = format!("{} gave the first answer", first.by);
            judge.fail(Failure::new(&SI7, summary).because(first.at, first.by.node, why));
        }
    }
}

fn leader_name(leader: Option<ProcessId>) -> String {
    leader.map_or_else(|| "no leader".to_owned(), |leader| leader.to_string())
}

impl CopyableRule<Process> for WatcherCheck {
    fn fold(&self, _: View<'_, Process>, into: &mut FingerprintHasher) {
        self.open_calls.fold(into);
        for (change, answer) in &self.first_answers {
            (*change, answer.epoch, answer.leader).fold(into);
        }
    }
}

impl CheckRule<Process> for WatcherCheck {
    const PROPERTIES: &[Property] = &[SI7];
    const EVENTS: EventKinds = EventKinds::of(&[EventKind::Asked, EventKind::Answered]);

    fn observe(&mut self, event: &Event<'_, Process>, _: View<'_, Process>, judge: &mut Judge) {
        match *event {
            Event::Asked { id, to, call: &Layers::Upper(Call::Watch { role, after }), .. } => {
                self.open_calls.insert(id, (to, role, after));
            }
            Event::Answered { id, reply: &Layers::Upper(Reply::News(news)), .. } => {
                let Some((process, role, last_known)) = self.open_calls.remove(id) else { return };
                match news {
                    News::Change(change) => {
                        self.on_change(process, role, last_known, change, judge)
                    }
                    News::TooOld => judge.checked(&SI7),
                }
            }
            _ => {}
        }
    }

    fn counts(&self) -> Vec<(&'static str, u64)> {
        vec![("news", self.news_count)]
    }
}
