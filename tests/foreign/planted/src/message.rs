//! The messages of clients and nodes, and their encoding as words with spaces between them.

use std::fmt::{self, Display, Formatter};
use std::str::{FromStr, SplitWhitespace};

/// The words of a line that remain to be parsed.
pub(crate) struct Words<'a>(SplitWhitespace<'a>);

impl<'a> Words<'a> {
    pub(crate) fn of(line: &'a str) -> Self {
        Self(line.split_whitespace())
    }

    pub(crate) fn word(&mut self) -> Option<&'a str> {
        self.0.next()
    }

    pub(crate) fn value<T: FromStr>(&mut self) -> Option<T> {
        self.word()?.parse().ok()
    }
}

#[derive(Clone, Copy)]
pub(crate) enum Command {
    /// The first entry of a leader, which commits the entries of earlier terms.
    Nothing,
    Write {
        key: i64,
        value: i64,
    },
    Cas {
        key: i64,
        from: i64,
        to: i64,
    },
}

impl Command {
    pub(crate) fn parse(words: &mut Words) -> Option<Self> {
        Some(match words.word()? {
            "nothing" => Self::Nothing,
            "write" => Self::Write { key: words.value()?, value: words.value()? },
            "cas" => Self::Cas { key: words.value()?, from: words.value()?, to: words.value()? },
            _ => return None,
        })
    }
}

impl Display for Command {
    fn fmt(&self, f: &mut Formatter) -> fmt::Result {
        match self {
            Self::Nothing => write!(f, "nothing"),
            Self::Write { key, value } => write!(f, "write {key} {value}"),
            Self::Cas { key, from, to } => write!(f, "cas {key} {from} {to}"),
        }
    }
}

/// A candidate's request for a vote.
pub(crate) struct Canvass {
    pub(crate) term: u64,
    pub(crate) candidate: usize,
    pub(crate) last_term: u64,
    pub(crate) last_index: usize,
}

/// A leader's request to store entries. Without entries, it is a heartbeat.
pub(crate) struct Append {
    pub(crate) term: u64,
    pub(crate) previous_term: u64,
    pub(crate) previous_index: usize,
    pub(crate) committed: usize,
    /// The term and the command of each entry.
    pub(crate) entries: Vec<(u64, Command)>,
}

pub(crate) enum Request {
    Read { key: i64 },
    Update(Command),
    Canvass(Canvass),
    Append(Append),
}

impl Request {
    pub(crate) fn parse(words: &mut Words) -> Option<Self> {
        Some(match words.word()? {
            "read" => Self::Read { key: words.value()? },
            "update" => Self::Update(Command::parse(words)?),
            "canvass" => Self::Canvass(Canvass {
                term: words.value()?,
                candidate: words.value()?,
                last_term: words.value()?,
                last_index: words.value()?,
            }),
            "append" => Self::Append(Append {
                term: words.value()?,
                previous_term: words.value()?,
                previous_index: words.value()?,
                committed: words.value()?,
                entries: (0..words.value::<usize>()?)
                    .map(|_| Some((words.value()?, Command::parse(words)?)))
                    .collect::<Option<_>>()?,
            }),
            _ => return None,
        })
    }
}

impl Display for Request {
    fn fmt(&self, f: &mut Formatter) -> fmt::Result {
        match self {
            Self::Read { key } => write!(f, "read {key}"),
            Self::Update(command) => write!(f, "update {command}"),
            Self::Canvass(Canvass { term, candidate, last_term, last_index }) => {
                write!(f, "canvass {term} {candidate} {last_term} {last_index}")
            }
            Self::Append(Append { term, previous_term, previous_index, committed, entries }) => {
                write!(
                    f,
                    "append {term} {previous_term} {previous_index} {committed} {}",
                    entries.len()
                )?;
                entries.iter().try_for_each(|(term, command)| write!(f, " {term} {command}"))
            }
        }
    }
}

#[derive(Clone, Copy)]
pub(crate) enum Reply {
    Done,
    Value(i64),
    MissingKey,
    OtherValue,
    /// The request has had no effect.
    NotLeader,
    /// The request may still take effect.
    TimedOut,
    Vote {
        term: u64,
        granted: bool,
    },
    /// The follower's log matches the leader's log, and is synced, up to the index `durable`.
    Appended {
        term: u64,
        durable: usize,
    },
    Rejected {
        term: u64,
        retry_after: usize,
    },
}

impl Reply {
    pub(crate) fn parse(words: &mut Words) -> Option<Self> {
        Some(match words.word()? {
            "done" => Self::Done,
            "value" => Self::Value(words.value()?),
            "missing-key" => Self::MissingKey,
            "other-value" => Self::OtherValue,
            "not-leader" => Self::NotLeader,
            "timed-out" => Self::TimedOut,
            "vote" => Self::Vote { term: words.value()?, granted: words.value()? },
            "appended" => Self::Appended { term: words.value()?, durable: words.value()? },
            "rejected" => Self::Rejected { term: words.value()?, retry_after: words.value()? },
            _ => return None,
        })
    }

    /// Returns the sender's term, if this is a reply to another node.
    pub(crate) fn term(self) -> Option<u64> {
        match self {
            Self::Vote { term, .. } | Self::Appended { term, .. } | Self::Rejected { term, .. } => {
                Some(term)
            }
            _ => None,
        }
    }
}

impl Display for Reply {
    fn fmt(&self, f: &mut Formatter) -> fmt::Result {
        match self {
            Self::Done => write!(f, "done"),
            Self::Value(value) => write!(f, "value {value}"),
            Self::MissingKey => write!(f, "missing-key"),
            Self::OtherValue => write!(f, "other-value"),
            Self::NotLeader => write!(f, "not-leader"),
            Self::TimedOut => write!(f, "timed-out"),
            Self::Vote { term, granted } => write!(f, "vote {term} {granted}"),
            Self::Appended { term, durable } => write!(f, "appended {term} {durable}"),
            Self::Rejected { term, retry_after } => write!(f, "rejected {term} {retry_after}"),
        }
    }
}
