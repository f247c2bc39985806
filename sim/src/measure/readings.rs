//! The measures of one run as plain data.

use super::latency::{Outage, SHORTEST_OUTAGE};
use super::table::{Definition, LONGEST_OUTAGE, OUTAGES, TIME_WITH_SERVICE};
use crate::cluster::clock::TrueTime;
use crate::system::{Measure, MeasureUnit};
use interregnum_core::Span;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use std::borrow::Cow;
use std::ops::Range;

/// The measures of one run.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[non_exhaustive]
pub struct RunMeasures {
    /// The virtual time at which the measured part of the run began.
    pub from_ns: u64,
    /// The virtual time at which it ended.
    pub until_ns: u64,
    /// Each wait of this length has counted as an outage. A shorter one has only if the nearby requests were fast.
    pub shortest_outage_ns: u64,
    /// True if the clients called so rarely that an outage may have passed unseen, and be longer than all others.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub has_rare_calls: bool,
    /// True if the measures ended before the calm phase, because faults had ended all claims of the system.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_cut_short: bool,
    /// The values. A measure that does not apply to the run is missing.
    pub values: Vec<Reading>,
}

/// The value of one measure in one run.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[non_exhaustive]
pub struct Reading {
    /// The name in `expect`.
    pub name: Cow<'static, str>,
    /// The name for people.
    pub title: Cow<'static, str>,
    /// The unit of the value.
    pub unit: MeasureUnit,
    /// The value. With several roles, it is that of the worst one.
    pub value: u64,
    /// The name of that role.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub role: Option<String>,
    /// True if an outage, a standstill or a time without a leader still lasted at the end, so that a longer run could have a
    /// worse value.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_open: bool,
    /// The value if there was an outage whenever a fault began or ended while no client had a call open, if that is worse.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub at_worst: Option<u64>,
}

impl Reading {
    pub(super) const fn new(measure: &Definition, value: u64) -> Self {
        Self {
            name: Cow::Borrowed(measure.name),
            title: Cow::Borrowed(measure.title),
            unit: measure.unit,
            value,
            role: None,
            is_open: false,
            at_worst: None,
        }
    }

    pub(super) fn open_if(self, is_open: bool) -> Self {
        Self { is_open, ..self }
    }

    /// Converts a measure that a system computes from its own counts. Its name is its title in snake case.
    pub(crate) fn of_system(Measure { title, unit, value }: Measure) -> Self {
        let words = title.split(|it: char| !it.is_alphanumeric()).filter(|word| !word.is_empty());
        let name = Vec::from_iter(words).join("_").to_lowercase();
        Self {
            name: name.into(),
            title: title.into(),
            unit,
            value,
            role: None,
            is_open: false,
            at_worst: None,
        }
    }
}

impl RunMeasures {
    pub(super) fn new(window: Range<TrueTime>) -> Self {
        Self { from_ns: window.start.0, until_ns: window.end.0, ..Self::default() }
    }

    /// Returns the length of the measured part of the run.
    #[must_use]
    pub(crate) const fn length(&self) -> Span {
        Span::nanos(self.until_ns.saturating_sub(self.from_ns))
    }

    /// Returns the value of the measure with this name.
    #[must_use]
    pub fn get(&self, name: &str) -> Option<&Reading> {
        self.values.iter().find(|reading| reading.name == name)
    }

    /// Adds a value, or replaces that of the same measure.
    pub(crate) fn set(&mut self, reading: Reading) {
        let is_same =
            |known: &&mut Reading| known.name == reading.name || known.title == reading.title;
        match self.values.iter_mut().find(is_same) {
            Some(known) => *known = reading,
            None => self.values.push(reading),
        }
    }

    /// Returns a time as a share of the measured time, in parts per million, or `None` if no time was measured.
    pub(super) fn share_of(&self, time: Span) -> Option<u64> {
        let length = self.length().as_nanos();
        let part = u128::from(time.as_nanos().min(length));
        u64::try_from((part * 1_000_000).checked_div(length.into())?).ok()
    }

    /// Takes the outages of the whole run, and returns those that count for the measures.
    #[must_use]
    pub fn outages_among(&self, whole_run: &[Outage]) -> Vec<Outage> {
        let mut outages = Vec::new();
        for outage in whole_run {
            let at_ns = outage.at_ns.max(self.from_ns);
            let lasted_ns = outage.until_ns().min(self.until_ns).saturating_sub(at_ns);
            if lasted_ns >= SHORTEST_OUTAGE.as_nanos() {
                outages.push(Outage { at_ns, lasted_ns });
            }
        }
        outages
    }

    /// Counts only outages of this length, so that runs with different thresholds can be compared.
    pub(crate) fn raise_threshold(&mut self, threshold_ns: u64, whole_run: &[Outage]) {
        let Some(longest) = self.get(LONGEST_OUTAGE.name) else { return };
        let is_open = longest.is_open;
        let mut outages = self.outages_among(whole_run);
        outages.retain(|outage| outage.lasted_ns >= threshold_ns);
        self.shortest_outage_ns = threshold_ns;
        self.read_outages(&outages, &[], is_open);
    }

    /// `is_open` is true if a wait at the end may be an outage, even if it has not reached the threshold.
    pub(super) fn read_outages(&mut self, seen: &[Outage], unobserved: &[Outage], is_open: bool) {
        let all = [seen, unobserved].concat();
        let mut read = |measure, is_open, value_of: &dyn Fn(&Self, &[Outage]) -> Option<u64>| {
            let Some(value) = value_of(self, seen) else { return };
            let at_worst = value_of(self, &all).filter(|worst| *worst != value);
            self.has_rare_calls |= measure == &LONGEST_OUTAGE && at_worst.is_some();
            self.set(Reading { is_open, at_worst, ..Reading::new(measure, value) });
        };
        read(&LONGEST_OUTAGE, is_open, &|_, outages| {
            Some(outages.iter().map(|outage| outage.lasted_ns).max().unwrap_or(0))
        });
        read(&OUTAGES, is_open, &|_, outages| Some(outages.len() as u64));
        read(&TIME_WITH_SERVICE, is_open, &|measures, outages| {
            let total = Span::nanos(outages.iter().map(|outage| outage.lasted_ns).sum());
            measures.share_of(measures.length() - total)
        });
    }
}
