//! Mistakes that the author of a new system can make, and that no built-in system can show: unusable scenarios for
//! planted bugs, too many shared disks, too many clients.

use crate::fixtures::{ChangedToy, Folder, toy_scenario};
use crate::support;
use crate::toy_system;
use interregnum::{Exit, Program, builtin};
use interregnum_sim::prelude::*;
use interregnum_sim::registry::{Registry, load_scenario};
use schemars::JsonSchema;
use serde::Deserialize;

/// Runs the command with these systems. Returns the exit code, standard output and standard error.
fn run(registry: Registry, args: &[&str]) -> (Exit, String, String) {
    support::run(&Program::new(registry), args)
}

/// Returns the error message for a scenario that cannot be run.
fn error_message(registry: Registry, scenario: &str) -> String {
    let folder = Folder::with("wrong.json", scenario);
    let (exit, text, stderr) = run(registry, &["run", &folder.arg("wrong.json")]);
    assert_eq!((exit, text.as_str()), (Exit::Usage, ""), "{stderr}");
    stderr
}

#[test]
fn an_audit_refuses_unusable_scenarios_of_planted_bugs() {
    for (scenario, error) in [
        (
            r#"{ "version": 1, "title": "t", "system": "toy" }"#,
            "error: toy/two-leaders: its scenario plants nothing; its `mutant` must be toy/two-leaders\n",
        ),
        (
            r#"{ "version": 1, "title": "t", "system": "toy", "mutant": "toy/two-leader" }"#,
            "  × unknown planted bug `toy/two-leader` of system `toy`\n   ╭─[toy/two-leaders:1:58]\n",
        ),
        ("{", "  × this is not JSON: EOF while parsing an object\n   ╭─[toy/two-leaders:1:1]\n"),
    ] {
        let planted_bug = PlantedBug { scenario: Some(scenario), ..toy_system::Toy.mutants()[0] };
        let toy = ChangedToy { bugs: vec![planted_bug].leak(), wrap: |_, prepared| prepared };
        let (exit, text, stderr) = run(Registry::new().with(Box::new(toy)), &["audit"]);
        assert_eq!((exit, text.as_str()), (Exit::Usage, ""), "{stderr}");
        assert!(stderr.starts_with(error), "{stderr}");
    }
}

#[test]
fn the_error_names_the_system_that_has_the_planted_bug() {
    let both = builtin().with(Box::new(toy_system::Toy));
    let text = r#"{ "version": 1, "title": "t", "system": "paxos", "mutant": "toy/sleeper" }"#;
    let error = error_message(both, text);
    assert!(error.contains("unknown planted bug `toy/sleeper` of system `paxos`"), "{error}");
    assert!(error.contains("help: it is a planted bug of system `toy`"), "{error}");
}

/// A machine that answers each call with its own argument.
#[derive(Debug)]
struct Echo;

impl Machine for Echo {
    type Config = ();
    type Message = Never;
    type Timer = Never;
    type Record = Never;
    type Ticket = Never;
    type Call = u64;
    type Reply = u64;
    type Notice = Never;
    type Fact = Never;

    fn boot((): &(), _: &DiskImage<Never>, _: &mut Context<'_, Self>) -> Self {
        Self
    }

    fn step(&mut self, (): &(), input: Input<Self>, cx: &mut Context<'_, Self>) {
        if let Input::Call { id, call } = input {
            cx.reply(id, call);
        }
    }
}

/// A system of echo machines with a configurable number of shared disks.
struct Echoes;

#[derive(Debug, Default, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, default)]
struct Settings {
    disks: u8,
}

#[derive(Debug, Default, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, default)]
struct Load {
    clients: u32,
}

impl System for Echoes {
    type Process = Echo;
    type Settings = Settings;
    type Load = Load;

    const ID: &'static str = "echoes";
    const ABOUT: &'static str = "answers each call with its own argument";

    fn properties(&self) -> Vec<Property> {
        Vec::new()
    }

    fn deploy(&self, setup: &Setup<'_, Self>) -> Result<Deployment<Echo>, Vec<Mistake>> {
        Ok(Deployment { processes: Vec::new(), shared_disks: setup.settings.disks })
    }

    fn workload(&self, setup: &Setup<'_, Self>) -> Result<Box<dyn Workload<Echo>>, Vec<Mistake>> {
        let call = |_: Client, _: &mut ClientContext<'_, Echo>| {};
        let pause = Span::secs(1);
        let patience = Span::secs(1);
        Ok(Box::new(ClosedLoop { clients: setup.load.clients, pause, patience, call }))
    }

    fn checks(&self, _: &Setup<'_, Self>) -> Vec<Box<dyn Check<Echo>>> {
        Vec::new()
    }

    fn tolerance(&self, _: &Setup<'_, Self>) -> Tolerance {
        Tolerance::of(&[])
    }

    fn core(&self, setup: &Setup<'_, Self>, _: View<'_, Echo>) -> SufficientSets {
        SufficientSets::majority(setup.scenario.cluster.nodes)
    }

    fn calm_bound(&self, _: &Setup<'_, Self>) -> Span {
        Span::secs(1)
    }
}

#[test]
fn errors_about_limits_of_a_system_contain_advice() {
    let echoes = || Registry::new().with(register(Echoes));
    let with = |fields: &str| {
        error_message(
            echoes(),
            &format!(r#"{{ "version": 1, "title": "t", "system": "echoes", {fields} }}"#),
        )
    };
    for (fields, expected) in [
        (
            r#""cluster": { "nodes": 100 }, "settings": { "disks": 40 }"#,
            ["found `100`, expected at most 88 nodes", "help: there are 40 shared disks besides"],
        ),
        (
            r#""workload": { "clients": 1001 }"#,
            ["found `1001`, expected at most 1000 clients", "workload.clients"],
        ),
        (
            r#""mutant": "echoes/deaf""#,
            [
                "unknown planted bug `echoes/deaf` of system `echoes`",
                "help: the system has none: leave it out",
            ],
        ),
        (
            r#""faults": [{ "at": "1s", "crash": { "target": { "any": "leader" } } }]"#,
            [
                "unknown target `leader` of system `echoes`",
                r#"help: the system defines none: give {"random": 1}"#,
            ],
        ),
    ] {
        let error = with(fields);
        for expected in expected {
            assert!(error.contains(expected), "{expected}: {error}");
        }
    }
}

/// Suggested targets must be valid, even in a cluster with one node and for a system without target words.
#[test]
fn suggested_targets_are_valid() {
    let file = |target: &str| {
        format!(
            r#"{{ "version": 1, "title": "t", "system": "echoes", "cluster": {{ "nodes": 1 }},
                 "faults": [{{ "at": "1s", "crash": {{ "target": {target} }} }}] }}"#
        )
    };
    let registry = Registry::new().with(register(Echoes));
    for wrong in ["{}", "null", "3", r#""leader""#, r#"{ "any": "leader" }"#, r#"{ "node": 3 }"#] {
        let problems = load_scenario(file(wrong).as_bytes(), &registry).expect_err(wrong);
        let error =
            problems.iter().flat_map(|problem| [Some(&problem.message), problem.help.as_ref()]);
        for error in error.flatten() {
            let forms = error.split_once("such as ").or_else(|| error.split_once("give "));
            let forms = forms.map_or("", |(_, forms)| forms).replace(" or ", ", ");
            for form in forms.split(", ").filter(|form| !form.is_empty()) {
                assert!(load_scenario(file(form).as_bytes(), &registry).is_ok(), "{wrong}: {form}");
            }
        }
    }
}

/// The command line that repeats a run contains the crate's own command and version. If the run cannot be repeated, the
/// error says whose code has changed.
#[test]
fn a_crate_repeats_runs_with_its_own_command_and_version() {
    let program = |version| {
        let registry = Registry::new().with(Box::new(toy_system::Toy));
        Program { command: "ring".to_owned(), ..Program::of_crate("ring", version, registry) }
    };
    let scenario = &toy_scenario("found");
    let (exit, text, _) = support::run(&program("1.2.0"), &["run", scenario]);
    assert_eq!(exit, Exit::Failed);
    let line = text.lines().find_map(|line| line.strip_prefix("ring replay ")).expect(&text);
    assert!(line.contains(" --of 1.2.0/interregnum-"), "{line}");
    let replay = |version, line: &str| {
        let words = ["replay", "--quiet"].into_iter().chain(line.split(' ')).collect::<Vec<_>>();
        let (exit, _, stderr) = support::run(&program(version), &words);
        (exit, stderr)
    };
    assert_eq!(replay("1.2.0", line), (Exit::Failed, String::new()));
    let (exit, error) = replay("1.3.0", line);
    let expected =
        "error: the system has changed, but not the simulator: the run was made by ring 1.2.0";
    assert!(exit == Exit::Usage && error.starts_with(expected), "{error}");
    let (exit, error) = replay("1.2.0", &line.replace("/interregnum-", "/interregnum-0."));
    assert!(
        exit == Exit::Usage && error.starts_with("error: the simulator has changed"),
        "{error}"
    );
    // The code can change without a new version.
    let (before, after) = line.split_once("--fingerprint ").expect(line);
    let (exit, error) = replay("1.2.0", &format!("{before}--fingerprint 0{}", &after[1..]));
    assert!(
        exit == Exit::Usage && error.contains("although ring is still version 1.2.0, or"),
        "{error}"
    );
}
