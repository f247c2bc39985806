//! Former names of items in [`election`](crate::election).

use crate::election::{ElectionProcess, Resource};

/// The former name of [`ElectionProcess`].
#[doc(hidden)]
#[deprecated = "renamed to `ElectionProcess`"]
pub type Member<D, R> = ElectionProcess<D, R>;

/// The former name of `DecreeService`.
pub use crate::election::DecreeService as Decrees;

pub(crate) mod rules {
    /// The former name of `CorrectRules`.
    pub use crate::election::rules::CorrectRules as Sound;
}

impl Resource {
    /// The former name of [`Self::highest_period`].
    #[doc(hidden)]
    #[deprecated = "renamed to `highest_period`"]
    #[must_use]
    pub fn seen(&self) -> u64 {
        self.highest_period()
    }
}
