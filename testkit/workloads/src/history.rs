//! The requests and replies of a run in the JSON format of Jepsen, for other checkers.

use crate::protocol::{Reply, Request};
use interregnum_core::{NodeId, NodeSet, Span};
use serde_json::{Value, json};
use std::collections::BTreeMap;

/// The operations of client programs, each of which performs one request at a time.
#[derive(Debug, Default)]
pub struct History {
    /// Each is a JSON object.
    operations: Vec<String>,
    open: BTreeMap<NodeId, Request>,
    /// Jepsen requires a new process after each request with an unknown outcome.
    unknown_counts: BTreeMap<NodeId, u64>,
}

impl History {
    /// Adds a request. If the client has been restarted during its previous one, the outcome of that is unknown.
    pub fn invoke(&mut self, client: NodeId, request: Request, at: Span) {
        self.complete(client, None, at);
        let request = request.without_server();
        self.open.insert(client, request);
        self.add(client, "invoke", request, None, at);
    }

    /// Ends the open request of a client, if it has one.
    pub fn complete(&mut self, client: NodeId, reply: Option<&Reply>, at: Span) {
        let Some(request) = self.open.remove(&client) else { return };
        let outcome = match reply {
            // A read of a missing key has the value `null`.
            Some(reply @ Reply::Error { .. })
                if request.is_read() && reply.is_result_of(request) =>
            {
                "ok"
            }
            Some(reply @ Reply::Error { .. })
                if reply.is_refusal() || reply.is_result_of(request) =>
            {
                "fail"
            }
            Some(reply) if reply.is_result_of(request) => "ok",
            _ => "info",
        };
        self.add(client, outcome, request, reply, at);
        if outcome == "info" {
            *self.unknown_counts.entry(client).or_default() += 1;
        }
    }

    fn add(
        &mut self,
        client: NodeId,
        kind: &str,
        request: Request,
        reply: Option<&Reply>,
        at: Span,
    ) {
        let generation = self.unknown_counts.get(&client).copied().unwrap_or(0);
        let process = u64::from(client.0) + generation * u64::from(NodeSet::CAPACITY);
        let index = self.operations.len();
        let time = at.as_nanos();
        let function = request.name();
        let value = value_of(request, reply);
        self.operations.push(format!(
            r#"{{"index":{index},"time":{time},"process":{process},"type":"{kind}","f":"{function}","value":{value}}}"#
        ));
    }

    /// Returns an array with one operation on each line, or `None` if there is no operation.
    #[must_use]
    pub fn to_json(&self) -> Option<String> {
        (!self.operations.is_empty()).then(|| format!("[\n{}\n]\n", self.operations.join(",\n")))
    }
}

/// An operation on a key has a pair with that key, as in `jepsen.independent`.
fn value_of(request: Request, reply: Option<&Reply>) -> Value {
    match (request, reply) {
        (Request::Read { key }, Some(Reply::ReadOk(value))) => json!([key, value]),
        (Request::Read { key }, _) => json!([key, null]),
        (Request::Write { key, value }, _) => json!([key, value]),
        (Request::Cas { key, from, to }, _) => json!([key, [from, to]]),
        (Request::Add(value) | Request::Broadcast(value) | Request::Echo(value), _) => json!(value),
        (Request::Txn(transaction), Some(Reply::TxnOk { reads, .. })) => transaction.to_json(reads),
        (Request::Txn(transaction), _) => transaction.to_json(&[]),
        (_, Some(Reply::Elements(values) | Reply::Messages(values))) => json!(values),
        (_, Some(Reply::AcquireOk { token })) => json!(token),
        (_, Some(Reply::GenerateOk(id))) => serde_json::from_str(&id.0).unwrap_or_default(),
        _ => Value::Null,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_client_becomes_another_process_after_an_unknown_outcome() {
        let error = |code| Reply::Error { code, text: Default::default() };
        let cas = Request::Cas { key: 1, from: 2, to: 3 };
        let mut history = History::default();
        for (request, reply) in [
            (Request::Read { key: 1 }, Some(error(20))),
            (cas, Some(error(22))),
            (cas, None),
            (Request::Write { key: 1, value: 4 }, Some(error(13))),
            (Request::Read { key: 1 }, Some(Reply::ReadOk(Some(4)))),
        ] {
            history.invoke(NodeId(3), request, Span::ZERO);
            if reply.is_some() {
                history.complete(NodeId(3), reply.as_ref(), Span::ZERO);
            }
        }
        let operations: Vec<Value> = serde_json::from_str(&history.to_json().unwrap()).unwrap();
        let ends = operations.iter().filter(|it| it["type"] != "invoke");
        let ends = Value::from_iter(ends.map(|it| json!([it["process"], it["type"], it["value"]])));
        let expected = json!([
            [3, "ok", [1, null]],
            [3, "fail", [1, [2, 3]]],
            [3, "info", [1, [2, 3]]],
            [131, "info", [1, 4]],
            [259, "ok", [1, 4]],
        ]);
        assert_eq!(ends, expected);
    }
}
