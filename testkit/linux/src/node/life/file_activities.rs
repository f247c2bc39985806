//! Turns the changes of the disk back into the operations on files that a reader knows.

use crate::kernel::files::{DiskChange, within_home};
use interregnum_core::{Activity, FileActivity};

/// Returns what a program has done to cause this change. The sectors of one write become one activity.
pub(super) fn activities_of(change: &DiskChange) -> Vec<Activity> {
    let mut operations = Vec::new();
    match change {
        DiskChange::Write(_, records) => {
            for record in records {
                let Some(operation) = record.activity() else { continue };
                if let FileActivity::Write { offset: next, bytes: more } = &operation
                    && let Some((_, FileActivity::Write { offset, bytes })) = operations.last_mut()
                    && *offset + bytes.len() as u64 == *next
                {
                    bytes.extend(more);
                } else {
                    operations.push((record.path(), operation));
                }
            }
        }
        DiskChange::Sync(_, ticket) if !ticket.is_for_name() => {
            operations.push((ticket.path(), FileActivity::Sync))
        }
        DiskChange::Sync(..) | DiskChange::Erase(..) => {}
    }
    let mut activities = Vec::new();
    for (path, mut operation) in operations {
        if let FileActivity::Link(other) | FileActivity::RenameFrom(other) = &mut operation {
            *other = within_home(other).to_owned();
        }
        activities.push(Activity::File { path: within_home(path).to_owned(), operation });
    }
    activities
}
