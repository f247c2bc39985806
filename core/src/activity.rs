//! What a program has seen and done, in its own terms. A machine that runs foreign code tells this to the simulator, so that a
//! failure is explained by reads, writes and log lines instead of packets, sectors and timers. None of it changes a run.

use crate::{NodeId, Span};
use alloc::string::String;
use alloc::vec::Vec;

/// One thing that a program has seen or done. See [`Context::tell`](crate::Context::tell).
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
#[expect(missing_docs, reason = "each variant explains its fields")]
pub enum Activity {
    /// The program has started, or a timer of its runtime has fired. The timer itself says nothing to a reader.
    Wakes,
    /// The following activities are those of the task or thread with this number.
    Switches(u64),
    /// Like [`Self::Switches`], for a thread of a real program.
    RunsThread(u64),
    /// It takes a role, or gives it up.
    ChangesRole { name: &'static str, has_role: bool },
    /// A thread rests for this time. The words continue the name of the program.
    Rests { length: Span, words: String },
    /// It begins to connect.
    Connects(Link),
    /// It accepts a connection.
    Accepts(Link),
    /// A read has returned these bytes, which begin at `position` in their stream. No bytes are the end of the stream.
    Reads { link: Link, position: u64, bytes: Vec<u8> },
    /// A write has taken these bytes, of the `offered` ones. They begin at `position` in their stream.
    Writes { link: Link, position: u64, bytes: Vec<u8>, offered: usize },
    /// It ends its stream, but can still read.
    EndsWriting(Link),
    /// It closes a socket, in which `unread` bytes are left.
    Closes { link: Link, unread: usize },
    /// A connection has failed, or could not be made. The error is a text such as "connection refused".
    Loses { link: Link, error: String },
    /// It has done something with one of its files.
    File { path: String, operation: FileActivity },
    /// It has printed a line.
    Prints(String),
    /// It has made a record of its log.
    Logs(LogLevel, String),
    /// The program has ended by itself, and the run goes on. The words continue its name, as in "exits with status 1".
    Exits(String),
    /// Anything else that belongs into its log. The words continue its name, as in "gets SIGTERM".
    Undergoes(String),
}

/// A connection of TCP, or a pair of ports of UDP, as one end sees it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
#[non_exhaustive]
pub struct Link {
    /// The node of the other end.
    pub peer: NodeId,
    /// The port of this end.
    pub own_port: u16,
    /// The port of the other end.
    pub peer_port: u16,
    /// True for UDP.
    pub is_udp: bool,
}

impl Link {
    /// Returns a connection of TCP.
    #[must_use]
    pub const fn tcp(own_port: u16, peer: NodeId, peer_port: u16) -> Self {
        Self { peer, own_port, peer_port, is_udp: false }
    }

    /// Returns a pair of ports of UDP.
    #[must_use]
    pub const fn udp(own_port: u16, peer: NodeId, peer_port: u16) -> Self {
        Self { peer, own_port, peer_port, is_udp: true }
    }

    /// Returns the same link as the other end sees it. `own` is the node of this end.
    #[must_use]
    pub const fn reversed(self, own: NodeId) -> Self {
        Self { peer: own, own_port: self.peer_port, peer_port: self.own_port, is_udp: self.is_udp }
    }
}

/// An operation on a file.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
#[expect(missing_docs, reason = "each variant explains its fields")]
pub enum FileActivity {
    /// A read has returned these bytes from `offset` on.
    Read { offset: u64, bytes: Vec<u8> },
    /// These bytes were written from `offset` on.
    Write { offset: u64, bytes: Vec<u8> },
    /// The file has got this length.
    Resize(u64),
    /// The file or folder is new.
    Create,
    /// The path is a further name of this file.
    Link(String),
    /// The file had this path before.
    RenameFrom(String),
    /// The path was removed.
    Remove,
    /// A sync of the file or folder begins. An empty path stands for all files.
    Sync,
}

/// The level of a record of a log.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
#[expect(missing_docs, reason = "these are the usual levels")]
pub enum LogLevel {
    Debug,
    Info,
    Warn,
    Error,
}

/// A task or thread that waits at the end of a run. See [`Machine::waiting_tasks`](crate::Machine::waiting_tasks).
#[derive(Clone, Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct WaitingTask {
    /// Its number in [`Activity::Switches`].
    pub number: u64,
    /// Such as "the task spawned at src/main.rs:40". Tasks that do the same job have the same name.
    pub name: String,
    /// The true time since the start of the run at which it has last moved.
    pub since: Span,
    /// It can go on after any of these.
    pub awaited: Vec<Awaited>,
    /// The functions of the user in which it waits, the innermost first, each with its file and line if they are known.
    pub frames: Vec<String>,
}

/// Something for which a task or thread waits.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
#[non_exhaustive]
pub enum Awaited {
    /// A lock, a permit, room in a channel or an answer, in words such as "a lock". Only another task or thread of the
    /// same node can end this wait.
    Task(String),
    /// Room to write, on this connection if it is known.
    Room(Option<Link>),
    /// A notification or the end of another task, in words such as "a condition variable".
    Signal(String),
    /// Bytes, on this connection if it is known.
    Bytes(Option<Link>),
    /// Work that may never come in a sound program either, in words such as "a new connection".
    Work(String),
    /// The end of a sleep or of a timeout.
    Timer,
}
