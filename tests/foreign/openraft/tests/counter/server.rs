//! The program of a node. Both versions compile this file.

use super::{Raft, adapter, confirm_read, openraft, openraft::ChangeMembers};
use crate::{Mode, Request, Server};
use interregnum_tokio::prelude::NodeSet;
use std::{collections::BTreeSet, error::Error, sync::Arc};

/// Takes the next step of a change. The operator repeats its call until the change is complete.
async fn change(raft: Raft, mode: Mode, from: NodeSet, to: NodeSet) -> Option<()> {
    let [from, to] = [from, to].map(|set| BTreeSet::from_iter(set.iter().map(|node| node.0)));
    let members = raft.wait(None).metrics(|_| true, "").await.ok()?.membership_config;
    let step = match &members.membership().get_joint_config()[..] {
        [old, new] if *old == from => new.clone().into(),
        [only] if *only == to && mode == Mode::RepeatsChanges => to.into(),
        voters if voters != [from] => return None,
        _ if to.iter().all(|id| members.membership().get_node(id).is_some()) => to.into(),
        _ => ChangeMembers::AddNodes(to.iter().map(|id| (*id, ())).collect()),
    };
    raft.change_membership(step, false).await.ok().map(drop)
}

/// Returns the reply, or `None` if the outcome is unknown.
async fn serve(node: Server, raft: Raft, mode: Mode, request: Request) -> Option<Option<u64>> {
    match request {
        _ if !node.show(|it| it.leads) => Some(None),
        Request::Increment(it) => Some(Some(raft.client_write(it).await.ok()?.data)),
        Request::Read => Some(confirm_read(&raft).await.then(|| node.show(|it| it.count))),
        Request::Change { from, to } => change(raft, mode, from, to).await.and(None),
    }
}

async fn answer_clients(node: Server, raft: Raft, mode: Mode) {
    loop {
        let (request, client) = node.next_call().await;
        let reply = serve(node, raft.clone(), mode, request);
        tokio::spawn(async { reply.await.map(|reply| client.reply(reply)) });
    }
}

pub(crate) async fn run(node: Server, mode: Mode) -> Result<(), Box<dyn Error>> {
    let config = Arc::new(openraft::Config {
        snapshot_policy: openraft::SnapshotPolicy::LogsSinceLast(8),
        max_in_snapshot_log_to_keep: 2,
        heartbeat_interval: 120,
        election_timeout_min: 300,
        election_timeout_max: 600,
        ..Default::default()
    });
    let store = adapter::Store::open(node, mode == Mode::DelaysPurge).await;
    let raft = Raft::new(node.id().0, config, node.id(), store.clone(), store).await?;
    if node.nodes("node").contains(node.id()) {
        // openraft refuses this if the node has a vote or an entry.
        _ = raft.initialize(BTreeSet::from_iter(node.nodes("node").iter().map(|it| it.0))).await;
    }
    tokio::spawn(adapter::answer_peers(raft.clone()));
    tokio::spawn(answer_clients(node, raft.clone(), mode));
    loop {
        let leads = node.show(|it| it.leads);
        if raft.wait(None).metrics(|it| it.state.is_leader() != leads, "").await.is_err() {
            // The core has stopped, and any request returns the reason.
            raft.is_initialized().await?;
        }
        node.show(|it| it.leads = !leads);
    }
}
