//! `interregnum judge`: executes the recorded processes of a cluster again, and checks them like a simulated run.

use super::cluster::{ClusterFolder, SCENARIO_FILE, data_folder, read_calls, read_faults};
use crate::Program;
use crate::args::{JudgeArgs, OutputArgs};
use crate::exit::{CliResult, Exit};
use crate::io::Io;
use crate::output::report_folder::claim_folder;
use crate::output::result_output::ResultOutput;
use crate::progress::RunProgress;
use interregnum_core::behaviour::Behaviour;
use interregnum_host::read_recording;
use interregnum_reports::json::CommandResults;
use interregnum_reports::{RunRecord, ScenarioSummary, shell_quoted, terminal};
use interregnum_sim::campaign::Seeds;
use interregnum_sim::campaign::investigation::Investigation;
use interregnum_sim::check::common::REPEATABLE;
use interregnum_sim::check::{Property, PropertyKind};
use interregnum_sim::outcome::verdict::{Verdict, broken_limit, judge as judge_outcome};
use interregnum_sim::outcome::{Caveat, Observed, Outcome};
use interregnum_sim::registry::live::{RecordedCluster, RecordedRun};
use interregnum_sim::registry::{AnySystem, PreparedScenario};
use interregnum_sim::scenario::{ChaosKind, Scenario, join_mistakes};
use std::collections::BTreeSet;

/// Returns a caveat for each part of the scenario that real processes do not show.
fn caveats(scenario: &Scenario) -> Vec<Caveat> {
    let mut texts = vec!["liveness is not judged, because it depends on how busy the computer is"];
    if !scenario.faults.is_empty() {
        texts.push("the effect of each fault is not judged, because it is not recorded");
    }
    texts.push("`network`, `disks` and `clocks` do not apply; the computer has its own");
    if scenario.faults.iter().any(|fault| fault.is(ChaosKind::Crash)) {
        texts.push("a real `crash` can lose unsynced writes; to simulate that, use `power_loss`");
    }
    texts.into_iter().map(|what| Caveat::note(what.to_owned())).collect()
}

/// Returns the reason if the run cannot show that the limits in `expect` are kept.
///
/// A busy computer can break any limit on time, so a broken limit does not prove a fault of the protocol.
fn doubt_about_limits(
    system: &dyn AnySystem,
    scenario: &Scenario,
    outcome: &Outcome,
) -> Option<String> {
    if let Some(reason) = broken_limit(scenario, outcome) {
        return Some(format!("{reason}; a busy computer may be the cause"));
    }
    for limit in scenario.expect.limits() {
        let is_limited = |property: &Property| {
            property.id == limit.name && property.kind == PropertyKind::Liveness
        };
        if system.properties().iter().any(is_limited) {
            return Some(format!(
                "`{}` was not tested, because a live run does not judge liveness",
                limit.path()
            ));
        }
    }
    None
}

/// Returns the scenario with which the simulator executes recordings of this behaviour.
fn scenario_for(system: &dyn AnySystem, written: &Scenario, behaviour: Behaviour) -> Scenario {
    let mut scenario = Scenario { chaos: None, explore: None, choices: None, ..written.clone() };
    let has_log = system.settings_schema().as_value()["properties"]["timeouts"].is_object();
    if has_log && behaviour != Behaviour::PRESENT {
        scenario.settings.entry("timeouts").or_insert(behaviour.adaptation.name().into());
    }
    scenario
}

fn prepare(
    system: &dyn AnySystem,
    scenario: &Scenario,
) -> Result<Box<dyn PreparedScenario>, String> {
    system.prepare(scenario).map_err(|mistakes| join_mistakes(&mistakes))
}

/// Returns the behaviour that has made the recordings. If several releases name this revision, it is the newest one with which
/// the processes repeat what they have sent.
fn find_behaviour(
    system: &dyn AnySystem,
    written: &Scenario,
    revision: u32,
    recorded: RecordedCluster<'_>,
) -> Result<Behaviour, String> {
    let named: Vec<_> = Behaviour::ALL.into_iter().filter(|it| it.revision == revision).collect();
    let Some((oldest, newer)) = named.split_last() else {
        return Err(
            "a later version has made these recordings; judge them with that version".to_owned()
        );
    };
    for behaviour in newer {
        let scenario = scenario_for(system, written, *behaviour);
        let prepared = prepare(system, &scenario)?;
        let live = prepared.live().ok_or_else(|| super::unsupported_message(&scenario))?;
        let cluster = RecordedCluster { bugs: behaviour.bugs, ..recorded };
        let outcome = RecordedRun { live, cluster }.run(recorded.seed);
        if outcome.violation.is_none_or(|violation| violation.invariant != REPEATABLE.id) {
            return Ok(*behaviour);
        }
    }
    Ok(*oldest)
}

/// Executes the recordings of a cluster again, prints the results, and writes the report.
///
/// The faults of the scenario have already hit the real processes. They are only listed, and not injected again.
pub(crate) fn judge(program: &Program, args: &JudgeArgs, io: &mut Io) -> CliResult {
    let path = args.folder.join(SCENARIO_FILE);
    let loaded = super::load_scenario(program, &path, io).ok_or("nothing was judged")?;
    let system = program.system_of(&loaded.scenario);
    let cluster = ClusterFolder::read(&args.folder)?;
    let processes = cluster.settings.processes.keys();
    let recordings: Result<Vec<_>, _> =
        processes.map(|id| read_recording(&data_folder(&args.folder, *id), *id)).collect();
    let recordings = recordings.map_err(|error| error.to_string())?;
    let faults = read_faults(&args.folder)?;
    let client_calls = read_calls(&args.folder)?;
    let calls = client_calls.as_ref().map_or(&[][..], |client_calls| &client_calls.calls);
    let ClusterFolder { seed, revision, .. } = cluster;
    let mut cluster =
        RecordedCluster { processes: &recordings, faults: &faults, calls, seed, bugs: &[] };
    let behaviour = find_behaviour(system, &loaded.scenario, revision, cluster)?;
    cluster.bugs = behaviour.bugs;
    let scenario = scenario_for(system, &loaded.scenario, behaviour);
    let prepared = prepare(system, &scenario)?;
    let live = prepared.live().ok_or_else(|| super::unsupported_message(&scenario))?;
    let recorded_run = RecordedRun { live, cluster };
    let progress = RunProgress::new(io, 1, args.output.quiet);
    let mut outcome = recorded_run.run_until(seed, &progress).map_err(|_| "interrupted")?;
    outcome.caveats.extend(caveats(&scenario));
    forget_effects_of_faults(&mut outcome);
    // Without clients of a workload, a call that waits is no outage: a standby may wait for its turn for ever.
    if client_calls.as_ref().is_some_and(|calls| calls.is_complete && calls.calls.is_empty()) {
        outcome.latency = Default::default();
    }
    if outcome.observed == Observed::Held
        && client_calls.as_ref().is_none_or(|calls| !calls.is_complete)
    {
        outcome.observed = Observed::Inconclusive("the run was interrupted".to_owned());
    }
    if outcome.observed == Observed::Held
        && let Some(reason) = doubt_about_limits(system, &scenario, &outcome)
    {
        outcome.observed = Observed::Inconclusive(reason);
    }
    let case = program.scenario_info(&args.folder, &loaded);
    let judgement = judge_outcome(&scenario, &outcome);
    let replay = format!("{} judge {}", program.command, shell_quoted(&args.folder));
    let record =
        RunRecord { case: &case, outcome: &outcome, judgement: &judgement, replay: &replay };
    let mut summary =
        ScenarioSummary::new(case.clone(), &scenario, Seeds::one(seed)).of_real_processes();
    summary.add_run(&record);
    let mut investigation = Investigation::new(system, &scenario, &progress);
    investigation.real_run = Some(&recorded_run);
    investigation.records = true;
    summary.explain_runs(|run| investigation.investigate(&run.to_investigate(system)));
    progress.line.clear();
    let verdict = summary.verdict();
    write_report(program, args, &record, summary, io)?;
    Ok(Exit::of_verdict(verdict))
}

/// Removes the effects of faults from the results. It is known only whether a fault hit a node.
fn forget_effects_of_faults(outcome: &mut Outcome) {
    let hit = outcome.scripted.iter().filter(|listed| !listed.whom.is_empty());
    let hit: BTreeSet<_> = hit.map(|listed| listed.fault).collect();
    outcome.idle_faults.retain(|fault| !hit.contains(fault));
    outcome
        .caveats
        .retain(|caveat| caveat.idle_fault().is_none_or(|(fault, _)| !hit.contains(&fault)));
    outcome.faults.clear();
}

/// Prints the results, and writes the report if `--out` is given.
fn write_report(
    program: &Program,
    args: &JudgeArgs,
    record: &RunRecord<'_>,
    summary: ScenarioSummary,
    io: &mut Io,
) -> Result<(), String> {
    let OutputArgs { format, quiet } = args.output;
    let _lock = args.out.as_deref().map(claim_folder).transpose()?;
    let mut output = ResultOutput::begin(io, format, args.out.as_deref(), &program.version)?;
    output.add_run(record);
    if !(quiet && record.judgement.verdict == Verdict::Passed) {
        let text = terminal::summary(output.io.style(), &summary);
        output.print_text(&text);
    }
    let page = output.end(&CommandResults::of(&[summary]));
    if let Some(error) = output.output_error.take() {
        return Err(error);
    }
    if !quiet && let Some(page) = page {
        output.io.print_report_path(&page);
    }
    Ok(())
}
