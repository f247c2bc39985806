//! Tries if this node reaches the future members. Requests must be answered at once, so a thread does it.

use crate::cluster::Cluster;
use crate::peers;
use crate::protocol::PeerRequest;
use crate::settings::Member;
use interregnum_host::Keys;
use std::sync::{Arc, Mutex, OnceLock};
use std::thread;

/// The nodes that did not answer, once that is known.
type Silent = Arc<OnceLock<Vec<Member>>>;

/// The latest probe, with its number.
#[derive(Default)]
pub(super) struct Probe(Mutex<Option<(u64, Silent)>>);

impl Probe {
    /// Starts a probe, unless the latest one has this number.
    pub(super) fn start(
        &self,
        (cluster, keys): (&Cluster, &Keys),
        number: u64,
        mut nodes: Vec<Member>,
    ) {
        let mut latest = self.0.lock().expect("a panic ends the process");
        if latest.as_ref().is_some_and(|(known, _)| *known == number) {
            return;
        }
        let (cluster, keys, silent) = (cluster.clone(), keys.clone(), Silent::default());
        *latest = Some((number, Arc::clone(&silent)));
        thread::spawn(move || {
            let addresses = nodes.iter().map(|node| &*node.address);
            let reports = peers::ask_addresses((&cluster, &keys), addresses, &PeerRequest::Report);
            // An address such as 127.0.0.1 leads to another node on each computer.
            let name_at = |address| Some(&reports.get(address)?.member.as_ref()?.name);
            nodes = nodes
                .iter()
                .filter(|node| name_at(&node.address) != Some(&node.name))
                .cloned()
                .collect();
            silent.set(nodes)
        });
    }

    pub(super) fn result(&self) -> Option<(u64, Vec<Member>)> {
        let latest = self.0.lock().expect("a panic ends the process");
        latest.as_ref().and_then(|(number, silent)| Some((*number, silent.get()?.clone())))
    }
}
