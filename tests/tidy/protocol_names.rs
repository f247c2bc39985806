//! Checks that the simulator, the reports and the command name no protocol. Only a protocol's own folders and the table
//! of systems may do that. So systems of other crates are treated exactly like built-in ones.
//!
//! Only identifiers and strings are checked. Comments may contain examples.

use crate::assert_none;
use crate::tokens::{group, is_punct, line, parse, visit_levels};
use crate::tree::{folders_of, rust_files_under, systems};
use proc_macro2::{Delimiter, TokenStream, TokenTree};

/// The folders in which no protocol may be named.
const GENERIC_FOLDERS: [&str; 5] =
    ["sim/src", "sim/scenario/src", "reports/src", "testkit/src", "src"];

/// The folders of the core that contain no protocol.
const NOT_PROTOCOLS: [&str; 1] = ["compat"];

/// Protocols that this project does not contain, or only as a foreign crate.
const OTHER_PROTOCOLS: [&str; 5] = ["raft", "zab", "vsr", "omnipaxos", "multipaxos"];

/// Protocols whose names are ordinary words. They are recognised only in paths into the core or the systems, and in the
/// names of their system types.
const ORDINARY_WORDS: [&str; 4] = ["election", "leadership", "recovery", "register"];

#[test]
fn protocols_are_named_only_in_their_own_folders() {
    let protocols = protocols();
    let mut problems = Vec::new();
    for file in GENERIC_FOLDERS.into_iter().flat_map(rust_files_under) {
        let mentions = protocol_mentions(&parse(file), &protocols);
        problems
            .extend(mentions.iter().map(|(line, name)| format!("{}:{line}: `{name}`", file.path)));
    }
    assert_none(
        "Only the crates in systems/ may name a protocol. Use a method of `System` instead:",
        &problems,
    );
}

/// Returns the names of all protocols in snake case.
fn protocols() -> Vec<String> {
    let mut names = folders_of("core/src");
    names.retain(|name| !NOT_PROTOCOLS.contains(name));
    names.extend(OTHER_PROTOCOLS);
    let systems = systems().into_iter().map(|system| system.replace('-', "_"));
    names.into_iter().map(str::to_owned).chain(systems).collect()
}

/// Returns the lines that name a protocol.
fn protocol_mentions(tokens: &TokenStream, protocols: &[String]) -> Vec<(usize, String)> {
    let mut mentions = Vec::new();
    visit_levels(tokens, &mut |level| {
        if is_documentation(level) {
            return;
        }
        for (index, token) in level.iter().enumerate() {
            let text = match token {
                TokenTree::Ident(_) | TokenTree::Literal(_) => token.to_string(),
                _ => continue,
            };
            let words = split_words(&text);
            let next_modules = next_modules(&text, &level[index + 1..]);
            for protocol in protocols {
                let is_named = if ORDINARY_WORDS.contains(&&**protocol) {
                    contains_name(&words, &format!("{protocol}_system"))
                        || next_modules.iter().any(|module| module == protocol)
                } else {
                    contains_name(&words, protocol)
                };
                if is_named {
                    mentions.push((line(token), protocol.clone()));
                    break;
                }
            }
        }
    });
    mentions
}

/// Returns true for the content of `#[doc = "..."]`, the form that documentation has in tokens.
fn is_documentation(level: &[TokenTree]) -> bool {
    matches!(level, [TokenTree::Ident(first), equals, ..] if first == "doc" && is_punct(equals, '='))
}

/// Returns the modules that follow in a path, if `text` contains protocols. A group of imports gives several.
fn next_modules(text: &str, rest: &[TokenTree]) -> Vec<String> {
    let [colon, second, next, ..] = rest else { return Vec::new() };
    let has_protocols = ["interregnum_core", "systems"].contains(&text);
    if !has_protocols || !is_punct(colon, ':') || !is_punct(second, ':') {
        return Vec::new();
    }
    let Some(imports) = group(next, Delimiter::Brace) else { return vec![next.to_string()] };
    let imports: Vec<_> = imports.stream().into_iter().collect();
    let heads = imports.split(|token| is_punct(token, ',')).filter_map(<[_]>::first);
    heads.map(ToString::to_string).collect()
}

/// Splits an identifier or a text into words in lower case.
fn split_words(text: &str) -> Vec<String> {
    let mut words = vec![String::new()];
    let mut before = ' ';
    let mut rest = text.chars().peekable();
    while let Some(char) = rest.next() {
        let starts_word = char.is_uppercase() && !before.is_uppercase();
        let ends_capitals = char.is_uppercase() && rest.peek().is_some_and(|c| c.is_lowercase());
        if starts_word || ends_capitals || !char.is_alphanumeric() {
            words.push(String::new());
        }
        if let Some(word) = words.last_mut().filter(|_| char.is_alphanumeric()) {
            word.extend(char.to_lowercase());
        }
        before = char;
    }
    words.retain(|word| !word.is_empty());
    words
}

/// Returns true if the words of `name` appear in `words` in a row.
fn contains_name(words: &[String], name: &str) -> bool {
    let name: Vec<_> = name.split('_').collect();
    words.windows(name.len()).any(|window| window == name)
}

#[test]
fn names_are_found_in_any_case_but_ordinary_words_are_not() {
    let lines = [
        // Documentation may give examples: `paxos`.
        ("/// What users type: `paxos`.", false),
        ("fn draft() { register(aircraft, \"of the election\") }", false),
        ("use interregnum_core::{time::Span, Machine};", false),
        ("use crate::systems::{self, registry};", false),
        ("let DISK_PAXOS = 1;", true),
        ("impl PaxosSystem {}", true),
        ("vec![\"disk-paxos/torn\"]", true),
        ("type RAFTNode = ();", true),
        ("use interregnum_core::{time::Span, register::Copy};", true),
        ("let x = interregnum_core::election::Term(1);", true),
        ("x(ElectionSystem)", true),
    ];
    let protocols = ["disk_paxos", "election", "paxos", "raft", "register"].map(str::to_owned);
    for (source, is_named) in lines {
        let mentions = protocol_mentions(&source.parse().unwrap(), &protocols);
        assert_eq!(!mentions.is_empty(), is_named, "{source}: {mentions:?}");
    }
}
