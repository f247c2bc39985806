//! What people see: reports, opened from the disk in a browser without a window.
//!
//! `INTERREGNUM_CHROMIUM` names the browser if it is not on the path. `INTERREGNUM_REPORT=FILE` tests another report,
//! such as that on all scenarios.

mod page;

use interregnum::{Exit, Io, Program, builtin, run_program_with_args};
use page::{Chromium, Page, Scheme, View};
use std::fs;
use std::io::sink;
use std::path::{Path, PathBuf};
use tempfile::TempDir;

const PLANTED: &str = "paxos/ignores-reported-value";

/// What a page must not fall for, in the words of a scenario and in the names of files.
const HOSTILE: &str = "<script>document.title='pwned'</script>\"'><img src=x onerror=\"document.title='pwned'\">\
    </style></title></script><svg onload=\"document.title='pwned'\">";
const HOSTILE_NAME: &str = "<img src=x onerror=document.title='pwned'>\"'";

/// Runs the command inside of this process.
fn interregnum(args: &[&str]) -> Exit {
    let program = Program::new(builtin());
    let mut io = Io::new(Box::new(sink()), Box::new(sink()));
    run_program_with_args(&program, ["interregnum"].iter().chain(args), &mut io)
}

/// A report on a planted bug and on a scenario that holds, or the one that is named.
fn report() -> (TempDir, PathBuf) {
    let folder = tempfile::tempdir().unwrap();
    if let Some(named) = std::env::var_os("INTERREGNUM_REPORT") {
        return (folder, fs::canonicalize(named).unwrap());
    }
    let out = folder.path().join("out");
    let quiet =
        Path::new(env!("CARGO_MANIFEST_DIR")).join("../../../scenarios/paxos/leader-crashes.json");
    let args = ["run", PLANTED, &quiet.display().to_string(), "--out", &out.display().to_string()];
    assert_eq!(interregnum(&args), Exit::Passed);
    (folder, out.join("index.html"))
}

#[test]
#[ignore = "needs Chromium"]
fn a_report_asks_for_nothing_and_is_seen_in_every_light() {
    let chromium = Chromium::start();
    let (_folder, file) = report();
    let mut backgrounds = Vec::new();
    for (scheme, scripts) in
        [(Scheme::Light, true), (Scheme::Dark, true), (Scheme::Light, false), (Scheme::Dark, false)]
    {
        for (width, height) in [(1200, 900), (400, 800)] {
            let view = View { scheme, scripts, width, height };
            let page = chromium.open(&file, "", view);
            assert_eq!(page.requests(), Vec::<String>::new(), "{view:?}");
            assert_eq!(page.complaints(), Vec::<String>::new(), "{view:?}");
            let picture = page.picture();
            assert!(picture.colours > 20 && picture.ink_percent >= 2, "{view:?}: {picture:?}");
            assert!(picture.ink_percent < 60, "{view:?}: {picture:?}");
            let wide = page.text("(e => e.scrollWidth - e.clientWidth)(document.documentElement)");
            assert_eq!(wide, "0", "it can be read without scrolling sideways: {view:?}");
            backgrounds.push((scheme, picture.background));
        }
    }
    let brightness = |background: [u8; 3]| background.map(u32::from).iter().sum::<u32>();
    for (scheme, background) in backgrounds {
        match scheme {
            Scheme::Light => assert!(brightness(background) > 600, "{background:?}"),
            Scheme::Dark => assert!(brightness(background) < 150, "{background:?}"),
        }
    }
}

#[test]
#[ignore = "needs Chromium"]
fn those_who_do_not_see_are_told() {
    let chromium = Chromium::start();
    let (_folder, file) = report();
    let page = chromium.open(&file, "", View::default());
    for (what, count) in [
        ("html[lang]", "1"),
        ("h1", "1"),
        ("svg:not([role=img][aria-label]):not([aria-hidden])", "0"),
        ("th:empty:not([aria-hidden])", "0"),
        ("input:not([id])", "0"),
        ("img, iframe, link, object, embed, [onclick], [onerror], [onload]", "0"),
        ("script", "1"),
    ] {
        let found = page.text(&format!("document.querySelectorAll('{what}').length"));
        assert_eq!(found, count, "{what}");
    }
    let unnamed = "[...document.querySelectorAll('input')].filter(i => !i.labels.length).length";
    assert_eq!(page.text(unnamed), "0");
    let doubles = "(ids => ids.length - new Set(ids).size)([...document.querySelectorAll('[id]')].map(e => e.id))";
    assert_eq!(page.text(doubles), "0", "no two things have the same name");
}

#[test]
#[ignore = "needs Chromium"]
fn the_address_of_an_event_opens_the_recording_with_and_without_scripts() {
    let chromium = Chromium::start();
    let (_folder, file) = report();
    for scripts in [true, false] {
        let view = View { scripts, ..View::default() };
        let page = chromium.open(&file, "", view);
        assert_eq!(page.text("document.querySelectorAll('.recorded[open]').length"), "0");
        let id = page
            .text("[...document.querySelector('.recorded').querySelectorAll('.step')].at(-30).id");
        let page = chromium.open(&file, &format!("#{id}"), view);
        assert!(is_on_screen(&page, &format!("#{id}")), "scripts: {scripts}");
    }
}

fn is_on_screen(page: &Page, selector: &str) -> bool {
    let is_inside = "(r => r.height > 0 && r.top >= 0 && r.bottom <= innerHeight)";
    page.text(&format!("{is_inside}(document.querySelector('{selector}').getBoundingClientRect())"))
        == "true"
}

#[test]
#[ignore = "needs Chromium"]
fn the_first_screen_explains_a_random_failure() {
    let chromium = Chromium::start();
    let folder = tempfile::tempdir().unwrap();
    let file = concat!(env!("CARGO_MANIFEST_DIR"), "/../../../docs/examples/random-failure.json");
    let out = folder.path().join("out").display().to_string();
    assert_eq!(interregnum(&["run", file, "--out", &out]), Exit::Failed);
    let view = View { width: 1400, height: 900, ..View::default() };
    let page = chromium.open(&Path::new(&out).join("index.html"), "", view);
    for selector in [".sentence", ".faults", "#step1", "#step3"] {
        assert!(is_on_screen(&page, selector), "{selector}");
    }
}

#[test]
#[ignore = "needs Chromium"]
fn the_command_line_can_be_copied() {
    let chromium = Chromium::start();
    let (_folder, file) = report();
    let page = chromium.open(&file, "", View::default());
    page.text(
        "Object.defineProperty(navigator, 'clipboard', \
         { value: { writeText: text => { window.copied = text; return Promise.resolve(); } } })",
    );
    page.click("button.copy");
    let copied = page.text("window.copied");
    assert!(copied.starts_with("interregnum replay ") && copied.contains(" --seed 0x"), "{copied}");
    let page = chromium.open(&file, "", View { scripts: false, ..View::default() });
    assert_eq!(
        page.text("[...document.querySelectorAll('.copy')].filter(b => b.offsetHeight).length"),
        "0"
    );
}

#[test]
#[ignore = "needs Chromium"]
fn hostile_words_stay_words() {
    let chromium = Chromium::start();
    let folder = tempfile::tempdir().unwrap();
    let below = folder.path().join(HOSTILE_NAME);
    fs::create_dir(&below).unwrap();
    let planted = Path::new(env!("CARGO_MANIFEST_DIR"))
        .join("../../../scenarios/audit/paxos/ignores-reported-value.json");
    let text = fs::read_to_string(planted).unwrap();
    let mut scenario: serde_json::Value = serde_json::from_str(&text).unwrap();
    for field in ["title", "why"] {
        scenario[field] = HOSTILE.into();
    }
    let file = below.join(format!("{HOSTILE_NAME}.json"));
    fs::write(&file, scenario.to_string()).unwrap();
    let out = below.join("out");
    let (file, out_name) = (file.display().to_string(), out.display().to_string());
    assert_eq!(interregnum(&["run", &file, "--out", &out_name]), Exit::Passed);
    let audit = below.join("audit");
    let audit_name = audit.display().to_string();
    assert_eq!(interregnum(&["audit", "--mutant", PLANTED, "--out", &audit_name]), Exit::Passed);
    let of_bug = audit.join("runs/paxos-ignores-reported-value.html");
    for file in [out.join("index.html"), audit.join("index.html"), of_bug] {
        let page = chromium.open(&file, "", View::default());
        assert!(!page.text("document.title").contains("pwned'") || file.starts_with(&out));
        assert_ne!(page.text("document.title"), "pwned");
        assert_eq!(page.text("document.querySelectorAll('script').length"), "1");
        assert_eq!(page.text("document.querySelectorAll('img').length"), "0");
        assert_eq!(page.requests(), Vec::<String>::new());
        assert_eq!(page.complaints(), Vec::<String>::new());
    }
    let page = chromium.open(&out.join("index.html"), "", View::default());
    for (place, words) in [("h1", HOSTILE), (".why", HOSTILE), ("dd code", HOSTILE_NAME)] {
        let text = page.text(&format!("document.querySelector('{place}').textContent"));
        assert!(text.contains(words), "{place}: {text}");
    }
}
