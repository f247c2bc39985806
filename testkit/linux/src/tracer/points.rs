//! Finds the points at which a thread can rest: around atomic instructions, and around the calls of functions that lock.
//!
//! Each such call has points of its own, which tells the callers of a lock apart. There is no point just after a lock is taken
//! or just before it is released, because a rest there would only let the other threads wait.

use super::functions::{Elf, Function, go_functions, unwindable_functions};
use super::{Mapping, Site, word};
use iced_x86::{Decoder, DecoderOptions, Instruction, Mnemonic, OpKind};
use object::{
    Object, ObjectKind, ObjectSegment, ObjectSymbol, ObjectSymbolTable, RelocationTarget,
};
use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, PoisonError};

/// A function up to this size that synchronises counts as a function that locks.
const MAX_WRAPPER_BYTES: u64 = 192;
/// The starts of the names of functions that synchronise, in C and in Go.
const SYNCHRONISING_NAMES: [&str; 10] = [
    "pthread_mutex_",
    "pthread_rwlock_",
    "pthread_spin_",
    "pthread_cond_",
    "sem_",
    "mtx_",
    "cnd_",
    "sync.",
    "runtime.chan",
    "runtime.select",
];
const GO_RUNTIME_NAMES: [&str; 4] = ["runtime", "internal/", "sync.", "syscall."];

/// The points of each binary that this process has met, by its device, its inode and its path.
static KNOWN_POINTS: Mutex<BTreeMap<FileName, Arc<Points>>> = Mutex::new(BTreeMap::new());

type FileName = ((u64, u64), String);

#[derive(Clone, Copy)]
pub(crate) struct Point {
    pub(crate) site: Site,
    /// True in the C library and in the runtime of Go, where a bug is unlikely.
    pub(crate) is_in_runtime: bool,
    /// True if the next instruction may take a lock or use a channel.
    pub(crate) is_before_lock: bool,
}

#[derive(Default)]
struct Points {
    /// Their addresses are those in the file.
    all: Vec<Point>,
    has_fixed_addresses: bool,
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Synchronisation {
    Acquires,
    Releases,
    /// It may take a lock, and may also release it again.
    MayAcquire,
    Other,
}

impl Synchronisation {
    fn of_name(name: &str) -> Option<Self> {
        if !SYNCHRONISING_NAMES.iter().any(|start| name.starts_with(start)) {
            return None;
        }
        let name = name.to_ascii_lowercase();
        Some(if name.ends_with("unlock") {
            Self::Releases
        } else if name.ends_with("lock") {
            Self::Acquires
        } else if name.starts_with("pthread_cond_") || name.starts_with("cnd_") {
            Self::Other
        } else {
            Self::MayAcquire
        })
    }

    const fn may_acquire(self) -> bool {
        matches!(self, Self::Acquires | Self::MayAcquire)
    }
}

/// Returns the points of the binaries and libraries of a process. Generated code has none.
pub(crate) fn points_in(mappings: &[Mapping]) -> Vec<Point> {
    let mut found = Vec::new();
    for first in mappings.iter().filter(|it| it.offset == 0 && it.name.starts_with('/')) {
        let code =
            Vec::from_iter(mappings.iter().filter(|it| it.file == first.file && it.is_code()));
        if code.is_empty() {
            continue;
        }
        let points = points_of_file(first);
        let bias = if points.has_fixed_addresses { 0 } else { first.addresses.start as u64 };
        for mut point in points.all.iter().copied() {
            point.site.address = point.site.address.wrapping_add(bias);
            point.is_in_runtime |= first.is_system_library();
            // A program may also map its binary as data.
            if code.iter().any(|it| it.addresses.contains(&word(point.site.address))) {
                found.push(point);
            }
        }
    }
    found
}

fn points_of_file(mapping: &Mapping) -> Arc<Points> {
    let mut known = KNOWN_POINTS.lock().unwrap_or_else(PoisonError::into_inner);
    let points = known.entry((mapping.file, mapping.name.clone())).or_insert_with(|| {
        let bytes = std::fs::read(&mapping.name).unwrap_or_default();
        Arc::new(Elf::parse(&*bytes).map(|file| find_points(&file)).unwrap_or_default())
    });
    Arc::clone(points)
}

fn find_points(file: &Elf<'_>) -> Points {
    let mut functions = unwindable_functions(file);
    functions.extend(go_functions(file).unwrap_or_default());
    let mut finder = Finder { file, targets: imported_functions(file) };
    for function in &functions {
        finder.note_if_it_locks(function);
    }
    let mut all = Vec::new();
    for function in &functions {
        let is_in_runtime = GO_RUNTIME_NAMES.iter().any(|start| function.name.starts_with(start));
        let instructions = finder.decode(function);
        for (index, instruction) in instructions.iter().enumerate() {
            let Some(kind) = finder.synchronisation_of(instruction) else { continue };
            // A jump is the stub of an imported function, whose callers have their own points.
            if instruction.mnemonic() == Mnemonic::Jmp {
                continue;
            }
            let mut addresses = Vec::new();
            if kind != Synchronisation::Releases {
                addresses.push(instruction.ip());
            }
            if kind != Synchronisation::Acquires {
                addresses.extend(instructions.get(index + 1).map(Instruction::ip));
            }
            for address in addresses {
                if let Some(code) = finder.bytes_at(address, 8).and_then(<[u8]>::first_chunk) {
                    let site = Site { address, code: *code };
                    let is_before_lock = kind.may_acquire() && address == instruction.ip();
                    all.push(Point { site, is_in_runtime, is_before_lock });
                }
            }
        }
    }
    Points { all, has_fixed_addresses: file.kind() != ObjectKind::Dynamic }
}

/// Returns the places at which the loader stores the addresses of functions that synchronise.
fn imported_functions(file: &Elf<'_>) -> BTreeMap<u64, Synchronisation> {
    let mut places = BTreeMap::new();
    let Some(symbols) = file.dynamic_symbol_table() else { return places };
    for (place, relocation) in file.dynamic_relocations().into_iter().flatten() {
        if let RelocationTarget::Symbol(index) = relocation.target()
            && let Ok(name) = symbols.symbol_by_index(index).and_then(|symbol| symbol.name())
            && let Some(kind) = Synchronisation::of_name(name)
        {
            places.insert(place, kind);
        }
    }
    places
}

struct Finder<'e, 'f> {
    file: &'e Elf<'f>,
    /// The addresses of the functions that lock, and the places that hold such addresses.
    targets: BTreeMap<u64, Synchronisation>,
}

impl<'f> Finder<'_, 'f> {
    fn bytes_at(&self, address: u64, length: u64) -> Option<&'f [u8]> {
        self.file.segments().find_map(|segment| segment.data_range(address, length).ok().flatten())
    }

    /// Returns nothing for a function with an invalid instruction, because it may have data among its code.
    fn decode(&self, function: &Function<'_>) -> Vec<Instruction> {
        let start = function.addresses.start;
        let length = function.addresses.end.saturating_sub(start);
        let code = self.bytes_at(start, length).unwrap_or_default();
        let mut instructions = Vec::new();
        for instruction in Decoder::with_ip(64, code, start, DecoderOptions::NONE) {
            if instruction.is_invalid() {
                return Vec::new();
            }
            instructions.push(instruction);
        }
        instructions
    }

    fn note_if_it_locks(&mut self, function: &Function<'_>) {
        let start = function.addresses.start;
        if let Some(kind) = Synchronisation::of_name(function.name) {
            self.targets.insert(start, kind);
            return;
        }
        let is_small = function.addresses.end.saturating_sub(start) <= MAX_WRAPPER_BYTES;
        let mut entry = start;
        for instruction in self.decode(function) {
            if let Some(kind) = self.synchronisation_of(&instruction) {
                // The stubs that jump to imported functions share one entry of `.eh_frame`.
                if instruction.mnemonic() == Mnemonic::Jmp {
                    self.targets.insert(entry, kind);
                }
                if is_small && !function.name.starts_with("runtime") {
                    let known = self.targets.entry(start).or_insert(Synchronisation::Other);
                    if *known == Synchronisation::Other && kind.may_acquire() {
                        *known = Synchronisation::MayAcquire;
                    }
                }
            }
            if instruction.mnemonic() != Mnemonic::Endbr64 {
                entry = instruction.next_ip();
            }
        }
    }

    fn synchronisation_of(&self, instruction: &Instruction) -> Option<Synchronisation> {
        let has_memory = [instruction.op0_kind(), instruction.op1_kind()].contains(&OpKind::Memory);
        match instruction.mnemonic() {
            Mnemonic::Call | Mnemonic::Jmp if instruction.is_ip_rel_memory_operand() => {
                self.targets.get(&instruction.ip_rel_memory_address()).copied()
            }
            Mnemonic::Call => self.targets.get(&instruction.near_branch_target()).copied(),
            Mnemonic::Cmpxchg if instruction.has_lock_prefix() => Some(Synchronisation::Acquires),
            // Go takes a read lock in this way.
            Mnemonic::Xadd if instruction.has_lock_prefix() => Some(Synchronisation::MayAcquire),
            Mnemonic::Xchg if has_memory => Some(Synchronisation::Other),
            _ => instruction.has_lock_prefix().then_some(Synchronisation::Other),
        }
    }
}
