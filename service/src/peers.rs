//! Requests to the services of other nodes, over the encrypted connections of the cluster.

use crate::cluster::Cluster;
use crate::protocol::{NodeReport, PeerRequest};
use crate::roster::Roster;
use interregnum_core::{CallId, NodeId};
use interregnum_host::{Client, Keys};
use std::collections::{BTreeMap, BTreeSet};
use std::sync::mpsc::channel;
use std::time::{Duration, Instant};

const ANSWER_TIMEOUT: Duration = Duration::from_secs(1);

/// Sends a request to all of these nodes at once. Nodes that do not answer in time, or refuse it, are missing in the result.
/// So are those whose address another node has taken.
pub(crate) fn ask(
    (cluster, keys): (&Cluster, &Keys),
    roster: &Roster,
    nodes: impl Iterator<Item = NodeId>,
    request: impl Fn(NodeId) -> PeerRequest,
) -> BTreeMap<NodeId, NodeReport> {
    let mut reports =
        ask_each((cluster, keys), nodes.map(|node| (node, roster.address(node), request(node))));
    reports.retain(|node, report| {
        report.member.as_ref().is_none_or(|member| member.id.is_some_and(|(id, _)| id == *node))
    });
    reports
}

/// Sends one request to all of these addresses at once, and returns the answers by address.
pub(crate) fn ask_addresses<'a>(
    sender: (&Cluster, &Keys),
    addresses: impl Iterator<Item = &'a str>,
    request: &PeerRequest,
) -> BTreeMap<String, NodeReport> {
    let addresses = addresses.collect::<BTreeSet<_>>().into_iter();
    ask_each(sender, addresses.map(|address| (address.to_owned(), address, request.clone())))
}

/// Returns the encoded answer to an encoded request.
pub(crate) fn answer(
    call: &[u8],
    act: impl FnOnce(PeerRequest) -> Result<NodeReport, String>,
) -> Vec<u8> {
    let request =
        serde_json::from_slice(call).or(Err("this version does not know the request".to_owned()));
    serde_json::to_vec(&request.and_then(act)).unwrap_or_default()
}

fn ask_each<'a, K: Clone + Ord + Send + Sync + 'static>(
    (cluster, keys): (&Cluster, &Keys),
    requests: impl Iterator<Item = (K, &'a str, PeerRequest)>,
) -> BTreeMap<K, NodeReport> {
    let (answer_sender, answers) = channel();
    let send = |(node, address, request): (K, &str, PeerRequest)| {
        let answer_sender = answer_sender.clone();
        let on_answer = move |_, answer: &[u8]| {
            let answer = serde_json::from_slice::<Result<NodeReport, String>>(answer);
            // The answer may come too late.
            let _ = answer_sender
                .send(answer.ok().and_then(Result::ok).map(|report| (node.clone(), report)));
        };
        let request = serde_json::to_vec(&request).unwrap_or_default();
        let address = address.to_owned();
        let client = Client::with_host_name(address, cluster.number(), keys.clone(), on_answer);
        // The service answers at once, so ids cannot be mixed up.
        client.call(CallId(u64::MAX), &request).then_some(client)
    };
    let clients: Vec<_> = requests.filter_map(send).collect();
    let deadline = Instant::now() + ANSWER_TIMEOUT;
    let next = |_| answers.recv_timeout(deadline.saturating_duration_since(Instant::now())).ok();
    clients.iter().map_while(next).flatten().collect()
}
