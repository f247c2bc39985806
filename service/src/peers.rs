//! Requests to the services of other nodes, over the encrypted connections of the cluster.

use crate::cluster::Cluster;
use crate::protocol::{NodeReport, PeerRequest};
use interregnum_core::{CallId, NodeId};
use interregnum_host::{Client, Keys};
use std::collections::BTreeMap;
use std::sync::mpsc::channel;
use std::time::{Duration, Instant};

const ANSWER_TIMEOUT: Duration = Duration::from_secs(1);

/// Sends a request to all of these nodes at once. Nodes that do not answer in time, or refuse it, are missing in the result.
pub(crate) fn ask(
    cluster: &Cluster,
    keys: &Keys,
    nodes: impl Iterator<Item = NodeId>,
    request: impl Fn(NodeId) -> PeerRequest,
) -> BTreeMap<NodeId, NodeReport> {
    let (answer_sender, answers) = channel();
    let send = |node| {
        let answer_sender = answer_sender.clone();
        let on_answer = move |_, answer: &[u8]| {
            let answer = serde_json::from_slice::<Result<NodeReport, String>>(answer);
            // The answer may come too late.
            let _ =
                answer_sender.send(answer.ok().and_then(Result::ok).map(|report| (node, report)));
        };
        let request = serde_json::to_vec(&request(node)).unwrap_or_default();
        let address = cluster.address(node).to_owned();
        let client = Client::with_host_name(address, cluster.number(), keys.clone(), on_answer);
        // The service answers at once, so ids cannot be mixed up.
        client.call(CallId(u64::MAX), &request).then_some(client)
    };
    let clients: Vec<_> = nodes.filter_map(send).collect();
    let deadline = Instant::now() + ANSWER_TIMEOUT;
    let next = |_| answers.recv_timeout(deadline.saturating_duration_since(Instant::now())).ok();
    clients.iter().map_while(next).flatten().collect()
}
