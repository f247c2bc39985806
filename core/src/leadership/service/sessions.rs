//! The sessions of nodes: the service renews that of its own node, and reports those of others that have expired.

use super::silences::Silence;
use super::{SeenSession, Service};
use crate::behaviour::{Adaptation, FIXED_TIMING};
use crate::leadership::message::{Change, RoleKey, SessionId, Ticket};
use crate::leadership::rules::Rules;
use crate::leadership::{Config, Cx, RoleLog};
use crate::starts::StartNumber;
use crate::{Deadline, Layers, LocalTime, NodeId};
use alloc::vec::Vec;

/// Whether the time for a renewal has come.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Renewal {
    Early,
    Due,
}

impl<R: Rules, N: RoleKey, L: RoleLog<R, N>> Service<R, N, L> {
    /// Renews this node's session, or opens a new one. If no renewal is due, this happens only for the first renewal
    /// of a new session, or after the old session has lapsed.
    pub(super) fn renew_session(
        &mut self,
        config: &Config<R>,
        me: NodeId,
        now: LocalTime,
        renewal: Renewal,
        changes: &mut Vec<Change<N>>,
    ) {
        if !self.starts.durable || !self.starts.known {
            return;
        }
        let earlier_lapse_count = self.lapse_count;
        let is_open = self.update_session(config, me, now);
        let session = self.own_session_id();
        if is_open && (renewal == Renewal::Due || self.last_renewal == 0) {
            self.last_renewal = config.rules.next_renewal_number(self.last_renewal);
            self.renewal_times.insert(self.last_renewal, now);
            changes.push(Change::Renew { node: me, session, seq: self.last_renewal });
        } else if !is_open
            && (renewal == Renewal::Due || self.lapse_count > earlier_lapse_count)
            && config.rules.asks_for_session(self.has_earlier_session(me))
        {
            changes.push(Change::Open { node: me, session, lasts: config.terms.session });
        }
    }

    /// Returns true if the table has a session from the present start of this node, open or not. The table is then at
    /// least as new as that start.
    #[must_use]
    pub fn is_in_table(&self, me: NodeId) -> bool {
        let Some(session) = self.log.app().session(me) else { return false };
        session.next.map_or(session.id, |(next, _)| next).start == self.starts.current
    }

    /// Returns true if a session of this node from before this start is still open.
    fn has_earlier_session(&self, me: NodeId) -> bool {
        let session = self.log.app().session(me);
        session.is_some_and(|session| session.is_open && session.id.start < self.starts.current)
    }

    /// Returns the identifier of this node's session: the current one, or the next one to open.
    pub(super) const fn own_session_id(&self) -> SessionId {
        SessionId { start: self.starts.current, lapses: self.lapse_count }
    }

    /// Updates the time until which this node's session is guaranteed to stay open, and ends the session if it has
    /// lapsed. Returns true if it is open.
    ///
    /// That time counts from the moment at which the node *sent* the last applied renewal. Other nodes count from the
    /// moment at which they see it applied, which is later. So this node stops relying on its session before any other
    /// node may expire it. Example: a renewal sent at second 10 is applied at second 12. With a session of 5 seconds,
    /// this node may rely on it until shortly before second 15, and the others wait until at least second 17.
    fn update_session(&mut self, config: &Config<R>, me: NodeId, now: LocalTime) -> bool {
        let rules = &config.rules;
        let own_id = self.own_session_id();
        let latest = self.log.app().session(me).copied();
        let Some(session) = latest.filter(|session| session.id == own_id) else { return false };
        let usable_time =
            rules.own_session_time(config.terms.hold_of(session.lasts), session.lasts);
        // A session that was taken over lasted no longer than this one. The margin for clock errors may have been smaller.
        self.earlier_deadlines_end.get_or_insert(Deadline::after(now, session.lasts));
        let first_renewal_by =
            *self.first_renewal_by.get_or_insert(Deadline::after(now, usable_time));
        self.renewal_times
            .retain(|_, sent_at| !Deadline::after(*sent_at, usable_time).is_passed(now));
        if let Some(&sent_at) = self.renewal_times.get(&session.seq) {
            let until = Deadline::after(rules.time_begins(sent_at, now), usable_time);
            self.session_until =
                Some(self.session_until.map_or(until, |earlier| earlier.max(until)));
            let settled_at = config.homes.map(|settling_time| Deadline::after(now, settling_time));
            self.reclaim_after = self.reclaim_after.or(settled_at);
            self.renewal_times.retain(|renewal, _| *renewal > session.seq);
        }
        // This node may be able to send, but not to receive. It then learns of no renewal, and must not go on renewing: its
        // clients would keep their roles without knowing of them.
        let has_lapsed = self.session_until.unwrap_or(first_renewal_by).is_passed(now);
        let is_open = session.is_open && !has_lapsed;
        // Only a planted bug returns here, and asks for the expired session again.
        if !is_open && !rules.numbers_session_anew(self.session_until.is_some()) {
            return false;
        }
        if !is_open {
            // A lapsed session is never continued, because other clients may have taken its roles. The next session has
            // a new identifier.
            self.lapse_count += 1;
            self.last_renewal = 0;
            self.session_until = None;
            self.first_renewal_by = None;
            if self.reclaim_after.is_some() && rules.settles_anew() {
                self.reclaim_after = None;
            }
            self.renewal_times.clear();
        }
        is_open
    }

    /// Proposes to expire the sessions that were not renewed within their duration, by this node's clock.
    ///
    /// The duration counts from the moment at which this node saw the last renewal, less the time for which its earlier
    /// starts have seen it. The proposal names that renewal, so it has no effect if the log contains a later one that this
    /// node has not seen.
    pub(super) fn expire_sessions(
        &mut self,
        config: &Config<R>,
        now: LocalTime,
        changes: &mut Vec<Change<N>>,
    ) {
        // The table also has the sessions of removed nodes, whose clients may still lead.
        let members = self.log.members(&config.log);
        for (node, session) in self.log.app().sessions() {
            if !session.is_open || !config.rules.watches_session(members.contains(node)) {
                self.seen_sessions.remove(&node);
                continue;
            }
            let id = session.id;
            let renewal = session.seq;
            match self
                .seen_sessions
                .get(&node)
                .filter(|seen| (seen.session, seen.renewal) == (id, renewal))
            {
                Some(seen)
                    if config
                        .rules
                        .has_expired(seen.expires_at.is_passed(now), members.contains(node)) =>
                {
                    changes.push(Change::Expire { node, session: id, seq: renewal });
                }
                Some(_) => {}
                None => {
                    let waiting_time =
                        config.rules.expiry_wait(session.lasts, config.terms.session);
                    let waited = self.earlier_silences.length(node, id, renewal);
                    let expires_at = Deadline::after(now, waiting_time - waited);
                    self.seen_sessions
                        .insert(node, SeenSession { session: id, renewal, expires_at });
                }
            }
        }
    }

    /// Stores the silence of each node whose renewal is more than two beats overdue. While all nodes renew in time, nothing is
    /// written. The first start of a node stores nothing either, which delays an expiry by at most one start.
    pub(super) fn store_silences(
        &self,
        config: &Config<R>,
        now: LocalTime,
        cx: &mut Cx<'_, R, N, L>,
    ) {
        if self.starts.current <= StartNumber(1) || !self.starts.durable {
            return;
        }
        let mut volume = None;
        for (&node, seen) in &self.seen_sessions {
            let Some(lasts) = self.log.app().session(node).map(|session| session.lasts) else {
                continue;
            };
            let length = lasts - seen.expires_at.remaining(now);
            let silence = Silence { node, session: seen.session, renewal: seen.renewal, length };
            // The next start of this node replaces its own session. And once an expiry is due, the stored silence is long enough.
            let is_needed = node != cx.me().node
                && length > config.terms.beat.times(2)
                && length < lasts
                && !self.earlier_silences.know_later_than(&silence);
            if is_needed && config.log.adaptation != Adaptation::Fixed && !cx.has_bug(FIXED_TIMING)
            {
                cx.write_range(silence.place(), silence.records());
                volume = Some(silence.place().volume);
            }
        }
        if let Some(volume) = volume {
            cx.sync(volume, Layers::Upper(Ticket::Found));
        }
    }
}
