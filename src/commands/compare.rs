//! `interregnum compare`: several systems under the same faults.

use super::start_threads;
use crate::Program;
use crate::args::{CompareArgs, Format, SettingValues};
use crate::exit::{CliResult, Exit};
use crate::input;
use crate::io::Io;
use crate::output::report_folder::{claim_folder, store_failure, write_report};
use crate::signals::{catch_interrupts, is_interrupted};
use interregnum_core::Span;
use interregnum_reports::compare::{ComparisonResults, ComparisonRow, FailureReport};
use interregnum_reports::doubts::InconclusiveRuns;
use interregnum_reports::terminal::TerminalStyle;
use interregnum_reports::{Distributions, Sample, shell_quoted};
use interregnum_sim::campaign::Seeds;
use interregnum_sim::campaign::compare::{
    ComparedSystem, Comparison, Measurements, SettingEvaluation, UnfitSystem,
};
use interregnum_sim::outcome::Outcome;
use interregnum_sim::outcome::verdict::Judgement;
use interregnum_sim::registry::{LoadedScenario, load_scenario};
use interregnum_sim::scenario::{
    ChaosKind, Cluster, LocatedMistake, Mistake, Scenario, join_mistakes,
};
use rayon::iter::{IntoParallelIterator, ParallelIterator};
use serde_json::{Value, json};
use std::collections::BTreeMap;
use std::path::PathBuf;

/// The number of seeds that are run before the next check for an interrupt.
const SEEDS_PER_BATCH: u64 = 64;

/// Runs every system with every seed, prints the comparison, and writes the report if `--out` is given.
pub(crate) fn compare(program: &Program, args: &CompareArgs, io: &mut Io) -> CliResult {
    let scenarios = input::load_scenarios(program, &args.paths, false, io)?;
    let _lock = args.out.as_deref().map(claim_folder).transpose()?;
    if io.handles_signals() {
        catch_interrupts();
    }
    let compared = run_comparison(program, args, &scenarios, io)?;
    let json = format!("{:#}\n", compared.json());
    if let Some(out) = &args.out {
        for failure in compared.failures() {
            if let Err(error) = store_failure(out, &failure.file, io) {
                io.fail(Exit::Usage, &error);
            }
        }
        let page = compared.page(&program.version);
        match write_report(out, "compare.json", &json, Ok(vec![page]), io) {
            Ok(page) => io.print_report_path(&page),
            Err(error) => io.fail(Exit::Usage, &error),
        }
    }
    match args.format {
        Format::Human => {
            io.print(&compared.text(io.style()));
            io.print(&describe_failures(program, args, &compared, io.style()));
        }
        Format::Json => io.print(&json),
    }
    if compared.interrupted {
        io.fail(Exit::INTERRUPTED, "interrupted; the results cover only the seeds that were run");
    }
    for doubt in &compared.doubts {
        io.print_error(&format!("inconclusive: {doubt}"));
    }
    Ok(Exit::of_verdict(Some(compared.verdict())))
}

/// A row of the comparison.
struct NamedScenario {
    name: String,
    scenario: Scenario,
}

/// Returns one row for each file, or for each value of `--over`. Prints the warnings that such a value causes.
fn named_scenarios(
    program: &Program,
    args: &CompareArgs,
    scenarios: &[(PathBuf, LoadedScenario)],
    io: &mut Io,
) -> Result<Vec<NamedScenario>, String> {
    let Some(over) = &args.over else {
        if scenarios.len() < 2 {
            return Err(
                "a comparison needs at least two scenario files, or one file and --over".to_owned()
            );
        }
        let mut rows = Vec::new();
        for (path, loaded) in scenarios {
            let stem = path.file_stem().unwrap_or_default();
            let is_shared =
                scenarios.iter().any(|(other, _)| other != path && other.file_stem() == Some(stem));
            let name = if is_shared { path.with_extension("") } else { stem.into() };
            rows.push(NamedScenario {
                name: name.display().to_string(),
                scenario: loaded.scenario.clone(),
            });
        }
        return Ok(rows);
    };
    let [(_, only)] = scenarios else {
        return Err("--over compares the values of one field in a single scenario file".to_owned());
    };
    if over.is_ignored() {
        return Err(format!("a comparison ignores `{}`, so all rows would be equal", over.field));
    }
    let mut rows = Vec::new();
    for value in &over.values {
        let name = value.as_str().map_or_else(|| value.to_string(), str::to_owned);
        let file = over.apply_to(&only.scenario, value);
        let file = file.map_err(|reason| format!("{}: {reason}", over.field))?;
        let loaded = load_scenario(file.as_bytes(), &program.registry).map_err(|located| {
            let mistakes = located.into_iter().map(|it| Mistake {
                path: it.path,
                message: it.message,
                help: it.help,
            });
            wrong_value(over, &name, &Vec::from_iter(mistakes))
        })?;
        for LocatedMistake { path, message, help, .. } in &loaded.warnings {
            if only.warnings.iter().all(|printed| printed.message != *message) {
                let help = help.as_ref().map_or(String::new(), |help| format!("; {help}"));
                io.print_note_line(&format!(
                    "warning for {}={name}: {path}: {message}{help}",
                    over.field
                ));
            }
        }
        rows.push(NamedScenario { name, scenario: loaded.scenario });
    }
    Ok(rows)
}

/// Returns true if two files have the same system, settings and clients.
fn has_same_system(one: &Scenario, other: &Scenario) -> bool {
    one.system == other.system
        && one.mutant == other.mutant
        && one.settings == other.settings
        && json!(one.node_settings) == json!(other.node_settings)
        && one.workload == other.workload
}

fn is_same_cluster(one: &Cluster, other: &Cluster) -> bool {
    one.nodes == other.nodes && one.groups == other.groups
}

/// Returns all that the first file sets for the others.
fn conditions_of(scenario: &Scenario) -> Value {
    let Scenario { cluster, network, disks, clocks, faults, chaos, duration, .. } = scenario;
    json!([cluster, network, disks, clocks, faults, chaos, duration])
}

/// Decides if the first file sets the cluster, the network and the faults for all. It cannot if the files differ in nothing else.
fn files_share_faults(rows: &[NamedScenario], io: &mut Io) -> Result<bool, String> {
    let first = &rows[0];
    if rows.iter().all(|row| has_same_system(&first.scenario, &row.scenario)) {
        return Ok(false);
    }
    for (index, row) in rows.iter().enumerate() {
        let cluster = &row.scenario.cluster;
        let is_twin = |earlier: &&NamedScenario| {
            has_same_system(&earlier.scenario, &row.scenario)
                && conditions_of(&earlier.scenario) != conditions_of(&row.scenario)
        };
        if let Some(twin) = rows[..index].iter().find(is_twin) {
            return Err(format!(
                "{} and {} would give equal rows, because different systems all get the cluster and the faults of the first file; compare \
                 only these two files, or use one file with an option such as --over cluster.nodes=3,5",
                twin.name, row.name
            ));
        }
        if !is_same_cluster(cluster, &first.scenario.cluster)
            && !is_same_cluster(cluster, &Cluster::default())
        {
            io.print_note_line(&format!(
                "{} runs in the cluster of {}, and not in its own; to compare clusters, use --over cluster.nodes=3,5",
                row.name, first.name
            ));
        }
    }
    Ok(true)
}

/// Runs all rows with all seeds. Different systems share the faults of the first file. Otherwise each row is the run of its own
/// scenario.
fn run_comparison(
    program: &Program,
    args: &CompareArgs,
    scenarios: &[(PathBuf, LoadedScenario)],
    io: &mut Io,
) -> Result<ComparisonResults, String> {
    let rows = named_scenarios(program, args, scenarios, io)?;
    if args.seeds.count == 0 {
        return Err("a comparison needs at least one seed".to_owned());
    }
    let over = args.over.as_ref();
    let shares_faults = over.is_none() && files_share_faults(&rows, io)?;
    let mut entries = Vec::new();
    for NamedScenario { scenario, .. } in &rows {
        let system = program.system_of(scenario);
        entries.push(ComparedSystem { system, scenario: scenario.clone() });
    }
    let explain = |unfit| unfit_message(over, &rows, unfit);
    let comparison =
        if shares_faults { Comparison::new(entries) } else { Comparison::of_own_faults(entries) };
    let comparison = comparison.map_err(explain)?;
    let pool = start_threads(args.jobs)?;
    let sums = pool.install(|| run_all(args.seeds, &comparison)).map_err(explain)?;
    let Sums { measured, inconclusive, distributions, idle_faults, shortest_outage } = sums;
    let evaluation = match over {
        Some(over) if over.is_of_system() => {
            comparison.evaluate_setting(&over.field, &measured).map_err(explain)?
        }
        _ => SettingEvaluation::default(),
    };
    let mut notes = Vec::new();
    for (row, fault, reason) in comparison.impossible_listed_faults() {
        notes.push(format!(
            "{} runs without fault {fault}, which it cannot have: {reason}.",
            rows[row].name
        ));
    }
    for ((row, fault), count) in idle_faults {
        let runs = measured[row].runs;
        notes.push(format!(
            "Fault {fault} had no effect in {count} of the {runs} runs of the row {}.",
            rows[row].name
        ));
    }
    let mut figures = evaluation.figures.into_iter();
    let mut results = Vec::new();
    for ((row, sum), distributions) in rows.iter().zip(measured).zip(distributions) {
        let substrate = row.scenario.settings.get("substrate").and_then(Value::as_str);
        results.push(ComparisonRow {
            name: row.name.clone(),
            system: row.scenario.system.clone(),
            substrate: substrate.map(str::to_owned),
            sum,
            distributions,
            figures: figures.next().unwrap_or_default(),
        });
    }
    let mut doubts = Vec::from_iter(results.iter().filter_map(ComparisonRow::doubt));
    for ((row, result), runs) in rows.iter().zip(&results).zip(inconclusive) {
        if let Some(doubt) = runs.doubt(&row.scenario, &result.sum) {
            doubts.push(format!("{}: {doubt}", row.name));
        }
    }
    let has_random_faults = !shares_faults || rows[0].scenario.chaos.is_some();
    let names = |kinds: &[ChaosKind]| match has_random_faults {
        true => kinds.iter().map(|kind| kind.name().to_owned()).collect(),
        false => Vec::new(),
    };
    Ok(ComparisonResults {
        interrupted: is_interrupted(),
        rows: results,
        kinds: names(&comparison.kinds),
        left_out: names(&comparison.left_out),
        setting: over.map(|over| over.field.clone()),
        optimum: evaluation.optimum,
        outage: shortest_outage,
        doubts,
        notes,
        has_own_faults: !shares_faults,
        title: scenarios[0].1.scenario.title.clone(),
    })
}

/// Explains why a row cannot be compared with the others.
fn unfit_message(
    over: Option<&SettingValues>,
    rows: &[NamedScenario],
    UnfitSystem { entry, mistakes }: UnfitSystem,
) -> String {
    let row = &rows[entry].name;
    match over {
        Some(over) => wrong_value(over, row, &mistakes),
        None => {
            let mistakes = join_mistakes(&mistakes);
            format!("{row} cannot run under the conditions of {}: {mistakes}", rows[0].name)
        }
    }
}

fn wrong_value(over: &SettingValues, value: &str, mistakes: &[Mistake]) -> String {
    // A setting that is an object must be given completely.
    let incomplete =
        mistakes.iter().find(|mistake| over.field.starts_with(&format!("{}.", mistake.path)));
    let hint = incomplete.map_or(String::new(), |Mistake { path, .. }| {
        format!("; give the whole object, as in --over '{path}={{\"NAME\":VALUE,...}},...'")
    });
    format!("{} cannot be {value}: {}{hint}", over.field, join_mistakes(mistakes))
}

/// The results of each row.
struct Sums {
    measured: Vec<Measurements>,
    inconclusive: Vec<InconclusiveRuns>,
    distributions: Vec<Distributions>,
    /// The number of runs in which a listed fault had no effect, by the row and the fault.
    idle_faults: BTreeMap<(usize, usize), u64>,
    shortest_outage: Span,
}

/// The result of one row with one seed.
struct RowResult {
    measured: Measurements,
    judgement: Judgement,
    sample: Option<Sample>,
    idle_faults: Vec<usize>,
}

fn run_rows(comparison: &Comparison<'_>, seed: u64) -> Result<Vec<RowResult>, UnfitSystem> {
    let mut shown = Vec::new();
    let mut show = |_, outcome: &Outcome| {
        let idle_faults =
            if outcome.is_failed() { Vec::new() } else { outcome.idle_faults.clone() };
        shown.push((Sample::of(outcome), idle_faults));
    };
    let judged = comparison.run(seed, &mut show)?;
    let mut results = Vec::new();
    for ((measured, judgement), (sample, idle_faults)) in judged.into_iter().zip(shown) {
        results.push(RowResult { measured, judgement, sample, idle_faults });
    }
    Ok(results)
}

/// Runs all rows with all seeds, until an interrupt.
fn run_all(seeds: Seeds, comparison: &Comparison<'_>) -> Result<Sums, UnfitSystem> {
    let row_count = comparison.len();
    let mut sums = Sums {
        measured: vec![Measurements::default(); row_count],
        inconclusive: vec![InconclusiveRuns::default(); row_count],
        distributions: vec![Distributions::default(); row_count],
        idle_faults: BTreeMap::new(),
        shortest_outage: Span::ZERO,
    };
    let seeds_end = seeds.first.saturating_add(seeds.count);
    let mut next_seed = seeds.first;
    while next_seed < seeds_end && !is_interrupted() {
        let batch_end = next_seed.saturating_add(SEEDS_PER_BATCH).min(seeds_end);
        let batch = (next_seed..batch_end).into_par_iter();
        let runs: Vec<_> =
            batch.map(|seed| run_rows(comparison, seed)).collect::<Result<_, _>>()?;
        for (seed, run) in (next_seed..batch_end).zip(runs) {
            for (row, result) in run.into_iter().enumerate() {
                sums.measured[row].add(result.measured);
                sums.inconclusive[row].add(seed, &result.judgement);
                if let Some(sample) = result.sample {
                    sums.distributions[row].add(&sample);
                    sums.shortest_outage = sums.shortest_outage.max(sample.shortest_outage());
                }
                for fault in result.idle_faults {
                    *sums.idle_faults.entry((row, fault)).or_default() += 1;
                }
            }
        }
        next_seed = batch_end;
    }
    Ok(sums)
}

/// Describes the failed runs, each with the command line that repeats it.
fn describe_failures(
    program: &Program,
    args: &CompareArgs,
    compared: &ComparisonResults,
    style: TerminalStyle,
) -> String {
    let mut text = String::new();
    for FailureReport { row, seed, why, file } in compared.failures() {
        text +=
            &format!("\n{}, seed {seed:#x}: {}\n", style.printable(&row), style.printable(&why));
        if let Some(out) = &args.out {
            text += &format!("{} run {}\n", program.command, shell_quoted(&out.join(&file.path)));
        }
    }
    if !text.is_empty() && args.out.is_none() {
        text += "\nWith --out DIR, scenarios that reproduce this are stored there.\n";
    }
    text
}
