//! Runs the commands in the documents, and compares their output with the output shown there. Also checks that all
//! files named in the documents exist.
//!
//! `INTERREGNUM_BLESS=1 cargo test --workspace --test command documents -- --include-ignored` replaces the output in
//! the documents with the present one.

use crate::support::MemoryStream;
use interregnum::{Exit, Io, Program, builtin, run_program_with_args};
use interregnum_core::NodeSet;
use interregnum_reports::fuzz::MAX_FINDINGS;
use interregnum_sim::scenario::{MAX_FAULTS, MAX_FILE_BYTES, Scenario};
use std::fs;
use std::path::Path;
use std::process::Command;

/// The document whose commands take a minute of CPU time.
const COMPARISONS: &str = "docs/compare.md";

/// The document that names a scenario for each element of the patents.
const PATENTS: &str = "docs/patents.md";

/// The document that gives a first command for each system.
const BUILT_IN_SYSTEMS: &str = "docs/built-in-systems.md";

/// Returns the paths of the main pages at the root, and of all pages in `docs`.
fn documents() -> Vec<String> {
    let at_root = ["README.md", "ARCHITECTURE.md", "CONTRIBUTING.md", "SECURITY.md"];
    let mut paths = Vec::from(at_root.map(str::to_owned));
    for entry in fs::read_dir(Path::new(env!("CARGO_MANIFEST_DIR")).join("docs")).unwrap() {
        let name = entry.unwrap().file_name().into_string().unwrap();
        if name.ends_with(".md") {
            paths.push(format!("docs/{name}"));
        }
    }
    paths.sort();
    paths
}

/// Runs the built-in command with a fixed version. Returns the exit code and all output.
fn interregnum(words: &[String]) -> (Exit, String) {
    let version = concat!(env!("CARGO_PKG_VERSION"), "+1f2e3d4c5b6a").to_owned();
    let program = Program { version, ..Program::new(builtin()) };
    let out = MemoryStream::default();
    let mut io = Io::new(Box::new(out.clone()), Box::new(out.clone()));
    let exit = run_program_with_args(&program, words, &mut io);
    drop(io);
    (exit, out.text())
}

/// Runs a command that writes files, in an empty folder. The command names those files before it prints its result.
fn run_in_empty_folder(words: &[String]) -> (Exit, String) {
    let folder = tempfile::tempdir().unwrap();
    let mut command = Command::new(env!("CARGO_BIN_EXE_interregnum"));
    let output = command.args(&words[1..]).current_dir(&folder).output().unwrap();
    let exit = if output.status.success() { Exit::Passed } else { Exit::Failed };
    (exit, String::from_utf8([output.stderr, output.stdout].concat()).unwrap())
}

fn read(path: &str) -> String {
    fs::read_to_string(Path::new(env!("CARGO_MANIFEST_DIR")).join(path)).unwrap()
}

#[test]
#[ignore = "needs several seconds (.ci/run)"]
fn the_output_in_the_documents_is_current() {
    for path in documents() {
        if path != "CONTRIBUTING.md" && path != COMPARISONS {
            check_output(&path);
        }
    }
}

#[test]
fn the_index_links_to_each_page() {
    assert!(read("README.md").contains("](docs/README.md)"));
    let index = read("docs/README.md");
    for page in documents().iter().filter_map(|path| path.strip_prefix("docs/")) {
        assert!(page == "README.md" || index.contains(&format!("]({page}")), "{page}");
    }
}

#[test]
fn the_tour_shows_lines_of_its_scenarios() {
    let tour = read("docs/tour.md");
    let blocks: Vec<_> = tour.split("```json\n").skip(1).collect();
    let files = ["scenarios/leadership/failover.json", "scenarios/recovery/worker-falls.json"];
    assert_eq!(blocks.len(), files.len());
    for (block, file) in blocks.into_iter().zip(files) {
        let (lines, _) = block.split_once("```").unwrap();
        assert!(read(file).contains(lines), "not in {file}:\n{lines}");
    }
}

#[test]
#[ignore = "takes a minute (.ci/nightly long-tests)"]
fn the_comparisons_are_current() {
    check_output(COMPARISONS);
}

/// `.ci/run` runs all files in `scenarios`, so it is enough that the named scenarios are among them.
#[test]
fn each_element_of_the_patents_has_a_scenario() {
    let text = read(PATENTS);
    let rows = text.lines().filter(|line| line.starts_with("| ") && line.contains('`'));
    let scenarios = rows.map(|row| row.split('`').nth(3).expect(row)).map(str::to_owned);
    let scenarios: Vec<_> = scenarios.collect();
    assert!(scenarios.len() >= 23, "{scenarios:?}");
    let list = ["interregnum", "scenario", "list", "scenarios", "--format", "json"];
    let (exit, listed) = interregnum(&list.map(str::to_owned));
    assert_eq!(exit, Exit::Passed, "{listed}");
    for scenario in scenarios {
        assert!(listed.contains(&format!("\"{scenario}\"")), "{scenario} is not a scenario");
    }
}

#[test]
fn the_first_command_of_each_built_in_system_passes() {
    let text = read(BUILT_IN_SYSTEMS);
    let sections: Vec<_> = text.split("\n## ").skip(1).collect();
    assert_eq!(sections.len(), 7);
    for section in sections {
        let command = section.split('`').find(|span| span.starts_with("interregnum run "));
        let (exit, output) = interregnum(&shlex::split(command.expect(section)).unwrap());
        assert_eq!(exit, Exit::Passed, "{output}");
    }
}

#[test]
fn the_four_uses_in_the_readme_work() {
    let readme = read("README.md");
    let rows = readme.lines().filter_map(|line| line.split_once("| `interregnum "));
    let mut exit_codes = Vec::new();
    for (_, arguments) in rows {
        let folder = tempfile::tempdir().unwrap();
        let mut command = Command::new(env!("CARGO_BIN_EXE_interregnum"));
        for word in arguments.trim_end_matches("` |").split(' ') {
            if word.starts_with("scenarios/") {
                let path = Path::new(env!("CARGO_MANIFEST_DIR")).join(word);
                assert!(path.exists(), "{word}");
                command.arg(path);
            } else {
                command.arg(word);
            }
        }
        // A campaign takes a minute, so only its path and its options are checked.
        if arguments.starts_with("fuzz ") {
            command.arg("--help");
        }
        let output = command.current_dir(&folder).output().unwrap();
        exit_codes.push(output.status.code().unwrap());
        let shows_bug =
            String::from_utf8(output.stdout).unwrap().contains("← the planted bug acts");
        assert_eq!(shows_bug, arguments.starts_with("replay "), "{arguments}");
    }
    // The scenario of a planted bug expects its failure.
    assert_eq!(exit_codes, [0; 4]);
}

#[test]
fn all_guides_and_templates_have_the_same_build_profile() {
    let page = read("docs/build-profile.md");
    let (_, rest) = page.split_once("```toml\n").unwrap();
    let (profile, _) = rest.split_once("```").unwrap();
    assert!(read("examples/template/Cargo.toml.template").contains(profile), "{profile}");
    for guide in ["programs", "storage", "tokio", "your-own-protocol"] {
        let text = read(&format!("docs/{guide}.md"));
        assert!(text.contains("(build-profile.md)"), "{guide} does not name the profile");
        assert!(!text.contains("[profile."), "{guide} has a profile of its own");
    }
}

/// The limit of clients is tested with the message of a scenario that exceeds it.
#[test]
fn the_documented_limits_are_current() {
    let text = read("docs/reports.md");
    for (of, limit) in [
        ("nodes of a cluster", NodeSet::CAPACITY.into()),
        ("faults listed in a scenario", MAX_FAULTS as u64),
        ("the size of a scenario file", MAX_FILE_BYTES as u64 >> 20),
        ("events of a run", Scenario::new("paxos").max_events),
        ("findings of a campaign", MAX_FINDINGS as u64),
    ] {
        let row = text.lines().find(|line| line.starts_with(&format!("| {of}"))).unwrap();
        let shown = row.split('|').nth(2).unwrap().trim();
        let number = shown.split([' ', ',']).take_while(|word| word.parse::<u64>().is_ok());
        assert_eq!(number.collect::<String>(), limit.to_string(), "{row}");
    }
}

fn check_output(path: &str) {
    let shown = read(path);
    // The document with the real output of its commands.
    let mut real = String::new();
    let mut lines = shown.lines().peekable();
    let mut in_console = false;
    while let Some(line) = lines.next() {
        let command = if in_console { line.strip_prefix("$ ") } else { None };
        let Some(command) = command else {
            in_console = if in_console { line != "```" } else { line == "```console" };
            real += &format!("{line}\n");
            continue;
        };
        real += &format!("$ {command}\n");
        if let Some(output) = output_of(command) {
            while lines.next_if(|line| *line != "```" && !line.starts_with("$ ")).is_some() {}
            real += &output;
        }
    }
    if std::env::var_os("INTERREGNUM_BLESS").is_some() {
        fs::write(Path::new(env!("CARGO_MANIFEST_DIR")).join(path), real).unwrap();
        return;
    }
    for (shown, real) in shown.lines().zip(real.lines()) {
        assert_eq!(shown, real, "{path}: INTERREGNUM_BLESS=1 replaces the output in the documents");
    }
    assert_eq!(shown, real, "{path}: INTERREGNUM_BLESS=1 replaces the output in the documents");
}

/// Runs a shown command and returns its output. Commands of cargo are only checked for plausibility and return `None`.
fn output_of(command: &str) -> Option<String> {
    let mut pipe = command.split(" | ");
    let words = shlex::split(pipe.next()?).unwrap();
    if words[0] == "cargo" {
        check_cargo_command(&words);
        return None;
    }
    assert_eq!(words[0], "interregnum", "cannot be tried: {command}");
    let writes_files = words[1] == "new" || words.iter().any(|word| word == "--out");
    let (exit, text) = if writes_files { run_in_empty_folder(&words) } else { interregnum(&words) };
    assert_eq!(exit, Exit::Passed, "{command}\n{text}");
    let text = text.trim_end().to_owned() + "\n";
    Some(pipe.fold(text, |text, filter| filtered(&text, filter)))
}

fn check_cargo_command(words: &[String]) {
    let words: Vec<_> = words.iter().map(String::as_str).collect();
    match &words[1..] {
        ["run", "--release", "--", subcommand, ..] | ["run", "--", subcommand, ..] => {
            let words = ["interregnum", subcommand, "--help"].map(str::to_owned);
            assert_eq!(interregnum(&words).0, Exit::Passed, "{subcommand}");
        }
        ["build" | "install" | "test" | "bench", ..] => {}
        _ => panic!("cannot be tried: {words:?}"),
    }
}

/// Applies `head -n 3` or `tail -n 3` to a text.
fn filtered(text: &str, filter: &str) -> String {
    let words: Vec<_> = filter.split(' ').collect();
    let ["head" | "tail", "-n", count] = words[..] else { panic!("cannot be tried: {filter}") };
    let count = count.parse().unwrap();
    let lines = text.lines().collect::<Vec<_>>();
    let lines = match words[0] {
        "head" => &lines[..lines.len().min(count)],
        _ => &lines[lines.len().saturating_sub(count)..],
    };
    lines.iter().map(|line| format!("{line}\n")).collect()
}

/// The CI steps recommended in `docs/reports.md` must be those that this project uses itself.
#[test]
fn the_recommended_ci_steps_are_used_by_this_project() {
    let readme = read("docs/reports.md");
    let own = read(".ci/nightly");
    let recommended: Vec<_> =
        readme.lines().filter_map(|line| line.strip_prefix("- run: interregnum ")).collect();
    let own = own.lines().filter(|line| line.ends_with("--jobs \"$jobs\""));
    let own = own.filter_map(|line| line.split_once("\"$command\" "));
    let own: Vec<_> = own.map(|(_, words)| essential_words(words)).collect();
    assert_eq!(recommended.len(), 2, "one for runs, one for planted bugs");
    for line in recommended {
        assert!(own.contains(&essential_words(line)), "{line}: {own:?}");
        let words = format!("interregnum {line} --help");
        assert_eq!(interregnum(&shlex::split(&words).unwrap()).0, Exit::Passed, "{line}");
    }
}

/// Returns the words of a command line without the options for output and speed.
fn essential_words(line: &str) -> Vec<String> {
    let mut words = shlex::split(line).unwrap().into_iter();
    let mut essential = Vec::new();
    while let Some(word) = words.next() {
        match word.as_str() {
            "--out" | "--format" | "--jobs" => drop(words.next()),
            "--verify" => {}
            _ => essential.push(word),
        }
    }
    essential
}

#[test]
fn files_named_in_the_documents_exist() {
    let root = Path::new(env!("CARGO_MANIFEST_DIR"));
    let folders = [
        "assertions/",
        "core/",
        "sim/",
        "reports/",
        "src/",
        "tests/",
        "scenarios/",
        "service/",
        "testkit/",
        "examples/",
        "host/",
        "docs/",
        ".ci/",
    ];
    let plain = |c: char| c.is_ascii_alphanumeric() || "_-./".contains(c);
    for document in &documents() {
        let text = read(document);
        let spans = text.split('`').skip(1).step_by(2).map(|span| (span, true));
        let links = text.split("](").skip(1).filter_map(|rest| rest.split_once(')'));
        let links = links.map(|(link, _)| (link, false)).filter(|(link, _)| !link.contains("://"));
        for (name, is_span) in spans.chain(links) {
            if is_span
                && !(folders.iter().any(|folder| name.starts_with(folder))
                    && name.chars().all(plain))
            {
                continue;
            }
            // A link is relative to its page, and a path in backquotes to the root of the repository.
            let from = if is_span { root } else { &root.join(document) };
            let from = if is_span { from } else { from.parent().unwrap() };
            let name = name.split('#').next().unwrap();
            assert!(from.join(name).exists(), "{document} names {name}, which does not exist");
        }
    }
}

#[test]
fn code_in_the_guides_is_code_of_the_examples_and_the_template() {
    let source = ["protocol", "server", "system"]
        .map(|name| read(&format!("examples/template/src/{name}.rs")))
        .concat();
    let examples = [
        "election",
        "lease",
        "numbers",
        "payments",
        "raft/mod",
        "raft/scripts",
        "store_lease",
        "two_phase_commit",
    ];
    let source = source + &examples.map(|name| read(&format!("examples/{name}.rs"))).concat();
    let programs = [
        "examples/engine.rs",
        "examples/tickets/test.rs",
        "testkit/tests/simulation/transactions.rs",
        "testkit/tests/simulation/variety.rs",
        "tests/foreign/servers/tests/servers/etcd.rs",
    ];
    let source = source + &programs.map(read).concat();
    let guide = [
        "README.md",
        "docs/your-own-protocol.md",
        "docs/scripts.md",
        "docs/systems.md",
        "docs/tokio.md",
        "docs/stores.md",
        "docs/programs.md",
        "docs/storage.md",
        "docs/transactions.md",
    ]
    .map(read)
    .concat();
    let blocks = guide.split("```rust\n").skip(1).filter_map(|rest| rest.split_once("```"));
    let blocks: Vec<_> = blocks.map(|(block, _)| block).collect();
    assert!(blocks.len() > 3, "{blocks:?}");
    for block in blocks {
        assert!(source.contains(block), "not in the code:\n{block}");
    }
}

#[test]
fn the_list_of_defects_names_the_scenario_of_each_defect() {
    let foreign = Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/foreign");
    let text = read("docs/defects.md");
    let defects =
        |adapter: fs::DirEntry| fs::read_dir(adapter.path().join("scenarios/defects")).ok();
    let files =
        Vec::from_iter(fs::read_dir(foreign).unwrap().flatten().filter_map(defects).flatten());
    assert!(!files.is_empty());
    for file in files {
        let name = file.unwrap().file_name().into_string().unwrap();
        assert!(text.contains(&format!("scenarios/defects/{name})")), "{name}");
    }
}

#[test]
fn the_guide_names_existing_methods_against_undecided_histories() {
    let guide = read("docs/your-own-protocol.md") + &read("docs/systems.md");
    let check = read("sim/src/check/linear/mod.rs");
    for function in ["only_reads", "only_writes", "only_from"] {
        assert!(guide.contains(function), "{function}");
        assert!(check.contains(&format!("fn {function}")), "{function}");
    }
}
