//! The calls about the computer: its name, processors, memory and random bytes.

use super::call::{Call, Handler, Outcome};
use super::dispatch::{is_absent, needs_root, succeeds};
use super::time::timespec;
use super::{Kernel, MEMORY_BYTES};
use libc::{EINVAL, ENOMEM};
use syscalls::Sysno;

pub(super) const CALLS: &[(Sysno, Handler)] = &[
    (Sysno::uname, uname),
    (Sysno::sysinfo, sysinfo),
    (Sysno::getrandom, getrandom),
    (Sysno::getcpu, getcpu),
    (Sysno::sched_getaffinity, sched_getaffinity),
    (Sysno::sched_getparam, sched_getparam),
    (Sysno::getpriority, |_, _| Ok(20)),
    (Sysno::membarrier, membarrier),
    (Sysno::mincore, mincore),
    // The filter lets the ordinary forms of these two pass.
    (Sysno::madvise, |_, _| Err(EINVAL.into())),
    (Sysno::arch_prctl, |_, _| Err(EINVAL.into())),
    // The seed alone decides which thread runs, and memory is never swapped.
    (Sysno::sched_setaffinity, succeeds),
    (Sysno::sched_getscheduler, succeeds),
    (Sysno::sched_setscheduler, succeeds),
    (Sysno::sched_setparam, succeeds),
    (Sysno::sched_get_priority_min, succeeds),
    (Sysno::sched_get_priority_max, succeeds),
    (Sysno::setpriority, succeeds),
    (Sysno::ioprio_get, succeeds),
    (Sysno::ioprio_set, succeeds),
    (Sysno::mlock, succeeds),
    (Sysno::mlock2, succeeds),
    (Sysno::mlockall, succeeds),
    (Sysno::munlock, succeeds),
    (Sysno::munlockall, succeeds),
    (Sysno::get_mempolicy, is_absent),
    (Sysno::set_mempolicy, is_absent),
    (Sysno::mbind, is_absent),
    (Sysno::pkey_alloc, is_absent),
    (Sysno::mseal, is_absent),
    (Sysno::map_shadow_stack, is_absent),
    (Sysno::sched_getattr, is_absent),
    (Sysno::sched_setattr, is_absent),
    (Sysno::rseq, is_absent),
    (Sysno::io_uring_setup, is_absent),
    (Sysno::io_setup, is_absent),
    (Sysno::perf_event_open, is_absent),
    (Sysno::userfaultfd, is_absent),
    (Sysno::landlock_create_ruleset, is_absent),
    (Sysno::adjtimex, is_absent),
    (Sysno::clock_adjtime, is_absent),
    (Sysno::seccomp, is_absent),
    (Sysno::personality, is_absent),
    (Sysno::kcmp, is_absent),
    (Sysno::keyctl, is_absent),
    (Sysno::move_pages, is_absent),
    (Sysno::process_madvise, is_absent),
    (Sysno::pkey_mprotect, is_absent),
    (Sysno::cachestat, is_absent),
    (Sysno::statmount, is_absent),
    (Sysno::sched_rr_get_interval, is_absent),
    (Sysno::bpf, needs_root),
    (Sysno::unshare, needs_root),
    (Sysno::clock_settime, needs_root),
    (Sysno::settimeofday, needs_root),
    (Sysno::sethostname, needs_root),
    (Sysno::mount, needs_root),
    (Sysno::reboot, needs_root),
];

const PAGE_BYTES: usize = 4096;
/// A longer request gets a short result, as on Linux when a signal arrives.
const MAX_RANDOM_BYTES: usize = 1 << 25;

fn uname(kernel: &mut Kernel, call: &mut Call) -> Outcome {
    let texts = ["Linux", &kernel.launch.host_name, "6.1.0", "#1 SMP", "x86_64", "(none)"];
    let mut fields = [[0_u8; 65]; 6];
    for (field, text) in fields.iter_mut().zip(texts) {
        let length = text.len().min(64);
        field[..length].copy_from_slice(&text.as_bytes()[..length]);
    }
    call.memory.write(call.word(0), &fields)?;
    Ok(0)
}

fn sysinfo(kernel: &mut Kernel, call: &mut Call) -> Outcome {
    let mut info = [0_u64; size_of::<libc::sysinfo>() / 8];
    let mut set = |offset: usize, value| info[offset / 8] = value;
    set(std::mem::offset_of!(libc::sysinfo, uptime), timespec(kernel.uptime())[0]);
    set(std::mem::offset_of!(libc::sysinfo, totalram), MEMORY_BYTES);
    set(std::mem::offset_of!(libc::sysinfo, freeram), MEMORY_BYTES / 4 * 3);
    set(std::mem::offset_of!(libc::sysinfo, procs), kernel.threads.len() as u64);
    set(std::mem::offset_of!(libc::sysinfo, mem_unit), 1);
    call.memory.write(call.word(0), &info)?;
    Ok(0)
}

fn getrandom(kernel: &mut Kernel, call: &mut Call) -> Outcome {
    if call.unsigned(2) & !(libc::GRND_NONBLOCK | libc::GRND_RANDOM | libc::GRND_INSECURE) != 0 {
        return Err(EINVAL.into());
    }
    let bytes = kernel.random_bytes(call.word(1).min(MAX_RANDOM_BYTES));
    call.memory.write_bytes(call.word(0), &bytes)?;
    Ok(bytes.len())
}

fn getcpu(_: &mut Kernel, call: &mut Call) -> Outcome {
    call.memory.write_optional(call.word(0), &0_u32)?;
    call.memory.write_optional(call.word(1), &0_u32)?;
    Ok(0)
}

fn sched_getaffinity(kernel: &mut Kernel, call: &mut Call) -> Outcome {
    let count = usize::from(kernel.launch.processors);
    let mut mask = vec![0_u8; 8 * count.div_ceil(64)];
    if call.word(1) < mask.len() || !call.word(1).is_multiple_of(8) {
        return Err(EINVAL.into());
    }
    for processor in 0..count {
        mask[processor / 8] |= 1 << (processor % 8);
    }
    call.memory.write_bytes(call.word(2), &mask)?;
    Ok(mask.len())
}

fn sched_getparam(_: &mut Kernel, call: &mut Call) -> Outcome {
    call.memory.write(call.word(1), &0_i32)?;
    Ok(0)
}

/// All other threads are stopped, so each barrier holds already.
fn membarrier(_: &mut Kernel, call: &mut Call) -> Outcome {
    const ALL_COMMANDS: usize = 0x7f;
    Ok(if call.int(0) == libc::MEMBARRIER_CMD_QUERY { ALL_COMMANDS } else { 0 })
}

/// Reports each mapped page as resident. The truth depends on the real computer.
fn mincore(kernel: &mut Kernel, call: &mut Call) -> Outcome {
    kernel.thread_mut(call.thread).tracee.carry_out()??;
    let pages = call.word(1).checked_next_multiple_of(PAGE_BYTES).ok_or(ENOMEM)? / PAGE_BYTES;
    call.memory.write_bytes(call.word(2), &vec![1; pages])?;
    Ok(0)
}
