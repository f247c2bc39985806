//! The one-line summary of a node's state for traces.

use super::{Register, Rules};
use core::fmt;

impl<V: fmt::Debug, R: Rules> fmt::Display for Register<V, R> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        for (block, stored) in &self.blocks {
            match &stored.latest {
                Some(state) => {
                    write!(f, "{block:?}: {:?} of {}", state.value, state.written)?;
                    if state.ordered > state.written {
                        write!(f, ", {} ordered", state.ordered)?;
                    }
                }
                None => write!(f, "{block:?} lost")?,
            }
            f.write_str("; ")?;
        }
        write!(f, "calls {}; start {}", self.operations.len(), self.starts.current.0)?;
        if !self.starts.durable {
            f.write_str(", not yet durable")?;
        }
        if !self.starts.known {
            f.write_str("; its disk was replaced or erased")?;
        }
        Ok(())
    }
}
