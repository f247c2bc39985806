//! The client, which translates the requests of the workload `lin-kv` into calls to the leader.
//!
//! The requests are JSON with unique field names and no escapes, so a search for a name replaces a parser.

use std::time::Duration;
use std::{io, thread};

use crate::connection::Connection;
use crate::message::{Command, Reply, Request};

/// The number of timeouts in a row after which the client suspects that its server is a stale leader.
const MAX_TIMEOUTS: u32 = 3;
const ELECTION_PAUSE: Duration = Duration::from_millis(100);

// Only the first of these errors leaves open whether the request has had an effect.
const UNKNOWN_OUTCOME: u32 = 13;
const REFUSED: u32 = 11;
const MISSING_KEY: u32 = 20;
const OTHER_VALUE: u32 = 22;

#[derive(Default)]
struct Client {
    hosts: Vec<String>,
    current: usize,
    connection: Option<Connection>,
    timeouts: u32,
}

pub(crate) fn run() -> io::Result<()> {
    let mut client = Client::default();
    for line in io::stdin().lines() {
        let line = line?;
        let reply = client
            .answer(&line)
            .ok_or_else(|| io::Error::other(format!("unknown request: {line}")))?;
        println!("{reply}");
    }
    Ok(())
}

impl Client {
    fn answer(&mut self, line: &str) -> Option<String> {
        let (source, destination, id) =
            (field(line, "dest")?, field(line, "src")?, field(line, "msg_id")?);
        let body = self.perform(line)?;
        Some(format!(
            r#"{{"src":"{source}","dest":"{destination}","body":{{{body},"in_reply_to":{id}}}}}"#
        ))
    }

    /// Returns the fields of the reply's body. It ignores the field `server`, because followers serve no reads.
    fn perform(&mut self, line: &str) -> Option<String> {
        let number = |name| field(line, name)?.parse().ok();
        let kind = field(line, "type")?;
        let request = match kind {
            "init" => {
                let (list, _) = after_name(line, "db")?.split_once(']')?;
                self.hosts = list.split('"').skip(1).step_by(2).map(String::from).collect();
                return Some(r#""type":"init_ok""#.to_owned());
            }
            "read" => Request::Read { key: number("key")? },
            "write" => {
                Request::Update(Command::Write { key: number("key")?, value: number("value")? })
            }
            "cas" => Request::Update(Command::Cas {
                key: number("key")?,
                from: number("from")?,
                to: number("to")?,
            }),
            _ => return None,
        };
        Some(match self.call_leader(&request) {
            Reply::Done => format!(r#""type":"{kind}_ok""#),
            Reply::Value(value) => format!(r#""type":"read_ok","value":{value}"#),
            Reply::MissingKey if kind != "write" => error(MISSING_KEY, "the key does not exist"),
            Reply::OtherValue if kind == "cas" => error(OTHER_VALUE, "the key has another value"),
            Reply::NotLeader => error(REFUSED, "found no leader"),
            _ => error(UNKNOWN_OUTCOME, "the outcome is unknown"),
        })
    }

    /// Tries the servers in turn, but only while the request has certainly had no effect.
    fn call_leader(&mut self, request: &Request) -> Reply {
        for _ in 0..self.hosts.len() {
            if self.connection.is_none() {
                self.connection = Connection::open(&self.hosts[self.current]).ok();
            }
            match self.connection.as_mut().map(|connection| connection.call(request)) {
                None | Some(Ok(Reply::NotLeader)) => self.switch_server(),
                Some(Ok(Reply::TimedOut)) if self.timeouts + 1 < MAX_TIMEOUTS => {
                    self.timeouts += 1;
                    return Reply::TimedOut;
                }
                Some(Ok(Reply::TimedOut) | Err(_)) => {
                    self.switch_server();
                    return Reply::TimedOut;
                }
                Some(Ok(reply)) => {
                    self.timeouts = 0;
                    return reply;
                }
            }
        }
        thread::sleep(ELECTION_PAUSE);
        Reply::NotLeader
    }

    fn switch_server(&mut self) {
        self.current = (self.current + 1) % self.hosts.len();
        self.connection = None;
        self.timeouts = 0;
    }
}

fn error(code: u32, text: &str) -> String {
    format!(r#""type":"error","code":{code},"text":"{text}""#)
}

/// Returns the number or the text in the field `name`.
fn field<'a>(line: &'a str, name: &str) -> Option<&'a str> {
    Some(after_name(line, name)?.split([',', '}']).next()?.trim().trim_matches('"'))
}

fn after_name<'a>(line: &'a str, name: &str) -> Option<&'a str> {
    Some(line.split_once(&format!("\"{name}\":"))?.1)
}
