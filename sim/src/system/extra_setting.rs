//! Settings that are no field of a system's type of settings. A test declares its settings at run time, and a system may
//! have some that no node can set for itself.

use super::RandomSettings;
use crate::scenario::{Duration, Mistake, Ratio, Scenario, suggest_name};
use interregnum_core::Span;
use serde_json::{Map, Value, json};

/// A setting that the system reads from the scenario, so that it is the same on all nodes.
#[derive(Clone, Copy, Debug)]
pub struct ExtraSetting {
    /// The name of the field in `settings`.
    pub name: &'static str,
    /// Its description in the schema.
    pub about: &'static str,
    /// The allowed values.
    pub values: SettingValues,
}

/// The values that a setting may have.
#[derive(Clone, Copy, Debug)]
pub enum SettingValues {
    /// One of these words. The first one is the default.
    Words(&'static [&'static str]),
    /// A whole number from the first to the second.
    Numbers(u64, u64),
    /// A time from the first to the second.
    Times(Span, Span),
}

impl ExtraSetting {
    /// Returns the value of a setting with [`SettingValues::Words`] in a scenario.
    #[must_use]
    pub fn word_in<'s>(&self, scenario: &'s Scenario) -> &'s str {
        let default = if let SettingValues::Words(words) = self.values { words[0] } else { "" };
        scenario.settings.get(self.name).and_then(Value::as_str).unwrap_or(default)
    }

    /// Returns the number, or the time in nanoseconds, that a scenario gives to this setting.
    #[must_use]
    pub fn number_in(&self, scenario: &Scenario) -> Option<u64> {
        let value = scenario.settings.get(self.name)?;
        if let SettingValues::Times(..) = self.values {
            let Duration(time) = value.as_str()?.parse().ok()?;
            Some(time.as_nanos())
        } else {
            value.as_u64()
        }
    }

    /// Chooses a value, unless the scenario has one. Each end of a range gets a quarter of the seeds, because most bugs show
    /// there. In between, each order of magnitude is equally likely.
    pub fn draw(&self, settings: &mut RandomSettings) {
        let mut candidates = Vec::new();
        match self.values {
            SettingValues::Words(words) => candidates.extend(words.iter().map(|word| json!(word))),
            SettingValues::Numbers(min, max) => {
                for number in ends_and_middles(min, max, settings) {
                    candidates.push(json!(number));
                }
            }
            SettingValues::Times(min, max) => {
                for nanos in ends_and_middles(min.as_nanos(), max.as_nanos(), settings) {
                    candidates.push(json!(Duration(Span::nanos(nanos))));
                }
            }
        }
        settings.setting(self.name, &candidates);
    }

    pub(crate) fn schema(&self) -> Value {
        let about = self.about;
        match self.values {
            SettingValues::Words(words) => {
                json!({ "description": about, "type": "string", "enum": words, "default": words[0] })
            }
            SettingValues::Numbers(min, max) => {
                json!({ "description": about, "type": "integer", "minimum": min, "maximum": max })
            }
            SettingValues::Times(min, max) => {
                json!({ "description": format!("{about} It is a time from {min} to {max}."), "type": "string" })
            }
        }
    }

    pub(crate) fn check(&self, scenario: &Scenario) -> Option<Mistake> {
        let value = scenario.settings.get(self.name)?;
        let word = value.as_str().unwrap_or_default();
        let is_within =
            |min, max| self.number_in(scenario).is_some_and(|it| (min..=max).contains(&it));
        let mut help = None;
        let expected = match self.values {
            SettingValues::Words(words) if !words.contains(&word) => {
                help = suggest_word(word, words);
                format!("a word such as \"{}\"", words[0])
            }
            SettingValues::Numbers(min, max) if !is_within(min, max) => {
                format!("a whole number from {min} to {max}")
            }
            SettingValues::Times(min, max) if !is_within(min.as_nanos(), max.as_nanos()) => {
                format!("a time from \"{min}\" to \"{max}\"")
            }
            _ => return None,
        };
        let message = format!("found `{value}`, expected {expected}");
        Some(Mistake { help, ..Mistake::new(format!("settings.{}", self.name), message) })
    }

    /// Returns the other settings of a scenario.
    pub(crate) fn others(extras: &[Self], scenario: &Scenario) -> Map<String, Value> {
        let mut settings = scenario.settings.clone();
        for extra in extras {
            settings.remove(extra.name);
        }
        settings
    }
}

/// Returns the hint after a word that a setting does not allow. Shares are compared by size, because `3%` is spelled almost like `30%`.
fn suggest_word(word: &str, words: &[&str]) -> Option<String> {
    let ppm = |text: &str| text.parse().ok().map(Ratio::as_ppm);
    if !words.iter().all(|word| ppm(word).is_some()) {
        return suggest_name(word, "the values", words.iter().copied());
    }
    let all = format!("the values: `{}`", words.join("`, `"));
    let Some(given) = ppm(word) else { return Some(all) };
    let nearest = words.iter().min_by_key(|word| ppm(word).map(|share| share.abs_diff(given)))?;
    Some(format!("the nearest value is `{nearest}`; {all}"))
}

/// Returns both ends of a range, and two random numbers in it with at most three significant digits.
fn ends_and_middles(min: u64, max: u64, settings: &mut RandomSettings) -> [u64; 4] {
    let mut middle = || {
        // `log_uniform` works with spans, so these stand for plain numbers. It cannot begin at 0.
        let lowest = if min == 0 { (max / 1024).max(1) } else { min };
        let number = settings.rng.log_uniform(Span::nanos(lowest), Span::nanos(max)).as_nanos();
        let unit = 10_u64.pow(number.checked_ilog10().unwrap_or(0).saturating_sub(2));
        (number - number % unit).clamp(min, max)
    };
    [min, max, middle(), middle()]
}
