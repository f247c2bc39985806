//! `interregnum explore`: searches every order of events, within bounds.

use super::start_threads;
use crate::Program;
use crate::args::{DEFAULT_MEMORY_MIB, ExploreArgs, Format, SearchReduction};
use crate::exit::{CliError, CliResult, Exit};
use crate::files::create_folder;
use crate::input;
use crate::io::Io;
use crate::output::lock::lock_folder;
use crate::output::regression_store::{short_hash, shorten_name};
use crate::output::report_folder::store_failure;
use crate::progress::StatusLine;
use crate::signals::is_interrupted;
use clap::ValueEnum;
use interregnum_reports::documents::ReportFile;
use interregnum_reports::explore::{SearchedScenario, results_json, results_text, worst_verdict};
use interregnum_reports::{format_number, shell_quoted};
use interregnum_sim::explore::cluster::{SearchOptions, SearchReport};
use interregnum_sim::explore::{SearchStatus, SearchWatcher};
use interregnum_sim::outcome::verdict::Verdict;
use interregnum_sim::registry::LoadedScenario;
use interregnum_sim::scenario::search::{ExploreSettings, Reductions};
use interregnum_sim::scenario::{ExpectedResult, Scenario, to_formatted_json};
use rayon::ThreadPool;
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::time::Instant;

/// The subfolder of `--out` for the schedules that were found.
const HISTORIES_FOLDER: &str = "histories";

/// The number of bytes by which the process may grow in a search before its memory counts. So a tiny search ends
/// normally, even if the process was above the limit before it began.
const UNCOUNTED_GROWTH: u64 = 4 << 20;

/// Shows the progress of a search, and watches the memory of the process. A signal cancels the search.
struct SearchMonitor {
    line: StatusLine,
    /// The name of the scenario.
    name: String,
    started: Instant,
    /// The limit of `--states`, and whether it has stopped the search.
    max_states: u64,
    has_too_many_states: AtomicBool,
    /// The memory of the process before the search. It does not count, because an allocator may have kept the memory of
    /// an earlier search, and will use it again.
    initial_bytes: u64,
    /// The most memory that the process had used before the search.
    earlier_peak_bytes: u64,
    /// The most memory that was seen during the search.
    seen_peak_bytes: AtomicU64,
}

impl SearchMonitor {
    fn new(io: &Io, path: &Path, quiet: bool, max_states: Option<u64>) -> Self {
        Self {
            line: StatusLine::new(io, quiet),
            name: io.stderr_style().printable(&path.display().to_string()),
            started: Instant::now(),
            max_states: max_states.unwrap_or(u64::MAX),
            has_too_many_states: AtomicBool::new(false),
            initial_bytes: memory_bytes(RESIDENT).unwrap_or(0),
            earlier_peak_bytes: memory_bytes(PEAK).unwrap_or(0),
            seen_peak_bytes: AtomicU64::new(0),
        }
    }

    fn reason_to_stop(&self) -> Option<&'static str> {
        if self.has_too_many_states.load(Ordering::Relaxed) {
            return Some("it reached the limit of `--states`");
        }
        is_interrupted().then_some("it was interrupted")
    }

    /// Returns the most bytes by which the process has grown, or 0 if its memory is unknown. The peak that the kernel
    /// records is exact, but may be that of an earlier search.
    fn growth_bytes(&self) -> u64 {
        let new_peak = memory_bytes(PEAK).filter(|peak| *peak > self.earlier_peak_bytes);
        let peak = new_peak.unwrap_or(0).max(self.seen_peak_bytes.load(Ordering::Relaxed));
        peak.saturating_sub(self.initial_bytes)
    }
}

impl SearchWatcher for SearchMonitor {
    fn stops(&self, status: SearchStatus) -> bool {
        self.line.update(|| {
            let SearchStatus { states, transitions, depth, waiting, bytes } = status;
            let rate = transitions / self.started.elapsed().as_secs().max(1);
            let [states, waiting, rate, mib] = [states, waiting, rate, bytes >> 20].map(format_number);
            let name = &self.name;
            Some(format!("{name}: {states} states, depth {depth}, {waiting} waiting, {rate} transitions/s, {mib} MiB"))
        });
        self.has_too_many_states.store(status.states > self.max_states, Ordering::Relaxed);
        self.reason_to_stop().is_some()
    }

    fn process_bytes(&self) -> Option<u64> {
        let bytes = memory_bytes(RESIDENT)?;
        self.seen_peak_bytes.fetch_max(bytes, Ordering::Relaxed);
        (bytes > self.initial_bytes + UNCOUNTED_GROWTH).then_some(bytes)
    }
}

/// The fields of the status of a process with the main memory that it uses now, and the most that it has used.
const RESIDENT: &str = "VmRSS:";
const PEAK: &str = "VmHWM:";

/// Returns a field of the status of this process, in bytes. Only Linux has this file.
fn memory_bytes(field: &str) -> Option<u64> {
    let status = std::fs::read_to_string("/proc/self/status").ok()?;
    let kibibytes = status.lines().find_map(|line| line.strip_prefix(field))?;
    kibibytes.trim().strip_suffix(" kB")?.parse::<u64>().ok().map(|kibibytes| kibibytes << 10)
}

/// Returns the bytes that a search may use: those of `--memory`, but at most a third of what `ulimit -v` allows. The rest is for
/// the code, the stacks and the reserves of the allocator, which would abort the process at that limit.
fn memory_limit(args: &ExploreArgs, io: &mut Io) -> u64 {
    #[cfg(unix)]
    let allowed = rustix::process::getrlimit(rustix::process::Resource::As).current;
    #[cfg(not(unix))]
    let allowed: Option<u64> = None;
    if let Some(allowed) = allowed
        && allowed / 3 < args.memory << 20
    {
        let mib = (allowed / 3) >> 20;
        io.print_note_line(&format!(
            "because of `ulimit -v`, the search may use only {mib} MiB of memory"
        ));
        return mib << 20;
    }
    args.memory << 20
}

/// Searches every scenario that has an `explore` block.
pub(crate) fn explore(program: &Program, args: &ExploreArgs, io: &mut Io) -> CliResult {
    let mut scenarios = input::load_scenarios(program, &args.paths, args.quiet, io)?;
    let skip = |(_, loaded): &(PathBuf, LoadedScenario)| reason_to_skip(args, &loaded.scenario);
    if scenarios.iter().all(|scenario| skip(scenario).is_some())
        && let Some(first @ (path, _)) = scenarios.first()
    {
        let path = path.display();
        let reason = skip(first).unwrap_or_default();
        let message = format!("nothing to search here; {path}: {reason}");
        return Err(CliError::new(Exit::Nothing, message));
    }
    scenarios.retain(|scenario| skip(scenario).is_none());
    search(program, args, &scenarios, io)
}

fn reason_to_skip(args: &ExploreArgs, scenario: &Scenario) -> Option<&'static str> {
    let Some(explore) = &scenario.explore else {
        return Some(match scenario.mutant {
            Some(_) => {
                "it has no `explore` block with the bounds of a search; `audit --explore` has one for some planted \
                 bugs"
            }
            None => "it has no `explore` block with the bounds of a search",
        });
    };
    if scenario.choices.is_some() {
        return Some("it has `choices`, a schedule from an earlier search: `replay` runs it");
    }
    // Without reductions, most searches would never end.
    (args.unreduced && explore.unreduced.is_none()).then_some(
        "it gives no `unreduced` number of states; `--without` disables single pruning rules in any scenario",
    )
}

pub(crate) fn search(
    program: &Program,
    args: &ExploreArgs,
    scenarios: &[(PathBuf, LoadedScenario)],
    io: &mut Io,
) -> CliResult {
    let pool = start_threads(args.jobs)?;
    args.out.as_deref().map(create_folder).transpose()?;
    let mut results = Vec::new();
    let mut exit = Exit::Passed;
    for (number, (path, loaded)) in (1..).zip(scenarios) {
        match search_one(program, args, path, loaded, &pool, io) {
            Ok(searched) => {
                // The last result is printed right after this.
                if searched.verdict == Verdict::Failed && number < scenarios.len() {
                    let reason = searched.reason.as_deref().unwrap_or_default();
                    io.print_failure(&searched.path, reason, &searched.again);
                }
                results.push(searched);
            }
            Err(reason) => io.fail(Exit::Usage, &format!("{}: {reason}", path.display())),
        }
        if is_interrupted() {
            let not_searched: Vec<_> =
                scenarios.iter().skip(number).map(|(path, _)| path.display().to_string()).collect();
            if !not_searched.is_empty() {
                io.print_error(&format!("interrupted; not searched: {}", not_searched.join(", ")));
            }
            exit = Exit::INTERRUPTED;
            break;
        }
    }
    match args.format {
        Format::Human => io.print(&results_text(io.style(), &results, args.quiet)),
        Format::Json => io.print(&format!("{:#}\n", results_json(&results))),
    }
    Ok(exit.or_worse(Exit::of_verdict(worst_verdict(&results))))
}

/// Searches one scenario, and judges the result by what the scenario expects.
fn search_one(
    program: &Program,
    args: &ExploreArgs,
    path: &Path,
    loaded: &LoadedScenario,
    pool: &ThreadPool,
    io: &mut Io,
) -> Result<SearchedScenario, String> {
    let scenario = &loaded.scenario;
    let mut bounds = scenario.explore.clone().unwrap_or_default();
    // The number of states in the file holds only for a search with the options that it was counted with.
    let expected_states = if args.unreduced {
        bounds.unreduced
    } else if args.depth.is_none() && !args.deep && args.without.is_empty() {
        bounds.states
    } else {
        None
    };
    if args.unreduced {
        bounds.reductions = Reductions::NONE;
    }
    for reduction in &args.without {
        disable(*reduction, &mut bounds.reductions);
    }
    bounds.depth = args.depth.or(bounds.depth);
    // The memory of the previous search returns to the operating system. Each thread holds a part of it.
    #[cfg(feature = "mimalloc")]
    {
        pool.broadcast(|_| mimalloc::collect(true));
        mimalloc::collect(true);
    }
    let memory_bytes = memory_limit(args, io);
    let monitor = SearchMonitor::new(io, path, args.quiet, args.states);
    let result = loaded.prepared.explore(SearchOptions {
        explore: &bounds,
        deep: args.deep,
        decisions: false,
        memory_bytes,
        pool,
        watch: &monitor,
    });
    monitor.line.clear();
    let mut report = result?;
    let took = monitor.started.elapsed();
    report.peak_bytes = report.peak_bytes.max(monitor.growth_bytes());
    // A stopped search may report a minor violation that it has held back. The expected one might still have followed.
    let has_found_bug =
        report.violated.is_some() && scenario.expect.observed != ExpectedResult::Violated;
    let (verdict, reason) = match monitor.reason_to_stop() {
        Some(reason) if !has_found_bug => (Verdict::Inconclusive, Some(reason.to_owned())),
        _ => report.judge(&expected_scenario(scenario, &bounds, &report), expected_states),
    };
    let command = reproduce_command(program, args, path, loaded, &bounds, &report, io);
    Ok(SearchedScenario {
        path: path.display().to_string(),
        title: scenario.title.clone(),
        system: scenario.system.clone(),
        mutant: scenario.mutant.clone(),
        found: report,
        verdict,
        reason,
        took,
        again: command,
    })
}

fn disable(reduction: SearchReduction, reductions: &mut Reductions) {
    *match reduction {
        SearchReduction::MootMessages => &mut reductions.moot_messages,
        SearchReduction::IdleDeliveries => &mut reductions.idle_deliveries,
        SearchReduction::UrgentFirst => &mut reductions.urgent_first,
        SearchReduction::RefusedCalls => &mut reductions.refused_calls,
        SearchReduction::Budgets => &mut reductions.budgets,
    } = false;
}

/// Returns the scenario that a search is judged by. Without the pruning rule `urgent_first`, a schedule may leave out steps
/// that the stored one contains. So it may be shorter than the stored one, but not longer. Only `audit --explore`
/// searches scenarios with a stored schedule.
fn expected_scenario(
    scenario: &Scenario,
    bounds: &ExploreSettings,
    report: &SearchReport,
) -> Scenario {
    let mut scenario = scenario.clone();
    if !bounds.reductions.urgent_first {
        scenario.choices = scenario.choices.filter(|stored| stored.len() < report.trace.len());
    }
    scenario
}

/// Writes the schedule that the search found into the folder of `--out`, if there is one. Returns the command line that
/// reproduces the result: a replay of this file, or the search itself.
fn reproduce_command(
    program: &Program,
    args: &ExploreArgs,
    path: &Path,
    loaded: &LoadedScenario,
    bounds: &ExploreSettings,
    report: &SearchReport,
    io: &mut Io,
) -> String {
    // A planted bug has no file: `audit --explore` passes its id as the path, and knows the bounds of its search.
    let mut command = match loaded.scenario.mutant.as_deref() {
        Some(id) if path == Path::new(id) => {
            format!("{} audit --explore --mutant {id}", program.command)
        }
        _ => format!("{} explore {}", program.command, shell_quoted(path)),
    };
    if let Some(depth) = args.depth {
        command += &format!(" --depth {depth}");
    }
    if let Some(states) = args.states {
        command += &format!(" --states {states}");
    }
    if args.deep {
        command += " --deep";
    }
    if args.unreduced {
        command += " --unreduced";
    }
    if args.memory != DEFAULT_MEMORY_MIB {
        command += &format!(" --memory {}", args.memory);
    }
    for reduction in args.without.iter().filter_map(SearchReduction::to_possible_value) {
        command += &format!(" --without {}", reduction.get_name());
    }
    let history = report.counterexample(&loaded.scenario, bounds);
    let (Some(out), Some(history)) = (&args.out, history) else { return command };
    let name = path.file_stem().unwrap_or_default().to_string_lossy();
    let name = shorten_name(&name);
    let hash = short_hash(&history);
    let text = to_formatted_json(&history);
    let file = ReportFile { path: format!("{HISTORIES_FOLDER}/{name}-{hash}.json"), text };
    match lock_folder(out).and_then(|_lock| store_failure(out, &file, io)) {
        Ok(path) => format!("{} replay {} --seed 0", program.command, shell_quoted(&path)),
        Err(error) => {
            io.fail(Exit::Usage, &error);
            command
        }
    }
}

#[cfg(all(test, target_os = "linux"))]
mod tests {
    use super::*;

    /// A search may use 4 MiB before the memory of the process counts. Then all of it counts.
    #[test]
    fn the_memory_of_the_process_counts_after_it_has_grown() {
        let io = Io::new(Box::new(std::io::sink()), Box::new(std::io::sink()));
        let monitor = SearchMonitor::new(&io, Path::new("model"), true, None);
        assert_eq!(monitor.process_bytes(), None);
        let states = std::hint::black_box(vec![1_u8; 64 << 20]);
        let counted = monitor.process_bytes();
        assert!(counted.is_some_and(|bytes| bytes > states.len() as u64), "{counted:?}");
        drop(states);
        assert!(monitor.growth_bytes() > 48 << 20, "the peak counts after the memory is free");
    }
}
