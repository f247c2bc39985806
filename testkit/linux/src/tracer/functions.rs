//! Finds the functions of a binary, even of a stripped one. Its other bytes may be data, which must not be decoded.

use gimli::{BaseAddresses, CieOrFde, EhFrame, LittleEndian, UnwindSection};
use object::read::elf::ElfFile64;
use object::{Object, ObjectSection};
use std::ffi::CStr;
use std::ops::Range;

pub(super) type Elf<'f> = ElfFile64<'f, object::LittleEndian>;

/// The first words of the table of functions since Go 1.18, and since Go 1.20.
const GO_MAGIC_NUMBERS: [u32; 2] = [0xffff_fff0, 0xffff_fff1];

pub(super) struct Function<'f> {
    pub(super) addresses: Range<u64>,
    /// Only the functions of Go have their names here.
    pub(super) name: &'f str,
}

/// Returns the functions that `.eh_frame` describes, up to the first entry that cannot be read.
pub(super) fn unwindable_functions<'f>(file: &Elf<'f>) -> Vec<Function<'f>> {
    let mut functions = Vec::new();
    let Some(section) = file.section_by_name(".eh_frame") else { return functions };
    let bases = BaseAddresses::default().set_eh_frame(section.address());
    let table = EhFrame::new(section.data().unwrap_or_default(), LittleEndian);
    let mut entries = table.entries(&bases);
    while let Ok(Some(entry)) = entries.next() {
        // The entry for the return from a signal handler begins one byte before its first instruction.
        if let CieOrFde::Fde(partial) = entry
            && let Ok(entry) = partial.parse(EhFrame::cie_from_offset)
            && !entry.is_signal_trampoline()
        {
            let addresses = entry.initial_address()..entry.end_address();
            functions.push(Function { addresses, name: "" });
        }
    }
    functions
}

/// Returns `None` for a binary without Go, and for a table of an unknown version.
pub(super) fn go_functions<'f>(file: &Elf<'f>) -> Option<Vec<Function<'f>>> {
    let section = file.section_by_name(".gopclntab");
    let table = section.or_else(|| file.section_by_name(".data.rel.ro.gopclntab"))?.data().ok()?;
    let small = |at: usize| Some(u32::from_le_bytes(*table.get(at..)?.first_chunk()?));
    let large = |at: usize| Some(usize::from_le_bytes(*table.get(at..)?.first_chunk()?));
    if !GO_MAGIC_NUMBERS.contains(&small(0)?) {
        return None;
    }
    let count = large(8)?;
    let mut code_start = large(24)? as u64;
    let names = large(32)?.min(table.len());
    let entries = large(64)?.min(table.len());
    // Later versions leave the field empty. Without code of C, which has `.eh_frame`, that of Go comes first.
    if code_start == 0 && file.section_by_name(".eh_frame").is_none() {
        code_start = file.section_by_name(".text")?.address();
    }
    let mut functions = Vec::new();
    for index in 0..count {
        let entry = entries + 8 * index;
        let start = code_start.checked_add(small(entry)?.into())?;
        let end = code_start.checked_add(small(entry + 8)?.into())?;
        let details = entries + small(entry + 4)? as usize;
        let name = CStr::from_bytes_until_nul(table.get(names + small(details + 4)? as usize..)?);
        functions.push(Function { addresses: start..end, name: name.ok()?.to_str().ok()? });
    }
    (code_start != 0).then_some(functions)
}
