//! Batches as bytes, for pipes and plain files.
//!
//! A change is the line `put KEY LENGTH` followed by the bytes of the value, or the line `remove KEY`. The line `end` follows
//! the last change.

use crate::{Batch, Data, Result};
use std::io::BufRead;

/// Returns the bytes of a batch.
pub fn encode(batch: &Batch) -> Vec<u8> {
    let mut bytes = Vec::new();
    for (key, value) in batch {
        match value {
            Some(value) => {
                bytes.extend_from_slice(format!("put {key} {}\n", value.len()).as_bytes());
                bytes.extend_from_slice(value);
            }
            None => bytes.extend_from_slice(format!("remove {key}\n").as_bytes()),
        }
    }
    bytes.extend_from_slice(b"end\n");
    bytes
}

/// Reads one batch, and returns the data that it leaves in an empty engine.
///
/// # Errors
/// If the input cannot be read, ends early, or is no batch.
pub fn decode(input: &mut impl BufRead) -> Result<Data> {
    let mut data = Data::new();
    loop {
        let mut line = String::new();
        input.read_line(&mut line)?;
        let Some(line) = line.strip_suffix('\n') else { return Err(ENDS_EARLY.into()) };
        match Vec::from_iter(line.split(' '))[..] {
            ["put", key, length] => {
                let mut value = vec![0; length.parse()?];
                input.read_exact(&mut value).map_err(|error| format!("{ENDS_EARLY}: {error}"))?;
                data.insert(key.to_owned(), value);
            }
            ["remove", _] => {}
            ["end"] => return Ok(data),
            _ => return Err(format!("the data has the unknown line {line:?}").into()),
        }
    }
}

const ENDS_EARLY: &str = "the data ends early";
