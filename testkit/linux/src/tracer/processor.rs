//! The processor that programs see. Libraries choose their code and the sizes of their buffers by it, which changes a run.

use super::raw;
use std::arch::x86_64::__cpuid_count;
use std::sync::LazyLock;

/// The results of `cpuid` in `eax`, `ebx`, `ecx` and `edx`.
pub(super) type Registers = [u32; 4];

const NAME: &str = "Simulated x86-64-v3";
const FLAGS: &str = "fpu tsc cx8 cmov clflush mmx fxsr sse sse2 syscall nx rdtscp lm pni pclmulqdq ssse3 fma cx16 sse4_1 sse4_2 \
    movbe popcnt aes xsave avx f16c lahf_lm abm bmi1 avx2 bmi2 xsavec";
/// The bits of these flags, after their leaf and subleaf. Beside x86-64-v3 they have AES, PCLMULQDQ and XSAVEC, as all recent
/// processors do.
const FEATURES: [(u32, u32, Registers); 4] = [
    (1, 0, [0, 0, 0x3ed8_3203, 0x0788_8111]),
    (7, 0, [0, 0x128, 0, 0]),
    (0xd, 1, [0x2, 0, 0, 0]),
    (0x8000_0001, 0, [0, 0, 0x21, 0x2810_0800]),
];
/// `xsave` stores the real registers, so its area must have room for those of all processors, including AVX-512 and AMX.
const XSAVE_BYTES: u32 = 11_008;
/// The room that the frame of a signal needs with those registers.
const SIGNAL_FRAME_BYTES: u64 = 12_288;

static CAN_BE_FIXED: LazyLock<bool> = LazyLock::new(|| {
    let has_all = |(leaf, subleaf, wanted): (u32, u32, Registers)| {
        wanted.into_iter().zip(real(leaf, subleaf)).all(|(wanted, real)| wanted & !real == 0)
    };
    raw::can_trap_cpuid() && FEATURES.into_iter().all(has_all)
});

#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Processor {
    Fixed,
    Real,
}

impl Processor {
    /// Returns the fixed processor if this computer allows that.
    pub(crate) fn usual() -> Self {
        if *CAN_BE_FIXED { Self::Fixed } else { Self::Real }
    }

    pub(crate) fn name(self) -> String {
        let words = [2, 3, 4].map(|part| self.cpuid(0x8000_0000 + part, 0));
        let name = String::from_utf8_lossy(bytemuck::bytes_of(&words));
        let [signature, ..] = self.cpuid(1, 0);
        format!("{} (model {signature:#x})", name.trim_matches(['\0', ' ']))
    }

    /// Returns the flags for `/proc/cpuinfo`.
    pub(crate) const fn flags(self) -> &'static str {
        match self {
            Self::Fixed => FLAGS,
            Self::Real => "fpu tsc cmov mmx sse sse2",
        }
    }

    /// Takes an entry that Linux has put into the auxiliary vector, and returns the value for a program.
    pub(super) fn auxiliary_value(self, kind: u64, real_value: u64) -> u64 {
        match (self, kind) {
            (Self::Fixed, libc::AT_HWCAP) => fixed(1, 0)[3].into(),
            (Self::Fixed, libc::AT_HWCAP2) => 0,
            (_, libc::AT_MINSIGSTKSZ) => real_value.max(SIGNAL_FRAME_BYTES),
            _ => real_value,
        }
    }

    pub(super) fn cpuid(self, leaf: u32, subleaf: u32) -> Registers {
        match self {
            Self::Fixed => fixed(leaf, subleaf),
            Self::Real => real(leaf, subleaf),
        }
    }
}

/// Describes a processor of Intel with one core.
fn fixed(leaf: u32, subleaf: u32) -> Registers {
    let has_subleaves = matches!(leaf, 4 | 7 | 0xd);
    let subleaf = if has_subleaves { subleaf } else { 0 };
    let word = |text: &[u8; 4]| u32::from_le_bytes(*text);
    let mut registers = match (leaf, subleaf) {
        (0, _) => [0xd, word(b"Genu"), word(b"ntel"), word(b"ineI")],
        // The model is Haswell, with cache lines of 64 bytes.
        (1, _) => [0x0003_06c3, 0x0001_0800, 0, 0],
        // This refers to leaf 4, which has caches of 32 KiB for data and for code, of 256 KiB and of 8 MiB.
        (2, _) => [0xff01, 0, 0, 0],
        (4, 0) => [0x121, 0x01c0_003f, 0x3f, 0],
        (4, 1) => [0x122, 0x01c0_003f, 0x3f, 0],
        (4, 2) => [0x143, 0x01c0_003f, 0x1ff, 0],
        (4, 3) => [0x163, 0x03c0_003f, 0x1fff, 0],
        (0xd, 0) => [0x7, XSAVE_BYTES, XSAVE_BYTES, 0],
        (0xd, 1) => [0, XSAVE_BYTES, 0, 0],
        (0xd, part) => part_of_xsave(part),
        (0x8000_0000, _) => [0x8000_0008, 0, 0, 0],
        (0x8000_0002..=0x8000_0004, _) => {
            let mut name = [[0; 16]; 3];
            name.as_flattened_mut()[..NAME.len()].copy_from_slice(NAME.as_bytes());
            bytemuck::cast::<[u8; 16], _>(name[(leaf - 0x8000_0002) as usize])
        }
        // The second cache again, a steady time stamp counter, and the widths of addresses.
        (0x8000_0006, _) => [0, 0, 0x0100_6040, 0],
        (0x8000_0007, _) => [0, 0, 0, 0x100],
        (0x8000_0008, _) => [0x3027, 0, 0, 0],
        _ => [0; 4],
    };
    if let Some((.., features)) = FEATURES.iter().find(|it| (it.0, it.1) == (leaf, subleaf)) {
        for (register, bits) in registers.iter_mut().zip(features) {
            *register |= bits;
        }
    }
    registers
}

/// Returns the size, the offset and the flag of alignment of each group of registers that glibc may save.
const fn part_of_xsave(part: u32) -> Registers {
    match part {
        2 => [256, 576, 0, 0],
        3 => [64, 960, 0, 0],
        5 => [64, 1_088, 0, 0],
        6 => [512, 1_152, 0, 0],
        7 => [1_024, 1_664, 0, 0],
        17 => [64, 2_752, 2, 0],
        18 => [8_192, 2_816, 2, 0],
        19 => [128, 960, 0, 0],
        _ => [0; 4],
    }
}

/// Describes the real processor, without the number of the core and without the instructions that no run could repeat.
fn real(leaf: u32, subleaf: u32) -> Registers {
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
        0x1a | 0x8000_001e => return [0; 4],
        _ => {}
    }
    [result.eax, result.ebx, result.ecx, result.edx]
}
