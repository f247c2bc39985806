//! Kinds of nodes, and services.

use super::*;

/// Counts messages, with other types of timers and records than `Node`.
#[derive(Debug, Default)]
struct Database(u64);

#[machine]
impl Machine for Database {
    type Message = u64;
    type Timer = u8;

    fn step(&mut self, _: &(), input: Input<Self>, cx: &mut Context<'_, Self>) {
        assert!(!matches!(input, Input::Call { .. } | Input::Timer(1)));
        cx.sometimes(matches!(input, Input::Timer(2)), "the other timer fires");
        for timer in 1..=2 {
            cx.arm(timer, TICK);
        }
        cx.cancel(1);
        self.0 += 1;
    }
}

pub(super) fn with_database(is_service: bool) -> Simulation<Mixed<Node>> {
    let script: Script = |_, input, cx| match input {
        Input::Call { id, .. } => cx.reply(id, 0),
        _ => cx.send(ProcessId::main(NodeId(3)), 0),
    };
    let nodes = Simulation::<Node>::of_kind("worker", 3, move |_, _| script).clients(2, |_| ());
    let all = match is_service {
        true => nodes.service::<Database>("database", |_, _| ()),
        false => nodes.kind::<Database>("database", 1, |_, _| ()),
    };
    all.lasting(Span::secs(2)).invariant("the count stays", None, |last, cluster| {
        let count = cluster.of::<Database>().next().map(|(_, it)| it.0);
        std::mem::replace(last, count) <= count
    })
}

#[test]
fn a_service_never_stops_and_is_always_healed() {
    let is_healed =
        |cluster: Cluster<'_, Mixed<Node>>| cluster.of::<Database>().any(|(_, it)| it.0 > 0);
    with_database(true).eventually("counts", Span::secs(1), is_healed).assert_holds(0..100);
    failure(with_database(false), 0..100, &["`the count stays` violated"]);
}

#[test]
#[ignore = "needs several seconds (.ci/run)"]
fn faults_and_healing_can_name_a_kind() {
    let crash =
        |kind: &str| with_database(false).faults([Fault::crash(kind.into()).at(Span::secs(1))]);
    failure(crash("database"), 0..1, &["database-0 crashes"]);
    failure(crash("databse"), 0..1, &["did you mean `database`"]);
    let two = |cluster: Cluster<'_, Mixed<Node>>| cluster.of::<Node>().count() >= 2;
    crash("worker").eventually("two", Span::secs(1), two).assert_holds(0..20);
    failure(
        crash("worker").needs("worker", 1).eventually("two", Span::secs(1), two),
        0..20,
        &["not true within"],
    );
}

#[test]
fn each_recovering_kind_keeps_its_own_nodes_ready() {
    let test = || {
        let script: Script = |_, _, _| {};
        Simulation::<Node>::of_kind("worker", 2, move |_, _| script)
            .kind::<Node>("cache", 2, move |_, _| script)
            .faults([Fault::crash("cache".into()).at(Span::millis(100))])
            .keeps_ready(1)
            .invariant("a cache runs", (), |(), cluster| {
                cluster
                    .any(|node| node.get::<Node>().is_some_and(|node| node.number > 0))
                    .then(|| cluster.nodes().count() >= 3)
            })
            .lasting(Span::millis(200))
    };
    failure(test(), 0..1, &["`a cache runs` violated"]);
    test().recovering_kinds(["worker", "cache"]).assert_holds(0..1);
    failure(test().recovering_kinds(["cahce"]), 0..1, &["did you mean `cache`"]);
}
