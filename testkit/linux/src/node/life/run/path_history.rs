//! Follows the files of a node through renames and links. A record has only the path that its file had at the time.

use crate::kernel::files::Record;
use interregnum_core::FileActivity;
use std::collections::BTreeSet;

#[derive(Default)]
pub(super) struct PathHistory {
    /// The present paths of the files that the run has changed.
    paths: BTreeSet<String>,
    /// These are in the order of their serial numbers.
    new_names: Vec<NewName>,
}

/// A rename or a hard link.
struct NewName {
    serial: u64,
    from: String,
    to: String,
    is_link: bool,
    /// The new paths of the files inside a renamed folder.
    inner_paths: Vec<String>,
}

impl NewName {
    /// Returns the new path of a file, if this change gives it one.
    fn apply_to(&self, path: &str) -> Option<String> {
        let rest = path.strip_prefix(&self.from)?;
        (rest.is_empty() || rest.starts_with('/')).then(|| format!("{}{rest}", self.to))
    }
}

impl PathHistory {
    pub(super) fn follow(&mut self, record: &Record) {
        let to = record.path().to_owned();
        self.paths.insert(to.clone());
        if !record.is_of_names() {
            return;
        }
        let (from, is_link) = match record.activity() {
            Some(FileActivity::RenameFrom(from)) => (from, false),
            Some(FileActivity::Link(from)) => (from, true),
            Some(FileActivity::Remove) => {
                self.paths.remove(&to);
                return;
            }
            _ => return,
        };
        // The character `0` follows the slash.
        let inside = format!("{from}/")..format!("{from}0");
        let mut name =
            NewName { serial: record.serial(), from, to, is_link, inner_paths: Vec::new() };
        for path in self.paths.extract_if(inside, |_| true) {
            name.inner_paths.extend(name.apply_to(&path));
        }
        self.paths.extend(name.inner_paths.iter().cloned());
        self.new_names.push(name);
    }

    /// Returns each path that the file of a record has had since then. For the rename of a folder, the files inside count too.
    pub(super) fn paths_affected_by(&self, record: &Record) -> Vec<String> {
        let first = self.new_names.partition_point(|name| name.serial < record.serial());
        let mut present = vec![record.path().to_owned()];
        let mut former = Vec::new();
        for name in &self.new_names[first..] {
            if name.serial == record.serial() {
                present.extend(name.inner_paths.iter().cloned());
                continue;
            }
            for index in 0..present.len() {
                match name.apply_to(&present[index]) {
                    Some(path) if name.is_link => present.push(path),
                    Some(path) => former.push(std::mem::replace(&mut present[index], path)),
                    None => {}
                }
            }
        }
        former.extend(present);
        former
    }
}
