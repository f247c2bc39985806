//! Each protocol lists its probes in `PROBES`, so that a limit on a misspelt one is refused.

use crate::tree;
use regex_lite::Regex;
use std::collections::BTreeSet;

/// Returns the first group of each match.
fn names<'t>(pattern: &str, texts: impl Iterator<Item = &'t str>) -> BTreeSet<&'t str> {
    let pattern = Regex::new(pattern).unwrap();
    let matches = texts.flat_map(|text| pattern.captures_iter(text).collect::<Vec<_>>());
    matches.map(|found| found.get(1).unwrap().as_str()).collect()
}

#[test]
fn the_listed_probes_are_those_that_protocols_report() {
    let files =
        tree::rust_files_under("core/src").filter(|file| file.path.matches('/').count() > 2);
    let texts: Vec<_> = files.map(|file| &*file.text).collect();
    let reported = names(r#"\.probe\(\s*"([^"]+)""#, texts.iter().copied());
    let lists = names(r"const PROBES: &\[&str\] =([^;]+);", texts.iter().copied());
    assert!(reported.len() > 30);
    assert_eq!(names(r#""([^"]+)""#, lists.into_iter()), reported);
}
