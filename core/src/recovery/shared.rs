//! A large value that many messages carry. It is copied and hashed only once, so a message costs the same in a job of any size.

use crate::{Fingerprint, FingerprintHasher, StableHash};
use alloc::sync::Arc;
use core::fmt;
use core::ops::Deref;

/// An immutable value with its fingerprint. Two values are equal if their fingerprints are.
pub struct Shared<T>(Arc<(T, Fingerprint)>);

impl<T: StableHash> Shared<T> {
    pub(super) fn new(value: T) -> Self {
        let fingerprint = Fingerprint::of(&value);
        Self(Arc::new((value, fingerprint)))
    }
}

impl<T> Deref for Shared<T> {
    type Target = T;

    fn deref(&self) -> &T {
        &self.0.0
    }
}

impl<T> Clone for Shared<T> {
    fn clone(&self) -> Self {
        Self(Arc::clone(&self.0))
    }
}

impl<T> PartialEq for Shared<T> {
    fn eq(&self, other: &Self) -> bool {
        self.0.1 == other.0.1
    }
}

impl<T> Eq for Shared<T> {}

impl<T> StableHash for Shared<T> {
    fn fold(&self, into: &mut FingerprintHasher) {
        self.0.1.fold(into);
    }
}

impl<T: fmt::Debug> fmt::Debug for Shared<T> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.0.fmt(f)
    }
}
