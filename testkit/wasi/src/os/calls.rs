//! The table of calls, and those that concern no descriptor. Arguments and structures are those of WASI preview 1.

use super::memory::{index, number};
use super::{Errno, Interrupt, Memory, Os, Outcome, Stop, SystemCall};
use interregnum_sim::files::Kind;

const WALL_CLOCK: u64 = 0;
/// Of the yields without a wait, each with this number sleeps. After 2,000 such sleeps, a module with unread input fails.
const YIELDS_PER_SLEEP: u32 = 16;
const MAX_YIELDS: u32 = 2_000 * YIELDS_PER_SLEEP;
const YIELD_NANOS: u64 = 1_000_000;
const MAX_SUBSCRIPTIONS: u64 = 1_024;
const SUBSCRIPTION_BYTES: u64 = 48;

pub(super) const CALLS: &[(&str, SystemCall)] = &[
    ("args_get", |os, memory, [list, texts, ..]| {
        put_texts(&os.launch.arguments, memory, list, texts)
    }),
    ("args_sizes_get", |os, memory, [count, size, ..]| {
        put_sizes(&os.launch.arguments, memory, count, size)
    }),
    ("environ_get", |os, memory, [list, texts, ..]| {
        put_texts(&os.launch.environment, memory, list, texts)
    }),
    ("environ_sizes_get", |os, memory, [count, size, ..]| {
        put_sizes(&os.launch.environment, memory, count, size)
    }),
    ("clock_res_get", |_, memory, [_, out, ..]| memory.put_words(out, &[1])),
    ("clock_time_get", |os, memory, [clock, _, out, ..]| {
        memory.put_words(out, &[os.read_clock().saturating_add_signed(os.ahead(clock))])
    }),
    ("random_get", |os, memory, [at, length, ..]| {
        for part in memory.get_mut(at, length)?.chunks_mut(8) {
            part.copy_from_slice(&os.rng.word().to_le_bytes()[..part.len()]);
        }
        Ok(())
    }),
    ("proc_exit", |_, _, [code, ..]| Err(Interrupt::Stop(Stop::exit(code)))),
    ("sched_yield", |os, _, _| os.yield_now()),
    ("poll_oneoff", |os, memory, [list, events, count, out, ..]| {
        os.poll(memory, list, count, events, out)
    }),
    ("fd_advise", |_, _, _| Ok(())),
    ("fd_allocate", |os, _, [fd, offset, length, ..]| {
        os.resize(fd, |old| old.max(offset.saturating_add(length)))
    }),
    ("fd_close", |os, _, [fd, ..]| os.close(fd)),
    ("fd_datasync", |os, _, [fd, ..]| os.sync_descriptor(fd)),
    ("fd_fdstat_get", |os, memory, [fd, out, ..]| memory.put_words(out, &os.describe(fd)?)),
    ("fd_fdstat_set_flags", |os, _, [fd, flags, ..]| os.set_flags(fd, flags)),
    ("fd_filestat_get", |os, memory, [fd, out, ..]| memory.put_words(out, &os.stat(fd, None)?)),
    ("fd_filestat_set_size", |os, _, [fd, size, ..]| os.resize(fd, |_| size)),
    ("fd_pread", |os, memory, [fd, list, count, offset, out, ..]| {
        os.read(memory, fd, list, count, Some(offset), out)
    }),
    ("fd_prestat_dir_name", |os, memory, [fd, out, ..]| {
        os.require_root(fd).and_then(|()| memory.put(out, b"/"))
    }),
    ("fd_prestat_get", |os, memory, [fd, out, ..]| {
        os.require_root(fd).and_then(|()| memory.put_words(out, &[1 << 32]))
    }),
    ("fd_pwrite", |os, memory, [fd, list, count, offset, out, ..]| {
        os.write(memory, fd, list, count, Some(offset), out)
    }),
    ("fd_read", |os, memory, [fd, list, count, out, ..]| {
        os.read(memory, fd, list, count, None, out)
    }),
    ("fd_readdir", |os, memory, [fd, at, room, first, out, ..]| {
        let entries = os.list(fd, first)?;
        memory.touch(entries.len() * 64);
        let entries = &entries[..entries.len().min(index(room))];
        memory.put(at, entries).and_then(|()| memory.put_size(out, entries.len() as u64))
    }),
    ("fd_seek", |os, memory, [fd, by, whence, out, ..]| {
        memory.put_words(out, &[os.seek(fd, by.cast_signed(), whence)?])
    }),
    ("fd_sync", |os, _, [fd, ..]| os.sync_descriptor(fd)),
    ("fd_tell", |os, memory, [fd, out, ..]| memory.put_words(out, &[os.seek(fd, 0, 1)?])),
    ("fd_write", |os, memory, [fd, list, count, out, ..]| {
        os.write(memory, fd, list, count, None, out)
    }),
    ("path_create_directory", |os, memory, [fd, at, length, ..]| {
        let path = os.resolve(fd, memory.path(at, length)?)?;
        os.files.create(&path, Kind::Folder)?;
        Ok(())
    }),
    ("path_filestat_get", |os, memory, [fd, _, at, length, out, ..]| {
        memory.put_words(out, &os.stat(fd, Some(memory.path(at, length)?))?)
    }),
    ("path_open", |os, memory, [fd, _, at, length, how, rights, _, flags, out]| {
        let path = os.resolve(fd, memory.path(at, length)?)?;
        memory.put_size(out, os.open(path, how, rights, flags)?)
    }),
    ("path_remove_directory", |os, memory, [fd, at, length, ..]| {
        let path = os.resolve(fd, memory.path(at, length)?)?;
        Ok(os.files.remove(&path, true)?)
    }),
    ("path_rename", |os, memory, [fd, at, length, new_fd, new_at, new_length, ..]| {
        let from = os.resolve(fd, memory.path(at, length)?)?;
        let to = os.resolve(new_fd, memory.path(new_at, new_length)?)?;
        Ok(os.files.rename(&from, &to)?)
    }),
    ("path_unlink_file", |os, memory, [fd, at, length, ..]| {
        let path = os.resolve(fd, memory.path(at, length)?)?;
        Ok(os.files.remove(&path, false)?)
    }),
];

/// Returns the call with this name. Links, sockets, signals, `fd_renumber` and the times of files are unsupported.
pub(crate) fn find_call(name: &str) -> SystemCall {
    let unsupported: SystemCall = |_, _, _| Err(Errno::Unsupported.into());
    CALLS.iter().find(|(known, _)| *known == name).map_or(unsupported, |(_, call)| *call)
}

fn put_sizes(texts: &[String], memory: &mut Memory<'_>, count_at: u64, size_at: u64) -> Outcome {
    memory.put_size(count_at, texts.len() as u64)?;
    memory.put_size(size_at, texts.iter().map(|text| text.len() as u64 + 1).sum())
}

fn put_texts(
    texts: &[String],
    memory: &mut Memory<'_>,
    mut list_at: u64,
    mut text_at: u64,
) -> Outcome {
    for text in texts {
        memory.put_size(list_at, text_at)?;
        memory.put(text_at, &[text.as_bytes(), b"\0"].concat())?;
        list_at += 4;
        text_at += text.len() as u64 + 1;
    }
    Ok(())
}

impl Os {
    /// Returns the nanoseconds by which a clock is ahead of the monotonic one.
    const fn ahead(&self, clock: u64) -> i64 {
        if clock == WALL_CLOCK { self.wall_ahead } else { 0 }
    }

    fn yield_now(&mut self) -> Outcome {
        self.yield_count = self.yield_count.wrapping_add(1);
        if self.yield_count > MAX_YIELDS && !self.stdin.is_empty() {
            let excess = "only yields, and does not read its input; Go does that after `signal.Notify`, so leave that out";
            return Err(Interrupt::Stop(Stop::limit(excess)));
        } else if !self.yield_count.is_multiple_of(YIELDS_PER_SLEEP) {
            return Ok(());
        }
        self.deadline = Some(self.time.saturating_add(YIELD_NANOS));
        Err(Interrupt::Wait)
    }

    /// Reports the subscriptions that are ready, or waits for the first. Only a clock and empty standard input are not.
    fn poll(
        &mut self,
        memory: &mut Memory<'_>,
        list: u64,
        count: u64,
        events_at: u64,
        out: u64,
    ) -> Outcome {
        if !(1..=MAX_SUBSCRIPTIONS).contains(&count) {
            return Err(Errno::Invalid.into());
        }
        let mut events = Vec::new();
        let mut deadlines = Vec::new();
        for subscription in
            memory.get(list, count * SUBSCRIPTION_BYTES)?.chunks(index(SUBSCRIPTION_BYTES))
        {
            let kind = subscription[8];
            let source = number(&subscription[16..20]);
            let time = number(&subscription[24..32]);
            let is_ready = match kind {
                0 => {
                    let deadline = match subscription[40] & 1 {
                        0 => self.waiting_since.unwrap_or(self.time).saturating_add(time),
                        _ => time.saturating_add_signed(self.ahead(source).saturating_neg()),
                    };
                    deadlines.push(deadline);
                    deadline <= self.time
                }
                1 if source == 0 => !self.stdin.is_empty(),
                _ => true,
            };
            let event =
                [number(&subscription[..8]), u64::from(kind) << 16, self.stdin.len() as u64, 0];
            if is_ready {
                events.push(event);
            }
        }
        if events.is_empty() {
            self.deadline = deadlines.into_iter().min();
            self.yield_count = 0;
            return Err(Interrupt::Wait);
        }
        memory.put_words(events_at, events.as_flattened())?;
        memory.put_size(out, events.len() as u64)
    }
}
