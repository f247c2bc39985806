//! The instructions whose results differ between runs. They trap, and the tracer gives their results.

use super::random_device::{CPUID, REPLACED_CPUID};
use super::raw;
use super::thread::{Event, Lost, Tracee};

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
                Ok(CPUID | REPLACED_CPUID) => {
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
        let [eax, ebx, ecx, edx] =
            self.processor.cpuid(self.registers.rax as u32, self.registers.rcx as u32);
        self.registers.rax = eax.into();
        self.registers.rbx = ebx.into();
        self.registers.rcx = ecx.into();
        self.registers.rdx = edx.into();
        self.registers.rip += 2;
        self.has_changed = true;
    }
}
