//! The regular expressions that are searched for in the lines of a program.

use regex_lite::Regex;
use regex_syntax::hir::{Hir, HirKind};

/// Compiles a pattern. An error is a clause about the pattern.
pub(crate) fn parse_pattern(pattern: &str) -> Result<Regex, String> {
    let regex =
        Regex::new(pattern).map_err(|reason| format!("is no regular expression: {reason}"))?;
    // Without Unicode, the parser needs none of its tables.
    let parsed =
        regex_syntax::ParserBuilder::new().unicode(false).utf8(false).build().parse(pattern);
    if parsed.is_ok_and(|parsed| has_line_end(&parsed)) {
        return Err("has a line end, but it is matched against single lines without their ends; write `$` for the end of a line".to_owned());
    }
    Ok(regex)
}

/// Returns true if the pattern can match only a text with a line feed.
fn has_line_end(pattern: &Hir) -> bool {
    match pattern.kind() {
        HirKind::Literal(literal) => literal.0.contains(&b'\n'),
        HirKind::Repetition(repetition) => repetition.min > 0 && has_line_end(&repetition.sub),
        HirKind::Capture(capture) => has_line_end(&capture.sub),
        HirKind::Concat(parts) => parts.iter().any(has_line_end),
        HirKind::Alternation(parts) => parts.iter().all(has_line_end),
        HirKind::Class(_) | HirKind::Empty | HirKind::Look(_) => false,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_pattern_that_needs_a_line_end_is_refused() {
        for pattern in ["full\n", r"full\n", r"full\r?\n", r"a\x0ab", r"(ö\n)+\w", r"a[\n]"] {
            assert!(parse_pattern(pattern).unwrap_err().contains("line end"), "{pattern}");
        }
        for pattern in ["full$", r"full\n?", r"full(\n|$)", r"[^\n]*", r"a\sb", r"C:\\new"] {
            assert!(parse_pattern(pattern).is_ok(), "{pattern}");
        }
    }
}
