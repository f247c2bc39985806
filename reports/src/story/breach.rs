//! Finds the wait that has broken a limit, as its measure counts it.

use super::whole_run::MIN_OUTAGE_NS;
use interregnum_sim::measure::table::{Definition, Topic};
use interregnum_sim::outcome::Outcome;
use interregnum_sim::record::chronicle::Chronicle;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// The longest wait of a run that has broken a limit.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub(crate) struct Breach {
    /// The virtual time of its beginning.
    pub(crate) from_ns: u64,
    /// The virtual time of its end, or that of the measures.
    pub(crate) until_ns: u64,
    /// The role that has no holder meanwhile. `None` if clients wait.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) role: Option<String>,
}

impl Breach {
    /// Returns `None` for a measure such as latency, which no single wait explains.
    pub(super) fn of(
        measure: &Definition,
        outcome: &Outcome,
        chronicle: &Chronicle,
    ) -> Option<Self> {
        let measures = outcome.measures.as_ref().filter(|_| measure.is_of_standstills())?;
        let topic = measure.topic;
        let mut waits = Vec::new();
        if topic == Topic::Clients {
            let outages = outcome.latency.outages.iter();
            waits.extend(outages.map(|outage| (outage.at_ns, outage.until_ns(), None)));
        } else if topic == Topic::Roles && !chronicle.vacancies.is_empty() {
            for (role, vacancies) in &chronicle.vacancies {
                waits.extend(vacancies.iter().map(|it| (it.start.0, it.end.0, Some(role))));
            }
        } else {
            for lane in outcome.own_lanes().into_iter().chain(&chronicle.leaders) {
                let gaps = lane.gaps(outcome.virtual_ns).into_iter();
                waits.extend(gaps.map(|(from_ns, to_ns, _)| (from_ns, to_ns, Some(&lane.name))));
            }
        }
        let measured = waits.into_iter().map(|(from_ns, until_ns, role)| Self {
            from_ns: from_ns.max(measures.from_ns),
            until_ns: until_ns.min(measures.until_ns),
            role: role.cloned(),
        });
        measured.filter(|it| it.from_ns < it.until_ns).max_by_key(|it| it.until_ns - it.from_ns)
    }

    /// Returns true for a time within the wait, or next to it. An outage begins at the last answer before its cause.
    pub(crate) const fn is_near(&self, at_ns: u64) -> bool {
        at_ns.saturating_add(MIN_OUTAGE_NS) >= self.from_ns
            && at_ns <= self.until_ns.saturating_add(MIN_OUTAGE_NS)
    }
}
