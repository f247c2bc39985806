//! Tests with a real node on a loopback address: clients, restarts, unauthorised connections and copied folders.

use interregnum_core::encoded::{Encodable, EncodedMachineConfig, decode, encode};
use interregnum_core::{
    CallId, Context, DiskImage, DiskOutcome, DiskPlace, Input, Life, Machine, NodeId, NodePart,
    ProcessId, machine,
};
use interregnum_host::{
    Client, ClusterSettings, ConnectionCounters, DataFolder, Identity, Keys, Node,
};
use proptest::strategy::{Strategy as _, ValueTree as _};
use proptest::test_runner::{Config, RngAlgorithm, TestRng, TestRunner};
use std::collections::BTreeMap;
use std::io::{Read as _, Write as _};
use std::net::{SocketAddr, TcpListener, TcpStream};
use std::path::Path;
use std::sync::Arc;
use std::sync::mpsc::{Receiver, channel};
use std::thread;
use std::time::{Duration, Instant};

/// Adds up the numbers that clients send, and stores the sum on its disk.
#[derive(Debug)]
struct Sum(u64);

const PLACE: DiskPlace = DiskPlace::local(0, 0);
/// The call that ends the process.
const HALT: u64 = u64::MAX;

#[machine]
impl Machine for Sum {
    type Record = u64;
    type Ticket = (CallId, u64);
    type Call = u64;
    type Reply = u64;

    fn boot((): &(), image: &DiskImage<u64>, _: &mut Context<'_, Self>) -> Self {
        Self(image.record(PLACE).copied().unwrap_or(0))
    }

    fn step(&mut self, (): &(), input: Input<Self>, cx: &mut Context<'_, Self>) {
        match input {
            Input::Call { call: HALT, .. } => cx.halt("a client has asked for that"),
            Input::Call { id, call } => {
                self.0 += call;
                cx.write(PLACE, self.0);
                cx.sync(PLACE.volume, (id, self.0));
            }
            Input::Disk { ticket: (id, sum), outcome: DiskOutcome::Synced } => cx.reply(id, sum),
            _ => {}
        }
    }
}

const IDENTITY: Identity = Identity { cluster: 7, process: ProcessId::main(NodeId(0)) };

/// Returns a free loopback address. Its port is below the range that the operating system uses for outgoing
/// connections.
fn free_address() -> SocketAddr {
    static NEXT: std::sync::atomic::AtomicU16 = std::sync::atomic::AtomicU16::new(0);
    let first = 10_000 + u16::try_from(std::process::id() % 10_000).unwrap();
    loop {
        let port = first + NEXT.fetch_add(1, std::sync::atomic::Ordering::Relaxed);
        let address = SocketAddr::from(([127, 0, 0, 1], port));
        if TcpListener::bind(address).is_ok() {
            return address;
        }
    }
}

/// Runs the node in a thread.
fn start_node(folder: &Path, address: SocketAddr, keys: &Keys) -> Arc<ConnectionCounters> {
    let processes = ClusterSettings::one_each([address]);
    let cluster = ClusterSettings { processes, keys: keys.clone(), recording_limit: 1 << 20 };
    let node =
        Node::new(EncodedMachineConfig::of::<Sum>(()), DataFolder::open(folder).unwrap(), cluster)
            .unwrap();
    let counters = node.connection_counters();
    thread::spawn(move || node.run().unwrap());
    counters
}

struct Caller {
    client: Client,
    answers: Receiver<(CallId, Vec<u8>)>,
    call_count: u64,
}

impl Caller {
    fn new(address: SocketAddr, cluster: u64, keys: &Keys) -> Self {
        let (answer_sender, answers) = channel();
        let on_answer = move |id, reply: &[u8]| drop(answer_sender.send((id, reply.to_vec())));
        Self {
            client: Client::new(address, cluster, keys.clone(), on_answer),
            answers,
            call_count: 0,
        }
    }

    fn send(&mut self, call: u64) -> CallId {
        self.call_count += 1;
        let id = CallId(1 << 32 | self.call_count);
        assert!(self.client.call(id, &encode(&call).unwrap()));
        id
    }

    /// Waits for an answer to the call `first` or to a later call. Late answers to earlier calls are dropped.
    fn answer_since<T: Encodable>(&self, first: CallId, limit: Duration) -> Option<T> {
        loop {
            let (id, reply) = self.answers.recv_timeout(limit).ok()?;
            if id.0 >= first.0 {
                return Some(decode(&reply).unwrap());
            }
        }
    }

    /// Repeats a call until the node answers, and returns the answer.
    fn call<T: Encodable>(&mut self, call: u64) -> T {
        let first = self.send(call);
        let mut wait = Duration::from_millis(200);
        loop {
            if let Some(answer) = self.answer_since(first, wait) {
                return answer;
            }
            self.send(call);
            wait *= 2;
        }
    }

    /// Lets a [`Sum`] add a number exactly once, however slow the node is. Returns the new sum.
    fn add(&mut self, number: u64) -> u64 {
        // Calls are lost until the node listens, and adding 0 can be repeated.
        self.call::<u64>(0);
        let id = self.send(number);
        self.answer_since(id, Duration::from_secs(60)).expect("an answer")
    }
}

#[test]
fn connections_without_the_key_have_no_effect() {
    let folder = tempfile::tempdir().unwrap();
    let keys = Keys::create(&folder.path().join("key")).unwrap();
    let data = folder.path().join("data");
    let address = free_address();
    DataFolder::create(&data, IDENTITY, &[]).unwrap();
    let counters = start_node(&data, address, &keys);
    let mut caller = Caller::new(address, IDENTITY.cluster, &keys);
    let before = caller.add(5);

    let rng = TestRng::from_seed(RngAlgorithm::ChaCha, &[7; 32]);
    let mut runner = TestRunner::new_with_rng(Config::default(), rng);
    let bytes = proptest::collection::vec(proptest::num::u8::ANY, 0..5_000);
    for _ in 0..200 {
        let bytes = bytes.new_tree(&mut runner).unwrap().current();
        let mut connection = TcpStream::connect(address).unwrap();
        // The node may close the connection before it has received everything.
        let _ = connection.write_all(&bytes);
        let _ = connection.shutdown(std::net::Shutdown::Write);
        let _ = connection.read_to_end(&mut Vec::new());
    }
    // Connections that send nothing are limited in number. Further ones close the oldest.
    let silent: Vec<_> = (0..200).map(|_| TcpStream::connect(address).unwrap()).collect();
    let deadline = Instant::now() + Duration::from_secs(30);
    while counters.refused_connections() < 200 + 100 && Instant::now() < deadline {
        thread::sleep(Duration::from_millis(10));
    }
    assert!(counters.refused_connections() >= 300, "{}", counters.refused_connections());
    drop(silent);
    assert_eq!(caller.call::<u64>(0), before);

    // A client with another key or of another cluster is refused, too.
    let other_key = Keys::create(&folder.path().join("other")).unwrap();
    for (cluster, keys) in [(IDENTITY.cluster, &other_key), (8, &keys)] {
        let refused = counters.refused_connections();
        let caller = Caller::new(address, cluster, keys);
        while counters.refused_connections() == refused {
            assert!(caller.client.call(CallId(2 << 32), &[9]));
            thread::sleep(Duration::from_millis(10));
        }
        assert!(caller.answers.try_recv().is_err());
    }
    assert_eq!(caller.call::<u64>(0), before);
}

/// Adds up the numbers that another process of the node receives from clients. The end of that process adds 1,000.
#[derive(Debug, Default)]
struct SumOfNotices(u64);

#[machine]
impl Machine for SumOfNotices {
    type Record = u64;
    type Call = u64;
    type Reply = u64;
    type Notice = u64;

    fn step(&mut self, (): &(), input: Input<Self>, cx: &mut Context<'_, Self>) {
        match input {
            Input::Call { id, call } => {
                if cx.me().part != NodePart::MAIN {
                    cx.notify(NodePart::MAIN, call);
                }
                cx.reply(id, self.0);
            }
            Input::Notice { notice, .. } => self.0 += notice,
            Input::Exited { .. } => self.0 += 1_000,
            _ => {}
        }
    }
}

#[test]
fn processes_of_a_node_notify_each_other_until_they_end() {
    let folder = tempfile::tempdir().unwrap();
    let keys = Keys::not_secret();
    let parts = [NodePart::MAIN, NodePart(1)].map(|part| ProcessId { node: NodeId(0), part });
    let processes: BTreeMap<_, _> = parts.map(|process| (process, free_address())).into();
    let start = |process: ProcessId| {
        let data = folder.path().join(process.part.to_string());
        DataFolder::create(&data, Identity { cluster: 7, process }, &[]).unwrap();
        let cluster = ClusterSettings {
            processes: processes.clone(),
            keys: keys.clone(),
            recording_limit: 0,
        };
        let config = EncodedMachineConfig::of::<SumOfNotices>(());
        let node = Node::new(config, DataFolder::open(&data).unwrap(), cluster).unwrap();
        let control = node.control();
        thread::spawn(move || node.run().unwrap());
        control
    };
    let controls = parts.map(start);
    let [mut main, mut other] =
        parts.map(|process| Caller::new(processes[&process], IDENTITY.cluster, &keys));
    while main.call::<u64>(0) == 0 {
        other.call::<u64>(1);
    }
    controls[0].report_exit(NodePart(1), Life(1));
    while main.call::<u64>(0) < 1_000 {
        thread::sleep(Duration::from_millis(1));
    }
    // Notices of an ended process are ignored.
    let sum: u64 = main.call(0);
    other.call::<u64>(1);
    thread::sleep(Duration::from_millis(50));
    assert_eq!(main.call::<u64>(0), sum);
}

#[test]
fn a_folder_belongs_to_one_node_and_cannot_be_copied() {
    let folder = tempfile::tempdir().unwrap();
    let [data, copy] = ["data", "copy"].map(|name| folder.path().join(name));
    let open_error = |path: &Path| DataFolder::open(path).unwrap_err().to_string();
    assert!(open_error(&data).contains("this folder contains no node"), "{}", open_error(&data));
    let records = [(PLACE, encode(&40_u64).unwrap())];
    DataFolder::create(&data, IDENTITY, &records).unwrap();
    let error = DataFolder::create(&data, IDENTITY, &records).unwrap_err().to_string();
    assert!(error.contains("this folder already contains a node"), "{error}");
    let first = DataFolder::open(&data).unwrap();
    assert_eq!((first.identity(), first.life().0), (IDENTITY, 1));
    assert!(open_error(&data).contains("this node is already running"), "{}", open_error(&data));
    drop(first);
    assert_eq!(DataFolder::open(&data).unwrap().life().0, 2);
    std::fs::create_dir(&copy).unwrap();
    std::fs::copy(data.join("disk.redb"), copy.join("disk.redb")).unwrap();
    assert!(open_error(&copy).contains("this folder is a copy"), "{}", open_error(&copy));
    let keys = Keys::not_secret();
    let address = free_address();
    start_node(&data, address, &keys);
    assert_eq!(Caller::new(address, IDENTITY.cluster, &keys).add(2), 42);
}

#[cfg(unix)]
#[test]
fn a_key_that_others_can_read_is_refused() {
    use std::os::unix::fs::PermissionsExt as _;
    let folder = tempfile::tempdir().unwrap();
    let path = folder.path().join("key");
    Keys::create(&path).unwrap();
    std::fs::set_permissions(&path, std::fs::Permissions::from_mode(0o640)).unwrap();
    let error = Keys::read(&path).unwrap_err().to_string();
    assert!(error.contains("others can read this key (mode 640)"), "{error}");
}

#[test]
fn keys_can_be_changed() {
    let folder = tempfile::tempdir().unwrap();
    let [old, new] = ["old", "new"].map(|name| folder.path().join(name));
    let keys = Keys::create(&old).unwrap();
    assert_eq!(Keys::read(&old).unwrap(), keys);
    assert!(Keys::create(&old).is_err(), "an existing key is not replaced");
    Keys::create(&new).unwrap();
    // During a change of keys, the node accepts both.
    let text = [&new, &old].map(|path| std::fs::read_to_string(path).unwrap()).concat();
    std::fs::write(&old, text).unwrap();
    let both = Keys::read(&old).unwrap();
    let data = folder.path().join("data");
    let address = free_address();
    DataFolder::create(&data, IDENTITY, &[]).unwrap();
    start_node(&data, address, &both);
    assert_eq!(Caller::new(address, IDENTITY.cluster, &keys).add(1), 1);
    assert_eq!(Caller::new(address, IDENTITY.cluster, &Keys::read(&new).unwrap()).add(1), 2);
}

#[test]
fn synced_records_outlast_a_full_journal_and_a_damaged_one_is_refused() {
    let folder = tempfile::tempdir().unwrap();
    let data = folder.path().join("data");
    let keys = Keys::not_secret();
    DataFolder::create(&data, IDENTITY, &[]).unwrap();
    // The journal has room for 256 syncs.
    let mut last = 0;
    for call_count in [300, 2] {
        let address = free_address();
        start_node(&data, address, &keys);
        let mut caller = Caller::new(address, IDENTITY.cluster, &keys);
        for _ in 0..call_count {
            // A call that was repeated counts twice.
            let sum: u64 = caller.call(1);
            assert!(sum > std::mem::replace(&mut last, sum));
        }
        assert!(caller.client.call(CallId(2 << 32), &encode(&HALT).unwrap()));
        while std::fs::File::open(data.join("lock")).unwrap().try_lock().is_err() {
            thread::sleep(Duration::from_millis(1));
        }
    }
    let journal = data.join("journal");
    std::fs::write(&journal, "").unwrap();
    assert!(
        DataFolder::open(&data).unwrap_err().to_string().contains("journal: this file is damaged")
    );
    std::fs::remove_file(&journal).unwrap();
    assert!(DataFolder::open(&data).unwrap_err().to_string().contains("journal: No such file"));
}

/// Sends a message to the node that a call names, and answers the call with the senders of all messages so far.
#[derive(Debug, Default)]
struct Greeter(Vec<NodeId>);

#[machine]
impl Machine for Greeter {
    type Call = u8;
    type Reply = Vec<NodeId>;

    fn step(&mut self, (): &(), input: Input<Self>, cx: &mut Context<'_, Self>) {
        match input {
            Input::Call { id, call } => {
                cx.send(ProcessId::main(NodeId(call)), ());
                cx.reply(id, self.0.clone());
            }
            Input::Message { from, .. } => self.0.push(from.node),
            _ => {}
        }
    }
}

#[test]
fn a_new_node_answers_strangers_but_ignores_messages_for_its_predecessor() {
    let folder = tempfile::tempdir().unwrap();
    let keys = Keys::create(&folder.path().join("key")).unwrap();
    let addresses = [free_address(), free_address(), free_address()];
    // Node 0 takes the third address for that of node 7. Node 2, which has it, knows no other node.
    let mut callers = [(0, 7), (1, 2), (2, 2)].map(|(id, known)| {
        let process = ProcessId::main(NodeId(id));
        let address = addresses[usize::from(id)];
        let data = folder.path().join(id.to_string());
        DataFolder::create(&data, Identity { process, ..IDENTITY }, &[]).unwrap();
        let processes = [(process, address), (ProcessId::main(NodeId(known)), addresses[2])].into();
        let cluster = ClusterSettings { processes, keys: keys.clone(), recording_limit: 0 };
        let node = Node::new(
            EncodedMachineConfig::of::<Greeter>(()),
            DataFolder::open(&data).unwrap(),
            cluster,
        );
        let node = node.unwrap().with_reply_address(address.to_string());
        thread::spawn(move || node.run().unwrap());
        Caller::new(address, IDENTITY.cluster, &keys)
    });
    let deadline = Instant::now() + Duration::from_secs(60);
    let mut senders_at = |node: usize, to| callers[node].call::<Vec<NodeId>>(to);
    while senders_at(1, 2).len() < 20 {
        assert!(Instant::now() < deadline, "node 2 does not answer node 1");
        senders_at(0, 7);
        assert!(!senders_at(2, 1).contains(&NodeId(0)));
    }
}
