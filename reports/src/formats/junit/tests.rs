use super::*;
use crate::test_data;
use roxmltree::{Document, Node};

/// Returns the cases of a suite, read by an independent XML parser.
fn cases<'d>(document: &'d Document<'d>, suite: usize) -> Vec<(&'d str, &'d str, Node<'d, 'd>)> {
    let is_tag = |name| move |node: &Node<'d, 'd>| node.has_tag_name(name);
    let suite = document.root_element().children().filter(is_tag("testsuite")).nth(suite).unwrap();
    let result = |case: &Node<'d, 'd>| {
        let result = case
            .children()
            .find(|child| ["failure", "error", "skipped"].contains(&child.tag_name().name()));
        result.map_or("success", |result| result.tag_name().name())
    };
    let cases = suite.children().filter(is_tag("testcase"));
    cases.map(|case| (case.attribute("name").unwrap(), result(&case), case)).collect()
}

fn case_results<'d>(document: &'d Document<'d>, suite: usize) -> Vec<(&'d str, &'d str)> {
    let short = |name: &'d str| name.split(" a name").next().unwrap();
    cases(document, suite).into_iter().map(|(name, result, _)| (short(name), result)).collect()
}

#[test]
fn hostile_text_does_not_break_the_document() {
    let summaries = test_data::summaries();
    let text = of_run(&test_data::results(&summaries), "1.0.0").unwrap();
    let document = Document::parse(&text).unwrap();
    assert_eq!(
        case_results(&document, 0),
        [("verdict", "success"), ("Z0", "success"), ("Z1", "skipped")]
    );
    let failed = [
        ("verdict", "failure"),
        ("Z0", "success"),
        ("Z1", "skipped"),
        ("Z2", "skipped"),
        ("Z3", "error"),
        ("Z4", "failure"),
        ("Z5", "failure"),
    ];
    assert_eq!(case_results(&document, 1), failed);
    assert_eq!(case_results(&document, 2)[0], ("verdict", "error"));
    assert_eq!(case_results(&document, 3), [("verdict", "error")]);
    assert_eq!(case_results(&document, 4), [("interrupted", "error"), ("internal error", "error")]);
    let counts =
        ["tests", "failures", "errors"].map(|name| document.root_element().attribute(name));
    assert_eq!(counts, [Some("16"), Some("3"), Some("5")]);
}

#[test]
fn a_failed_case_describes_each_run_with_its_command_line() {
    let summaries = test_data::summaries();
    let results = CommandResults::of(&summaries[1..2]);
    let text = of_run(&results, "1.0.0").unwrap();
    let document = Document::parse(&text).unwrap();
    let (_, _, case) = cases(&document, 0).pop().unwrap();
    assert_eq!(case.attribute("file"), Some("folder/a,b:c.json"));
    let child = |name| case.children().find(|child| child.has_tag_name(name)).unwrap();
    let failure = child("failure");
    assert!(failure.attribute("message").unwrap().ends_with("(in 20 of 20 runs)"));
    assert_eq!(failure.attribute("type"), Some("violated"));
    let body = failure.text().unwrap();
    for expected in ["seed 0x0", "seed 0xb", "on n1", "8 more runs not shown here"] {
        assert!(body.contains(expected), "{expected}: {body}");
    }
    let lines: Vec<_> = child("system-out").text().unwrap().lines().collect();
    assert_eq!((lines.len(), lines[1]), (12, "interregnum replay it --seed 0x1"));
}

/// Jenkins shows the part before the last dot as a package, and the rest as a class.
#[test]
fn jenkins_shows_the_folder_as_a_package_and_the_file_as_a_class() {
    for (path, package, class) in [
        ("scenarios/mine/pair.json", "scenarios.mine", "pair"),
        ("./my.tests/two.nodes.json", "my_tests", "two_nodes"),
        ("/home/me/pair.json", "home.me", "pair"),
        (r"..\mine\pair.json", "mine", "pair"),
        ("mine/ignores-value", "mine", "ignores-value"),
        ("pair.json", "(root)", "pair"),
    ] {
        let mut summary = test_data::summaries().remove(0);
        summary.case.path = path.to_owned();
        let text = of_run(&CommandResults::of(&[summary]), "1.0.0").unwrap();
        let document = Document::parse(&text).unwrap();
        for (_, _, case) in cases(&document, 0) {
            let class_name = case.attribute("classname").unwrap();
            assert_eq!(
                class_name.rsplit_once('.').unwrap_or(("(root)", class_name)),
                (package, class)
            );
        }
        let suite = document.root_element().first_element_child().unwrap();
        assert_eq!(suite.attribute("name"), Some(path));
    }
}

#[test]
fn an_audit_is_a_suite_for_each_system() {
    let text = of_audit(&test_data::audit()).unwrap();
    let document = Document::parse(&text).unwrap();
    let bug = "z/bug";
    let twin = "z/bug (sound twin)";
    let expected = [
        (bug, "success"),
        (twin, "success"),
        (bug, "error"),
        (twin, "success"),
        (bug, "failure"),
        (twin, "success"),
        (bug, "failure"),
        (twin, "success"),
        (bug, "failure"),
        (twin, "success"),
        (bug, "failure"),
        (bug, "success"),
        (twin, "failure"),
        (bug, "success"),
        (twin, "error"),
        ("z/spared", "skipped"),
    ];
    assert_eq!(case_results(&document, 0), expected);
    assert_eq!(case_results(&document, 1).len(), 2);
}
