//! Follows the members of the log, and takes part in `regent members`.

use super::spare::REMINDER_INTERVAL;
use super::state::{Shared, State};
use crate::election::{Service, encode_stop};
use crate::log;
use crate::protocol::{MemberReport, Spare};
use crate::roster::Roster;
use crate::settings::Member;
use interregnum_core::paxos::eras::Stop;
use interregnum_core::{CallId, LocalTime, NodeId, Span};
use interregnum_host::now;
use std::collections::BTreeMap;
use std::sync::Arc;
use std::thread;

/// The time for which a spare or a requested change is shown after its last message. Each may wait a second for answers.
const MEMORY: Span = REMINDER_INTERVAL.times(5);

/// The part of the state that concerns changes of the members.
#[derive(Default)]
pub(super) struct Membership {
    disk: u64,
    entered_era: Option<u64>,
    /// The spares by their addresses, each with the time of its last message.
    spares: BTreeMap<String, (Spare, LocalTime)>,
    /// The future members of the change that was last requested in this era, and the time of that request.
    request: Option<(Vec<String>, LocalTime)>,
}

impl Shared {
    /// Returns the newest nodes that this one knows. It may be called with or without the lock of the state.
    pub(super) fn roster(&self) -> Arc<Roster> {
        Arc::clone(&self.roster.lock().expect("a panic ends the process"))
    }

    pub(super) fn name(&self, node: NodeId) -> String {
        if node == self.node { self.own.name.clone() } else { self.roster().name(node).to_owned() }
    }

    /// Returns the reason why this node cannot lead, if it is no member.
    pub(super) fn exclusion(&self) -> Option<String> {
        let name = &self.own.name;
        match self.roster().nodes.get(&self.node).filter(|own| own.name == *name) {
            Some(own) if own.is_member => None,
            Some(_) => Some(format!("node {name} was removed")),
            None => Some(format!("node {name} is a spare")),
        }
    }

    /// Copies the era of the log. Returns the nodes if they have changed.
    pub(super) fn follow_era(&self, service: &Service) -> Option<Arc<Roster>> {
        let log = service.log();
        let known = self.roster();
        let mut state = self.lock();
        state.membership.disk = log.disk().0;
        state.membership.entered_era = log.log().map(|_| log.era().number);
        if (log.era().number, log.is_complete()) <= known.version() {
            return None;
        }
        let roster = Arc::new(Roster::of_era(&self.cluster, log.era(), log.is_complete()));
        *self.roster.lock().expect("a panic ends the process") = Arc::clone(&roster);
        state.programs.file.roster = Some(Roster::clone(&roster));
        let names = roster.member_names().join(", ");
        if roster.era > known.era {
            state.membership.request = None;
            state.membership.spares.retain(|_, (spare, _)| roster.find(&spare.node.name).is_err());
            log::event(format!("the members change to {names}"));
            if let Some(exclusion) = self.exclusion() {
                log::event(exclusion);
            }
        }
        if roster.is_complete {
            log::event(format!("the change is complete; the members are {names}"));
        }
        self.publish(&mut state);
        drop(state);
        let _ = self.save();
        Some(roster)
    }

    pub(super) fn note_spare(&self, spare: Spare) {
        let spares = &mut self.lock().membership.spares;
        spares.retain(|_, (_, at)| now().since(*at) < MEMORY);
        spares.insert(spare.node.address.clone(), (spare, now()));
    }

    /// Keeps an id for the first spare that asks for it, and returns that spare.
    pub(super) fn reserve(&self, id: NodeId, spare: Member) -> Member {
        let owner = self.lock().programs.file.reserved_ids.entry(id).or_insert(spare).clone();
        // A full disk must not prevent its own replacement. A failed save is logged and repeated.
        let _ = self.save();
        owner
    }

    /// Passes a change on to the log.
    pub(super) fn request_change(&self, stop: Stop) {
        let mut state = self.lock();
        if stop.era == self.roster().era {
            let names = stop.members.values().map(|node| node.name.clone()).collect();
            state.membership.request = Some((names, now()));
            // The caller is the election's main loop.
            let control = self.control.clone();
            thread::spawn(move || control.call(CallId(0), encode_stop(stop)));
        }
    }

    /// Returns the future members, if a change is in progress.
    pub(super) fn future_members(&self, state: &State) -> Option<Vec<String>> {
        let roster = self.roster();
        let request = state.membership.request.clone();
        let incomplete = || roster.member_names().into_iter().map(str::to_owned).collect();
        let requested = request.filter(|(_, at)| now().since(*at) < MEMORY).map(|(names, _)| names);
        // A removed node does not hear if the change is complete.
        requested.or_else(|| (!roster.is_complete && self.exclusion().is_none()).then(incomplete))
    }

    pub(super) fn spares(&self, state: &State) -> Vec<Spare> {
        let is_admitted = |spare: &Spare| {
            spare.id.is_some_and(|id| self.roster().has_admitted(id, &spare.node.name))
        };
        let recent = state.membership.spares.values().filter(|(_, at)| now().since(*at) < MEMORY);
        recent.map(|(spare, _)| spare.clone()).filter(|spare| !is_admitted(spare)).collect()
    }

    pub(super) fn member_report(&self, state: &State) -> MemberReport {
        MemberReport {
            name: self.own.name.clone(),
            id: Some((self.node, state.membership.disk)),
            entered_era: state.membership.entered_era,
            roster: state.programs.file.roster.clone(),
            spares: self.spares(state),
            ..MemberReport::default()
        }
    }
}
