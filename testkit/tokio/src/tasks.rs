//! Follows the tasks of a node in a run that explains a hang: where each was spawned, where it waits, and who holds each lock.
//!
//! Tokio reports tasks and locks as spans of `tracing`, and each clone of a task's waker as an event. A task leaves such a clone
//! with everything that it waits for, so the stack at that moment shows the `.await` and what is awaited.

use interregnum_core::{Awaited, Span, WaitingTask};
use interregnum_net::frames::{Frame, awaited_in, frames_of_user, short_path};
use std::backtrace::Backtrace;
use std::collections::BTreeMap;

/// The most things that one task is known to wait for.
const MAX_WAITS: usize = 6;

#[derive(Default)]
pub(crate) struct Tasks {
    /// The tasks that have not ended, by the numbers of their spans.
    all: BTreeMap<u64, Task>,
    locks: BTreeMap<u64, Lock>,
    /// The task that is being polled, and the lock that it is polling.
    running: Option<u64>,
    polled_lock: Option<u64>,
    /// The waits of the present poll.
    new_waits: Vec<Wait>,
    has_main_task: bool,
}

struct Task {
    name: String,
    polled_at: Span,
    waits: Vec<Wait>,
}

struct Wait {
    stack: Backtrace,
    lock: Option<u64>,
}

struct Lock {
    name: String,
    /// The number and the name of the task that has taken it alone. That task may have given the guard to another.
    holder: Option<(u64, String)>,
}

impl Tasks {
    /// `place` is the file and the line of the call of `spawn`.
    pub(crate) fn add_task(&mut self, number: u64, place: &str, now: Span) {
        let mut name = "the main task".to_owned();
        if std::mem::replace(&mut self.has_main_task, true) {
            name = format!("the task spawned at {}", short_path(place));
        }
        self.all.insert(number, Task { name, polled_at: now, waits: Vec::new() });
    }

    /// `kind` is a type such as `Mutex`.
    pub(crate) fn add_lock(&mut self, number: u64, kind: &str, place: &str) {
        let name = format!("the `{kind}` created at {}", short_path(place));
        self.locks.insert(number, Lock { name, holder: None });
    }

    pub(crate) fn remove_task(&mut self, number: u64) {
        self.all.remove(&number);
    }

    pub(crate) fn begin_poll(&mut self, number: u64, now: Span) {
        if let Some(task) = self.all.get_mut(&number) {
            task.polled_at = now;
            self.running = Some(number);
        }
    }

    /// A poll that leaves no new waker has kept its earlier ones.
    pub(crate) fn end_poll(&mut self) {
        let waits = std::mem::take(&mut self.new_waits);
        if let Some(task) = self.running.take().and_then(|number| self.all.get_mut(&number))
            && !waits.is_empty()
        {
            task.waits = waits;
        }
    }

    pub(crate) const fn set_polled_lock(&mut self, lock: Option<u64>) {
        self.polled_lock = lock;
    }

    /// Notes that the running task has taken the polled lock, or that this lock is free.
    pub(crate) fn set_locked(&mut self, is_locked: bool) {
        let Some(lock) = self.polled_lock.and_then(|number| self.locks.get_mut(&number)) else {
            return;
        };
        let taker = if is_locked { self.running } else { None };
        if let Some(task) = taker.and_then(|number| self.all.get_mut(&number)) {
            task.waits.retain(|wait| wait.lock != self.polled_lock);
        }
        lock.holder = taker.and_then(|number| Some((number, self.all.get(&number)?.name.clone())));
    }

    pub(crate) fn add_wait(&mut self) {
        if self.running.is_some() && self.new_waits.len() < MAX_WAITS {
            self.new_waits.push(Wait { stack: Backtrace::force_capture(), lock: self.polled_lock });
        }
    }

    pub(crate) fn waiting(&self) -> Vec<WaitingTask> {
        let mut waiting = Vec::new();
        for (number, task) in &self.all {
            let mut described = WaitingTask::default();
            described.number = *number;
            described.name.clone_from(&task.name);
            described.since = task.polled_at;
            let stacks =
                Vec::from_iter(task.waits.iter().map(|wait| frames_of(&wait.stack.to_string())));
            for (wait, stack) in task.waits.iter().zip(&stacks) {
                if !is_at_same_await(stack, &stacks[stacks.len() - 1]) {
                    continue;
                }
                let awaited = self.describe_lock(wait, *number).or_else(|| awaited_in(stack));
                // A timeout is less interesting than the wait that it limits.
                if described.frames.is_empty() || awaited != Some(Awaited::Timer) {
                    described.frames = frames_of_user(stack);
                }
                described.awaited.extend(awaited);
            }
            // A sleep that has ended leaves its waker, too. Without lines, it cannot be told from a timeout.
            if described.awaited.len() > 1
                && stacks.iter().flatten().all(|it| it.is_runtime() || it.place.is_empty())
            {
                described.awaited.retain(|awaited| *awaited != Awaited::Timer);
            }
            described.awaited.sort();
            described.awaited.dedup();
            waiting.push(described);
        }
        waiting
    }

    fn describe_lock(&self, wait: &Wait, waiter: u64) -> Option<Awaited> {
        let Lock { name, holder } = self.locks.get(&wait.lock?)?;
        Some(Awaited::Task(match holder {
            None => name.clone(),
            Some((number, _)) if *number == waiter => format!("{name}, which it has taken itself"),
            Some((number, holder))
                if self.all.contains_key(number) && *holder == self.all[&waiter].name =>
            {
                format!("{name}, which another task from the same place has taken")
            }
            Some((number, holder)) if self.all.contains_key(number) => {
                format!("{name}, which {holder} has taken")
            }
            Some((_, holder)) => format!("{name}, which {holder} took before it ended"),
        }))
    }
}

/// Returns false if a function is at different lines in two stacks. The task has then left one `.await` for another.
fn is_at_same_await(one: &[Frame], other: &[Frame]) -> bool {
    let pairs = one.iter().rev().zip(other.iter().rev());
    let mut common = pairs.take_while(|(one, other)| one.function == other.function);
    common.all(|(one, other)| one.place == other.place || one.is_runtime())
}

/// Reads the text of a backtrace, up to the poll of its task. `std` has no stable way to get its frames.
fn frames_of(backtrace: &str) -> Vec<Frame> {
    let mut frames = Vec::<Frame>::new();
    for line in backtrace.lines().map(str::trim) {
        if line.contains("runtime::task::") && line.contains("poll") {
            break;
        }
        if let Some(place) = line.strip_prefix("at ")
            && let Some(frame) = frames.last_mut()
        {
            // The column is of no use.
            place.rsplit_once(':').map_or(place, |(start, _)| start).clone_into(&mut frame.place);
        } else {
            let mut frame = Frame::default();
            line.split_once(": ").map_or(line, |(_, name)| name).clone_into(&mut frame.function);
            frames.push(frame);
        }
    }
    // The innermost frames are our own, which have captured the stack.
    let own_count = frames.iter().rposition(|frame| frame.function.contains("clone_waker"));
    frames.split_off(own_count.unwrap_or(0))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_backtrace_gives_the_await_of_the_user_and_what_it_waits_for() {
        let stack = frames_of(
            "   0: interregnum_tokio::tasks::Tasks::add_wait
                         at /tokio/src/tasks.rs:1:1
               1: tokio::runtime::task::waker::clone_waker
               2: <tokio::sync::batch_semaphore::Acquire as core::future::future::Future>::poll
               3: tokio::sync::mpsc::bounded::Sender<T>::send::{{closure}}
               4: shop::forward::{{closure}}
                         at ./src/main.rs:40:17
               5: tokio::runtime::task::core::Core<T,S>::poll
               6: start_thread",
        );
        assert_eq!(frames_of_user(&stack), ["`shop::forward` at src/main.rs:40"]);
        assert_eq!(awaited_in(&stack), Some(Awaited::Task("room in a full channel".to_owned())));
    }

    #[test]
    fn any_text_can_be_read_as_a_backtrace() {
        let parts =
            ["at ", ":", ": ", "\n", "<", "é", "/", "mut ", "::", "clone_waker", "std", " "];
        for seed in 0..2_000_usize {
            let text = String::from_iter(
                (1..12).map(|place| parts[(seed * place * 7_919 / 13) % parts.len()]),
            );
            let stack = frames_of(&text);
            assert!(stack.len() <= text.lines().count());
            assert!(frames_of_user(&stack).len() <= stack.len());
            assert_eq!(awaited_in(&stack), None);
        }
    }
}
