//! The address of another process: an IP address or a host name, with a port.

use std::net::{SocketAddr, ToSocketAddrs as _};
use std::thread::{self, JoinHandle};
use std::time::Duration;

/// The shortest time between two lookups of a name whose addresses do not answer.
const LOOKUP_INTERVAL: Duration = Duration::from_secs(1);

/// An address with the result of its last successful lookup.
///
/// Lookups run in a thread of their own. After a cut of the network they may wait for seconds, while the known addresses
/// already work again.
pub(crate) struct Address {
    text: String,
    known: Vec<SocketAddr>,
    lookup: Option<JoinHandle<Vec<SocketAddr>>>,
}

impl Address {
    pub(crate) fn new(text: String) -> Self {
        Self { known: text.parse().into_iter().collect(), text, lookup: None }
    }

    /// Returns the first result of `connect` for the known addresses. Without one, the name is looked up again.
    pub(crate) fn try_each<T>(&mut self, connect: impl Fn(SocketAddr) -> Option<T>) -> Option<T> {
        if self.known.is_empty() {
            self.start_lookup();
        }
        let lookup = self.lookup.take_if(|lookup| lookup.is_finished() || self.known.is_empty());
        let found = lookup.and_then(|lookup| lookup.join().ok());
        if let Some(found) = found.filter(|found| !found.is_empty()) {
            self.known = found;
        }
        let result = self.known.iter().find_map(|address| connect(*address));
        if result.is_none() && self.text.parse::<SocketAddr>().is_err() {
            self.start_lookup();
        }
        result
    }

    fn start_lookup(&mut self) {
        let text = self.text.clone();
        let is_repeated = !self.known.is_empty();
        self.lookup.get_or_insert_with(|| {
            thread::spawn(move || {
                let found = text.to_socket_addrs().map_or(Vec::new(), Iterator::collect);
                if is_repeated || found.is_empty() {
                    thread::sleep(LOOKUP_INTERVAL);
                }
                found
            })
        });
    }
}
