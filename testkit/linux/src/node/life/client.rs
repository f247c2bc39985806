//! A program that performs the requests of a workload. It reads each one from its standard input, and prints the reply.

use super::assertions::SDK_GREETING;
use super::endings::{MIN_DOWN_TIME, RESTART_DELAY};
use super::facts::{Action, Mishap, report};
use super::machine::Process;
use super::run::{with_node, with_run};
use crate::node::description::template::host_name;
use crate::node::logs::lines::OpenLine;
use interregnum_core::{CallId, Context, NodeId, Span};
use interregnum_net::Hosts;
use interregnum_workloads::{
    Printed, Reply, Request, SETUP_CLIENT, Text, parse_line, request_line,
};
use serde_json::{Map, Value, json};
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

/// The kind of the nodes that run the client program.
pub(crate) const CLIENT_KIND: &str = "client";
/// A client that needs longer for one request is restarted. Many libraries wait without end on a connection that has died.
pub(super) const MAX_BUSY_TIME: Span = Span::secs(10);
/// The most output of a client for one request.
const MAX_ANSWER_MEBIBYTES: usize = 32;
const INIT_ID: u64 = 1;

#[derive(Default)]
pub(super) struct Client {
    work: Work,
    /// The true time at which that work has begun.
    since: Span,
    open_line: OpenLine,
    /// The bytes that the program has printed since its last answer.
    printed_bytes: usize,
    server_names: BTreeMap<NodeId, String>,
    /// The requests for the lock that this life has got.
    acquisitions: BTreeSet<CallId>,
    /// True once this life has answered a request other than `init`.
    pub(super) has_answered: bool,
}

#[derive(Clone, Copy, Default, PartialEq, Eq)]
enum Work {
    /// The program does not run yet, because it may connect at once, and the servers are not ready.
    #[default]
    Unstarted,
    Init,
    Idle,
    Request(CallId),
}

/// The answer of a client to a new request.
pub(super) enum Admission {
    /// The program gets this line.
    Input(Arc<str>),
    /// The request is refused, so that none waits in a queue and takes effect long after its timeout.
    Busy,
    Stuck,
}

/// A line of a client that its node must act on.
pub(super) enum Answer {
    Reply(CallId, Reply),
    /// The client has lost the lock that it got with this request.
    LostLock(CallId),
    /// The body of an error in reply to `init`. Faults may keep a client from connecting.
    FailedInit(Text),
}

impl Client {
    pub(super) fn has_started(&self) -> bool {
        self.work != Work::Unstarted
    }

    /// Returns the line `init`.
    pub(super) fn start(&mut self, hosts: &Hosts, now: Span) -> Arc<str> {
        self.work = Work::Init;
        self.since = now;
        let mut clients = Vec::new();
        let mut servers = Map::new();
        for (kind, nodes) in &hosts.kinds {
            if *kind == CLIENT_KIND {
                clients.extend(nodes.iter().map(|node| node.to_string()));
            } else if with_run(|run| nodes.iter().any(|node| run.is_server(node))) {
                let names: Value = nodes.iter().map(|node| host_name(hosts, node)).collect();
                servers.insert((*kind).to_owned(), names);
                self.server_names.extend(nodes.iter().map(|node| (node, host_name(hosts, node))));
            }
        }
        let node = hosts.own;
        let init = json!({ "type": "init", "node_id": node.to_string(), "node_ids": clients, "servers": servers });
        request_line(SETUP_CLIENT, INIT_ID, node, init)
    }

    pub(super) fn admit(
        &mut self,
        id: CallId,
        request: Request,
        node: NodeId,
        now: Span,
    ) -> Admission {
        if self.work != Work::Idle {
            return if now - self.since < MAX_BUSY_TIME {
                Admission::Busy
            } else {
                Admission::Stuck
            };
        }
        if matches!(request, Request::Acquire { .. }) {
            self.acquisitions.insert(id);
        }
        self.work = Work::Request(id);
        self.since = now;
        let server = request.server().map(|server| self.server_names[&server].as_str());
        Admission::Input(request.line_with_server(id, node, server))
    }

    /// Describes the work that has taken too long.
    pub(super) fn describe_delay(&self) -> String {
        let work = if self.work == Work::Init { "`init`" } else { "its request" };
        let mut words = format!("has not answered {work} within {MAX_BUSY_TIME}");
        match self.open_line.bytes() {
            [] => words += "; a client must flush each line of its standard output",
            bytes => {
                words +=
                    &format!("; it has printed {} without a line break", Text::of(bytes).quoted())
            }
        }
        words
    }

    /// Takes bytes of the standard output, and returns the answers that they complete. An error continues the name of the node.
    pub(super) fn read(&mut self, bytes: &[u8]) -> Result<Vec<Answer>, String> {
        self.printed_bytes += bytes.len();
        if self.printed_bytes > MAX_ANSWER_MEBIBYTES << 20 {
            return Err(format!(
                "prints more than {MAX_ANSWER_MEBIBYTES} MiB on its standard output without an answer"
            ));
        }
        let mut completed = Vec::new();
        for line in self.open_line.append(bytes) {
            if line.trim_ascii().is_empty() || line.starts_with(SDK_GREETING) {
                continue;
            }
            match (parse_line(&line, 0)?, self.work) {
                (Printed::Setup { message_id: INIT_ID, kind, .. }, Work::Init)
                    if kind == "init_ok" => {}
                (Printed::Setup { message_id: INIT_ID, kind, body }, Work::Init)
                    if kind == "error" =>
                {
                    return Ok(vec![Answer::FailedInit(body)]);
                }
                (Printed::Reply(id, Reply::LockLost), _) if self.acquisitions.contains(&id) => {
                    completed.push(Answer::LostLock(id));
                    continue;
                }
                (Printed::Reply(_, Reply::LockLost), _) => {
                    let found = Text::of(&line).quoted();
                    return Err(format!(
                        "reports `lock_lost` for no `acquire`; found {found}, expected the `src` of that request in `dest`, and its `msg_id` in `in_reply_to`"
                    ));
                }
                (Printed::Reply(id, reply), Work::Request(open)) if id == open => {
                    self.has_answered = true;
                    completed.push(Answer::Reply(id, reply));
                }
                (_, work) => {
                    let expected = match work {
                        Work::Init => {
                            format!("`init_ok` for `c{SETUP_CLIENT}` in reply to {INIT_ID}")
                        }
                        Work::Request(_) => {
                            "the `src` of the request in `dest`, and its `msg_id` in `in_reply_to`"
                                .to_owned()
                        }
                        Work::Idle | Work::Unstarted => "only one reply to each request".to_owned(),
                    };
                    let found = Text::of(&line).quoted();
                    return Err(format!(
                        "answers no open request; found {found}, expected {expected}"
                    ));
                }
            }
            self.work = Work::Idle;
            self.printed_bytes = 0;
        }
        Ok(completed)
    }
}

/// The steps of a program that serves a workload.
impl Process {
    pub(super) fn start_client(&mut self) {
        if let Some(client) = &mut self.client {
            let init = client.start(&self.kernel.net.hosts, self.kernel.elapsed);
            self.kernel.write_input(&init);
        }
    }

    pub(super) fn on_request(&mut self, id: CallId, request: Request, cx: &mut Context<'_, Self>) {
        if self.client.as_ref().is_some_and(|client| !client.has_started()) {
            self.start_client();
        }
        let node = self.node();
        let Some(client) = &mut self.client else { return };
        match client.admit(id, request, node, self.kernel.elapsed) {
            Admission::Input(line) => {
                with_run(|run| run.history.invoke(node, request, self.kernel.elapsed));
                self.kernel.write_input(&line);
            }
            Admission::Busy => cx.reply(id, Reply::busy()),
            Admission::Stuck => {
                let what = client.describe_delay();
                cx.reply(id, Reply::refusal("the client is restarted"));
                self.close_line(cx);
                report(Action::Notable(what), cx);
                self.restart_after(MIN_DOWN_TIME, cx);
            }
        }
    }

    pub(super) fn on_answer(&mut self, bytes: &[u8], cx: &mut Context<'_, Self>) {
        let Some(client) = &mut self.client else { return };
        match client.read(bytes) {
            Ok(answers) => {
                for answer in answers {
                    self.pass_on_answer(answer, cx);
                }
            }
            Err(what) => self.fail(Mishap::new(what), cx),
        }
    }

    fn pass_on_answer(&mut self, answer: Answer, cx: &mut Context<'_, Self>) {
        match answer {
            Answer::Reply(id, reply) => {
                self.note_work_of_client();
                with_run(|run| {
                    run.history.complete(self.node(), Some(&reply), self.kernel.elapsed)
                });
                cx.reply(id, reply);
            }
            Answer::LostLock(id) => {
                report(Action::Notable("reports that it has lost the lock".to_owned()), cx);
                cx.reply(id, Reply::LockLost);
            }
            Answer::FailedInit(body) => {
                self.close_line(cx);
                report(Action::Notable(format!("answers `init` with {}", body.quoted())), cx);
                self.restart_after(RESTART_DELAY, cx);
            }
        }
    }

    pub(super) fn note_work_of_client(&self) {
        if self.client.is_some() {
            with_node(self.node(), |record| record.has_worked_as_client = true);
        }
    }
}
