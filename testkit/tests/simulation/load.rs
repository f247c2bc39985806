//! The model of load, beside answers that do not come from the simulator.

use super::*;
use interregnum_sim::check::{Check, PropertyCounts, Report};
use interregnum_sim::outcome::Outcome;
use interregnum_sim::registry::load_scenario;
use interregnum_sim::system::{ClientContext, ClosedLoop};
use serde_json::{Value, json};
use std::sync::{Arc, Mutex};

const MS: u64 = 1_000_000;

#[derive(Clone, Debug, StableHash)]
enum Message {
    /// It has this many bytes.
    Bulk(u64),
    Beat(CallId),
    Echo(CallId),
}

type Plan = fn(&mut Context<'_, Sender>);

/// Follows its plan at its start. With other nodes, it answers a call after a round trip to node 1.
#[derive(Debug)]
struct Sender;

#[machine]
impl Machine for Sender {
    type Config = (Plan, NodeSet);
    type Message = Message;

    fn boot(
        (plan, _): &Self::Config,
        _: &DiskImage<Self::Record>,
        cx: &mut Context<'_, Self>,
    ) -> Self {
        if cx.me().node == NodeId(0) && cx.life() == Life(1) {
            plan(cx);
        }
        Self
    }

    fn step(&mut self, (_, nodes): &Self::Config, input: Input<Self>, cx: &mut Context<'_, Self>) {
        match input {
            Input::Call { id, .. } if nodes.len() == 1 => cx.reply(id, ()),
            Input::Call { id, .. } if cx.me().node == NodeId(0) => send(cx, 1, Message::Beat(id)),
            Input::Message { from, message: Message::Beat(id) } => cx.send(from, Message::Echo(id)),
            Input::Message { message: Message::Echo(id), .. } => cx.reply(id, ()),
            _ => {}
        }
    }

    fn message_bytes(message: &Message) -> Option<u64> {
        if let Message::Bulk(bytes) = message { Some(*bytes) } else { None }
    }
}

fn send(cx: &mut Context<'_, Sender>, to: u8, message: Message) {
    cx.send(ProcessId::main(NodeId(to)), message);
}

fn sender(nodes: u8, plan: Plan) -> Simulation<Sender> {
    Simulation::<Sender>::new(nodes, move |_, nodes| (plan, nodes)).named("sender")
}

/// Records the time of each event of one kind that `select` describes.
struct Log<T>(Arc<Mutex<Vec<(T, u64)>>>, fn(&Event<'_, Sender>) -> Option<T>);

impl<T: Send + 'static> Check<Sender> for Log<T> {
    fn interest(&self) -> EventKinds {
        EventKinds::of(EventKind::ALL)
    }

    fn observe(&mut self, event: &Event<'_, Sender>, view: View<'_, Sender>, _: &mut Report) {
        self.0.lock().unwrap().extend(self.1(event).map(|it| (it, view.now().0)));
    }

    fn tallies(&self) -> Vec<PropertyCounts> {
        Vec::new()
    }
}

fn try_run<T: Send + 'static>(
    simulation: Simulation<Sender>,
    mut fields: Value,
    select: fn(&Event<'_, Sender>) -> Option<T>,
) -> Result<(Outcome, Vec<(T, u64)>), String> {
    let log = Arc::new(Mutex::new(Vec::new()));
    let own_log = Arc::clone(&log);
    let simulation = simulation.check(move || Log(Arc::clone(&own_log), select));
    let registry = Registry::default().with(register(simulation));
    fields["version"] = json!(1);
    fields["system"] = json!("sender");
    fields["network"]["delay"] = json!("1us");
    let loaded = load_scenario(fields.to_string().as_bytes(), &registry)
        .map_err(|mistakes| format!("{}: {}", mistakes[0].path, mistakes[0].message))?;
    let outcome = loaded.prepared.run(1);
    let events = std::mem::take(&mut *log.lock().unwrap());
    Ok((outcome, events))
}

/// Returns the receiver and the millisecond of each message that node 0 has got through.
fn arrivals(simulation: Simulation<Sender>, fields: Value) -> Vec<(u8, u64)> {
    let receiver = |event: &Event<'_, Sender>| match event {
        Event::Delivered { to, .. } if to.node != NodeId(0) => Some(to.node.0),
        _ => None,
    };
    let (_, log) = try_run(simulation, fields, receiver).unwrap();
    log.into_iter().map(|(node, ns)| (node, ns / MS)).collect()
}

fn measure(outcome: &Outcome, name: &str) -> u64 {
    outcome.measures.as_ref().unwrap().get(name).unwrap().value
}

#[track_caller]
fn assert_within_5_percent(found: u64, expected: u64) {
    assert!(found.abs_diff(expected) * 20 <= expected, "found {found}, expected {expected}");
}

fn megabytes(cx: &mut Context<'_, Sender>, to: u8, count: u64) {
    send(cx, to, Message::Bulk(count * 1_000_000));
}

#[test]
fn a_message_takes_its_size_divided_by_the_rate() {
    let network = json!({ "network": { "bandwidth": "8Mbit" } });
    assert_eq!(arrivals(sender(2, |cx| megabytes(cx, 1, 3)), network), [(1, 3_000)]);
    let listed = json!({ "network": { "bandwidth": "8Mbit", "sizes": { "Bulk": "250kB" } } });
    assert_eq!(arrivals(sender(2, |cx| megabytes(cx, 1, 3)), listed), [(1, 250)]);
}

#[test]
fn the_links_of_a_sender_share_its_rate() {
    let plan: Plan = |cx| {
        megabytes(cx, 1, 3);
        megabytes(cx, 2, 1);
    };
    let network = json!({ "network": { "bandwidth": "8Mbit" } });
    assert_eq!(arrivals(sender(3, plan), network), [(2, 2_000), (1, 4_000)]);
    // The link to node 2 takes only a quarter of the rate, and leaves the rest to the other one.
    let between = json!([{ "groups": ["near", "far"], "bandwidth": "2Mbit" }]);
    let sites = json!({
        "cluster": { "nodes": 3, "groups": { "near": [0, 1], "far": [2] } },
        "network": { "bandwidth": "8Mbit", "between": between },
    });
    assert_eq!(arrivals(sender(3, plan), sites), [(1, 4_000), (2, 4_000)]);
}

#[test]
fn a_small_message_waits_behind_a_large_one_only_on_an_ordered_link() {
    let plan: Plan = |cx| {
        megabytes(cx, 1, 2);
        send(cx, 1, Message::Beat(CallId(0)));
    };
    let network = json!({ "network": { "bandwidth": "8Mbit" } });
    assert_eq!(arrivals(sender(2, plan), network.clone()), [(1, 0), (1, 2_000)]);
    assert_eq!(arrivals(sender(2, plan).ordered_links(), network), [(1, 2_000), (1, 2_000)]);
}

#[test]
fn a_full_queue_loses_messages_and_so_does_a_crash() {
    let plan: Plan = |cx| {
        for _ in 0..5 {
            megabytes(cx, 1, 1);
        }
    };
    let mut fields = json!({ "network": { "bandwidth": "8Mbit", "queue": "2MB" } });
    assert_eq!(arrivals(sender(2, plan), fields.clone()), [(1, 1_000), (1, 2_000), (1, 3_000)]);
    let (outcome, _) = try_run(sender(2, plan), fields.clone(), |_| None::<()>).unwrap();
    assert_eq!(outcome.tables[0].rows, [["Bulk", "5", "5000000", "2"]]);
    assert_eq!(measure(&outcome, "longest_queue"), 3_000 * MS);
    fields["faults"] =
        json!([{ "at": "1500ms", "for": "1ms", "crash": { "target": { "node": 0 } } }]);
    assert_eq!(arrivals(sender(2, plan), fields), [(1, 1_000)]);
}

#[test]
fn a_throttle_slows_the_message_that_is_being_sent_until_it_ends() {
    let throttle = json!({ "bandwidth": "2Mbit", "target": { "node": 1 } });
    let fields = json!({
        "network": { "bandwidth": "8Mbit" }, "duration": "9s",
        "faults": [{ "at": "1s", "for": "4s", "throttle": throttle }],
    });
    assert_eq!(arrivals(sender(2, |cx| megabytes(cx, 1, 3)), fields), [(1, 6_000)]);
}

/// Returns the mean latency, and the mean number of open calls in thousandths.
fn serve(simulation: Simulation<Sender>, mut fields: Value, rate: u64, seconds: u64) -> (u64, u64) {
    fields["workload"] = json!({ "rate": rate });
    fields["duration"] = json!(format!("{seconds}s"));
    let change = |event: &Event<'_, Sender>| match event {
        Event::Asked { .. } => Some(true),
        Event::Answered { .. } => Some(false),
        _ => None,
    };
    let (outcome, log) = try_run(simulation, fields, change).unwrap();
    assert_within_5_percent(measure(&outcome, "throughput"), rate);
    assert_eq!(measure(&outcome, "served_share"), 1_000_000);
    let (mut open_count, mut area, mut since) = (0, 0, 0);
    for (is_call, ns) in log.into_iter().take_while(|(_, ns)| *ns < seconds * 1_000 * MS) {
        area += open_count * (ns - since);
        since = ns;
        open_count = if is_call { open_count + 1 } else { open_count - 1 };
    }
    // The calm phase has no rate.
    let end_ns = seconds * 1_000 * MS;
    let buckets =
        &outcome.latency.buckets[..usize::try_from(end_ns / outcome.latency.bucket_ns).unwrap()];
    let total_ns: u64 = buckets.iter().map(|it| it.total_ns).sum();
    (total_ns / buckets.iter().map(|it| it.answered).sum::<u64>(), area * 1_000 / since)
}

/// In an M/D/1 queue with the load ρ, the mean wait is ρ / (2 (1 - ρ)) times the time of service, which is 1 ms here.
const WAITS_OF_M_D_1: [(u64, u64); 2] = [(500, MS / 2), (900, 9 * MS / 2)];

#[test]
#[ignore = "needs several seconds (.ci/run)"]
fn a_busy_node_is_an_m_d_1_queue_and_keeps_the_law_of_little() {
    for (rate, wait_ns) in WAITS_OF_M_D_1 {
        let fields = json!({ "cluster": { "nodes": 1, "per_message": "1ms" } });
        // Clients that repeat their calls would add to the load.
        let simulation =
            sender(1, |_| {}).clients(200, |_| ()).client_times(Span::millis(1), Span::secs(1));
        let (latency_ns, open_count) = serve(simulation, fields, rate, rate);
        assert_within_5_percent(latency_ns - MS, wait_ns);
        assert_within_5_percent(open_count, rate * latency_ns / MS);
    }
}

#[test]
#[ignore = "needs several seconds (.ci/run)"]
fn a_thin_link_is_an_m_d_1_queue() {
    for (rate, wait_ns) in WAITS_OF_M_D_1 {
        let fields = json!({ "network": { "bandwidth": "8Mbit", "sizes": { "Beat": "1kB", "Echo": "1B" } } });
        let ask = |client, cx: &mut ClientContext<'_, Sender>| {
            cx.call(client, ProcessId::main(NodeId(0)), ());
        };
        let (pause, patience) = (Span::millis(1), Span::secs(1));
        let clients = move || ClosedLoop { clients: 200, pause, patience, call: ask };
        let (latency_ns, _) = serve(sender(2, |_| {}).custom_clients(clients), fields, rate, rate);
        assert_within_5_percent(latency_ns - MS, wait_ns);
    }
}

#[test]
fn the_latency_of_a_request_counts_from_its_arrival() {
    // The queue is now in front of the only client.
    let fields = json!({ "cluster": { "nodes": 1, "per_message": "1ms" } });
    let (latency_ns, _) = serve(sender(1, |_| {}).clients(1, |_| ()), fields, 500, 60);
    assert_within_5_percent(latency_ns, 3 * MS / 2);
}

#[test]
fn a_node_works_only_while_it_runs_and_at_its_present_cost() {
    let plan: Plan = |cx| {
        for _ in 0..2 {
            megabytes(cx, 1, 1);
        }
    };
    let with = |fault| json!({ "cluster": { "nodes": 2, "per_message": "1s" }, "faults": [fault] });
    let pause = json!({ "at": "0s", "for": "3s", "pause": { "target": { "node": 1 } } });
    assert_eq!(arrivals(sender(2, plan), with(pause)), [(1, 4_000), (1, 5_000)]);
    let slow = json!({ "target": { "node": 1 }, "times": 2, "per_message": "100s" });
    let slow = json!({ "at": "0s", "for": "3s", "slow": slow });
    assert_eq!(arrivals(sender(2, plan), with(slow)), [(1, 4_000), (1, 5_000)]);
}

#[test]
fn an_overloaded_cluster_gives_requests_up_and_does_not_pass() {
    let overloaded = || {
        let simulation = sender(1, |_| {}).clients(4, |_| ()).serves_within(Span::secs(1));
        simulation
            .per_message(Span::millis(10))
            .request_rate(10_000)
            .faults([])
            .lasting(Span::secs(60))
    };
    failure(overloaded(), 0..1, &["inconclusive", "does not carry its load"]);
    let lasting = overloaded().faults([Fault::slow(Target::All, 2).at(Span::secs(1))]);
    failure(lasting, 0..1, &["inconclusive", "does not carry its load"]);
    let (outcome, _) = try_run(overloaded(), json!({ "duration": "60s" }), |_| None::<()>).unwrap();
    assert_eq!(measure(&outcome, "throughput"), 100);
    assert!(measure(&outcome, "served_share") < 10_000);
    assert!(outcome.events < 15_000, "requests that wait take no events");
}

#[test]
fn nonsense_is_refused_with_its_place() {
    let with_clients = || sender(2, |_| {}).clients(1, |_| ());
    for (fields, expected) in [
        (json!({ "workload": { "rate": 0 } }), "workload.rate: found `0`"),
        (json!({ "workload": { "rate": 900_000 }, "duration": "1h" }), "requests arrive"),
        (json!({ "network": { "bandwidth": "0Mbit" } }), "network.bandwidth: "),
        (
            json!({ "network": { "bandwidth": "1Mbit", "sizes": { "Bulb": "1B" } } }),
            "network.sizes.Bulb: ",
        ),
        (json!({ "cluster": { "per_message": "0s" } }), "cluster.per_message: "),
    ] {
        let mistake = try_run(with_clients(), fields, |_| None::<()>).unwrap_err();
        assert!(mistake.contains(expected), "{mistake}");
    }
    let idle = try_run(sender(2, |_| {}), json!({ "workload": { "rate": 5 } }), |_| None::<()>);
    assert!(idle.unwrap_err().contains("no client can take"));
}
