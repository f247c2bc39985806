//! Generates the page of system calls from the source text of their table. `INTERREGNUM_BLESS=1` rewrites the page.

use crate::tree::root;
use std::{env, fs};

const TABLE: &str = "testkit/linux/src/kernel/table.rs";
const PAGE: &str = "docs/system-calls.md";

#[test]
fn the_page_of_system_calls_is_current() {
    let read = |path| fs::read_to_string(root().join(path)).unwrap();
    let (table, shown) = (read(TABLE), read(PAGE));
    let (introduction, _) = shown.split_once("\n## ").unwrap();
    let (rows, _) = table.split_once("_ => Unsupported").unwrap();
    let sections: String = rows.split("// ---- ").skip(1).map(section).collect();
    let current = format!("{introduction}{sections}");
    if env::var_os("INTERREGNUM_BLESS").is_some() {
        fs::write(root().join(PAGE), &current).unwrap();
    }
    assert!(read(PAGE) == current, "{PAGE} differs from {TABLE}; INTERREGNUM_BLESS=1 rewrites it");
}

/// Returns the heading and the table of one group of calls. Calls with the same description share a row.
fn section(source: &str) -> String {
    let (title, body) = source.split_once(" ----\n").unwrap();
    let mut rows: Vec<(Vec<&str>, String)> = Vec::new();
    let mut note = Vec::new();
    // rustfmt puts a long treatment into a block.
    let body = body.replace("=> {\n", "=> ");
    for line in body.lines().map(str::trim).filter(|line| !["", "}"].contains(line)) {
        if let Some(comment) = line.strip_prefix("// ") {
            note.push(comment);
            continue;
        }
        let (calls, treatment) = line.split_once(" => ").expect(line);
        let text = description(treatment.trim(), &note.join(" "));
        match rows.iter_mut().find(|(_, known)| *known == text) {
            Some((known, _)) => known.extend(calls.split(" | ")),
            None => rows.push((calls.split(" | ").collect(), text)),
        }
        note.clear();
    }
    let rows = rows.iter().map(|(calls, text)| format!("| `{}` | {text} |", calls.join("`, `")));
    let rows = Vec::from_iter(rows).join("\n");
    format!("\n## {title}\n\n| calls | support |\n| --- | --- |\n{rows}\n")
}

fn description(treatment: &str, note: &str) -> String {
    if let Some(error) = treatment.strip_prefix("Refused(") {
        format!("Refused with `{}`.", error.trim_end_matches([')', ',']))
    } else if treatment.contains("Partial(") || treatment.contains("Refused(") {
        assert!(!note.is_empty(), "{TABLE}: say in a comment what `{treatment}` lacks");
        format!("Partial. {note}")
    } else if treatment.starts_with("Ignored") {
        "Ignored.".to_owned()
    } else {
        "Supported.".to_owned()
    }
}
