//! The simulated leader-election service. Every node runs a service on top of the replicated log, a store, and two
//! client processes. A client here is a process that can lead a role. Users ask the clients to lead roles. The clients
//! of the simulator are these users, and watchers of roles.
//!
//! | term | meaning |
//! | --- | --- |
//! | role | a task that one client at a time may lead |
//! | epoch | the number of a term of office in a role; each election begins a new one |
//! | session | the proof that a node is alive; its service renews it through the log, or its clients lose their roles |
//! | deadline | the time on its node's clock until which a client may lead; each renewal extends it |
//! | home | the node to which a role returns, if the setting `homes` is on |
//! | store | a system on which leaders act; it refuses actions of earlier epochs |
//! | life | one execution of a process, from its start to its end |
//!
//! | module | contents |
//! | --- | --- |
//! | `settings`, `clients` | the settings of a scenario, and its workload |
//! | `faults` | the targets of faults: roles, messages, records and seams |
//! | `workload` | the settings of the users and watchers |
//! | `checks` | the checks of roles, of stores, and of the answers to users |
//! | `story` | the words for the story of a run |
//! | `planted_bugs` | the planted bugs |
//! | `explore` | the script and the processes of exhaustive searches |
//!
//! The checks of Paxos judge the log below the service.
//!
//! Two assumptions limit the scenarios: clock rates stay within the configured bound, and disks report data that they
//! have lost. All other faults may affect any number of nodes at once.

mod checks;
mod clients;
mod explore;
mod faults;
mod planted_bugs;
mod process;
mod properties;
mod settings;
mod story;
mod workload;

pub use planted_bugs::{Bug, MUTANTS, Planted};
pub use settings::LeadershipSettings;
pub use workload::Users;

use checks::evidence::healthy_nodes::HealthyNodes;
use checks::evidence::members::Members;
use checks::roles::{
    home_moves, leader_notices, leaders, priorities, release, role_demand, role_table,
};
use checks::users::{calls, periods, replies, watchers};
use checks::{store_disks, stores};
use interregnum_core::leadership::{self, Call, ChangingLog, Config, Fact, Reply, SERVICE, STORE};
use interregnum_core::paxos;
use interregnum_paxos::{eras, stack};
use interregnum_sim::check::outside_parts::OutsideParts;
use interregnum_sim::prelude::*;
use interregnum_sim::scenario::Ratio;
use interregnum_sim::system::{Chunk, concat_names};
use interregnum_sim::usual_faults_and;
use process::{PART_NAMES, Process};
use serde_json::Value;

/// The leader-election system, with or without a planted bug.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct LeadershipSystem;

/// Returns the system with its planted bugs, for the registry.
#[must_use]
pub fn register() -> Box<dyn AnySystem> {
    Registration::of(LeadershipSystem).searchable().hosted().done()
}

/// The faults that any number of nodes may have at once. Wall-clock jumps are missing because the system reads no wall
/// clock. Damaged records are missing because each node has a single copy of the service's own records; the tests of
/// the log cover them.
const TOLERATED_FAULTS: &[ChaosKind] = usual_faults_and![DiskError, SlowDisk];

/// The message classes of the log and of the service.
const MESSAGE_CLASSES: [&str; stack::MESSAGE_CLASSES.len() + 6] = concat_names(
    stack::MESSAGE_CLASSES,
    &["propose", "act", "acted", "announce", "in-era", "handover"],
);

/// The record kinds of the log and of the service.
const RECORD_KINDS: [&str; stack::RECORD_KINDS.len() + 3] =
    concat_names(stack::RECORD_KINDS, &["starts", "epoch", "era"]);

const NOTICE_PROPERTIES: &[Property] = leader_notices::LeaderNoticeCheck::PROPERTIES;

impl System for LeadershipSystem {
    type Process = Process;
    type Settings = LeadershipSettings;
    type Load = Users;

    const ID: &'static str = "leadership";
    const ABOUT: &'static str =
        "leader-election service: many roles, each led by one client process at a time";

    const CLASSIFIER: Classifier<Self::Process> = Classifier {
        is_answer: |reply| {
            matches!(
                reply,
                Layers::Upper(Reply::Elected { .. } | Reply::Acted { accepted: true, .. })
            )
        },
        message_class: faults::message_class,
        record_kind: faults::record_kind,
        seam: faults::seam,
        ends_claims: eras::end_of_claims,
        ..Classifier::DEFAULT
    };

    fn description(&self) -> Description<'_> {
        Description {
            notation: properties::NOTATION,
            message_classes: &MESSAGE_CLASSES,
            seams: &["told", "acts", "yields"],
            record_kinds: &RECORD_KINDS,
            extra_settings: &[interregnum_paxos::layered::TIMEOUTS],
            beat_settings: &["settings.log.heartbeat", "settings.beat"],
            wrong_argument: faults::wrong_argument,
            targets_with_argument: &[
                r#"{"holder": {"role": 0}}"#,
                r#"{"holder-service": {"role": 0}}"#,
            ],
            process_words: faults::PROCESS_WORDS,
            parts: PART_NAMES,
            counters: &["elections", "acted", "refused", "news"],
            count_meanings: &[
                &[
                    (
                        "elections",
                        "The epochs in which a client process heard that it leads, of all roles.",
                    ),
                    ("acted", "The acts of leaders that a store accepted."),
                    ("refused", "The acts that a store refused, because it knew a later epoch."),
                    ("news", "The changes of a leader that watchers were told."),
                ],
                interregnum_paxos::layered::COUNT_MEANINGS,
            ],
            ..Description::default()
        }
    }

    fn properties(&self) -> Vec<Property> {
        use self::properties::{F1, F5, SI4, SI5, SI7, SI9, SI14, V4, V14, V18};
        [
            leaders::LeaderCheck::PROPERTIES,
            &[SI4, SI5, F1, SI7, V4, V14],
            role_table::RoleTableCheck::PROPERTIES,
            &[SI9, SI14, F5, V18],
            NOTICE_PROPERTIES,
            &self.lower_properties(),
        ]
        .concat()
    }

    fn lower_properties(&self) -> Vec<Property> {
        use interregnum_paxos::properties::{
            A1, A2, A3, A4, A5, A6, A7, A10, A11, L1, L2, L3, V1, V7, V24,
        };
        vec![A1, A2, A3, A4, A5, A6, A7, L1, L2, L3, V1, V7, A10, A11, V24]
    }

    fn storyteller(&self) -> Option<Box<dyn Storyteller<Process>>> {
        Some(Box::new(story::TableChanges::default()))
    }

    fn deploy(&self, setup: &Setup<'_, Self>) -> Result<Deployment<Process>, Vec<Mistake>> {
        let rules = Planted::of(setup.mutant);
        let members = setup.scenario.cluster.nodes.max(1);
        let deploy_process = |id: ProcessId| -> Result<Deployed<Process>, Vec<Mistake>> {
            // In a search the store has a node of its own, which is no member of the log. The store ignores the log's
            // settings, so it gets those of node 0.
            let is_member = id.node.0 < members;
            let config_node = if is_member { id.node } else { NodeId(0) };
            let config = setup.settings.config(rules.clone(), config_node, setup.scenario)?;
            let has_log = id.part == SERVICE && is_member;
            let records = if has_log {
                let of_log = eras::initial_records(&config.log);
                leadership::with_first_start::<_, _, ChangingLog<Planted>>(of_log).collect()
            } else {
                Vec::new()
            };
            Ok(Deployed { id, config, records, running: true })
        };
        let ids: Vec<_> = match setup.scenario.explore {
            Some(_) => explore::processes(members).collect(),
            None => {
                let last_client = *setup.settings.client_parts(setup.scenario).end();
                let parts = (0..=last_client.max(STORE.0)).map(NodePart);
                let processes_of = |node| parts.clone().map(move |part| ProcessId { node, part });
                NodeId::first(members).flat_map(processes_of).collect()
            }
        };
        let processes = ids.into_iter().map(deploy_process).collect::<Result<_, _>>()?;
        Ok(Deployment { processes, shared_disks: 0 })
    }

    fn workload(
        &self,
        setup: &Setup<'_, Self>,
    ) -> Result<Box<dyn Workload<Process>>, Vec<Mistake>> {
        let mistakes = setup.load.mistakes();
        if mistakes.is_empty() {
            Ok(Box::new(clients::UsersAndWatchers::new(setup.load, setup.settings, setup.scenario)))
        } else {
            Err(mistakes)
        }
    }

    fn checks(&self, setup: &Setup<'_, Self>) -> Vec<Box<dyn Check<Process>>> {
        let leader_bound = setup.settings.leader_bound(setup.load, setup.scenario);
        let calm_bound = self.calm_bound(setup);
        let members = Members::new(setup.scenario.founders());
        let calm_length = setup.scenario.calm.within.map_or(calm_bound, |at| at.0.max(calm_bound));
        let mut checks = vec![
            leaders::LeaderCheck::new(members.clone(), leader_bound, calm_length)
                .into_copyable_check(),
            role_demand::RoleDemand::new(members).into_copyable_check(),
            release::ReleaseCheck::default().into_copyable_check(),
            stores::StoreCheck::default().into_copyable_check(),
        ];
        if setup.load.users > 0 {
            let clients_served = ClientsServed::new(&properties::V2, calm_bound);
            checks.push(Box::new(clients_served.counting(Self::CLASSIFIER.is_answer)));
        }
        if setup.load.watchers > 0 {
            checks.push(watchers::WatcherCheck::default().into_copyable_check());
        }
        // These checks measure real time, which a search does not have.
        if setup.scenario.explore.is_none() {
            checks.extend(real_time_checks(setup, leader_bound));
        }
        checks.push(eras::layer_check(&setup.settings.log, setup.scenario));
        if setup.mutant.is_some() {
            let counter = |config: &Config<Planted>| Some(config.rules.counter());
            checks.push(Box::new(DeviationCounter::new(counter)));
        }
        checks
    }

    fn tolerance(&self, setup: &Setup<'_, Self>) -> Tolerance {
        let clock_rate_ppm = setup.settings.log.clock_rate_bound_ppm;
        Tolerance { clock_rate_ppm, ..Tolerance::of(TOLERATED_FAULTS) }
    }

    fn unworkable_settings(&self, setup: &Setup<'_, Self>) -> Vec<Mistake> {
        let Setup { settings, scenario, .. } = setup;
        settings.short_session(scenario).into_iter().chain(settings.unworkable(scenario)).collect()
    }

    fn vary(&self, variation: &mut RandomSettings) {
        settings::vary(variation);
    }

    /// A node that cannot reach the leader of the log sends its requests to the others, which pass them on. So one node
    /// that reaches the others is enough to elect leaders.
    fn core(&self, setup: &Setup<'_, Self>, view: View<'_, Process>) -> SufficientSets {
        view.with_layer(|view| eras::healable_nodes(setup.scenario.founders(), view))
    }

    fn serving(
        &self,
        setup: &Setup<'_, Self>,
        _: NodeSet,
        view: View<'_, Process>,
    ) -> SufficientSets {
        self.core_of(setup.scenario.founders(), view)
    }

    fn membership(&self) -> Option<&dyn Membership<Process>> {
        Some(self)
    }

    fn chunk(&self, _: &Setup<'_, Self>, place: DiskPlace) -> Chunk {
        Process::place(place).map_or(Chunk::Identity, eras::chunk)
    }

    /// A request shows when its user repeats it, and with the next status of its client.
    fn calm_bound(&self, setup: &Setup<'_, Self>) -> Span {
        let Setup { settings, load, scenario, .. } = *setup;
        let beat = settings.session_terms(scenario).beat;
        let next_status = settings::clock_error(scenario).longest_real_time(beat);
        settings.leader_bound(load, scenario) + load.longest_retry(scenario).max(next_status)
    }

    fn service(&self) -> Option<&'static Property> {
        Some(&properties::V2)
    }

    /// A candidate for a role that has a running leader may wait forever. Leaving, moving and watching are no service.
    fn awaits_service(call: &<Process as Machine>::Call, view: View<'_, Process>) -> bool {
        match *call {
            Layers::Upper(Call::Want { role, .. } | Call::WantFor { role, .. }) => {
                !faults::has_running_holder(role, view)
            }
            Layers::Upper(Call::Act { .. }) => true,
            _ => false,
        }
    }

    fn recovers_fully(&self, setup: &Setup<'_, Self>) -> Option<FullRecovery> {
        let recovery = FullRecovery::within(self.calm_bound(setup), &["holder", "log-leader"])
            .working_beside_sick_nodes(&["holder", faults::ASSIGNEE, "log-leader"])
            .slower_beside_sick_nodes(setup.settings.backlog_bound(setup.load, setup.scenario));
        Some(recovery)
    }

    fn slow_service(&self, setup: &Setup<'_, Self>, slowness: &Slowness) -> Option<SlowService> {
        let promise = SlowService::within(&properties::V2, self.calm_bound(setup));
        Some(setup.settings.slow_service(promise, setup.scenario, slowness))
    }

    fn resolve(
        &self,
        word: &str,
        argument: Option<&Value>,
        view: View<'_, Process>,
    ) -> Vec<ProcessId> {
        faults::resolve(word, argument, view)
    }

    fn target_words(&self) -> &'static [&'static str] {
        faults::TARGET_WORDS
    }

    fn glance(process: &Process) -> String {
        process.to_string()
    }

    fn only_simulated(&self, setup: &Setup<'_, Self>) -> Option<String> {
        let bug = setup.mutant.filter(|bug| planted_bugs::changes_table(bug))?;
        Some(format!(
            "the planted bug `{}` is only simulated, because it is in the commands of the log",
            bug.id
        ))
    }

    /// If clocks exceed their bound, sessions and leases may overlap, and sessions may expire too early. Stores still
    /// refuse former leaders, and the log reads no clock.
    fn holds_beyond(&self, property: &Property, excess: &[ChaosKind]) -> bool {
        let are_clocks_wrong = excess.contains(&ChaosKind::ClockRate);
        let needs_clocks =
            ["SI1", "V4", "V14", "V15", "V16", "V17", "V22", "V23", "L1", "L2", "L3"]
                .contains(&property.id);
        !(are_clocks_wrong && needs_clocks)
    }

    fn mutants(&self) -> &'static [PlantedBug] {
        MUTANTS
    }

    fn exempt(&self) -> &'static [BugExemption] {
        planted_bugs::EXEMPT
    }

    fn forged(fact: &Layers<paxos::Fact, Fact>) -> Option<Layers<paxos::Fact, Fact>> {
        Some(match fact {
            Layers::Lower(fact) => Layers::Lower(stack::forged_fact(fact)),
            fact @ Layers::Upper(_) => *fact,
        })
    }

    fn probes(&self, _: &Setup<'_, Self>) -> Option<Vec<&'static str>> {
        Some([leadership::PROBES, paxos::PROBES].concat())
    }
}

impl Membership<Process> for LeadershipSystem {
    fn change_call(&self, request: ChangeRequest) -> Option<<Process as Machine>::Call> {
        Some(Layers::Lower(eras::change_call(request)))
    }

    fn members(&self, view: View<'_, Process>) -> Option<(u64, NodeSet)> {
        view.with_layer(eras::complete_era)
    }

    fn has_local_clients(&self) -> bool {
        true
    }

    /// To act, a client may have to reach the store on any other node. No node passes on its requests.
    fn core_of(&self, members: NodeSet, view: View<'_, Process>) -> SufficientSets {
        SufficientSets { hub: false, ..view.with_layer(|view| eras::healable_nodes(members, view)) }
    }
}

/// Returns the checks that a search omits.
fn real_time_checks(
    setup: &Setup<'_, LeadershipSystem>,
    leader_bound: Span,
) -> Vec<Box<dyn Check<Process>>> {
    let has_homes = setup.settings.homes.is_some() || !setup.scenario.node_settings.is_empty();
    let longest_sync = setup.scenario.disks.sync.longest();
    let healthy = HealthyNodes::new(setup.scenario);
    let mut checks: Vec<Box<dyn Check<Process>>> = vec![
        Box::new(OutsideParts::<Process> {
            is_request: |message| matches!(message, Layers::Upper(leadership::Message::Act { .. })),
        }),
        replies::ReplyCheck::default().into_check(),
        calls::CallCheck::default().into_check(),
        periods::PeriodCheck::default().into_check(),
        store_disks::StoreDiskCheck::new(healthy, leader_bound, longest_sync).into_check(),
    ];
    // With a library, client and service are one process, so there are no notices to judge.
    let has_notices = !setup.settings.library;
    if has_homes && has_notices {
        checks.push(home_moves::HomeMoveCheck::default().into_check());
    }
    // These two checks notice wrong tables and notices at once. The planted bugs of other properties must show that
    // those notice the consequences. `regent` 0.1.4 names fixed timing in its exports of older recordings, which get all checks.
    let bug =
        setup.mutant.filter(|bug| !bug.id.ends_with(interregnum_core::behaviour::FIXED_TIMING));
    let may_judge = |properties: &[Property]| {
        bug.is_none_or(|bug| properties.iter().any(|property| property.id == bug.expected))
    };
    if has_notices && may_judge(NOTICE_PROPERTIES) {
        checks.push(leader_notices::LeaderNoticeCheck::default().into_check());
    }
    if may_judge(role_table::RoleTableCheck::PROPERTIES) {
        let check = role_table::RoleTableCheck::new(setup.settings, setup.load, setup.scenario);
        checks.push(check.into_check());
    }
    // A moved role goes to a client of the new node, whatever its priority.
    let may_roles_move = has_homes || setup.load.moves > Ratio::ppm(0);
    if setup.load.priorities > 1 && !may_roles_move && has_notices {
        let request_bound = setup.settings.request_bound(setup.load, setup.scenario);
        let check = priorities::PriorityCheck::new(setup.scenario, request_bound, leader_bound);
        checks.push(check.into_check());
    }
    checks
}
