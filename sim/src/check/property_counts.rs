//! The counts that a check keeps for each property.

use crate::check::cause::Cause;
use crate::check::linear::Overload;
use crate::check::{Failure, Property};
use crate::cluster::clock::TrueTime;
use interregnum_core::{FingerprintHasher, Span, StableHash};

/// The counts of one property.
#[derive(Clone, Debug)]
pub struct PropertyCounts {
    /// The property.
    pub property: &'static Property,
    /// The number of evaluations.
    pub checked: u64,
    /// The number of evaluations that could have been false.
    pub exercised: u64,
    /// The number of evaluations that were false.
    pub violated: u64,
    /// The operations that the checker could not order within its budget.
    pub undecided: Option<Overload>,
    /// The time of the last evaluation that could have been false.
    pub last_exercised: Option<TrueTime>,
    /// For liveness: the time that it took until the property became true.
    pub took: Option<Span>,
    /// For liveness: the longest time allowed, as the system computes it.
    pub bound: Option<Span>,
}

impl PropertyCounts {
    /// Creates counts without evaluations.
    #[must_use]
    pub const fn new(property: &'static Property) -> Self {
        Self {
            property,
            checked: 0,
            exercised: 0,
            violated: 0,
            undecided: None,
            last_exercised: None,
            took: None,
            bound: None,
        }
    }

    /// Counts an evaluation that was trivially true.
    #[inline]
    pub const fn checked(&mut self) {
        // No run reaches 2^64, so the counts need no test for overflow.
        self.checked = self.checked.wrapping_add(1);
    }

    /// Adds the counts of another check for the same property.
    pub fn add(&mut self, other: &Self) {
        self.checked += other.checked;
        self.exercised += other.exercised;
        self.violated += other.violated;
        self.undecided = self.undecided.or(other.undecided);
        self.last_exercised = self.last_exercised.max(other.last_exercised);
        self.took = self.took.max(other.took);
        self.bound = self.bound.max(other.bound);
    }

    /// Counts an evaluation that could have been false.
    #[inline]
    pub const fn exercised(&mut self, now: TrueTime) {
        self.checked();
        self.exercised = self.exercised.wrapping_add(1);
        self.last_exercised = Some(now);
    }

    /// Counts an evaluation, which could have been false if `could_fail` is true.
    #[inline]
    pub const fn exercised_if(&mut self, could_fail: bool, now: TrueTime) {
        if could_fail { self.exercised(now) } else { self.checked() }
    }

    /// Counts a violation, and returns its failure. A [`CheckRule`](super::CheckRule) leaves the counting to its judge.
    #[cold]
    #[must_use]
    pub fn violation(&mut self, description: String) -> Failure {
        self.violated += 1;
        Failure::new(self.property, description)
    }

    /// Like [`Self::violation`], for a cause that gives the sentence.
    #[doc(hidden)]
    #[must_use]
    pub fn violation_by(&mut self, cause: Cause) -> Failure {
        self.violated += 1;
        Failure::caused_by(self.property, cause)
    }
}

/// The counts do not influence later judgements. Only a spent budget does, so only that is part of the fingerprint.
impl StableHash for PropertyCounts {
    fn fold(&self, into: &mut FingerprintHasher) {
        self.undecided.is_some().fold(into);
    }
}
