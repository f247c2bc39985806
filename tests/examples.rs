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
    echo '4712;cluster'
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
    // The download then gives the same folders for one artifact as for several.
    assert!(workflow.contains("path: shards\n          merge-multiple: true\n"));
    let titles = ["4712", "4713"].map(|run| {
        run_step("fuzz", run);
        fs::rename(folder.join("fuzz"), folder.join("shards")).unwrap();
        run_step("report", run);
        // The cache has what the night before has found.
        fs::rename(folder.join("shards"), folder.join("fuzz")).unwrap();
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
    let run = |container: &str, index: &str, job: &str| {
        let variables = [("JOB_COMPLETION_INDEX", index), ("JOB", job)];
        let script =
            script_of(manifest, container).replace("--for \"$FOR\"", "--seeds 100 --reduction 5%");
        let (exit, out, error) = bash(folder.path(), &["-c", &script], &variables);
        (exit, out + &error)
    };
    for index in ["0", "19"] {
        let (exit, text) = run("fuzz", index, "fuzz-29384720");
        assert_eq!(exit, Some(1), "{text}");
    }
    let (exit, text) = run("report", "", "fuzz-report-29386760");
    assert_eq!(exit, Some(2), "no shard has started in the next night: {text}");
    let (exit, report) = run("report", "", "fuzz-report-29385320");
    assert_eq!(exit, Some(1), "{report}");
    assert!(report.contains("interregnum replay scenarios/planted.json --seed"), "{report}");
    assert!(report.contains("missing shards: 1/20, 2/20") && !report.contains("19/20"), "{report}");
    assert!(folder.join("report/index.html").exists());
}

/// The workflows that users get.
const GENERATED_WORKFLOWS: [&str; 7] = [
    include_str!("../examples/scenarios/.github/workflows/test.yml"),
    include_str!("../examples/scenarios/.github/workflows/nightly.yml"),
    include_str!("../examples/template/.github/workflows/test.yml"),
    include_str!("../examples/template/.github/workflows/nightly.yml"),
    include_str!("../examples/programs/fuzz.yml"),
    include_str!("../examples/programs/torchrun/.github/workflows/fuzz.yml"),
    include_str!("../docs/examples/fuzz.yml"),
];

/// A campaign retries only the findings in its folder, and that folder matters most after a failure.
#[test]
fn each_nightly_workflow_keeps_its_findings() {
    for workflow in GENERATED_WORKFLOWS.iter().filter(|text| text.contains("schedule:")) {
        let (before, after) = workflow.split_once(r#" "$GITHUB_RUN_ID""#).unwrap();
        assert!(before.contains("restore-keys: fuzz-"), "{workflow}");
        let (_, save) = after.split_once("uses: actions/cache/save@").expect(workflow);
        let condition = save.lines().nth(1).unwrap().trim();
        assert!(["if: always()", "if: ${{ !cancelled() }}"].contains(&condition), "{workflow}");
    }
}

/// GitHub keeps an artifact for 90 days by default, and refuses one with a colon in a path. The files of a node can have one.
#[test]
fn artifacts_expire_and_have_the_files_of_nodes_only_in_archives() {
    for workflow in GENERATED_WORKFLOWS {
        let (_, upload) = workflow.split_once("uses: actions/upload-artifact@").unwrap();
        assert!(upload.contains("retention-days: "), "{workflow}");
        if workflow.contains("--programs") {
            assert!(upload.contains("path: ${{ runner.temp }}/fuzz.tar.gz\n"), "{workflow}");
        } else {
            assert!(upload.contains("include-hidden-files: true\n"), "{workflow}");
        }
    }
}

/// GitHub ends the support of old versions of its actions. All workflows use the same ones.
#[test]
fn all_workflows_use_the_same_versions_of_actions() {
    let workflows = [
        include_str!("../.github/workflows/ci.yml"),
        include_str!("../.github/workflows/lanes.yml"),
        include_str!("../examples/scenarios/.github/actions/interregnum/action.yml"),
        include_str!("../docs/reports.md"),
    ];
    let lines = workflows.iter().chain(&GENERATED_WORKFLOWS).flat_map(|text| text.lines());
    let used = lines.filter_map(|line| {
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

/// The checks of the template `torchrun`, with a job that needs no PyTorch.
#[cfg(all(feature = "programs", target_os = "linux", target_arch = "x86_64", target_env = "gnu"))]
mod training_job {
    use super::*;
    use crate::fixtures::in_one_row;
    use serde_json::json;

    /// Runs a job that saves every 32 steps, and does not restore one part of its state. Returns the exit code and the output.
    fn run_job(forgets: &str, reference_steps: &str, arguments: &str) -> (Option<i32>, String) {
        let folder = Folder::new();
        assert_eq!(folder.run("new . --template torchrun").0, Some(0));
        folder.write("train.py", include_str!("torchrun/job.py"));
        folder.write("env/bin/python", "#!/bin/sh\nexec /usr/bin/python3 -uS \"$@\"\n");
        let executable = fs::Permissions::from_mode(0o755);
        fs::set_permissions(folder.join("env/bin/python"), executable).unwrap();
        let job = json!(["{here}/env/bin/python", "{here}/train.py"]);
        let mut programs = folder.read_json("programs.json");
        let checker = &mut programs["servers"][0];
        checker["prepare"] = job.clone();
        checker["env"] = json!({ "REFERENCE_STEPS": reference_steps, "MAX_LOST_STEPS": "32" });
        let trainer = &mut programs["servers"][1];
        trainer["command"] = job;
        trainer["count"] = json!(1);
        trainer["needs"] = json!(1);
        trainer["env"]["FORGETS"] = json!(forgets);
        folder.write("programs.json", programs);
        let command = format!("run --programs programs.json --reduction 0% {arguments}");
        let (exit, out, error) = folder.run(&command);
        (exit, in_one_row(&(out + &error)))
    }

    #[test]
    #[ignore = "needs several seconds (.ci/run)"]
    fn a_sound_job_passes_even_if_it_outlasts_its_reference() {
        let (exit, text) = run_job("nothing", "48", "random-faults.json --seeds 0..4");
        assert_eq!(exit, Some(0), "{text}");
    }

    #[test]
    #[ignore = "needs several seconds (.ci/run)"]
    fn each_part_of_the_state_must_be_restored() {
        for (part, arguments, expected) in [
            ("momentum", "--no-faults", "step 33 gives other weights"),
            ("buffer", "random-faults.json --seed 0", "gives the model other buffers"),
            ("scheduler", "random-faults.json --seed 7", "step 100 gives other weights"),
        ] {
            let (exit, text) = run_job(part, "110", arguments);
            assert!(exit == Some(1) && text.contains(expected), "{part}: {text}");
        }
    }

    #[test]
    #[ignore = "needs several seconds (.ci/run)"]
    fn a_range_without_a_compared_resume_is_inconclusive() {
        let (exit, text) = run_job("momentum", "20", "random-faults.json --seeds 0..2");
        assert!(exit == Some(3) && text.contains("eventually_finish"), "{text}");
    }
}
