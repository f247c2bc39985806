//! Runs a machine on a transport and a disk of one's own: here, UDP and one file. It needs only `serde`, and
//! `interregnum-core` with its feature `serde`.

use interregnum_core::encoded::{EncodableMachine, decode, encode};
use interregnum_core::prelude::*;
use interregnum_core::{Effect, Host};
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, VecDeque};
use std::fs::{self, File};
use std::hash::{BuildHasher, RandomState};
use std::io::{self, ErrorKind, Write};
use std::net::{SocketAddr, UdpSocket};
use std::num::NonZeroU32;
use std::path::PathBuf;
use std::time::{Duration, Instant, UNIX_EPOCH};

/// The longest wait for a datagram, and so the most by which a timer is late.
const POLL_TIME: Duration = Duration::from_millis(5);

#[derive(Serialize, Deserialize)]
enum Datagram<Message, Call, Reply> {
    Message(ProcessId, Message),
    /// The client chooses an id that no other call has.
    Call(CallId, Call),
    Reply(CallId, Reply),
}

type DatagramOf<M> = Datagram<<M as Machine>::Message, <M as Machine>::Call, <M as Machine>::Reply>;

/// The services of one step. The effects are carried out after it, in their order.
struct Services<M: Machine> {
    start: Instant,
    life: Life,
    effects: Vec<Effect<M>>,
}

impl<M: Machine> Host<M> for Services<M> {
    fn now(&mut self) -> LocalTime {
        LocalTime(self.start.elapsed().as_nanos().try_into().unwrap_or(u64::MAX))
    }

    fn wall(&mut self) -> WallTime {
        WallTime(UNIX_EPOCH.elapsed().unwrap_or_default().as_nanos().try_into().unwrap_or(i64::MAX))
    }

    fn pick(&mut self, bound: NonZeroU32) -> u32 {
        u32::try_from(RandomState::new().hash_one(()) % u64::from(bound.get())).unwrap_or(0)
    }

    fn life(&mut self) -> Life {
        self.life
    }

    fn emit(&mut self, effect: Effect<M>) {
        self.effects.push(effect);
    }
}

/// The records of a node and the number of its starts. A sync replaces the whole file, so this suits only small states.
struct Disk<R> {
    folder: PathBuf,
    start_count: u32,
    records: BTreeMap<DiskPlace, R>,
}

impl<R: Clone + Serialize + for<'de> Deserialize<'de>> Disk<R> {
    fn open(folder: PathBuf) -> io::Result<Self> {
        let (start_count, records): (u32, _) = match fs::read(folder.join("state")) {
            Ok(bytes) => decode(&bytes).ok_or(ErrorKind::InvalidData)?,
            Err(error) if error.kind() == ErrorKind::NotFound => (0, BTreeMap::new()),
            Err(error) => return Err(error),
        };
        let disk = Self { folder, start_count: start_count + 1, records };
        disk.sync()?;
        Ok(disk)
    }

    fn content(&self, place: DiskPlace) -> SlotContent<R> {
        match self.records.get(&place) {
            Some(record) => SlotContent::Intact { home: place, record: record.clone() },
            None => SlotContent::Empty,
        }
    }

    fn sync(&self) -> io::Result<()> {
        let mut file = File::create(self.folder.join("next"))?;
        file.write_all(&encode(&(self.start_count, &self.records)).map_err(io::Error::other)?)?;
        file.sync_all()?;
        fs::rename(self.folder.join("next"), self.folder.join("state"))?;
        File::open(&self.folder)?.sync_all()
    }
}

struct Node<M: EncodableMachine> {
    me: ProcessId,
    config: M::Config,
    machine: M,
    services: Services<M>,
    disk: Disk<M::Record>,
    socket: UdpSocket,
    /// The address of each node, by its number.
    addresses: Vec<SocketAddr>,
    clients: BTreeMap<CallId, SocketAddr>,
    timers: Vec<(M::Timer, LocalTime)>,
    inputs: VecDeque<Input<M>>,
}

impl<M: EncodableMachine> Node<M> {
    fn start(
        node: NodeId,
        config: M::Config,
        folder: PathBuf,
        socket: UdpSocket,
        addresses: Vec<SocketAddr>,
    ) -> io::Result<Self> {
        socket.set_read_timeout(Some(POLL_TIME))?;
        let disk = Disk::open(folder)?;
        let mut image = DiskImage::default();
        for place in disk.records.keys() {
            image.set(*place, disk.content(*place));
        }
        let me = ProcessId::main(node);
        let life = Life(disk.start_count);
        let mut services = Services { start: Instant::now(), life, effects: Vec::new() };
        let machine = M::boot(&config, &image, &mut Context::new(me, &mut services));
        let (clients, timers, inputs) = Default::default();
        Ok(Self { me, config, machine, services, disk, socket, addresses, clients, timers, inputs })
    }

    /// Carries out the effects of the last step, and makes the next one. After an error, the node must start anew.
    fn work(&mut self) -> io::Result<()> {
        for effect in std::mem::take(&mut self.services.effects) {
            self.carry_out(effect)?;
        }
        if let Some(input) = self.next_input() {
            self.machine.step(&self.config, input, &mut Context::new(self.me, &mut self.services));
        }
        Ok(())
    }

    fn next_input(&mut self) -> Option<Input<M>> {
        if let Some(input) = self.inputs.pop_front() {
            return Some(input);
        }
        let now = self.services.now();
        if let Some(index) = self.timers.iter().position(|(_, due)| *due <= now) {
            return Some(Input::Timer(self.timers.remove(index).0));
        }
        let mut bytes = vec![0; 1 << 16];
        let (length, sender) = self.socket.recv_from(&mut bytes).ok()?;
        match decode::<DatagramOf<M>>(&bytes[..length])? {
            Datagram::Message(from, message) => Some(Input::Message { from, message }),
            // The simulator never delivers a call twice, so a host must not either.
            Datagram::Call(id, call) => {
                self.clients.insert(id, sender).is_none().then_some(Input::Call { id, call })
            }
            Datagram::Reply(..) => None,
        }
    }

    fn carry_out(&mut self, effect: Effect<M>) -> io::Result<()> {
        match effect {
            Effect::Send { to, message } => {
                self.send(
                    self.addresses.get(to.node.index()),
                    &Datagram::Message(self.me, message),
                );
            }
            Effect::Reply { call, reply } => {
                self.send(self.clients.get(&call), &Datagram::Reply(call, reply));
            }
            Effect::Arm { timer, window } => {
                // Nodes rely on different times within a window, for example to win an election.
                let share = self.services.pick(NonZeroU32::MAX).into();
                let time = window.min + (window.max - window.min).mul_div_floor(share, 1 << 32);
                self.timers.retain(|(armed, _)| *armed != timer);
                self.timers.push((timer, self.services.now().after(time)));
            }
            Effect::Cancel(timer) => self.timers.retain(|(armed, _)| *armed != timer),
            Effect::Write { at, records } => {
                let places = (0..).map(|offset| at.offset(offset));
                self.disk.records.extend(places.zip(records.into_vec()));
            }
            Effect::Erase { volume, slots } => {
                self.disk.records.retain(|at, _| at.volume != volume || !slots.contains(&at.slot));
            }
            Effect::Read { at, ticket } => {
                let outcome = DiskOutcome::Read(Box::new(self.disk.content(at)));
                self.inputs.push_back(Input::Disk { ticket, outcome });
            }
            Effect::Sync { ticket, .. } => {
                self.disk.sync()?;
                self.inputs.push_back(Input::Disk { ticket, outcome: DiskOutcome::Synced });
            }
            Effect::Halt(reason) => return Err(io::Error::other(reason)),
            // These are only for checks.
            Effect::Fact(_) | Effect::Probe(_) => {}
            Effect::Notify { .. } | Effect::Spawn(_) | Effect::Kill(_) | Effect::Watchdog(_) => {
                return Err(io::Error::other(
                    "this host has one process for each node, and no watchdog",
                ));
            }
        }
        Ok(())
    }

    /// An error is a lost message, which the machine has been tested to survive.
    fn send(&self, to: Option<&SocketAddr>, datagram: &DatagramOf<M>) {
        if let (Some(address), Ok(bytes)) = (to, encode(datagram)) {
            _ = self.socket.send_to(&bytes, address);
        }
    }
}

#[test]
fn a_value_outlasts_the_restart_of_all_nodes() {
    use crate::register::{Replica, Request};
    let bind = || UdpSocket::bind("127.0.0.1:0").unwrap();
    let folders = [(); 3].map(|()| tempfile::tempdir().unwrap());
    let ask_new_cluster = |first_id: u64, request| {
        let sockets = [(); 3].map(|()| bind());
        let addresses = Vec::from_iter(sockets.iter().map(|it| it.local_addr().unwrap()));
        let mut nodes = Vec::new();
        for ((node, socket), folder) in NodeId::first(3).zip(sockets).zip(&folders) {
            let (all, folder) = (NodeSet::first(3), folder.path().to_owned());
            nodes.push(
                Node::<Replica>::start(node, all, folder, socket, addresses.clone()).unwrap(),
            );
        }
        let client = bind();
        client.set_nonblocking(true).unwrap();
        // A node drops calls until its storage is ready, so the client repeats its request.
        for id in first_id..first_id + 100 {
            let call = encode(&DatagramOf::<Replica>::Call(CallId(id), request)).unwrap();
            client.send_to(&call, addresses[0]).unwrap();
            for turn in 0..60 {
                nodes[turn % 3].work().unwrap();
            }
            let mut bytes = [0; 64];
            if let Ok(length) = client.recv(&mut bytes)
                && let Some(DatagramOf::<Replica>::Reply(_, value)) = decode(&bytes[..length])
            {
                return value;
            }
        }
        panic!("no reply");
    };
    assert_eq!(ask_new_cluster(0, Request::Write(7)), 7);
    assert_eq!(ask_new_cluster(100, Request::Read), 7);
}
