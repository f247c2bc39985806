//! The time lines of runs in a browser: their labels and their zoom.

#[expect(dead_code, reason = "other tests use the rest")]
mod page;

use interregnum::{Io, Program, builtin, run_program_with_args};
use page::{Chromium, Page, Scheme, View};
use std::io::sink;
use std::path::Path;
use tempfile::TempDir;

/// Evaluates to a line for each label that is clipped, overlaps another or has another shape than its picture.
const BAD_LABELS: &str = "[...document.querySelectorAll('.timeline svg[role=img]')]
    .filter(svg => svg.checkVisibility()).flatMap(svg => {
    const frame = svg.getBoundingClientRect();
    const labels = [...svg.querySelectorAll('text')].map(text => [text, text.getBoundingClientRect()])
        .filter(([, box]) => box.width > 0);
    if (labels.length < 2) return ['no labels'];
    return labels.flatMap(([text, box], index) => [
        ...(box.left < frame.left || box.right > frame.right || box.top < frame.top || box.bottom > frame.bottom ? ['is clipped'] : []),
        ...(Math.abs(text.getCTM().a - text.getCTM().d) > 1e-4 ? ['is distorted'] : []),
        ...labels.slice(0, index)
            .filter(([, it]) => it.left < box.right && box.left < it.right && it.top < box.bottom && box.top < it.bottom)
            .map(([other]) => `overlaps ${other.textContent.trim()}`),
    ].map(defect => `${text.textContent.trim()} ${defect}`));
}).join('\\n')";

/// Evaluates to the visible labels of the first time axis.
const TIMES: &str = "[...document.querySelector('.timeline').querySelectorAll('[text-anchor=middle]')]
    .filter(text => text.checkVisibility()).sort((a, b) => a.getAttribute('x') - b.getAttribute('x'))
    .map(text => text.textContent.trim()).join(' ')";

/// Runs a scenario and returns the folder of its report.
fn report(scenario: &Path) -> TempDir {
    let out = tempfile::tempdir().unwrap();
    let args =
        ["interregnum", "run", scenario.to_str().unwrap(), "--out", out.path().to_str().unwrap()];
    let mut io = Io::new(Box::new(sink()), Box::new(sink()));
    run_program_with_args(&Program::new(builtin()), &args, &mut io);
    out
}

fn shipped(name: &str) -> TempDir {
    report(&Path::new(env!("CARGO_MANIFEST_DIR")).join(format!("../../../scenarios/{name}.json")))
}

fn open(chromium: &Chromium, report: &TempDir, view: View) -> Page {
    let page = chromium.open(&report.path().join("index.html"), "", view);
    page.text("document.querySelectorAll('details:has(.timeline)').forEach(it => it.open = true)");
    assert_eq!(page.text("document.querySelector('.timeline').checkVisibility()"), "true");
    page
}

/// Checks the labels in a wide and a narrow window, and at several degrees of zoom.
fn assert_labels_are_readable(chromium: &Chromium, report: &TempDir) {
    for view in [View::default(), View { scheme: Scheme::Dark, width: 400, ..View::default() }] {
        let page = open(chromium, report, view);
        assert_eq!(page.text(BAD_LABELS), "", "{view:?}");
        for button in ["Zoom in", "Later", "Zoom in", "Zoom in", "Earlier", "Zoom in", "Show all"] {
            page.text(&format!(
                "document.querySelectorAll('[title=\"{button}\"]').forEach(it => it.click())"
            ));
            assert_eq!(page.text(BAD_LABELS), "", "{button}, {view:?}");
        }
        assert_eq!(page.complaints(), Vec::<String>::new());
    }
}

#[test]
#[ignore = "needs Chromium (.ci/nightly foreign-crates)"]
fn the_largest_runs_are_whole_and_readable() {
    let chromium = Chromium::start();
    // These have the most events on their time line, the longest time, and curves with marks.
    for name in ["election/swarm-disk-paxos", "paxos/week", "recovery/worker-falls"] {
        let report = shipped(name);
        assert_labels_are_readable(&chromium, &report);
        let text = open(&chromium, &report, View::default())
            .text("document.querySelector('.timeline').textContent");
        assert!(text.contains("calm phase") && !text.contains("not kept"), "{name}: {text}");
    }
}

#[test]
#[ignore = "needs Chromium (.ci/nightly foreign-crates)"]
fn a_time_line_of_128_nodes_is_readable() {
    let folder = tempfile::tempdir().unwrap();
    let file = folder.path().join("large.json");
    let scenario = r#"{"version": 1, "title": "128 nodes", "system": "paxos", "cluster": {"nodes": 128},
        "chaos": {"for": "2s", "limits": "tolerated"}}"#;
    std::fs::write(&file, scenario).unwrap();
    let chromium = Chromium::start();
    let report = report(&file);
    assert_labels_are_readable(&chromium, &report);
    let page = open(&chromium, &report, View::default());
    assert!(
        page.text("document.querySelector('.timeline').textContent").contains("8 of 128 nodes")
    );
    // The check itself finds labels that are too large.
    page.text("document.querySelectorAll('.plot text').forEach(it => it.style.fontSize = '400px')");
    let defects = page.text(BAD_LABELS);
    assert!(defects.contains(" overlaps n") && defects.contains("is clipped"), "{defects}");
}

#[test]
#[ignore = "needs Chromium (.ci/nightly foreign-crates)"]
fn the_reader_can_zoom_in_and_needs_no_script() {
    const WHOLE: &str = "0s 1s 2s 3s 4s 5s 6s";
    let chromium = Chromium::start();
    let report = shipped("paxos/failover");
    let page = open(&chromium, &report, View::default());
    // The crash lasts from 2 s to 3 s.
    page.text(
        "labelled = name => [...document.querySelectorAll('.timeline text')]
            .find(it => it.textContent.trim().startsWith(name) && it.style.display !== 'none');
        crash = [...document.querySelectorAll('.timeline text')].find(it => it.textContent.includes('crashes')).previousElementSibling",
    );
    let width = || page.text("crash.width.baseVal.value").parse::<f64>().unwrap();
    let whole_width = width();
    assert_eq!(page.text(TIMES), WHOLE);
    page.click("[title='Zoom in']");
    assert_eq!(page.text(TIMES), "500ms 1s 1.5s 2s 2.5s 3s", "the cursor is at the crash");
    assert_eq!(page.text(&format!("Math.round(100 * {} / {whole_width})", width())), "200");
    let offset = "Math.abs(crash.x.baseVal.value - labelled('2s').getAttribute('x')) < 30";
    assert_eq!(page.text(offset), "true", "the bar begins at its time");
    page.click("[title='Show all']");
    assert_eq!((page.text(TIMES).as_str(), width()), (WHOLE, whole_width));
    assert_eq!((page.requests(), page.complaints()), (Vec::new(), Vec::new()));

    let page = open(&chromium, &report, View { scripts: false, ..View::default() });
    assert_eq!(page.text(TIMES), WHOLE);
    assert_eq!(page.text("document.querySelectorAll('.zoom').length"), "0");
}
