//! Requests to the services of other nodes, over the encrypted connections of the cluster.

use crate::cluster::Cluster;
use crate::protocol::{NodeReport, PeerRequest};
use interregnum_core::{CallId, NodeId};
use interregnum_host::{Client, Keys};
use std::collections::BTreeMap;
use std::sync::mpsc::channel;
use std::time::{Duration, Instant};

const ANSWER_TIMEOUT: Duration = Duration::from_secs(1);

/// Sends a request to all of these nodes at once. Nodes that do not answer in time are missing in the result.
pub(crate) fn ask(
    cluster: &Cluster,
    keys: &Keys,
    nodes: impl Iterator<Item = NodeId>,
    request: PeerRequest,
) -> BTreeMap<NodeId, Result<NodeReport, String>> {
    let (answer_sender, answers) = channel();
    let request = serde_json::to_vec(&request).unwrap_or_default();
    let send = |node| {
        let answer_sender = answer_sender.clone();
        let on_answer = move |_, answer: &[u8]| {
            let answer = serde_json::from_slice(answer).unwrap_or(Err("unknown answer".to_owned()));
            // The answer may come too late.
            let _ = answer_sender.send((node, answer));
        };
        let client = Client::new(cluster.address(node), cluster.number(), keys.clone(), on_answer);
        // The service answers at once, so ids cannot be mixed up.
        client.call(CallId(u64::MAX), &request).then_some(client)
    };
    let clients: Vec<_> = nodes.filter_map(send).collect();
    let deadline = Instant::now() + ANSWER_TIMEOUT;
    let next = |_| answers.recv_timeout(deadline.saturating_duration_since(Instant::now())).ok();
    clients.iter().map_while(next).collect()
}
