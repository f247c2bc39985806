//! Tells the kind of a line or of a file: its text without numbers and ids. An id is any word with a digit.

use crate::scenario::PathPattern;
use std::cmp::Reverse;

/// A scenario stores a part of a line, and people read it there.
const MAX_PART_CHARS: usize = 60;
const MIN_PART_LETTERS: usize = 3;

/// Returns the pieces of a text between its ids. Empty pieces stay, so there is one more than there are ids.
fn pieces_between_ids(text: &str, is_in_word: impl Fn(char) -> bool) -> Vec<String> {
    let mut pieces = Vec::new();
    let mut piece = String::new();
    for chunk in text.split_inclusive(|it| !is_in_word(it)) {
        let word = chunk.trim_end_matches(|it| !is_in_word(it));
        if word.contains(|it: char| it.is_ascii_digit()) {
            pieces.push(piece);
            piece = chunk[word.len()..].to_owned();
        } else {
            piece += chunk;
        }
    }
    pieces.push(piece);
    pieces
}

/// Returns the parts that all lines of this kind have.
pub(super) fn constant_parts(line: &str) -> Vec<String> {
    let mut parts = Vec::new();
    for piece in pieces_between_ids(line, |it| it.is_alphanumeric() || "-_.".contains(it)) {
        let words = piece.trim_matches(|it: char| !it.is_alphabetic());
        let part = String::from_iter(words.chars().take(MAX_PART_CHARS));
        if part.chars().filter(|it| it.is_alphabetic()).count() >= MIN_PART_LETTERS {
            parts.push(part);
        }
    }
    parts
}

/// Returns the part that the fewest kinds of lines share. The longest part is often only the name of a logger.
pub(super) fn distinctive_part<'p>(parts: &'p [String], kinds: &[&[String]]) -> Option<&'p str> {
    let count_of = |part: &str| {
        kinds.iter().filter(|others| others.iter().any(|other| other.contains(part))).count()
    };
    parts.iter().map(String::as_str).min_by_key(|part| (count_of(part), Reverse(part.len())))
}

/// Returns a pattern for the last two names of a path, such as `wal/*.log`. A sync of all files has no path.
pub(super) fn pattern_of_path(path: &str) -> Option<String> {
    let start = path.rmatch_indices('/').nth(1).map_or(0, |(index, _)| index + 1);
    let end = path[start..].trim_start_matches('/');
    if end.is_empty() || end == "." {
        return None;
    }
    let pieces = pieces_between_ids(end, char::is_alphanumeric);
    Some(Vec::from_iter(pieces.iter().map(|piece| PathPattern::escape(piece))).join("*"))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::cluster::rng::{RandomSource, SeededRng};

    #[test]
    fn lines_that_differ_in_numbers_and_ids_are_of_one_kind() {
        let parts = constant_parts("12:00:01.5 db-0: charged order-7f3a for 12 cents");
        assert_eq!(parts, ["charged", "for", "cents"]);
        assert_eq!(parts, constant_parts("23:59:59.0 db-2: charged order-91 for 7 cents"));
    }

    #[test]
    fn the_name_of_a_logger_does_not_stand_for_a_kind() {
        let saved = constant_parts("org.example.server.Storage:41 saved");
        let loaded = constant_parts("org.example.server.Storage:97 loaded");
        assert_eq!(distinctive_part(&saved, &[&saved, &loaded]), Some("saved"));
    }

    #[test]
    fn files_that_differ_in_numbers_are_of_one_kind() {
        assert_eq!(pattern_of_path("db/wal/000017.log").unwrap(), "wal/*.log");
        assert_eq!(pattern_of_path("snap-3.tmp").unwrap(), "snap-*.tmp");
        assert_eq!(pattern_of_path(""), None);
    }

    #[test]
    fn any_text_fits_its_own_kind() {
        let mut rng = SeededRng::new(0, RandomSource::Plan);
        let pieces = ["abc", "7", "/", "*", "[", " ", "-", ".", "äöü", "?", "]"];
        for _ in 0..2_000 {
            let text = String::from_iter((0..8).map(|_| *rng.choose(&pieces).unwrap()));
            assert!(constant_parts(&text).iter().all(|part| text.contains(part)), "{text}");
            let path = format!("/data/x{}x", text.replace("//", "/x/").replace("//", "/x/"));
            let pattern = pattern_of_path(&path).unwrap();
            assert!(PathPattern::new(&pattern).unwrap().matches(&path), "{path} {pattern}");
        }
    }
}
