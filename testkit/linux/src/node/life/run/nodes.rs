//! What a run remembers of each node from one life to the next.

use crate::kernel::Departure;
use crate::kernel::files::Layout;
use crate::kernel::shortfalls::Shortfalls;
use crate::node::description::installation::Version;
use crate::node::logs::lines::Line;
use interregnum_core::{Life, NodeId, Span};
use std::collections::{BTreeMap, VecDeque};
use std::mem::discriminant;
use std::path::Path;
use std::sync::Arc;

/// The most output of one node in a run.
const MAX_MEBIBYTES: usize = 32;
const MAX_LINES: usize = 250_000;

/// The nodes that run programs, from their first life on.
#[derive(Default)]
pub(crate) struct Nodes {
    records: BTreeMap<NodeId, NodeRecord>,
    /// That of the first life of the first node.
    seed: Option<u64>,
}

pub(crate) struct NodeRecord {
    /// The program of the latest life.
    pub(crate) version: Arc<Version>,
    /// The number and the layout of the latest life.
    life: Life,
    pub(crate) layout: Layout,
    /// `None` while the program waits for others.
    pub(crate) first_start_at: Option<Span>,
    pub(super) has_been_ready: bool,
    /// The program has become ready in spite of these, so they do not explain why a later start fails.
    pub(crate) harmless_shortfalls: Shortfalls,
    /// True while the faults wait for the node.
    pub(crate) is_awaited: bool,
    paused_since: Option<Span>,
    /// True from the end of a pause to the next step of the node.
    has_resumed: bool,
    /// Until this time, pauses and rests may have delayed the lines of the node.
    pub(crate) held_up_until: Span,
    /// The time at which the last of its pauses and rests ends.
    pub(crate) stalled_until: Span,
    /// The sum of their lengths.
    pub(crate) stalled_time: Span,
    /// True if a client has sent a packet or answered a request. An earlier exit cannot be the effect of a fault on its servers.
    pub(crate) has_worked_as_client: bool,
    /// The first departure of each variant.
    pub(crate) departures: Vec<Departure>,
    /// The lines that have not taken effect yet. If the files keep the whole step in which a crash has fallen, the lines of that
    /// step must count, too. The next life passes them on.
    pub(crate) unseen_lines: VecDeque<Line>,
    printed_bytes: usize,
    line_count: usize,
}

impl Nodes {
    pub(crate) fn get(&self, node: NodeId) -> Option<&NodeRecord> {
        self.records.get(&node)
    }

    pub(super) fn get_mut(&mut self, node: NodeId) -> Option<&mut NodeRecord> {
        self.records.get_mut(&node)
    }

    pub(crate) fn iter(&self) -> impl Iterator<Item = (NodeId, &NodeRecord)> {
        self.records.iter().map(|(node, record)| (*node, record))
    }

    pub(super) fn first_seed(&self) -> u64 {
        self.seed.unwrap_or(0)
    }

    /// Also adds the first files of earlier lives to `layout`. The disk has only the changes of those files. The
    /// seed of the first life decides the order of names in folders.
    pub(crate) fn begin_life(
        &mut self,
        node: NodeId,
        version: &Arc<Version>,
        life: Life,
        seed: u64,
        layout: &mut Layout,
    ) {
        self.seed.get_or_insert(seed);
        let record = self.records.entry(node).or_insert_with(|| NodeRecord {
            version: Arc::clone(version),
            life,
            layout: Layout { listing_seed: seed, ..Layout::default() },
            first_start_at: None,
            has_been_ready: false,
            departures: Vec::new(),
            harmless_shortfalls: Shortfalls::default(),
            is_awaited: true,
            paused_since: None,
            has_resumed: false,
            held_up_until: Span::ZERO,
            stalled_until: Span::ZERO,
            stalled_time: Span::ZERO,
            has_worked_as_client: false,
            unseen_lines: VecDeque::new(),
            printed_bytes: 0,
            line_count: 0,
        });
        record.version = Arc::clone(version);
        record.paused_since = None;
        let mut inherited = std::mem::take(&mut record.layout.first_files);
        inherited.retain(|(path, _)| !is_replaced(Path::new(path), layout));
        layout.first_files.extend(inherited);
        layout.copies = std::mem::take(&mut record.layout.copies);
        layout.listing_seed = record.layout.listing_seed;
        record.life = life;
        record.layout = layout.clone();
    }

    pub(super) fn on_pause(&mut self, node: NodeId, now: Span) {
        if let Some(record) = self.get_mut(node) {
            record.paused_since = Some(now);
        }
    }

    pub(super) fn on_resume(&mut self, node: NodeId, now: Span) {
        let Some(record) = self.get_mut(node) else { return };
        record.has_resumed = true;
        if let Some(start) = record.paused_since.take() {
            record.add_stall(start, now - start);
        }
    }

    pub(super) fn on_seen_line(&mut self, node: NodeId) {
        if let Some(record) = self.get_mut(node) {
            record.unseen_lines.pop_front();
        }
    }
}

/// Returns true if a layout leaves no room for an earlier file at this path.
fn is_replaced(earlier: &Path, layout: &Layout) -> bool {
    let files = layout.first_files.iter().map(|(path, _)| Path::new(path));
    let mounts = layout.mounts.iter().map(|(path, _)| Path::new(path));
    files.chain(mounts).any(|path| path.starts_with(earlier) || earlier.starts_with(path))
}

impl NodeRecord {
    pub(crate) const fn next_life(&self) -> Life {
        Life(self.life.0 + 1)
    }

    pub(crate) fn on_start(&mut self, now: Span) {
        self.first_start_at.get_or_insert(now);
    }

    pub(crate) fn on_ready(&mut self, shortfalls: &Shortfalls) {
        self.is_awaited = false;
        self.has_been_ready = true;
        self.harmless_shortfalls = shortfalls.clone();
    }

    pub(crate) fn add_departure(&mut self, departure: Departure) {
        if self.departures.iter().all(|known| discriminant(known) != discriminant(&departure)) {
            self.departures.push(departure);
        }
    }

    /// Returns true once after each pause.
    pub(crate) fn take_end_of_pause(&mut self) -> bool {
        std::mem::take(&mut self.has_resumed)
    }

    /// Counts output before it is split into lines. The error continues the name of the node.
    pub(crate) fn count_output(&mut self, bytes: &[u8]) -> Result<(), String> {
        self.printed_bytes += bytes.len();
        self.line_count += bytes.iter().filter(|byte| **byte == b'\n').count();
        if self.printed_bytes <= MAX_MEBIBYTES << 20 && self.line_count <= MAX_LINES {
            return Ok(());
        }
        Err(format!(
            "prints more than {MAX_MEBIBYTES} MiB or {MAX_LINES} lines in one run, which is the limit \
             for a node. It may be in a loop; otherwise lower the level of its log"
        ))
    }

    /// Counts a pause or rests of this length. The node then gets as much time again to catch up.
    pub(crate) fn add_stall(&mut self, start: Span, length: Span) {
        self.held_up_until = self.held_up_until.max(start + length) + length;
        self.stalled_until = self.stalled_until.max(start + length);
        self.stalled_time = self.stalled_time + length;
    }

    pub(crate) const fn is_paused(&self) -> bool {
        self.paused_since.is_some()
    }
}
