//! Runs the commands in the examples for long campaigns on one or many machines, with small budgets.
#![cfg(unix)]

use crate::fixtures::{FAILS_EARLY, Folder, failing};
use crate::process::{self, Ended};
use std::collections::BTreeSet;
use std::fs;
use std::os::unix::fs::{PermissionsExt, symlink};
use std::path::Path;
use std::process::Command;

/// A replacement for GitHub's command. It lists the titles of issues, or opens one: it writes its arguments and input to
/// a file. The first attempt fails.
const GH: &str = r#"#!/bin/sh
if [ "$1 $2" = "issue list" ]; then
    touch issues.txt
    exec sed -n '/^--title$/{n;p;}' issues.txt
elif [ ! -e failed.txt ]; then
    echo "$4" > failed.txt
    exit 1
fi
{ printf '%s\n' "$@"; cat; } >> issues.txt
"#;
/// A replacement for Slurm's command. It runs two tasks of an array, or the job that depends on them.
const SBATCH: &str = r#"#!/bin/sh
if [ "$1" = --parsable ]; then
    echo 4712
    export SLURM_ARRAY_JOB_ID=4712 SLURM_ARRAY_TASK_COUNT=20 SLURM_ARRAY_TASK_MIN=0 SLURM_ARRAY_TASK_STEP=1
    for task in 0 19; do
        SLURM_ARRAY_TASK_ID=$task bash "$2" >/dev/null 2>>slurm.txt
    done
else
    [ "$1" = --dependency=afterany:4712 ] && exec bash -c "$3"
fi
"#;

/// Creates a folder with the command, a scenario with a planted bug, and the replacements for other commands.
fn example_folder() -> Folder {
    let folder = Folder::with("scenarios/planted.json", failing(FAILS_EARLY));
    let bin = folder.join("bin");
    fs::create_dir(&bin).unwrap();
    symlink(env!("CARGO_BIN_EXE_interregnum"), bin.join("interregnum")).unwrap();
    for (name, script) in [("gh", GH), ("sbatch", SBATCH)] {
        fs::write(bin.join(name), script).unwrap();
        fs::set_permissions(bin.join(name), fs::Permissions::from_mode(0o755)).unwrap();
    }
    folder
}

fn bash(folder: &Path, args: &[&str], variables: &[(&str, &str)]) -> Ended {
    let path = format!("{}/bin:{}", folder.display(), std::env::var("PATH").unwrap());
    let mut command = Command::new("bash");
    command.current_dir(folder).args(args).env("PATH", path).env_remove("INTERREGNUM_SEED");
    command.env("SCENARIOS", "scenarios").envs(variables.iter().copied());
    process::run(&mut command)
}

/// Returns the shell commands of a page, one string for each block.
fn shell_blocks(page: &str) -> Vec<String> {
    let blocks = page.split("```bash\n").skip(1).filter_map(|rest| rest.split_once("```"));
    blocks.map(|(block, _)| block.replace("--for 8h", "--seeds 8 --reduction 5%")).collect()
}

#[test]
#[ignore = "needs several seconds (.ci/run)"]
fn the_campaigns_in_the_readme_find_a_bug() {
    let folder = example_folder();
    // With a budget of time, a busy computer might not reach the bug.
    let script = include_str!("../docs/examples/fuzz.sbatch");
    let time_budget = r#"--for "${FOR:-8h}""#;
    assert!(script.contains(time_budget), "{script}");
    folder.write("docs/examples/fuzz.sbatch", script.replace(time_budget, "--seeds 160"));
    let mut blocks =
        shell_blocks(include_str!("../README.md").split_once("## Campaigns").unwrap().1);
    let manual = shell_blocks(include_str!("../docs/fuzzing.md"));
    blocks.extend(manual.into_iter().filter(|block| block.contains("sbatch --parsable")));
    assert_eq!(blocks.len(), 2, "one block for one machine, one for many");
    for block in blocks {
        let (exit, out, error) = bash(folder.path(), &["-c", &block], &[]);
        assert_eq!(exit, Some(1), "{out}{error}");
        assert!(out.contains("interregnum replay scenarios/planted.json --seed"), "{out}");
    }
    let tasks = folder.read("slurm.txt");
    for task in
        ["shard 0/20, chosen by SLURM_ARRAY_TASK_ID", "shard 19/20, chosen by SLURM_ARRAY_TASK_ID"]
    {
        assert!(tasks.contains(task), "{tasks}");
    }
    assert!(folder.join("fuzz-report/index.html").exists());
}

/// A task of Slurm gets one processor, unless it asks for more.
#[test]
fn the_example_for_slurm_asks_for_processors() {
    let script = include_str!("../docs/examples/fuzz.sbatch");
    let directives = script.lines().filter_map(|line| line.strip_prefix("#SBATCH --"));
    let processors = directives.filter_map(|line| line.strip_prefix("cpus-per-task="));
    let processors: Vec<u32> = processors.map(|count| count.parse().unwrap()).collect();
    assert!(matches!(processors[..], [count] if count > 1), "{processors:?}");
}

/// Returns the shell script of the step or container with this name.
fn script_of(page: &str, name: &str) -> String {
    let (_, step) = page.split_once(&format!("- name: {name}\n")).unwrap();
    let (_, script) = step.split_once(" |\n").unwrap();
    let indent = script.len() - script.trim_start().len();
    let lines = script
        .lines()
        .take_while(|line| line.is_empty() || line.len() - line.trim_start().len() >= indent);
    lines.map(|line| format!("{}\n", line.get(indent..).unwrap_or_default())).collect()
}

/// If an issue cannot be opened, the others are opened all the same, and the next night makes up for it.
#[test]
#[ignore = "needs jq (.ci/run)"]
fn the_example_workflow_opens_one_issue_for_each_bug() {
    let folder = example_folder();
    // The test compares whole titles. With these scenarios, the retried bug has the same title in both nights.
    let planted = include_str!("../scenarios/audit/paxos-lease/own-lease-is-open.json");
    folder.write("scenarios/planted.json", failing(planted));
    let second = include_str!("../scenarios/audit/paxos-lease/amnesiac-asks.json");
    folder.write("scenarios/second.json", failing(second));
    let workflow = include_str!("../docs/examples/fuzz.yml");
    let run_step = |name: &str, run: &str| {
        let script = script_of(workflow, name).replace("${{ matrix.shard }}", "3");
        let script = script.replace("--for \"$FOR\"", "--seeds 16 --reduction 5%");
        let variables = [("GITHUB_RUN_ID", run), ("GITHUB_STEP_SUMMARY", "summary.md")];
        let (exit, _, error) = bash(folder.path(), &["-eo", "pipefail", "-c", &script], &variables);
        assert_eq!(exit, Some(1), "{error}");
    };
    fs::create_dir(folder.join("shards")).unwrap();
    let titles = ["4712", "4713"].map(|run| {
        run_step("fuzz", run);
        fs::rename(folder.join("fuzz"), folder.join("shards/3")).unwrap();
        run_step("report", run);
        // The cache has what the night before has found.
        fs::rename(folder.join("shards/3"), folder.join("fuzz")).unwrap();
        fs::remove_dir_all(folder.join("report")).unwrap();
        let issues = folder.read("issues.txt");
        let titles = issues.split("issue\ncreate\n--title\n").skip(1);
        titles.map(|issue| issue.lines().next().unwrap().to_owned()).collect::<Vec<_>>()
    });
    let failed = folder.read("failed.txt");
    let failed = failed.trim_end().to_owned();
    let [first, second] = titles;
    assert!(!first.is_empty() && !first.contains(&failed), "{failed}: {first:?}");
    assert!(second.starts_with(&first) && second.contains(&failed), "{failed}: {second:?}");
    assert_eq!(second.iter().collect::<BTreeSet<_>>().len(), second.len(), "{second:?}");
    let issues = folder.read("issues.txt");
    for expected in ["interregnum replay scenarios/", "\"mutant\": \"paxos-lease/"] {
        assert!(issues.contains(expected), "{expected}: {issues}");
    }
    assert!(folder.read("summary.md").contains("❌ failed"));
}

/// The exit code of a found bug, for which Kubernetes must not start another pod.
const COMPLETE: &str = "action: FailIndex
            onExitCodes:
              operator: In
              values: [1]
";

#[test]
#[ignore = "needs several seconds (.ci/run)"]
fn the_example_for_kubernetes_finds_a_bug() {
    let folder = example_folder();
    let manifest = include_str!("../docs/examples/fuzz-kubernetes.yml");
    assert!(manifest.contains(COMPLETE) && manifest.contains("backoffLimitPerIndex: "));
    let run = |container: &str, index: &str| {
        let variables = [("JOB_COMPLETION_INDEX", index), ("JOB", "fuzz-29384720")];
        let script =
            script_of(manifest, container).replace("--for \"$FOR\"", "--seeds 100 --reduction 5%");
        let (exit, out, error) = bash(folder.path(), &["-c", &script], &variables);
        assert_eq!(exit, Some(1), "{error}");
        out
    };
    run("fuzz", "0");
    run("fuzz", "19");
    let report = run("report", "");
    assert!(report.contains("interregnum replay scenarios/planted.json --seed"), "{report}");
    assert!(report.contains("missing shards: 1/20, 2/20") && !report.contains("19/20"), "{report}");
    assert!(folder.join("report/index.html").exists());
}

/// GitHub ends the support of old versions of its actions. All workflows use the same ones.
#[test]
fn all_workflows_use_the_same_versions_of_actions() {
    let workflows = [
        include_str!("../.github/workflows/ci.yml"),
        include_str!("../.github/workflows/lanes.yml"),
        include_str!("../examples/scenarios/.github/actions/interregnum/action.yml"),
        include_str!("../examples/scenarios/.github/workflows/test.yml"),
        include_str!("../examples/scenarios/.github/workflows/nightly.yml"),
        include_str!("../examples/template/.github/workflows/test.yml"),
        include_str!("../examples/template/.github/workflows/nightly.yml"),
        include_str!("../examples/programs/torchrun/.github/workflows/fuzz.yml"),
        include_str!("../docs/examples/fuzz.yml"),
        include_str!("../docs/reports.md"),
    ];
    let used = workflows.iter().flat_map(|text| text.lines()).filter_map(|line| {
        let (_, action) = line.split_once("uses: actions/")?;
        // A part of an action, such as `cache/save`, has its version.
        let (name, version) = action.split_once('@')?;
        Some((name.split('/').next()?, version))
    });
    let expected = [
        ("cache", "v6"),
        ("checkout", "v7"),
        ("download-artifact", "v8"),
        ("upload-artifact", "v7"),
    ];
    assert_eq!(used.collect::<BTreeSet<_>>(), BTreeSet::from(expected));
}

/// A lane that its workflow does not name would never run on GitHub.
#[test]
fn the_workflows_name_all_lanes() {
    for (script, workflow) in [
        (include_str!("../.ci/nightly"), include_str!("../.github/workflows/nightly.yml")),
        (
            include_str!("../.ci/before-release"),
            include_str!("../.github/workflows/before-release.yml"),
        ),
    ] {
        let table = script.split_once("table='").unwrap().1.split_once('\'').unwrap().0;
        let rows = table.lines().skip(1);
        let mut lanes: BTreeSet<_> = rows.filter_map(|row| row.split_whitespace().nth(1)).collect();
        assert!(lanes.remove("build"));
        let list = workflow.split_once("lanes: '").unwrap().1.split_once('\'').unwrap().0;
        assert_eq!(serde_json::from_str::<BTreeSet<&str>>(list).unwrap(), lanes);
    }
}
