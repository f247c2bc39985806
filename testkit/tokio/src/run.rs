//! The state of a run that other threads can see: its progress, and the line that repeats it.

use crate::lasting::Lasting;
use crate::notes::Note;
use interregnum_core::NodeId;
use std::collections::BTreeSet;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::sync::{Arc, Condvar, Mutex, MutexGuard, PoisonError, Weak};
use std::time::Duration;

/// The runs of all tests in this process.
static ALL: Mutex<Vec<Weak<Run>>> = Mutex::new(Vec::new());

thread_local! {
    /// It is set in the thread of a run, and in the threads of its programs.
    static CURRENT: Lasting<Arc<Run>> = const { Lasting::new() };
}

#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Purpose {
    /// The run sets the program's statics. Its outcome does not count.
    Rehearsal,
    /// The run prints its logs for `INTERREGNUM_LOG`. Its outcome does not count, because formatting may have side effects.
    Logs,
    Outcome,
}

pub(crate) struct Run {
    /// Whole lines that name the test and the seed, for the end of the process.
    pub(crate) replay: String,
    pub(crate) purpose: Purpose,
    /// The number of steps times 256. During a step, the lowest byte is the number of its node plus 1.
    progress: AtomicU64,
    /// True while a thread of the run waits for other runs.
    is_waiting: AtomicBool,
    /// True while that wait is for the end of their steps, which have limits of their own.
    is_held_up: AtomicBool,
    /// True after the cleanup. Its last step never ends, even if an abandoned destructor goes on.
    is_over: AtomicBool,
    notes: Mutex<BTreeSet<Note>>,
    cleanup: Mutex<Option<Cleanup>>,
    cleanup_changed: Condvar,
}

/// The result of running the destructors after a run.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Cleanup {
    Complete,
    /// A destructor could not end, so its thread stays for good.
    Abandoned,
}

#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) struct Progress(u64);

impl Progress {
    /// Returns the node that is in a step.
    pub(crate) fn node(self) -> Option<NodeId> {
        self.0.to_le_bytes()[0].checked_sub(1).map(NodeId)
    }
}

pub(crate) fn current() -> Option<Arc<Run>> {
    CURRENT.with(Lasting::get)
}

pub(crate) fn replace(run: Option<Arc<Run>>) -> Option<Arc<Run>> {
    CURRENT.with(|current| current.replace(run))
}

impl Run {
    pub(crate) fn new(replay: String, purpose: Purpose) -> Arc<Self> {
        let run = Arc::new(Self {
            replay,
            purpose,
            progress: AtomicU64::new(0),
            is_waiting: AtomicBool::new(false),
            is_held_up: AtomicBool::new(false),
            is_over: AtomicBool::new(false),
            notes: Mutex::default(),
            cleanup: Mutex::new(None),
            cleanup_changed: Condvar::new(),
        });
        let mut all = ALL.lock().unwrap_or_else(PoisonError::into_inner);
        all.retain(|other| other.strong_count() > 0);
        all.push(Arc::downgrade(&run));
        run
    }

    pub(crate) fn notes(&self) -> MutexGuard<'_, BTreeSet<Note>> {
        self.notes.lock().unwrap_or_else(PoisonError::into_inner)
    }

    pub(crate) fn progress(&self) -> Progress {
        Progress(self.progress.load(Ordering::Acquire))
    }

    pub(crate) fn is_held_up(&self) -> bool {
        self.is_held_up.load(Ordering::Acquire)
    }

    fn can_be_waited_for(&self) -> bool {
        !self.is_waiting.load(Ordering::Acquire) && !self.is_over.load(Ordering::Acquire)
    }

    /// Only the thread of the run calls this and [`Self::end_step`].
    #[inline]
    pub(crate) fn begin_step(&self, node: NodeId) {
        let count = self.progress.load(Ordering::Relaxed);
        self.progress.store(count + 1 + u64::from(node.0), Ordering::Release);
    }

    #[inline]
    pub(crate) fn end_step(&self) {
        let count = self.progress.load(Ordering::Relaxed);
        self.progress.store((count | 255) + 1, Ordering::Release);
    }

    pub(crate) fn end_cleanup(&self, result: Cleanup) {
        self.is_over.store(true, Ordering::Release);
        *self.cleanup.lock().unwrap_or_else(PoisonError::into_inner) = Some(result);
        self.cleanup_changed.notify_all();
    }

    /// Returns `None` if the destructors are still running after this time.
    pub(crate) fn wait_for_cleanup(&self, limit: Duration) -> Option<Cleanup> {
        let cleanup = self.cleanup.lock().unwrap_or_else(PoisonError::into_inner);
        let waited = self.cleanup_changed.wait_timeout_while(cleanup, limit, |it| it.is_none());
        *waited.unwrap_or_else(PoisonError::into_inner).0
    }
}

/// The steps in which the other runs were when the present run began to wait.
pub(crate) struct OtherSteps {
    own: Option<Arc<Run>>,
    open: Vec<(Arc<Run>, Progress)>,
}

impl OtherSteps {
    pub(crate) fn watch() -> Self {
        let own = current();
        if let Some(own) = &own {
            own.is_waiting.store(true, Ordering::Release);
        }
        let mut open = Vec::new();
        for run in
            ALL.lock().unwrap_or_else(PoisonError::into_inner).iter().filter_map(Weak::upgrade)
        {
            let progress = run.progress();
            if progress.node().is_some() && run.can_be_waited_for() {
                open.push((run, progress));
            }
        }
        Self { own, open }
    }

    /// A run that waits in the same way counts as ended, or two runs would wait for each other.
    pub(crate) fn have_ended(&mut self) -> bool {
        self.open.retain(|(run, progress)| run.progress() == *progress && run.can_be_waited_for());
        if let Some(own) = &self.own {
            own.is_held_up.store(!self.open.is_empty(), Ordering::Release);
        }
        self.open.is_empty()
    }
}

impl Drop for OtherSteps {
    fn drop(&mut self) {
        if let Some(own) = &self.own {
            own.is_waiting.store(false, Ordering::Release);
            own.is_held_up.store(false, Ordering::Release);
        }
    }
}
