//! Runs scenarios with real processes on this computer, and checks their recordings.

mod clients;
mod clocks;
mod cluster;
mod effects;
mod faults;
mod followed;
mod judge;
mod processes;
mod serve;

pub(crate) use judge::judge;
pub(crate) use serve::serve;

use crate::Program;
use crate::args::{JudgeArgs, LiveArgs};
use crate::exit::{CliError, CliResult, Exit};
use crate::files::path_error;
use crate::input;
use crate::io::Io;
use crate::signals::{catch_interrupts, is_interrupted};
use clients::RunningClients;
use cluster::{ClientCalls, ClusterFolder, write_calls};
use faults::FaultSchedule;
use followed::FollowedProcesses;
use interregnum_core::ProcessId;
use interregnum_reports::shell_quoted;
use interregnum_sim::registry::LoadedScenario;
use interregnum_sim::registry::live::LiveScenario;
use interregnum_sim::run::time_until_calm;
use interregnum_sim::scenario::{Members, Rate, Scenario};
use processes::Processes;
use std::collections::BTreeSet;
use std::path::Path;

/// An empty `workload.members` may only choose a machine that is simulated, so it is then left out.
fn load_scenario(program: &Program, path: &Path, io: &mut Io) -> Option<LoadedScenario> {
    let mut loaded = input::load_scenario(program, path, io)?;
    let LoadedScenario { scenario, prepared, .. } = &mut loaded;
    if prepared.live().is_none()
        && scenario.has_fixed_members()
        && scenario.workload.remove(Members::FIELD).is_some()
    {
        *prepared = program.system_of(scenario).prepare(scenario).ok()?;
    }
    Some(loaded)
}

/// Returns the processes of a scenario, if its system supports real computers.
fn live_system(loaded: &LoadedScenario) -> Result<&dyn LiveScenario, String> {
    loaded.prepared.live().ok_or_else(|| unsupported_message(&loaded.scenario))
}

fn unsupported_message(scenario: &Scenario) -> String {
    if !scenario.has_fixed_members() {
        return "a scenario with `workload.members` runs only in the simulator".to_owned();
    }
    let with_settings = if scenario.settings.is_empty() { "" } else { " with these settings" };
    format!("the system `{}` runs only in the simulator{with_settings}", scenario.system)
}

/// Runs a scenario with real processes, and checks their recordings.
pub(crate) fn live(program: &Program, args: &LiveArgs, io: &mut Io) -> CliResult {
    catch_interrupts();
    let ended_processes = run_cluster(program, args, io)?;
    let out = &args.out;
    if is_interrupted() {
        let judge = format!("{} judge {}", program.command, shell_quoted(out));
        let message = format!("interrupted; to check the recordings so far, run `{judge}`");
        return Err(CliError::new(Exit::INTERRUPTED, message));
    }
    let report = out.join("report");
    let args = JudgeArgs { folder: out.clone(), out: Some(report), output: args.output };
    let result = judge(program, &args, io);
    for process in &ended_processes {
        io.fail(
            Exit::Failed,
            &format!("{process} ended unexpectedly; its recording does not show why"),
        );
    }
    result
}

/// Runs the cluster. Returns the processes that ended although no fault stopped them.
fn run_cluster(
    program: &Program,
    args: &LiveArgs,
    io: &mut Io,
) -> Result<BTreeSet<ProcessId>, String> {
    let loaded = load_scenario(program, &args.path, io).ok_or("nothing was run")?;
    let live = live_system(&loaded)?;
    if loaded.scenario.has_capacity() || loaded.scenario.workload.contains_key(Rate::FIELD) {
        return Err(
            "`workload.rate`, `cluster.per_message` and a bandwidth are only simulated".into()
        );
    }
    let seed = args.seed.or(loaded.scenario.seed.map(|seed| seed.0)).unwrap_or(1);
    let faults = FaultSchedule::plan(&loaded.scenario)?;
    let text = input::scenario_bytes(program, &args.path)
        .map_err(|error| path_error(&args.path, &error))?;
    let cluster =
        ClusterFolder::create(&args.out, &text, live, args.record.saturating_mul(1 << 20), seed)?;
    let start = interregnum_host::now();
    let mut processes = Processes::start(&args.out, cluster.settings.processes.keys().copied())?;
    let mut clients = RunningClients::new(&cluster, live.clients(seed)?);
    let mut faults = Some(faults);
    let mut result = Ok(());
    live.follow(start, seed, &mut |followed| {
        let mut followed = FollowedProcesses::new(followed, &args.out, processes.ids());
        if let Some(faults) = faults.take() {
            let duration = time_until_calm(&loaded.scenario);
            result = clients.run(duration, faults, &mut processes, &mut followed);
        }
    })?;
    let calls = ClientCalls { is_complete: !is_interrupted(), calls: clients.calls };
    write_calls(&args.out, &calls)?;
    result?;
    Ok(processes.unexpectedly_ended())
}
