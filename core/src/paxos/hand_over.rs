//! Lets a leader that must stop name its successor. The others then need not find out that it has gone.
//!
//! Safety does not depend on this file: the successor only runs earlier than it otherwise would.

use super::message::{Ballot, Body};
use super::rules::Rules;
use super::{Config, Paxos, Role, StepDownReason};
use crate::Context;
use crate::consensus::App;

impl<A: App, R: Rules> Paxos<A, R> {
    /// Gives up the lead and its lease, and asks a follower that has lately answered to take over.
    pub(crate) fn hand_over(&mut self, config: &Config<R>, cx: &mut Context<'_, Self>) {
        let Role::Leader(leader) = &self.role else { return };
        let ballot = leader.ballot;
        let mut followers = leader.responders.union(self.election.answered_nodes());
        followers.remove(config.me());
        if followers.is_empty() {
            // The round may have just begun.
            followers = leader.earlier_responders;
            followers.remove(config.me());
        }
        let fast_follower = leader.fast_follower.filter(|node| followers.contains(*node));
        self.step_down(config, StepDownReason::HandsOver, cx);
        self.election.abandon(ballot);
        if let Some(successor) = fast_follower.or(followers.iter().next()) {
            Self::send(config, successor, Body::TakeOver { ballot }, cx);
        }
    }

    /// Runs for leader, unless the cluster has moved on from the ballot that was given up.
    pub(super) fn on_take_over(
        &mut self,
        config: &Config<R>,
        ballot: Ballot,
        cx: &mut Context<'_, Self>,
    ) {
        let is_current = self.acceptor.promised.max(self.election.elected) == ballot;
        if !is_current || !matches!(self.role, Role::Follower) || !self.is_fit_to_lead(config) {
            return;
        }
        self.forget_grant(config, ballot, cx);
        self.election.run_above(ballot, config.me());
        self.become_candidate(config, cx);
    }
}
