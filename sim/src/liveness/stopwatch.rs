//! Measures the wait for the progress of one promise, and decides whether it has taken too long.

use super::disturbances::Place;
use super::excuse::Excuse;
use super::health::{Change, Health};
use crate::check::View;
use crate::check::promise::Core;
use crate::cluster::clock::TrueTime;
use interregnum_core::{Machine, Span};

/// The number of changes at one place that may each cost a recovery, until progress comes: a failure and the return from it.
const CHANGES_WITH_RECOVERY: u32 = 2;

/// The terms under which a wait is judged at one moment.
#[derive(Clone, Copy, Debug)]
pub(super) struct Terms {
    /// The limit without loss, slowness and grown timeouts.
    pub(super) stated: Span,
    /// The limit with them. A longer wait needs an excuse.
    pub(super) limit: Span,
    /// The reason why no wait can break the promise at present.
    pub(super) excuse: Option<Excuse>,
    /// True if only a core must be steady, and not the whole cluster.
    pub(super) is_strict: bool,
    /// True at the end of the run, after which no progress can come.
    pub(super) is_last: bool,
}

pub(super) enum Ruling {
    InTime,
    /// The wait that began at this time has outlasted its limit.
    Excused(TrueTime, Excuse),
    Broken {
        since: TrueTime,
        limit: Span,
        core: Core,
    },
}

#[derive(Clone, Copy, Debug)]
struct Wait {
    since: TrueTime,
    asked_at: TrueTime,
    stands: bool,
    /// The part of the wait that no proof excuses.
    owed: Span,
    /// The time until which that part is summed up. It is `NEVER` while a proof applies.
    summed_until: TrueTime,
    /// True if the wait has been owed for longer than the stated limit.
    is_overdue: bool,
    /// A proof and a doubt are each named once.
    has_named_proof: bool,
    has_named_doubt: bool,
}

#[derive(Debug)]
struct ChangedPlace {
    place: Place,
    last_at: TrueTime,
    count: u32,
}

#[derive(Debug)]
pub(super) struct Stopwatch {
    wait: Option<Wait>,
    /// The last time at which the system got the whole limit again, and the reason. The end of a delay may lie in the future.
    restart: (TrueTime, Excuse),
    /// The last time at which the terms had a doubt. That explains a wait better than the change that followed.
    suspension: Option<(TrueTime, Excuse)>,
    /// The changes since the last progress.
    changes: Vec<ChangedPlace>,
    /// True if progress since the last restart has counted as a test of the promise.
    is_counted: bool,
}

impl Stopwatch {
    pub(super) const fn new(changed_at: TrueTime) -> Self {
        Self {
            wait: None,
            restart: (changed_at, Excuse::ChangingFaults),
            suspension: None,
            changes: Vec::new(),
            is_counted: false,
        }
    }

    /// Returns true if the system gets the whole limit again.
    pub(super) fn on_change(&mut self, change: &Change, now: TrueTime) -> bool {
        let mut restarts = false;
        for place in &change.places {
            restarts |= self.may_cost_recovery(place, now);
        }
        if restarts {
            self.restart = (change.until.max(self.restart.0), change.cause);
            self.is_counted = false;
        }
        restarts
    }

    fn may_cost_recovery(&mut self, place: &Place, now: TrueTime) -> bool {
        if *place == Place::Everywhere {
            return true;
        }
        let Some(changed) = self.changes.iter_mut().find(|changed| changed.place == *place) else {
            self.changes.push(ChangedPlace { place: place.clone(), last_at: now, count: 1 });
            return true;
        };
        // A fault and the crashes that it causes are one change.
        if changed.last_at < now {
            changed.count = changed.count.saturating_add(1);
            changed.last_at = now;
        }
        changed.count <= CHANGES_WITH_RECOVERY
    }

    /// Begins the calm phase. What was due before is due again only if a client asks, or if the check says so.
    pub(super) fn on_calm(&mut self, now: TrueTime) {
        self.restart = (now, Excuse::ChangingFaults);
        if let Some(wait) = &mut self.wait {
            wait.stands = false;
        }
    }

    /// Handles the end of what has lengthened the limit. A wait beyond the stated limit might never have ended.
    pub(super) fn doubt_if_overdue(&mut self) -> Ruling {
        match self.wait {
            Some(Wait { is_overdue: true, .. }) => self.name(Excuse::LongerLimit),
            _ => Ruling::InTime,
        }
    }

    /// Records that progress is due. Returns the time since it was last due, if that wait still lasts.
    #[inline]
    pub(super) fn on_demand(&mut self, now: TrueTime, stands: bool) -> Span {
        let new = Wait {
            since: now,
            asked_at: now,
            stands,
            owed: Span::ZERO,
            summed_until: now,
            is_overdue: false,
            has_named_proof: false,
            has_named_doubt: false,
        };
        let wait = self.wait.get_or_insert(new);
        wait.stands |= stands;
        now.since(std::mem::replace(&mut wait.asked_at, now))
    }

    #[inline]
    pub(super) fn stop(&mut self) {
        self.wait = None;
        self.changes.clear();
    }

    pub(super) const fn is_running(&self) -> bool {
        self.wait.is_some()
    }

    pub(super) fn stands(&self) -> bool {
        self.wait.is_some_and(|wait| wait.stands)
    }

    /// Returns true if the present wait has lasted for more than half of this limit, whatever has excused it.
    pub(super) fn is_long(&self, limit: Span, now: TrueTime) -> bool {
        self.wait.is_some_and(|wait| now.since(wait.since) > limit.mul_div_floor(1, 2))
    }

    /// Returns the part of the present wait that counts against the limit.
    pub(super) fn waited(&self, now: TrueTime) -> Option<Span> {
        Some(now.since(self.wait?.since.max(self.restart.0)))
    }

    /// Returns true if the end of the run must wait for this wait, and must judge it. A wait for which clients have stopped
    /// asking says nothing.
    pub(super) fn is_pressing(&self, limit: Span) -> bool {
        let Some(wait) = self.wait else { return false };
        wait.stands || self.waited(wait.asked_at) > Some(limit.mul_div_floor(1, 2))
    }

    pub(super) fn judge<M: Machine>(
        &mut self,
        terms: Terms,
        health: &Health<'_, M>,
        view: View<'_, M>,
    ) -> Ruling {
        let now = view.now();
        if let Some(excuse) = terms.excuse {
            if !excuse.is_proof() {
                self.suspension = Some((now, excuse));
            }
            self.restart.0 = self.restart.0.max(now);
        }
        let Some(mut wait) = self.wait else { return Ruling::InTime };
        let Terms { limit, .. } = terms;
        let last_moment = Span::nanos(terms.is_last.into());
        let mut excuse = terms.excuse;
        if excuse.is_none() && now.since(wait.since) + last_moment > limit {
            let since = wait.since.max(self.steady_since(terms, health));
            match self.core(since, limit - last_moment, health, view) {
                Ok(core) => {
                    // A run goes on if it does not judge the property.
                    self.stop();
                    return Ruling::Broken { since, limit, core };
                }
                Err(reason) => excuse = Some(reason),
            }
        }
        let has_proof =
            terms.excuse.is_some_and(Excuse::is_proof) || excuse == Some(Excuse::TooFewNodes);
        if !has_proof {
            wait.owed = wait.owed + now.since(wait.summed_until);
        }
        wait.summed_until = if has_proof { TrueTime::NEVER } else { now };
        wait.is_overdue = wait.owed > terms.stated;
        self.wait = Some(wait);
        match excuse {
            Some(proof) if has_proof && now.since(wait.since) > terms.stated => self.name(proof),
            Some(doubt) if !has_proof && wait.owed > limit => self.name(doubt),
            _ => Ruling::InTime,
        }
    }

    /// Returns the excuse for the present wait, unless one of its sort was named.
    fn name(&mut self, mut excuse: Excuse) -> Ruling {
        let Some(wait) = &mut self.wait else { return Ruling::InTime };
        let mut was_named = &mut wait.has_named_proof;
        if !excuse.is_proof() {
            was_named = &mut wait.has_named_doubt;
            excuse = self
                .suspension
                .filter(|(at, _)| *at > wait.since)
                .map_or(excuse, |(_, doubt)| doubt);
        }
        if std::mem::replace(was_named, true) {
            Ruling::InTime
        } else {
            Ruling::Excused(wait.since, excuse)
        }
    }

    /// Returns true, once after each restart, if a lack of progress would have broken the promise by now.
    #[inline]
    pub(super) fn take_test<M: Machine>(
        &mut self,
        terms: Terms,
        health: &Health<'_, M>,
        view: View<'_, M>,
    ) -> bool {
        let Terms { limit, excuse: None, .. } = terms else { return false };
        let since = self.steady_since(terms, health);
        self.is_counted = view.now().since(since) > limit;
        self.is_counted && self.core(since, limit, health, view).is_ok()
    }

    /// Returns false if [`Self::take_test`] need not be asked. It is cheap enough for each answer.
    #[inline]
    pub(super) fn may_be_tested(&self, limit: Span, now: TrueTime) -> bool {
        !self.is_counted && now.since(self.restart.0) > limit
    }

    fn steady_since<M: Machine>(&self, terms: Terms, health: &Health<'_, M>) -> TrueTime {
        if terms.is_strict { self.restart.0 } else { self.restart.0.max(health.changed_at) }
    }

    /// Returns the nodes that have been healthy for the limit, which counts from `since`.
    fn core<M: Machine>(
        &self,
        since: TrueTime,
        limit: Span,
        health: &Health<'_, M>,
        view: View<'_, M>,
    ) -> Result<Core, Excuse> {
        let now = view.now();
        if now.since(since) <= limit {
            return Err(self.restart.1);
        }
        let recent = self.changes.iter().filter(|changed| now.since(changed.last_at) < limit);
        health.core(recent.map(|changed| &changed.place), since, view)
    }
}
