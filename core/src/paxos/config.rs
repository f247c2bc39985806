//! The configuration of a node, validated once.

use super::message::ClusterId;
use crate::behaviour::Adaptation;
use crate::{Fingerprint, NodeId, NodeSet, Ppm, ProcessId, Span, StableHash, Window};
use core::fmt;

/// Terms of the leader's lease. Nodes with different terms ignore each other's messages.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, StableHash)]
pub struct Lease {
    /// The length of a grant on the grantor's clock.
    pub grant: Span,
    /// The safety margin at the end of a lease, so that an answer computed in time is also sent in time.
    pub guard: Span,
    /// The largest rate error of any clock.
    pub rate: Ppm,
}

impl Lease {
    /// Returns the time for which the holder may use the lease: `grant * (1 - rate) / (1 + rate) - guard`.
    #[must_use]
    pub fn usable(&self) -> Span {
        self.rate.usable_time(self.grant) - self.guard
    }
}

/// The settings of a deployment. [`Config::new`] checks them.
///
/// Nodes may differ in all settings except `cluster` and `members`, for example during a rolling restart. Nodes
/// that differ in `cluster`, `members` or `lease` ignore each other's messages, because the tags differ.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, StableHash)]
pub struct Settings {
    /// The cluster's number. It keeps messages of different clusters apart.
    pub cluster: u64,
    /// The number of nodes; they are numbered from 0.
    pub members: u8,
    /// The range from which the length of each heartbeat round is chosen at random. If answers prove to take longer, a
    /// round lasts several times as long.
    pub heartbeat: Window,
    /// The number of rounds without answers from a majority after which a leader gives up.
    pub abdication_rounds: u32,
    /// Terms of the lease for local reads. With `None` there are no leases, and the clock is read only if an earlier
    /// life may have granted some. The terms may change at a restart. There is no leader until a majority has the same
    /// terms.
    pub lease: Option<Lease>,
    /// The largest number of consecutive rounds in which syncs are under way and none completes. After more,
    /// the disk counts as hanging: the node ignores its own vote, and keeps leading only if other nodes form a
    /// majority.
    pub stall_rounds: u32,
    /// The number of applied slots between snapshots.
    pub snapshot_interval: u64,
    /// The number of slots below a snapshot that stay in the log, for nodes that are slightly behind.
    pub retained: u64,
    /// The largest number of entries in one catch-up message, and of accepts resent per round.
    pub batch: u64,
    /// The largest number of slots that are proposed but not yet applied.
    pub in_flight: u64,
    /// True if every acceptance is written twice, which distinguishes damage from a torn write.
    pub mirror: bool,
}

impl Default for Settings {
    fn default() -> Self {
        Self {
            cluster: 1,
            members: 3,
            heartbeat: Window { min: Span::millis(80), max: Span::millis(120) },
            abdication_rounds: 3,
            stall_rounds: 3,
            lease: None,
            snapshot_interval: 1_000,
            retained: 500,
            batch: 64,
            in_flight: 256,
            mirror: false,
        }
    }
}

/// The validated configuration of one node.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, StableHash)]
pub struct Config<R> {
    /// The rules that the machine consults.
    pub rules: R,
    me: NodeId,
    cluster: ClusterId,
    tag: ClusterId,
    settings: Settings,
    /// The nodes that `settings.members` counts. They are the first ones, except in later eras.
    #[stable_hash(skip)]
    members: NodeSet,
    pub(super) expects_stops: bool,
    #[stable_hash(skip)]
    pub(crate) is_searched: bool,
    #[stable_hash(skip)]
    pub(crate) adaptation: Adaptation,
}

/// The reason why settings were rejected.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, StableHash)]
pub enum ConfigError {
    /// The cluster must have 1 to 128 nodes, including this one.
    Members,
    /// A heartbeat round must take time, and its range must not be reversed.
    Heartbeat,
    /// A leader needs at least 2 rounds: one to be heard in, and the next to give up in.
    Abdication,
    /// The clock rate error must be at most 500,000 parts per million, and the lease longer than its guard.
    Lease,
    /// The snapshot interval must be at least 1.
    Snapshot,
    /// Batches and the number of slots in flight must be at least 1.
    Window,
}

impl fmt::Display for ConfigError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::Members => "a cluster has 1 to 128 nodes, and this node must be one of them",
            Self::Heartbeat => "a heartbeat round must take time",
            Self::Abdication => "abdication takes at least 2 heartbeat rounds",
            Self::Lease => {
                "a lease needs grant * (1 - rate) / (1 + rate) > guard, and a rate of at most 500000 ppm"
            }
            Self::Snapshot => "a snapshot interval must be at least 1 slot",
            Self::Window => "batch and in-flight window must be at least 1 slot",
        })
    }
}

impl core::error::Error for ConfigError {}

impl<R> Config<R> {
    /// Validates `settings` for node `me`.
    ///
    /// # Errors
    /// If the settings violate a condition of the protocol.
    pub fn new(rules: R, me: NodeId, settings: Settings) -> Result<Self, ConfigError> {
        let members = settings.members;
        if members == 0 || members > NodeSet::CAPACITY || me.0 >= members {
            return Err(ConfigError::Members);
        }
        if settings.heartbeat.min == Span::ZERO || settings.heartbeat.min > settings.heartbeat.max {
            return Err(ConfigError::Heartbeat);
        }
        if settings.abdication_rounds < 2 {
            return Err(ConfigError::Abdication);
        }
        if settings
            .lease
            .is_some_and(|lease| lease.rate > Ppm::MAX_RATE_ERROR || lease.usable() == Span::ZERO)
        {
            return Err(ConfigError::Lease);
        }
        if settings.snapshot_interval == 0 {
            return Err(ConfigError::Snapshot);
        }
        if settings.batch == 0 || settings.in_flight == 0 {
            return Err(ConfigError::Window);
        }
        Ok(Self::of_members(rules, me, settings, NodeSet::first(members)))
    }

    fn of_members(rules: R, me: NodeId, settings: Settings, members: NodeSet) -> Self {
        let to_cluster_id =
            |Fingerprint(hash)| ClusterId(u64::try_from(hash >> 64).unwrap_or(settings.cluster));
        let cluster = to_cluster_id(Fingerprint::of(&(settings.cluster, settings.members)));
        // Nodes with different lease terms must not take part in one lease.
        let tag =
            to_cluster_id(Fingerprint::of(&(settings.cluster, settings.members, settings.lease)));
        Self {
            rules,
            me,
            cluster,
            tag,
            settings,
            members,
            expects_stops: true,
            is_searched: false,
            adaptation: Adaptation::Full,
        }
    }

    /// Returns the same configuration for another node. [`Eras`](super::Eras) treats a node that is no member as a spare.
    #[must_use]
    pub fn for_node(self, me: NodeId) -> Self {
        Self { me, ..self }
    }

    /// Promises [`Eras`](super::Eras) that the members will not change. A search can then use the reductions of `Paxos`.
    #[must_use]
    pub fn without_stops(self) -> Self {
        Self { expects_stops: false, ..self }
    }

    /// Keeps the machine from adapting to slowness, for an exhaustive search. A search has no time, and the measurements of
    /// time would only multiply its states. A new leader then also proposes all old slots at once, even those that a majority
    /// has reported as accepted.
    #[must_use]
    #[doc(hidden)]
    pub fn for_search(self) -> Self {
        Self { is_searched: true, ..self }
    }

    /// Lets the timeouts behave as in an earlier release.
    #[must_use]
    #[doc(hidden)]
    pub fn with_adaptation(self, adaptation: Adaptation) -> Self {
        Self { adaptation, ..self }
    }

    /// Returns the largest number of old slots that a new leader has under way at once. Its heartbeats wait behind the
    /// messages for these slots, so they are no more than a batch.
    pub(super) fn recovery_window(&self) -> u64 {
        self.settings.in_flight.min(self.settings.batch)
    }

    /// Returns the configuration in an era. Each era is a cluster of its own, and era 0 is the present one.
    pub(super) fn in_era(&self, number: u64, members: NodeSet) -> Self
    where
        R: Clone,
    {
        let cluster = self.settings.cluster.wrapping_add(number);
        let count = u8::try_from(members.len()).unwrap_or(u8::MAX);
        let settings = Settings { cluster, members: count, ..self.settings.clone() };
        let config = Self::of_members(self.rules.clone(), self.me, settings, members);
        Self { is_searched: self.is_searched, adaptation: self.adaptation, ..config }
    }

    /// Returns the nodes of the cluster.
    #[must_use]
    pub const fn members(&self) -> NodeSet {
        self.members
    }

    /// Returns this node's id.
    #[must_use]
    pub const fn me(&self) -> NodeId {
        self.me
    }

    /// Returns the cluster id in the disk's format record. It does not depend on the lease terms, which may change.
    #[must_use]
    pub const fn cluster_id(&self) -> ClusterId {
        self.cluster
    }

    /// Returns the tag of every message. Nodes ignore messages with a different tag, for example from nodes with other
    /// lease terms.
    #[must_use]
    pub const fn message_tag(&self) -> ClusterId {
        self.tag
    }

    /// Returns the length of a lease grant, or zero without leases.
    pub(super) fn lease_span(&self) -> Span {
        self.settings.lease.map_or(Span::ZERO, |lease| lease.grant)
    }

    /// Returns the validated settings.
    #[must_use]
    pub const fn settings(&self) -> &Settings {
        &self.settings
    }

    /// Returns every other node.
    pub fn others(&self) -> impl Iterator<Item = NodeId> + use<R> {
        let mut others = self.members;
        others.remove(self.me);
        others.iter()
    }

    /// Returns true if `process` is another node's consensus process in this cluster. `me` is this process.
    #[must_use]
    pub(crate) fn is_peer(&self, me: ProcessId, process: ProcessId) -> bool {
        self.members.contains(process.node) && process.part == me.part && process != me
    }

    /// Returns the number of slots above its log start for which a node accepts entries. It fetches later ones in
    /// batches or snapshots.
    #[must_use]
    pub const fn max_log_length(&self) -> u64 {
        let Settings { snapshot_interval, retained, in_flight, .. } = self.settings;
        // The log reaches this length before a snapshot is due. It grows further until the snapshot is durable, for
        // which the factor 2 leaves room.
        let usual_length = snapshot_interval.saturating_add(retained).saturating_add(in_flight);
        usual_length.saturating_mul(2)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::paxos::rules::CorrectRules;

    fn check(change: impl FnOnce(&mut Settings)) -> Result<Config<CorrectRules>, ConfigError> {
        let mut settings = Settings::default();
        change(&mut settings);
        Config::new(CorrectRules, NodeId(0), settings)
    }

    #[test]
    fn invalid_settings_are_rejected() {
        let lease = |grant, guard, rate| {
            Some(Lease { grant: Span::millis(grant), guard: Span::millis(guard), rate: Ppm(rate) })
        };
        assert!(check(|_| ()).is_ok());
        assert_eq!(check(|settings| settings.members = 0), Err(ConfigError::Members));
        assert_eq!(check(|settings| settings.members = 129), Err(ConfigError::Members));
        assert_eq!(
            check(|settings| settings.heartbeat.min = Span::ZERO),
            Err(ConfigError::Heartbeat)
        );
        assert_eq!(check(|settings| settings.abdication_rounds = 1), Err(ConfigError::Abdication));
        assert_eq!(check(|settings| settings.lease = lease(100, 100, 0)), Err(ConfigError::Lease));
        assert_eq!(
            check(|settings| settings.lease = lease(100, 1, 500_001)),
            Err(ConfigError::Lease)
        );
        assert!(check(|settings| settings.lease = lease(100, 1, 500_000)).is_ok());
        assert_eq!(check(|settings| settings.snapshot_interval = 0), Err(ConfigError::Snapshot));
        assert_eq!(check(|settings| settings.in_flight = 0), Err(ConfigError::Window));
        assert_eq!(check(|settings| settings.batch = 0), Err(ConfigError::Window));
    }

    #[test]
    fn lease_terms_change_the_message_tag_but_not_the_cluster_id() {
        let ids = |config: Config<CorrectRules>| (config.cluster_id(), config.message_tag());
        let (cluster, tag) = check(|_| ()).map(ids).expect("good settings");
        let leased = check(|settings| {
            settings.lease = Some(Lease { grant: Span::secs(1), guard: Span::ZERO, rate: Ppm(0) });
        });
        let leased = leased.map(ids).expect("good settings");
        assert!(leased.0 == cluster && leased.1 != tag);
        let larger = check(|settings| settings.members = 5).map(ids).expect("good settings");
        assert!(larger.0 != cluster && larger.1 != tag);
        assert_eq!(check(|settings| settings.batch = 5).map(ids), Ok((cluster, tag)));
    }
}
