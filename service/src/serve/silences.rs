//! Adds up the silence of each node over the starts of this service.
//!
//! The election forgets at each start how long a node has been silent. If all services restarted more often than once in a
//! term, no session would ever expire. So a file keeps the time for which this node has seen no later renewal. The time
//! between two starts does not count, so the sum is never too long, even after a restart of the computer. An older or
//! damaged file only prolongs the wait, so the file is never synced.

use super::state::Shared;
use crate::election::{beat, duration, encode_expiry};
use interregnum_core::consensus::RequestId;
use interregnum_core::encoded::{checksum, decode, encode};
use interregnum_core::leadership::SessionId;
use interregnum_core::{CallId, NodeId, Span};
use interregnum_host::now;
use std::collections::BTreeMap;
use std::path::Path;
use std::{fs, thread};

/// The time for which each renewal has been the last one, by its node, its session and its number.
type Silences = BTreeMap<(NodeId, SessionId, u64), Span>;

impl Shared {
    /// Stores the silences, and reports the sessions that have expired over several starts. Never returns.
    pub(super) fn add_up_silences(&self) {
        let path = self.cluster.log_folder(&self.own.name).join("silences");
        let cluster = self.cluster.number();
        let earlier = read(&path, cluster).unwrap_or_default();
        let mut stored = earlier.clone();
        // The log ignores a request unless its number exceeds those of all earlier starts.
        let mut request = u64::from(self.life.0) << 32;
        loop {
            thread::sleep(duration(beat(self.cluster.settings.term)));
            let Some(sessions) = self.lock().table.open_sessions(now()) else { continue };
            let mut silences = Silences::new();
            for (node, session, mut silence) in sessions {
                let renewal = (node, session.id, session.seq);
                if let Some(before) = earlier.get(&renewal) {
                    silence = session.lasts.min(silence + *before);
                    if silence == session.lasts {
                        request += 1;
                        let call = encode_expiry(self.node, RequestId(request), node, &session);
                        self.control.call(CallId(0), call);
                    }
                }
                // While all nodes renew in time, nothing is written.
                if silence > beat(session.lasts).times(2) {
                    silences.insert(renewal, silence.min(session.lasts));
                }
            }
            if silences != stored {
                write(&path, cluster, &silences);
                stored = silences;
            }
        }
    }
}

/// Returns `None` if the file is missing or damaged, or if it belongs to another cluster or generation.
fn read(path: &Path, cluster: u64) -> Option<Silences> {
    let bytes = fs::read(path).ok()?;
    let (content, check) = bytes.split_last_chunk()?;
    if checksum(content) != u32::from_le_bytes(*check) {
        return None;
    }
    let (owner, silences) = decode::<(u64, Silences)>(content)?;
    (owner == cluster).then_some(silences)
}

fn write(path: &Path, cluster: u64, silences: &Silences) {
    let mut bytes = encode(&(cluster, silences)).expect("numbers have an encoding");
    let check = checksum(&bytes);
    bytes.extend(check.to_le_bytes());
    let _ = fs::write(path, bytes);
}
