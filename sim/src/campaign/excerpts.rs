//! Finds the place at which two long values differ. Reports cut long texts, and some messages print only a hash of their bytes.

use std::fmt::Debug;

/// The most characters of a text that a report is sure to show whole.
pub(super) const MAX_CHARS: usize = 100;

/// Returns the text that tells most about a value. That is `{:#?}` if it differs from `{:?}` in more than its layout.
pub(super) fn full_text(value: &dyn Debug) -> String {
    let plain = format!("{value:?}");
    let alternate = format!("{value:#?}");
    let is_content = |character: &char| !character.is_whitespace() && *character != ',';
    if plain.chars().filter(is_content).eq(alternate.chars().filter(is_content)) {
        plain
    } else {
        alternate
    }
}

/// Returns the surroundings of the first difference in each text, or `None` if the texts are equal.
pub(super) fn around_difference(one: &str, other: &str) -> Option<[String; 2]> {
    if one == other {
        return None;
    }
    let equal_characters = one.chars().zip(other.chars()).take_while(|(one, other)| one == other);
    let offset = equal_characters.map(|(character, _)| character.len_utf8()).sum();
    Some([around(one, offset), around(other, offset)])
}

/// Returns the line that contains the byte at `offset`. Of a long line, returns only the part around that byte.
fn around(text: &str, offset: usize) -> String {
    let (before, after) = text.split_at(offset);
    let before = before.rsplit('\n').next().unwrap_or_default().trim_start();
    let after = after.split('\n').next().unwrap_or_default();
    let count_before = before.chars().count();
    let count_after = after.chars().count();
    if count_before + count_after <= MAX_CHARS {
        return [before, after].concat();
    }
    let half = MAX_CHARS / 2;
    let mut excerpt = String::new();
    if count_before > half {
        excerpt.push('…');
    }
    excerpt.extend(before.chars().skip(count_before.saturating_sub(half)));
    excerpt.extend(after.chars().take(half));
    if count_after > half {
        excerpt.push('…');
    }
    excerpt
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_first_different_line_is_shown_whole() {
        let excerpts = around_difference("a\n  ä 1 b\nc 1", "a\n  ä 2 b\nc 2");
        assert_eq!(excerpts.unwrap(), ["ä 1 b", "ä 2 b"]);
        assert_eq!(around_difference("ab", "abc").unwrap(), ["ab", "abc"]);
        assert_eq!(around_difference("ab", "ab"), None);
    }

    #[test]
    fn a_long_line_is_cut_on_both_sides() {
        let long = |middle| format!("{}{middle}{}", "ä".repeat(500), "z".repeat(500));
        let cut = |middle| format!("…{}{middle}{}…", "ä".repeat(50), "z".repeat(49));
        assert_eq!(around_difference(&long('é'), &long('è')).unwrap(), [cut('é'), cut('è')]);
    }

    #[test]
    fn another_layout_tells_nothing_more() {
        assert_eq!(full_text(&(Some(1), [2, 3])), "(Some(1), [2, 3])");
    }
}
