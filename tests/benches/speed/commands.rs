//! Measures whole commands in runs per CPU-second, so that another build or version can be compared with this one.
//!
//! `INTERREGNUM_OTHER` names the other command. It runs the swarms in `INTERREGNUM_OTHER_SCENARIOS`, or else those of this
//! version. Swarms differ between versions in their faults, checks, cluster sizes and lengths, so their ratios do not
//! measure the simulator alone.

use serde_json::Value;
use std::env;
use std::fs;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};

const OWN_SCENARIOS: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/scenarios");
const ROUNDS: usize = 3;
/// The unit of CPU time in `/proc`, per second.
const TICKS: u64 = 100;

/// The swarms that the first release has.
const SWARMS: [&str; 9] = [
    "paxos/swarm.json",
    "paxos-lease/swarm.json",
    "register/swarm.json",
    "disk-paxos/swarm.json",
    "election/swarm-paxos.json",
    "election/swarm-register.json",
    "election/swarm-disk-paxos.json",
    "leadership/swarm.json",
    "recovery/swarm.json",
];
/// A few runs of a swarm take twenty times as long as most, so fewer seeds would measure luck.
const SWARM_SEEDS: u64 = 400;

/// Prints a row for each of these scenarios with its number of seeds, and for each swarm. Needs Linux.
pub(super) fn compare(scenarios: &[(&str, Value, u64)]) {
    let other = env::var_os("INTERREGNUM_OTHER").map(PathBuf::from);
    let other_scenarios =
        env::var_os("INTERREGNUM_OTHER_SCENARIOS").map_or(OWN_SCENARIOS.into(), PathBuf::from);
    println!("\n{:<44} {:>12} {:>14} {:>9}", "runs/CPU-s of the command", "this", "other", "ratio");
    let print_row = |name: &str, files: [PathBuf; 2], seeds| {
        let own = Path::new(env!("CARGO_BIN_EXE_interregnum"));
        // The two take turns, because the speed of a shared computer drifts.
        let round = |_| {
            let other = other.as_ref().and_then(|other| rate(other, &files[1], seeds));
            (rate(own, &files[0], seeds), other)
        };
        let (mut own, mut other): (Vec<_>, Vec<_>) = (0..ROUNDS).map(round).unzip();
        own.sort_unstable();
        other.sort_unstable();
        let own = own[ROUNDS / 2];
        let other = other[ROUNDS / 2];
        let ratio = own.zip(other).map(|(own, other)| own * 100 / other.max(1));
        let [own, other, ratio] = [own, other, ratio].map(|hundredths| {
            hundredths.map_or("-".to_owned(), |n| format!("{}.{:02}", n / 100, n % 100))
        });
        println!("{name:<44} {own:>12} {other:>14} {ratio:>9}");
    };
    let folder = tempfile::tempdir().expect("a temporary folder");
    for (name, scenario, seeds) in scenarios {
        let file = folder.path().join("scenario.json");
        fs::write(&file, scenario.to_string()).expect("a temporary file");
        print_row(name, [file.clone(), file], *seeds);
    }
    for name in SWARMS {
        print_row(
            name,
            [Path::new(OWN_SCENARIOS).join(name), other_scenarios.join(name)],
            SWARM_SEEDS,
        );
    }
}

/// Returns the runs in 100 CPU-seconds, or `None` if they neither passed nor were inconclusive.
fn rate(command: &Path, scenario: &Path, seeds: u64) -> Option<u64> {
    let before = ticks_of_children()?;
    let mut run = Command::new(command);
    run.arg("run").arg(scenario).args([
        "--seeds",
        &format!("0..{seeds}"),
        "--jobs",
        "1",
        "--quiet",
    ]);
    let code = run.stdout(Stdio::null()).stderr(Stdio::null()).status().ok()?.code()?;
    let ticks = ticks_of_children()? - before;
    [0, 3].contains(&code).then(|| seeds * 100 * TICKS / ticks.max(1))
}

/// Returns the CPU time of all children that have ended.
fn ticks_of_children() -> Option<u64> {
    let stat = fs::read_to_string("/proc/self/stat").ok()?;
    let user_and_system = stat.rsplit(')').next()?.split_whitespace().skip(13).take(2);
    user_and_system.map(|ticks| ticks.parse::<u64>().ok()).sum()
}
