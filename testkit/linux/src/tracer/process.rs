//! One real process, and the start and end of its threads.

use super::loader::original_of;
use super::raw::{self, Until};
use super::thread::{Lost, Tracee};
use super::vdso::{CALL_ADDRESS, SCRATCH_ADDRESS};
use super::{flags, usage};
use interregnum_core::Span;
use libc::*;
use nix::unistd::Pid;
use std::collections::BTreeSet;
use std::ops::Range;
use std::path::PathBuf;
use syscalls::Sysno;

/// A thread that makes no calls stops this often in each second of processor time.
pub(crate) const TICKS_PER_SECOND: u64 = 100;

/// The vDSO lies a little further below the top of the stack.
const MAX_STACK_BYTES: u64 = 120 << 20;

/// Dropping it kills the process, and waits for its end.
pub(crate) struct TracedProcess {
    id: Pid,
    /// All threads except the first.
    further_threads: BTreeSet<Pid>,
}

/// The registers in which a new thread differs from its creator.
#[derive(Clone, Copy)]
pub(crate) struct Start {
    pub(crate) stack: Option<usize>,
    pub(crate) thread_storage: Option<usize>,
}

impl TracedProcess {
    pub(super) fn new(id: Pid) -> Self {
        usage::begin_process(id);
        Self { id, further_threads: BTreeSet::new() }
    }

    pub(crate) fn add_thread(
        &mut self,
        creator: &mut Tracee,
        start: Start,
    ) -> Result<Tracee, Lost> {
        let id =
            creator.clone_with(CLONE_VM | CLONE_FS | CLONE_FILES | CLONE_SIGHAND | CLONE_THREAD)?;
        self.further_threads.insert(id);
        Ok(Tracee { is_first: false, ..creator.adopt_child(id, start)? })
    }

    /// The new process is a child of the tracer, so no real signal goes to its creator, and nothing is left if that ends first.
    pub(crate) fn fork(
        creator: &mut Tracee,
        shares_memory: bool,
        start: Start,
    ) -> Result<(Self, Tracee), Lost> {
        let id = creator.clone_with(CLONE_PARENT | if shares_memory { CLONE_VM } else { 0 })?;
        let process = Self::new(id);
        let mut child = creator.adopt_child(id, start)?;
        child.start_ticks()?;
        Ok((process, child))
    }

    pub(crate) fn end_thread(&mut self, mut tracee: Tracee) -> Result<(), Lost> {
        // The first thread just stays stopped, because Linux would report its end only with that of the process.
        if self.further_threads.contains(&tracee.thread) {
            // This fails if the program has broken the vDSO, in which case `exit` would never be reached.
            tracee.require(Sysno::getpid, &[])?;
            tracee.load_call(CALL_ADDRESS, Sysno::exit, &[0]);
            tracee.resume(Until::NextStop, 0)?;
            wait_for_end(tracee.thread);
            self.further_threads.remove(&tracee.thread);
        }
        Ok(())
    }

    /// Raises the limit on its private memory. That fails only below a hard limit of the real computer.
    pub(crate) fn allow_more_data(&self, bytes: u64) {
        _ = raw::change_limit(self.id, RLIMIT_DATA, |limit| limit.saturating_add(bytes));
    }

    /// Lets the stack of the first thread grow to this size, as far as the addresses below it are free.
    pub(crate) fn allow_stack(&self, bytes: u64) {
        _ = raw::change_limit(self.id, RLIMIT_STACK, |_| bytes.min(MAX_STACK_BYTES));
    }

    /// Returns true if a mapping of a file still has exactly its addresses. This is faster than to read all mappings.
    pub(crate) fn still_has(&self, mapping: &Mapping) -> bool {
        let Range { start, end } = mapping.addresses;
        let target = std::fs::read_link(format!("/proc/{}/map_files/{start:x}-{end:x}", self.id));
        target.is_ok_and(|target| target.as_os_str() == mapping.name.as_str())
    }

    /// Returns no mappings if the process has been killed from outside.
    pub(crate) fn mappings(&self) -> Vec<Mapping> {
        let text = std::fs::read(format!("/proc/{}/maps", self.id)).unwrap_or_default();
        String::from_utf8_lossy(&text).lines().filter_map(Mapping::parse).collect()
    }

    pub(crate) fn user_time(&self) -> Span {
        usage::user_time_of(self.id)
    }

    /// Returns the path of an entry of the real process in `/proc`.
    pub(crate) fn entry(&self, name: &str) -> PathBuf {
        format!("/proc/{}/{name}", self.id).into()
    }
}

impl Drop for TracedProcess {
    fn drop(&mut self) {
        usage::end_process(self.id);
        raw::kill_child(self.id);
        for thread in &self.further_threads {
            wait_for_end(*thread);
        }
        wait_for_end(self.id);
    }
}

fn wait_for_end(thread: Pid) {
    while raw::wait(thread).is_ok_and(|(_, status)| WIFSTOPPED(status)) {
        _ = raw::resume(thread, Until::NextStop, 0);
    }
}

impl Tracee {
    fn clone_with(&mut self, sharing: c_int) -> Result<Pid, Lost> {
        match self.inject(Sysno::clone, &[flags(sharing)])? {
            Ok(id) => Ok(Pid::from_raw(id.try_into().unwrap_or(pid_t::MAX))),
            Err(code) => {
                let error = std::io::Error::from(code);
                Err(Lost(format!(
                    "needs another thread or process, which this computer refuses: {error}"
                )))
            }
        }
    }

    fn adopt_child(&self, id: Pid, start: Start) -> Result<Self, Lost> {
        let mut child = Self::adopt(id, self.group, self.processor)?;
        child.registers = self.registers;
        child.stops_at_each_call = self.stops_at_each_call;
        if let Some(stack) = start.stack {
            child.registers.rsp = stack as u64;
        }
        if let Some(storage) = start.thread_storage {
            child.registers.fs_base = storage as u64;
        }
        child.finish_call(Ok(0));
        Ok(child)
    }

    /// Starts a timer on the processor time of the process. Its signal is `SIGSTOP`, which the program never gets.
    pub(super) fn start_ticks(&mut self) -> Result<(), Lost> {
        let mut event = [0; size_of::<sigevent>() / 4];
        event[2] = SIGSTOP;
        event[3] = SIGEV_SIGNAL;
        self.put_scratch(bytemuck::bytes_of(&event))?;
        let clock = flags(CLOCK_PROCESS_CPUTIME_ID);
        self.require(Sysno::timer_create, &[clock, SCRATCH_ADDRESS, SCRATCH_ADDRESS])?;
        let timer: c_int = self.memory().read(SCRATCH_ADDRESS).unwrap_or(0);
        let period = [0, 1_000_000_000 / TICKS_PER_SECOND];
        self.put_scratch(bytemuck::bytes_of(&[period, period]))?;
        self.require(Sysno::timer_settime, &[flags(timer), 0, SCRATCH_ADDRESS, 0]).map(drop)
    }
}

/// A line of `/proc/PID/maps`.
#[derive(Clone)]
pub(crate) struct Mapping {
    pub(crate) addresses: Range<usize>,
    /// For example `rw-s`.
    pub(crate) permissions: String,
    pub(crate) offset: u64,
    /// The real device and inode, as `std::fs::Metadata` has them. The inode is 0 without a file.
    pub(crate) file: (u64, u64),
    /// A real path, a name such as `[stack]`, or nothing.
    pub(crate) name: String,
}

impl Mapping {
    pub(crate) fn is_shared(&self) -> bool {
        self.permissions.ends_with('s')
    }

    pub(super) fn is_system_library(&self) -> bool {
        let file_name = self.name.rsplit('/').next().unwrap_or_default();
        let starts = ["libc.so", "libc-2", "libpthread", "libstdc++", "ld-linux", "ld-musl"];
        starts.iter().any(|start| file_name.starts_with(start))
    }

    /// Returns true for the code of a binary or a library. Generated code can change and move.
    pub(crate) fn is_code(&self) -> bool {
        self.permissions == "r-xp" && self.name.starts_with('/')
    }

    fn parse(line: &str) -> Option<Self> {
        let mut fields = line.splitn(6, ' ');
        let (start, end) = fields.next()?.split_once('-')?;
        let permissions = fields.next()?.to_owned();
        let offset = u64::from_str_radix(fields.next()?, 16).ok()?;
        let (major, minor) = fields.next()?.split_once(':')?;
        let device =
            makedev(u32::from_str_radix(major, 16).ok()?, u32::from_str_radix(minor, 16).ok()?);
        let inode = fields.next()?.parse().ok()?;
        let name = fields.next().unwrap_or_default().trim_start();
        Some(Self {
            addresses: usize::from_str_radix(start, 16).ok()?
                ..usize::from_str_radix(end, 16).ok()?,
            permissions,
            offset,
            file: (device, inode),
            name: original_of(name, inode).unwrap_or_else(|| name.to_owned()),
        })
    }
}
