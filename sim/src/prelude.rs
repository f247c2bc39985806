//! All names that the author of a [`System`] needs, in one `use`.

pub use crate::check::linear::{CheckerBudget, Sequential};
pub use crate::check::planted_bugs::DeviationCounter;
pub use crate::check::{Agreement, Check, ClientsServed, Failure, PropertyCounts, Report, View};
pub use crate::check::{BugExemption, PlantedBug};
pub use crate::check::{CallOutcome, Linearizability, OperationDecoder, RequestedOperation};
pub use crate::check::{CheckRule, HighlightKind, Judge, Property, RoleTimeline};
pub use crate::cluster::clock::TrueTime;
pub use crate::cluster::event::{Client, CrashCause, DropCause, Event, EventKind, EventKinds};
pub use crate::cluster::rng::SeededRng;
pub use crate::cluster::{Deployed, Deployment, HostBug};
pub use crate::registry::{AnySystem, Registration, Registry, register};
pub use crate::scenario::ChaosKind;
pub use crate::scenario::Mistake;
pub use crate::system::{ChangeRequest, Classifier, Description, Hosting, Membership};
pub use crate::system::{ClientContext, ClosedLoop, Workload};
pub use crate::system::{ClientSettings, ReplyMeaning, Requests, RetryingClients};
pub use crate::system::{
    FullRecovery, NoOptions, RandomSettings, Setup, SlowService, Slowness, SufficientSets, System,
    Tolerance, TrueDelays,
};
pub use crate::system::{Moments, Storyteller, Wording};
pub use interregnum_core::prelude::*;
