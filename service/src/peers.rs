//! Requests to the services of other nodes, over the encrypted connections of the cluster.

use crate::address;
use crate::cluster::Cluster;
use crate::protocol::{NodeReport, PeerRequest, UNKNOWN_REQUEST};
use crate::roster::Roster;
use interregnum_core::{CallId, NodeId};
use interregnum_host::{Client, Keys, names};
use std::collections::{BTreeMap, BTreeSet};
use std::fmt;
use std::sync::mpsc::channel;
use std::time::{Duration, Instant};

/// The waits after each attempt. TCP repeats a lost SYN only after a second, so each attempt has a connection of its own.
const WAITS: [Duration; 3] =
    [Duration::from_millis(250), Duration::from_millis(250), Duration::from_millis(500)];

/// The cluster to which a sender belongs, and the keys that prove it.
#[derive(Clone, Copy)]
pub(crate) struct Credentials<'c> {
    pub(crate) cluster: &'c Cluster,
    pub(crate) keys: &'c Keys,
}

/// The results of a request to several nodes. A node that is in neither map was silent, which does not mean that it is down.
#[derive(Clone, Default)]
pub(crate) struct Answers<K> {
    pub(crate) reports: BTreeMap<K, NodeReport>,
    pub(crate) errors: BTreeMap<K, PeerError>,
}

#[derive(Clone)]
pub(crate) enum PeerError {
    /// The node has answered with these words.
    Failed(String),
    /// Its name has no known address, or leads to another node.
    Unreached(String),
}

impl fmt::Display for PeerError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let (Self::Failed(reason) | Self::Unreached(reason)) = self;
        f.write_str(reason)
    }
}

impl<K> Answers<K> {
    /// Returns the end of a message about missing reports: the reasons that are known.
    pub(crate) fn reasons(&self) -> String {
        self.errors.values().map(|error| format!("; {error}")).collect()
    }
}

/// Sends a request to all of these nodes at once. It takes at most a second, so it waits for no name server.
pub(crate) fn ask(
    sender: Credentials<'_>,
    roster: &Roster,
    nodes: impl Iterator<Item = NodeId>,
    request: impl Fn(NodeId) -> PeerRequest,
) -> Answers<NodeId> {
    let requests = nodes.map(|node| (node, roster.address(node), request(node)));
    let Answers { mut reports, mut errors } = ask_each(sender, requests.collect());
    reports.retain(|node, report| {
        let other =
            report.member.as_ref().filter(|member| member.id.is_none_or(|(id, _)| id != *node));
        let reason = other.map(|other| {
            format!("{} leads to another node, named {}", roster.address(*node), other.name)
        });
        errors.extend(reason.map(|reason| (*node, PeerError::Unreached(reason))));
        other.is_none()
    });
    Answers { reports, errors }
}

/// Sends one request to all of these addresses at once, after their names are looked up. Returns the answers by address.
pub(crate) fn ask_addresses<'a>(
    sender: Credentials<'_>,
    addresses: impl Iterator<Item = &'a str>,
    request: &PeerRequest,
) -> Answers<String> {
    let addresses: BTreeSet<_> = addresses.collect();
    for text in &addresses {
        names::refresh(text);
    }
    for text in &addresses {
        drop(address::resolve(text));
    }
    ask_each(
        sender,
        addresses.into_iter().map(|text| (text.to_owned(), text, request.clone())).collect(),
    )
}

/// Returns the encoded answer to an encoded request.
pub(crate) fn answer(
    call: &[u8],
    act: impl FnOnce(PeerRequest) -> Result<NodeReport, String>,
) -> Vec<u8> {
    let request = serde_json::from_slice(call).or(Err(UNKNOWN_REQUEST.to_owned()));
    serde_json::to_vec(&request.and_then(act)).unwrap_or_default()
}

fn ask_each<K: Clone + Ord + Send + Sync + 'static>(
    Credentials { cluster, keys }: Credentials<'_>,
    mut open: Vec<(K, &str, PeerRequest)>,
) -> Answers<K> {
    let (answer_sender, answers) = channel();
    let send = |(node, address, request): &(K, &str, PeerRequest)| {
        let node = node.clone();
        let answer_sender = answer_sender.clone();
        let on_answer = move |_, answer: &[u8]| {
            let answer = serde_json::from_slice::<Result<NodeReport, String>>(answer);
            // The answer may come too late.
            let _ = answer_sender
                .send((node.clone(), answer.unwrap_or_else(|error| Err(error.to_string()))));
        };
        let client = Client::with_host_name(
            (*address).to_owned(),
            cluster.number(),
            keys.clone(),
            on_answer,
        );
        // The service answers at once, so ids cannot be mixed up.
        client.call(CallId(u64::MAX), &serde_json::to_vec(request).ok()?).then_some(client)
    };
    let mut reports = BTreeMap::new();
    let mut errors = BTreeMap::new();
    let mut clients = Vec::new();
    for wait in WAITS {
        clients.extend(open.iter().filter_map(send));
        let deadline = Instant::now() + wait;
        while !open.is_empty()
            && let Ok((node, answer)) =
                answers.recv_timeout(deadline.saturating_duration_since(Instant::now()))
        {
            open.retain(|(other, ..)| *other != node);
            match answer {
                Ok(report) => drop(reports.insert(node, report)),
                Err(reason) => drop(errors.insert(node, PeerError::Failed(reason))),
            }
        }
    }
    for (node, address, _) in open {
        let error = names::last_addresses(address).err();
        errors.extend(error.map(|error| (node, PeerError::Unreached(error.to_string()))));
    }
    Answers { reports, errors }
}
