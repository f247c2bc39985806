//! Prints bytes in full, for messages whose ordinary `Debug` shortens them.

use core::fmt::{self, Display, Write as _};

const BYTES_PER_LINE: usize = 16;

/// Prints a line for each 16 bytes, such as `at byte 32: 4f 4b 0a |OK.|`.
///
/// If two runs of a seed differ, the simulator shows the first line in which `{:#?}` of their messages differs. So a type that
/// shortens its bytes should print this if [`fmt::Formatter::alternate`] is true.
#[derive(Clone, Copy, Debug)]
pub struct HexDump<'b>(pub &'b [u8]);

impl Display for HexDump<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        for (index, line) in self.0.chunks(BYTES_PER_LINE).enumerate() {
            write!(f, "at byte {}:", index * BYTES_PER_LINE)?;
            for byte in line {
                write!(f, " {byte:02x}")?;
            }
            f.write_str(" |")?;
            for byte in line {
                let is_printable = byte.is_ascii_graphic() || *byte == b' ';
                f.write_char(if is_printable { char::from(*byte) } else { '.' })?;
            }
            f.write_str("|\n")?;
        }
        Ok(())
    }
}
