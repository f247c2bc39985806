//! Starts a program so that nothing of the real computer can change its run.

use super::loader::copy_for_other_loader;
use super::process::TracedProcess;
use super::raw::{self, ARCH_SET_CPUID, Preparation};
use super::thread::{Lost, Tracee, forbidden};
use super::vdso::{self, PAGE_BYTES, SCRATCH_ADDRESS, Vdso};
use super::{Filter, Processor, REMEDY, errno, flags, word};
use libc::*;
use nix::errno::Errno;
use nix::sys::ptrace::{self, Options};
use std::collections::BTreeMap;
use std::ffi::CString;
use std::fs::File;
use std::os::fd::AsFd;
use syscalls::Sysno;

pub(crate) const STACK_BYTES: u64 = 8 << 20;
/// The private memory that a process can write to. It includes the whole stack of each thread, but no large mapping with
/// `MAP_NORESERVE`.
const MAX_DATA_BYTES: u64 = 16 << 30;
/// The entries of the auxiliary vector, in their order. Each version of Linux has other ones.
#[rustfmt::skip]
const AUXILIARY_KINDS: [u64; 21] = [
    AT_SYSINFO_EHDR, AT_MINSIGSTKSZ, AT_HWCAP, AT_PAGESZ, AT_CLKTCK, AT_PHDR, AT_PHENT, AT_PHNUM, AT_BASE, AT_FLAGS, AT_ENTRY,
    AT_UID, AT_EUID, AT_GID, AT_EGID, AT_SECURE, AT_RANDOM, AT_HWCAP2, AT_EXECFN, AT_PLATFORM, AT_NULL,
];

/// A program, and what it finds on its stack.
pub(crate) struct Image<'a> {
    pub(crate) file: &'a File,
    /// The path by which it was started.
    pub(crate) path: &'a CString,
    pub(crate) arguments: &'a [CString],
    pub(crate) environment: &'a [CString],
    pub(crate) random_bytes: &'a [u8],
    /// `None` if Linux takes the loader that the program names.
    pub(crate) loader: Option<&'a File>,
    pub(crate) real_user: u32,
    pub(crate) user: u32,
    pub(crate) group: u32,
    pub(crate) processor: Processor,
}

/// Returns a process whose thread is at its first instruction, or the error of `execve`.
pub(crate) fn launch(
    image: &Image<'_>,
    vdso: &Vdso,
    filter: &Filter,
) -> Result<Result<(TracedProcess, Tracee), Errno>, Lost> {
    let arguments = Vec::from_iter(image.arguments.iter().map(CString::as_c_str));
    let environment = Vec::from_iter(image.environment.iter().map(CString::as_c_str));
    // The size of the stack decides where mappings begin.
    let limits = [(RLIMIT_STACK, STACK_BYTES), (RLIMIT_DATA, MAX_DATA_BYTES), (RLIMIT_CORE, 0)];
    let copy = image.loader.map(|_| copy_for_other_loader(image.file)).transpose();
    let copy = copy.map_err(|error| Lost(format!("cannot be copied for its loader: {error}")))?;
    let program = copy.as_deref().unwrap_or(image.file);
    let loader = image.loader.map(File::as_fd);
    let spawned =
        raw::spawn(program.as_fd(), loader, vdso.file.as_fd(), [&arguments, &environment], &limits);
    let id = match spawned {
        Ok(id) => id,
        Err((Preparation::Execute, error)) => return refusal(errno(error.into_raw())).map(Err),
        Err((Preparation::SetLimits, _)) => {
            let what = "needs a stack of 8 MiB and 16 GiB of addresses for data. Raise `ulimit -H -s` and `ulimit -H -d`";
            return Err(Lost(what.to_owned()));
        }
        Err((Preparation::Call(number), error)) => {
            return Err(forbidden(number, errno(error.into_raw())));
        }
    };
    let process = TracedProcess::new(id);
    let mut tracee = Tracee::adopt(id, id, image.processor)?;
    tracee.finish_call(Ok(0));
    let options = Options::PTRACE_O_EXITKILL
        | Options::PTRACE_O_TRACESECCOMP
        | Options::PTRACE_O_TRACESYSGOOD
        | Options::PTRACE_O_TRACECLONE
        | Options::PTRACE_O_TRACEFORK;
    ptrace::setoptions(id, options).map_err(Lost::after)?;
    tracee.map_vdso()?;
    tracee.close_off(filter)?;
    tracee
        .rewrite_auxiliary_vector(image)
        .map_err(|code| forbidden(Sysno::process_vm_readv, code))?;
    Ok(Ok((process, tracee)))
}

/// Tells the errors that a program's file or arguments cause from those of the real computer.
fn refusal(code: Errno) -> Result<Errno, Lost> {
    if matches!(
        code,
        Errno::ENOEXEC | Errno::ENOENT | Errno::E2BIG | Errno::ELIBBAD | Errno::EINVAL
    ) {
        return Ok(code);
    }
    let error = std::io::Error::from(code);
    Err(Lost(format!("cannot be started on this computer: {error}. {REMEDY}")))
}

impl Tracee {
    fn map_vdso(&mut self) -> Result<(), Lost> {
        const CODE_SEGMENT_OF_64_BITS: u64 = 0x33;
        const SYSCALL_AND_INT3: c_long = 0x00cc_050f;
        if self.registers.cs != CODE_SEGMENT_OF_64_BITS {
            return Err(Lost("is a program of 32 bits, which is not simulated".to_owned()));
        }
        // Until the vDSO is there, the first instructions of the program stand in for it.
        let entry = word(self.registers.rip);
        let pointer = std::ptr::without_provenance_mut(entry);
        let original = ptrace::read(self.thread, pointer).map_err(Lost::after)?;
        ptrace::write(self.thread, pointer, SYSCALL_AND_INT3).map_err(Lost::after)?;
        for (offset, access) in [(0, PROT_EXEC), (PAGE_BYTES, PROT_WRITE)] {
            let access = flags(PROT_READ | access);
            let sharing = flags(MAP_SHARED | MAP_FIXED_NOREPLACE);
            let arguments = [vdso::ADDRESS + offset, PAGE_BYTES, access, sharing, 0, offset];
            self.inject_at(entry, Sysno::mmap, &arguments)?
                .map_err(|code| forbidden(Sysno::mmap, code))?;
        }
        ptrace::write(self.thread, pointer, original).map_err(Lost::after)
    }

    /// Takes away the last descriptor, and lets all further calls stop.
    fn close_off(&mut self, filter: &Filter) -> Result<(), Lost> {
        self.require(Sysno::close, &[0])?;
        self.put_scratch(&[0; 8])?;
        self.require(Sysno::rt_sigprocmask, &[flags(SIG_SETMASK), SCRATCH_ADDRESS, 0, 8])?;
        // Not all processors can trap `cpuid`. On the others, only `libstdc++` is kept from finding `rdrand`.
        _ = self.inject(Sysno::arch_prctl, &[ARCH_SET_CPUID, 0])?;
        self.start_ticks()?;
        self.add_filter(filter)
    }

    /// Lets the thread stop also at the calls that its first filter passes. Linux keeps that for its later children, and cannot
    /// undo it. The thread's last call must be finished.
    pub(crate) fn stop_at_each_call(&mut self) -> Result<(), Lost> {
        if std::mem::replace(&mut self.stops_at_each_call, true) {
            return Ok(());
        }
        self.add_filter(&Filter::passing(&[]))
    }

    fn add_filter(&mut self, filter: &Filter) -> Result<(), Lost> {
        let instructions = filter.instructions();
        let header = [
            instructions.len() / size_of::<sock_filter>(),
            SCRATCH_ADDRESS + size_of::<sock_fprog>(),
        ];
        self.put_scratch(&[bytemuck::bytes_of(&header), instructions].concat())?;
        let mode = SECCOMP_SET_MODE_FILTER as usize;
        self.require(Sysno::seccomp, &[mode, 0, SCRATCH_ADDRESS]).map(drop)
    }

    /// Replaces the facts that Linux has put after the arguments and the environment. Above them lie the random bytes, whose place
    /// is the same on each computer. The path of the program goes below those.
    fn rewrite_auxiliary_vector(&mut self, image: &Image<'_>) -> Result<(), Errno> {
        let memory = self.memory();
        let old_stack = word(self.registers.rsp);
        let argument_count: usize = memory.read(old_stack)?;
        let mut words: Vec<u64> =
            memory.read_array(old_stack, 1 + argument_count + 1 + image.environment.len() + 1)?;
        let mut real_values = BTreeMap::new();
        let mut next = old_stack + 8 * words.len();
        while !real_values.contains_key(&AT_NULL) {
            let [kind, value]: [u64; 2] = memory.read(next)?;
            real_values.insert(kind, value);
            next += 16;
        }
        let random_address = word(*real_values.get(&AT_RANDOM).ok_or(Errno::EINVAL)?);
        let path = image.path.as_bytes_with_nul();
        let path_address = random_address - path.len();
        for kind in AUXILIARY_KINDS {
            let value = match kind {
                AT_SYSINFO_EHDR => vdso::ADDRESS as u64,
                AT_UID => image.real_user.into(),
                AT_EUID => image.user.into(),
                AT_GID | AT_EGID => image.group.into(),
                AT_SECURE => (image.real_user != image.user).into(),
                AT_EXECFN => path_address as u64,
                _ => image
                    .processor
                    .auxiliary_value(kind, real_values.get(&kind).copied().unwrap_or(0)),
            };
            words.extend([kind, value]);
        }
        let stack = (path_address - 8 * words.len()) / 16 * 16;
        self.registers.rsp = stack as u64;
        self.has_changed = true;
        memory.write_bytes(old_stack, &vec![0; random_address - old_stack])?;
        memory.write_bytes(stack, bytemuck::cast_slice(&words))?;
        memory.write_bytes(path_address, &[path, image.random_bytes].concat())
    }
}
