//! Parses Rust source into tokens with line numbers.
//!
//! Tokens include the content of macro calls, which a syntax tree does not. Comments are missing, and documentation has
//! the form of attributes.

use crate::tree::File;
use proc_macro2::{Delimiter, Group, TokenStream, TokenTree};

/// A function with a body.
#[derive(Debug, PartialEq, Eq)]
pub(crate) struct Function {
    pub(crate) name: String,
    /// The number of lines from `fn` to the closing brace, both included.
    pub(crate) lines: usize,
}

/// An attribute: `#[...]`, or `#![...]` if it is inner.
pub(crate) struct Attribute {
    pub(crate) inner: bool,
    pub(crate) line: usize,
    pub(crate) tokens: TokenStream,
}

impl Attribute {
    /// Returns the content without spaces: `forbid(unsafe_code)`.
    pub(crate) fn text(&self) -> String {
        self.tokens.to_string().split_whitespace().collect()
    }
}

/// Parses a file.
pub(crate) fn parse(file: &File) -> TokenStream {
    file.text.parse().unwrap_or_else(|error| panic!("{} is not Rust: {error}", file.path))
}

/// Calls `visit` with the tokens of each group, the outermost first.
pub(crate) fn visit_levels(tokens: &TokenStream, visit: &mut impl FnMut(&[TokenTree])) {
    let level: Vec<_> = tokens.clone().into_iter().collect();
    visit(&level);
    for token in &level {
        if let TokenTree::Group(group) = token {
            visit_levels(&group.stream(), visit);
        }
    }
}

/// Returns all functions, including methods and those inside macros.
pub(crate) fn functions(tokens: &TokenStream) -> Vec<Function> {
    let mut functions = Vec::new();
    visit_levels(tokens, &mut |level| {
        for (index, pair) in level.windows(2).enumerate() {
            let [TokenTree::Ident(keyword), TokenTree::Ident(name)] = pair else { continue };
            if keyword != "fn" {
                continue;
            }
            if let Some(body) = body(&level[index + 2..]) {
                let lines = body.span_close().end().line + 1 - keyword.span().start().line;
                functions.push(Function { name: name.to_string(), lines });
            }
        }
    });
    functions
}

/// Returns the body of the function with this signature, if it has one.
pub(crate) fn body(rest: &[TokenTree]) -> Option<&Group> {
    rest.iter()
        .take_while(|token| !is_punct(token, ';'))
        .find_map(|token| group(token, Delimiter::Brace))
}

/// Returns all attributes, including documentation.
pub(crate) fn attributes(tokens: &TokenStream) -> Vec<Attribute> {
    let mut attributes = Vec::new();
    visit_levels(tokens, &mut |level| {
        for (index, hash) in level.iter().enumerate().filter(|(_, token)| is_punct(token, '#')) {
            let rest = &level[index + 1..];
            let inner = rest.first().is_some_and(|token| is_punct(token, '!'));
            let bracket = rest.get(usize::from(inner));
            if let Some(group) = bracket.and_then(|token| group(token, Delimiter::Bracket)) {
                let line = hash.span().start().line;
                attributes.push(Attribute { inner, line, tokens: group.stream() });
            }
        }
    });
    attributes
}

/// Returns the line of a token.
pub(crate) fn line(token: &TokenTree) -> usize {
    token.span().start().line
}

/// Returns true if a token is this punctuation mark.
pub(crate) fn is_punct(token: &TokenTree, mark: char) -> bool {
    matches!(token, TokenTree::Punct(punct) if punct.as_char() == mark)
}

/// Returns the token as a group with these brackets, if it is one.
pub(crate) fn group(token: &TokenTree, delimiter: Delimiter) -> Option<&Group> {
    match token {
        TokenTree::Group(group) if group.delimiter() == delimiter => Some(group),
        _ => None,
    }
}

#[test]
fn functions_are_found_anywhere_in_the_code() {
    let source = "\
        trait T { fn declared(&self) -> [u8; { 2 }]; fn given(&self) {} }\n\
        macro! { #[test] fn inside(x in 0..3) {\n let f: fn(u8) = g;\n } }\n\
        const fn outer<T>()\nwhere\n    T: Copy,\n{\n    fn inner() {}\n}";
    let functions = functions(&source.parse().unwrap());
    let functions: Vec<_> = functions.iter().map(|f| (&*f.name, f.lines)).collect();
    assert_eq!(functions, [("outer", 6), ("given", 1), ("inside", 3), ("inner", 1)]);
}
