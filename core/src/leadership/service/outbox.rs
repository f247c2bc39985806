//! Paces the changes of roles that a service proposes, so that they cannot crowd out the renewals of sessions.
//!
//! After an outage, the table may lack hundreds of wishes. If each beat sent them all again, the renewals would wait behind them,
//! sessions would lapse, and the table would lack all wishes again. So only a window of changes is on its way at a time, and
//! renewals bypass it. The window grows while renewals come back in time, and halves when one is late.
//!
//! A change is repeated only after a later renewal has been applied. So repetitions back off as far as the log is behind.
//!
//! Safety does not depend on this file.

use crate::leadership::message::{Change, RoleKey};
use crate::{Fingerprint, ProcessId};
use alloc::collections::{BTreeMap, BTreeSet};
use alloc::vec::Vec;
use core::ops::Bound::{Excluded, Unbounded};

/// The size of the window whenever nothing has waited.
const MIN_WINDOW: usize = 8;

/// A log holds no more proposals by default.
const MAX_WINDOW: usize = 256;

/// A role, and the client whose wish is changed. A later change of one subject replaces the earlier one.
type Subject<N> = (N, Option<ProcessId>);

/// The sessions of this start that have lapsed, and the number of a renewal of the next one.
pub(super) type RenewalNumber = (u32, u64);

#[derive(Clone, Debug)]
struct Sent<N> {
    subject: Subject<N>,
    change: Change<N>,
    /// That of the role in the table when the change was sent.
    role_state: Fingerprint,
    /// The last renewal before it.
    renewal: RenewalNumber,
}

#[derive(Clone, Debug)]
pub(super) struct Outbox<N: RoleKey> {
    waiting: BTreeMap<Subject<N>, Change<N>>,
    /// The subjects take turns, so that the first ones cannot keep the others waiting.
    last_subject: Option<Subject<N>>,
    sent: Vec<Sent<N>>,
    window: usize,
    /// The subjects whose latest change was lost.
    lost: BTreeSet<Subject<N>>,
}

/// A change whose turn has come.
pub(super) struct Turn<N> {
    pub(super) change: Change<N>,
    pub(super) is_repetition: bool,
}

impl<N: RoleKey> Outbox<N> {
    pub(super) const fn new() -> Self {
        Self {
            waiting: BTreeMap::new(),
            last_subject: None,
            sent: Vec::new(),
            window: MIN_WINDOW,
            lost: BTreeSet::new(),
        }
    }

    /// Takes a change that the service repeats until it is applied. Returns false for any other change.
    pub(super) fn add(&mut self, change: Change<N>) -> bool {
        let subject = match change {
            Change::Want { role, client, .. } | Change::Withdraw { role, client, .. } => {
                (role, Some(client))
            }
            Change::Leave { role, .. }
            | Change::Delete { role, .. }
            | Change::Move { role, goes_home: true, .. } => (role, None),
            _ => return false,
        };
        if self.sent.iter().any(|sent| sent.change == change) {
            self.waiting.remove(&subject);
        } else {
            self.waiting.insert(subject, change);
        }
        true
    }

    /// Forgets the waiting changes, because the service is about to add all that are still needed.
    pub(super) fn on_beat(&mut self, is_renewal_late: bool) {
        self.waiting.clear();
        if is_renewal_late {
            self.window = MIN_WINDOW.max(self.window / 2);
        }
    }

    /// Forgets the waiting wishes for a role, because the service is about to add those that are still needed.
    pub(super) fn on_reconciling(&mut self, role: N) {
        while let Some((&subject, _)) =
            self.waiting.range((Excluded((role, None)), Unbounded)).next()
            && subject.0 == role
        {
            self.waiting.remove(&subject);
        }
    }

    /// Forgets everything, because the log has a new leader.
    pub(super) fn on_new_leader(&mut self) {
        *self = Self { last_subject: self.last_subject, ..Self::new() };
    }

    /// Frees the places of the changes whose roles have changed, and of those that a renewal has overtaken. Returns the roles of the
    /// latter.
    pub(super) fn on_applied(
        &mut self,
        renewal: Option<RenewalNumber>,
        state_of: impl Fn(N) -> Fingerprint,
    ) -> BTreeSet<N> {
        let mut roles = BTreeSet::new();
        self.sent.retain(|sent| {
            let (role, _) = sent.subject;
            if state_of(role) != sent.role_state {
                self.window = MAX_WINDOW.min(self.window + 1);
            } else if renewal > Some(sent.renewal) {
                self.window = MIN_WINDOW.max(self.window - 1);
                self.lost.insert(sent.subject);
                roles.insert(role);
            } else {
                return true;
            }
            false
        });
        roles
    }

    /// Returns the next change, if the window has room for it.
    pub(super) fn take_turn(
        &mut self,
        renewal: RenewalNumber,
        state_of: impl Fn(N) -> Fingerprint,
    ) -> Option<Turn<N>> {
        if self.waiting.is_empty() {
            self.window = MIN_WINDOW;
            self.lost.clear();
        }
        if self.sent.len() >= self.window {
            return None;
        }
        let later =
            self.last_subject.and_then(|it| self.waiting.range((Excluded(it), Unbounded)).next());
        let (&subject, &change) = later.or(self.waiting.first_key_value())?;
        self.waiting.remove(&subject);
        self.last_subject = Some(subject);
        self.sent.push(Sent { subject, change, role_state: state_of(subject.0), renewal });
        Some(Turn { change, is_repetition: self.lost.remove(&subject) })
    }
}
