//! The subscriber of `tracing` in a run. It passes the events of programs to `logs`, and follows tokio's own spans.

use crate::world::{self, Output, World};
use crate::{logs, panics, threads};
use interregnum_core::Activity;
use std::cell::Cell;
use std::fmt::Debug;
use std::sync::LazyLock;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use tracing::field::Field;
use tracing::span::{Attributes, Id, Record};
use tracing::subscriber::Interest;
use tracing::{Dispatch, Event, Level, Metadata, Subscriber};

/// The targets of the spans in which tokio runs tasks and blocking jobs.
const TASK: &str = "tokio::task";
const JOB: &str = "tokio::task::blocking";
/// The name of the span of a lock or a timer, and the targets of the events about locks and wakers.
const RESOURCE: &str = "runtime.resource";
const RESOURCE_UPDATE: &str = "runtime::resource::state_update";
const WAKER: &str = "tokio::task::waker";

/// True once any run has followed its tasks. Until then, the events of locks and wakers cost nothing.
static FOLLOWS_TASKS: AtomicBool = AtomicBool::new(false);

thread_local! {
    /// The span of the latest job of this thread. Tokio enters it a second time to drop the job.
    static LATEST_JOB: Cell<u64> = const { Cell::new(0) };
}

pub(crate) fn dispatch() -> &'static Dispatch {
    // With only one subscriber in the process, `tracing` disables an event for good if a thread without one reaches it first.
    static BOTH: LazyLock<[Dispatch; 2]> = LazyLock::new(|| [Spans, Spans].map(Dispatch::new));
    logs::check_level();
    &BOTH[0]
}

/// Makes our subscriber that of the present thread, until the thread ends.
pub(crate) fn subscribe_thread() {
    // The thread-local of `tracing` drops its own reference.
    std::mem::forget(tracing::dispatcher::set_default(dispatch()));
}

/// Returns false if the program has a subscriber of its own, or a feature of `tracing` has removed tokio's spans.
#[cfg(tokio_unstable)]
pub(crate) fn are_visible() -> bool {
    Level::TRACE <= tracing::level_filters::STATIC_MAX_LEVEL
        && tracing::dispatcher::get_default(Dispatch::is::<Spans>)
}

/// Enables the spans and events that [`Tasks`](crate::tasks::Tasks) needs. It must be called outside of a node.
pub(crate) fn begin_to_follow_tasks() {
    FOLLOWS_TASKS.store(true, Ordering::SeqCst);
    tracing::callsite::rebuild_interest_cache();
}

/// The lowest bits of the id of a span.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Kind {
    Task = 1,
    Job = 2,
    Lock = 3,
    Other = 4,
}

impl Kind {
    const BITS: u32 = 3;

    const fn shared_id(self) -> Id {
        Id::from_non_zero_u64(std::num::NonZeroU64::new(self as u64).expect("no kind is 0"))
    }

    fn new_id(self) -> Id {
        static COUNT: AtomicU64 = AtomicU64::new(1);
        Id::from_u64(COUNT.fetch_add(1, Ordering::Relaxed) << Self::BITS | self as u64)
    }

    fn of(id: &Id) -> Self {
        let bits = id.into_u64() % (1 << Self::BITS);
        [Self::Task, Self::Job, Self::Lock]
            .into_iter()
            .find(|kind| *kind as u64 == bits)
            .unwrap_or(Self::Other)
    }
}

fn is_about_waits(metadata: &Metadata<'_>) -> bool {
    metadata.name() == RESOURCE || matches!(metadata.target(), RESOURCE_UPDATE | WAKER)
}

/// Returns `None` unless the present node follows its tasks.
fn if_followed<T>(work: impl FnOnce(&mut World) -> T) -> Option<T> {
    if !FOLLOWS_TASKS.load(Ordering::Relaxed) {
        return None;
    }
    world::try_with(|world| (world.preview.follows_tasks && !world.is_over).then(|| work(world)))?
}

/// Returns the text of a field of a span, without quotes.
fn field_of(span: &Attributes<'_>, name: &str) -> String {
    let mut text = String::new();
    span.record(&mut |field: &Field, value: &dyn Debug| {
        if field.name() == name {
            text = format!("{value:?}");
        }
    });
    text.trim_matches('"').to_owned()
}

/// Returns the id for the span of a task or a lock that the node follows.
fn follow(span: &Attributes<'_>, world: &mut World) -> Option<Id> {
    let file = field_of(span, "loc.file");
    let place = format!("{file}:{}", field_of(span, "loc.line"));
    if span.metadata().target() == TASK {
        if field_of(span, "kind") == "block_on" {
            return None;
        }
        let id = Kind::Task.new_id();
        world.tasks.add_task(id.into_u64(), &place, world.preview.elapsed);
        return Some(id);
    }
    let kind = field_of(span, "concrete_type");
    // Our own queues of calls are semaphores, and so are the insides of locks and channels, which have no file.
    let is_own = file.is_empty() || file == world::FILE;
    if is_own || !matches!(&*kind, "Mutex" | "RwLock" | "Semaphore") {
        return None;
    }
    let id = Kind::Lock.new_id();
    world.tasks.add_lock(id.into_u64(), &kind, &place);
    Some(id)
}

struct Spans;

impl Subscriber for Spans {
    fn register_callsite(&self, metadata: &'static Metadata<'static>) -> Interest {
        if is_about_waits(metadata) && FOLLOWS_TASKS.load(Ordering::SeqCst) {
            Interest::sometimes()
        } else if self.enabled(metadata) {
            Interest::always()
        } else {
            Interest::never()
        }
    }

    fn enabled(&self, metadata: &Metadata<'_>) -> bool {
        if is_about_waits(metadata) {
            if_followed(|_| ()).is_some()
        } else if metadata.is_span() {
            matches!(metadata.target(), TASK | JOB)
        } else {
            *metadata.level() <= Level::DEBUG
        }
    }

    fn event(&self, event: &Event<'_>) {
        if !is_about_waits(event.metadata()) {
            return logs::show_event(event);
        }
        if_followed(|world| {
            event.record(&mut |field: &Field, value: &dyn Debug| match field.name() {
                "op" if format!("{value:?}") == "\"waker.clone\"" => world.tasks.add_wait(),
                "locked" | "write_locked" => world.tasks.set_locked(format!("{value:?}") == "true"),
                _ => {}
            });
        });
    }

    fn new_span(&self, span: &Attributes<'_>) -> Id {
        let target = span.metadata().target();
        if target == JOB {
            world::try_with(|world| world.queued_job_spans += 1);
            return Kind::Job.new_id();
        }
        let kind = if target == TASK { Kind::Task } else { Kind::Other };
        if_followed(|world| follow(span, world)).flatten().unwrap_or(kind.shared_id())
    }

    fn record(&self, _: &Id, _: &Record<'_>) {}

    fn record_follows_from(&self, _: &Id, _: &Id) {}

    fn enter(&self, span: &Id) {
        let number = span.into_u64();
        match Kind::of(span) {
            Kind::Job if LATEST_JOB.replace(number) != number => {
                world::try_with(|it| it.queued_job_spans = it.queued_job_spans.saturating_sub(1));
                threads::delay_job();
            }
            Kind::Task if *span != Kind::Task.shared_id() => {
                if_followed(|world| {
                    world.tasks.begin_poll(number, world.preview.elapsed);
                    world.push(Output::Activity(Activity::Switches(number)));
                });
            }
            Kind::Lock => _ = if_followed(|world| world.tasks.set_polled_lock(Some(number))),
            _ => {}
        }
    }

    fn exit(&self, span: &Id) {
        match Kind::of(span) {
            Kind::Task => {
                if_followed(|world| world.tasks.end_poll());
                world::try_with(panics::leave_task);
            }
            Kind::Job => _ = world::try_with(panics::leave_task),
            Kind::Lock => _ = if_followed(|world| world.tasks.set_polled_lock(None)),
            Kind::Other => {}
        }
    }

    fn try_close(&self, span: Id) -> bool {
        if Kind::of(&span) == Kind::Task {
            if_followed(|world| world.tasks.remove_task(span.into_u64()));
        }
        false
    }
}
