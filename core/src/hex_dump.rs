//! Prints bytes for people: in one short line, or in full.

use crate::FingerprintHasher;
use alloc::format;
use alloc::string::String;
use alloc::vec::Vec;
use core::fmt::{self, Display, Write as _};

const BYTES_PER_LINE: usize = 16;
/// The most bytes that a short line shows in full.
const MAX_TEXT_BYTES: usize = 96;
const MAX_BINARY_BYTES: usize = 32;
/// The fewest letters and digits of a word that is shown among long bytes. Compressed bytes often look like a few letters.
const MIN_WORD: usize = 6;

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

/// Prints bytes in one short line. Text stays text, with escapes for a few other bytes. Of long bytes, it prints both ends and the
/// length, or else the words among them.
#[derive(Clone, Copy, Debug)]
pub struct ShortBytes<'b>(pub &'b [u8]);

impl ShortBytes<'_> {
    /// Returns true if some of the bytes are not printed.
    #[must_use]
    pub fn is_cut(self) -> bool {
        self.0.len() > if self.is_mostly_text() { MAX_TEXT_BYTES } else { MAX_BINARY_BYTES }
    }

    fn is_mostly_text(self) -> bool {
        let count = self.0.len().min(MAX_TEXT_BYTES);
        is_mostly_text(&self.0[..count]) && is_mostly_text(&self.0[self.0.len() - count..])
    }
}

fn is_mostly_text(bytes: &[u8]) -> bool {
    let characters = bytes.utf8_chunks().flat_map(|chunk| chunk.valid().chars());
    let text_bytes: usize = characters.filter(|it| is_text(*it)).map(char::len_utf8).sum();
    // The bytes of a short number often happen to be letters.
    text_bytes == bytes.len() || (text_bytes >= 5 && 5 * text_bytes > 3 * bytes.len())
}

fn is_text(character: char) -> bool {
    let is_printed = !character.is_control() || "\r\n\t".contains(character);
    is_printed && character != char::REPLACEMENT_CHARACTER
}

fn write_escaped(f: &mut fmt::Formatter<'_>, bytes: &[u8]) -> fmt::Result {
    for chunk in bytes.utf8_chunks() {
        for character in chunk.valid().chars() {
            match character {
                '\'' => f.write_char(character)?,
                '\0'..='\x7f' if !is_text(character) => {
                    write!(f, "\\x{:02x}", u32::from(character))?
                }
                _ => write!(f, "{}", character.escape_debug())?,
            }
        }
        for byte in chunk.invalid() {
            write!(f, "\\x{byte:02x}")?;
        }
    }
    Ok(())
}

impl Display for ShortBytes<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let bytes = self.0;
        let length = bytes.len();
        if self.is_mostly_text() {
            f.write_char('"')?;
            if !self.is_cut() {
                write_escaped(f, bytes)?;
                return f.write_char('"');
            }
            write_escaped(f, &bytes[..MAX_TEXT_BYTES / 2])?;
            f.write_char('…')?;
            write_escaped(f, &bytes[length - MAX_TEXT_BYTES / 3..])?;
            return write!(f, "\" ({length} bytes)");
        }
        f.write_str("0x")?;
        let shown = if self.is_cut() { MAX_BINARY_BYTES / 2 } else { length };
        for byte in &bytes[..shown] {
            write!(f, "{byte:02x}")?;
        }
        let text = String::from_utf8_lossy(&bytes[..length.min(8 * MAX_TEXT_BYTES)]);
        let mut words = Vec::from_iter(text.split(|character| !is_text(character)));
        let min_word = if self.is_cut() { MIN_WORD } else { MIN_WORD / 2 };
        words.retain(|word| word.matches(char::is_alphanumeric).count() >= min_word);
        if self.is_cut() {
            let mut hasher = FingerprintHasher::new();
            hasher.add_bytes(bytes);
            write!(f, "… ({length} bytes, hash {:04x})", hasher.fingerprint().0 >> 112)?;
        }
        if !words.is_empty() {
            write!(f, " with {:?}", format!("{:.MAX_TEXT_BYTES$}", words.join("…")))?;
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn short_bytes_keep_text_and_the_words_among_other_bytes() {
        let long_text = "a".repeat(50) + &"b".repeat(50);
        let long_binary = [&[0xff; 40][..], b"balance"].concat();
        let cases: [(&[u8], &str); 6] = [
            (b"", r#""""#),
            (b"GET \"k\"\r\n", r#""GET \"k\"\r\n""#),
            (b"\0\x07PUT k=1", r#""\x00\x07PUT k=1""#),
            (&65_u32.to_be_bytes(), "0x00000041"),
            (long_text.as_bytes(), r#"a…bbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbb" (100 bytes)"#),
            (&long_binary, r#" with "balance""#),
        ];
        for (bytes, end) in cases {
            let shown = format!("{}", ShortBytes(bytes));
            assert!(shown.ends_with(end), "{shown}");
        }
    }
}
