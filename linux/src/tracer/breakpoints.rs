//! Breakpoints in the code of a process.

use super::signal::SignalInfo;
use super::thread::{Event, Lost, Tracee};
use super::word;
use nix::sys::ptrace::{self, AddressType};
use std::collections::BTreeMap;

/// The instruction `int3`.
const TRAP: u8 = 0xcc;

/// The start of an instruction.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Site {
    pub(crate) address: u64,
    /// The bytes that are expected there. A program can unload a library, and use its addresses for something else.
    pub(crate) code: [u8; 8],
}

/// The bytes that the breakpoints of one address space have replaced. The methods need a stopped thread that uses it.
#[derive(Clone, Default)]
pub(crate) struct Breakpoints(BTreeMap<u64, u8>);

impl Breakpoints {
    /// Returns false if the process has other bytes there.
    pub(crate) fn insert(&mut self, thread: &Tracee, site: Site) -> bool {
        let fits = site.code[0] != TRAP && self.site_at(thread, site.address) == Some(site);
        if fits {
            self.0.insert(site.address, site.code[0]);
            thread.patch(site.address, TRAP);
        }
        fits
    }

    pub(crate) fn remove(&mut self, thread: &Tracee, address: u64) {
        if let Some(byte) = self.0.remove(&address) {
            thread.patch(address, byte);
        }
    }

    /// Reads the code as it would be without breakpoints.
    pub(crate) fn site_at(&self, thread: &Tracee, address: u64) -> Option<Site> {
        let mut code = thread.code_at(address)?;
        for (other, byte) in self.0.range(address..address.saturating_add(8)) {
            let found = &mut code[word(other - address)];
            if *found == TRAP {
                *found = *byte;
            }
        }
        Some(Site { address, code })
    }

    /// If a breakpoint has caused this fault, puts the thread back to its instruction, and returns the address.
    pub(crate) fn take_hit(&self, thread: &mut Tracee, fault: &SignalInfo) -> Option<u64> {
        let address = thread.registers.rip.wrapping_sub(1);
        if fault.signal != libc::SIGTRAP || !self.0.contains_key(&address) {
            return None;
        }
        thread.registers.rip = address;
        thread.has_changed = true;
        Some(address)
    }

    /// Lets a thread carry out the instruction under its breakpoint, which stays. Returns the event that this has caused.
    pub(crate) fn step_over(&self, thread: &mut Tracee) -> Result<Option<Event>, Lost> {
        let address = thread.registers.rip;
        thread.patch(address, self.0[&address]);
        let event = match thread.step()? {
            Ok(()) => None,
            Err(stop) => thread.event_of(stop)?,
        };
        thread.patch(address, TRAP);
        Ok(event)
    }
}

impl Tracee {
    pub(crate) const fn stack_pointer(&self) -> u64 {
        self.registers.rsp
    }

    fn code_at(&self, address: u64) -> Option<[u8; 8]> {
        ptrace::read(self.thread, word(address) as AddressType).ok().map(i64::to_le_bytes)
    }

    /// It fails only if the process is lost, which the next resumption reports.
    pub(super) fn patch(&self, address: u64, byte: u8) {
        if let Some(mut code) = self.code_at(address) {
            code[0] = byte;
            _ = ptrace::write(self.thread, word(address) as AddressType, i64::from_le_bytes(code));
        }
    }
}
