//! The former names of `crate::run`, which programs may still use.

use crate::scenario::Scenario;
use interregnum_core::Span;

/// The former name of [`time_until_calm`](crate::run::time_until_calm).
#[doc(hidden)]
#[deprecated = "renamed to `time_until_calm`"]
pub fn duration(scenario: &Scenario) -> Span {
    crate::run::time_until_calm(scenario)
}

pub(crate) mod latency {
    /// The former name of [`LatencyBucket`](crate::run::latency::LatencyBucket).
    #[doc(hidden)]
    #[deprecated = "renamed to `LatencyBucket`"]
    pub type Waits = crate::run::latency::LatencyBucket;
}

pub(crate) mod monitor {
    /// The former name of [`NoMonitor`](crate::run::monitor::NoMonitor).
    pub use crate::run::monitor::NoMonitor as Patient;
}

pub(crate) mod outcome {
    /// The former name of [`ListedFault`](crate::run::outcome::ListedFault).
    #[doc(hidden)]
    #[deprecated = "renamed to `ListedFault`"]
    pub type ScriptedFault = crate::run::outcome::ListedFault;
}

pub(crate) mod panics {
    use std::any::Any;

    /// The former name of [`describe_panic`](crate::run::panics::describe_panic).
    #[doc(hidden)]
    #[deprecated = "renamed to `describe_panic`"]
    pub fn blame(panic: &(dyn Any + Send)) -> String {
        crate::run::panics::describe_panic(panic)
    }

    /// The former name of [`record_panic_places`](crate::run::panics::record_panic_places).
    #[doc(hidden)]
    #[deprecated = "renamed to `record_panic_places`"]
    pub fn note_places(shown: bool) {
        crate::run::panics::record_panic_places(shown);
    }

    /// The former name of [`panic_message`](crate::run::panics::panic_message).
    #[doc(hidden)]
    #[deprecated = "renamed to `panic_message`"]
    pub fn said(panic: &(dyn Any + Send)) -> &str {
        crate::run::panics::panic_message(panic)
    }
}

pub(crate) mod verdict {
    /// The former name of [`VerdictTally`](crate::run::verdict::VerdictTally).
    #[doc(hidden)]
    #[deprecated = "renamed to `VerdictTally`"]
    pub type Tally = crate::run::verdict::VerdictTally;
}
