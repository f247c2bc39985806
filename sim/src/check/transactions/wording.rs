//! Explains an anomaly. Its transactions are called T1, T2 and so on.

use super::anomaly::{Anomaly, AnomalyKind, Proof, ReadStep};
use super::graph::{Dependency, Edge};
use super::history::{End, Step, TransactionHistory, TransactionId};
use super::model::{IsolationModel, Order};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// A longer list is shown only by its end.
const MAX_SHOWN_ELEMENTS: usize = 2;
/// Of a longer transaction, only the steps on the keys of the anomaly are shown.
const MAX_SHOWN_STEPS: usize = 2;

/// One edge of the cycle that a failure has found, for reports.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[non_exhaustive]
pub struct CycleEdge {
    /// The transaction that must come first, such as `T1`.
    pub from: String,
    /// The transaction that must follow.
    pub to: String,
    /// The kind of dependency: `ww`, `wr`, `rw`, `process` or `realtime`.
    pub kind: String,
    /// A clause that says why.
    pub reason: String,
}

pub(super) struct Wording<'h> {
    history: &'h TransactionHistory,
    anomaly: &'h Anomaly,
    /// The transactions of the anomaly, in the order of their names.
    pub(super) involved: Vec<TransactionId>,
    keys: Vec<u64>,
}

impl<'h> Wording<'h> {
    pub(super) fn new(history: &'h TransactionHistory, anomaly: &'h Anomaly) -> Self {
        let mut involved = Vec::new();
        let mut keys = Vec::new();
        match &anomaly.proof {
            Proof::Element { read, writer, .. } => {
                involved.extend(*writer);
                involved.push(read.transaction);
                keys.push(read.key);
            }
            Proof::Reads(one, other) => {
                involved.extend([one.transaction, other.transaction]);
                involved.sort();
                keys.push(one.key);
            }
            Proof::OwnAppend { read, .. } => {
                involved.push(read.transaction);
                keys.push(read.key);
            }
            Proof::Cycle(edges) => {
                involved.extend(edges.iter().map(|edge| edge.from));
                keys.extend(edges.iter().filter_map(|edge| key_of(edge.dependency)));
            }
        }
        involved.dedup();
        Self { history, anomaly, involved, keys }
    }

    pub(super) fn name_of(&self, id: TransactionId) -> String {
        let place = self.involved.iter().position(|involved| *involved == id);
        format!("T{}", place.map_or(0, |place| place + 1))
    }

    /// The words before the first semicolon identify a finding, so they have only the anomaly and the model.
    pub(super) fn sentence(&self, model: IsolationModel, satisfied: &[IsolationModel]) -> String {
        let names = Vec::from_iter(satisfied.iter().map(|model| format!("`{}`", model.name())));
        let strongest = match &names[..] {
            [] => "the run satisfies no model".to_owned(),
            [name] => format!("the strongest model that the run satisfies is {name}"),
            _ => format!("the strongest models that the run satisfies are {}", names.join(" and ")),
        };
        let mut name = self.usual_name().to_owned();
        if self.anomaly.kind == AnomalyKind::LostUpdate {
            name += " (G-single)";
        } else if self.anomaly.name().replace('-', " ") != name {
            name += &format!(" ({})", self.anomaly.name());
        }
        format!("{name} breaks `{}`; {}; {strongest}", model.name(), self.contradiction())
    }

    fn usual_name(&self) -> &'static str {
        let edges = self.anomaly.edges();
        let is_on_one_key = self.keys.iter().all(|key| *key == self.keys[0]);
        let has_write = edges.iter().any(|it| matches!(it.dependency, Dependency::Write { .. }));
        match (self.anomaly.kind, self.anomaly.order()) {
            (AnomalyKind::Garbage, _) => "invented element",
            (AnomalyKind::Duplicates, _) => "repeated append",
            (AnomalyKind::G1a, _) => "aborted read",
            (AnomalyKind::DirtyUpdate, _) => "dirty update",
            (AnomalyKind::G1b, _) => "intermediate read",
            (AnomalyKind::FutureRead, _) => "future read",
            (AnomalyKind::IncompatibleOrder, _) => "incompatible order",
            (AnomalyKind::LostUpdate, _) => "lost update",
            (AnomalyKind::Internal, _) if matches!(self.anomaly.proof, Proof::Reads(..)) => {
                "non-repeatable read"
            }
            (AnomalyKind::Internal, _) => "unseen own write",
            (AnomalyKind::G0, Order::None) => "dirty write",
            (AnomalyKind::G1c, Order::None) => "circular information flow",
            (AnomalyKind::GSingle, Order::None) if is_on_one_key && has_write => "lost update",
            (AnomalyKind::GSingle, Order::None) => "read skew",
            (AnomalyKind::GNonadjacent, Order::None) => "long fork",
            (AnomalyKind::G2Item, Order::None) => "write skew",
            (AnomalyKind::G0 | AnomalyKind::G1c, _) => "reordered write",
            (AnomalyKind::GSingle | AnomalyKind::GNonadjacent | AnomalyKind::G2Item, _) => {
                "stale read"
            }
        }
    }

    fn contradiction(&self) -> String {
        match self.anomaly.proof {
            Proof::Element { read, element, writer } => {
                let writer = writer.map(|id| self.name_of(id)).unwrap_or_default();
                #[expect(clippy::wildcard_enum_match_arm, reason = "other kinds have other proofs")]
                let flaw = match self.anomaly.kind {
                    AnomalyKind::Garbage => ", which no transaction appends to that key".to_owned(),
                    AnomalyKind::Duplicates => " twice".to_owned(),
                    AnomalyKind::G1b => {
                        format!(" at its end, but {writer} appends more after that")
                    }
                    AnomalyKind::FutureRead => ", which it appends only later".to_owned(),
                    _ => format!(", although {writer} was aborted"),
                };
                let reader = self.name_of(read.transaction);
                format!("{reader} reads key {} with {element}{flaw}", read.key)
            }
            Proof::Reads(one, other) => self.describe_difference(one, other),
            Proof::OwnAppend { read, element, .. } => format!(
                "T1 appends {element} to key {}, and then reads that key as {}",
                read.key,
                shown_list(self.list_of(read), None)
            ),
            Proof::Cycle(ref edges) => {
                format!("no order of {} transactions explains their results", edges.len())
            }
        }
    }

    fn describe_difference(&self, one: ReadStep, other: ReadStep) -> String {
        let pairs = self.list_of(one).iter().zip(self.list_of(other));
        let common = pairs.take_while(|(one, other)| one == other).count();
        let first = shown_list(self.list_of(one), Some(common));
        let second = shown_list(self.list_of(other), Some(common));
        let reader = self.name_of(one.transaction);
        if one.transaction == other.transaction {
            return format!("{reader} reads key {} both as {first} and as {second}", one.key);
        }
        let other_reader = self.name_of(other.transaction);
        format!("{reader} reads key {} as {first}, but {other_reader} as {second}", one.key)
    }

    fn list_of(&self, read: ReadStep) -> &'h [u64] {
        &self.history.get(read.transaction).reads()[read.number]
    }

    /// Returns the steps of a transaction, as in `reads key 1 as [], and appends 7 to key 0`.
    pub(super) fn describe_steps(&self, id: TransactionId) -> String {
        let transaction = self.history.get(id);
        let mut lists = transaction.reads().iter();
        let shows_all = transaction.steps.len() <= MAX_SHOWN_STEPS;
        let mut clauses = Vec::new();
        for &step in &transaction.steps {
            let clause = match step {
                Step::Append { key, element } => format!("appends {element} to key {key}"),
                Step::Read { key } => match lists.next() {
                    Some(list) => format!("reads key {key} as {}", shown_list(list, None)),
                    None => format!("reads key {key}"),
                },
            };
            if shows_all || self.keys.contains(&step.key()) {
                clauses.push(clause);
            }
        }
        match transaction.steps.len() - clauses.len() {
            0 => {}
            1 => clauses.push("has 1 step on another key".to_owned()),
            count => clauses.push(format!("has {count} steps on other keys")),
        }
        let last = clauses.pop().unwrap_or_default();
        if clauses.is_empty() { last } else { format!("{}, and {last}", clauses.join(", ")) }
    }

    pub(super) fn describe_end(&self, id: TransactionId) -> &'static str {
        match self.history.get(id).end {
            End::Committed { .. } => "commits",
            End::Aborted => "is aborted",
            End::Unknown => "begins, and gets no result",
        }
    }

    pub(super) fn cycle(&self) -> Vec<CycleEdge> {
        self.anomaly.edges().iter().map(|edge| self.describe_edge(edge)).collect()
    }

    fn describe_edge(&self, edge: &Edge) -> CycleEdge {
        let from = self.name_of(edge.from);
        let to = self.name_of(edge.to);
        let (kind, reason) = match edge.dependency {
            Dependency::Write { key, earlier, later } => {
                ("ww", format!("in key {key}, the {later} of {to} follows the {earlier} of {from}"))
            }
            Dependency::Read { key, element } => {
                ("wr", format!("{to} reads key {key} with the {element} that {from} appends"))
            }
            Dependency::Miss { key, element } => {
                ("rw", format!("{from} reads key {key} without the {element} that {to} appends"))
            }
            Dependency::Session => {
                ("process", format!("the same client begins {to} after {from} has committed"))
            }
            Dependency::RealTime => ("realtime", format!("{to} begins after {from} has committed")),
        };
        CycleEdge { from, to, kind: kind.to_owned(), reason }
    }
}

const fn key_of(dependency: Dependency) -> Option<u64> {
    match dependency {
        Dependency::Write { key, .. }
        | Dependency::Read { key, .. }
        | Dependency::Miss { key, .. } => Some(key),
        Dependency::Session | Dependency::RealTime => None,
    }
}

/// Shows the end of a list, or else its element at the index `focus` with the previous one.
fn shown_list(list: &[u64], focus: Option<usize>) -> String {
    let end = focus.map_or(list.len(), |index| list.len().min(index + 1));
    let start = match focus {
        Some(index) => index.saturating_sub(1),
        None => end.saturating_sub(MAX_SHOWN_ELEMENTS),
    };
    let mut items = Vec::from_iter(list[start..end].iter().map(u64::to_string));
    if start > 0 {
        items.insert(0, "…".to_owned());
    }
    if end < list.len() {
        items.push("…".to_owned());
    }
    format!("[{}]", items.join(", "))
}
