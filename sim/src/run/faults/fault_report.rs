//! Describes the faults of a run, and summarizes them as plain data.

use super::ineffective_faults::explain;
use crate::check::Property;
use crate::cluster::clock::TrueTime;
use crate::outcome::{Caveat, FaultCount, ListedFault, Untested};
use crate::plan::CALM_FAULT;
use crate::record::traced::TracedFault;
use crate::run::view::RunView;
use crate::scenario::ChaosKind;
use interregnum_core::Span;
use std::collections::{BTreeMap, BTreeSet};

/// The longest time between the end of a fault and a violation for which the fault is still named with the violation.
const SHORTLY_BEFORE: Span = Span::secs(2);

impl RunView<'_> {
    /// Returns the kinds of faults in the scenario file that damaged disks. Random faults within the limits are not
    /// included, because they leave enough nodes that can serve.
    pub(in crate::run) fn listed_damage(&self) -> Vec<ChaosKind> {
        let faults = self.fault_states.iter().zip(&self.plan.faults);
        let listed = faults.filter(|(state, planned)| state.has_begun() && planned.is_listed);
        let kinds = listed.filter_map(|(_, planned)| planned.fault.chaos_kind());
        BTreeSet::from_iter(kinds.filter(|kind| kind.damages_data())).into_iter().collect()
    }

    /// Describes the faults that were in effect at this time or ended shortly before.
    pub(in crate::run) fn faults_near(&self, at: TrueTime) -> Vec<String> {
        let is_near = |ended_at: Option<TrueTime>| {
            ended_at.is_some_and(|ended_at| at.since(ended_at) <= SHORTLY_BEFORE)
        };
        let faults = self.fault_states.iter().zip(&self.plan.faults);
        let faults = faults.filter(|(state, _)| state.is_active || is_near(state.ended_at));
        let faults = faults.map(|(state, planned)| {
            let phase = if state.is_active { "in effect" } else { "ended shortly before" };
            let began_at = state.began_at.unwrap_or_default();
            let kind = planned.kind();
            let targets = self.describe(&state.affected);
            let prefix = if planned.id == CALM_FAULT {
                String::new()
            } else {
                format!("fault {}: ", planned.id)
            };
            format!("{prefix}{kind} ({targets}) at {began_at}, {phase}")
        });
        faults.collect()
    }

    /// Returns the faults in the order in which they began.
    pub(in crate::run) fn begun_faults(&self) -> Vec<TracedFault> {
        let faults = self.fault_states.iter().zip(&self.plan.faults).zip(self.fault_effects);
        let mut begun = Vec::from_iter(faults.filter_map(|((state, planned), effects)| {
            Some(TracedFault {
                at_ns: state.began_at?.0,
                ended_at_ns: state.ended_at.map(|at| at.0),
                nodes: state.affected.nodes,
                fault: (*planned.fault).clone(),
                change: planned.change().cloned(),
                has_effect: effects.count > 0,
                whom: self.describe(&state.affected),
                number: planned.id,
                single_processes: self.single_processes_of(&state.affected),
                clients: state.affected.clients.clone(),
                cuts: state.affected.cuts(),
            })
        }));
        begun.sort_by_key(|fault| fault.at_ns);
        begun
    }

    /// Describes a clock whose error exceeded what the system tolerates, if the property depends on clocks.
    pub(in crate::run) fn broken_clock(&self, property: &Property) -> Option<String> {
        if self.system.holds_beyond(property, &[ChaosKind::ClockRate]) {
            return None;
        }
        let property = property.id;
        let bound = self.system.common_tolerance().clock_rate_ppm;
        let mut faults = self.fault_states.iter().zip(&self.plan.faults);
        faults.find_map(|(state, planned)| {
            let began_after = state.began_at?.since(TrueTime::ZERO);
            let clock_error = planned.fault.clock_error_beyond(bound)?;
            let targets = self.describe(&state.affected);
            Some(format!(
                "{property} requires clocks within {bound} ppm of real time, but the clock of {targets} {clock_error} \
                 from {began_after} on"
            ))
        })
    }

    /// Returns the result of each fault that the file lists.
    pub(in crate::run) fn listed_faults(&self) -> Vec<ListedFault> {
        let mut records = vec![BTreeMap::new(); self.plan.faults.len()];
        for ((fault_index, kind), count) in self.affected_records.iter() {
            records[*fault_index as usize].insert((*kind).to_owned(), *count);
        }
        let faults = self.plan.faults.iter().zip(self.fault_states).zip(records);
        let listed = faults.filter_map(|((planned, state), records)| {
            Some(ListedFault {
                fault: planned.file_index?,
                kind: planned.fault.label().to_owned(),
                at_ns: state.began_at.map(|at| at.0),
                whom: self.describe(&state.affected),
                records,
            })
        });
        listed.collect()
    }

    /// Returns the numbers of the faults in the file that had no effect, each with the reason.
    pub(in crate::run) fn idle_faults(&self) -> (Vec<usize>, Vec<Caveat>) {
        let faults = self.plan.faults.iter().zip(self.fault_states).zip(self.fault_effects);
        let starts_at = self.plan.starts_at.unwrap_or(TrueTime::ZERO);
        let idle = faults.filter(|(_, effects)| effects.count == 0);
        let idle = idle.filter_map(|((planned, state), effects)| {
            let index = planned.file_index?;
            let at = starts_at.after(planned.fault.at.0);
            let had_its_turn = state.has_begun()
                || state.fell_into_break
                || state.watches_no_process
                || state.has_no_target;
            let is_after_end = at >= self.now && !had_its_turn;
            let reason = explain(planned, state, effects.miss, is_after_end);
            let what = format!("fault {index} had no effect: {reason}");
            let part = Untested::Fault { index, reason, is_after_end };
            Some((index, Caveat { at_ns: at.0, ..Caveat::untested(part, what) }))
        });
        idle.unzip()
    }

    /// Returns true if a random fault had an effect. The cuts of the calm phase do not count.
    pub(in crate::run) fn has_random_effect(&self) -> bool {
        let scenario = self.scenario;
        let kinds = scenario.chaos.as_ref().and_then(|chaos| chaos.kinds.as_deref());
        let counts_no_commands = kinds != Some(&[ChaosKind::Command]);
        let mut random =
            self.plan.faults.iter().zip(self.fault_effects).skip(scenario.faults.len());
        random.any(|(planned, effects)| {
            let is_listed =
                planned.is_scripted || planned.change().is_some_and(|change| !change.optional);
            // Commands are the load of a test, unless it asks for nothing else.
            let is_load = counts_no_commands && planned.fault.is(ChaosKind::Command);
            planned.id != CALM_FAULT && !is_listed && !is_load && effects.count > 0
        })
    }

    /// Returns the number of faults of each kind: planned, begun, and with an effect.
    pub(in crate::run) fn fault_counts(&self) -> Vec<FaultCount> {
        let mut kinds: BTreeMap<&str, FaultCount> = BTreeMap::new();
        for ((planned, state), effects) in
            self.plan.faults.iter().zip(self.fault_states).zip(self.fault_effects)
        {
            let kind = planned.kind();
            let count = kinds.entry(kind).or_default();
            kind.clone_into(&mut count.kind);
            count.offered += 1;
            count.fired += u64::from(state.has_begun());
            count.bit += u64::from(effects.count > 0);
        }
        kinds.into_values().collect()
    }
}
