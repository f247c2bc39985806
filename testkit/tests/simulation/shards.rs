//! A directory and the owners of shards: redirects, keys, roles with a parameter, and members of one kind.

use super::*;

const SHARDS: u64 = 2;

#[derive(Clone, Debug, PartialEq, Eq, StableHash)]
enum Call {
    /// Adds 1 to the count of a shard.
    Count(u64),
    Change(NodeSet, NodeSet),
}

#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, StableHash)]
enum Reply {
    Counted(u64),
    Ask(NodeId),
}

#[derive(Debug)]
struct Directory {
    /// The workers, after the number of their changes.
    members: (u64, NodeSet),
}

#[machine]
impl Machine for Directory {
    type Config = NodeSet;
    type Call = Call;
    type Reply = Reply;

    fn boot(workers: &NodeSet, _: &DiskImage<()>, _: &mut Context<'_, Self>) -> Self {
        Self { members: (0, *workers) }
    }

    fn step(&mut self, workers: &NodeSet, input: Input<Self>, cx: &mut Context<'_, Self>) {
        match input {
            Input::Call { id, call: Call::Count(shard) } => {
                cx.reply(id, Reply::Ask(workers.iter().nth(shard.try_into().unwrap()).unwrap()));
            }
            Input::Call { call: Call::Change(from, to), .. } if from == self.members.1 => {
                self.members = (self.members.0 + 1, to);
            }
            _ => {}
        }
    }
}

#[derive(Debug, Default)]
struct Worker {
    shard: Option<u64>,
    count: u64,
}

#[machine]
impl Machine for Worker {
    /// The shard that it owns.
    type Config = u64;
    type Call = Call;
    type Reply = Reply;

    fn step(&mut self, own: &u64, input: Input<Self>, cx: &mut Context<'_, Self>) {
        let Input::Call { id, call } = input else { return };
        let Call::Count(shard) = call else { panic!("only the directory gets a change") };
        self.shard = Some(*own);
        if shard == *own || cx.has_bug("counts-any-shard") {
            self.count += 1;
            cx.reply(id, Reply::Counted(self.count));
        } else {
            cx.reply(id, Reply::Ask(NodeId(0)));
        }
    }
}

fn sharded() -> Simulation<Mixed<Directory>> {
    Simulation::<Directory>::of_kind("directory", 1, |_, kinds| kinds.nodes("worker"))
        .kind::<Worker>("worker", 2, |node, _| u64::from(node.0) - 1)
        .clients(2, |turn| Call::Count(turn.random % SHARDS))
        .random_faults([ChaosKind::Loss, ChaosKind::Pause])
        .lasting(Span::secs(2))
        .serves_all_within(Span::secs(5))
}

const fn redirect(reply: &Reply) -> Option<NodeId> {
    if let Reply::Ask(node) = reply { Some(*node) } else { None }
}

const fn count(count: &mut u64, _: &Call) -> Reply {
    *count += 1;
    Reply::Counted(*count)
}

#[test]
fn clients_follow_redirects_to_another_kind_and_each_key_has_its_own_copy() {
    let test = || sharded().needs_all_nodes().redirects(redirect);
    let shard = |call: &Call| if let Call::Count(shard) = call { *shard } else { 0 };
    let by_key = test().linearizable_by_key(shard, 0, count);
    by_key.planted_bugs(["counts-any-shard"]).assert_holds(0..20);
    failure(test().linearizable(0, count), 0..1, &["linearizable violated"]);
    let staying = sharded().refusals(|reply| redirect(reply).is_some());
    failure(staying, 0..1, &["`all clients are served` was not met"]);
}

#[test]
fn a_role_has_one_holder_for_each_value_of_its_parameter() {
    let owns = |node: &Mixed<Directory>, shard: &u64| {
        node.get::<Worker>().is_some_and(|worker| worker.shard == Some(*shard))
    };
    let crashing = |role: &str| {
        let test = sharded().redirects(redirect).role_for_each("owner", 0..SHARDS, owns);
        let test = test.random_faults([]).faults([Fault::crash(role.into()).at(Span::secs(1))]);
        test.needs_all_nodes().invariant("n2 stays", false, |has_run, cluster| {
            let is_known = cluster.of::<Worker>().any(|(_, worker)| worker.shard == Some(1));
            std::mem::replace(has_run, is_known) <= is_known
        })
    };
    crashing("owner-0").assert_holds(0..5);
    failure(crashing("owner-1"), 0..1, &["`n2 stays` violated"]);
    failure(crashing("owner-2"), 0..1, &["owner-2", "owner-0"]);
}

fn with_spares() -> Simulation<Mixed<Directory>> {
    let change = |request: ChangeRequest| Some(Call::Change(request.from, request.to));
    Simulation::<Directory>::of_kind("directory", 1, |_, kinds| kinds.nodes("worker"))
        .members_of::<Directory>("worker", 2, |directory| directory.members, change)
        .service::<Worker>("archive", |_, _| 0)
        .kind::<Worker>("worker", 3, |_, _| 0)
        .kind::<Worker>("cache", 1, |_, _| 0)
        .random_faults([ChaosKind::Partition, ChaosKind::Pause])
}

fn members_of(cluster: Cluster<'_, Mixed<Directory>>) -> Option<NodeSet> {
    cluster.of::<Directory>().next().map(|(_, directory)| directory.members.1)
}

fn nodes(numbers: Range<u8>) -> NodeSet {
    numbers.map(NodeId).collect()
}

#[test]
fn only_the_members_of_one_kind_change_and_the_other_kinds_are_healed() {
    let is_healed = |cluster: Cluster<'_, Mixed<Directory>>| {
        let visible: NodeSet = cluster.nodes().map(|(node, _)| node).collect();
        let members = members_of(cluster).unwrap_or_default();
        let workers = visible.intersection(nodes(1..6));
        nodes(6..8).is_subset(visible)
            && workers.is_subset(members)
            && workers.is_majority_of(members)
    };
    with_spares()
        .invariant("members are workers", (), |(), cluster| {
            Some(members_of(cluster)?.is_subset(nodes(1..6)))
        })
        .eventually("enough nodes are healed", Span::secs(1), is_healed)
        .assert_holds(0..100);
    let fixed = with_spares().invariant("no spare joins", (), |(), cluster| {
        Some(members_of(cluster)?.is_subset(nodes(1..4)))
    });
    let parts = ["`no spare joins` violated", "change of members to worker-0"];
    failure(fixed, 0..20, &parts);
}

#[test]
fn a_file_inherits_the_spares_of_a_kind_and_cannot_change_them() {
    let registry = Registry::new().with(register(with_spares()));
    let load = |fields: &str| {
        let text = format!(r#"{{ "version": 1, "system": "directory" {fields} }}"#);
        interregnum_sim::registry::load_scenario(text.as_bytes(), &registry).map(|it| it.scenario)
    };
    let scenario = load(r#", "workload": { "members": { "random": 2 } }"#).unwrap();
    assert_eq!((scenario.founders(), scenario.spares()), (nodes(1..4), nodes(4..6)));
    assert_eq!(load("").unwrap().cluster.nodes, 8);
    let mistakes = load(r#", "workload": { "members": { "spares": 1 } }"#).unwrap_err();
    assert!(mistakes[0].message.contains("has fixed the nodes and the spares of `worker`"));
    let whole = sharded().members(1, |_| (0, NodeSet::EMPTY), |_| None);
    failure(whole, 0..1, &["needs `members_of` in place of `members`"]);
}
