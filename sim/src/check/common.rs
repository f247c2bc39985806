//! The properties that are checked for every system: no process panics, a run can be repeated, and its script does not panic.
//!
//! Scenarios and planted bugs can name these properties like those of a system.

use super::Property;

/// No process panics. A panic ends the run.
pub static PANIC: Property = Property::invariant(
    "panic",
    "no process panics",
    "a process accepts every input, or halts with a reason",
);

/// The script of a run does not panic.
pub static SCRIPT: Property = Property::invariant(
    "script",
    "the assertions of the script hold",
    "the script comes to its end without a panic",
);

/// The limits of a scenario are kept. Only a scenario that expects this property to fail judges them in this form, to show a
/// planted bug that does nothing worse than to break a limit.
pub static LIMIT: Property = Property::liveness(
    "limit",
    "the limits of the scenario are kept",
    "no measure or count is beyond its limit in `expect`",
);

/// Sick nodes cost little more than dead ones. Only a run with lasting faults at a minority judges this, if its system promises it.
pub static SICK_NODES: Property = Property::liveness(
    "sick nodes",
    "a sick minority costs little more than a dead one",
    "from one limit after a minority has fallen sick, the cluster does at least half the work that it does if those nodes \
     crash instead, apart from the time in which one of them has a role that it may keep",
);

/// A run depends only on its scenario and seed.
pub static REPEATABLE: Property = Property::invariant(
    "repeatable",
    "one seed always gives the same run",
    "a process depends only on its configuration, its inputs and its context; common causes of a difference are a \
     `static` that keeps a value from other runs, also in a dependency; the order of a hash map; a random generator \
     that the run does not seed, as `fastrand` takes its seed from the thread's id; the instruction `rdrand`; and a real clock",
);

/// The property that real programs start, and go on running.
pub static PROGRAMS_RUN: Property = Property::invariant(
    "programs run",
    "each program becomes ready, and keeps running",
    "each program is ready after its first start, and each healed one after the faults; `restarted` allows a program to end, \
     and its child processes to crash",
);

/// The count of the times that a real program has ended by itself, and not in obedience to `SIGTERM`.
pub const PROGRAM_EXITS: &str = "program_exits";
/// The count of the crashed processes of real programs that have gone on running.
pub const CHILD_CRASHES: &str = "child_crashes";
/// The count of all crashed processes of real programs. A replay writes their core files.
pub const PROCESS_CRASHES: &str = "process_crashes";
/// The count of the system calls of real programs. The cost of a run follows it.
pub const SYSTEM_CALLS: &str = "system_calls";
/// The count of the healed real programs that were not ready after the faults.
pub const PROGRAMS_NOT_READY: &str = "programs_not_ready";

/// Returns true if this is the id of a common property.
#[must_use]
pub fn is_common_property(id: &str) -> bool {
    [PANIC, REPEATABLE, SCRIPT].iter().any(|property| property.id == id)
}
