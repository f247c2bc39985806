//! The readiness of sockets, and its edges.

use crate::socket::{Datagrams, Role};
use crate::{Error, Network};
use libc::{EPOLLERR, EPOLLHUP, EPOLLIN, EPOLLOUT, EPOLLRDHUP, c_int};

impl Network {
    /// Returns the flags that `poll` and `epoll_wait` would report for a socket, such as `EPOLLIN`.
    ///
    /// # Errors
    ///
    /// Fails if the socket is not open.
    pub fn readiness(&self, descriptor: c_int) -> Result<c_int, Error> {
        Ok(match &self.socket(descriptor)?.role {
            Role::UnusedTcp => EPOLLOUT | EPOLLHUP,
            Role::Listener(listener) if listener.queue.is_empty() => 0,
            Role::Listener(_) => EPOLLIN,
            Role::Stream(id) => self.connections[id].connection.readiness(),
            Role::Udp(udp) => readiness_of_datagrams(udp),
        })
    }

    /// Returns true if a socket has had an edge that [`Self::next_event`] has not taken yet.
    #[must_use]
    pub fn has_news(&self) -> bool {
        !self.changed.is_empty()
    }

    /// Lets [`Self::next_event`] report a socket with this token, or with `None` no longer. The start counts as an edge. The
    /// descriptor itself is a good token for an owner that keeps its own lists of waiters.
    ///
    /// # Errors
    ///
    /// Fails if the socket is not open. Like `epoll_ctl`, fails with `EEXIST` if a new watch finds an old one, and with `ENOENT`
    /// if a change or a removal finds none.
    pub fn watch(
        &mut self,
        descriptor: c_int,
        token: Option<u64>,
        is_new: bool,
    ) -> Result<(), Error> {
        let socket = self.socket_mut(descriptor)?;
        match (is_new, socket.token) {
            (true, Some(_)) => return Err(libc::EEXIST.into()),
            (false, None) => return Err(libc::ENOENT.into()),
            _ => socket.token = token,
        }
        if token.is_some() {
            self.changed.push_back(descriptor);
        }
        Ok(())
    }

    /// Returns the readiness and the token of the next watched socket that has had an edge, in the sense of `EPOLLET`.
    pub fn next_event(&mut self) -> Option<(c_int, u64)> {
        while let Some(descriptor) = self.changed.pop_front() {
            let token = self.sockets.get(&descriptor).and_then(|socket| socket.token);
            if let Some(token) = token
                && let Ok(flags) = self.readiness(descriptor)
                && flags != 0
            {
                return Some((flags, token));
            }
        }
        None
    }
}

fn readiness_of_datagrams(udp: &Datagrams) -> c_int {
    let mut flags = EPOLLOUT;
    if !udp.queue.is_empty() {
        flags |= EPOLLIN;
    }
    if udp.is_read_shut {
        flags |= EPOLLIN | EPOLLRDHUP;
    }
    if udp.is_read_shut && udp.is_write_shut {
        flags |= EPOLLHUP;
    }
    if udp.error.is_some() {
        flags |= EPOLLERR;
    }
    flags
}
