use super::*;
use crate::test_data::{self, HOSTILE, results};
use interregnum_sim::outcome::Observed;

fn summary_of(summaries: &[ScenarioSummary], version: &str, max_bytes: usize) -> String {
    summary(&results(summaries), None, None, version, max_bytes)
}

/// Checks that no line is a command for GitHub's runner, and that all HTML tags outside of code blocks are our own.
fn assert_inert(text: &str) {
    let mut fence: Option<String> = None;
    for line in text.lines() {
        assert!(!line.trim_start().starts_with("::") && !line.contains("##["), "{line}");
        assert!(!line.chars().any(|c| c.is_control() || c == '\u{202e}'), "{line}");
        match &fence {
            Some(close) if line == close => fence = None,
            Some(_) => {}
            None if line.starts_with("```") => {
                fence = Some(line.trim_end_matches("text").to_owned())
            }
            None => {
                let own_tags = ["<details><summary>", "</summary>", "</details>", "<br>"];
                let rest =
                    own_tags.into_iter().fold(line.to_owned(), |line, tag| line.replace(tag, ""));
                assert!(!rest.contains(['<', '>']), "{line}");
            }
        }
    }
    assert_eq!(fence, None, "every fence is closed");
}

#[test]
fn a_summary_contains_no_markup_from_scenarios() {
    let summaries = test_data::summaries();
    let text = summary_of(&summaries, HOSTILE, MAX_SUMMARY_BYTES);
    assert_inert(&text);
    assert_inert(&audit_summary(&test_data::audit(), MAX_SUMMARY_BYTES));
    for expected in ["| crash | 60 | 40 | 20 |", "interregnum replay it --seed 0x2\n", "20 seeds"] {
        assert!(text.contains(expected), "{expected}: {text}");
    }
    let position_of = |word: &str| text.find(word).unwrap();
    assert!(
        position_of("❌ failed | ") < position_of("✅ passed | "),
        "the worst comes first: {text}"
    );
}

/// A scenario that shows its planted bug did what it should.
#[test]
fn a_planted_bug_that_was_found_is_caught() {
    let summaries = [
        test_data::planted_bug(&[Observed::Violated]),
        test_data::summary("sound", 1, &[test_data::outcome(0, Observed::Held, 0)]),
    ];
    let text = summary_of(&summaries, "1.0.0", MAX_SUMMARY_BYTES);
    for expected in [
        "2 scenarios: 1 passed, 1 caught; 2 runs",
        "✅ 1 of 1 planted bugs caught in 1 scenario",
        "| ✅ caught | planted.json | none/bug | 1 | as expected, ",
        "| ✅ passed | folder/a,b&#58;c.json | none | 1 | 1 of 2 properties held (1 not exercised) |\n",
    ] {
        assert!(text.contains(expected), "{expected}: {text}");
    }
    let text = summary_of(&summaries[1..], "1.0.0", MAX_SUMMARY_BYTES);
    assert!(!text.contains("caught"), "{text}");
}

/// If the bug was caught but its sound twin did not hold, both must be said together.
#[test]
fn a_caught_bug_with_a_failed_twin_is_not_reported_as_caught() {
    let audit = test_data::audit();
    let page = crate::html::of_audit(&audit).pop().unwrap().text;
    let annotations = audit_annotations(&audit).replace("%2C", ",");
    for text in [audit_summary(&audit, MAX_SUMMARY_BYTES), page, annotations] {
        assert!(text.contains("caught, but its sound twin failed"), "{text}");
        assert!(text.contains("caught, but its sound twin is undecided"), "{text}");
        for lone in ["✘ caught<", "❌ caught |", "title=caught%3A"] {
            assert!(!text.contains(lone), "{lone}: {text}");
        }
    }
    let terminal = crate::terminal::audit(TerminalStyle::PLAIN, &audit, false);
    assert!(terminal.contains("✘ caught, but"), "{terminal}");
}

/// A stored summary may contain any number of runs.
#[test]
fn sums_of_large_counts_do_not_overflow() {
    let mut summaries = test_data::summaries();
    for summary in &mut summaries {
        for count in [
            &mut summary.runs,
            &mut summary.failed,
            &mut summary.inconclusive,
            &mut summary.silent,
            &mut summary.events,
        ] {
            *count = u64::MAX;
        }
    }
    let undecided = test_data::outcome(0, Observed::Inconclusive("too many events".to_owned()), 0);
    let kept = test_data::summary("t", 1, &[undecided]).kept;
    for summary in &mut summaries[2..] {
        summary.kept = kept.clone();
    }
    let results = results(&summaries);
    assert!(
        summary_of(&summaries, "1.0.0", MAX_SUMMARY_BYTES).contains("18,446,744,073,709,551,615")
    );
    assert!(!annotations(&results).is_empty());
    assert!(!crate::documents::of_run(&results, None, "1.0.0").unwrap().is_empty());
}

/// An audit that ended with an error did not pass, whatever its rows say.
#[test]
fn an_audit_with_an_error_did_not_pass() {
    let mut audit = test_data::audit();
    audit.rows.truncate(1);
    audit.interrupted = false;
    audit.error = None;
    let page = |audit: &AuditResults| crate::html::of_audit(audit).pop().unwrap().text;
    assert_eq!(audit.verdict(), Some(Verdict::Passed));
    assert!(
        audit_summary(&audit, MAX_SUMMARY_BYTES).starts_with("## Interregnum audit: ✅ passed")
    );
    assert!(page(&audit).contains("<title>Audit: passed</title>"));
    audit.error = Some("it broke".to_owned());
    assert_eq!(audit.verdict(), Some(Verdict::Inconclusive));
    assert!(audit_summary(&audit, MAX_SUMMARY_BYTES).starts_with("## Interregnum audit: ❌ error"));
    let page = page(&audit);
    assert!(page.contains("<title>Audit: error</title>") && page.contains("✘ error"), "{page}");
}

#[test]
fn a_summary_that_is_too_large_is_cut_between_sections_and_says_so() {
    let runs: Vec<_> =
        (0..3).map(|seed| test_data::outcome(seed, Observed::Violated, 100)).collect();
    let many: Vec<_> = (0..20).map(|_| test_data::summary(&"x<".repeat(500), 3, &runs)).collect();
    let most_room = MAX_SUMMARY_BYTES / 10;
    for room in [most_room, 1_000] {
        let text = summary_of(&many, "1.0.0", room);
        assert!(text.len() <= room, "{}", text.len());
        assert!(text.contains("did not fit"), "{text}");
        assert_inert(&text);
    }
    let text = summary_of(&many, "1.0.0", most_room);
    assert!(text.contains("### ❌ failed") && text.len() > most_room / 2, "{}", text.len());
}

#[test]
fn annotations_are_few_escaped_and_the_worst_come_first() {
    let summaries = test_data::summaries();
    let text = annotations(&results(&summaries));
    let lines: Vec<_> = text.lines().collect();
    assert_eq!(lines.len(), 4, "{text}");
    assert!(lines[0].starts_with("::error title=the simulator could not go on::"), "{text}");
    let title = "::error file=folder/a%2Cb%3Ac.json,title=failed%3A %3A%3Aerror%3A%3Ax ";
    assert!(lines[1].starts_with(title), "{text}");
    assert!(lines[1].ends_with("%0Ainterregnum replay it --seed 0x0"), "{text}");
    assert!(lines[1].contains("%250A"), "a percent sign stays one: {text}");
    assert!(
        lines[2].contains("title=inconclusive%3A cut short::stopped early: 1 of 5 seeds"),
        "{text}"
    );

    let failed = test_data::outcome(0, Observed::Violated, 1);
    let many: Vec<_> =
        (0..12).map(|_| test_data::summary("t", 1, std::slice::from_ref(&failed))).collect();
    let text = annotations(&results(&many));
    assert_eq!(text.lines().filter(|line| line.starts_with("::error ")).count(), 10);
    assert!(text.ends_with("\n3 more did not pass; the summary lists them\n"), "{text}");
    assert_eq!(audit_annotations(&test_data::audit()).lines().count(), 8);
}
