//! Settings that are chosen at random where a scenario leaves them open.

use crate::cluster::rng::SeededRng;
use crate::scenario::{Duration, NodeSettings, Scenario};
use interregnum_core::Span;
use serde_json::{Map, Value};

/// The number of times that a setting changes in a run with [`RandomSettings::changing_setting`].
const MAX_CHANGES: usize = 8;

/// The scenario of one seed, while its system chooses the open settings. Values from the file are kept, and do not
/// affect the values chosen for the other settings.
#[derive(Debug)]
pub struct RandomSettings {
    pub(crate) scenario: Scenario,
    /// The chosen settings and their values, for display.
    pub(crate) chosen: Vec<(String, String)>,
    pub(crate) rng: SeededRng,
    pub(crate) tests_load: bool,
    /// True if each choice takes its first or its last candidate.
    takes_extremes: bool,
}

impl RandomSettings {
    /// Candidates for [`RandomSettings::nodes`], from three to seven nodes. Small clusters are more likely, so that
    /// each size gets a similar share of the CPU time. A run with seven nodes takes about six times as long as one with
    /// three, and finds few more bugs.
    pub const NODE_COUNTS: &[u8] = &[3, 3, 3, 3, 3, 4, 4, 5, 5, 7];

    /// The name under which a randomly chosen number of nodes is reported.
    pub(crate) const NODES: &str = "cluster.nodes";
    /// The name under which randomly chosen settings of single nodes are reported.
    pub(crate) const NODE_SETTINGS: &str = "node_settings";

    pub(crate) fn new(scenario: &Scenario, rng: SeededRng) -> Self {
        Self {
            scenario: scenario.clone(),
            chosen: Vec::new(),
            rng,
            tests_load: false,
            takes_extremes: false,
        }
    }

    /// Lets each message take the shortest time that the file allows, and each choice an extreme. The delay of a message hides a
    /// margin that a lease lacks, unless the clocks differ by more.
    pub(crate) fn take_extremes(&mut self) {
        self.takes_extremes = true;
        let mut extremes = "the first or last value of each setting".to_owned();
        let network = &mut self.scenario.network;
        if network.delay_table().is_none() {
            // Without any delay, two nodes could answer each other for ever at one moment.
            let shortest = network.delay.min.0.max(network.delay.mean.0.mul_div_ceil(1, 20));
            network.delay.mean = Duration(shortest);
            network.delay.max = Some(Duration(shortest));
            extremes += &format!(", and messages that take {shortest}");
        }
        self.chosen.push(("extremes".to_owned(), extremes));
    }

    /// Returns true if this seed keeps the nodes busy, and has only one short fault. Choose many clients or a `workload.rate` for it.
    /// Of two choices for one field, the first one counts.
    #[must_use]
    pub const fn tests_load(&self) -> bool {
        self.tests_load
    }

    /// Chooses a field of `settings` from `candidates`. Returns its value, or `None` if the file sets the field.
    ///
    /// A name such as `log.batch` stands for a field of an object. If the file gives that object, all of it is kept.
    pub fn setting<T: Clone + Into<Value>>(&mut self, name: &str, candidates: &[T]) -> Option<T> {
        self.choose_field("settings", |scenario| &mut scenario.settings, name, candidates)
    }

    /// Chooses a field of `workload` from `candidates`, unless the file sets it.
    pub fn workload<T: Clone + Into<Value>>(&mut self, name: &str, candidates: &[T]) {
        self.choose_field("workload", |scenario| &mut scenario.workload, name, candidates);
    }

    /// Returns the value of a setting that the file gives.
    #[must_use]
    pub fn given_setting(&self, name: &str) -> Option<&Value> {
        self.scenario.settings.get(name)
    }

    /// Chooses the number of nodes from `candidates` and groups the nodes into racks of two that fail together. If the
    /// file sets the cluster or lists faults, the cluster is kept, because the faults were written for it. Spares are
    /// added to a chosen number. Returns the number of nodes.
    pub fn nodes(&mut self, candidates: &[u8]) -> u8 {
        let chosen_count = self.rng.choose(candidates);
        let spares = self.scenario.members().spares;
        let is_open = self.scenario.draws_node_count();
        let cluster = &mut self.scenario.cluster;
        if let Some(&node_count) = chosen_count
            && is_open
        {
            let node_count = node_count.saturating_add(spares);
            cluster.nodes = node_count;
            let nodes = (0..node_count).collect::<Vec<_>>();
            let racks = nodes.chunks(2).enumerate();
            cluster.groups =
                racks.map(|(rack, nodes)| (format!("rack-{}", rack + 1), nodes.to_vec())).collect();
            self.chosen.push((Self::NODES.to_owned(), node_count.to_string()));
        }
        self.scenario.cluster.nodes
    }

    /// Chooses the largest error of the clocks' rates from `candidates`, in parts per million, unless the file sets it.
    /// Returns the bound in effect.
    pub fn clock_rate(&mut self, candidates: &[u32]) -> u32 {
        let chosen_bound = self.choose(candidates);
        let is_open = self.scenario.draws_clock_rate();
        let bound = &mut self.scenario.clocks.rate_ppm;
        if is_open && let Some(&chosen_bound) = chosen_bound {
            *bound = chosen_bound;
            self.chosen.push(("clocks.rate_ppm".to_owned(), chosen_bound.to_string()));
        }
        *bound
    }

    /// In an eighth of the seeds, lets some nodes restart with other values of a setting, as in a rolling change that is
    /// later reversed: the value changes every few seconds, and a node reads it when it starts.
    ///
    /// Entries of `node_settings` in the file are kept, and then nothing is added.
    ///
    /// Call this after all other choices. If such a seed misses a bound of liveness, it is at most inconclusive.
    pub fn changing_setting<T: Clone + Into<Value>>(&mut self, name: &str, candidates: &[T]) {
        let random_bits = self.rng.word();
        let interval = self.rng.between(Span::millis(500), Span::secs(4));
        let is_left_open =
            self.chosen.iter().any(|(chosen, _)| *chosen == format!("settings.{name}"));
        let is_kept = self.tests_load || !is_left_open || !self.scenario.node_settings.is_empty();
        if !random_bits.is_multiple_of(8) || is_kept {
            return;
        }
        let node_count = self.scenario.cluster.nodes;
        let is_chosen = |node: &u8| random_bits >> (16 + node % 32) & 1 == 0;
        let mut nodes: Vec<_> = (0..node_count).filter(is_chosen).collect();
        if nodes.is_empty() {
            nodes.extend(0..node_count);
        }
        self.chosen
            .push((Self::NODE_SETTINGS.to_owned(), format!("{name} changes every {interval}")));
        let changes = candidates.iter().cycle().take(MAX_CHANGES).zip(0..);
        self.scenario.node_settings.extend(changes.map(|(value, number)| NodeSettings {
            nodes: nodes.clone(),
            from: Duration(interval.times(number)),
            settings: Map::from_iter([(name.to_owned(), value.clone().into())]),
        }));
    }

    fn choose<'c, T>(&mut self, candidates: &'c [T]) -> Option<&'c T> {
        if self.takes_extremes {
            return *self.rng.choose(&[candidates.first(), candidates.last()])?;
        }
        self.rng.choose(candidates)
    }

    fn choose_field<T: Clone + Into<Value>>(
        &mut self,
        section: &str,
        fields_of: fn(&mut Scenario) -> &mut Map<String, Value>,
        name: &str,
        candidates: &[T],
    ) -> Option<T> {
        // The value is chosen even if the file sets the field, so that the next choices stay the same.
        let candidate = self.choose(candidates).cloned()?;
        let mut fields = fields_of(&mut self.scenario);
        let mut field = name;
        if let Some((object, inner)) = name.split_once('.') {
            let prefix = format!("{section}.{object}.");
            let is_chosen = self.chosen.iter().any(|(chosen, _)| chosen.starts_with(&prefix));
            if fields.contains_key(object) && !is_chosen {
                return None;
            }
            fields = fields.entry(object).or_insert_with(|| Map::new().into()).as_object_mut()?;
            field = inner;
        }
        if fields.contains_key(field) {
            return None;
        }
        let value = candidate.clone().into();
        self.chosen.push((format!("{section}.{name}"), value.to_string()));
        fields.insert(field.to_owned(), value);
        Some(candidate)
    }
}
