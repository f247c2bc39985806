//! The story of a run in a browser: the picture of the cluster follows the keys, the time line and the button.

#[expect(dead_code, reason = "other tests use the rest")]
mod page;

use interregnum::{Exit, Io, Program, builtin, run_program_with_args};
use page::{Chromium, Page, View};
use std::io::sink;
use std::time::{Duration, Instant};
use tempfile::TempDir;

/// Evaluates to the words of each node in the picture, up to the end of its roles.
const NODES: &str = "[...document.querySelectorAll('.cluster .node')]
    .map(node => node.innerText.split(';')[0].trim().replace(/\\s+/g, ' ')).join(' | ')";
const MOMENT: &str = "document.querySelector('.now span').textContent";

fn open(chromium: &Chromium, scenario: &str, view: View) -> (TempDir, Page) {
    let out = tempfile::tempdir().unwrap();
    let args = ["interregnum", "run", scenario, "--out", out.path().to_str().unwrap()];
    let mut io = Io::new(Box::new(sink()), Box::new(sink()));
    assert_eq!(run_program_with_args(&Program::new(builtin()), &args, &mut io), Exit::Passed);
    let page = chromium.open(&out.path().join("index.html"), "", view);
    (out, page)
}

/// Lets the story play until a moment has these words.
fn play_until(page: &Page, words: &str) {
    page.click(".controls button");
    let deadline = Instant::now() + Duration::from_secs(60);
    while !page.text(MOMENT).contains(words) {
        assert!(Instant::now() < deadline, "the story stands at: {}", page.text(MOMENT));
        std::thread::sleep(Duration::from_millis(20));
    }
    page.click(".controls button");
}

#[test]
#[ignore = "needs Chromium (.ci/nightly foreign-crates)"]
fn a_failover_can_be_played() {
    let chromium = Chromium::start();
    let (_out, page) = open(&chromium, "leadership/failover.json", View::default());
    assert_eq!(page.text(MOMENT), "n0 loses power, for 4s");
    assert_eq!(page.text(NODES), "n0 down | n1 runs | n2 runs");
    page.press("ArrowLeft");
    assert_eq!(page.text(NODES), "n0 runs role 0 | n1 runs | n2 runs");
    play_until(&page, "leads role 0 in e2");
    assert_eq!(page.text(NODES), "n0 down | n1 runs role 0 | n2 runs");
    assert_eq!(page.text("document.querySelectorAll('.link.cut').length"), "0");
    page.text("document.querySelector('.controls input').focus()");
    page.press("End");
    assert_eq!(page.text("document.querySelectorAll('.link.cut').length"), "1");
    assert_eq!((page.requests(), page.complaints()), (Vec::new(), Vec::new()));
}

#[test]
#[ignore = "needs Chromium (.ci/nightly foreign-crates)"]
fn a_rollback_can_be_played_on_a_narrow_screen() {
    let chromium = Chromium::start();
    let view = View { width: 420, ..View::default() };
    let (_out, page) = open(&chromium, "recovery/worker-falls.json", view);
    let others = |n1: &str, n3: &str| {
        format!("n0 runs has rank 0 | n1 {n1} | n2 runs has rank 2 | n3 runs {n3}")
    };
    assert_eq!(page.text(NODES), others("down has rank 1", "is a spare"));
    page.text("document.querySelector('.controls input').focus()");
    page.press("Home");
    assert_eq!(page.text(NODES), others("runs has rank 1", "is a spare"));
    play_until(&page, "the job goes on from step");
    let nodes = page.text(NODES);
    assert!(nodes.contains("n1 down") && nodes.ends_with("n3 runs has rank 1"), "{nodes}");
    assert_eq!((page.requests(), page.complaints()), (Vec::new(), Vec::new()));
}

#[test]
#[ignore = "needs Chromium (.ci/nightly foreign-crates)"]
fn a_failure_opens_in_red_without_scripts() {
    let chromium = Chromium::start();
    let view = View { scripts: false, ..View::default() };
    let (_out, page) = open(&chromium, "leadership/new-session-frees-roles", view);
    assert_eq!(page.text(NODES), "✘ n0 runs role 0 | ✘ n1 runs role 0 | n2 runs");
    assert_eq!(page.text("document.querySelectorAll('.node.blamed').length"), "2");
}

#[test]
#[ignore = "needs Chromium (.ci/nightly foreign-crates)"]
fn the_time_line_is_the_slider() {
    let chromium = Chromium::start();
    let (_out, page) = open(&chromium, "leadership/failover.json", View::default());
    let cursor = "document.querySelector('.player .wide .cursor').getAttribute('d')";
    let story = "document.querySelector('.story [aria-current] span').textContent";
    let before = page.text(cursor);
    // The middle of the picture lies between the crash and the election.
    page.click(".player .wide svg");
    assert!(page.text(story).contains("n0 loses power") && page.text(MOMENT) == page.text(story));
    assert_eq!(page.text(NODES), "n0 down | n1 runs | n2 runs");
    assert_ne!(page.text(cursor), before);
    page.press("ArrowRight");
    assert_eq!(page.text(story), "the session of n0 expires");
    page.press("ArrowLeft");
    assert_eq!(page.text(cursor), before);
}
