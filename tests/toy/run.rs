//! One run of the toy system: applies faults, elects leaders, and collects the outcome.

use super::{PreparedToy, T1, T2, TL1, Trouble};
use interregnum_core::{Fingerprint, FingerprintHasher};
use interregnum_sim::check::{
    Evidence, Failure, Finding, Highlight, HighlightKind, Property, PropertyKind,
};
use interregnum_sim::cluster::clock::TrueTime;
use interregnum_sim::outcome::{
    FaultCount, ListedFault, Observed, Outcome, PropertyOutcome, TraceLine, Violation,
};
use interregnum_sim::record::trace::Recorder;
use std::collections::BTreeMap;
use std::sync::atomic::{AtomicU64, Ordering};

pub(super) struct ToyRun<'r> {
    prepared: &'r PreparedToy,
    seed: u64,
    random_state: u64,
    fingerprint_hasher: FingerprintHasher,
    recorder: &'r mut dyn Recorder,
    at_ns: u64,
    events: u64,
    leader: u8,
    leader_changes: u64,
    faults: BTreeMap<&'static str, FaultCount>,
    scripted: Vec<ListedFault>,
    idle_faults: Vec<usize>,
    highlights: Vec<Highlight>,
    violation: Option<Violation>,
}

impl<'r> ToyRun<'r> {
    pub(super) fn new(
        prepared: &'r PreparedToy,
        seed: u64,
        recorder: &'r mut dyn Recorder,
    ) -> Self {
        let random_state = seed ^ 0x9e37_79b9_7f4a_7c15;
        let mut run = Self {
            prepared,
            seed,
            random_state,
            fingerprint_hasher: FingerprintHasher::new(),
            recorder,
            at_ns: 0,
            events: 0,
            leader: 0,
            leader_changes: 0,
            faults: BTreeMap::new(),
            scripted: Vec::new(),
            idle_faults: Vec::new(),
            highlights: Vec::new(),
            violation: None,
        };
        run.fingerprint_hasher.add_word(seed);
        if prepared.settings.trouble == Some(Trouble::Unrepeatable) {
            static RUNS: AtomicU64 = AtomicU64::new(0);
            run.fingerprint_hasher.add_word(RUNS.fetch_add(1, Ordering::Relaxed));
        }
        for node in 0..prepared.scenario.cluster.nodes {
            run.record_event(node, HighlightKind::Up, "booted", "");
        }
        run.elect_leader();
        run
    }

    fn random(&mut self, bound: u64) -> u64 {
        self.random_state ^= self.random_state << 13;
        self.random_state ^= self.random_state >> 7;
        self.random_state ^= self.random_state << 17;
        self.random_state % bound
    }

    fn record_event(&mut self, node: u8, kind: HighlightKind, kind_name: &str, what: &str) {
        self.events += 1;
        self.fingerprint_hasher.add_word(self.at_ns);
        self.fingerprint_hasher.add_word(u64::from(node));
        self.fingerprint_hasher.add_bytes(what.as_bytes());
        let line = self.events - 1;
        self.trace(line, node, kind_name, what);
        let what = if what.is_empty() { kind_name } else { what };
        self.highlights.push(Highlight {
            at_ns: self.at_ns,
            node: Some(node),
            kind,
            what: what.to_owned(),
            fault: None,
        });
    }

    fn trace(&mut self, line: u64, node: u8, kind_name: &str, what: &str) {
        if !self.recorder.wants(line, TrueTime(self.at_ns), self.fingerprint_hasher.fingerprint()) {
            return;
        }
        let state = self.recorder.wants_states().then(|| format!("term {}", self.leader_changes));
        self.recorder.take(TraceLine {
            line,
            event: self.events,
            at_ns: self.at_ns,
            kind: kind_name.to_owned(),
            process: Some(format!("n{node}")),
            peer: None,
            what: what.to_owned(),
            cause: None,
            state,
        });
    }

    fn highlight(&mut self, kind: HighlightKind, what: String) {
        self.highlights.push(Highlight { at_ns: self.at_ns, node: None, kind, what, fault: None });
    }

    fn elect_leader(&mut self) {
        self.at_ns += 1_000_000 * (1 + self.random(400));
        let nodes = u64::from(self.prepared.scenario.cluster.nodes);
        let old_leader = self.leader;
        self.leader =
            u8::try_from((u64::from(self.leader) + 1 + self.random(nodes)) % nodes).unwrap();
        self.leader_changes += 1;
        if self.leader_changes > 1
            && old_leader != self.leader
            && self.prepared.scenario.mutant.is_none()
        {
            self.record_event(old_leader, HighlightKind::Fell, "stepped down", "");
        }
        let what = format!("leads term {}", self.leader_changes);
        self.record_event(self.leader, HighlightKind::Rose, "elected", &what);
    }

    pub(super) fn apply_faults(&mut self) {
        let prepared = self.prepared;
        for (index, fault) in prepared.scenario.faults.iter().enumerate() {
            self.at_ns = self.at_ns.max(fault.at.0.as_nanos());
            let kind = fault.field();
            // Faults on followers have no effect in this system.
            let target = serde_json::to_string(fault).unwrap();
            let has_effect = !target.contains("follower");
            let count = self.faults.entry(kind).or_default();
            count.offered += 1;
            count.fired += 1;
            count.bit += u64::from(has_effect);
            let nodes = prepared.scenario.cluster.nodes;
            let node = if has_effect { self.leader } else { (self.leader + 1) % nodes };
            self.scripted.push(ListedFault {
                fault: index,
                kind: kind.to_owned(),
                at_ns: Some(self.at_ns),
                whom: format!("n{node}"),
                records: BTreeMap::new(),
            });
            if has_effect {
                self.apply_fault(
                    kind,
                    fault.lasts.map_or(1_000_000_000, |lasts| lasts.0.as_nanos()),
                );
            } else {
                self.idle_faults.push(index);
            }
        }
        if prepared.scenario.chaos.is_some() {
            for _ in 0..self.random(4) {
                self.at_ns += 1_000_000 * self.random(3_000);
                let count = self.faults.entry("crash").or_default();
                count.offered += 1;
                count.fired += 1;
                count.bit += 1;
                self.apply_fault("crash", 500_000_000);
            }
        }
    }

    fn apply_fault(&mut self, kind: &str, lasts: u64) {
        let old_leader = self.leader;
        self.highlight(HighlightKind::FaultBegan, format!("{kind} of n{old_leader}"));
        let (down, up, [down_name, up_name]) = match kind {
            "crash" | "power_loss" => {
                (HighlightKind::Down, HighlightKind::Up, ["crashed", "restarted"])
            }
            "pause" => (HighlightKind::Paused, HighlightKind::Resumed, ["paused", "resumed"]),
            _ => (HighlightKind::Fell, HighlightKind::Up, ["cut off", "heard again"]),
        };
        self.record_event(old_leader, down, down_name, kind);
        let began = self.at_ns;
        self.elect_leader();
        let has_bug = self.prepared.scenario.mutant.as_deref() == Some("toy/two-leaders");
        self.at_ns = self.at_ns.max(began + lasts);
        self.record_event(old_leader, up, up_name, kind);
        self.highlight(HighlightKind::FaultEnded, format!("{kind} of n{old_leader}"));
        if has_bug && kind == "pause" && old_leader != self.leader && self.random(3) > 0 {
            self.add_second_leader(old_leader, began);
        }
    }

    fn add_second_leader(&mut self, old_leader: u8, began: u64) {
        let fact = |at_ns, node, what: String| Evidence { at_ns, node: Some(node), what };
        let evidence = vec![
            fact(began, old_leader, format!("believes to lead term {}", self.leader_changes - 1)),
            fact(
                self.at_ns - 1,
                self.leader,
                format!("granted a write in term {}", self.leader_changes),
            ),
            fact(
                self.at_ns,
                old_leader,
                format!("granted a write in term {}", self.leader_changes - 1),
            ),
        ];
        self.record_event(old_leader, HighlightKind::Violated, "violated", "T1 one leader");
        let mut failure =
            Failure::new(&T1, format!("n{old_leader} and n{} lead at once", self.leader));
        failure.evidence = evidence;
        self.violation = Some(Violation {
            nodes: vec![old_leader, self.leader],
            faults: vec![format!("pause of n{old_leader}, 3s")],
            ..Violation::new(failure, TrueTime(self.at_ns), self.events)
        });
    }

    pub(super) fn begin_calm_phase(&mut self) {
        if self.violation.is_some() {
            return;
        }
        self.highlight(HighlightKind::Calm, "calm begins".to_owned());
        if self.prepared.scenario.mutant.as_deref() == Some("toy/sleeper") {
            self.at_ns += self.prepared.bound.as_nanos();
            let what = format!("no node leads {} after the calm began", self.prepared.bound);
            self.violation =
                Some(Violation::new(Failure::new(&TL1, what), TrueTime(self.at_ns), self.events));
        } else {
            self.elect_leader();
        }
    }

    fn observed(&self) -> Observed {
        match (self.prepared.settings.trouble, &self.violation) {
            (Some(Trouble::MachinePanics), _) => {
                Observed::Panicked("n2: attempt to subtract with overflow".to_owned())
            }
            (_, Some(violation)) if violation.invariant == TL1.id => Observed::Stalled,
            (_, Some(_)) => Observed::Violated,
            _ => Observed::Held,
        }
    }

    fn property(&self, property: Property, exercised: u64) -> PropertyOutcome {
        let failed = self.violation.as_ref().is_some_and(|v| v.invariant == property.id);
        let idle = self.prepared.settings.trouble == Some(Trouble::Idle);
        let exercised = if idle { 0 } else { exercised };
        let is_liveness = property.kind == PropertyKind::Liveness;
        PropertyOutcome {
            id: property.id.to_owned(),
            name: property.name.to_owned(),
            formula: property.formula.to_owned(),
            kind: property.kind,
            verdict: match (failed, exercised) {
                (true, _) => Finding::Violated,
                (false, 0) => Finding::NotExercised,
                _ if self.prepared.settings.trouble == Some(Trouble::Undecided) => Finding::Unknown,
                _ => Finding::Held,
            },
            undecided: None,
            checked: self.events,
            exercised,
            violated: u64::from(failed),
            last_exercised_ns: (exercised > 0).then_some(self.at_ns),
            took_ns: (is_liveness && !failed).then_some(self.at_ns % 1_000_000_000),
            bound_ns: is_liveness.then(|| self.prepared.bound.as_nanos()),
        }
    }

    pub(super) fn outcome(self) -> Outcome {
        let mut properties = vec![self.property(T1, self.leader_changes), self.property(T2, 0)];
        if !matches!(self.observed(), Observed::Violated) {
            properties.push(self.property(TL1, 1));
        }
        let faults = self.faults.iter().map(|(kind, count)| {
            let kind = (*kind).to_owned();
            FaultCount { kind, ..count.clone() }
        });
        let fingerprint: Fingerprint = self.fingerprint_hasher.fingerprint();
        Outcome {
            revision: Outcome::REVISION,
            seed: self.seed,
            observed: self.observed(),
            fingerprint,
            virtual_ns: self.at_ns,
            events: self.events,
            faults: faults.collect(),
            scripted: self.scripted,
            unread_settings: Vec::new(),
            idle_faults: self.idle_faults,
            counts: [("leader_changes", self.leader_changes), ("served", 1)]
                .map(|(name, count)| (name.to_owned(), count))
                .into(),
            calm: None,
            focus: None,
            drawn: vec![
                ("crashes".to_owned(), format!("{} at most", self.seed % 4)),
                ("delay".to_owned(), "1ms to 40ms".to_owned()),
            ],
            violation: self.violation,
            highlights: self.highlights,
            highlights_left_out: 0,
            highlights_gap: 0,
            lanes: Vec::new(),
            tables: Vec::new(),
            curves: Vec::new(),
            time_line: Vec::new(),
            measures: None,
            latency: Default::default(),
            caveats: Vec::new(),
            properties,
        }
    }
}
