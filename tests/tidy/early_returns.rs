//! Finds tests that can return early. The test runner counts such a test as passed, although it has not run.

use crate::assert_none;
use crate::tokens::{body, group, is_punct, line, parse, visit_levels};
use crate::tree::files;
use proc_macro2::{Delimiter, TokenStream, TokenTree};

#[test]
fn no_test_returns_early() {
    let mut problems = Vec::new();
    for file in files().iter().filter(|file| file.is_rust()) {
        let lines = early_returns(&parse(file));
        problems.extend(lines.iter().map(|line| format!("{}:{line}", file.path)));
    }
    assert_none(
        "Let the test fail, or ignore it with a reason, as CONTRIBUTING.md says:",
        &problems,
    );
}

/// Returns the lines on which a test says `return`. Tests with parameters are left out: `proptest` calls them for each
/// case, and a return ends only that case.
fn early_returns(tokens: &TokenStream) -> Vec<usize> {
    let mut lines = Vec::new();
    visit_levels(tokens, &mut |level| {
        for (index, token) in level.iter().enumerate() {
            if group(token, Delimiter::Bracket).is_none_or(|it| it.stream().to_string() != "test") {
                continue;
            }
            let rest = &level[index + 1..];
            let parameters = rest.iter().find_map(|token| group(token, Delimiter::Parenthesis));
            if let (Some(parameters), Some(body)) = (parameters, body(rest))
                && parameters.stream().is_empty()
            {
                add_returns(body.stream(), &mut lines);
            }
        }
    });
    lines
}

/// Adds the lines with `return`, except those in the block of a closure or of an inner function.
fn add_returns(tokens: TokenStream, lines: &mut Vec<usize>) {
    let (mut follows_bar, mut is_in_function) = (false, false);
    for token in tokens {
        match &token {
            TokenTree::Group(group) if is_in_function => {
                is_in_function = group.delimiter() != Delimiter::Brace;
            }
            TokenTree::Group(group) if !follows_bar => add_returns(group.stream(), lines),
            TokenTree::Ident(word) if word == "fn" => is_in_function = true,
            TokenTree::Ident(word) if word == "return" => lines.push(line(&token)),
            _ => {}
        }
        follows_bar = is_punct(&token, '|');
    }
}

#[test]
fn only_returns_from_tests_are_found() {
    let source = "\
        #[test] fn one() { if a || b { return; } }\n\
        #[test] #[other(x)] fn two() { let Some(x) = y else { return }; }\n\
        #[test] fn closure() { f(|x| { return x; }); fn inner() { return; } }\n\
        proptest! { #[test] fn cases(x in 0..3) { return Ok(()); } }\n\
        fn helper() { return; }";
    assert_eq!(early_returns(&source.parse().unwrap()), [1, 2]);
}
