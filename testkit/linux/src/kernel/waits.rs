//! Says what each thread waits for, to explain a hang.

use super::Kernel;
use super::call::{Call, Channel};
use super::deadlocks::{OWNER_OFFSET, is_in_mutex_of_c};
use super::io::{Object, ObjectId};
use super::tasks::{Thread, Tid};
use crate::tracer::Binaries;
use interregnum_core::{Awaited, WaitingTask};
use interregnum_net::frames::{Frame, awaited_in, frames_of_user};
use litemap::LiteMap;
use syscalls::Sysno;

impl Kernel {
    pub(crate) fn waiting_threads(&self) -> Vec<WaitingTask> {
        let mut binaries = LiteMap::new_vec();
        let mut waiting = Vec::new();
        for (id, thread) in &self.threads {
            let Some(call) = thread.call.as_ref().filter(|call| call.has_waited) else { continue };
            let own = binaries.entry(thread.process);
            let stack = own
                .or_insert_with(|| Binaries::new(self.mappings(thread.process)))
                .stack_of(&thread.tracee);
            let mut task = WaitingTask::default();
            task.number = id.0.unsigned_abs().into();
            task.name = name_of(thread);
            task.since = self.elapsed - self.now().since(call.began_at);
            task.awaited.extend(self.awaited_by(call, thread, &stack));
            if call.deadline.is_some() {
                task.awaited.push(Awaited::Timer);
            }
            task.frames = frames_of_user(&stack);
            waiting.push(task);
        }
        waiting
    }

    /// Names a thread and its innermost functions, for an error.
    pub(super) fn place_of_thread(&self, id: Tid) -> String {
        let thread = self.thread(id);
        let stack = Binaries::new(self.mappings(thread.process)).stack_of(&thread.tracee);
        let innermost = stack.iter().map(|frame| &frame.function).find(|name| !name.is_empty());
        match (frames_of_user(&stack).first(), innermost) {
            (Some(frame), _) => format!("{}, in {frame}", name_of(thread)),
            (None, Some(function)) => format!("{}, in `{function}`", name_of(thread)),
            (None, None) => format!("{}, in code without symbols", name_of(thread)),
        }
    }

    /// Returns `None` for a sleep.
    fn awaited_by(&self, call: &Call, thread: &Thread, stack: &[Frame]) -> Option<Awaited> {
        let task = |words: &str| Awaited::Task(words.to_owned());
        Some(match (call.number, thread.channels.as_slice()) {
            (Sysno::futex, _) => self.awaited_at_futex(call, stack),
            (Sysno::nanosleep | Sysno::clock_nanosleep | Sysno::sched_yield, _) => return None,
            (_, [Channel::Object(id)]) => self.awaited_of_object(call, *id),
            (_, [Channel::Sync(_)]) => task("the end of a sync"),
            (_, [Channel::FileLocks]) => task("a lock on a file"),
            (_, [Channel::Children(_)]) => Awaited::Work("a child process".to_owned()),
            (number, _) => Awaited::Work(format!("the end of `{number}`")),
        })
    }

    /// The address shows which threads wait for the same thing.
    fn awaited_at_futex(&self, call: &Call, stack: &[Frame]) -> Awaited {
        let address = call.word(0);
        let mut words = match awaited_in(stack) {
            Some(Awaited::Task(words)) => format!("{words} at {address:#x}"),
            Some(Awaited::Signal(words)) => {
                return Awaited::Signal(format!("{words} at {address:#x}"));
            }
            Some(other) => return other,
            None => return Awaited::Work("a futex".to_owned()),
        };
        if is_in_mutex_of_c(stack)
            && let Ok(owner) = call.memory.read(address + OWNER_OFFSET)
            && let Some(holder) = self.threads.get(&Tid(owner))
        {
            let name = if Tid(owner) == call.thread { "it".to_owned() } else { name_of(holder) };
            words += &format!(", which {name} holds");
        }
        Awaited::Task(words)
    }

    fn awaited_of_object(&self, call: &Call, id: ObjectId) -> Awaited {
        use Sysno::{accept, accept4, connect, sendfile, sendmmsg, sendmsg, sendto, write, writev};
        let is_write =
            matches!(call.number, write | writev | sendto | sendmsg | sendmmsg | sendfile);
        let work = |words: &str| Awaited::Work(words.to_owned());
        match (&self.description(id).object, call.number) {
            (_, accept | accept4) => work("a new connection"),
            (_, connect) => work("its connection to be made"),
            (Object::Internet(socket), _) if is_write => Awaited::Room(self.net.link(*socket)),
            (Object::Internet(socket), _) => Awaited::Bytes(self.net.link(*socket)),
            (Object::Pipe(_) | Object::Unix(_), _) if is_write => {
                Awaited::Task("room in a pipe or a Unix socket".to_owned())
            }
            (Object::Pipe(_) | Object::Unix(_), _) => work("bytes from a pipe or a Unix socket"),
            (_, number) => work(&format!("the end of `{number}`")),
        }
    }
}

pub(super) fn name_of(thread: &Thread) -> String {
    format!("the thread `{}`", thread.name_as_text().escape_debug())
}
