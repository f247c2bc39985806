//! The format of logs and snapshots: lines that begin with a checksum.

use crate::files::checksum;
use std::collections::BTreeMap;

/// In an operation, an empty value removes its key.
pub(super) type Pairs = BTreeMap<String, String>;

/// An operation or a snapshot.
pub(super) struct Record {
    /// That of a snapshot is the number of the log that follows it.
    pub(super) name: String,
    pub(super) pairs: Pairs,
}

impl Record {
    pub(super) fn encode(&self) -> Vec<u8> {
        let mut text = self.name.clone();
        for (key, value) in &self.pairs {
            text += &format!(" {key}={value}");
        }
        format!("{:016x} {text}\n", checksum(text.as_bytes())).into_bytes()
    }

    /// Returns `None` unless the line is whole and undamaged.
    pub(super) fn decode(line: &[u8]) -> Option<Self> {
        let (sum, text) = str::from_utf8(line).ok()?.strip_suffix('\n')?.split_once(' ')?;
        if u64::from_str_radix(sum, 16) != Ok(checksum(text.as_bytes())) {
            return None;
        }
        let mut words = text.split(' ');
        let name = words.next()?.to_owned();
        let mut pairs = Pairs::new();
        for word in words {
            let (key, value) = word.split_once('=')?;
            pairs.insert(key.to_owned(), value.to_owned());
        }
        Some(Self { name, pairs })
    }
}
