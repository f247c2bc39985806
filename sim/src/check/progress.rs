//! The facts from which the measures of a run are computed.

use interregnum_core::{Deadline, ProcessId, Span};
use std::borrow::Cow;

/// The name of the role in a system that has only one.
pub const LEADER: &str = "leader";

/// A fact that a check reports for the measures, at the time at which it has happened.
///
/// The simulator itself knows calls, answers, crashes and pauses, so no check reports those.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum Progress {
    /// The role with this name has changed.
    Role(Cow<'static, str>, RoleChange),
    /// A job that computes in steps has changed.
    Job(JobChange),
    /// The cluster has done its part for a request, which now waits for a part of the test that a fault has hit. Such a part
    /// stands for something outside the cluster, so this ends an outage as a result does.
    HandedToOutside,
}

/// A change of one role.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum RoleChange {
    /// The process leads. With a lease, it does so until its node's clock reaches the deadline. A renewal repeats the fact.
    Leads(ProcessId, Option<Deadline>),
    /// The process has lost the role against its will.
    Loses(ProcessId),
    /// The process has given the role up on request, so the next leader is no failover.
    Resigns(ProcessId),
    /// Like `Resigns`, but a client has asked for that, and so its wait for the next leader is no outage.
    IsReleased(ProcessId),
    /// From now on, some process should lead, or none needs to.
    Wanted(bool),
}

/// A change of a job.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum JobChange {
    /// The job has completed a step.
    Step(JobStep),
    /// The job is in the middle of a step when the measures end.
    PartOfStep(JobStep),
    /// The job has returned to a checkpoint, and has lost this many steps.
    Rollback(u64),
}

/// All that makes a step rightly take longer than in a quiet run.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct JobStep {
    /// The most ranks that one node computes. It is above 1 in a job that has shrunk.
    pub ranks_of_node: u64,
    /// The time for the checkpoint that this step saves.
    pub checkpoint: Span,
}

impl Progress {
    /// Returns a change of the role [`LEADER`].
    #[must_use]
    pub const fn of_leader(change: RoleChange) -> Self {
        Self::Role(Cow::Borrowed(LEADER), change)
    }
}
