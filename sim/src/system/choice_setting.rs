//! Settings that are no field of a system's type of settings. A released struct cannot gain a field.

use crate::scenario::{Mistake, Scenario, suggest_name};
use serde_json::{Map, Value, json};

/// A setting whose value is one of a few words. The system reads it from the scenario, so it is the same on all nodes.
#[derive(Clone, Copy, Debug)]
pub struct ChoiceSetting {
    /// The name of the field in `settings`.
    pub name: &'static str,
    /// Its description in the schema.
    pub about: &'static str,
    /// The allowed values. The first one is the default.
    pub words: &'static [&'static str],
}

impl ChoiceSetting {
    /// Returns the value in a scenario.
    #[must_use]
    pub fn word_in<'s>(&self, scenario: &'s Scenario) -> &'s str {
        scenario.settings.get(self.name).and_then(Value::as_str).unwrap_or(self.words[0])
    }

    pub(crate) fn schema(&self) -> Value {
        json!({ "description": self.about, "type": "string", "enum": self.words, "default": self.words[0] })
    }

    pub(crate) fn check(&self, scenario: &Scenario) -> Option<Mistake> {
        let value = scenario.settings.get(self.name)?;
        let word = value.as_str().unwrap_or_default();
        if self.words.contains(&word) {
            return None;
        }
        let message = format!("found `{value}`, expected a word such as \"{}\"", self.words[0]);
        let mut mistake = Mistake::new(format!("settings.{}", self.name), message);
        mistake.help = suggest_name(word, "the values", self.words.iter().copied());
        Some(mistake)
    }

    /// Returns the other settings of a scenario.
    pub(crate) fn others(choices: &[Self], scenario: &Scenario) -> Map<String, Value> {
        let mut settings = scenario.settings.clone();
        for choice in choices {
            settings.remove(choice.name);
        }
        settings
    }
}
