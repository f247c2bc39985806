//! The check that a storage engine keeps what it has acknowledged. The engine's program tells its operations in printed lines.

mod ledger;
#[cfg(test)]
mod tests;

use crate::node::logs::lines::{Line, escaped};
use interregnum_core::{Life, NodeId};
use ledger::{Changes, Ledger};
use std::collections::BTreeMap;
use std::fmt::{self, Debug};

const BEGIN: &str = "@begin";
const ACK: &str = "@ack";
const FOUND: &str = "@found";
/// The most characters of a name, a key or a value in a message.
const MAX_SHOWN_CHARS: usize = 60;

/// The operations of all nodes.
#[derive(Clone, Default)]
pub(crate) struct Ledgers(BTreeMap<NodeId, Ledger>);

impl Debug for Ledgers {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.fmt(f)
    }
}

impl Ledgers {
    /// Returns a verdict for a wrong line, and for `@found` after an acknowledgement.
    pub(crate) fn follow(&mut self, line: &Line) -> Option<Result<(), String>> {
        // A program may end in the middle of its list, after an error of its disk.
        if !line.is_whole {
            return None;
        }
        let mut words = line.text().split_ascii_whitespace();
        let first = words.next()?;
        if ![BEGIN, ACK, FOUND].contains(&first) {
            let word =
                [BEGIN, ACK].into_iter().find(|word| line.text().contains(&format!("{word} ")))?;
            return Some(Err(format!(
                "a line has other text before `{word}`; it is {}",
                quoted(line.text())
            )));
        }
        let ledger = self.0.entry(line.node).or_default();
        let result = if first == FOUND {
            ledger.listed_in = Some(line.life);
            pairs(words).and_then(|data| ledger.compare(&data))
        } else if first == BEGIN && line.life > Life(1) && ledger.listed_in != Some(line.life) {
            Err(format!(
                "an operation begins before this life has printed `{FOUND}`, so it could hide a loss"
            ))
        } else {
            follow_operation(ledger, first, words)
        };
        if result.is_ok() && (first != FOUND || !ledger.has_acknowledged()) {
            None
        } else {
            Some(result)
        }
    }
}

/// Returns true if a line lists the data of an engine.
pub(crate) fn lists_data(line: &Line) -> bool {
    line.is_whole && line.text().split_ascii_whitespace().next() == Some(FOUND)
}

fn follow_operation<'w>(
    ledger: &mut Ledger,
    first: &str,
    mut words: impl Iterator<Item = &'w str>,
) -> Result<(), String> {
    let Some(name) = words.next() else {
        return Err(format!("the line `{first}` lacks the name of its operation"));
    };
    let changes = pairs(words)?;
    match (first == BEGIN, changes.is_empty()) {
        (true, false) => {
            ledger.begin(name, changes);
            Ok(())
        }
        (true, true) => {
            Err(format!("an operation changes nothing; write `{BEGIN} NAME KEY=VALUE`"))
        }
        (false, true) => ledger.acknowledge(name),
        (false, false) => Err(format!("an acknowledgement has keys; write `{ACK} NAME`")),
    }
}

fn pairs<'w>(words: impl Iterator<Item = &'w str>) -> Result<Changes, String> {
    let mut pairs = Changes::new();
    for word in words {
        let Some((key, value)) = word.split_once('=') else {
            return Err(format!("a word is no pair; found {}, expected `KEY=VALUE`", quoted(word)));
        };
        if pairs.insert(key.into(), value.into()).is_some() {
            return Err(format!("a line has a key twice; it is {}", quoted(key)));
        }
    }
    Ok(pairs)
}

fn quoted(text: &str) -> String {
    format!("`{}`", escaped(text, MAX_SHOWN_CHARS))
}
