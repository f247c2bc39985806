//! Places the nodes in the picture of a cluster: on a ring, or in the boxes of their sites and racks.

use crate::story::scene::NodeStates;
use std::collections::BTreeMap;

/// More nodes do not fit on a ring.
const MAX_ON_RING: usize = 8;
/// The number of nodes that fit beside each other.
const COLUMNS: usize = 4;
/// The height of a row, without and with the system's descriptions of the nodes.
const ROW_REM: [usize; 2] = [5, 7];

/// All places and sizes are in per cent of the picture's width and height.
#[derive(Debug, Default)]
pub(super) struct Layout<'n> {
    /// The centre of each node.
    pub(super) places: Vec<(usize, usize)>,
    /// The name of each box, with its left edge, its top, its width and its height.
    pub(super) boxes: Vec<(&'n str, [usize; 4])>,
    pub(super) height_rem: usize,
    pub(super) has_rows: bool,
}

/// The nodes with the same groups, and the cells that they take.
struct Block<'n> {
    name: &'n str,
    members: Vec<usize>,
    row: usize,
    column: usize,
}

impl Block<'_> {
    /// A single node gets two columns, so that the name of its group fits.
    fn width(&self) -> usize {
        if self.members.len() <= COLUMNS / 2 { COLUMNS / 2 } else { COLUMNS }
    }

    const fn height(&self) -> usize {
        self.members.len().div_ceil(COLUMNS)
    }
}

impl<'n> Layout<'n> {
    pub(super) fn of(nodes: &[&'n NodeStates]) -> Self {
        let count = nodes.len();
        if count > MAX_ON_RING || nodes.iter().any(|node| !node.groups.is_empty()) {
            return Self::in_rows(nodes);
        }
        let height_rem = match count {
            1 | 2 => 7,
            3 => 12,
            4..=6 => 19,
            _ => 22,
        };
        let places = (0..count).map(|index| on_ring(index, count)).collect();
        Self { places, height_rem, ..Self::default() }
    }

    fn in_rows(nodes: &[&'n NodeStates]) -> Self {
        let blocks = blocks_of(nodes);
        let rows = blocks.last().map_or(1, |last| last.row + last.height());
        let has_descriptions = nodes.iter().any(|node| !node.descriptions.is_empty());
        let mut layout = Self {
            places: vec![(0, 0); nodes.len()],
            boxes: Vec::new(),
            height_rem: rows * ROW_REM[usize::from(has_descriptions)],
            has_rows: true,
        };
        for block in &blocks {
            let left = 100 * block.column / COLUMNS;
            let width = 100 * block.width() / COLUMNS;
            if !block.name.is_empty() {
                let height = 100 * block.height() / rows;
                layout
                    .boxes
                    .push((block.name, [left, 100 * block.row / rows, width - 1, height - 1]));
            }
            for (row, members) in (block.row..).zip(block.members.chunks(COLUMNS)) {
                for (place, index) in members.iter().enumerate() {
                    let x = left + (width - 1) * (2 * place + 1) / (2 * members.len());
                    // The name of the group takes the top of the row.
                    layout.places[*index] = (x, (100 * row + 57) / rows);
                }
            }
        }
        layout
    }
}

/// Returns the blocks in the order of their names, so that the racks of one site are neighbours.
fn blocks_of<'n>(nodes: &[&'n NodeStates]) -> Vec<Block<'n>> {
    let mut members = BTreeMap::<&str, Vec<usize>>::new();
    for (index, node) in nodes.iter().enumerate() {
        members.entry(&node.groups).or_default().push(index);
    }
    let mut blocks = Vec::<Block<'n>>::new();
    for (name, members) in members {
        let mut block = Block { name, members, row: 0, column: 0 };
        if let Some(last) = blocks.last() {
            let next_column = last.column + last.width();
            if next_column + block.width() <= COLUMNS {
                block.row = last.row;
                block.column = next_column;
            } else {
                block.row = last.row + last.height();
            }
        }
        blocks.push(block);
    }
    blocks
}

/// Returns the sine of an angle in degrees, in thousandths. Bhaskara's formula is wrong by at most 2 of them.
fn sine(degrees: usize) -> isize {
    let half = (degrees % 180).cast_signed();
    let value = 4_000 * half * (180 - half) / (40_500 - half * (180 - half));
    if degrees % 360 < 180 { value } else { -value }
}

fn on_ring(index: usize, count: usize) -> (usize, usize) {
    let degrees = 360 * index / count;
    let from_centre = |offset: isize| 50_usize.saturating_add_signed(offset / 1_000);
    match count {
        1 => (50, 50),
        2 => [(20, 50), (80, 50)][index],
        3 => [(50, 20), (82, 78), (18, 78)][index],
        _ => (from_centre(sine(degrees) * 36), from_centre(-sine(degrees + 90) * 37)),
    }
}
