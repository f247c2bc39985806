//! Unwinds the stacks of stopped threads by the `.eh_frame` of their binaries. Go, Java and interpreters keep their own frames
//! elsewhere, so their stacks are short or name only the interpreter.

use super::functions::{Elf, go_functions};
use super::{Mapping, Memory, Tracee, word};
use addr2line::Context;
use gimli::{
    BaseAddresses, CfaRule, CieOrFde, Dwarf, EhFrame, EhFrameOffset, EndianRcSlice, LittleEndian,
    RegisterRule, UnwindContext, UnwindSection, X86_64,
};
use interregnum_net::frames::Frame;
use object::{Object, ObjectKind, ObjectSection, ObjectSymbol, SymbolKind};
use std::collections::BTreeMap;
use std::convert::Infallible;

const MAX_DEPTH: usize = 64;

/// The binaries and libraries of one process. Each is read when a stack first needs it.
pub(crate) struct Binaries {
    mappings: Vec<Mapping>,
    loaded: BTreeMap<String, Option<Binary>>,
}

struct Binary {
    /// `None` if its debug information cannot be read. Compressed sections are not read.
    lines: Option<Context<EndianRcSlice<LittleEndian>>>,
    /// The size and the name of each function, by its address in the file.
    symbols: BTreeMap<u64, (u64, String)>,
    /// An address in the process, less the same address in the file.
    bias: u64,
    table: Vec<u8>,
    bases: BaseAddresses,
    /// The entries of `table`, by the first address of their function.
    entries: BTreeMap<u64, EhFrameOffset>,
}

#[derive(Clone, Copy)]
struct Registers {
    instruction: u64,
    stack: u64,
    frame: u64,
}

impl Binaries {
    pub(crate) const fn new(mappings: Vec<Mapping>) -> Self {
        Self { mappings, loaded: BTreeMap::new() }
    }

    /// Returns the frames that can be found, the innermost first.
    pub(crate) fn stack_of(&mut self, thread: &Tracee) -> Vec<Frame> {
        let memory = thread.memory();
        let all = &thread.registers;
        let mut registers = Registers { instruction: all.rip, stack: all.rsp, frame: all.rbp };
        let mut frames = Vec::new();
        for _ in 0..MAX_DEPTH {
            // The address follows the call, so it may already belong to the next line.
            let address = registers.instruction.wrapping_sub(1);
            let Some((mapping, binary)) = self.binary_at(address) else { break };
            let is_in_system_library = mapping.is_system_library();
            for (function, place) in binary.functions_at(address) {
                let mut frame = Frame::default();
                frame.function = function;
                frame.place = place;
                frame.is_in_system_library = is_in_system_library;
                frames.push(frame);
            }
            let Some(caller) = binary.caller(address, registers, memory) else { break };
            registers = caller;
        }
        frames
    }

    fn binary_at(&mut self, address: u64) -> Option<(&Mapping, &Binary)> {
        let path = &self.mappings.iter().find(|it| it.addresses.contains(&word(address)))?.name;
        let first = self.mappings.iter().find(|it| it.name == *path && it.offset == 0)?;
        let binary = self.loaded.entry(path.clone()).or_insert_with(|| Binary::load(first));
        Some((first, binary.as_ref()?))
    }
}

impl Binary {
    /// `first` is the mapping with the header of the file.
    fn load(first: &Mapping) -> Option<Self> {
        let bytes = std::fs::read(&first.name).ok()?;
        let file = Elf::parse(&*bytes).ok()?;
        let content_of = |name| {
            file.section_by_name(name)
                .and_then(|it| it.uncompressed_data().ok())
                .unwrap_or_default()
        };
        let Ok(dwarf) = Dwarf::load(|section| {
            Ok::<_, Infallible>(EndianRcSlice::new(content_of(section.name()).into(), LittleEndian))
        });
        let mut symbols = BTreeMap::new();
        for symbol in
            file.symbols().chain(file.dynamic_symbols()).filter(|it| it.kind() == SymbolKind::Text)
        {
            symbols.insert(
                symbol.address(),
                (symbol.size(), symbol.name().unwrap_or_default().to_owned()),
            );
        }
        for function in go_functions(&file).unwrap_or_default() {
            let size = function.addresses.end.saturating_sub(function.addresses.start);
            symbols.insert(function.addresses.start, (size, function.name.to_owned()));
        }
        let bias =
            if file.kind() == ObjectKind::Dynamic { first.addresses.start as u64 } else { 0 };
        let table_address =
            file.section_by_name(".eh_frame").map_or(0, |section| section.address());
        let mut binary = Self {
            lines: Context::from_dwarf(dwarf).ok(),
            symbols,
            bias,
            table: content_of(".eh_frame").into_owned(),
            bases: BaseAddresses::default().set_eh_frame(table_address.wrapping_add(bias)),
            entries: BTreeMap::new(),
        };
        binary.find_entries();
        Some(binary)
    }

    /// Stops at the first entry that cannot be read.
    fn find_entries(&mut self) -> Option<()> {
        let section = EhFrame::new(&self.table, LittleEndian);
        let mut entries = section.entries(&self.bases);
        while let Some(entry) = entries.next().ok()? {
            if let CieOrFde::Fde(partial) = entry {
                let entry = partial.parse(EhFrame::cie_from_offset).ok()?;
                self.entries.insert(entry.initial_address(), EhFrameOffset(entry.offset()));
            }
        }
        Some(())
    }

    /// Returns the function with this address, after those that are inlined there. Each comes with its file and line.
    fn functions_at(&self, address: u64) -> Vec<(String, String)> {
        let in_file = address.wrapping_sub(self.bias);
        let mut functions = Vec::new();
        if let Some(lines) = &self.lines
            && let Ok(mut frames) = lines.find_frames(in_file).skip_all_loads()
        {
            while let Ok(Some(frame)) = frames.next() {
                let name = frame.function.as_ref().and_then(|name| name.demangle().ok());
                let place =
                    frame.location.and_then(|it| Some(format!("{}:{}", it.file?, it.line?)));
                functions.push((name.unwrap_or_default().into_owned(), place.unwrap_or_default()));
            }
        }
        if functions.is_empty() {
            functions.push((self.symbol_of(in_file).unwrap_or_default(), String::new()));
        }
        functions
    }

    fn symbol_of(&self, in_file: u64) -> Option<String> {
        let (start, (size, name)) = self.symbols.range(..=in_file).next_back()?;
        if in_file - start >= *size {
            return None;
        }
        // The demangler would take a short name of C, such as `t`, for a type of C++.
        if !name.starts_with('_') {
            return Some(name.clone());
        }
        Some(addr2line::demangle_auto(name.into(), None).into_owned())
    }

    fn caller(&self, address: u64, registers: Registers, memory: Memory) -> Option<Registers> {
        let section = EhFrame::new(&self.table, LittleEndian);
        let (_, offset) = self.entries.range(..=address).next_back()?;
        let entry = section.fde_from_offset(&self.bases, *offset, EhFrame::cie_from_offset).ok()?;
        let mut context = UnwindContext::new();
        let row =
            entry.unwind_info_for_address(&section, &self.bases, &mut context, address).ok()?;
        let stack = match *row.cfa() {
            CfaRule::RegisterAndOffset { register: X86_64::RSP, offset } => {
                registers.stack.wrapping_add_signed(offset)
            }
            CfaRule::RegisterAndOffset { register: X86_64::RBP, offset } => {
                registers.frame.wrapping_add_signed(offset)
            }
            _ => return None,
        };
        let saved = |register| {
            let Some(RegisterRule::Offset(offset)) = row.register(register) else { return None };
            memory.read::<u64>(word(stack.wrapping_add_signed(offset))).ok()
        };
        let frame = saved(X86_64::RBP).unwrap_or(registers.frame);
        Some(Registers { instruction: saved(X86_64::RA)?, stack, frame })
    }
}
