//! The lines of Maelstrom's protocol: messages between nodes, and the requests of clients with their replies.

use crate::transactions::{Transaction, parse_steps};
use interregnum_core::{CallId, NodeId, StableHash};
use interregnum_sim::check::transactions::Step;
use serde::Deserialize;
use serde_json::value::RawValue;
use serde_json::{Map, Value, json};
use std::fmt;
use std::sync::Arc;

/// The number of the client that sends `init` and `topology`. The clients of workloads have lower ones.
pub const SETUP_CLIENT: u64 = 1_000;
/// The most characters of a line that an error quotes.
const MAX_QUOTED_CHARS: usize = 120;

/// A request of a client. Values are unique in a run, except those of `lin-kv` in some runs of client programs.
///
/// The variants that end in `From` are reads that name the server which the client program should prefer.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, StableHash)]
#[non_exhaustive]
#[expect(missing_docs, reason = "the variants and fields are those of the protocol")]
pub enum Request {
    Echo(u64),
    Generate,
    Broadcast(u64),
    ReadMessages,
    Read { key: u64 },
    Write { key: u64, value: u64 },
    Cas { key: u64, from: u64, to: u64 },
    Add(u64),
    ReadElements,
    Acquire { lease_ms: u64 },
    Release,
    ReadMessagesFrom { server: NodeId },
    ReadFrom { key: u64, server: NodeId },
    ReadElementsFrom { server: NodeId },
    Txn(Transaction),
    TxnFrom { transaction: Transaction, server: NodeId },
}

/// A reply to a client. Fingerprints depend on the order of the variants.
#[derive(Clone, Debug, PartialEq, Eq, StableHash)]
#[non_exhaustive]
#[expect(missing_docs, reason = "the variants and fields are those of the protocol")]
pub enum Reply {
    EchoOk(Text),
    GenerateOk(Text),
    BroadcastOk,
    Messages(Vec<u64>),
    /// `None` if the value is `null`, which some nodes return for a missing key or an empty set.
    ReadOk(Option<u64>),
    WriteOk,
    CasOk,
    Error {
        code: u64,
        text: Text,
    },
    /// The body of any other reply.
    Other(Text),
    AddOk,
    Elements(Vec<u64>),
    AcquireOk {
        token: Option<u64>,
    },
    ReleaseOk,
    /// `reads` has one list for each read among the steps.
    TxnOk {
        steps: Vec<Step>,
        reads: Vec<Vec<u64>>,
    },
    /// A further reply to `acquire`, at any later time. The client no longer relies on the lock.
    LockLost,
}

/// Text that a node has printed. `Debug` prints it as it is, but on one line.
#[derive(Clone, Default, PartialEq, Eq, PartialOrd, Ord, StableHash)]
pub struct Text(pub Arc<str>);

/// A whole line for another node, which gets it unchanged.
#[derive(Clone, StableHash)]
pub struct Message(pub Arc<str>);

/// The meaning of a line that a node has printed.
#[derive(Debug)]
pub enum Printed {
    /// A message to this node.
    Message(NodeId, Message),
    /// A reply to a request of the workload.
    Reply(CallId, Reply),
    /// A reply to `init` or `topology`.
    Setup {
        /// The number in `in_reply_to`.
        message_id: u64,
        /// The text in `type`.
        kind: String,
        /// The whole body, as JSON.
        body: Text,
    },
}

#[derive(Deserialize)]
struct Envelope<'l> {
    /// A node may forward a request in the client's name, so this says nothing about the sender.
    #[serde(rename = "src")]
    _source: String,
    dest: String,
    #[serde(borrow)]
    body: &'l RawValue,
}

#[derive(Deserialize)]
struct ReplyBody<'l> {
    r#type: String,
    in_reply_to: u32,
    #[serde(borrow)]
    echo: Option<&'l RawValue>,
    #[serde(borrow)]
    id: Option<&'l RawValue>,
}

impl Text {
    /// Returns the text without white space at its end. Invalid UTF-8 is replaced.
    #[must_use]
    pub fn of(bytes: &[u8]) -> Self {
        Self(String::from_utf8_lossy(bytes).trim_end().into())
    }

    /// Returns the beginning, for a sentence.
    #[must_use]
    pub fn quoted(&self) -> String {
        let beginning: String = self.0.chars().take(MAX_QUOTED_CHARS).collect();
        let rest = if beginning.len() < self.0.len() { "…" } else { "" };
        format!("`{:?}{rest}`", Self(beginning.into()))
    }
}

impl fmt::Debug for Text {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.0.replace(char::is_control, " "))
    }
}

/// Prints the body like a Rust value, so that explanations can compare and shorten it: `Gossip { message: 7 }`.
impl fmt::Debug for Message {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let body = serde_json::from_str::<Envelope<'_>>(&self.0).map_or("", |line| line.body.get());
        let Ok(Value::Object(mut fields)) = serde_json::from_str(body) else {
            return Text(body.into()).fmt(f);
        };
        let mut text = fields
            .remove("type")
            .map_or("Message".to_owned(), |kind| kind.to_string().replace('"', ""));
        if let Some(initial) = text.get_mut(..1) {
            initial.make_ascii_uppercase();
        }
        let fields: Vec<_> =
            fields.iter().map(|(name, value)| format!("{name}: {value}")).collect();
        Text(format!("{text} {{ {} }}", fields.join(", ")).into()).fmt(f)
    }
}

impl Request {
    pub(crate) fn echo_text(number: u64) -> Value {
        format!("echo {number}").into()
    }

    /// Returns the text in `type`.
    #[must_use]
    pub const fn name(self) -> &'static str {
        match self {
            Self::Echo(_) => "echo",
            Self::Generate => "generate",
            Self::Broadcast(_) => "broadcast",
            Self::ReadMessages
            | Self::ReadElements
            | Self::Read { .. }
            | Self::ReadMessagesFrom { .. }
            | Self::ReadElementsFrom { .. }
            | Self::ReadFrom { .. } => "read",
            Self::Write { .. } => "write",
            Self::Cas { .. } => "cas",
            Self::Add(_) => "add",
            Self::Acquire { .. } => "acquire",
            Self::Release => "release",
            Self::Txn(_) | Self::TxnFrom { .. } => "txn",
        }
    }

    pub(crate) fn is_read(self) -> bool {
        match self.without_server() {
            Self::ReadMessages | Self::Read { .. } | Self::ReadElements => true,
            Self::Txn(transaction) => transaction.only_reads(),
            _ => false,
        }
    }

    pub(crate) const fn key(self) -> Option<u64> {
        match self.without_server() {
            Self::Read { key } | Self::Write { key, .. } | Self::Cas { key, .. } => Some(key),
            _ => None,
        }
    }

    /// Lets a read prefer this server. Other requests stay as they are.
    pub(crate) fn with_server(self, server: NodeId) -> Self {
        match self {
            Self::ReadMessages => Self::ReadMessagesFrom { server },
            Self::Read { key } => Self::ReadFrom { key, server },
            Self::ReadElements => Self::ReadElementsFrom { server },
            Self::Txn(transaction) if transaction.only_reads() => {
                Self::TxnFrom { transaction, server }
            }
            _ => self,
        }
    }

    /// Returns the same request without its preferred server.
    #[must_use]
    pub const fn without_server(self) -> Self {
        match self {
            Self::ReadMessagesFrom { .. } => Self::ReadMessages,
            Self::ReadFrom { key, .. } => Self::Read { key },
            Self::ReadElementsFrom { .. } => Self::ReadElements,
            Self::TxnFrom { transaction, .. } => Self::Txn(transaction),
            _ => self,
        }
    }

    /// Returns the server that the request prefers.
    #[must_use]
    pub const fn server(self) -> Option<NodeId> {
        match self {
            Self::ReadMessagesFrom { server }
            | Self::ReadFrom { server, .. }
            | Self::TxnFrom { server, .. }
            | Self::ReadElementsFrom { server } => Some(server),
            _ => None,
        }
    }

    /// Returns the line for a node. The upper half of a call's id is its client.
    #[must_use]
    pub fn line(self, id: CallId, to: NodeId) -> Arc<str> {
        self.line_with_server(id, to, None)
    }

    /// Returns the line for a client program. `server` is the host name of [`Self::server`].
    #[must_use]
    pub fn line_with_server(self, id: CallId, to: NodeId, server: Option<&str>) -> Arc<str> {
        let mut body = match self {
            Self::Echo(number) => json!({ "echo": Self::echo_text(number) }),
            Self::Generate
            | Self::ReadMessages
            | Self::ReadMessagesFrom { .. }
            | Self::ReadElements
            | Self::ReadElementsFrom { .. }
            | Self::Release => json!({}),
            Self::Broadcast(message) => json!({ "message": message }),
            Self::Read { key } | Self::ReadFrom { key, .. } => json!({ "key": key }),
            Self::Write { key, value } => json!({ "key": key, "value": value }),
            Self::Cas { key, from, to } => json!({ "key": key, "from": from, "to": to }),
            Self::Add(element) => json!({ "element": element }),
            Self::Acquire { lease_ms } => json!({ "lease_ms": lease_ms }),
            Self::Txn(transaction) | Self::TxnFrom { transaction, .. } => {
                json!({ "txn": transaction.to_json(&[]) })
            }
        };
        body["type"] = self.name().into();
        if let Some(server) = server {
            body["server"] = server.into();
        }
        request_line(id.0 >> 32, id.0 & u64::from(u32::MAX), to, body)
    }
}

/// Returns the line of a request with this body, without a line break.
#[must_use]
pub fn request_line(client: u64, message_id: u64, to: NodeId, mut body: Value) -> Arc<str> {
    body["msg_id"] = message_id.into();
    // The order of fields must not depend on the features of `serde_json`.
    body.sort_all_objects();
    format!(r#"{{"src":"c{client}","dest":"{to}","body":{body}}}"#).into()
}

/// Returns the request `topology` for a square grid.
#[must_use]
pub fn grid(node_count: u8) -> Value {
    let side = node_count.saturating_sub(1).isqrt() + 1;
    let distance = |one: u8, other: u8| {
        (one / side).abs_diff(other / side) + (one % side).abs_diff(other % side)
    };
    let neighbours = |node: NodeId| {
        let near = NodeId::first(node_count).filter(|other| distance(node.0, other.0) == 1);
        (node.to_string(), near.map(|other| other.to_string()).collect())
    };
    let topology: Map<_, _> = NodeId::first(node_count).map(neighbours).collect();
    json!({ "type": "topology", "topology": topology })
}

/// Reads a line of standard output. With a `node_count` of 0, only replies are valid.
///
/// # Errors
///
/// The mistake in the line. The text continues a sentence about the node.
pub fn parse_line(bytes: &[u8], node_count: u8) -> Result<Printed, String> {
    let mistake = |what: &str, reason: &dyn fmt::Display| {
        format!("{what}; in {}: {reason}", Text::of(bytes).quoted())
    };
    let expected = if node_count == 0 { "reply" } else { "message" };
    let no_message = |reason: &dyn fmt::Display| {
        let what = format!(
            "prints something other than one {expected} on one line, but logs belong on standard error"
        );
        mistake(&what, reason)
    };
    let text = str::from_utf8(bytes).map_err(|error| no_message(&error))?;
    let Envelope { dest, body, .. } =
        serde_json::from_str(text).map_err(|error| no_message(&error))?;
    if !text.trim_start().starts_with('{') || !body.get().starts_with('{') {
        return Err(no_message(&"expected an object whose `body` is an object"));
    }
    if let Some(node) = NodeId::first(node_count).find(|node| node.to_string() == dest) {
        return Ok(Printed::Message(node, Message(text.into())));
    }
    let client = dest
        .strip_prefix('c')
        .and_then(|number| number.parse().ok())
        .filter(|client| *client <= SETUP_CLIENT);
    let Some(client): Option<u64> = client else {
        let reason = if node_count == 0 {
            "expected the `src` of the request in `dest`"
        } else {
            "expected a node or a client, because there are no services such as `lin-kv`"
        };
        return Err(mistake("sends to an unknown receiver", &reason));
    };
    let head: ReplyBody<'_> = serde_json::from_str(body.get()).map_err(|_| {
        mistake(
            "sends a client something that is no reply",
            &"expected a text in `type` and a number in `in_reply_to`",
        )
    })?;
    let message_id = head.in_reply_to.into();
    if client == SETUP_CLIENT {
        return Ok(Printed::Setup { message_id, kind: head.r#type, body: Text(body.get().into()) });
    }
    let reply =
        parse_reply(&head, body.get()).unwrap_or_else(|| Reply::Other(Text(body.get().into())));
    Ok(Printed::Reply(CallId(client << 32 | message_id), reply))
}

fn parse_reply(head: &ReplyBody<'_>, body: &str) -> Option<Reply> {
    let text = |value: Option<&RawValue>| Some(Text(value?.get().into()));
    let fields = || serde_json::from_str::<Value>(body).ok();
    Some(match &*head.r#type {
        "echo_ok" => Reply::EchoOk(text(head.echo)?),
        // The text keeps all digits of a large number.
        "generate_ok" => Reply::GenerateOk(text(head.id)?),
        "broadcast_ok" => Reply::BroadcastOk,
        "write_ok" => Reply::WriteOk,
        "cas_ok" => Reply::CasOk,
        "add_ok" => Reply::AddOk,
        "acquire_ok" => Reply::AcquireOk { token: Option::deserialize(&fields()?["token"]).ok()? },
        "release_ok" => Reply::ReleaseOk,
        "lock_lost" => Reply::LockLost,
        "txn_ok" => {
            let (steps, reads) = parse_steps(&fields()?["txn"])?;
            Reply::TxnOk { steps, reads }
        }
        "read_ok" => match fields()?.get("messages") {
            // Go prints an empty list as `null`.
            Some(messages) => {
                Reply::Messages(Option::deserialize(messages).ok()?.unwrap_or_default())
            }
            None => match fields()?.get("value")? {
                list @ Value::Array(_) => Reply::Elements(Vec::deserialize(list).ok()?),
                value => Reply::ReadOk(Option::deserialize(value).ok()?),
            },
        },
        "error" => {
            let fields = fields()?;
            // Maelstrom's library for Go leaves out the code 0.
            let code = fields.get("code").map_or(Some(0), Value::as_u64)?;
            Reply::Error { code, text: Text(fields["text"].as_str().unwrap_or("").into()) }
        }
        _ => return None,
    })
}

impl Reply {
    /// The code for a request that is impossible at present. For `acquire`, it says that the lock is taken.
    const UNAVAILABLE: u64 = 11;
    const ABORTED: u64 = 14;
    pub(crate) const MISSING_KEY: u64 = 20;
    pub(crate) const OTHER_VALUE: u64 = 22;
    const CONFLICT: u64 = 30;
    /// The other codes that promise that a request has no effect.
    const REFUSALS: [u64; 7] = [1, 10, 11, 12, 14, 21, Self::CONFLICT];

    /// Returns the error 14, which promises that the request has no effect. Unlike 11, it does not say that a lock is taken.
    #[must_use]
    pub fn refusal(text: &str) -> Self {
        Self::Error { code: Self::ABORTED, text: Text(text.into()) }
    }

    /// Returns the refusal of a request that a client program has never seen, because it still works on an earlier one.
    #[must_use]
    pub fn busy() -> Self {
        Self::refusal(interregnum_sim::system::BUSY_CLIENT)
    }

    /// Returns true if the request has changed the state of the service, other than by a release.
    pub(crate) fn is_update(&self) -> bool {
        match self {
            Self::AddOk
            | Self::BroadcastOk
            | Self::WriteOk
            | Self::CasOk
            | Self::AcquireOk { .. } => true,
            Self::TxnOk { steps, .. } => steps.iter().any(|step| !step.is_read()),
            _ => false,
        }
    }

    pub(crate) const fn is_conflict(&self) -> bool {
        matches!(self, Self::Error { code: Self::CONFLICT, .. })
    }

    pub(crate) fn is_refusal(&self) -> bool {
        matches!(self, Self::Error { code, .. } if Self::REFUSALS.contains(code))
    }

    /// Returns the list in a reply to [`Request::ReadElements`]. Go prints an empty list as `null`.
    pub(crate) fn elements(&self) -> Option<&[u64]> {
        match self {
            Self::Elements(elements) => Some(elements),
            Self::ReadOk(None) => Some(&[]),
            _ => None,
        }
    }

    /// Returns true if the client has its result.
    pub(crate) const fn is_result_of(&self, request: Request) -> bool {
        match (self, request) {
            (Self::Error { code, .. }, Request::Read { .. }) => *code == Self::MISSING_KEY,
            (Self::Error { code, .. }, Request::Cas { .. }) => {
                matches!(*code, Self::MISSING_KEY | Self::OTHER_VALUE)
            }
            (Self::Error { code, .. }, Request::Acquire { .. }) => *code == Self::UNAVAILABLE,
            (reply, _) => !matches!(reply, Self::Error { .. }),
        }
    }

    /// Returns the form that a reply to this request must have, unless it has that form or is an error.
    pub(crate) fn lacks(&self, request: Request) -> Option<&'static str> {
        let (fits, form) = match request {
            Request::Echo(_) => (matches!(self, Self::EchoOk(_)), "`echo_ok` with `echo`"),
            Request::Generate => (matches!(self, Self::GenerateOk(_)), "`generate_ok` with `id`"),
            Request::Broadcast(_) => (matches!(self, Self::BroadcastOk), "`broadcast_ok`"),
            Request::ReadMessages | Request::ReadMessagesFrom { .. } => {
                (matches!(self, Self::Messages(_)), "`read_ok` with numbers in `messages`")
            }
            Request::Read { .. } | Request::ReadFrom { .. } => {
                (matches!(self, Self::ReadOk(_)), "`read_ok` with a number in `value`")
            }
            Request::Write { .. } => (matches!(self, Self::WriteOk), "`write_ok`"),
            Request::Cas { .. } => (matches!(self, Self::CasOk), "`cas_ok`"),
            Request::Add(_) => (matches!(self, Self::AddOk), "`add_ok`"),
            Request::ReadElements | Request::ReadElementsFrom { .. } => {
                (self.elements().is_some(), "`read_ok` with a list of numbers in `value`")
            }
            Request::Acquire { .. } => (
                matches!(self, Self::AcquireOk { .. }),
                "`acquire_ok` with a number or nothing in `token`",
            ),
            Request::Release => (matches!(self, Self::ReleaseOk), "`release_ok`"),
            Request::Txn(transaction) | Request::TxnFrom { transaction, .. } => (
                matches!(self, Self::TxnOk { steps, .. } if *steps == transaction.steps()),
                "`txn_ok` with the steps of the request in `txn`, and a list of numbers in each read",
            ),
        };
        if fits || matches!(self, Self::Error { .. }) { None } else { Some(form) }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::prelude::*;
    use proptest::string::string_regex;
    use proptest::test_runner::{Config, RngSeed};

    /// Returns the reply with these fields, and the form that it lacks for `request`.
    fn parse(request: Request, fields: &str) -> (Reply, Option<&'static str>) {
        let line = format!(r#"{{"src":"n0","dest":"c1","body":{{"in_reply_to":1,{fields}}}}}"#);
        let Ok(Printed::Reply(_, reply)) = parse_line(line.as_bytes(), 0) else { panic!("{line}") };
        let form = reply.lacks(request);
        (reply, form)
    }

    #[test]
    fn the_value_of_a_read_is_a_number_for_a_key_and_a_list_for_a_set() {
        let values = [
            ("7", true, false),
            ("[7,7]", false, true),
            ("null", true, true),
            ("[-1]", false, false),
        ];
        for (value, fits_key, fits_set) in values {
            let fields = format!(r#""type":"read_ok","value":{value}"#);
            assert_eq!(parse(Request::Read { key: 0 }, &fields).1.is_none(), fits_key, "{value}");
            assert_eq!(parse(Request::ReadElements, &fields).1.is_none(), fits_set, "{value}");
        }
    }

    #[test]
    fn a_token_is_a_number_or_absent() {
        let acquire = Request::Acquire { lease_ms: 1 };
        for (field, token) in [("", None), (r#","token":null"#, None), (r#","token":7"#, Some(7))] {
            let fields = format!(r#""type":"acquire_ok"{field}"#);
            assert_eq!(parse(acquire, &fields), (Reply::AcquireOk { token }, None));
        }
        assert!(parse(acquire, r#""type":"acquire_ok","token":"7""#).1.is_some());
    }

    #[test]
    fn a_transaction_comes_back_with_its_own_steps_and_with_lists() {
        let mut transaction = Transaction::default();
        transaction.push_read(4);
        transaction.push_append(4, 3);
        let request = Request::Txn(transaction);
        assert!(
            request.line(CallId(1), NodeId(0)).contains(r#""txn":[["r",4,null],["append",4,3]]"#)
        );
        for (steps, fits) in [
            (r#"[["r",4,[1,2]],["append",4,3]]"#, true),
            (r#"[["r",4,null],["append",4,3]]"#, true),
            (r#"[["r",4,[]]]"#, false),
            (r#"[["r",5,[]],["append",4,3]]"#, false),
            (r#"[["r",4,["1"]],["append",4,3]]"#, false),
            (r#"[["r",4],["append",4,3]]"#, false),
        ] {
            let fields = format!(r#""type":"txn_ok","txn":{steps}"#);
            assert_eq!(parse(request, &fields).1.is_none(), fits, "{steps}");
        }
    }

    #[test]
    fn a_client_program_may_only_reply() {
        let mistake = |line: &str| parse_line(line.as_bytes(), 0).unwrap_err();
        assert!(mistake("connected").starts_with("prints something other than one reply"));
        let to_node = mistake(r#"{"src":"c1","dest":"n0","body":{}}"#);
        assert!(to_node.ends_with("expected the `src` of the request in `dest`"), "{to_node}");
    }

    proptest! {
        #![proptest_config(Config { cases: 5_000, rng_seed: RngSeed::Fixed(1), failure_persistence: None, ..Config::default() })]

        #[test]
        fn a_line_reaches_only_the_receiver_that_it_names(
            dest in string_regex("[nc][0-9]{1,4}|\\PC{0,3}").unwrap(),
            kind in string_regex("(echo|generate|read|cas|acquire|txn)_ok|error|\\PC{0,3}").unwrap(),
            fields in string_regex(r#"(,"(value|messages|token|code|text|id|echo|txn|in_reply_to)":(7|-1|1e99|null|\[7\]|\[\["(r|append)"(,7|,-1|,null|,\[7\]){0,3}\]\]|"é"|\{\}|\PC)){0,3}"#).unwrap(),
        ) {
            let line = format!(r#"{{"src":"n0","dest":"{dest}","body":{{"type":"{kind}"{fields}}}}}"#);
            match parse_line(line.as_bytes(), 3) {
                Ok(Printed::Message(node, message)) => assert!(node.to_string() == dest && !format!("{message:?}").is_empty()),
                Ok(Printed::Reply(id, _)) => prop_assert_eq!(Ok(id.0 >> 32), dest[1..].parse()),
                Ok(Printed::Setup { .. }) => prop_assert_eq!(dest, "c1000"),
                Err(reason) => prop_assert!(reason.contains("; in `")),
            }
        }
    }
}
