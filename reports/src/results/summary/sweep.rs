//! Counts the runs of a scenario that have had each of its single lasting faults.

use interregnum_sim::outcome::SingleFault;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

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
        for SingleFault { target, .. } in singles {
            if !table.targets.contains(target) {
                table.targets.push(target.clone());
            }
        }
        for of_fault in singles.chunk_by(|one, other| one.fault == other.fault) {
            let cell = |target: &String| {
                of_fault.iter().any(|it| it.target == *target).then(SweepCell::default)
            };
            let cells = table.targets.iter().map(cell).collect();
            table.rows.push(SweepRow { fault: of_fault[0].fault.clone(), cells });
        }
        table
    }

    pub(crate) const fn is_empty(&self) -> bool {
        self.rows.is_empty()
    }

    pub(crate) fn add(&mut self, fault: &str, target: &str, added: SweepCell) {
        if let Some(column) = self.targets.iter().position(|it| it == target)
            && let Some(row) = self.rows.iter_mut().find(|row| row.fault == fault)
            && let Some(Some(cell)) = row.cells.get_mut(column)
        {
            *cell = SweepCell(cell.0.saturating_add(added.0), cell.1.saturating_add(added.1));
        }
    }

    pub(crate) fn merge(&mut self, other: &Self) {
        if self.is_empty() {
            return self.clone_from(other);
        }
        for row in &other.rows {
            for (target, cell) in other.targets.iter().zip(&row.cells) {
                self.add(&row.fault, target, cell.unwrap_or_default());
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
