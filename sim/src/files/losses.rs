//! Says what a power failure has taken, by comparing the files before and after it.

use crate::files::content::BLOCK_BYTES;
use crate::files::records::{
    Body, Edit, FileId, Kind, NameChange, Record, SECTOR_BYTES, Sector, Source,
};
use crate::files::{Content, Level, RareChange, Rule, Store};
use std::collections::{BTreeMap, BTreeSet};

/// A change that a power failure has undone.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct Loss {
    /// A clause such as "`wal/0007.log` loses its last 1,536 bytes".
    pub words: String,
    /// The reason why that can happen.
    pub rule: Rule,
    /// The absolute path of the file. For a rename, it is the new one.
    pub path: String,
    /// True if the lost change had removed the file.
    #[doc(hidden)]
    pub is_removal: bool,
}

/// Returns what `after` lacks. Both stores must come straight from a recovery. Paths are given relative to the folder `home`.
#[must_use]
pub fn losses(before: &Store, after: &Store, home: &str) -> Vec<Loss> {
    let mut comparison = Comparison { before, after, home, losses: Vec::new() };
    let renames = latest_renames(after);
    for (file, inode) in &before.inodes {
        if inode.attributes.kind == Kind::Regular && after.exists(*file) {
            comparison.compare_file(*file, renames.get(file).copied().unwrap_or(0));
        }
    }
    comparison.compare_names();
    comparison.losses
}

/// Returns the serial number of the latest rename of each file.
fn latest_renames(store: &Store) -> BTreeMap<FileId, u64> {
    let mut renames = BTreeMap::new();
    for record in &store.journal.replayed {
        let Body::Names { change: NameChange::Rename { .. }, edits, .. } = &record.body else {
            continue;
        };
        for edit in edits.iter() {
            if let Edit::Name { file: Some(file), .. } = edit {
                renames.insert(*file, record.serial);
            }
        }
    }
    renames
}

struct Comparison<'s> {
    before: &'s Store,
    after: &'s Store,
    home: &'s str,
    losses: Vec<Loss>,
}

impl Comparison<'_> {
    fn quoted(&self, path: &str) -> String {
        let within_home = path.strip_prefix(self.home).and_then(|rest| rest.strip_prefix('/'));
        format!("`{}`", within_home.unwrap_or(path))
    }

    fn add(&mut self, path: &str, words: String, rule: Rule) {
        self.losses.push(Loss { words, rule, path: path.to_owned(), is_removal: false });
    }

    fn compare_file(&mut self, file: FileId, renamed_at: u64) {
        let subject = self.after.subject(file);
        let path = self.quoted(&subject);
        let old = self.before.inode(file);
        let new = self.after.inode(file);
        let old_length = old.content.length;
        let new_length = new.content.length;
        if old.resized_at != new.resized_at {
            let words = format!(
                "the change of the length of {path} is undone, so it has {} instead of {}",
                count(new_length, "byte"),
                grouped(old_length)
            );
            self.add(&subject, words, Rule::Lengths);
        } else if new_length < old_length {
            let first_lost = old.content.sectors.range(new_length / SECTOR_BYTES..).next();
            let rule = special_rule(first_lost.map(|(_, sector)| sector), None, renamed_at);
            let words = format!("{path} loses its last {}", count(old_length - new_length, "byte"));
            self.add(&subject, words, rule.unwrap_or(Rule::Appends));
        }
        // The old content comes back with a lost truncation.
        if new_length <= old_length {
            self.compare_sectors(&subject, &old.content, &new.content, renamed_at);
        }
    }

    fn compare_sectors(&mut self, subject: &str, old: &Content, new: &Content, renamed_at: u64) {
        let path = self.quoted(subject);
        let common = ..new.length.div_ceil(SECTOR_BYTES);
        let sectors = old.sectors.range(common).chain(new.sectors.range(common));
        let needs_posix = self.after.level != Level::Linux && !has_data_in_last_block(new);
        let mut numbers_by_rule = BTreeMap::<Rule, Vec<u64>>::new();
        for number in sectors.map(|(number, _)| *number).collect::<BTreeSet<_>>() {
            let offset = number * SECTOR_BYTES;
            let bytes = new.read(offset, crate::files::index(SECTOR_BYTES));
            if bytes != old.read(offset, bytes.len()) {
                let rule =
                    special_rule(old.sectors.get(&number), new.sectors.get(&number), renamed_at);
                let rule = match rule.unwrap_or(Rule::Overwrites) {
                    Rule::ZerosAfterAppend if needs_posix => Rule::LengthBeforeData,
                    other => other,
                };
                numbers_by_rule.entry(rule).or_default().push(number);
            }
        }
        for (rule, numbers) in numbers_by_rule {
            let offset = grouped(numbers[0] * SECTOR_BYTES);
            let place = match numbers.len() {
                1 => format!("the sector at byte {offset}"),
                more => format!("{}, the first at byte {offset}", count(more as u64, "sector")),
            };
            let words = match rule {
                Rule::TornSector => format!("{path} has noise in {place}"),
                Rule::LengthBeforeData => {
                    format!("{path} keeps its length, but not the data in {place}")
                }
                Rule::ZerosAfterAppend => {
                    format!("{path} has zeros instead of the appended bytes in {place}")
                }
                _ => format!("{path} loses the writes to {place}"),
            };
            self.add(subject, words, rule);
        }
    }

    fn compare_names(&mut self) {
        let survivors: BTreeSet<_> =
            self.after.journal.replayed.iter().map(|it| it.serial).collect();
        let checkpoint = self.after.journal.checkpoint.unwrap_or(0);
        for record in &self.before.journal.replayed {
            if record.serial < checkpoint || survivors.contains(&record.serial) {
                continue;
            }
            let Some(change) = self.name_of_change(record) else { continue };
            let is_creation = record.rare_change() == Some(RareChange::Create);
            let rule = if self.before.level == Level::Linux && is_creation {
                Rule::NewName
            } else if self.before.level.orders_names() {
                Rule::Names
            } else if self.is_followed_by_sync_of_file(record) {
                Rule::NameWithoutFolder
            } else if survivors.last() > Some(&record.serial) {
                Rule::NamesOutOfOrder
            } else {
                Rule::Names
            };
            let words = format!("{change} is undone");
            let is_removal = matches!(record.body, Body::Names { change: NameChange::Remove, .. });
            self.losses.push(Loss { words, rule, path: record.path.to_string(), is_removal });
        }
    }

    /// Returns true if the program has synced a file after this record has given it a name.
    fn is_followed_by_sync_of_file(&self, record: &Record) -> bool {
        let Body::Names { edits, .. } = &record.body else { return false };
        edits.iter().any(|edit| match edit {
            Edit::Name { file: Some(file), .. } => {
                self.before.disk.synced_files.get(file) >= Some(&record.serial)
            }
            _ => false,
        })
    }

    fn name_of_change(&self, record: &Record) -> Option<String> {
        let Body::Names { change, .. } = &record.body else { return None };
        let path = self.quoted(&record.path);
        Some(match change {
            NameChange::Create => format!("the creation of {path}"),
            NameChange::Link { target } => format!("the link {path} to {}", self.quoted(target)),
            NameChange::Remove => format!("the removal of {path}"),
            NameChange::Rename { from } => format!("the rename of {} to {path}", self.quoted(from)),
            NameChange::Attributes => format!("the change of the attributes of {path}"),
            NameChange::Checkpoint => return None,
        })
    }
}

/// Returns the rule for a lost sector, unless a missing sync explains everything.
fn special_rule(old: Option<&Sector>, new: Option<&Sector>, renamed_at: u64) -> Option<Rule> {
    match (old.map(|sector| sector.source), new.map(|sector| sector.source)) {
        (_, Some(Source::Damage)) => Some(Rule::TornSector),
        (Some(Source::FailedSync), _) => Some(Rule::FailedSync),
        (_, Some(Source::Gap)) => Some(Rule::ZerosAfterAppend),
        (_, Some(Source::Garbage)) => Some(Rule::LengthBeforeData),
        (Some(Source::Record(serial)), _) if serial < renamed_at => Some(Rule::RenameBeforeData),
        _ => None,
    }
}

fn has_data_in_last_block(content: &Content) -> bool {
    let last_block = content.length.saturating_sub(1) / BLOCK_BYTES;
    let mut sectors = content.sectors.range(last_block * BLOCK_BYTES / SECTOR_BYTES..);
    sectors
        .any(|(_, sector)| sector.source != Source::Gap || sector.bytes.iter().any(|it| *it != 0))
}

fn count(number: u64, noun: &str) -> String {
    format!("{} {noun}{}", grouped(number), if number == 1 { "" } else { "s" })
}

/// Writes a number with commas between its thousands.
fn grouped(number: u64) -> String {
    match number / 1_000 {
        0 => number.to_string(),
        thousands => format!("{},{:03}", grouped(thousands), number % 1_000),
    }
}
