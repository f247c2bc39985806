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

/// The breakpoints of one address space. The methods need a stopped thread that uses it.
#[derive(Clone, Default)]
pub(crate) struct Breakpoints {
    /// The bytes that the present ones have replaced.
    replaced: BTreeMap<u64, u8>,
    /// The code at each address that has ever had one.
    known_code: BTreeMap<u64, [u8; 8]>,
}

impl Breakpoints {
    /// Returns false if the process has other bytes there.
    pub(crate) fn insert(&mut self, thread: &Tracee, site: Site) -> bool {
        // A copy of either breakpoint would not tell which byte it has replaced.
        let is_twin = |code: &[u8; 8]| code[0] != site.code[0] && code[1..] == site.code[1..];
        let fits = site.code[0] != TRAP
            && !self.known_code.values().any(is_twin)
            && self.site_at(thread, site.address) == Some(site);
        if fits {
            self.replaced.insert(site.address, site.code[0]);
            self.known_code.insert(site.address, site.code);
            thread.patch(site.address, TRAP);
        }
        fits
    }

    pub(crate) fn remove(&mut self, thread: &Tracee, address: u64) {
        if let Some(byte) = self.replaced.remove(&address) {
            thread.patch(address, byte);
        }
    }

    /// Reads the code as it would be without breakpoints.
    pub(crate) fn site_at(&self, thread: &Tracee, address: u64) -> Option<Site> {
        let mut code = thread.code_at(address)?;
        for (other, byte) in self.replaced.range(address..address.saturating_add(8)) {
            let found = &mut code[word(other - address)];
            if *found == TRAP {
                *found = *byte;
            }
        }
        Some(Site { address, code })
    }

    /// If a breakpoint has caused this fault, puts the thread back to its instruction, and returns the address.
    pub(crate) fn take_hit(
        &mut self,
        thread: &mut Tracee,
        fault: &SignalInfo,
    ) -> Result<Option<u64>, Lost> {
        let address = thread.registers.rip.wrapping_sub(1);
        if fault.signal != libc::SIGTRAP {
            return Ok(None);
        }
        if !self.replaced.contains_key(&address) {
            let Some(byte) = self.byte_under_copy(thread, address) else { return Ok(None) };
            thread.patch(address, byte);
            if thread.code_at(address).is_some_and(|code| code[0] == TRAP) {
                let what = "has copied a breakpoint of the simulator into shared memory that cannot be written";
                return Err(Lost(what.to_owned()));
            }
            thread.patch(address, TRAP);
            self.replaced.insert(address, byte);
        }
        thread.registers.rip = address;
        thread.has_changed = true;
        Ok(Some(address))
    }

    /// Returns the replaced byte if a program has copied its code to this address, and a breakpoint with it.
    fn byte_under_copy(&self, thread: &Tracee, address: u64) -> Option<u8> {
        let copy = thread.code_at(address).filter(|code| code[0] == TRAP)?;
        let is_original = |(start, code): &(&u64, &[u8; 8])| {
            let is_trap = |at: usize| {
                copy[at] == TRAP && self.known_code.contains_key(&(**start + at as u64))
            };
            (1..copy.len()).all(|at| copy[at] == code[at] || is_trap(at))
        };
        self.known_code.iter().find(is_original).map(|(_, code)| code[0])
    }

    /// Lets a thread carry out the instruction under its breakpoint, which stays. Returns the event that this has caused.
    pub(crate) fn step_over(&self, thread: &mut Tracee) -> Result<Option<Event>, Lost> {
        let address = thread.registers.rip;
        thread.patch(address, self.replaced[&address]);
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
