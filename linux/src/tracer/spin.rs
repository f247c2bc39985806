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

/// The instruction pointer, and then the general registers.
type Position = [u64; 17];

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

    fn step_to_lowest(&mut self, turn: &[Position]) -> Result<Look<bool>, Lost> {
        let lowest = turn.iter().min();
        for _ in turn {
            match self.step()? {
                Ok(position) if Some(&position) == lowest => return Ok(Ok(true)),
                Ok(_) => {}
                Err(stop) => return Ok(Err(stop)),
            }
        }
        Ok(Ok(false))
    }

    fn step(&mut self) -> Result<Look<Position>, Lost> {
        loop {
            match self.proceed(Until::NextInstruction, 0)? {
                TraceeStop::Signal(SIGTRAP) => break,
                TraceeStop::Signal(SIGSTOP) => {}
                other => return Ok(Err(other)),
            }
        }
        let user_regs_struct { rip, rax, rbx, rcx, rdx, rsi, rdi, rbp, rsp, .. } = self.registers;
        let user_regs_struct { r8, r9, r10, r11, r12, r13, r14, r15, .. } = self.registers;
        Ok(Ok([rip, rax, rbx, rcx, rdx, rsi, rdi, rbp, rsp, r8, r9, r10, r11, r12, r13, r14, r15]))
    }

    /// Returns the other places in which a loop that computes may keep its progress.
    fn surroundings(&self) -> Result<Vec<u32>, Lost> {
        let floats = ptrace::getregset::<NT_PRFPREG>(self.thread)?;
        let top = super::word(self.registers.rsp).wrapping_sub(128);
        let mut words = self.memory().read_array(top, 2 * STACK_WORDS).unwrap_or_default();
        words.extend(floats.st_space);
        words.extend(&floats.xmm_space);
        Ok(words)
    }
}
