//! The first screens of reports in a browser: each must answer the question with which a reader opens it.

#[expect(dead_code, reason = "other tests use the rest")]
mod page;

use interregnum::{Io, Program, builtin, run_program_with_args};
use page::{Chromium, Page, View};
use serde_json::{Value, json};
use std::io::sink;
use std::path::Path;
use tempfile::TempDir;

const FAILOVER: &str = "leadership/failover.json";
const NODES: &str = "[...document.querySelectorAll('.cluster .node')]
    .map(node => node.innerText.split(';')[0].trim().replace(/\\s+/g, ' ')).join(' | ')";
const MOMENT: &str = "document.querySelector('.now span').textContent";

fn phone() -> View {
    View { width: 390, height: 844, ..View::default() }
}

/// Runs a command that writes a report. `FILE` stands for a file with the scenario.
fn report(args: &[&str], scenario: &Value) -> TempDir {
    let folder = tempfile::tempdir().unwrap();
    let [file, out] = ["a.json", "out"].map(|name| folder.path().join(name).display().to_string());
    std::fs::write(&file, scenario.to_string()).unwrap();
    let args = Vec::from_iter(args.iter().map(|arg| if *arg == "FILE" { &*file } else { arg }));
    let args = [&["interregnum"], &args[..], &["--out", &out]].concat();
    let mut io = Io::new(Box::new(sink()), Box::new(sink()));
    run_program_with_args(&Program::new(builtin()), &args, &mut io);
    folder
}

fn open(chromium: &Chromium, report: &TempDir, path: &str, view: View) -> Page {
    chromium.open(&report.path().join("out").join(path), "", view)
}

/// Returns the text of the elements that are visible without scrolling.
fn first_screen(page: &Page) -> String {
    page.text(
        "[...document.querySelectorAll('h1, h2, p, li, th')]
            .filter(it => it.checkVisibility() && it.getBoundingClientRect().top < innerHeight)
            .map(it => it.innerText).join('\\n')",
    )
}

fn two_leaders() -> Value {
    json!({
        "version": 1, "title": "Two leaders", "system": "leadership", "cluster": { "nodes": 3 },
        "mutant": "leadership/new-session-frees-roles", "chaos": { "for": "20s" },
    })
}

/// With the seed 4, the crash hits the leader of the log too.
fn broken_limit() -> Value {
    json!({
        "version": 1, "title": "A tight limit", "system": "leadership", "cluster": { "nodes": 3 }, "duration": "14s",
        "workload": { "roles": 1, "leaves": "0%", "pause": "200ms" },
        "faults": [
            { "at": "2s", "for": "1s", "delay": { "target": "all", "extra": { "min": "1ms", "mean": "1ms" } } },
            { "at": "5s", "for": "6s", "crash": { "target": { "node": 0 } } },
        ],
        "expect": { "at_most": { "time_without_leader": "1s" } },
    })
}

#[test]
#[ignore = "needs Chromium (.ci/nightly foreign-crates)"]
fn a_reduced_run_is_called_so_and_its_command_names_an_existing_file() {
    let chromium = Chromium::start();
    let run = report(&["run", "FILE", "--seeds", "12", "--reduction", "10%"], &two_leaders());
    let page = open(&chromium, &run, "index.html", View::default());
    let screen = first_screen(&page);
    assert!(screen.contains("This is the reduced run. It fails at"), "{screen}");
    assert!(!screen.contains("the story is that of seed"), "{screen}");
    let headings =
        page.text("[...document.querySelectorAll('h3, h5')].map(it => it.textContent).join('|')");
    for heading in ["The worst run without a violation", "The steps that led to the failure"] {
        assert!(headings.contains(heading), "{headings}");
    }

    let args = ["fuzz", "FILE", "--seeds", "0..12", "--reduction", "10%"];
    let campaign = report(&args, &two_leaders());
    let link = "document.querySelector('a[href^=findings]').getAttribute('href')";
    let finding = open(&chromium, &campaign, "index.html", View::default()).text(link);
    let page = open(&chromium, &campaign, &finding, View::default());
    let command = page.text("document.querySelector('.again code').textContent");
    assert!(Path::new(command.rsplit(' ').next().unwrap()).is_file(), "{command}");
}

#[test]
#[ignore = "needs Chromium (.ci/nightly foreign-crates)"]
fn each_scenario_of_a_suite_opens_with_its_story_and_its_invariants() {
    let chromium = Chromium::start();
    let args = ["run", FAILOVER, "recovery/worker-falls.json", "paxos/ignores-reported-value"];
    let suite = report(&args, &Value::Null);
    let links = "[...document.querySelectorAll('a[href^=runs]')].map(it => it.getAttribute('href')).join(' ')";
    let links = open(&chromium, &suite, "index.html", View::default()).text(links);
    assert_eq!(links.split(' ').count(), 3, "{links}");
    for link in links.split(' ') {
        let page = open(&chromium, &suite, link, View::default());
        assert_ne!(page.text(MOMENT), "", "{link}");
        assert_eq!(
            page.text("document.querySelector('.invariants table').checkVisibility()"),
            "true"
        );
        assert_eq!(page.complaints(), Vec::<String>::new());
    }
}

#[test]
#[ignore = "needs Chromium (.ci/nightly foreign-crates)"]
fn a_broken_limit_opens_at_its_cause_and_its_bar_is_as_long_as_the_measure() {
    let chromium = Chromium::start();
    let run = report(&["run", "FILE", "--seed", "4"], &broken_limit());
    let page = open(&chromium, &run, "index.html", View::default());
    assert!(page.text(MOMENT).starts_with("n0 crashes"), "{}", page.text(MOMENT));
    assert!(page.text("document.querySelector('.story').innerText").contains("leads the log"));
    let bar_ns = page.text(
        "(figure => {
            const [first, last] = figure.dataset.times.split(' '), axis = figure.querySelector('.wide').dataset.axis.split(' ')[1];
            return Math.round(figure.querySelector('.wide rect[fill=\"#B42318\"]').getAttribute('width') / axis * (last - first));
        })(document.querySelector('.player figure'))",
    );
    let results = std::fs::read_to_string(run.path().join("out/results.json")).unwrap();
    let results: Value = serde_json::from_str(&results).unwrap();
    let mut values = results["runs"][0]["measures"]["values"].as_array().unwrap().iter();
    let measure = values.find(|it| it["name"] == "time_without_leader").unwrap();
    let error_ns = measure["value"].as_u64().unwrap().abs_diff(bar_ns.parse().unwrap());
    assert!(error_ns < 10_000_000, "{bar_ns} and {measure}");
}

#[test]
#[ignore = "needs Chromium (.ci/nightly foreign-crates)"]
fn the_player_shows_any_time_and_the_state_of_a_node() {
    let chromium = Chromium::start();
    let run = report(&["run", FAILOVER], &Value::Null);
    let page = open(&chromium, &run, "index.html", View::default());
    page.click(".controls button");
    assert_eq!(page.text("document.querySelector('.story li').ariaCurrent"), "step");

    // That is in the gap without a leader, and nearer to its end than to the crash.
    page.text("document.querySelector('.player figure').dispatchEvent(new CustomEvent('seek', { detail: document.querySelector('.story .fault').dataset.at * 1 + 2.5e9 }))");
    assert_eq!(page.text(NODES), "n0 down | n1 runs | n2 runs");
    page.click(".node:last-child");
    let states = "document.querySelector('.states').innerText";
    let before = page.text(states);
    assert!(before.contains("n2/service: ") && before.contains(" is due in "), "{before}");
    page.press("ArrowRight");
    assert_ne!(page.text(states), before);
}

#[test]
#[ignore = "needs Chromium (.ci/nightly foreign-crates)"]
fn the_zoom_follows_the_cursor() {
    let chromium = Chromium::start();
    let run = report(&["run", "leadership/new-session-frees-roles"], &Value::Null);
    let page = open(&chromium, &run, "index.html", View::default());
    let has_cursor = "document.querySelector('.player .wide .cursor').getAttribute('d') !== ''";
    for _ in 0..3 {
        page.click("[title='Zoom in']");
        assert_eq!(page.text(has_cursor), "true");
    }
    page.text("document.querySelector('.story li').click()");
    assert_eq!(page.text(has_cursor), "true");
}

#[test]
#[ignore = "needs Chromium (.ci/nightly foreign-crates)"]
fn a_phone_shows_whole_labels_and_a_printer_the_names_of_invariants() {
    let chromium = Chromium::start();
    let run = report(&["run", "FILE", "--seed", "4"], &broken_limit());
    let page = open(&chromium, &run, "index.html", phone());
    let labels = "[...document.querySelectorAll('.player .narrow text')].map(it => it.textContent.trim()).join(' ')";
    let labels = page.text(labels);
    for whole in
        ["delay on n0, n1, n2, for 1s, 1ms longer on average", "n0 crashes, for 6s", "/client-"]
    {
        assert!(labels.contains(whole), "no `{whole}` in {labels}");
    }
    assert_eq!(
        page.text("(it => it.scrollHeight <= it.clientHeight)(document.querySelector('.story'))"),
        "true"
    );

    let hidden_names = "[...document.querySelectorAll('.invariants > .scroll summary')].map(it => it.checkVisibility()).join()";
    page.prepare_for_print();
    let visible = page.text(hidden_names);
    assert!(visible.contains("true") && !visible.contains("false"), "{visible}");
}

#[test]
#[ignore = "needs Chromium (.ci/nightly foreign-crates)"]
fn the_first_screen_has_the_answer() {
    let chromium = Chromium::start();
    let args = ["compare", FAILOVER, "paxos/failover.json", "--seeds", "3"];
    let page = open(&chromium, &report(&args, &Value::Null), "index.html", View::default());
    let screen = first_screen(&page);
    assert!(screen.starts_with("Interregnum 0.") && screen.contains("the median is"), "{screen}");
    assert!(screen.find("the median is") < screen.find("Served: the share"), "{screen}");
    assert!(screen.contains("Its seed") && page.text("document.title") != "Comparison", "{screen}");

    let both = report(&["run", FAILOVER, "recovery/worker-falls.json"], &Value::Null);
    let page = open(&chromium, &both, "index.html", View::default());
    let links = "[...document.querySelectorAll('header a')].map(it => it.hash).join()";
    assert_eq!(page.text(links), "#s0,#s1");

    let missed = report(&["run", "FILE", "--seeds", "3"], &two_leaders());
    let screen = first_screen(&open(&chromium, &missed, "index.html", View::default()));
    assert!(screen.contains("passed") && screen.contains("no check has caught it"), "{screen}");
}
