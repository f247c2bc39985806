//! The calls of `interregnum-assertions` from code inside a machine. Such code has no `Context`, so its calls wait in the
//! thread until the step ends.

use interregnum_assertions::{Connection, Simulator};
use interregnum_core::{Assertion, Host, Machine};
use std::cell::{Cell, RefCell};

thread_local! {
    static PLANTED_BUG: Cell<Option<&'static str>> = const { Cell::new(None) };
    /// Most steps make no call. This flag is cheaper to read than `CALLS`, which has a destructor.
    static HAS_CALLS: Cell<bool> = const { Cell::new(false) };
    static CALLS: RefCell<Vec<Call>> = const { RefCell::new(Vec::new()) };
}

enum Call {
    Assert(Assertion, &'static str, bool),
    Bug(&'static str),
}

struct Recorder;

impl Simulator for Recorder {
    fn always(&self, condition: bool, name: &'static str) {
        record(Call::Assert(Assertion::Always, name, condition));
    }

    fn sometimes(&self, condition: bool, name: &'static str) {
        record(Call::Assert(Assertion::Sometimes, name, condition));
    }

    fn has_bug(&self, name: &'static str) -> bool {
        let is_planted = PLANTED_BUG.get() == Some(name);
        if is_planted {
            record(Call::Bug(name));
        }
        is_planted
    }
}

fn record(call: Call) {
    let is_first = !HAS_CALLS.replace(true);
    CALLS.with_borrow_mut(|calls| {
        if is_first {
            // A step that has panicked leaves its calls behind.
            calls.clear();
        }
        calls.push(call);
    });
}

/// The calls of one step.
pub(super) struct LibraryAssertions {
    _connection: Connection,
}

impl LibraryAssertions {
    #[inline(always)]
    pub(super) fn begin(planted_bug: Option<(&'static str, u64)>) -> Self {
        PLANTED_BUG.set(planted_bug.map(|(name, _)| name));
        HAS_CALLS.set(false);
        Self { _connection: Connection::to(&Recorder) }
    }

    #[inline(always)]
    pub(super) fn pass_to<M: Machine>(self, host: &mut impl Host<M>) {
        if HAS_CALLS.get() {
            pass_calls(host);
        }
    }
}

#[cold]
fn pass_calls<M: Machine>(host: &mut impl Host<M>) {
    for call in CALLS.take() {
        match call {
            Call::Assert(kind, name, is_true) => host.assert(kind, name, is_true),
            Call::Bug(name) => _ = host.has_bug(name),
        }
    }
}
