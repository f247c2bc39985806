//! Lines of JSON on a Unix socket.

use crate::address;
use crate::cluster::{Cluster, Place};
use crate::exit::{self, Failure};
use crate::protocol::{Request, Response};
use crate::settings::Member;
use nix::sys::socket::{MsgFlags, getsockopt, send, sockopt::PeerCredentials};
use rustix::net::{
    RecvAncillaryBuffer, RecvAncillaryMessage, RecvFlags, SendAncillaryBuffer,
    SendAncillaryMessage, SendFlags, recvmsg, sendmsg,
};
use serde::Serialize;
use serde::de::DeserializeOwned;
use std::fs::File;
use std::io::{self, BufRead as _, BufReader, ErrorKind, IoSlice, IoSliceMut, Read as _};
use std::mem::MaybeUninit;
use std::net::Shutdown;
use std::os::fd::{AsFd, AsRawFd as _, BorrowedFd, OwnedFd};
use std::os::unix::net::UnixStream;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

/// The longest line in bytes. The status of 128 nodes with 254 roles each fits.
const MAX_LINE_BYTES: u64 = 16 << 20;
/// The time between two attempts to reach a service.
pub(crate) const RETRY_INTERVAL: Duration = Duration::from_millis(50);
/// The longest wait for an answer of the service.
const ANSWER_TIMEOUT: Duration = Duration::from_secs(5);

/// The sending side of a connection.
#[derive(Clone, Debug)]
pub(crate) struct Sender(Arc<UnixStream>);

/// The receiving side of a connection.
#[derive(Debug)]
pub(crate) struct Receiver {
    stream: BufReader<UnixStream>,
    /// The beginning of a line whose rest has not arrived.
    line: Vec<u8>,
}

pub(crate) fn split(stream: UnixStream) -> io::Result<(Sender, Receiver)> {
    let sender = Sender(Arc::new(stream.try_clone()?));
    Ok((sender, Receiver { stream: BufReader::new(stream), line: Vec::new() }))
}

fn encode_line(message: &impl Serialize) -> io::Result<Vec<u8>> {
    let mut line = serde_json::to_vec(message)?;
    line.push(b'\n');
    Ok(line)
}

impl Sender {
    /// Sends a short message without waiting: a stopped receiver must not keep the sender from killing a program. If the
    /// message does not fit, the connection is closed, so that the receiver notices the gap.
    pub(crate) fn send(&self, message: &impl Serialize) {
        if self.try_send(message).is_err() {
            self.close();
        }
    }

    /// Sends a short message without waiting. Fails with `WouldBlock` if it does not fit; the connection is then unusable.
    pub(crate) fn try_send(&self, message: &impl Serialize) -> io::Result<()> {
        let line = encode_line(message)?;
        let sent =
            send(self.0.as_raw_fd(), &line, MsgFlags::MSG_DONTWAIT | MsgFlags::MSG_NOSIGNAL)?;
        if sent == line.len() { Ok(()) } else { Err(ErrorKind::WouldBlock.into()) }
    }

    /// Returns true if the other side is in this process's container, or in one below it.
    pub(crate) fn can_see_peer(&self) -> bool {
        getsockopt(&*self.0, PeerCredentials).is_ok_and(|peer| peer.pid() != 0)
    }

    /// Sends a message of any length, and waits until the receiver has taken it.
    pub(crate) fn send_and_wait(&self, message: &impl Serialize) -> io::Result<()> {
        self.0.set_write_timeout(Some(ANSWER_TIMEOUT))?;
        io::Write::write_all(&mut &*self.0, &encode_line(message)?)
    }

    pub(crate) fn close(&self) {
        // The other side may already have closed it.
        let _ = self.0.shutdown(Shutdown::Both);
    }
}

impl Receiver {
    /// Returns the next message, or `None` if it is of an unknown kind. After a timeout, the error is `WouldBlock`.
    pub(crate) fn receive<T: DeserializeOwned>(
        &mut self,
        timeout: Option<Duration>,
    ) -> io::Result<Option<T>> {
        // A timeout of zero is not allowed.
        let timeout = timeout.map(|timeout| timeout.max(Duration::from_micros(1)));
        self.stream.get_ref().set_read_timeout(timeout)?;
        let room = MAX_LINE_BYTES - self.line.len() as u64;
        self.stream.by_ref().take(room).read_until(b'\n', &mut self.line)?;
        if !self.line.ends_with(b"\n") {
            return Err(ErrorKind::UnexpectedEof.into());
        }
        Ok(serde_json::from_slice(&std::mem::take(&mut self.line)).ok())
    }

    /// Returns the known messages until the connection ends.
    pub(crate) fn messages<T: DeserializeOwned>(&mut self) -> impl Iterator<Item = T> {
        std::iter::from_fn(|| self.receive(None).ok()).flatten()
    }
}

impl AsFd for Receiver {
    fn as_fd(&self) -> BorrowedFd<'_> {
        self.stream.get_ref().as_fd()
    }
}

/// Passes an open file to the other side, together with one byte.
pub(crate) fn send_descriptor(stream: &UnixStream, file: BorrowedFd<'_>) -> io::Result<()> {
    let files = [file];
    let mut space = [MaybeUninit::uninit(); rustix::cmsg_space!(ScmRights(1))];
    let mut control = SendAncillaryBuffer::new(&mut space);
    control.push(SendAncillaryMessage::ScmRights(&files));
    sendmsg(stream, &[IoSlice::new(b"\n")], &mut control, SendFlags::empty())?;
    Ok(())
}

/// Takes the file of [`send_descriptor`].
pub(crate) fn receive_descriptor(stream: &UnixStream) -> io::Result<OwnedFd> {
    let mut space = [MaybeUninit::uninit(); rustix::cmsg_space!(ScmRights(1))];
    let mut control = RecvAncillaryBuffer::new(&mut space);
    recvmsg(stream, &mut [IoSliceMut::new(&mut [0])], &mut control, RecvFlags::CMSG_CLOEXEC)?;
    let file = match control.drain().next() {
        Some(RecvAncillaryMessage::ScmRights(mut files)) => files.next(),
        _ => None,
    };
    file.ok_or_else(|| io::Error::other("no open file has arrived"))
}

/// Calls `act` with a short name of the socket, because the kernel accepts only 107 bytes.
pub(crate) fn with_short_path<T>(
    path: &Path,
    act: impl FnOnce(&Path) -> io::Result<T>,
) -> io::Result<T> {
    match path.parent().zip(path.file_name()) {
        Some((folder, name)) if path.as_os_str().len() > 100 => {
            let folder = File::open(folder)?;
            act(&PathBuf::from(format!("/proc/self/fd/{}", folder.as_raw_fd())).join(name))
        }
        _ => act(path),
    }
}

pub(crate) fn connect(path: &Path) -> io::Result<(Sender, Receiver)> {
    split(with_short_path(path, |path| UnixStream::connect(path))?)
}

/// Sends one request and returns the answer.
pub(crate) fn ask(path: &Path, request: &Request) -> io::Result<Response> {
    let (sender, mut receiver) = connect(path)?;
    sender.send_and_wait(request)?;
    receiver.receive(Some(ANSWER_TIMEOUT))?.ok_or_else(|| io::Error::other("unknown answer"))
}

/// The socket of a node on this computer.
#[derive(Clone, Debug)]
pub(crate) struct LocalService {
    pub(crate) path: PathBuf,
    pub(crate) node_name: String,
    /// The node's address, if it is no founder. Such a node has no socket until it has an id.
    joined_at: Option<String>,
}

impl LocalService {
    /// Finds the named node, or else the first one that runs.
    pub(crate) fn find(cluster: &Cluster, place: &Place) -> Result<Self, Failure> {
        let local_nodes = cluster.local_nodes()?;
        let runs =
            |node: &&Member| local_nodes.len() == 1 || connect(&cluster.socket(&node.name)).is_ok();
        let node = match &place.node {
            Some(name) => Some(cluster.find(name)?).filter(|node| local_nodes.contains(node)),
            None => local_nodes.iter().find(runs).or(local_nodes.first()).cloned(),
        };
        let Member { name, .. } = node.ok_or_else(|| {
            let node =
                place.node.as_ref().map_or("a node".to_owned(), |name| format!("node {name}"));
            let folder = cluster.folder.display();
            Failure::usage(format!(
                "{folder} has no data folder of {node}; run this on the node's computer"
            ))
        })?;
        let joined_at = cluster.joined(&name)?.map(|node| node.address);
        Ok(Self { path: cluster.socket(&name), node_name: name, joined_at })
    }

    /// Explains an error of the connection.
    pub(crate) fn failure(&self, error: &io::Error) -> Failure {
        let name = &self.node_name;
        let path = self.path.display();
        let message = match error.kind() {
            ErrorKind::NotFound if self.joined_at.as_deref().is_some_and(address::accepts) => {
                format!(
                    "node {name} is a spare, and waits for `regent members`; until then, only members can answer this"
                )
            }
            ErrorKind::NotFound | ErrorKind::ConnectionRefused => {
                format!(
                    "the service of node {name} does not run; start it with `regent serve --node {name}`"
                )
            }
            ErrorKind::PermissionDenied => {
                format!(
                    "{path}: permission denied; only the owner and the group of this socket may use it"
                )
            }
            ErrorKind::WouldBlock => format!("the service of node {name} does not answer"),
            _ => format!("{path}: {error}"),
        };
        Failure::new(exit::UNAVAILABLE, message)
    }

    /// Sends one request. A refusal is a failure.
    pub(crate) fn ask(&self, request: &Request) -> Result<Response, Failure> {
        match ask(&self.path, request).map_err(|error| self.failure(&error))? {
            Response::Refused { reason } => Err(Failure::failed(reason)),
            response => Ok(response),
        }
    }
}
