//! Reads the file in which earlier releases have added up the silence of each node over the starts of the service.
//!
//! The election now stores these times among its own records. It finds those of the file until it has written newer ones.

use crate::election::Record;
use interregnum_core::encoded::{checksum, decode, encode};
use interregnum_core::leadership::SessionId;
use interregnum_core::leadership::service::silences::Silence;
use interregnum_core::{DiskPlace, NodeId, Span};
use std::collections::BTreeMap;
use std::fs;
use std::path::Path;

/// The time for which each renewal has been the last one, by its node, its session and its number.
type Silences = BTreeMap<(NodeId, SessionId, u64), Span>;

/// Returns the file of this data folder as records of the election.
pub(super) fn as_records(folder: &Path, cluster: u64) -> Vec<(DiskPlace, Vec<u8>)> {
    let bytes = fs::read(folder.join("silences")).unwrap_or_default();
    let mut records = Vec::new();
    for silence in parse(&bytes, cluster).unwrap_or_default() {
        for (index, record) in (0..).zip(silence.records()) {
            let record = encode::<Record>(&record).expect("a record has an encoding");
            records.push((silence.place().offset(index), record));
        }
    }
    records
}

/// Returns `None` if the file is damaged, or if it belongs to another cluster or generation. That only prolongs a wait.
fn parse(bytes: &[u8], cluster: u64) -> Option<Vec<Silence>> {
    let (content, check) = bytes.split_last_chunk()?;
    if checksum(content) != u32::from_le_bytes(*check) {
        return None;
    }
    let (owner, silences) = decode::<(u64, Silences)>(content)?;
    let to_silence =
        |((node, session, renewal), length)| Silence { node, session, renewal, length };
    (owner == cluster).then(|| silences.into_iter().map(to_silence).collect())
}

#[cfg(test)]
mod tests {
    use super::*;
    use interregnum_core::starts::StartNumber;

    #[test]
    fn the_file_of_an_earlier_release_becomes_records() {
        // Cluster 7 has one silence: node 2, start 3, no lapse, renewal 41, and 100 ns.
        let mut bytes = vec![7, 1, 2, 3, 0, 41, 100];
        bytes.extend(checksum(&bytes).to_le_bytes());
        let folder = tempfile::tempdir().unwrap();
        fs::write(folder.path().join("silences"), &bytes).unwrap();

        let session = SessionId { start: StartNumber(3), lapses: 0 };
        let silence = Silence { node: NodeId(2), session, renewal: 41, length: Span::nanos(100) };
        let records = as_records(folder.path(), 7);
        let decoded = records.iter().map(|(_, record)| decode::<Record>(record).unwrap());
        assert_eq!(Vec::from_iter(decoded), silence.records());
        assert_eq!(records[0].0, silence.place());
        assert_eq!(as_records(folder.path(), 8), []);
        assert_eq!(parse(&bytes[1..], 7), None);
    }
}
