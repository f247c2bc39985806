//! The way to write a check: a rule, and the adapter that counts for it.

use crate::check::{Check, CopyableCheck, Failure, Judge, Property, PropertyCounts};
use crate::check::{Report, RoleLane, View};
use crate::cluster::clock::TrueTime;
use crate::cluster::event::{Event, EventKinds};
use interregnum_core::{FingerprintHasher, Machine, Span, StableHash};

/// The rule of a check. It declares its properties and events, and tells a [`Judge`] of each evaluation and failure.
///
/// ```
/// use interregnum_sim::prelude::*;
///
/// const NO_HALT: Property = Property::invariant("H1", "no halt", "a process never halts");
///
/// struct NoHalt;
///
/// impl<M: Machine> CheckRule<M> for NoHalt {
///     const PROPERTIES: &[Property] = &[NO_HALT];
///     const EVENTS: EventKinds = EventKinds::of(&[EventKind::Booted, EventKind::Halted]);
///
///     fn observe(&mut self, event: &Event<'_, M>, _: View<'_, M>, judge: &mut Judge) {
///         judge.exercised(&NO_HALT);
///         if let Event::Halted { process, .. } = event {
///             judge.fail(Failure::new(&NO_HALT, format!("{process} halts")));
///         }
///     }
/// }
///
/// fn checks<M: Machine>() -> Vec<Box<dyn Check<M>>> {
///     vec![NoHalt.into_check()]
/// }
/// ```
///
/// Implement [`Check`] directly to watch steps, add tables or curves to reports, get properties at run time, or call
/// [`Report::fail_if_stable_for`].
pub trait CheckRule<M: Machine>: Send + Sized + 'static {
    /// The properties that the rule judges.
    const PROPERTIES: &'static [Property];

    /// The kinds of events that the rule is shown.
    const EVENTS: EventKinds;

    /// Processes one event.
    fn observe(&mut self, event: &Event<'_, M>, view: View<'_, M>, judge: &mut Judge);

    /// Returns the longest time allowed for each liveness property, for reports. The rule must enforce it itself, and
    /// is not [`settled`](Self::settled) while it waits.
    fn bounds(&self) -> Vec<(Property, Span)> {
        Vec::new()
    }

    /// See [`Check::finish`].
    fn finish(&mut self, _view: View<'_, M>, _judge: &mut Judge) {}

    /// See [`Check::judge_so_far`]. The failures that the rule has held back are reported anyway.
    fn judge_so_far(&mut self, _view: View<'_, M>, _judge: &mut Judge) {}

    /// See [`Check::settled`].
    fn settled(&self) -> bool {
        true
    }

    /// See [`Check::needs_overtime`].
    fn needs_overtime(&self, _now: TrueTime) -> bool {
        false
    }

    /// See [`Check::counts`].
    fn counts(&self) -> Vec<(&'static str, u64)> {
        Vec::new()
    }

    /// See [`Check::wanted_roles`].
    #[doc(hidden)]
    fn wanted_roles(&self) -> Vec<String> {
        Vec::new()
    }

    /// See [`Check::lanes`].
    fn lanes(&self) -> Vec<RoleLane> {
        Vec::new()
    }

    /// Returns the check of this rule. A search refuses it.
    fn into_check(self) -> Box<dyn Check<M>> {
        Box::new(RuleCheck::new(self, |_| None))
    }

    /// Returns the check of this rule, for runs and searches.
    fn into_copyable_check(self) -> Box<dyn Check<M>>
    where
        Self: CopyableRule<M>,
    {
        Box::new(RuleCheck::new(self, |check| Some(check)))
    }
}

/// A rule that a search can copy and compare. Rules with [`StableHash`] implement this already.
pub trait CopyableRule<M: Machine>: CheckRule<M> + Clone + Sync {
    /// See [`CopyableCheck::fold`].
    fn fold(&self, view: View<'_, M>, into: &mut FingerprintHasher);
}

impl<M: Machine, R: CheckRule<M> + Clone + StableHash + Sync> CopyableRule<M> for R {
    fn fold(&self, _: View<'_, M>, into: &mut FingerprintHasher) {
        StableHash::fold(self, into);
    }
}

type Branching<M, C> = fn(Box<C>) -> Option<Box<dyn CopyableCheck<M>>>;

/// A rule with its counts.
struct RuleCheck<M: Machine, R> {
    rule: R,
    judge: Judge,
    branching: Branching<M, Self>,
}

impl<M: Machine, R: CheckRule<M>> RuleCheck<M, R> {
    fn new(rule: R, branching: Branching<M, Self>) -> Self {
        let mut judge = Judge::new(R::PROPERTIES);
        for (property, bound) in rule.bounds() {
            judge.counts(&property).bound = Some(bound);
        }
        Self { rule, judge, branching }
    }
}

impl<M: Machine, R: CheckRule<M>> Check<M> for RuleCheck<M, R> {
    fn interest(&self) -> EventKinds {
        R::EVENTS
    }

    fn observe(&mut self, event: &Event<'_, M>, view: View<'_, M>, report: &mut Report) {
        self.judge.now = view.now();
        self.rule.observe(event, view, &mut self.judge);
        self.judge.pass_on(report);
    }

    fn finish(&mut self, view: View<'_, M>, report: &mut Report) {
        self.judge.now = view.now();
        self.rule.finish(view, &mut self.judge);
        self.judge.pass_on(report);
        report.remarks.append(&mut self.judge.remarks);
        for failure in self.judge.held_back.drain(..) {
            report.fail(failure);
        }
    }

    fn judge_so_far(&mut self, view: View<'_, M>, report: &mut Report) {
        self.judge.now = view.now();
        self.rule.judge_so_far(view, &mut self.judge);
        self.judge.pass_on(report);
        for failure in self.judge.held_back.drain(..) {
            report.fail(failure);
        }
    }

    fn settled(&self) -> bool {
        self.rule.settled()
    }

    fn needs_overtime(&self, now: TrueTime) -> bool {
        self.rule.needs_overtime(now)
    }

    fn tallies(&self) -> Vec<PropertyCounts> {
        self.judge.tallies.clone()
    }

    fn each_tally(&self, see: &mut dyn FnMut(&PropertyCounts)) {
        for counts in &self.judge.tallies {
            see(counts);
        }
    }

    fn held_back(&self) -> Option<&Failure> {
        self.judge.held_back.first()
    }

    fn counts(&self) -> Vec<(&'static str, u64)> {
        self.rule.counts()
    }

    fn wanted_roles(&self) -> Vec<String> {
        self.rule.wanted_roles()
    }

    fn lanes(&self) -> Vec<RoleLane> {
        self.rule.lanes()
    }

    fn branching(self: Box<Self>) -> Option<Box<dyn CopyableCheck<M>>> {
        (self.branching)(self)
    }
}

impl<M: Machine, R: CopyableRule<M>> CopyableCheck<M> for RuleCheck<M, R> {
    fn branch(&self) -> Box<dyn CopyableCheck<M>> {
        Box::new(Self { rule: self.rule.clone(), judge: self.judge.clone(), ..*self })
    }

    fn fold(&self, view: View<'_, M>, into: &mut FingerprintHasher) {
        self.rule.fold(view, into);
        StableHash::fold(&!self.judge.held_back.is_empty(), into);
    }
}
