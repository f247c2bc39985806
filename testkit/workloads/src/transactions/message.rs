//! The transactions of `txn-list-append` as values and as JSON.

use interregnum_core::StableHash;
use interregnum_sim::check::transactions::Step;
use serde::Deserialize;
use serde_json::{Value, json};
use std::fmt;

/// The steps of a transaction. A request must be `Copy`, so they are packed.
#[derive(Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord, Hash, StableHash)]
pub struct Transaction {
    length: u8,
    keys: [u32; Self::MAX_STEPS],
    /// 0 stands for a read.
    elements: [u32; Self::MAX_STEPS],
}

impl Transaction {
    pub(crate) const MAX_STEPS: usize = 8;

    /// Returns the steps in their order.
    #[must_use]
    pub fn steps(&self) -> Vec<Step> {
        let mut steps = Vec::new();
        for index in 0..usize::from(self.length) {
            let key = self.keys[index].into();
            steps.push(match self.elements[index] {
                0 => Step::Read { key },
                element => Step::Append { key, element: element.into() },
            });
        }
        steps
    }

    pub(crate) fn push_read(&mut self, key: u32) {
        self.push_append(key, 0);
    }

    pub(crate) fn push_append(&mut self, key: u32, element: u32) {
        self.keys[usize::from(self.length)] = key;
        self.elements[usize::from(self.length)] = element;
        self.length += 1;
    }

    pub(crate) fn only_reads(&self) -> bool {
        self.elements == [0; Self::MAX_STEPS]
    }

    /// Returns the field `txn` of a message. A read without one of these `lists` has the value `null`.
    pub(crate) fn to_json(self, lists: &[Vec<u64>]) -> Value {
        let mut lists = lists.iter();
        let to_json = |step| match step {
            Step::Read { key } => json!(["r", key, lists.next()]),
            Step::Append { key, element } => json!(["append", key, element]),
        };
        self.steps().into_iter().map(to_json).collect()
    }
}

impl fmt::Debug for Transaction {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.steps().fmt(f)
    }
}

/// Reads the field `txn` of a reply. Returns its steps, and the list of each read. Go prints an empty list as `null`.
pub(crate) fn parse_steps(field: &Value) -> Option<(Vec<Step>, Vec<Vec<u64>>)> {
    let mut steps = Vec::new();
    let mut lists = Vec::new();
    for step in field.as_array()? {
        let [function, key, value] = &step.as_array()?[..] else { return None };
        let key = key.as_u64()?;
        match function.as_str()? {
            "append" => steps.push(Step::Append { key, element: value.as_u64()? }),
            "r" => {
                steps.push(Step::Read { key });
                lists.push(Option::deserialize(value).ok()?.unwrap_or_default());
            }
            _ => return None,
        }
    }
    Some((steps, lists))
}
