//! The calls about the computer: its name, processors, memory and random bytes.

use super::call::{Call, Outcome};
use super::tasks::Tid;
use super::time::timespec;
use super::{Kernel, MEMORY_BYTES, RELEASE};
use nix::errno::Errno;

/// The answer of `membarrier` to a query, with one bit for each command.
const ALL_BARRIERS: usize = 0x7f;
const PAGE_BYTES: usize = 4096;
/// A longer request gets a short result, as on Linux when a signal arrives.
const MAX_RANDOM_BYTES: usize = 1 << 25;

pub(super) fn uname(kernel: &mut Kernel, call: &mut Call) -> Outcome {
    let buf = call.word(0);
    let texts = ["Linux", &kernel.launch.host_name, RELEASE, "#1 SMP", "x86_64", "(none)"];
    let mut fields = [[0_u8; 65]; 6];
    for (field, text) in fields.iter_mut().zip(texts) {
        let length = text.len().min(64);
        field[..length].copy_from_slice(&text.as_bytes()[..length]);
    }
    call.memory.write(buf, &fields)?;
    Ok(0)
}

pub(super) fn sysinfo(kernel: &mut Kernel, call: &mut Call) -> Outcome {
    let info = call.word(0);
    let mut words = [0_u64; size_of::<libc::sysinfo>() / 8];
    let mut set = |offset: usize, value| words[offset / 8] = value;
    set(std::mem::offset_of!(libc::sysinfo, uptime), timespec(kernel.uptime())[0]);
    set(std::mem::offset_of!(libc::sysinfo, totalram), MEMORY_BYTES);
    set(std::mem::offset_of!(libc::sysinfo, freeram), MEMORY_BYTES / 4 * 3);
    set(std::mem::offset_of!(libc::sysinfo, procs), kernel.threads.len() as u64);
    set(std::mem::offset_of!(libc::sysinfo, mem_unit), 1);
    call.memory.write(info, &words)?;
    Ok(0)
}

pub(super) fn getrandom(kernel: &mut Kernel, call: &mut Call) -> Outcome {
    let buf = call.word(0);
    let buflen = call.word(1);
    let flags = call.unsigned(2);
    if flags & !(libc::GRND_NONBLOCK | libc::GRND_RANDOM | libc::GRND_INSECURE) != 0 {
        return Err(Errno::EINVAL.into());
    }
    let bytes = kernel.random_bytes(buflen.min(MAX_RANDOM_BYTES));
    call.memory.write_bytes(buf, &bytes)?;
    Ok(bytes.len())
}

pub(super) fn getcpu(_: &mut Kernel, call: &mut Call) -> Outcome {
    let cpu = call.word(0);
    let node = call.word(1);
    call.memory.write_optional(cpu, &0_u32)?;
    call.memory.write_optional(node, &0_u32)?;
    Ok(0)
}

pub(super) fn sched_getaffinity(kernel: &mut Kernel, call: &mut Call) -> Outcome {
    let cpusetsize = call.word(1);
    let mask = call.word(2);
    let count = usize::from(kernel.launch.processors);
    let mut bits = vec![0_u8; 8 * count.div_ceil(64)];
    if cpusetsize < bits.len() || !cpusetsize.is_multiple_of(8) {
        return Err(Errno::EINVAL.into());
    }
    for processor in 0..count {
        bits[processor / 8] |= 1 << (processor % 8);
    }
    call.memory.write_bytes(mask, &bits)?;
    Ok(bits.len())
}

pub(super) fn sched_getparam(_: &mut Kernel, call: &mut Call) -> Outcome {
    let param = call.word(1);
    call.memory.write(param, &0_i32)?;
    Ok(0)
}

/// The call returns 20 minus the nice value. All threads of a process have the same one.
pub(super) fn getpriority(kernel: &mut Kernel, call: &mut Call) -> Outcome {
    let who = call.int(1);
    let process = kernel.threads.get(&Tid(who)).map_or(call.process, |thread| thread.process);
    Ok((20 - kernel.process(process).nice).unsigned_abs() as usize)
}

/// Unlike on Linux, a value may be lowered again, because another thread may have raised it.
pub(super) fn setpriority(kernel: &mut Kernel, call: &mut Call) -> Outcome {
    let who = call.int(1);
    let prio = call.int(2);
    let process = kernel.threads.get(&Tid(who)).map_or(call.process, |thread| thread.process);
    kernel.process_mut(process).nice = prio.clamp(-20, 19);
    Ok(0)
}

/// All other threads are stopped, so each barrier holds already.
pub(super) fn membarrier(_: &mut Kernel, call: &mut Call) -> Outcome {
    let cmd = call.int(0);
    Ok(if cmd == libc::MEMBARRIER_CMD_QUERY { ALL_BARRIERS } else { 0 })
}

/// Reports each mapped page as resident. The truth depends on the real computer.
pub(super) fn mincore(kernel: &mut Kernel, call: &mut Call) -> Outcome {
    let length = call.word(1);
    let vec = call.word(2);
    kernel.thread_mut(call.thread).tracee.carry_out()??;
    let pages = length.checked_next_multiple_of(PAGE_BYTES).ok_or(Errno::ENOMEM)? / PAGE_BYTES;
    call.memory.write_bytes(vec, &vec![1; pages])?;
    Ok(0)
}
