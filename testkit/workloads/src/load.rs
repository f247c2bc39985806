//! The settings of a workload.

use interregnum_core::{NodeSet, Span};
use interregnum_sim::check::transactions::IsolationModel;
use interregnum_sim::scenario::{Duration, Mistake, Scenario};
use schemars::JsonSchema;
use serde::Deserialize;

/// The requests of clients, as Maelstrom defines them.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
#[non_exhaustive]
pub enum Kind {
    /// Each reply must repeat the text of its request.
    Echo,
    /// No two replies may have the same id.
    UniqueIds,
    /// Each acknowledged message must reach all nodes.
    Broadcast,
    /// Reads, writes and compare-and-sets must be linearizable.
    LinKv,
    /// After the faults, all reads must come to hold each acknowledged element.
    Set,
    /// No two clients may hold the lock at the same time.
    Lock,
    /// Transactions that append to lists and read them must satisfy `workload.model`.
    TxnListAppend,
}

impl Kind {
    /// The names in scenarios and on the command line.
    pub const NAMES: &[&str] =
        &["echo", "unique-ids", "broadcast", "lin-kv", "set", "lock", "txn-list-append"];

    /// Returns the fewest clients that put the workload's properties to the test.
    #[must_use]
    pub const fn min_clients(self) -> u32 {
        if matches!(self, Self::Lock | Self::TxnListAppend) { 2 } else { 1 }
    }
}

/// The clients and their requests.
#[derive(Clone, Debug, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, default)]
#[non_exhaustive]
pub struct Load {
    /// The workload. It must be named.
    pub name: Kind,
    /// The number of clients of a module. Client programs have their own `count`.
    #[schemars(range(max = 100))]
    pub clients: u32,
    /// The mean time between a reply and the next request of its client.
    /// For servers, each seed varies that pace during the faults.
    pub pause: Duration,
    /// The time after which a client gives up. The outcome of its request is then unknown.
    pub timeout: Duration,
    /// The number of keys, for `lin-kv`. If a test of programs does not set it, some seeds use 100 further keys. For
    /// `txn-list-append`, the most keys that are in use at a time.
    #[schemars(range(max = 1_000), extend("x-only-in" = ["lin-kv", "txn-list-append"]))]
    pub keys: u32,
    /// The time for which a client asks for the lock, for `lock`. It should be longer than a failover.
    #[schemars(extend("x-only-in" = ["lock"]))]
    pub lease: Duration,
    /// For `set` and `broadcast`: if true, the run fails if a read has returned an element that was never acknowledged, and
    /// the final reads lack it. Otherwise the result has a note.
    #[schemars(extend("x-only-in" = ["broadcast", "set"]))]
    pub fail_on_dirty_reads: bool,
    /// The isolation that the store promises, for `txn-list-append`.
    /// The default is `model` of the programs file, if that has one.
    #[schemars(extend("x-only-in" = ["txn-list-append"]))]
    pub model: IsolationModel,
    /// The most steps of a transaction, for `txn-list-append`.
    #[schemars(range(max = 8), extend("x-size-in" = "txn-list-append", "x-only-in" = ["txn-list-append"]))]
    pub steps: u32,
    /// The most appends to one key, for `txn-list-append`. A new key then takes its place.
    #[schemars(range(max = 1_000), extend("x-size-in" = "txn-list-append", "x-only-in" = ["txn-list-append"]))]
    pub appends: u32,
}

impl Default for Load {
    fn default() -> Self {
        Self {
            name: Kind::Echo,
            clients: 4,
            pause: Duration(Span::millis(100)),
            timeout: Duration(Span::millis(500)),
            keys: 5,
            lease: Duration(Span::secs(5)),
            fail_on_dirty_reads: false,
            model: IsolationModel::default(),
            steps: 5,
            appends: 32,
        }
    }
}

impl Load {
    /// Checks the fields, which were read from `scenario`.
    ///
    /// # Errors
    ///
    /// The workload has no name, a field is zero, or there are too few clients.
    pub fn check(&self, scenario: &Scenario) -> Result<(), Vec<Mistake>> {
        // A reduction drops every field that has a default, and would send the nodes requests that they do not know.
        if !scenario.workload.contains_key("name") {
            let text = format!("expected a `name`, one of: {}", Kind::NAMES.join(", "));
            return Err(vec![Mistake::new("workload", text)]);
        }
        let zeros = [
            ("clients", self.clients == 0),
            ("keys", self.keys == 0),
            ("steps", self.steps == 0),
            ("appends", self.appends == 0),
            ("timeout", self.timeout.0 == Span::ZERO),
            ("pause", self.pause.0 == Span::ZERO),
            ("lease", self.lease.0 == Span::ZERO),
        ];
        if let Some((field, _)) = zeros.into_iter().find(|(_, is_zero)| *is_zero) {
            let path = format!("workload.{field}");
            return Err(vec![Mistake::new(path, "found zero, expected more")]);
        }
        let needed = self.name.min_clients();
        if self.clients < needed {
            let text = format!("found {}, expected at least {needed}", self.clients);
            return Err(vec![Mistake::new("workload.clients", text)]);
        }
        Ok(())
    }

    /// Returns the time after the faults within which clients must be served. A lock can stay taken for one more lease.
    #[must_use]
    pub fn calm_bound(&self, recovery: Span) -> Span {
        if self.name == Kind::Lock { recovery + self.lease.0 } else { recovery }
    }

    /// Returns the lease, rounded up.
    pub(crate) const fn lease_ms(&self) -> u64 {
        self.lease.0.as_nanos().div_ceil(1_000_000)
    }
}

/// The nodes that get the requests of clients.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Callers {
    /// Each request goes to a random one of so many nodes.
    AnyOf(u8),
    /// Each of these nodes is a client program, and gets all requests of one client.
    Local(NodeSet),
}

impl Callers {
    pub(crate) const fn nodes(self) -> NodeSet {
        match self {
            Self::AnyOf(count) => NodeSet::first(count),
            Self::Local(nodes) => nodes,
        }
    }

    pub(crate) const fn are_local(self) -> bool {
        matches!(self, Self::Local(_))
    }
}
