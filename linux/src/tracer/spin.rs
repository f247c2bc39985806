//! Tells a thread that spins from one that computes.
//!
//! Threads take turns only at system calls, so a thread that spins for another one would wait forever. Real time says when to
//! look, but not what is found: a spin is left at the same instruction in each run, and any other thread just goes on.

use super::raw::Until;
use super::thread::{Lost, Tracee, TraceeStop};
use libc::{SIGSTOP, SIGTRAP, user_regs_struct};
use nix::sys::ptrace::{self, regset::NT_PRFPREG};

/// The most instructions of one turn of a spin.
const MAX_PERIOD: usize = 512;
/// The part of the stack that must repeat, too. It begins with the 128 bytes that a function may use below the stack pointer.
const STACK_WORDS: usize = 64;

/// Decides when to look. A look takes as long as a few ticks, so the gaps grow.
pub(super) struct Suspicion {
    ticks: u64,
    next_look: u64,
}

impl Suspicion {
    pub(super) const fn new(has_just_spun: bool) -> Self {
        Self { ticks: 0, next_look: if has_just_spun { 0 } else { 3 } }
    }

    pub(super) const fn add_tick(&mut self) {
        self.ticks += 1;
    }

    pub(super) const fn is_due(&mut self) -> bool {
        if self.ticks < self.next_look {
            return false;
        }
        self.next_look = 3 + 4 * self.ticks;
        true
    }
}

/// The flags that arithmetic sets.
const STATUS_FLAGS: u64 = 0x8d5;
const TRAP_FLAG: u64 = 0x100;

/// The instruction pointer, the flags, and the general registers.
type Position = [u64; 18];

/// The error is the stop of a thread that has met a call or a fault meanwhile.
type Look<T> = Result<T, TraceeStop>;

impl Tracee {
    /// Steps through some instructions, and returns true if they repeat.
    pub(super) fn look_for_spin(&mut self) -> Result<Look<bool>, Lost> {
        // This is Brent's search for a cycle. `turn` begins at a position that may lie on it.
        let mut turn = Vec::new();
        let mut surroundings = Vec::new();
        let mut longest = 2;
        while longest <= MAX_PERIOD {
            let position = match self.step()? {
                Ok(position) => position,
                Err(stop) => return Ok(Err(stop)),
            };
            if turn.first() == Some(&position) && surroundings == self.surroundings()? {
                return self.step_to_lowest(&turn);
            }
            if turn.len() == longest {
                turn.clear();
                longest *= 2;
            }
            if turn.is_empty() {
                surroundings = self.surroundings()?;
            }
            turn.push(position);
        }
        Ok(Ok(false))
    }

    /// Returns false unless the whole turn comes twice more. A loop that counts in memory shows its progress only in a few
    /// instructions, or only in the flag for parity, whose pattern never comes three times in a row.
    fn step_to_lowest(&mut self, turn: &[Position]) -> Result<Look<bool>, Lost> {
        let lowest = (0..turn.len()).min_by_key(|index| turn[*index]).unwrap_or(0);
        for index in 1..=2 * turn.len() + lowest {
            match self.step()? {
                Ok(position) if position == turn[index % turn.len()] => {}
                Ok(_) => return Ok(Ok(false)),
                Err(stop) => return Ok(Err(stop)),
            }
        }
        Ok(Ok(true))
    }

    fn step(&mut self) -> Result<Look<Position>, Lost> {
        loop {
            let stop = self.proceed(Until::NextInstruction, 0)?;
            // A call leaves its own address in `rcx` and the flags in `r11`. Those must not show that real time has caused a look.
            if self.registers.rcx == self.registers.rip {
                self.registers.r11 &= !TRAP_FLAG;
                self.has_changed = true;
            }
            match stop {
                TraceeStop::Signal(SIGTRAP) => break,
                TraceeStop::Signal(SIGSTOP) => {}
                other => return Ok(Err(other)),
            }
        }
        let user_regs_struct { rip, rax, rbx, rcx, rdx, rsi, rdi, rbp, rsp, .. } = self.registers;
        let user_regs_struct { r8, r9, r10, r11, r12, r13, r14, r15, .. } = self.registers;
        let flags = self.registers.eflags & STATUS_FLAGS;
        Ok(Ok([
            rip, flags, rax, rbx, rcx, rdx, rsi, rdi, rbp, rsp, r8, r9, r10, r11, r12, r13, r14,
            r15,
        ]))
    }

    /// Returns the other places in which a loop that computes may keep its progress.
    fn surroundings(&self) -> Result<Vec<u32>, Lost> {
        let floats = ptrace::getregset::<NT_PRFPREG>(self.thread).map_err(Lost::after)?;
        let top = super::word(self.registers.rsp).wrapping_sub(128);
        let mut words = self.memory().read_array(top, 2 * STACK_WORDS).unwrap_or_default();
        words.extend(floats.st_space);
        words.extend(&floats.xmm_space);
        Ok(words)
    }
}
