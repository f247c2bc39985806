//! The former names of items in [`crate::disk_paxos`].

use crate::disk_paxos::{
    Config, Decision, DiskOperation, DiskPaxos, InstanceNumber, Rules, Settings,
};
use crate::{Context, OpaqueValue, Span};

pub use crate::disk_paxos::{CorrectRules as Sound, InstanceNumber as Number};

/// The former name of [`DiskOperation`].
#[doc(hidden)]
#[deprecated = "renamed to `DiskOperation`"]
pub type Question = DiskOperation;

pub(crate) mod rules {
    pub use super::Sound;
}

pub(crate) mod record {
    use crate::disk_paxos::record::{Record, SlotPurpose, initial_record};
    use crate::{DiskPlace, NodeId};

    /// The former name of [`SlotPurpose`].
    #[doc(hidden)]
    #[deprecated = "renamed to `SlotPurpose`"]
    pub type Purpose = SlotPurpose;

    /// The former name of [`initial_record`].
    #[doc(hidden)]
    #[deprecated = "renamed to `initial_record`"]
    #[must_use]
    pub fn format<V>(disk: NodeId) -> (DiskPlace, Record<V>) {
        initial_record::<V>(disk)
    }
}

impl Settings {
    /// The former name of [`Self::MAX_TIMEOUT_FACTOR`].
    #[doc(hidden)]
    #[deprecated = "renamed to `MAX_TIMEOUT_FACTOR`"]
    pub const MOST_PATIENCE: u64 = Self::MAX_TIMEOUT_FACTOR;

    /// The former name of [`Self::answer_timeout`].
    #[doc(hidden)]
    #[deprecated = "renamed to `answer_timeout`"]
    #[must_use]
    pub fn patience(&self, retries: u8) -> Span {
        self.answer_timeout(retries)
    }
}

impl<V: OpaqueValue, R: Rules> DiskPaxos<V, R> {
    /// The former name of [`Self::latest_decision`].
    #[doc(hidden)]
    #[deprecated = "renamed to `latest_decision`"]
    #[must_use]
    pub fn latest(&self) -> Option<Decision<V>> {
        self.latest_decision()
    }

    /// The former name of [`Self::propose_for_upper_layer`].
    #[doc(hidden)]
    #[deprecated = "renamed to `propose_for_upper_layer`"]
    pub fn propose_above(
        &mut self,
        config: &Config<R>,
        number: InstanceNumber,
        proposal: V,
        cx: &mut Context<'_, Self>,
    ) {
        self.propose_for_upper_layer(config, number, proposal, cx)
    }

    /// The former name of [`Self::refresh_latest`].
    #[doc(hidden)]
    #[deprecated = "renamed to `refresh_latest`"]
    pub fn look_above(&mut self, config: &Config<R>, cx: &mut Context<'_, Self>) {
        self.refresh_latest(config, cx)
    }
}
