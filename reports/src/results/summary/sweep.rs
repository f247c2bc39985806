//! Counts the runs of a scenario that have had each of its single lasting faults.

use interregnum_sim::outcome::SingleFault;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// A stored file may have any number of faults and targets. Reports take only so many.
pub(crate) const MAX_ROWS: usize = 600;
pub(crate) const MAX_TARGETS: usize = 64;

/// The single lasting faults of a scenario, against their targets.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub(crate) struct SweepTable {
    /// The targets in words.
    pub(crate) targets: Vec<String>,
    /// One row for each fault.
    pub(crate) rows: Vec<SweepRow>,
}

/// The runs with one fault.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub(crate) struct SweepRow {
    /// The fault in words.
    pub(crate) fault: String,
    /// One entry for each target, which is null if the fault cannot have that target.
    pub(crate) cells: Vec<Option<SweepCell>>,
}

/// The number of runs with one fault at one target, and the number of those in which it had an effect.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub(crate) struct SweepCell(pub(crate) u64, pub(crate) u64);

impl SweepTable {
    /// Returns a table without runs.
    pub(crate) fn of(singles: &[SingleFault]) -> Self {
        let mut table = Self::default();
        for SingleFault { fault, target } in singles {
            table.add(fault, target, SweepCell::default());
        }
        table
    }

    pub(crate) const fn is_empty(&self) -> bool {
        self.rows.is_empty()
    }

    /// Adds runs to a cell, which it creates if necessary.
    pub(crate) fn add(&mut self, fault: &str, target: &str, added: SweepCell) {
        let column = self.targets.iter().position(|it| it == target).unwrap_or_else(|| {
            self.targets.push(target.to_owned());
            self.targets.len() - 1
        });
        let row = self.rows.iter().position(|row| row.fault == fault).unwrap_or_else(|| {
            self.rows.push(SweepRow { fault: fault.to_owned(), cells: Vec::new() });
            self.rows.len() - 1
        });
        for row in &mut self.rows {
            row.cells.resize(self.targets.len(), None);
        }
        let cell = self.rows[row].cells[column].get_or_insert_default();
        *cell = SweepCell(cell.0.saturating_add(added.0), cell.1.saturating_add(added.1));
    }

    pub(crate) fn merge(&mut self, other: &Self) {
        for row in other.rows.iter().take(MAX_ROWS) {
            for (target, cell) in other.targets.iter().zip(&row.cells).take(MAX_TARGETS) {
                if let Some(cell) = cell {
                    self.add(&row.fault, target, *cell);
                }
            }
        }
    }

    /// Returns the number of single faults that have had runs, but no effect in them.
    pub(crate) fn idle_count(&self) -> u64 {
        let cells = self.rows.iter().flat_map(|row| row.cells.iter().flatten());
        cells.filter(|cell| cell.0 > 0 && cell.1 == 0).count() as u64
    }

    /// Returns the number of single faults that some run has had, and the number of all.
    pub(crate) fn progress(&self) -> (u64, u64) {
        let cells = self.rows.iter().flat_map(|row| row.cells.iter().flatten());
        (cells.clone().filter(|cell| cell.0 > 0).count() as u64, cells.count() as u64)
    }
}
