//! The instructions whose results differ between runs. They trap, and the tracer gives their results.

use super::raw;
use super::thread::{Event, Lost, Tracee};
use std::arch::x86_64::{__cpuid_count, CpuidResult};

#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Trapped {
    Rdtsc,
    Rdtscp,
}

impl Tracee {
    /// Returns `None` if the program need not learn of the signal at which the thread has stopped.
    pub(super) fn examine_fault(&mut self) -> Result<Option<Event>, Lost> {
        let info = raw::signal_info(self.thread)?;
        let is_from_outside = info.code <= 0;
        if is_from_outside {
            return Ok(None);
        }
        if info.signal == libc::SIGSEGV && info.code == libc::SI_KERNEL {
            let address = super::word(self.registers.rip);
            match self.memory().read::<[u8; 2]>(address) {
                Ok([0x0f, 0xa2]) => {
                    self.finish_cpuid();
                    return Ok(None);
                }
                Ok([0x0f, 0x31]) => return Ok(Some(Event::ReadsTimeStamp(Trapped::Rdtsc))),
                Ok([0x0f, 0x01]) if self.memory().read(address + 2) == Ok(0xf9_u8) => {
                    return Ok(Some(Event::ReadsTimeStamp(Trapped::Rdtscp)));
                }
                _ => {}
            }
        }
        Ok(Some(Event::Fault(info)))
    }

    pub(crate) fn finish_time_stamp(&mut self, instruction: Trapped, cycles: u64) {
        self.registers.rax = cycles & u64::from(u32::MAX);
        self.registers.rdx = cycles >> 32;
        self.registers.rip += 2;
        if instruction == Trapped::Rdtscp {
            self.registers.rcx = 0;
            self.registers.rip += 1;
        }
        self.has_changed = true;
    }

    #[expect(clippy::cast_possible_truncation, reason = "`cpuid` ignores the upper halves, too")]
    fn finish_cpuid(&mut self) {
        let result = cpuid(self.registers.rax as u32, self.registers.rcx as u32);
        self.registers.rax = result.eax.into();
        self.registers.rbx = result.ebx.into();
        self.registers.rcx = result.ecx.into();
        self.registers.rdx = result.edx.into();
        self.registers.rip += 2;
        self.has_changed = true;
    }
}

/// Describes the real processor, without the number of the core and without the instructions that no run could repeat.
fn cpuid(leaf: u32, subleaf: u32) -> CpuidResult {
    const RDRAND: u32 = 1 << 30;
    const RDSEED: u32 = 1 << 18;
    const TRANSACTIONS: u32 = 1 << 4 | 1 << 11;
    const RDPID: u32 = 1 << 22;
    const TIMED_PAUSES: u32 = 1 << 5;
    let was_trapped = raw::allow_own_cpuid();
    let mut result = __cpuid_count(leaf, subleaf);
    if was_trapped {
        raw::trap_own_cpuid();
    }
    match leaf {
        1 => {
            result.ebx &= 0x00ff_ffff;
            result.ecx &= !RDRAND;
        }
        7 if subleaf == 0 => {
            result.ebx &= !(RDSEED | TRANSACTIONS);
            result.ecx &= !(RDPID | TIMED_PAUSES);
        }
        0xb | 0x1f | 0x8000_0026 => result.edx = 0,
        0x1a | 0x8000_001e => result = CpuidResult { eax: 0, ebx: 0, ecx: 0, edx: 0 },
        _ => {}
    }
    result
}
