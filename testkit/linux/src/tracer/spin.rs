//! Tells a thread that spins from one that computes.
//!
//! Threads take turns only at system calls, so a thread that spins for another one would wait forever. Real time says when to
//! look, but not what is found: a spin is left at the same instruction in each run, and any other thread just goes on.

use super::raw::{self, Until};
use super::thread::{Lost, Tracee, TraceeStop};
use iced_x86::{Decoder, DecoderOptions, OpKind, Register};
use libc::{SIGSTOP, SIGTRAP, user_regs_struct};
use nix::sys::ptrace::{self, regset::NT_PRFPREG};
use std::cmp::Reverse;
use std::collections::BTreeMap;

/// The most instructions of one turn of a spin.
const MAX_PERIOD: usize = 512;
/// The part of the stack that must repeat, too. It begins with the 128 bytes that a function may use below the stack pointer.
const STACK_WORDS: usize = 64;
/// The number of instructions among which [`Tracee::find_loop`] looks.
const SAMPLE_STEPS: usize = 20_000;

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
/// The bytes of `syscall`.
const CALL_INSTRUCTION: [u8; 2] = [0x0f, 0x05];

/// The instruction pointer, the flags, the general registers, and the memory that the next instruction may change.
type Position = [u64; 19];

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
            if let Err(stop) = self.step()? {
                return Ok(Err(stop));
            }
            let position = self.position();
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
            if let Err(stop) = self.step()? {
                return Ok(Err(stop));
            }
            if self.position() != turn[index % turn.len()] {
                return Ok(Ok(false));
            }
        }
        Ok(Ok(true))
    }

    /// Returns the lowest address in the outermost function that the thread passes again and again. It ruins the thread.
    pub(crate) fn find_loop(&mut self) -> Result<Option<u64>, Lost> {
        let mut visits = BTreeMap::new();
        for _ in 0..SAMPLE_STEPS {
            if self.step()?.is_err() {
                return Ok(None);
            }
            *visits.entry((Reverse(self.registers.rsp), self.registers.rip)).or_insert(0) += 1;
        }
        Ok(visits.into_iter().find(|(_, count)| *count >= 3).map(|((_, address), _)| address))
    }

    /// Carries out one instruction.
    pub(super) fn step(&mut self) -> Result<Look<()>, Lost> {
        let before = self.registers.rip;
        loop {
            let stop = self.proceed(Until::NextInstruction, 0)?;
            // A call leaves the flags in `r11`. Those must not show that real time has caused a look.
            if self.has_made_call_at(before) {
                self.registers.r11 &= !TRAP_FLAG;
                self.has_changed = true;
            }
            match stop {
                // A breakpoint is one byte long, and has the same signal as a step.
                TraceeStop::Signal(SIGTRAP)
                    if self.registers.rip == before + 1
                        && raw::signal_info(self.thread)?.code == libc::SI_KERNEL =>
                {
                    return Ok(Err(stop));
                }
                TraceeStop::Signal(SIGTRAP) => return Ok(Ok(())),
                TraceeStop::Signal(SIGSTOP) => {}
                other => return Ok(Err(other)),
            }
        }
    }

    /// A call leaves the next address in `rcx`. So does a jump through that register, and `r11` then has the program's data.
    fn has_made_call_at(&self, address: u64) -> bool {
        self.registers.rcx == self.registers.rip
            && self.memory().read(super::word(address)) == Ok(CALL_INSTRUCTION)
    }

    fn position(&self) -> Position {
        let user_regs_struct { rip, rax, rbx, rcx, rdx, rsi, rdi, rbp, rsp, .. } = self.registers;
        let user_regs_struct { r8, r9, r10, r11, r12, r13, r14, r15, .. } = self.registers;
        // This is the order of their numbers in instructions.
        let general =
            [rax, rcx, rdx, rbx, rsp, rbp, rsi, rdi, r8, r9, r10, r11, r12, r13, r14, r15];
        let mut position = [0; 19];
        position[0] = rip;
        position[1] = self.registers.eflags & STATUS_FLAGS;
        position[2..18].copy_from_slice(&general);
        position[18] = self.destination(&general).unwrap_or(0);
        position
    }

    /// Reads the memory in the first operand of the next instruction. A loop may count there, and in no register.
    fn destination(&self, general: &[u64; 16]) -> Option<u64> {
        let code: [u8; 15] = self.memory().read(super::word(self.registers.rip)).ok()?;
        let instruction =
            Decoder::with_ip(64, &code, self.registers.rip, DecoderOptions::NONE).decode();
        if instruction.op0_kind() != OpKind::Memory {
            return None;
        }
        let address = instruction.virtual_address(0, 0, |register, _, _| match register {
            Register::FS => Some(self.registers.fs_base),
            Register::CS | Register::DS | Register::ES | Register::SS => Some(0),
            _ => general.get((register as usize).checked_sub(Register::RAX as usize)?).copied(),
        })?;
        self.memory().read(super::word(address)).ok()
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
