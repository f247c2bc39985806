//! The field `chaos`: random faults.

use super::ChaosKind;
use crate::Duration;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// Random faults. The seed decides which kinds occur, how often, how strong they are and how they cluster.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
#[doc(alias = "nemesis")]
pub struct Chaos {
    /// The time during which random faults begin. Choose about twenty times the longest timeout of the protocol. With a
    /// shorter time, most faults end before that timeout expires.
    #[serde(rename = "for")]
    pub lasts: Duration,
    /// Limits the faults to what the system claims to survive, or goes beyond it.
    #[serde(default)]
    pub limits: ChaosLimits,
    /// Decides if each seed also chooses random values for settings that the file does not give.
    #[serde(default, skip_serializing_if = "crate::is_default")]
    pub settings: ChaosSettings,
    /// The kinds of faults to choose from. By default, all kinds that apply to the system. `loss` brings `reads-only` and the
    /// faults of the store, `duplication` brings `old-replies`, `clog` brings `withheld-replies`, and real programs also get
    /// `tcp-reset`. None of these is added if the list names a fault of sockets, programs, the store, replies or clients.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub kinds: Option<Vec<ChaosKind>>,
    /// If true, the kinds in `kinds` bring no others. Real programs then also get `command` and `thread-rests` only if these
    /// are listed. Otherwise, commands always run, and `pause` brings `thread-rests`.
    #[serde(default, skip_serializing_if = "crate::is_default")]
    pub exact: bool,
    /// Stored findings contain this field if `"nodes": 5` or `"rate_ppm": 0` must not be drawn.
    #[serde(default, skip_serializing_if = "crate::is_default")]
    pub(crate) keeps_defaults: bool,
}

impl Chaos {
    /// Returns random faults of all kinds that the system claims to survive.
    #[must_use]
    pub const fn lasting(lasts: Duration) -> Self {
        let (limits, settings) = (ChaosLimits::Tolerated, ChaosSettings::Fixed);
        Self { lasts, limits, settings, kinds: None, exact: false, keeps_defaults: false }
    }

    /// Returns the special kinds that `kinds` lists.
    #[must_use]
    pub fn special_kinds(&self) -> Vec<ChaosKind> {
        self.kinds.iter().flatten().copied().filter(|kind| kind.is_special()).collect()
    }
}

/// The source of the settings of a run with random faults.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub enum ChaosSettings {
    /// The file. Settings that it does not give have their defaults.
    #[default]
    Fixed,
    /// The seed, for everything that the file leaves open: each field of `settings` and `workload`, and also `cluster`
    /// and the rate of the clocks. In up to a quarter of the seeds, no fault begins or ends for
    /// a while, so that liveness is judged under lasting faults. The longer this period must be in relation to `for`, the
    /// fewer seeds have it.
    Drawn,
}

/// Decides if random faults may exceed what the system claims to survive.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub enum ChaosLimits {
    /// The faults stay within the system's claims, so every property must hold.
    #[default]
    Tolerated,
    /// The faults may exceed the system's claims. Only properties that must hold even then are judged.
    Beyond,
}
