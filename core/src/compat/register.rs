//! The former names of items in [`crate::register`].

use crate::register::{BlockId, BlockState, Call, Config, Register, Rules};
use crate::{CallId, Context, OpaqueValue};

pub use crate::register::{BlockId as Block, CorrectRules as Sound};

/// The former name of [`BlockState`].
#[doc(hidden)]
#[deprecated = "renamed to `BlockState`"]
pub type Held<V> = BlockState<V>;

pub(crate) mod rules {
    pub use super::Sound;
}

pub(crate) mod record {
    use crate::register::record::{Record, initial_record};
    use crate::{DiskPlace, OpaqueValue};

    /// The former name of [`initial_record`].
    #[doc(hidden)]
    #[deprecated = "renamed to `initial_record`"]
    #[must_use]
    pub fn format<V: OpaqueValue>() -> (DiskPlace, Record<V>) {
        initial_record::<V>()
    }
}

impl<V: OpaqueValue, R: Rules> Register<V, R> {
    /// The former name of [`Self::takes_part`].
    #[doc(hidden)]
    #[deprecated = "renamed to `takes_part`"]
    #[must_use]
    pub fn votes(&self, config: &Config<R>) -> bool {
        self.takes_part(config)
    }

    /// The former name of [`Self::block_state`].
    #[doc(hidden)]
    #[deprecated = "renamed to `block_state`"]
    #[must_use]
    pub fn held(&self, block: BlockId) -> Option<BlockState<V>> {
        self.block_state(block)
    }

    /// The former name of [`Self::start_upper_call`].
    #[doc(hidden)]
    #[deprecated = "renamed to `start_upper_call`"]
    pub fn serve_above(&mut self, config: &Config<R>, call: Call<V>, cx: &mut Context<'_, Self>) {
        self.start_upper_call(config, call, cx)
    }

    /// The former name of [`Self::upper_value`].
    #[doc(hidden)]
    #[deprecated = "renamed to `upper_value`"]
    #[must_use]
    pub const fn told(&self) -> Option<V> {
        self.upper_value()
    }

    /// The former name of [`Self::upper_call`].
    #[doc(hidden)]
    #[deprecated = "renamed to `upper_call`"]
    #[must_use]
    pub fn above(&self) -> Option<Call<V>> {
        self.upper_call()
    }

    /// The former name of [`Self::calls_in_progress`].
    #[doc(hidden)]
    #[deprecated = "renamed to `calls_in_progress`"]
    pub fn under_way(&self) -> impl Iterator<Item = CallId> {
        self.calls_in_progress()
    }
}
