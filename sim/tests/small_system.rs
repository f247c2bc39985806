//! The system that gives a small machine to the simulator. A test names only the parts in which it differs from the usual.

use interregnum_sim::prelude::*;
use serde_json::Value;

type FromSetup<M, T> = Box<dyn Fn(&Setup<'_, Small<M>>) -> T + Send + Sync>;

/// A machine that [`Small`] can run.
pub(crate) trait SmallMachine: Machine {
    fn calm_allowance(_: &Self::Config) -> Span {
        Span::ZERO
    }
}

/// The system `small`. Most fields are the results of the methods of [`System`].
pub(crate) struct Small<M: SmallMachine> {
    pub(crate) deploy: FromSetup<M, Deployment<M>>,
    pub(crate) workload: FromSetup<M, Box<dyn Workload<M>>>,
    pub(crate) checks: FromSetup<M, Vec<Box<dyn Check<M>>>>,
    pub(crate) properties: Vec<Property>,
    pub(crate) tolerated: &'static [ChaosKind],
    /// `None` means any majority.
    pub(crate) core: Option<SufficientSets>,
    pub(crate) always_healed: NodeSet,
    pub(crate) calm_bound: Span,
    pub(crate) service: Option<&'static Property>,
    pub(crate) recovers_fully: bool,
    pub(crate) parts: &'static [&'static str],
    pub(crate) planted_bugs: &'static [PlantedBug],
    /// The words for targets, each of which means one process of the first node.
    pub(crate) target_words: &'static [&'static str],
    pub(crate) part_of_word: fn(&str) -> NodePart,
    pub(crate) process_words: &'static [&'static str],
}

impl<M: SmallMachine<Config: Clone + Send + Sync>> Small<M> {
    /// Returns a system with one process on each node, and without clients and checks.
    pub(crate) fn of(config: M::Config) -> Self {
        let call = |_, _: &mut ClientContext<'_, M>| {};
        Self {
            deploy: Box::new(move |setup| {
                Deployment::one_each(setup.scenario.cluster.nodes, |_| config.clone())
            }),
            workload: Box::new(move |_| {
                Box::new(ClosedLoop { clients: 0, pause: Span::ZERO, patience: Span::ZERO, call })
            }),
            checks: Box::new(|_| Vec::new()),
            properties: Vec::new(),
            tolerated: ChaosKind::GENERAL,
            core: None,
            always_healed: NodeSet::EMPTY,
            calm_bound: Span::secs(1),
            service: None,
            recovers_fully: false,
            parts: &["main"],
            planted_bugs: &[],
            target_words: &[],
            part_of_word: |_| NodePart::MAIN,
            process_words: &[],
        }
    }

    /// Returns the same with a second process on each node, which does not run at first.
    pub(crate) fn with_two_parts(config: M::Config, parts: &'static [&'static str; 2]) -> Self {
        let usual = Self::of(config.clone());
        let deploy = move |setup: &Setup<'_, Self>| {
            let mut processes = Vec::new();
            for node in NodeId::first(setup.scenario.cluster.nodes) {
                for part in [NodePart::MAIN, NodePart(1)] {
                    let id = ProcessId { node, part };
                    let running = part == NodePart::MAIN;
                    processes.push(Deployed {
                        id,
                        config: config.clone(),
                        records: Vec::new(),
                        running,
                    });
                }
            }
            Deployment { processes, shared_disks: 0 }
        };
        Self { deploy: Box::new(deploy), parts, ..usual }
    }
}

impl<M: SmallMachine> System for Small<M> {
    type Process = M;
    type Settings = NoOptions;
    type Load = NoOptions;
    const ID: &'static str = "small";
    const ABOUT: &'static str = "a small machine of a test";

    fn description(&self) -> Description<'_> {
        Description {
            parts: self.parts,
            process_words: self.process_words,
            ..Description::default()
        }
    }

    fn properties(&self) -> Vec<Property> {
        self.properties.clone()
    }

    fn deploy(&self, setup: &Setup<'_, Self>) -> Result<Deployment<M>, Vec<Mistake>> {
        Ok((self.deploy)(setup))
    }

    fn workload(&self, setup: &Setup<'_, Self>) -> Result<Box<dyn Workload<M>>, Vec<Mistake>> {
        Ok((self.workload)(setup))
    }

    fn checks(&self, setup: &Setup<'_, Self>) -> Vec<Box<dyn Check<M>>> {
        (self.checks)(setup)
    }

    fn tolerance(&self, _: &Setup<'_, Self>) -> Tolerance {
        Tolerance::of(self.tolerated)
    }

    fn core(&self, setup: &Setup<'_, Self>, _: View<'_, M>) -> SufficientSets {
        self.core.unwrap_or(SufficientSets::majority(setup.scenario.cluster.nodes))
    }

    fn always_healed(&self, _: &Setup<'_, Self>) -> NodeSet {
        self.always_healed
    }

    fn calm_bound(&self, _: &Setup<'_, Self>) -> Span {
        self.calm_bound
    }

    fn calm_allowance(_: &M, config: &M::Config) -> Span {
        M::calm_allowance(config)
    }

    fn service(&self) -> Option<&'static Property> {
        self.service
    }

    fn recovers_fully(&self, _: &Setup<'_, Self>) -> Option<FullRecovery> {
        self.recovers_fully.then_some(FullRecovery::within(self.calm_bound, &[]))
    }

    fn mutants(&self) -> &'static [PlantedBug] {
        self.planted_bugs
    }

    fn target_words(&self) -> &'static [&'static str] {
        self.target_words
    }

    fn resolve(&self, word: &str, _: Option<&Value>, _: View<'_, M>) -> Vec<ProcessId> {
        vec![ProcessId { node: NodeId(0), part: (self.part_of_word)(word) }]
    }
}
