//! `GET /metrics` in the text format of Prometheus.

use super::state::Shared;
use super::status::cluster_status;
use crate::exit::Failure;
use crate::protocol::{NodeState, RoleStatus};
use crate::socket::RETRY_INTERVAL;
use interregnum_host::ConnectionCounters;
use std::io::{self, Read as _, Write as _};
use std::net::{SocketAddr, TcpListener, TcpStream};
use std::sync::Arc;
use std::thread;
use std::time::{Duration, Instant};

/// The time limit for a request, and for each write of its answer. Requests are served one at a time.
const TIMEOUT: Duration = Duration::from_secs(2);
const MAX_REQUEST_BYTES: usize = 8 << 10;

/// Answers requests in a new thread.
pub(super) fn start(
    address: SocketAddr,
    shared: Arc<Shared>,
    counters: Arc<ConnectionCounters>,
) -> Result<(), Failure> {
    let listener = TcpListener::bind(address)
        .map_err(|error| Failure::failed(format!("`--metrics {address}`: {error}")))?;
    thread::spawn(move || {
        for stream in listener.incoming() {
            if stream.and_then(|stream| answer(stream, || metrics(&shared, &counters))).is_err() {
                thread::sleep(RETRY_INTERVAL);
            }
        }
    });
    Ok(())
}

fn answer(mut stream: TcpStream, metrics: impl Fn() -> String) -> io::Result<()> {
    let (mut bytes, mut length) = ([0; MAX_REQUEST_BYTES], 0);
    let deadline = Instant::now() + TIMEOUT;
    let (status, body) = loop {
        // At the deadline this fails, because a timeout of zero is not allowed.
        stream.set_read_timeout(Some(deadline.saturating_duration_since(Instant::now())))?;
        let added = stream.read(&mut bytes[length..])?;
        length += added;
        let mut headers = [httparse::EMPTY_HEADER; 64];
        let mut request = httparse::Request::new(&mut headers);
        match request.parse(&bytes[..length]).map(|status| status.is_complete()) {
            Ok(false) if added > 0 => {}
            Ok(true) => {
                match (request.method, request.path.and_then(|path| path.split('?').next())) {
                    (Some("GET"), Some("/metrics")) => break ("200 OK", metrics()),
                    _ => break ("404 Not Found", "expected GET /metrics\n".to_owned()),
                }
            }
            _ => break ("400 Bad Request", String::new()),
        }
    };
    stream.set_write_timeout(Some(TIMEOUT))?;
    let headers = "Content-Type: text/plain; version=0.0.4; charset=utf-8\r\nConnection: close";
    let length = body.len();
    stream.write_all(
        format!("HTTP/1.1 {status}\r\n{headers}\r\nContent-Length: {length}\r\n\r\n{body}")
            .as_bytes(),
    )
}

/// The labels and the value of each line of a metric.
type Samples = Vec<(String, u64)>;

fn label(name: &str, value: &str) -> String {
    format!("{{{name}=\"{}\"}}", value.replace('\\', "\\\\").replace('"', "\\\""))
}

fn metrics(shared: &Shared, counters: &ConnectionCounters) -> String {
    let status = cluster_status(shared, false);
    let (change_count, is_drained, program_count) = {
        let mut state = shared.lock();
        (state.change_count, state.programs.is_drained(), state.programs.iter_mut().count())
    };
    let single = |value: u64| vec![(String::new(), value)];
    let by_role = |value: &dyn Fn(&RoleStatus) -> u64| -> Samples {
        status.roles.iter().map(|role| (label("role", &role.role), value(role))).collect()
    };
    let nodes = status
        .nodes
        .iter()
        .map(|node| (label("node", &node.name), (node.state == NodeState::Up).into()));
    let leads_here = |role: &RoleStatus| (role.leader.as_ref() == Some(&status.node)).into();
    let families: [(&str, &str, Samples); 11] = [
        (
            "has_majority",
            "1 if this node is part of a working majority.",
            single(status.has_majority.into()),
        ),
        ("node_up", "1 if the node renews its session.", nodes.collect()),
        ("drained", "1 if this node is drained.", single(is_drained.into())),
        ("programs", "Programs that lead or wait on this node.", single(program_count as u64)),
        (
            "role_has_leader",
            "1 if a program leads the role.",
            by_role(&|role| role.leader.is_some().into()),
        ),
        ("role_leads_here", "1 if a program on this node leads the role.", by_role(&leads_here)),
        (
            "role_waiting",
            "Programs that wait for the role.",
            by_role(&|role| role.waiting.len() as u64),
        ),
        ("role_epoch", "The latest epoch of the role.", by_role(&|role| role.epoch.unwrap_or(0))),
        (
            "leader_changes_total",
            "Changes of leaders that this service has seen.",
            single(change_count),
        ),
        (
            "refused_connections_total",
            "Connections without the right key or cluster.",
            single(counters.refused_connections()),
        ),
        (
            "dropped_messages_total",
            "Messages that did not fit into a queue.",
            single(counters.dropped_frames()),
        ),
    ];
    to_text(&families)
}

/// Prints metrics, each with its name, its help text and its samples.
fn to_text(families: &[(&str, &str, Samples)]) -> String {
    let mut text = String::new();
    for (name, help, samples) in families {
        let kind = if name.ends_with("_total") { "counter" } else { "gauge" };
        text += &format!("# HELP regent_{name} {help}\n# TYPE regent_{name} {kind}\n");
        text.extend(
            samples.iter().map(|(labels, value)| format!("regent_{name}{labels} {value}\n")),
        );
    }
    text
}
