//! The types and methods that differ in openraft 0.9.

use crate::{Counter, Increment};
use openraft::error::{Fatal, NetworkError, RPCError, RaftError, StreamingError};
use openraft09::{self as openraft, RaftNetwork as Network};
use std::io;

openraft::declare_raft_types!(Types: D = Increment, R = u64, NodeId = u8, Node = (), SnapshotData = Counter);
type Of = u8;
type Raft = openraft::Raft<Types>;
type Vote = openraft::Vote<u8>;
type LogId = openraft::LogId<u8>;
type Entry = openraft::Entry<Types>;
type Members = openraft::StoredMembership<u8, ()>;
type Meta = openraft::SnapshotMeta<u8, ()>;
type Image = openraft::Snapshot<Types>;
type Flushed = openraft::storage::LogFlushed<Types>;
type Appended = openraft::raft::AppendEntriesResponse<u8>;
type Io<T> = Result<T, openraft::StorageError<u8>>;
type Net<T> = Result<T, RPCError<u8, (), RaftError<u8>>>;
type NetError = NetworkError;
type SnapshotError = StreamingError<Types, Fatal<u8>>;
const COMPLETE: fn(Flushed, io::Result<()>) = Flushed::log_io_completed;

async fn confirm_read(raft: &Raft) -> bool {
    raft.ensure_linearizable().await.is_ok()
}

fn copy(response: &Appended) -> Appended {
    match *response {
        Appended::Success => Appended::Success,
        Appended::PartialSuccess(last) => Appended::PartialSuccess(last),
        Appended::Conflict => Appended::Conflict,
        Appended::HigherVote(vote) => Appended::HigherVote(vote),
    }
}

macro_rules! versioned {
    (RaftLogStorage) => {
        async fn read_vote(&mut self) -> Io<Option<Vote>> {
            Ok(self.saved().await.vote)
        }
        async fn truncate(&mut self, first: LogId) -> Io<()> {
            self.truncate_from(first.index).await
        }
    };
    (RaftStateMachine) => {
        async fn apply<I: IntoIterator<Item = Entry>>(&mut self, entries: I) -> Io<Vec<u64>> {
            Ok(entries.into_iter().map(|entry| self.apply_entry(entry)).collect())
        }
        async fn begin_receiving_snapshot(&mut self) -> Io<Box<Counter>> {
            Ok(Box::default())
        }
    };
    ($other:ident) => {};
}

#[expect(clippy::result_large_err, reason = "the traits of this version prescribe the error")]
#[path = "adapter.rs"]
mod adapter;
#[path = "server.rs"]
pub(crate) mod server;
