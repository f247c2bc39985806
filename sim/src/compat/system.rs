//! The former names in [`crate::system`]. Programs may still use them.

use crate::cluster::rng::SeededRng;
use crate::cluster::seen::Client;
use crate::system::*;
use interregnum_core::{Machine, Span};

#[expect(deprecated, reason = "programs may still use the former names")]
pub use crate::check::Core;

/// The former name of [`DisksAsProcesses`].
pub use crate::system::DisksAsProcesses as OnProcesses;

/// The former name of [`ClientContext`].
#[doc(hidden)]
#[deprecated = "renamed to `ClientContext`"]
pub type Clients<'a, M> = ClientContext<'a, M>;

/// The former name of [`ReplyMeaning`].
#[doc(hidden)]
#[deprecated = "renamed to `ReplyMeaning`"]
pub type Meaning = ReplyMeaning;

/// The former name of [`RandomSettings`].
#[doc(hidden)]
#[deprecated = "renamed to `RandomSettings`"]
pub type Variation = RandomSettings;

/// The former name of [`RunTotals`].
#[doc(hidden)]
#[deprecated = "renamed to `RunTotals`"]
pub type Counted<'a> = RunTotals<'a>;

/// The former name of [`TimingFigure`].
#[doc(hidden)]
#[deprecated = "renamed to `TimingFigure`"]
pub type Figure = TimingFigure;

/// The former name of [`Recommendation`].
#[doc(hidden)]
#[deprecated = "renamed to `Recommendation`"]
pub type Optimum = Recommendation;

/// The former name of [`concat_names`].
///
/// # Panics
///
/// Panics as [`concat_names`] does.
#[doc(hidden)]
#[deprecated = "renamed to `concat_names`"]
#[must_use]
pub const fn words<const N: usize>(
    lower: &[&'static str],
    upper: &[&'static str],
) -> [&'static str; N] {
    concat_names(lower, upper)
}

impl ClientSettings {
    /// The former name of [`ClientSettings::roaming_count`].
    #[doc(hidden)]
    #[deprecated = "renamed to `roaming_count`"]
    #[must_use]
    pub const fn roaming(&self) -> u32 {
        self.roaming_count()
    }

    /// The former name of [`ClientSettings::longest_wait`].
    #[doc(hidden)]
    #[deprecated = "renamed to `longest_wait`"]
    #[must_use]
    pub fn patience(&self, unhelpful: u8) -> Span {
        self.longest_wait(unhelpful)
    }
}

impl<M: Machine> ClientContext<'_, M> {
    /// The former name of [`ClientContext::rng`].
    #[doc(hidden)]
    #[deprecated = "renamed to `rng`"]
    pub const fn dice(&mut self) -> &mut SeededRng {
        self.rng()
    }

    /// The former name of [`ClientContext::set_alarm`].
    #[doc(hidden)]
    #[deprecated = "renamed to `set_alarm`"]
    pub fn wake(&mut self, client: Client, after: Span) {
        self.set_alarm(client, after);
    }
}
