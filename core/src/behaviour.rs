//! The behaviour of the built-in protocols in each release.
//!
//! A recording holds only the inputs of processes. It can be executed again only by protocols that answer these inputs as the
//! recorded ones did. So each corrected behaviour stays in the code as a planted bug, and this table says which release had it.

/// Paxos and the service on top of it behave as with [`Adaptation::Fixed`].
pub const FIXED_TIMING: &str = "fixed-timing";

/// A leader of `election` asks for the next period at once, however often it has failed to renew.
pub const NEVER_STANDS_ASIDE: &str = "leader-never-stands-aside";

/// The candidates of `election` do not back off if they get in each other's way.
pub const NEVER_BACKS_OFF: &str = "candidate-never-backs-off";

/// The candidates of `election` back off only after a slow request or many aborted ones, and the owner of a period never does.
pub const BACKS_OFF_LATE: &str = "backs-off-late";

/// The resource of `election` refuses an act that waits for the disk, if a later period arrives meanwhile.
pub const REFUSES_WAITING_ACT: &str = "resource-refuses-waiting-act";

/// A coordinator of `register` gives up after the configured tries, however late the answers come.
pub const FIXED_TRIES: &str = "coordinator-has-fixed-tries";

/// The backlog of `leadership` keeps a wish beside its withdrawal.
pub const KEEPS_WITHDRAWN_WISH: &str = "backlog-keeps-withdrawn-wish";

/// The service of `leadership` drops the changes for which its log has no room.
pub const NO_BACKLOG: &str = "service-has-no-backlog";

/// Each beat of `leadership` sends all changes that the table lacks.
pub const REPEATS_ALL_WISHES: &str = "repeats-all-wishes";

/// A node of Paxos runs for leader although it has just promised another node's ballot.
pub const RUNS_AFTER_PROMISE: &str = "runs-after-promise";

/// A leader of Paxos or of `election` gives way without regard to whether the others have done better.
pub const IGNORES_SUCCESSORS: &str = "ignores-successors";

/// A node of Paxos forgets the entries after a snapshot that it is still sending.
pub const CUTS_LOG_UNDER_SNAPSHOT: &str = "cuts-log-under-snapshot";

/// A coordinator of `register` repeats its requests to slow bricks at fixed intervals.
pub const REPEATS_WITHOUT_BACKOFF: &str = "repeats-without-backoff";

/// A node of PaxosLease gives up its attempt as soon as one acceptor refuses.
pub const GIVES_UP_AT_ONE_REFUSAL: &str = "gives-up-at-one-refusal";

/// A node of Paxos expects a release after the last heartbeat of its ballot, and before the next prepare message.
pub const EXPECTS_RELEASE_IN_ORDER: &str = "expects-release-in-order";

/// The way in which the protocols of a release answer their inputs.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Behaviour {
    /// The number by which a recording names the behaviour. It must rise whenever the same inputs make a process send other
    /// messages.
    pub revision: u32,
    /// The timing of Paxos.
    pub adaptation: Adaptation,
    /// The names for which [`crate::Context::has_bug`] returns true.
    pub bugs: &'static [&'static str],
}

/// Lists the bugs of all releases up to revision 4, and further ones.
macro_rules! bugs {
    ($($bug:expr),*) => {
        &[
            REPEATS_ALL_WISHES,
            RUNS_AFTER_PROMISE,
            IGNORES_SUCCESSORS,
            CUTS_LOG_UNDER_SNAPSHOT,
            REPEATS_WITHOUT_BACKOFF,
            GIVES_UP_AT_ONE_REFUSAL,
            EXPECTS_RELEASE_IN_ORDER,
            BACKS_OFF_LATE,
            $($bug),*
        ]
    };
}

impl Behaviour {
    /// The behaviour of this release.
    pub const PRESENT: Self = Self { revision: 5, adaptation: Adaptation::Full, bugs: &[] };

    /// The behaviours of all releases, the newest first. Versions 0.1.4 and 0.1.3 differ, but both name the revision 2.
    pub const ALL: [Self; 7] = [
        Self::PRESENT,
        Self { revision: 4, adaptation: Adaptation::Full, bugs: bugs![] },
        Self {
            revision: 3,
            adaptation: Adaptation::KeepsStuckLeader,
            bugs: bugs![NEVER_STANDS_ASIDE],
        },
        Self {
            revision: 2,
            adaptation: Adaptation::KeepsSlowLeader,
            bugs: bugs![NEVER_STANDS_ASIDE],
        },
        Self {
            revision: 2,
            adaptation: Adaptation::Fixed,
            bugs: bugs![NEVER_STANDS_ASIDE, NEVER_BACKS_OFF, REFUSES_WAITING_ACT, FIXED_TRIES],
        },
        Self {
            revision: 1,
            adaptation: Adaptation::Fixed,
            bugs: bugs![
                NEVER_STANDS_ASIDE,
                NEVER_BACKS_OFF,
                REFUSES_WAITING_ACT,
                FIXED_TRIES,
                KEEPS_WITHDRAWN_WISH
            ],
        },
        Self {
            revision: 0,
            adaptation: Adaptation::Fixed,
            bugs: bugs![
                NEVER_STANDS_ASIDE,
                NEVER_BACKS_OFF,
                REFUSES_WAITING_ACT,
                FIXED_TRIES,
                NO_BACKLOG
            ],
        },
    ];
}

/// The ways in which the timeouts of Paxos, and of the service on top of it, adapt to slowness. A recording can be executed only
/// with the one that has made it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Adaptation {
    /// Rounds grow, and a leader is replaced if it is slow or gets nothing chosen.
    Full,
    /// A leader stays while a majority answers its heartbeats in time. This is the behaviour of version 0.1.5.
    KeepsStuckLeader,
    /// Rounds grow, and wait for a slow leader. This is the behaviour of version 0.1.4.
    KeepsSlowLeader,
    /// Nothing adapts, as in version 0.1.3.
    Fixed,
}

impl Adaptation {
    /// All values, from the newest to the oldest.
    pub const ALL: [Self; 4] =
        [Self::Full, Self::KeepsStuckLeader, Self::KeepsSlowLeader, Self::Fixed];

    /// Returns the value of `settings.timeouts` in a scenario.
    #[must_use]
    pub const fn name(self) -> &'static str {
        match self {
            Self::Full => "adaptive",
            Self::KeepsStuckLeader => "keeps-stuck-leader",
            Self::KeepsSlowLeader => "keeps-slow-leader",
            Self::Fixed => "fixed",
        }
    }
}
