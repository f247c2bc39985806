//! V1: after the faults, a leader emerges and clients get answers.
//!
//! After the calm phase begins, three things must happen. Each is judged by messages, disks and clients:
//!
//! 1. A majority hears one leader. The majority consists of the owner of a ballot and the nodes that sent it an
//!    acceptance or a grant in that ballot. The bound is **B1** = (8 T + G)/(1 - rho) + 4d + 7 flush. T is the longest
//!    heartbeat round, G the duration of a lease grant, rho the largest error of a clock's rate, d the longest delay
//!    of a message, and flush the longest sync. Of the eight rounds, three pass until a leader without a majority
//!    steps down, and five until the next one is elected.
//! 2. A client's command becomes chosen: a majority made it durable.
//! 3. Every client that looks for a leader gets an answer to a call that it made after the faults.
//!
//! Some settings extend B1:
//!
//! - If a leader without a majority steps down only after more than three rounds, the further ones are added.
//! - If disks fail, a node outside the healed ones may hang for good, or may have lost an entry that only unreachable
//!   nodes still know. This does not show until the node leads. Several such nodes may be elected in turn. Each one
//!   steps down only after the rounds that a sync may take, or after the abdication rounds.
//! - A new leader whose log ends below every other node's log start first fetches a snapshot. It may have to fetch a
//!   second one, if the next snapshot replaces the first meanwhile. This adds 2 T/(1 - rho) + 4d + 4 flush.
//!
//! The paper requires step 2 within B1 as well. But a command must first reach the leader, and clients have to find
//! it: they wait for answers that never come, and are sent to nodes that are down for good. That time depends on the
//! workload. So steps 2 and 3 may take longer, by the *patience* that the workload computes. Step 1 needs no client,
//! so the machine must meet B1 there.
//!
//! Two workloads change these steps:
//!
//! - Reads under the lease need no command. While clients ask for nothing else, the time of step 2 does not run.
//! - The leader has no queue. If there are more requests than it has room for, it refuses some as `Overloaded`, and a
//!   client may be unlucky each time. If the workload makes that likely, a refusal counts as an answer in step 3. But
//!   the leader must be busy and not stuck: a command was chosen before the refusal, commands are still chosen in
//!   the second half of the patience, and more than one client is served.
//!
//! A leader also has to stay. If no fault begins or ends for longer than B1, no node may ask for promises in a ballot
//! above all earlier ones, whatever the clients do. In the calm phase each member that is not healed excuses one
//! election, with a ballot of each member: its failing disk may show only with the next command.

use crate::bounds::LivenessBounds;
use crate::properties::V1;
use interregnum_core::consensus::App;
use interregnum_core::paxos::{Ballot, Call, Reply};
use interregnum_core::{NodeId, NodeSet, Span, StableHash};
use interregnum_sim::check::{Evidence, Failure, PropertyCounts, Report};
use interregnum_sim::cluster::clock::TrueTime;

/// The number of ballots watched at once after the faults.
const MAX_WATCHED_BALLOTS: usize = 16;

/// A step of the recovery: the time at which it was complete, its bound, and its description.
type Step = (Option<TrueTime>, Span, &'static str);

/// The best reply that a client got in the calm phase.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, StableHash)]
enum ClientProgress {
    Waiting,
    /// A leader has refused this client, after it has served another one in the calm phase.
    Refused,
    Answered,
}

/// Judges recovery after the faults.
#[derive(Clone, Debug, StableHash)]
pub(crate) struct RecoveryJudge {
    pub(crate) counts: PropertyCounts,
    bounds: LivenessBounds,
    pub(crate) member_count: u32,
    excused_ballots: u32,
    /// True if a correct leader may refuse a client each time.
    #[stable_hash(skip)]
    pub(crate) may_overload: bool,
    /// True if too few nodes are left for a majority that could make progress.
    is_excused: bool,
    calm_since: Option<TrueTime>,
    /// The highest ballot in which any node has asked for promises.
    #[stable_hash(skip)]
    highest_prepared: Ballot,
    /// The nodes that follow each ballot's leader, until one leader has a majority.
    followers: Vec<(Ballot, NodeSet)>,
    leader_heard_at: Option<TrueTime>,
    command_chosen_at: Option<TrueTime>,
    /// True if a command was chosen after the first half of the patience.
    is_leader_busy: bool,
    /// True if a client has submitted a command in the calm phase since the last answer to one.
    is_command_awaited: bool,
    /// The last time in the calm phase at which a read was answered while no client waited for a command.
    only_reads_until: TrueTime,
    clients: Vec<ClientProgress>,
    all_answered_at: Option<TrueTime>,
}

impl RecoveryJudge {
    pub(crate) fn new(members: u8, bounds: LivenessBounds) -> Self {
        Self {
            counts: PropertyCounts::new(&V1),
            bounds,
            member_count: members.into(),
            excused_ballots: 0,
            may_overload: false,
            is_excused: false,
            calm_since: None,
            highest_prepared: Ballot::NONE,
            followers: Vec::new(),
            leader_heard_at: None,
            command_chosen_at: None,
            is_leader_busy: false,
            is_command_awaited: false,
            only_reads_until: TrueTime::ZERO,
            clients: Vec::new(),
            all_answered_at: None,
        }
    }

    /// Ends the wait of the previous era, which cannot recover any more.
    pub(crate) fn succeed(&mut self, previous: &mut Self, delay: Span) {
        previous.calm_since = None;
        self.bounds.leader = self.bounds.leader + delay;
    }

    /// Begins the calm phase, in which the nodes of `healed` are healed. If they are too few for a majority, disks
    /// failed beyond what is tolerated, and V1 demands nothing.
    pub(crate) fn on_calm(&mut self, now: TrueTime, healed: NodeSet) {
        if healed.len() <= self.member_count / 2 {
            self.is_excused = true;
            return;
        }
        self.calm_since = Some(now);
        self.excused_ballots = self.member_count.saturating_sub(healed.len()) * self.member_count;
        self.counts.bound = Some(self.bounds.leader + self.bounds.patience);
        self.clients = vec![ClientProgress::Waiting; self.bounds.clients as usize];
        if self.member_count == 1 {
            // A single node is a majority without sending any message, so only steps 2 and 3 are judged.
            self.leader_heard_at = Some(now);
        }
        if self.bounds.clients == 0 {
            self.command_chosen_at = Some(now);
            self.all_answered_at = Some(now);
        }
    }

    /// Judges that `proposer` asks for promises, which in a new ballot is a takeover.
    pub(crate) fn on_prepared(
        &mut self,
        now: TrueTime,
        proposer: NodeId,
        ballot: Ballot,
        report: &mut Report,
    ) {
        if ballot <= self.highest_prepared {
            return;
        }
        let previous_ballot = std::mem::replace(&mut self.highest_prepared, ballot);
        let summary = "a node takes over, although no fault has begun or ended for a long time";
        let deed = format!("asks for promises in {ballot}, after {previous_ballot}");
        let failure = Failure::new(&V1, summary).because(now, proposer, deed);
        let calm_since = if self.leader_heard_at.is_some() { self.calm_since } else { None };
        match calm_since {
            Some(since) if now.since(since) <= self.bounds.leader => {}
            Some(_) if self.excused_ballots > 0 => self.excused_ballots -= 1,
            Some(_) => {
                self.counts.exercised(now);
                self.counts.violated += 1;
                report.fail(failure);
            }
            None => report.fail_if_stable_for(self.bounds.leader, failure),
        }
    }

    /// Judges an acceptance or a grant that `from` sent to the leader of `ballot`.
    #[inline]
    pub(crate) fn on_followed(
        &mut self,
        now: TrueTime,
        from: NodeId,
        ballot: Ballot,
    ) -> Option<Failure> {
        let calm_since = self.calm_since?;
        if self.leader_heard_at.is_some() {
            return None;
        }
        self.count_follower(now, from, ballot, calm_since)
    }

    /// Counts a follower in the calm phase, while no leader has been heard.
    #[cold]
    fn count_follower(
        &mut self,
        now: TrueTime,
        from: NodeId,
        ballot: Ballot,
        calm_since: TrueTime,
    ) -> Option<Failure> {
        let index = self.followers.iter().position(|(known, _)| *known == ballot);
        let index = index.unwrap_or_else(|| {
            if self.followers.len() >= MAX_WATCHED_BALLOTS {
                // The lowest ballot is the least likely to win a majority.
                self.followers.sort_by_key(|(known, _)| *known);
                self.followers.remove(0);
            }
            self.followers.push((ballot, NodeSet::EMPTY));
            self.followers.len() - 1
        });
        let (_, nodes) = &mut self.followers[index];
        nodes.insert(from);
        nodes.insert(ballot.node);
        if nodes.len() <= self.member_count / 2 {
            return None;
        }
        self.leader_heard_at = Some(now);
        if now.since(calm_since) > self.bounds.leader {
            self.counts.exercised(now);
            return Some(self.fail_late(now));
        }
        self.judge_time(now)
    }

    /// Records a client's call.
    pub(crate) const fn on_called<A: App>(&mut self, call: &Call<A>) {
        self.is_command_awaited |= self.calm_since.is_some() && matches!(call, Call::Submit { .. });
    }

    /// Judges that a client's command became chosen.
    pub(crate) fn on_chosen(&mut self, now: TrueTime) -> Option<Failure> {
        let LivenessBounds { leader, patience, .. } = self.bounds;
        self.is_leader_busy = now.since(self.calm_since?) > leader + patience.mul_div_floor(1, 2);
        if self.is_settled() {
            return None;
        }
        self.command_chosen_at.get_or_insert(now);
        self.judge_clients(now)
    }

    /// Judges a reply to a client. `called_at` returns the time of its call.
    pub(crate) fn on_answered<A: App>(
        &mut self,
        now: TrueTime,
        client: u32,
        reply: &Reply<A>,
        called_at: impl FnOnce() -> Option<TrueTime>,
    ) -> Option<Failure> {
        let calm_since = self.calm_since?;
        match reply {
            // The answer may repeat the outcome of a command that was chosen before the calm phase.
            Reply::Applied { .. } => self.is_command_awaited = false,
            Reply::Read { .. } if self.is_command_awaited || self.command_chosen_at.is_some() => {}
            Reply::Read { .. } => self.only_reads_until = now,
            Reply::Overloaded if self.may_overload && self.command_chosen_at.is_some() => {}
            _ => return None,
        }
        if called_at()? < calm_since {
            return None;
        }
        if self.all_answered_at.is_some() {
            return None;
        }
        let progress = self.clients.get_mut(client as usize)?;
        *progress = match reply {
            Reply::Overloaded => ClientProgress::Refused.max(*progress),
            _ => ClientProgress::Answered,
        };
        self.judge_clients(now)
    }

    /// Completes step 3 if no client is owed an answer any more, and judges the total time.
    fn judge_clients(&mut self, now: TrueTime) -> Option<Failure> {
        let mut answered = self.clients.iter().filter(|&&best| best == ClientProgress::Answered);
        let serves_several = self.clients.len() <= 2 || answered.nth(1).is_some();
        let is_done = |progress: &ClientProgress| match progress {
            ClientProgress::Waiting => false,
            ClientProgress::Refused => self.is_leader_busy && serves_several,
            ClientProgress::Answered => true,
        };
        if self.clients.iter().all(is_done) {
            self.all_answered_at.get_or_insert(now);
        }
        self.judge_time(now)
    }

    pub(crate) fn is_settled(&self) -> bool {
        self.is_excused || self.completed_at().is_some()
    }

    pub(crate) fn finish(&mut self, now: TrueTime) -> Option<Failure> {
        let calm_since = self.calm_since?;
        if self.is_settled() {
            return None;
        }
        if self.leader_heard_at.is_some()
            && self.all_answered_at.is_some()
            && now.since(calm_since) < self.command_bound()
        {
            if self.is_command_awaited {
                // The run ends before the bound of this command does, so it does not test step 2.
                self.counts.checked();
                return None;
            }
            // No command is due yet, because the clients only read.
            self.command_chosen_at = Some(calm_since);
            return self.judge_time(now);
        }
        self.counts.exercised(now);
        Some(self.fail_late(now))
    }

    /// Returns the time after the faults within which a command must be chosen.
    fn command_bound(&self) -> Span {
        let only_reads = self.calm_since.map_or(Span::ZERO, |at| self.only_reads_until.since(at));
        self.bounds.leader.max(only_reads) + self.bounds.patience
    }

    /// Returns the time at which the last of the three steps was complete.
    fn completed_at(&self) -> Option<TrueTime> {
        Some(self.leader_heard_at?.max(self.command_chosen_at?).max(self.all_answered_at?))
    }

    /// Judges the total time, once all three steps are complete.
    fn judge_time(&mut self, now: TrueTime) -> Option<Failure> {
        let calm_since = self.calm_since?;
        let took = self.completed_at()?.since(calm_since);
        self.counts.took = Some(took);
        self.counts.bound = Some(self.command_bound());
        self.counts.exercised(now);
        let is_late = |(reached_at, bound, _): &Step| {
            reached_at.is_some_and(|at| at.since(calm_since) > *bound)
        };
        self.steps()[1..].iter().any(is_late).then(|| self.fail_late(now))
    }

    /// Returns the three steps.
    fn steps(&self) -> [Step; 3] {
        [
            (self.leader_heard_at, self.bounds.leader, "a majority heard one leader"),
            (self.command_chosen_at, self.command_bound(), "a client's command was chosen"),
            (
                self.all_answered_at,
                self.bounds.leader + self.bounds.patience,
                "every client was answered",
            ),
        ]
    }

    /// Counts a violation, and returns the failure for the first step that took too long or never happened.
    fn fail_late(&mut self, now: TrueTime) -> Failure {
        let calm_since = self.calm_since.unwrap_or(now);
        let steps = self.steps();
        let first_missed = steps.iter().find(|(reached_at, bound, _)| {
            reached_at.is_none_or(|reached_at| reached_at.since(calm_since) > *bound)
        });
        let (reached_at, bound, step) = first_missed.unwrap_or(&steps[2]);
        let summary = match reached_at {
            Some(reached_at) => {
                format!(
                    "{step} {} after the faults; the bound is {bound}",
                    reached_at.since(calm_since)
                )
            }
            None => format!(
                "{} after the faults, this has not happened: {step}; the bound is {bound}",
                now.since(calm_since)
            ),
        };
        let mut failure = self.counts.violation(summary);
        for (reached_at, _, step) in steps {
            if let Some(reached_at) = reached_at {
                let what = format!("{step}, {} after the faults", reached_at.since(calm_since));
                failure.evidence.push(Evidence { at_ns: reached_at.0, node: None, what });
            }
        }
        failure
    }
}
