//! The terms of all leaders, for reports: which client led which role, from when to when, and why its term ended.

use crate::leadership::process::process_name;
use interregnum_core::ProcessId;
use interregnum_core::leadership::{Epoch, RoleId};
use interregnum_sim::check::{HolderTerm, RoleLane};
use interregnum_sim::cluster::clock::TrueTime;
use litemap::LiteMap;

/// The number of latest terms of a role among which an open one is sought, so that long runs do not slow down.
const SEARCHED_TERMS: usize = 2_000;

/// The reason why a client's term ended.
#[derive(Clone, Copy, Debug)]
pub(crate) enum EndReason {
    /// The client process ended.
    ProcessEnded,
    /// The deadline passed before the client heard of a later one.
    DeadlinePassed,
    /// The deadline passed, and the node's service had ended since the client last heard of it.
    ServiceEnded,
    /// The client gave the role up.
    Left,
    /// The client gave the role up while its node was cut off, so the others learnt of it late.
    LeftWhileCutOff,
    /// The client was asked to give the role up, so that the role could move to another node.
    Moved,
    /// The client never led: it was elected, but another client was elected before it heard of that.
    NotReached,
}

impl EndReason {
    /// Returns the reason as a clause about the client, such as "it gave the role up".
    pub(crate) const fn clause(self) -> &'static str {
        match self {
            Self::ProcessEnded => "its process ended",
            Self::DeadlinePassed => "its deadline passed without a renewal",
            Self::ServiceEnded => "its deadline passed after its node's service had ended",
            Self::Left => "it gave the role up",
            Self::LeftWhileCutOff => "it gave the role up while it was cut off",
            Self::Moved => "it was asked to hand the role over",
            Self::NotReached => "it was elected but never heard of it",
        }
    }

    const fn label(self) -> &'static str {
        match self {
            Self::ProcessEnded => "died",
            Self::DeadlinePassed => "deadline passed",
            Self::ServiceEnded => "service ended",
            Self::Left => "left",
            Self::LeftWhileCutOff => "left while cut off",
            Self::Moved => "moved",
            Self::NotReached => "elected but not reached",
        }
    }
}

/// The terms of all roles.
#[derive(Clone, Debug, Default)]
pub(crate) struct LeaderTerms {
    terms: LiteMap<RoleId, Vec<RoleTerm>>,
    /// The latest election of each role, until the elected client hears of it.
    unheard_elections: LiteMap<RoleId, RoleTerm>,
}

#[derive(Clone, Debug)]
struct RoleTerm {
    client: ProcessId,
    epoch: Epoch,
    began_at: TrueTime,
    ended: Option<(TrueTime, EndReason)>,
}

impl LeaderTerms {
    /// Records that the log has elected a client. Only reports use this.
    pub(crate) fn record_elected(
        &mut self,
        role: RoleId,
        client: ProcessId,
        epoch: Epoch,
        at: TrueTime,
    ) {
        let last_led = self.terms.get(&role).and_then(|terms| terms.last()).map(|last| last.epoch);
        let last = last_led.max(self.unheard_elections.get(&role).map(|election| election.epoch));
        if last < Some(epoch) {
            self.close_unheard_election(role);
            let ended = Some((at, EndReason::NotReached));
            self.unheard_elections.insert(role, RoleTerm { client, epoch, began_at: at, ended });
        }
    }

    /// Records that a client wants a role. The role has a lane even if it never gets a leader.
    pub(crate) fn record_wanted(&mut self, role: RoleId) {
        self.terms.entry(role).or_default();
    }

    /// Records that a client has heard that it leads.
    pub(crate) fn begin(
        &mut self,
        role: RoleId,
        client: ProcessId,
        epoch: Epoch,
        began_at: TrueTime,
    ) {
        if self.unheard_elections.get(&role).is_some_and(|election| election.epoch == epoch) {
            self.unheard_elections.remove(&role);
        }
        self.close_unheard_election(role);
        self.push(role, RoleTerm { client, epoch, began_at, ended: None });
    }

    /// Records that the client elected last will never lead, because another one has been elected.
    fn close_unheard_election(&mut self, role: RoleId) {
        if let Some(election) = self.unheard_elections.remove(&role) {
            self.push(role, election);
        }
    }

    fn push(&mut self, role: RoleId, term: RoleTerm) {
        self.terms.entry(role).or_default().push(term);
    }

    /// Records that a client's term has ended.
    pub(crate) fn end(&mut self, role: RoleId, client: ProcessId, at: TrueTime, reason: EndReason) {
        let Some(terms) = self.terms.get_mut(&role) else { return };
        let first = terms.len().saturating_sub(SEARCHED_TERMS);
        let is_open = |term: &&mut RoleTerm| term.client == client && term.ended.is_none();
        if let Some(term) = terms[first..].iter_mut().find(is_open) {
            term.ended = Some((at.max(term.began_at), reason));
        }
    }

    pub(crate) fn lanes(&self) -> Vec<RoleLane> {
        let to_term = |term: &RoleTerm| HolderTerm {
            who: process_name(term.client),
            node: Some(term.client.node.0),
            detail: Some(term.epoch.to_string()),
            from_ns: term.began_at.0,
            ended: term.ended.map(|(at, reason)| (at.0, reason.label().to_owned())),
        };
        let to_lane = |(role, terms): (&RoleId, &Vec<RoleTerm>)| RoleLane {
            terms: terms.iter().chain(self.unheard_elections.get(role)).map(to_term).collect(),
            ..RoleLane::new(&role.to_string(), "led")
        };
        self.terms.iter().map(to_lane).collect()
    }
}
