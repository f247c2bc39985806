//! A tokio runtime as a machine. A step hands over one input, and runs the tasks until all of them wait.

use crate::node::NodeAssertions;
use crate::packet::{Content, Packet};
use crate::run::Purpose;
use crate::world::{self, DiskContent, DiskRequest, Failure, Origin, Output, Step, World};
use crate::{c_library, cleanup, log_records, panics, property_clocks, run, spans, tasks, threads};
use interregnum_assertions::Connection;
use interregnum_core::mixed::Erased;
use interregnum_core::store::{RequestId, StoreMessage};
use interregnum_core::*;
use interregnum_net::{Computers, Hosts, Id, Message, earlier};
use interregnum_sim::cluster::rng::{RandomSource, SeededRng};
use interregnum_sim::run::panics::{panic_message, refuse_run, take_panic_place};
use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::fmt::{self, Debug};
use std::marker::PhantomData;
use std::num::NonZeroU32;
use std::panic::{AssertUnwindSafe, catch_unwind, resume_unwind};
use std::pin::Pin;
use std::sync::Arc;
use std::task::Poll;
use std::time::Duration;
use tokio::runtime::{Builder, LocalOptions, LocalRuntime};
use tokio::sync::oneshot;

/// The times by which the runtime wakes after its timeout. Linux allows itself 50 µs by default.
const MIN_LATENESS: Span = Span::micros(1);
const MAX_LATENESS: Span = Span::micros(50);

/// The traits of the state that a program shows. Each life begins with its default.
pub trait Shown: Debug + Default + Send + 'static {}
impl<S: Debug + Default + Send + 'static> Shown for S {}

pub(crate) type Main = Arc<dyn Fn() -> Pin<Box<dyn Future<Output = ()>>> + Send + Sync>;

/// The configuration of a [`Tokio`] node.
pub struct Program {
    pub(crate) main: Main,
    pub(crate) kinds: Vec<(&'static str, NodeSet)>,
}

impl Debug for Program {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("Program")
    }
}

/// A node that runs a tokio program. It shows the state `S`, and answers the calls `C` with `R`. It dereferences to that state.
pub struct Tokio<S: Shown = (), C: MachineData = (), R: MachineData = ()> {
    process: Process,
    storage: Storage<Self>,
    opening: Option<oneshot::Sender<DiskContent>>,
    /// Each waits until this position of the storage is durable.
    syncs: VecDeque<(u64, oneshot::Sender<()>)>,
    /// The time of the machine's timer. It is moved only to an earlier time, because most timeouts are put off again and again.
    armed: Option<LocalTime>,
    types: PhantomData<(S, C, R)>,
}

/// The part that does not depend on types, so that it is compiled once.
struct Process {
    runtime: Option<LocalRuntime>,
    /// `None` while it is in the thread.
    world: Option<Box<World>>,
    /// The next timer of the runtime, or the end of a blocking job.
    wakes_at: Option<LocalTime>,
}

impl Process {
    fn start(program: &Program, world: World) -> Self {
        let mut process = Self { runtime: None, world: Some(Box::new(world)), wakes_at: None };
        let mut builder = Builder::new_current_thread();
        builder.enable_all().thread_keep_alive(Duration::ZERO);
        #[cfg(tokio_unstable)]
        {
            builder.on_after_task_poll(|task| {
                world::try_with(|world| panics::end_poll(world, task.id()));
            });
            builder.on_task_terminate(|task| {
                world::try_with(|world| panics::end_task(world, task.id()));
                threads::delay_job_without_span();
            });
            builder.on_thread_start(threads::delay_job_without_span);
            let seed = process.world().rng.word().to_le_bytes();
            builder.rng_seed(tokio::runtime::RngSeed::from_bytes(&seed));
        }
        process.inside(|runtime| {
            let runtime = runtime
                .insert(builder.build_local(LocalOptions::default()).expect("a runtime starts"));
            world::with(|world| world.has_runtime = true);
            let main = Arc::clone(&program.main);
            runtime.spawn_local(async move { main().await });
        });
        if !process.world().has_read_clock() {
            process.world().refuse("reads the real clock. Link the test dynamically with glibc, and with no other simulator");
        }
        process
    }

    fn world(&mut self) -> &mut World {
        self.world.as_mut().expect("the world is back after each step")
    }

    fn inside(&mut self, work: impl FnOnce(&mut Option<LocalRuntime>)) {
        let node = self.world().net.hosts.own;
        self.world().run.begin_step(node);
        let _assertions = Connection::to(&NodeAssertions);
        world::replace(self.world.take());
        c_library::direct_calls::divert(true);
        let result = catch_unwind(AssertUnwindSafe(|| work(&mut self.runtime)));
        c_library::direct_calls::divert(false);
        self.world = world::replace(None);
        self.world().run.end_step();
        panics::fail_if_any(self.world());
        if let Err(panic) = result {
            self.world().fail(panics::failure_with(panic_message(&*panic).to_owned()));
        }
    }

    /// Calls `wake` in the node, and runs the tasks until all of them wait.
    fn run(&mut self, wake: impl FnOnce()) {
        let until_idle = std::future::poll_fn(|task| {
            world::with(|world| match world.step.idle_for {
                None if world.failure.is_none() => {
                    world.step.root = Some(task.waker().clone());
                    Poll::Pending
                }
                _ => Poll::Ready(()),
            })
        });
        self.inside(|runtime| {
            wake();
            runtime.as_ref().map(|runtime| runtime.block_on(until_idle)).unwrap_or_default();
        });
        let world = self.world();
        let mut timers_at = None;
        if let Some(time) = world.step.idle_for.take().filter(|time| *time != Span::MAX) {
            let lateness = world.rng.between(MIN_LATENESS, MAX_LATENESS);
            timers_at = Some(world.net.now().after(time + lateness));
        }
        self.wakes_at = earlier(timers_at, world.threads.next_due());
    }

    fn enqueue(&mut self, name: Option<&'static str>, origin: Origin, value: Erased) {
        let (values, permits) = self.world().queue(name);
        values.push_back((origin, value));
        let permits = Arc::clone(permits);
        self.run(|| permits.add_permits(1));
    }

    fn receive(&mut self, from: NodeId, content: Content) {
        match content {
            Content::Request(name, id, value) => {
                self.enqueue(Some(name), Origin::Node(from, id), value)
            }
            Content::Response(id, value) => match self.world().requests.remove(&id) {
                Some(waiting) => self.run(|| drop(waiting.send(value))),
                None => self.world().push(Output::Note("no task waits for it any more".to_owned())),
            },
            Content::Store(message) => {
                let StoreMessage::Answer(RequestId(life, count), answer) = *message else { return };
                if let Some(waiting) = self.world().requests.remove(&Id(life, count)) {
                    self.run(|| drop(waiting.send(Erased::new(answer))));
                }
            }
            Content::Linux(Message::Ip(packet)) => self.world().net.receive_packet(from, &packet),
            Content::Linux(_) => {}
        }
    }

    /// Most timers and many packets concern only TCP.
    fn run_if_needed(&mut self) {
        let now = self.world().net.now();
        if self.world().net.has_news() || self.wakes_at.is_some_and(|at| at <= now) {
            self.run(|| ());
        }
    }

    fn end_failed_run(&mut self) {
        let node = self.world().net.hosts.own;
        match &self.world().failure {
            None => {}
            Some(Failure::Unsupported(what)) => refuse_run(format!("{node} {what}")),
            Some(Failure::Panic(message)) => {
                // The message has the place of the first panic, and this is that of the last.
                drop(take_panic_place());
                resume_unwind(Box::new(message.clone()))
            }
        }
    }
}

impl Drop for Process {
    fn drop(&mut self) {
        if let Some(world) = &self.world {
            Computers::keep_network(&world.net);
        }
        match self.world.take() {
            Some(world) => cleanup::keep_until_end_of_run(self.runtime.take(), world),
            None => std::mem::forget(self.runtime.take()),
        }
    }
}

/// Real nodes that start together never read the same time, and programs seed their timeouts with that reading. So each node
/// has a microsecond of its own.
fn wall_lead(node: NodeId, seed: u64) -> Duration {
    Duration::from_micros(node.0.into()) + Duration::from_nanos((seed >> 32) % 1000)
}

#[machine]
impl<S: Shown, C: MachineData, R: MachineData> Machine for Tokio<S, C, R> {
    type Config = Program;
    type Message = Packet;
    type Record = Stored<Option<Erased>, Erased>;
    type Call = C;
    type Reply = R;

    fn boot(program: &Program, disk: &DiskImage<Self::Record>, cx: &mut Context<'_, Self>) -> Self {
        let preview = cx.preview();
        if preview.tells_activities {
            log_records::install_logger();
            cx.tell(Activity::Wakes);
        }
        if preview.follows_tasks {
            spans::begin_to_follow_tasks();
        }
        let hosts = Hosts::new(cx.me().node, preview.nodes, program.kinds.clone());
        let seed = u64::from(cx.pick(NonZeroU32::MAX)) << 32 | u64::from(cx.pick(NonZeroU32::MAX));
        let mut world = World {
            net: Computers::take_network(hosts, cx.life(), cx.now()),
            preview,
            rng: SeededRng::new(seed, RandomSource::Workload),
            splits_writes: seed.is_multiple_of(8),
            has_slow_jobs: (seed >> 3).is_multiple_of(8),
            recent_failed_look_ups: 0,
            run: run::current().expect("tokio nodes run in the thread that `Linux` starts"),
            started_at: cx.now(),
            wall_lead: Duration::ZERO,
            epoll: c_library::epoll::new_descriptor(),
            has_runtime: false,
            has_disk: false,
            is_over: false,
            shown: Some(Box::<S>::default()),
            queues: BTreeMap::new(),
            requests: BTreeMap::new(),
            threads: threads::Threads::default(),
            queued_job_spans: 0,
            mutex_like_conditions: BTreeSet::new(),
            tasks: tasks::Tasks::default(),
            outputs: Vec::new(),
            panics: Vec::new(),
            failure: None,
            is_refused: false,
            step: Step::default(),
        };
        // A `static` keeps values from a rehearsal. Other runs must refuse its socket, and its time must not be in their future.
        if world.run.purpose == Purpose::Rehearsal {
            world.net.use_unusual_descriptors();
        } else {
            world.wall_lead = wall_lead(cx.me().node, seed);
        }
        world.net.foresee_faults(&preview);
        let storage = Storage::open(disk, cx);
        let process = Process::start(program, world);
        let mut node = Self {
            process,
            storage,
            opening: None,
            syncs: VecDeque::new(),
            armed: None,
            types: PhantomData,
        };
        node.process.run(|| ());
        node.end_step(cx);
        node
    }

    fn step(&mut self, _: &Program, input: Input<Self>, cx: &mut Context<'_, Self>) {
        let was_woken =
            self.process.runtime.as_ref().is_some_and(|it| it.metrics().global_queue_depth() > 0);
        let world = self.process.world();
        if was_woken {
            world.refuse("has a task that was woken from outside. Nodes must share nothing, not even in a `static`");
        }
        world.net.set_time(cx.now());
        world.preview = cx.preview();
        world.net.foresee_faults(&world.preview);
        world.step = Step::default();
        match input {
            Input::Message { from, message: Packet(Content::Linux(Message::Ip(packet))) }
                if world.net.resets_connection(from.node, &packet, cx) => {}
            Input::Message { from, message } => self.process.receive(from.node, message.0),
            Input::Call { id, call } => {
                self.process.enqueue(None, Origin::Client(id), Erased::new(call))
            }
            Input::Timer(()) => {
                if world.preview.tells_activities {
                    cx.tell(Activity::Wakes);
                }
                self.armed = None;
                world.net.on_timer();
            }
            _ => drop(self.storage.step(input, cx)),
        }
        self.process.run_if_needed();
        self.end_step(cx);
    }

    fn waiting_tasks(&self) -> Vec<WaitingTask> {
        self.process.world.as_ref().map(|world| world.tasks.waiting()).unwrap_or_default()
    }
}

impl<S: Shown, C: MachineData, R: MachineData> Tokio<S, C, R> {
    fn end_step(&mut self, cx: &mut Context<'_, Self>) {
        loop {
            self.process.world().net.report_faults(cx);
            self.process.world().collect_packets();
            let mut outputs = std::mem::take(&mut self.process.world().outputs);
            for output in outputs.drain(..) {
                self.pass_on(output, cx);
            }
            self.process.world().outputs = outputs;
            self.process.end_failed_run();
            if self.storage.is_ready()
                && let Some(opening) = self.opening.take()
            {
                let content = (self.storage.value().clone(), self.storage.entries().to_vec());
                self.process.run(|| drop(opening.send(content)));
            } else if let Some((_, sync)) =
                self.syncs.pop_front_if(|(at, _)| self.storage.is_durable(*at))
            {
                self.process.run(|| _ = sync.send(()));
            } else {
                break;
            }
        }
        property_clocks::note_step(self.process.world());
        let net = &self.process.world().net;
        let now = net.now();
        let next = earlier(net.next_timer(), self.process.wakes_at);
        if let Some(next) = next.filter(|next| self.armed.is_none_or(|armed| *next < armed)) {
            self.armed = Some(next);
            cx.arm((), Window::exactly(next.since(now).max(Span::micros(1))));
        }
    }

    fn pass_on(&mut self, output: Output, cx: &mut Context<'_, Self>) {
        match output {
            Output::Send(to, content) => cx.send(ProcessId::main(to), Packet(content)),
            Output::Reply(id, reply) => {
                cx.reply(id, reply.get::<R>().expect("`Node` has the same types").clone())
            }
            Output::Assert(Assertion::Always, name, is_true) => cx.always(is_true, name),
            Output::Assert(_, name, is_true) => cx.sometimes(is_true, name),
            Output::Bug(name) => _ = cx.has_bug(name),
            Output::RarePath(name, is_taken) => cx.count_rare_path(name, is_taken),
            Output::WallClock => _ = cx.wall(),
            Output::Note(text) => cx.note(format_args!("{text}")),
            Output::Activity(activity) => cx.tell(activity),
            Output::Disk(DiskRequest::Open(opening)) => self.opening = Some(opening),
            Output::Disk(DiskRequest::Set(value)) => self.storage.set(Some(value), cx),
            Output::Disk(DiskRequest::Append(entry)) => self.storage.append(entry, cx),
            Output::Disk(DiskRequest::Truncate(length)) => self.storage.truncate(length, cx),
            Output::Disk(DiskRequest::DropPrefix(count, value)) => {
                self.storage.drop_prefix(count, Some(value), cx)
            }
            Output::Disk(DiskRequest::Sync(done)) => {
                self.syncs.push_back((self.storage.sync(cx), done))
            }
        }
    }
}

impl<S: Shown, C: MachineData, R: MachineData> std::ops::Deref for Tokio<S, C, R> {
    type Target = S;

    fn deref(&self) -> &S {
        let shown =
            self.process.world.as_ref().and_then(|world| world.shown.as_ref()?.downcast_ref());
        shown.expect("the state is there between steps")
    }
}

impl<S: Shown, C: MachineData, R: MachineData> Debug for Tokio<S, C, R> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        S::fmt(self, f)
    }
}
