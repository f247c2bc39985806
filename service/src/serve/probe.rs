//! Tries if this node reaches the future members. Requests must be answered at once, so a thread does it.

use crate::peers::{self, Credentials};
use crate::protocol::{MemberReport, PeerRequest};
use crate::settings::Member;
use std::collections::VecDeque;
use std::sync::{Arc, Mutex, OnceLock};
use std::thread;

/// The most probes that are remembered. Several commands may run at once.
const MAX_PROBES: usize = 64;

/// The nodes that did not answer and the error of the first one, once they are known.
type Silent = Arc<OnceLock<(Vec<Member>, Option<String>)>>;

/// The latest probes, with their numbers.
#[derive(Default)]
pub(super) struct Probes(Mutex<VecDeque<(u64, Silent)>>);

impl Probes {
    /// Starts the probe with this number, or adds its result to `report`.
    pub(super) fn answer(
        &self,
        Credentials { cluster, keys }: Credentials<'_>,
        number: u64,
        mut nodes: Vec<Member>,
        report: &mut MemberReport,
    ) {
        let mut latest = self.0.lock().expect("a panic ends the process");
        if let Some((_, silent)) = latest.iter().find(|(known, _)| *known == number) {
            if let Some((nodes, error)) = silent.get().cloned() {
                report.probe = Some((number, nodes));
                report.probe_error = error;
            }
            return;
        }
        let cluster = cluster.clone();
        let keys = keys.clone();
        let silent = Silent::default();
        latest.push_front((number, Arc::clone(&silent)));
        latest.truncate(MAX_PROBES);
        thread::spawn(move || {
            let addresses = nodes.iter().map(|node| &*node.address);
            let answers = peers::ask_addresses(
                Credentials { cluster: &cluster, keys: &keys },
                addresses,
                &PeerRequest::Report,
            );
            // An address such as 127.0.0.1 leads to another node on each computer.
            let name_at =
                |address: &str| Some(&answers.reports.get(address)?.member.as_ref()?.name);
            nodes.retain(|node| name_at(&node.address) != Some(&node.name));
            let error = nodes.first().and_then(|node| answers.errors.get(&node.address));
            silent.set((nodes, error.map(ToString::to_string)))
        });
    }
}
