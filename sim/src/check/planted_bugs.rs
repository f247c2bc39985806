//! Planted bugs: the table in which each system lists its own, and rules that deviate from the correct ones in one
//! place.
//!
//! The rules also count how often the bug had an effect. A bug that never had one was not tested. The count is shared
//! by all nodes of a run and is not part of the machines' state.

use crate::check::{Check, CopyableCheck, PropertyCounts, Report, View};
use crate::cluster::event::{Event, EventKind, EventKinds};
use interregnum_core::{FingerprintHasher, Machine, StableHash};
use std::hash::{Hash, Hasher};
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

/// The name under which deviations are counted.
pub const DEVIATIONS: &str = "deviations";

/// A planted bug.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct PlantedBug {
    /// The name that users type: `paxos/promise-not-durable`.
    pub id: &'static str,
    /// The short id, such as `P1`. Systems that can have the same bug use the same id for it.
    pub bug: &'static str,
    /// The defect in one sentence.
    pub defect: &'static str,
    /// The property that must catch the bug.
    pub expected: &'static str,
    /// Other properties that may catch the bug first, each with the reason.
    pub also: &'static [(&'static str, &'static str)],
    /// The text of the scenario file that must catch the bug. It is compiled into the program, so an audit needs no
    /// files.
    pub scenario: Option<&'static str>,
    /// The text of the scenario for an exhaustive search. The search must find the bug within its bounds, with the
    /// shortest history that shows it. `None` if no small search can find it.
    pub search: Option<&'static str>,
}

impl PlantedBug {
    /// The value of `expected` if every property may catch the bug.
    pub const ANY_PROPERTY: &str = "any property";

    /// Returns true if this property is listed as one that catches the bug.
    #[must_use]
    pub fn is_caught_by(&self, property: &str) -> bool {
        [property, Self::ANY_PROPERTY].contains(&self.expected)
            || self.also.iter().any(|(id, _)| *id == property)
    }
}

/// A known bug that this system cannot have, because the system lacks the part that would be wrong.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct BugExemption {
    /// The name that the bug would have: `paxos/host-drops-notices`.
    pub id: &'static str,
    /// The short id, as in [`PlantedBug::bug`].
    pub bug: &'static str,
    /// The reason. A test of the system confirms it.
    pub why: &'static str,
}

/// Decides for each rule of a machine whether the correct answer or that of a planted bug applies, and counts the
/// answers that differ. The macro [`planted_bugs!`](crate::planted_bugs) wraps it in a type of the system, which then
/// implements the machine's rules.
#[derive(Clone, Debug)]
pub struct BugSwitch<B> {
    /// The planted bug. `None` if all rules are correct.
    bug: Option<B>,
    deviations: Arc<AtomicU64>,
}

impl<B: Copy + PartialEq> BugSwitch<B> {
    /// Creates a switch for this bug, or for correct rules.
    #[must_use]
    pub fn new(bug: Option<B>) -> Self {
        Self { bug, deviations: Arc::new(AtomicU64::new(0)) }
    }

    /// Returns the planted bug, if there is one.
    #[must_use]
    pub const fn bug(&self) -> Option<B> {
        self.bug
    }

    /// Returns the answer of a rule: `wrong()` if `bug` is planted, otherwise `correct`. Counts a deviation if the two
    /// differ.
    pub fn answer<T: PartialEq>(&self, bug: B, correct: T, wrong: impl FnOnce() -> T) -> T {
        if self.bug == Some(bug) { self.deviate(correct, wrong()) } else { correct }
    }

    #[cold]
    fn deviate<T: PartialEq>(&self, correct: T, wrong_answer: T) -> T {
        if wrong_answer != correct {
            self.deviations.fetch_add(1, Ordering::Relaxed);
        }
        wrong_answer
    }

    /// Returns the counter of deviations, which all processes of the run share.
    #[must_use]
    pub fn counter(&self) -> Arc<AtomicU64> {
        Arc::clone(&self.deviations)
    }
}

/// All processes of a run have the same rules, and messages between real processes do not contain them. So they do not
/// matter when messages are compared.
impl<B> PartialEq for BugSwitch<B> {
    fn eq(&self, _: &Self) -> bool {
        true
    }
}

impl<B> Eq for BugSwitch<B> {}

impl<B> Hash for BugSwitch<B> {
    fn hash<H: Hasher>(&self, _: &mut H) {}
}

/// Defines a system's planted bugs. Each row gives the short id, the name, the property that must
/// catch the bug, and the defect in one sentence. A row can list other properties that may catch the bug first, each
/// with the reason. After the rows come the known bugs that the system cannot have, each with the
/// reason.
///
/// ```text
/// interregnum_sim::planted_bugs! {
///     system "mine", scenarios in "../scenarios/audit";
///
///     "P2" AcceptedNotDurable = "accepted-not-durable", caught by "A5", searched:
///         "an acceptor replies that it accepted before its acceptance is durable",
///         or by [("A2", "an entry counted as chosen is lost, and another one is proposed")];
///     "H5" HostDropsFacts = "host-drops-facts", caught by "A2":
///         "the host passes on no facts";
///
///     exempt
///     "E8" = "lease-on-wall-clock": "nothing in it reads a wall clock";
/// }
/// ```
///
/// The scenario that must catch a bug is found by the bug's name, relative to the file with the table. In this example
/// it is `../scenarios/audit/mine/accepted-not-durable.json`. A bug that is `searched` has a second scenario for the
/// exhaustive search, in `../scenarios/audit/explore/mine/`. Bugs of the host ([`HostBug`](crate::cluster::HostBug))
/// are recognised by their names and need no rules.
///
/// The macro defines:
///
/// - `Bug`, with a variant for each row,
/// - `MUTANTS` and `EXEMPT`, which the system returns from `System::mutants` and `System::exempt`,
/// - `Planted`, the rules with one bug or none.
///
/// If the machine has a trait of rules, [`planted_rules!`](crate::planted_rules) implements it for `Planted`. Otherwise
/// the machine calls [`answer`](crate::check::planted_bugs::BugSwitch::answer) where a bug changes a decision.
#[macro_export]
macro_rules! planted_bugs {
    (@also) => { &[] };
    (@also $also:expr) => { &$also };
    (@search) => { None };
    (@search searched $folder:literal $system:literal $name:literal) => {
        Some(include_str!(concat!($folder, "/explore/", $system, "/", $name, ".json")))
    };
    (
        system $system:literal, scenarios in $folder:literal;
        $($bug:literal $variant:ident = $name:literal, caught by $expected:literal $(, $searched:ident)?:
            $defect:literal $(, or by $also:expr)?;)*
        $(exempt $($exempt_bug:literal = $exempt_name:literal: $why:literal;)*)?
    ) => {
        /// The planted bugs, named after their defects.
        #[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
        pub enum Bug {
            $(#[doc = concat!($bug, ": ", $defect, ".")] $variant,)*
        }

        /// The planted bugs.
        pub const MUTANTS: &[$crate::check::PlantedBug] = &[$($crate::check::PlantedBug {
            id: concat!($system, "/", $name),
            bug: $bug,
            defect: $defect,
            expected: $expected,
            also: $crate::planted_bugs!(@also $($also)?),
            scenario: Some(include_str!(concat!($folder, "/", $system, "/", $name, ".json"))),
            search: $crate::planted_bugs!(@search $($searched $folder $system $name)?),
        },)*];

        /// The known bugs that the system cannot have.
        pub const EXEMPT: &[$crate::check::BugExemption] = &[$($($crate::check::BugExemption {
            id: concat!($system, "/", $exempt_name),
            bug: $exempt_bug,
            why: $why,
        }),*)?];

        /// The rules with one planted bug, or none.
        #[derive(Clone, Debug, PartialEq, Eq, Hash)]
        pub struct Planted($crate::check::planted_bugs::BugSwitch<Bug>);

        impl Planted {
            /// Returns the rules for a run with this planted bug.
            #[must_use]
            pub fn of(planted_bug: Option<&$crate::check::PlantedBug>) -> Self {
                let bugs = [$(Bug::$variant),*];
                let index = planted_bug.and_then(|bug| MUTANTS.iter().position(|row| row.id == bug.id));
                Self($crate::check::planted_bugs::BugSwitch::new(index.map(|index| bugs[index])))
            }
        }

        impl std::ops::Deref for Planted {
            type Target = $crate::check::planted_bugs::BugSwitch<Bug>;

            fn deref(&self) -> &Self::Target {
                &self.0
            }
        }
    };
}

/// Implements traits of rules for the `Planted` of [`planted_bugs!`](crate::planted_bugs). Each row is a rule, without
/// `&self`, and the wrong answer of each bug that changes it. Other rules keep their default bodies.
///
/// ```text
/// interregnum_sim::planted_rules! {
///     impl Rules from CorrectRules;
///
///     fn is_quorum(votes: u32, members: u32) -> bool:
///         MinorityQuorum => (votes + 1) * 2 > members,
///         AnyVoteCounts(correct) => correct || votes > 0;
///     fn may_lead_with(promises: u32, members: u32) -> bool, like is_quorum:
///         LeadsWithoutPromises => true;
/// }
/// ```
///
/// A bug is a variant of `Bug`. A name in parentheses after it receives the correct
/// answer. Each wrong answer that differs from the correct one counts as a deviation.
///
/// Without one of its bugs, a rule answers as the value after `from` does. A rule that is `like` another one passes its
/// arguments to that rule of `Planted` instead, and so has the bugs of both.
#[macro_export]
macro_rules! planted_rules {
    (@base $planted:ident, $correct_rules:ident, $rule:ident $args:tt) => { $correct_rules.$rule $args };
    (@base $planted:ident, $correct_rules:ident, $rule:ident $args:tt $like:ident) => { $planted.$like $args };
    ($(
        impl $rules:ident from $correct_rules:ident;
        $(
            fn $rule:ident $(<$param:ident $(: $bound:path)?>)? ($($arg:ident: $arg_type:ty),*) -> $answer_type:ty
                $(, like $like:ident)?:
                $($bug:ident $(($correct:ident))? => $wrong:expr),+;
        )*
    )*) => {$(
        impl $rules for Planted {$(
            fn $rule $(<$param $(: $bound)?>)? (&self, $($arg: $arg_type),*) -> $answer_type {
                let answer = $crate::planted_rules!(@base self, $correct_rules, $rule ($($arg),*) $($like)?);
                $(
                    $(let $correct = Clone::clone(&answer);)?
                    let answer = self.answer(Bug::$bug, answer, || $wrong);
                )+
                answer
            }
        )*}
    )*};
}

/// Returns the counter of a process's rules from its configuration, if there is one.
type FindCounter<M> = fn(&<M as Machine>::Config) -> Option<Arc<AtomicU64>>;

/// Adds the deviations of a planted bug to the counts of the run. It finds the counters when processes start, and
/// judges nothing.
pub struct DeviationCounter<M: Machine> {
    find_counter: FindCounter<M>,
    /// The distinct counters. Processes that were deployed together share one.
    counters: Vec<Arc<AtomicU64>>,
}

impl<M: Machine> DeviationCounter<M> {
    /// Creates the check. `find_counter` returns the counter in a process's configuration.
    #[must_use]
    pub const fn new(find_counter: FindCounter<M>) -> Self {
        Self { find_counter, counters: Vec::new() }
    }
}

impl<M: Machine> Clone for DeviationCounter<M> {
    fn clone(&self) -> Self {
        Self { find_counter: self.find_counter, counters: self.counters.clone() }
    }
}

/// The counts do not influence later events, so they are not part of the fingerprint.
impl<M: Machine> StableHash for DeviationCounter<M> {
    fn fold(&self, _: &mut FingerprintHasher) {}
}

impl<M: Machine> Check<M> for DeviationCounter<M> {
    fn branching(self: Box<Self>) -> Option<Box<dyn CopyableCheck<M>>> {
        Some(self)
    }

    fn interest(&self) -> EventKinds {
        EventKinds::of(&[EventKind::Booted])
    }

    fn observe(&mut self, event: &Event<'_, M>, view: View<'_, M>, _: &mut Report) {
        if let Event::Booted { process, .. } = event
            && let Some(counter) = view.config(*process).and_then(self.find_counter)
            && !self.counters.iter().any(|known| Arc::ptr_eq(known, &counter))
        {
            self.counters.push(counter);
        }
    }

    fn tallies(&self) -> Vec<PropertyCounts> {
        Vec::new()
    }

    fn counts(&self) -> Vec<(&'static str, u64)> {
        if self.counters.is_empty() {
            return Vec::new();
        }
        vec![(DEVIATIONS, self.deviation_count())]
    }

    fn deviation_count(&self) -> u64 {
        self.counters.iter().map(|counter| counter.load(Ordering::Relaxed)).sum()
    }
}
