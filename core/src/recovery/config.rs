//! The configuration of a node, validated once.

use super::Log;
use crate::leadership::{self, ProcessLayout, RoleName};
use crate::{Machine, NodeId, NodeSet, Span, Window};
use alloc::vec::Vec;
use core::fmt;

/// The settings of a deployment. [`Config::new`] checks them.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Settings {
    /// The number of nodes; they are numbered from 0.
    pub nodes: u8,
    /// The number of ranks of the job. Each has a node of its own, unless the job has shrunk. Other nodes are spares.
    pub ranks: u8,
    /// The number of nodes that keep the replicated log. These are the first nodes.
    pub keepers: u8,
    /// The number of steps between two checkpoints.
    pub interval: u64,
    /// The number of steps in a task. Each task has a result.
    pub task: u64,
    /// The range of the computing time for each step.
    pub work: Window,
    /// The extra computing time of a step that begins by saving a checkpoint.
    pub saving: Span,
    /// The same for restoring one.
    pub restoring: Span,
    /// The time that the processes of a node need to start, in each epoch.
    pub starting: Span,
    /// The number of a node's successors in the ring that get its heartbeats.
    pub watchers: u8,
    /// The most children of a node in the tree.
    pub fanout: u8,
    /// The time between two heartbeats.
    pub beat: Span,
    /// The time without heartbeats after which a node counts as dead.
    pub suspect: Span,
    /// The same for an awaited neighbour in the tree. It speaks in each beat, also while it computes, but not while it starts.
    pub silence: Span,
    /// The time for which a node waits for a step, a checkpoint or its own processes before it accuses their node.
    pub patience: Span,
    /// The time after which an epoch that does not run is abandoned.
    pub recovery: Span,
}

/// The way in which a job goes on after it has lost a node.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum LossPolicy {
    /// A spare takes over its rank. Without a spare, the job waits for the node.
    #[default]
    Spares,
    /// A spare takes over its rank. Without a spare, the remaining nodes share its ranks, as long as there are two of
    /// them. Once a node returns, it gets ranks again.
    Shrink,
    /// The job waits for the node.
    Wait,
}

impl LossPolicy {
    /// Returns the lowest number of nodes that can go on with a job. Each checkpoint needs two.
    pub(super) fn fewest_nodes(self, rank_count: usize) -> usize {
        if self == Self::Shrink { 2 } else { rank_count }
    }
}

/// The validated configuration of one node.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Config<R> {
    /// The rules that the machines consult.
    pub rules: R,
    me: NodeId,
    settings: Settings,
    loss_policy: LossPolicy,
    has_library_process: bool,
    groups: Vec<NodeSet>,
    usual_lag: Span,
    mean_round_trip: Span,
    further_roles: Vec<RoleName>,
    /// The configuration of the replicated log, if this node keeps it.
    log: Option<<Log as Machine>::Config>,
    /// The configuration of the service that elects the director, if the recovery follows a role.
    roles: Option<leadership::Config<leadership::CorrectRules>>,
}

/// The reason why settings were rejected.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ConfigError {
    /// There must be at least two ranks, and a node for each. This node must be one of the nodes.
    Ranks,
    /// The number of log nodes must be between 1 and the number of nodes. Exactly these nodes must have a log
    /// configuration.
    Keepers,
    /// Each node needs a watcher in the ring.
    Watchers,
    /// A node of the tree must be able to have a child.
    Fanout,
    /// A checkpoint interval and a task must have at least one step.
    Steps,
    /// The heartbeat interval must not be zero, and a node must have time for two heartbeats before it counts
    /// as dead.
    Suspect,
    /// The patience must not be zero, and the recovery time must be longer.
    Patience,
}

impl fmt::Display for ConfigError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Ranks => f.write_str("there must be at least 2 ranks, and a node for each"),
            Self::Keepers => f.write_str("the log must be kept by the first nodes, at least 1"),
            Self::Watchers => f.write_str("each node needs at least 1 watcher"),
            Self::Fanout => f.write_str("the fanout must be at least 1"),
            Self::Steps => f.write_str("checkpoints and results must be at least 1 step apart"),
            Self::Suspect => {
                f.write_str("a node must have time for 2 heartbeats before it is suspected")
            }
            Self::Patience => f.write_str(
                "the recovery time must be longer than the patience, which must not be zero",
            ),
        }
    }
}

impl core::error::Error for ConfigError {}

impl<R> Config<R> {
    /// Validates `settings` for node `me`. `log` is the configuration of the replicated log, if the node keeps
    /// it.
    ///
    /// # Errors
    /// If the settings violate a condition of the protocol.
    pub fn new(
        rules: R,
        me: NodeId,
        settings: Settings,
        log: Option<<Log as Machine>::Config>,
    ) -> Result<Self, ConfigError> {
        let Settings { nodes, ranks, keepers, interval, task, .. } = settings;
        let Settings { beat, suspect, patience, recovery, .. } = settings;
        if ranks < 2 || ranks > nodes || me.0 >= nodes {
            return Err(ConfigError::Ranks);
        }
        if keepers == 0 || keepers > nodes || log.is_some() != (me.0 < keepers) {
            return Err(ConfigError::Keepers);
        }
        if settings.watchers == 0 {
            return Err(ConfigError::Watchers);
        }
        if settings.fanout == 0 {
            return Err(ConfigError::Fanout);
        }
        if interval == 0 || task == 0 {
            return Err(ConfigError::Steps);
        }
        if beat == Span::ZERO || suspect < beat.times(2) {
            return Err(ConfigError::Suspect);
        }
        if patience == Span::ZERO || recovery <= patience {
            return Err(ConfigError::Patience);
        }
        let loss_policy = LossPolicy::default();
        Ok(Self {
            rules,
            me,
            settings,
            loss_policy,
            has_library_process: false,
            groups: Vec::new(),
            usual_lag: beat,
            mean_round_trip: beat,
            further_roles: Vec::new(),
            log,
            roles: None,
        })
    }

    /// Lets the service that leads the role "fault management" direct the recovery. Each node that keeps the log must
    /// have such a configuration, and the other nodes must not. The deployment must write
    /// [`initial_role_records`](super::initial_role_records) before a node's first start.
    #[must_use]
    pub fn with_roles(self, roles: leadership::Config<leadership::CorrectRules>) -> Self {
        let form = ProcessLayout::LibraryAndStore;
        Self { roles: Some(leadership::Config { form, ..roles }), ..self }
    }

    /// Lets the services that elect the director also stand for these roles. The director leaves them to other services.
    #[must_use]
    pub fn with_further_roles(self, further_roles: Vec<RoleName>) -> Self {
        Self { further_roles, ..self }
    }

    /// Returns the roles beside that of the director.
    #[must_use]
    pub(crate) fn further_roles(&self) -> &[RoleName] {
        &self.further_roles
    }

    /// Names the sets of nodes that may fail together, such as racks. The two copies of a checkpoint are then in different
    /// sets, unless one set must have more than half of the ranks.
    ///
    /// A set with most of the nodes is ignored if it contains another set. Otherwise, a site would hide its racks.
    #[must_use]
    pub fn with_groups(self, sets: Vec<NodeSet>) -> Self {
        let mut groups = sets.clone();
        groups.retain(|group| {
            let has_inner = sets.iter().any(|inner| inner != group && inner.is_subset(*group));
            !has_inner || group.len() * 2 <= u32::from(self.settings.nodes)
        });
        Self { groups, ..self }
    }

    pub(super) fn groups(&self) -> &[NodeSet] {
        &self.groups
    }

    /// Sets the longest time of a message and of a sync on a healthy node. No spare counts as slow because of times up to these.
    /// By default, they may add one heartbeat interval to each step.
    #[must_use]
    pub fn with_usual_delays(self, message: Span, sync: Span) -> Self {
        Self { usual_lag: message + sync.mul_div_ceil(1, self.settings.interval), ..self }
    }

    /// Sets the mean time of a message between healthy nodes. The waits of many steps are compared with it, and not with the longest
    /// time, because a link whose every message takes that long slows the job down. With a distant site, give the mean of its links.
    #[must_use]
    pub fn with_mean_delay(self, message: Span) -> Self {
        Self { mean_round_trip: message.times(2), ..self }
    }

    pub(super) const fn mean_round_trip(&self) -> Span {
        self.mean_round_trip
    }

    pub(super) const fn usual_lag(&self) -> Span {
        self.usual_lag
    }

    /// Sets the policy for lost nodes. All nodes must have the same policy.
    #[must_use]
    pub fn with_loss_policy(self, loss_policy: LossPolicy) -> Self {
        Self { loss_policy, ..self }
    }

    /// Runs the communication library as a process of its own, [`LIBRARY`](super::LIBRARY), which the deployment must
    /// then have. By default, the proxy's process contains the library. All processes of all nodes must agree on this.
    #[must_use]
    pub fn with_library_process(self) -> Self {
        Self { has_library_process: true, ..self }
    }

    /// Returns true if the communication library is a process of its own.
    #[must_use]
    pub(crate) const fn has_library_process(&self) -> bool {
        self.has_library_process
    }

    /// Returns the policy for lost nodes.
    #[must_use]
    pub(crate) const fn loss_policy(&self) -> LossPolicy {
        self.loss_policy
    }

    /// Returns this node's id.
    #[must_use]
    pub const fn me(&self) -> NodeId {
        self.me
    }

    /// Returns the validated settings.
    #[must_use]
    pub const fn settings(&self) -> &Settings {
        &self.settings
    }

    /// Returns the configuration of the replicated log, if this node keeps it.
    #[must_use]
    pub const fn log(&self) -> Option<&<Log as Machine>::Config> {
        self.log.as_ref()
    }

    /// Returns the configuration of the service that elects the director, if this node can direct the recovery.
    #[must_use]
    pub const fn roles(&self) -> Option<&leadership::Config<leadership::CorrectRules>> {
        self.roles.as_ref()
    }
}
