//! Random calls on sockets have the same results on real loopback and in the simulator.
//!
//! A seed decides the calls of a case. The real kernel usually handles a packet on loopback within the call that sends it, but a
//! busy one may do so later. So a case that differs is repeated with longer and longer pauses before it counts.

use super::*;
use crate::sockets::really;
use interregnum_sim::cluster::rng::{RandomSource, SeededRng};
use socket2::{Domain, SockAddr, Socket, Type};
use std::collections::BTreeSet;
use std::mem::MaybeUninit;
use std::net::{IpAddr, Ipv4Addr, Shutdown, SocketAddr};
use std::ops::Range;
use std::os::fd::{AsRawFd, RawFd};
use std::pin::pin;
use std::sync::atomic::{AtomicU16, Ordering};
use std::sync::{Arc, Mutex};
use std::task::{Context, Poll, Waker};
use tokio::io::Interest;
use tokio::io::unix::AsyncFd;
use tokio::task::yield_now;

const CALLS_PER_CASE: usize = 80;
const CASES_PER_RUN: usize = 25;
const MAX_SOCKETS: usize = 5;
/// The pauses after each call on real sockets, in milliseconds. The last ones outlast a delayed acknowledgement.
const REAL_PAUSES: [u64; 4] = [0, 5, 60, 250];
const SIMULATED_PAUSE: u64 = 1;

/// The two addresses and two ports that a case uses. It sends to no others.
struct Place {
    ips: [Ipv4Addr; 2],
    ports: [u16; 2],
    /// These hold the ports on a third address, so that no other program can have them on all addresses.
    _guards: Vec<Socket>,
}

impl Place {
    fn simulated(case: u64) -> Self {
        let [low, high, ..] = case.to_le_bytes();
        let ips = [2, 3].map(|last| Ipv4Addr::new(127, high, low, last));
        Self { ips, ports: [7, 8], _guards: Vec::new() }
    }

    /// Returns new addresses, on which no earlier case has left a connection.
    fn real() -> Self {
        static COUNT: AtomicU16 = AtomicU16::new(0);
        let [low, high] = COUNT.fetch_add(1, Ordering::Relaxed).to_le_bytes();
        let ip = |last| Ipv4Addr::new(127, high | 128, low, last);
        let mut guards = Vec::new();
        let ports = [(); 2].map(|()| {
            loop {
                let tcp = Socket::new(Domain::IPV4, Type::STREAM, None).unwrap();
                let udp = Socket::new(Domain::IPV4, Type::DGRAM, None).unwrap();
                tcp.bind(&SocketAddr::from((ip(4), 0)).into()).unwrap();
                let address = tcp.local_addr().unwrap();
                if udp.bind(&address).is_ok() {
                    guards.extend([tcp, udp]);
                    break address.as_socket().unwrap().port();
                }
            }
        });
        Self { ips: [ip(2), ip(3)], ports, _guards: guards }
    }

    /// Returns a name that is the same for the same address of each place.
    fn name(&self, address: &SockAddr) -> String {
        let Some(address) = address.as_socket() else { return "nowhere".to_owned() };
        let ip = address.ip().to_canonical();
        let host = match self.ips.iter().position(|known| *known == ip) {
            Some(index) => ["a", "b"][index].to_owned(),
            None => ip.to_string(),
        };
        let port = match self.ports.iter().position(|known| *known == address.port()) {
            Some(index) => ["x", "y"][index],
            None if address.port() == 0 => "0",
            None => "free",
        };
        format!("{}{host}:{port}", if address.is_ipv6() { "v6 " } else { "" })
    }
}

#[derive(Clone, Copy, Debug, PartialEq)]
enum Call {
    Bind,
    Listen,
    Connect,
    Accept,
    Write,
    SendTo,
    Read,
    Peek,
    ShutDown,
    Close,
    Linger,
    Options,
    TakeError,
    Addresses,
}

/// The state of a socket, as far as its own calls tell. It decides which calls are likely.
#[derive(Clone, Copy, PartialEq)]
enum Stage {
    New,
    Bound,
    Listening,
    Connected,
    /// A write on a stream has failed for good.
    Broken,
}

struct Entry {
    number: usize,
    socket: Socket,
    is_tcp: bool,
    is_v6: bool,
    stage: Stage,
    has_bound: bool,
    has_connected: bool,
    has_shut_down: bool,
}

impl Entry {
    fn likely_calls(&self, has_listener: bool) -> &'static [Call] {
        use Call::*;
        match (self.stage, self.is_tcp) {
            (Stage::New, true) if has_listener => &[Bind, Connect, Connect],
            (Stage::New, true) => &[Bind],
            (Stage::New, false) => &[Bind, Bind, Bind, Connect],
            (Stage::Bound, true) if has_listener => &[Listen, Connect, Connect],
            (Stage::Bound, true) => &[Listen, Listen, Listen, Close],
            (Stage::Listening, _) => &[Accept],
            (Stage::Connected, true) => &[Write, Write, Write, Read, Read, Peek, ShutDown, Close],
            (Stage::Broken, _) => &[Write, Read, Close, Close],
            (_, false) => &[SendTo, SendTo, Write, Read, Read, Peek, Connect],
        }
    }

    /// Returns false for calls that would bind to all addresses of the real computer. With TCP, also leaves out `shutdown`
    /// on an unused socket, `connect` after `shutdown`, and `listen` or `bind` after `connect`. Their results depend on leftovers in
    /// the kernel, and on its version.
    fn may_make(&self, call: Call) -> bool {
        if !self.is_tcp {
            return self.stage != Stage::New || !matches!(call, Call::Write | Call::SendTo);
        }
        match call {
            Call::Listen => self.has_bound && !self.has_connected,
            Call::ShutDown => !matches!(self.stage, Stage::New | Stage::Bound),
            Call::Bind => !matches!(self.stage, Stage::Connected | Stage::Broken),
            Call::Connect => !self.has_shut_down,
            _ => true,
        }
    }

    fn note_write(&mut self, result: &io::Result<()>) {
        use ErrorKind::*;
        let kind = result.as_ref().err().map(io::Error::kind);
        let is_fatal = matches!(kind, Some(BrokenPipe | ConnectionReset | ConnectionRefused));
        if is_fatal && self.is_tcp && self.stage == Stage::Connected {
            self.stage = Stage::Broken;
        }
    }

    fn address(&self) -> SocketAddr {
        let address = self.socket.local_addr().unwrap().as_socket().unwrap();
        SocketAddr::new(address.ip().to_canonical(), address.port())
    }

    fn in_family(&self, address: SocketAddr) -> SockAddr {
        match address.ip() {
            IpAddr::V4(ip) if self.is_v6 => SocketAddr::from((ip.to_ipv6_mapped(), address.port())),
            _ => address,
        }
        .into()
    }
}

struct Case {
    rng: SeededRng,
    place: Place,
    has_v6: bool,
    /// The share of TCP among the sockets, in quarters.
    tcp_quarters: usize,
    entries: Vec<Entry>,
    socket_count: usize,
    /// The ends of connections from a chosen port, after true for TCP. The fate of a second one with the same ends depends on
    /// sequence numbers or hash tables of the kernel.
    routes: BTreeSet<(bool, SocketAddr, SocketAddr)>,
}

fn show<T: std::fmt::Debug>(result: io::Result<T>) -> String {
    match result {
        Ok(value) => format!("{value:?}"),
        Err(error) => error.to_string(),
    }
}

impl Case {
    fn below(&mut self, bound: usize) -> usize {
        self.rng.index(bound).unwrap()
    }

    fn pick<T: Copy>(&mut self, all: &[T]) -> T {
        *self.rng.choose(all).unwrap()
    }

    fn any_address(&mut self) -> SocketAddr {
        let ip = self.place.ips[self.rng.index(2).unwrap()];
        let port = self.place.ports[self.rng.index(2).unwrap()];
        SocketAddr::from((ip, port))
    }

    /// Returns the address of a listener or of a socket of UDP, most of the time.
    fn target(&mut self, is_tcp: bool) -> SocketAddr {
        let mut likely = vec![self.any_address()];
        for entry in self.entries.iter().filter(|entry| entry.is_tcp == is_tcp) {
            let address = entry.address();
            let is_open = !is_tcp || entry.stage == Stage::Listening;
            if is_open && entry.has_bound && self.place.ports.contains(&address.port()) {
                likely.extend([address; 8]);
            }
        }
        self.pick(&likely)
    }

    fn add(&mut self, socket: Socket, is_tcp: bool, is_v6: bool, stage: Stage) {
        socket.set_nonblocking(true).unwrap();
        self.socket_count += 1;
        let number = self.socket_count;
        self.entries.push(Entry {
            number,
            socket,
            is_tcp,
            is_v6,
            stage,
            has_bound: false,
            has_connected: false,
            has_shut_down: false,
        });
    }

    fn open(&mut self) -> String {
        let is_tcp = self.below(4) < self.tcp_quarters;
        let is_v6 = self.below(5) == 0 && self.has_v6;
        let reuses = self.below(3) > 0;
        let domain = if is_v6 { Domain::IPV6 } else { Domain::IPV4 };
        let socket = Socket::new(domain, if is_tcp { Type::STREAM } else { Type::DGRAM }, None);
        let socket = socket.unwrap();
        socket.set_reuse_address(reuses).unwrap();
        if is_v6 {
            socket.set_only_v6(false).unwrap();
        }
        self.add(socket, is_tcp, is_v6, Stage::New);
        format!("{} opens: TCP {is_tcp}, IPv6 {is_v6}, SO_REUSEADDR {reuses}", self.socket_count)
    }

    fn draw_call(&mut self, index: usize) -> Call {
        use Call::*;
        let all = [
            Bind, Listen, Connect, Accept, Write, SendTo, Read, Peek, ShutDown, Close, Linger,
            Options, TakeError, Addresses,
        ];
        let has_listener = self.entries.iter().any(|entry| entry.stage == Stage::Listening);
        loop {
            let likely = self.entries[index].likely_calls(has_listener);
            let call = if self.below(4) == 0 { self.pick(&all) } else { self.pick(likely) };
            if self.entries[index].may_make(call) {
                return call;
            }
        }
    }

    /// Makes a call, and returns its arguments and its result.
    fn make(&mut self, call: Call, index: usize) -> String {
        let mut entry = self.entries.remove(index);
        let socket = &entry.socket;
        let result = match call {
            Call::Close => return String::new(),
            Call::Bind => self.bind(&mut entry),
            Call::Connect => self.connect(&mut entry),
            Call::Listen => {
                let result = socket.listen(CALLS_PER_CASE.try_into().unwrap());
                if result.is_ok() {
                    entry.stage = Stage::Listening;
                }
                show(result)
            }
            Call::Accept => show(socket.accept().map(|(accepted, peer)| {
                self.add(accepted, true, entry.is_v6, Stage::Connected);
                format!("{} from {}", self.socket_count, self.place.name(&peer))
            })),
            Call::Write | Call::SendTo => self.write(&mut entry, call == Call::SendTo),
            Call::Read | Call::Peek => self.read(socket, call == Call::Peek),
            Call::ShutDown => {
                let how =
                    self.pick(&[Shutdown::Read, Shutdown::Write, Shutdown::Write, Shutdown::Both]);
                entry.has_shut_down = true;
                if entry.stage == Stage::Listening && how != Shutdown::Write {
                    entry.stage = Stage::Bound;
                }
                format!("{how:?}: {}", show(socket.shutdown(how)))
            }
            Call::Linger => {
                let time = self.pick(&[None, Some(Duration::ZERO), Some(Duration::ZERO)]);
                format!("{time:?}: {}", show(socket.set_linger(time)))
            }
            Call::Options => {
                let is_on = self.below(2) == 0;
                let before = (show(socket.tcp_nodelay()), socket.keepalive(), socket.linger());
                let results =
                    [socket.set_tcp_nodelay(is_on), socket.set_keepalive(is_on)].map(show);
                format!("{before:?} {:?}, set to {is_on}: {results:?}", socket.is_listener())
            }
            Call::TakeError => show(socket.take_error()),
            Call::Addresses => {
                let both = [socket.local_addr(), socket.peer_addr()];
                both.map(|result| show(result.map(|it| self.place.name(&it)))).join(" to ")
            }
        };
        self.entries.insert(index, entry);
        result
    }

    fn bind(&mut self, entry: &mut Entry) -> String {
        let mut address = self.any_address();
        if self.below(10) == 0 {
            address.set_port(0);
        }
        let result = entry.socket.bind(&entry.in_family(address));
        if result.is_ok() {
            entry.stage = Stage::Bound;
            entry.has_bound = true;
        }
        format!("{}: {}", self.place.name(&address.into()), show(result))
    }

    fn connect(&mut self, entry: &mut Entry) -> String {
        let to = self.target(entry.is_tcp);
        let from = entry.address();
        if self.place.ports.contains(&from.port()) {
            let mut is_new = self.routes.insert((entry.is_tcp, from, to));
            if entry.is_tcp {
                is_new &= self.routes.insert((true, to, from));
            }
            if !is_new {
                return "left out".to_owned();
            }
        }
        let result = entry.socket.connect(&entry.in_family(to));
        entry.has_connected = true;
        match result.as_ref().map_err(io::Error::raw_os_error) {
            Ok(()) | Err(Some(libc::EINPROGRESS)) => entry.stage = Stage::Connected,
            Err(Some(libc::EISCONN | libc::EALREADY)) => {}
            Err(_) => entry.stage = if entry.has_bound { Stage::Bound } else { Stage::New },
        }
        format!("{}: {}", self.place.name(&to.into()), show(result))
    }

    fn write(&mut self, entry: &mut Entry, has_address: bool) -> String {
        let length = self.pick(&[0, 1, 3, 3, 8, if entry.is_tcp { 8 } else { 70_000 }]);
        let bytes = vec![self.pick(b"abcdefgh"); length];
        let to = self.target(entry.is_tcp);
        let mut count = 0;
        // The simulator may take only a part.
        let result = loop {
            let result = if has_address {
                entry.socket.send_to(&bytes[count..], &entry.in_family(to))
            } else {
                entry.socket.send(&bytes[count..])
            };
            match result {
                Ok(more) if count + more < length => count += more,
                result => break result.map(drop),
            }
        };
        entry.note_write(&result);
        let to = if has_address { self.place.name(&to.into()) } else { "its peer".to_owned() };
        format!("{length} bytes to {to}: {}", show(result))
    }

    fn read(&mut self, socket: &Socket, peeks: bool) -> String {
        use nix::sys::socket::{MsgFlags, recv};
        let mut room = vec![0; self.pick(&[0, 2, 2, 50, 50, 50])];
        let flags = if peeks { MsgFlags::MSG_PEEK } else { MsgFlags::empty() };
        let mut sender = String::new();
        if self.below(3) == 0 {
            let peeked = socket.peek_from(&mut [MaybeUninit::uninit()]);
            sender = format!("from {}, ", show(peeked.map(|(_, it)| self.place.name(&it))));
        }
        let result = recv(socket.as_raw_fd(), &mut room, flags);
        let text = result.map(|count| String::from_utf8_lossy(&room[..count]));
        format!("{sender}{} bytes: {text:?}", room.len())
    }

    /// Makes one call, and returns its line. One line in three also has the events for which a task could have waited meanwhile.
    async fn step(&mut self, pause: u64) -> String {
        let has_unused = self.entries.iter().any(|entry| entry.stage == Stage::New);
        let has_room = self.entries.len() < MAX_SOCKETS;
        if self.entries.is_empty() || (has_room && !has_unused && self.below(4) == 0) {
            return self.open();
        }
        let index = self.below(self.entries.len());
        let call = self.draw_call(index);
        let number = self.entries[index].number;
        let mut watched = Vec::new();
        if self.below(3) == 0 {
            for entry in &self.entries {
                if call != Call::Close || entry.number != number {
                    watched.push((entry.number, watch(&entry.socket)));
                }
            }
            yield_now().await;
        }
        let mut line = format!("{number} {call:?} {}", self.make(call, index));
        if pause > 0 {
            sleep(pause).await;
        }
        yield_now().await;
        for (number, watcher) in watched {
            line += &format!("; {number} is [{}]", events_of(&watcher));
        }
        line
    }
}

#[expect(deprecated, reason = "the new function is unsafe, and each socket outlives its watcher")]
fn watch(socket: &Socket) -> AsyncFd<RawFd> {
    AsyncFd::new(socket.as_raw_fd()).unwrap()
}

fn events_of(watcher: &AsyncFd<RawFd>) -> String {
    let waiting = pin!(watcher.ready(Interest::READABLE | Interest::WRITABLE | Interest::ERROR));
    let Poll::Ready(guard) = waiting.poll(&mut Context::from_waker(Waker::noop())) else {
        return String::new();
    };
    let ready = guard.unwrap().ready();
    let mut events = vec![
        ("in", ready.is_readable()),
        ("out", ready.is_writable()),
        ("end of in", ready.is_read_closed()),
        ("end of out", ready.is_write_closed()),
        ("error", ready.is_error()),
    ];
    events.retain(|(_, is_set)| *is_set);
    Vec::from_iter(events.iter().map(|(name, _)| *name)).join(", ")
}

/// Returns a line for each call of a case.
async fn run_case(seed: u64, place: Place, has_v6: bool, pause: u64) -> Vec<String> {
    let mut rng = SeededRng::new(seed, RandomSource::Workload);
    let mut case = Case {
        tcp_quarters: *rng.choose(&[0, 2, 4, 4, 4]).unwrap(),
        rng,
        place,
        has_v6,
        entries: Vec::new(),
        socket_count: 0,
        routes: BTreeSet::new(),
    };
    let mut lines = Vec::new();
    for _ in 0..CALLS_PER_CASE {
        lines.push(case.step(pause).await);
    }
    // A reset leaves nothing in TIME_WAIT on the real computer.
    for entry in case.entries {
        entry.socket.set_linger(Some(Duration::ZERO)).unwrap();
    }
    lines
}

/// Returns the lines of these cases, which run one after the other in one node.
fn simulate(seeds: &[u64], has_v6: bool) -> Vec<Vec<String>> {
    let result = Arc::new(Mutex::new(Vec::new()));
    let shared = Arc::new((seeds.to_vec(), Arc::clone(&result)));
    let main = move |node| {
        let shared = Arc::clone(&shared);
        async move {
            let (seeds, result) = &*shared;
            let mut cases = Vec::new();
            for seed in seeds {
                cases.push(run_case(*seed, Place::simulated(*seed), has_v6, SIMULATED_PAUSE).await);
            }
            *result.lock().unwrap() = cases;
            see(node, true);
        }
    };
    seeing(1, main, &["true"]).assert_holds(seeds[0]..seeds[0] + 1);
    std::mem::take(&mut result.lock().unwrap())
}

fn compare_case(seed: u64, simulated: &[String], has_v6: bool) {
    let mut real = Vec::new();
    for pause in REAL_PAUSES {
        real = really(run_case(seed, Place::real(), has_v6, pause));
        if real == simulated {
            return;
        }
        println!("case {seed} differs with pauses of {pause} ms");
    }
    let same_count = real.iter().zip(simulated).take_while(|(one, other)| one == other).count();
    panic!(
        "case {seed} differs:\n{}\nLinux:     {}\nsimulator: {}",
        real[..same_count].join("\n"),
        real[same_count],
        simulated[same_count]
    );
}

fn compare_cases(seeds: Range<u64>) {
    let has_v6 = Socket::new(Domain::IPV6, Type::DGRAM, None).is_ok();
    let mut lines = Vec::new();
    for seeds in Vec::from_iter(seeds).chunks(CASES_PER_RUN) {
        let cases = simulate(seeds, has_v6);
        assert_eq!(cases.len(), seeds.len());
        for (seed, simulated) in seeds.iter().zip(cases) {
            compare_case(*seed, &simulated, has_v6);
            lines.extend(simulated);
        }
    }
    for wanted in
        ["Accept \"", "Ok(\"aa", "already in use", "reset by peer", "refused", "Broken pipe"]
    {
        assert!(lines.iter().any(|line| line.contains(wanted)), "no call has shown `{wanted}`");
    }
}

#[test]
fn random_calls_have_the_results_of_linux() {
    compare_cases(0..100);
}

#[test]
#[ignore = "takes a minute (.ci/nightly slow-tests)"]
fn many_more_random_calls_have_the_results_of_linux() {
    compare_cases(100..1500);
}
