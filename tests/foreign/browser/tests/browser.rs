//! What people see: reports, opened from the disk in a browser without a window.
//!
//! `INTERREGNUM_CHROMIUM` names the browser if it is not on the path. `INTERREGNUM_REPORT=FILE` adds another report,
//! such as that on all scenarios.

#[expect(dead_code, reason = "other tests use the rest")]
mod page;

use interregnum::{Exit, Io, Program, builtin, run_program_with_args};
use page::{Chromium, Page, Scheme, View};
use std::fs;
use std::io::sink;
use std::path::PathBuf;
use tempfile::TempDir;

const ROOT: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/../../..");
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

/// Writes the report of a command, and returns its first page.
fn report_of(args: &[&str], exit: Exit) -> (TempDir, PathBuf) {
    let folder = tempfile::tempdir().unwrap();
    let out = folder.path().join("out");
    assert_eq!(interregnum(&[args, &["--out", out.to_str().unwrap()]].concat()), exit);
    (folder, out.join("index.html"))
}

/// A report on a failure, a planted bug and a scenario that holds.
fn report() -> (TempDir, PathBuf) {
    let quiet = format!("{ROOT}/scenarios/paxos/leader-crashes.json");
    let failure = format!("{ROOT}/docs/examples/random-failure.json");
    report_of(&["run", &failure, PLANTED, &quiet], Exit::Failed)
}

/// The pages of a suite and of a campaign, and the one that is named.
fn all_reports() -> Vec<(Option<TempDir>, PathBuf)> {
    let swarm = format!("{ROOT}/scenarios/register/swarm.json");
    let made = [report(), report_of(&["fuzz", &swarm, "--seeds", "20"], Exit::Passed)];
    let named = std::env::var_os("INTERREGNUM_REPORT").map(|it| fs::canonicalize(it).unwrap());
    let made = made.into_iter().map(|(folder, file)| (Some(folder), file));
    made.chain(named.map(|file| (None, file))).collect()
}

#[test]
#[ignore = "needs Chromium (.ci/nightly foreign-crates)"]
fn a_report_asks_for_nothing_and_is_seen_in_every_light() {
    let chromium = Chromium::start();
    let reports = all_reports();
    let mut backgrounds = Vec::new();
    for (scheme, scripts) in
        [(Scheme::Light, true), (Scheme::Dark, true), (Scheme::Light, false), (Scheme::Dark, false)]
    {
        let sizes = |file| [(file, 1200, 900), (file, 400, 800)];
        for (file, width, height) in reports.iter().flat_map(|(_, file)| sizes(file)) {
            let view = View { scheme, scripts, width, height };
            let page = chromium.open(file, "", view);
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
#[ignore = "needs Chromium (.ci/nightly foreign-crates)"]
fn those_who_do_not_see_are_told() {
    let chromium = Chromium::start();
    let (_folder, file) = report();
    let page = chromium.open(&file, "", View::default());
    for (what, count) in [
        ("html[lang]", "1"),
        ("h1", "1"),
        ("svg:not([role=img][aria-label]):not([aria-hidden])", "0"),
        ("th:empty:not([aria-hidden])", "0"),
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
#[ignore = "needs Chromium (.ci/nightly foreign-crates)"]
fn the_address_of_an_event_opens_the_recording_with_and_without_scripts() {
    let chromium = Chromium::start();
    let (_folder, file) = report_of(&["run", PLANTED], Exit::Passed);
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
#[ignore = "needs Chromium (.ci/nightly foreign-crates)"]
fn the_first_screen_explains_a_random_failure() {
    let chromium = Chromium::start();
    let file = format!("{ROOT}/docs/examples/random-failure.json");
    let (_folder, file) = report_of(&["run", &file], Exit::Failed);
    let page = chromium.open(&file, "", View { width: 1400, height: 900, ..View::default() });
    for selector in
        [".sentence", ".player .wide", ".cluster", ".story .fault", ".story [aria-current]"]
    {
        assert!(is_on_screen(&page, selector), "{selector}");
    }
}

#[test]
#[ignore = "needs Chromium (.ci/nightly foreign-crates)"]
fn the_first_screen_shows_a_broken_limit() {
    let folder = tempfile::tempdir().unwrap();
    let text = fs::read_to_string(format!("{ROOT}/scenarios/leadership/failover.json")).unwrap();
    let mut scenario: serde_json::Value = serde_json::from_str(&text).unwrap();
    scenario["expect"] = serde_json::json!({ "at_most": { "longest_outage": "1s" } });
    let file = folder.path().join("limit.json");
    fs::write(&file, scenario.to_string()).unwrap();
    let (_out, file) = report_of(&["run", file.to_str().unwrap(), "--seeds", "10"], Exit::Failed);
    let chromium = Chromium::start();
    let page = chromium.open(&file, "", View::default());
    assert!(page.text("document.querySelector('.sentence').textContent").contains("at most 1s"));
    let red = "[fill=\"#B42318\"]";
    for selector in
        [".sentence", &format!(".broken {red}"), &format!(".player .wide rect{red}"), ".cluster"]
    {
        assert!(is_on_screen(&page, selector), "{selector}");
    }
    let page = chromium.open(&file, "", View { width: 390, ..View::default() });
    let cut_off = "[...document.querySelectorAll('.invariants td')]\
        .filter(it => it.getBoundingClientRect().right > innerWidth).length";
    assert_eq!(page.text(cut_off), "0");
}

const SCREEN: View = View { scheme: Scheme::Light, scripts: true, width: 1200, height: 800 };

#[test]
#[ignore = "needs Chromium (.ci/nightly foreign-crates)"]
fn the_first_invariant_of_a_run_is_within_two_screens() {
    let chromium = Chromium::start();
    let failure = format!("{ROOT}/docs/examples/random-failure.json");
    let runs = [
        ("recovery/worker-falls.json", Exit::Passed),
        ("recovery/rack-loss.json", Exit::Passed),
        (&failure, Exit::Failed),
    ];
    for (scenario, exit) in runs {
        let (_folder, file) = report_of(&["run", scenario], exit);
        let page = chromium.open(&file, "", SCREEN);
        let bottom = page.text(
            "Math.ceil(document.querySelector('.invariants td').getBoundingClientRect().bottom)",
        );
        assert!(bottom.parse::<u32>().unwrap() <= 1_600, "{scenario}: {bottom}");
        let shows_arrows =
            "[...document.querySelectorAll('.arrow')].some(it => it.checkVisibility())";
        assert_eq!(page.text(shows_arrows), (exit == Exit::Failed).to_string());
    }
}

#[test]
#[ignore = "needs Chromium (.ci/nightly foreign-crates)"]
fn the_page_of_a_suite_has_at_most_eight_screens() {
    let chromium = Chromium::start();
    // Only the nightly checks name the report of all scenarios, because it takes a minute.
    let (_folder, small) = report_of(&["run", &format!("{ROOT}/scenarios/register")], Exit::Passed);
    let whole = std::env::var_os("INTERREGNUM_REPORT").map(|it| fs::canonicalize(it).unwrap());
    let page = chromium.open(&whole.unwrap_or(small), "", SCREEN);
    let height = page.text("document.documentElement.scrollHeight");
    assert!(height.parse::<u32>().unwrap() <= 8 * 800, "{height}");
    assert!(is_on_screen(&page, ".coverage .tested"));
}

#[test]
#[ignore = "needs Chromium (.ci/nightly foreign-crates)"]
fn rows_can_be_filtered_and_sorted() {
    let chromium = Chromium::start();
    let (_folder, file) = report_of(&["run", "recovery/worker-falls.json"], Exit::Passed);
    let page = chromium.open(&file, "", View::default());
    let table = "label.filter + .scroll table";
    let column = |number: usize| {
        let rows = format!("[...document.querySelector('{table}').tBodies[0].rows]");
        let cells = format!("{rows}.filter(r => r.offsetHeight).map(r => r.cells[{number}])");
        let text =
            page.text(&format!("{cells}.map(c => c.dataset.value ?? c.textContent).join('|')"));
        text.split('|').map(str::to_owned).collect::<Vec<_>>()
    };
    let exercised = || column(3).iter().map(|it| it.parse().unwrap()).collect::<Vec<u64>>();
    assert!(exercised().len() > 10 && !exercised().is_sorted());
    page.click(&format!("{table} th:nth-child(4) button"));
    assert!(exercised().is_sorted());
    page.click(&format!("{table} th:nth-child(4) button"));
    assert!(exercised().iter().rev().is_sorted());
    page.text(
        "(input => { input.value = 'FS11 Held'; input.dispatchEvent(new Event('input')); })\
         (document.querySelector('label.filter input'))",
    );
    let left = column(0);
    assert!(left.len() < 4 && left.contains(&"FS11".to_owned()), "{left:?}");
    let page = chromium.open(&file, "", View { scripts: false, ..View::default() });
    assert_eq!(page.text("document.querySelectorAll('input, th button, tr[hidden]').length"), "0");
}

#[test]
#[ignore = "needs Chromium (.ci/nightly foreign-crates)"]
fn the_command_line_can_be_copied() {
    let chromium = Chromium::start();
    let (_folder, file) = report_of(&["run", PLANTED], Exit::Passed);
    let page = chromium.open(&file, "", View::default());
    page.text(
        "Object.defineProperty(navigator, 'clipboard', \
         { value: { writeText: text => { window.copied = text; return Promise.resolve(); } } })",
    );
    page.click("details.again > summary");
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
#[ignore = "needs Chromium (.ci/nightly foreign-crates)"]
fn hostile_words_stay_words() {
    let chromium = Chromium::start();
    let folder = tempfile::tempdir().unwrap();
    let below = folder.path().join(HOSTILE_NAME);
    fs::create_dir(&below).unwrap();
    let planted = format!("{ROOT}/scenarios/audit/{PLANTED}.json");
    let text = fs::read_to_string(planted).unwrap();
    let mut scenario: serde_json::Value = serde_json::from_str(&text).unwrap();
    for field in ["title", "why"] {
        scenario[field] = HOSTILE.into();
    }
    let file = below.join(format!("{HOSTILE_NAME}.json"));
    fs::write(&file, scenario.to_string()).unwrap();
    let out = below.join("out");
    let file = file.display().to_string();
    let out_name = out.display().to_string();
    assert_eq!(interregnum(&["run", &file, "--out", &out_name]), Exit::Passed);
    let audit = below.join("audit");
    let audit_name = audit.display().to_string();
    assert_eq!(interregnum(&["audit", "--mutant", PLANTED, "--out", &audit_name]), Exit::Passed);
    let of_bug = audit.join("runs/paxos-ignores-reported-value.html");
    scenario["expect"] = serde_json::json!({});
    fs::write(&file, scenario.to_string()).unwrap();
    let (_suite, of_suite) = report_of(&["run", &file, PLANTED], Exit::Failed);
    let (_campaign, of_campaign) = report_of(&["fuzz", &file, "--seeds", "3"], Exit::Failed);
    for file in [&of_suite, &of_campaign] {
        let page = chromium.open(file, "", View::default());
        assert!(page.text("document.querySelector('table').textContent").contains(HOSTILE_NAME));
    }
    for file in [out.join("index.html"), audit.join("index.html"), of_bug, of_suite, of_campaign] {
        let page = chromium.open(&file, "", View::default());
        assert!(!page.text("document.title").contains("pwned'") || file.starts_with(&out));
        assert_ne!(page.text("document.title"), "pwned");
        assert_eq!(page.text("document.querySelectorAll('script').length"), "1");
        assert_eq!(page.text("document.querySelectorAll('img').length"), "0");
        assert_eq!(page.requests(), Vec::<String>::new());
        assert_eq!(page.complaints(), Vec::<String>::new());
    }
    let page = chromium.open(&out.join("index.html"), "", View::default());
    for (place, words) in
        [("h1", HOSTILE), (".why", HOSTILE), (".conditions dl code", HOSTILE_NAME)]
    {
        let text = page.text(&format!("document.querySelector('{place}').textContent"));
        assert!(text.contains(words), "{place}: {text}");
    }
}
