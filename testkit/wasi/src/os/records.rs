//! The records and syncs of files on the simulated disk, as traces show them.

use interregnum_core::StableHash;
use std::fmt;

#[derive(Clone, StableHash)]
pub(crate) struct Record(pub(crate) interregnum_sim::files::Record);

impl fmt::Debug for Record {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Some((offset, bytes)) = self.0.written_bytes() else { return self.0.fmt(f) };
        // Binary records are often told apart by the texts in them.
        let texts = bytes.split(|byte| !(b' '..=b'~').contains(byte));
        let texts: Vec<_> =
            texts.filter(|text| text.len() > 2).map(String::from_utf8_lossy).collect();
        let text =
            if texts.is_empty() { format!("{} bytes", bytes.len()) } else { texts.join("·") };
        write!(f, "Data({} at {offset}B: {text})", self.0.path())
    }
}

#[derive(Clone, StableHash)]
pub(crate) struct Ticket {
    pub(crate) sync: interregnum_sim::files::Ticket,
    pub(crate) is_for_folder: bool,
}

impl fmt::Debug for Ticket {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.sync.fmt(f)
    }
}
