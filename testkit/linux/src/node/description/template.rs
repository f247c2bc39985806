//! Texts that name nodes with placeholders. [`Program`](crate::Program) describes their forms.

use interregnum_core::{NodeId, NodeSet};
use interregnum_net::Hosts;
use interregnum_sim::scenario::{nearest_name, suggest_name};

const FIELDS: [(&str, Field); 4] = [
    ("host", Field::Host),
    ("address", Field::Address),
    ("index", Field::Index),
    ("number", Field::Number),
];
const EACH_FORM: &str = "`{each KIND SEPARATOR:TEXT}`";

#[derive(Clone, Debug, Default)]
pub(crate) struct Template(Vec<Part>);

#[derive(Clone, Debug)]
enum Part {
    Text(String),
    Own(Field),
    /// The field of the node with this host name.
    Other(Field, String),
    Each {
        kind: String,
        separator: String,
        text: Template,
    },
}

#[derive(Clone, Copy, Debug)]
enum Field {
    Host,
    Address,
    Index,
    Number,
}

/// Whether a text lies inside a repetition.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Scope {
    Top,
    Each,
}

impl Template {
    pub(crate) fn parse(text: &str) -> Result<Self, String> {
        Self::parse_within(text, Scope::Top)
    }

    /// Returns a text in which nothing is a placeholder.
    pub(crate) fn raw(text: &str) -> Self {
        Self(vec![Part::Text(text.to_owned())])
    }

    fn parse_within(mut rest: &str, scope: Scope) -> Result<Self, String> {
        let mut parts = Vec::new();
        let mut text = String::new();
        while let Some((before, after)) = rest.split_once('{') {
            text += before;
            // Shells and many formats of configuration have `${name}`.
            let found = if before.ends_with('$') { None } else { placeholder(after, scope)? };
            if let Some((part, remaining)) = found {
                parts.push(Part::Text(std::mem::take(&mut text)));
                parts.push(part);
                rest = remaining;
            } else {
                text.push('{');
                rest = after;
            }
        }
        parts.push(Part::Text(text + rest));
        Ok(Self(parts))
    }

    /// Returns the text for a node. It fails if a placeholder names an unknown kind or host.
    pub(crate) fn fill(&self, hosts: &Hosts, node: NodeId) -> Result<String, String> {
        let mut filled = String::new();
        for part in &self.0 {
            match part {
                Part::Text(text) => filled += text,
                Part::Own(field) => filled += &field.of(hosts, node),
                Part::Other(field, host) => filled += &field.of(hosts, single_node(hosts, host)?),
                Part::Each { kind, separator, text } => {
                    let mut items = Vec::new();
                    for other in nodes_of_kind(hosts, kind)?.iter() {
                        items.push(text.fill(hosts, other)?);
                    }
                    filled += &items.join(separator);
                }
            }
        }
        Ok(filled)
    }
}

impl Field {
    fn of(self, hosts: &Hosts, node: NodeId) -> String {
        let index = place_in_kind(hosts, node).map_or(node.index(), |(_, index)| index);
        match self {
            Self::Host => host_name(hosts, node),
            Self::Address => hosts.address_of(node).to_string(),
            Self::Index => index.to_string(),
            Self::Number => (index + 1).to_string(),
        }
    }
}

/// Returns a name such as `db-0`. A spare has no kind, and only a name such as `n3`.
pub(crate) fn host_name(hosts: &Hosts, node: NodeId) -> String {
    match place_in_kind(hosts, node) {
        Some((kind, index)) => format!("{kind}-{index}"),
        None => node.to_string(),
    }
}

fn place_in_kind(hosts: &Hosts, node: NodeId) -> Option<(&'static str, usize)> {
    let (kind, nodes) = hosts.kinds.iter().find(|(_, nodes)| nodes.contains(node))?;
    Some((kind, nodes.iter().position(|other| other == node)?))
}

fn nodes_of_kind(hosts: &Hosts, kind: &str) -> Result<NodeSet, String> {
    if let Some((_, nodes)) = hosts.kinds.iter().find(|(name, _)| *name == kind) {
        return Ok(*nodes);
    }
    let help = suggest_name(kind, "the kinds", hosts.kinds.iter().map(|(name, _)| *name));
    Err(format!("`{{each {kind} …}}` names no kind of nodes; {}", help.unwrap_or_default()))
}

fn single_node(hosts: &Hosts, host: &str) -> Result<NodeId, String> {
    let nodes = hosts.nodes_named(host).map_err(|error| format!("a placeholder {error}"))?;
    match nodes.iter().next() {
        Some(node) if nodes.len() == 1 => Ok(node),
        _ => Err(format!("`{{… of {host}}}` names several nodes; did you mean `{host}-0`?")),
    }
}

/// Reads the placeholder after an opening brace, and returns it with the rest of the text. `None` means that the brace is text.
fn placeholder(text: &str, scope: Scope) -> Result<Option<(Part, &str)>, String> {
    let (word, rest) = split_name(text);
    if let Some(rest) = rest.strip_prefix('}') {
        return Ok(field_named(word)?.map(|field| (Part::Own(field), rest)));
    }
    if let Some(rest) = rest.strip_prefix(" of ")
        && let (host, rest) = split_name(rest)
        && let Some(rest) = rest.strip_prefix('}')
    {
        return Ok(field_named(word)?.map(|field| (Part::Other(field, host.to_owned()), rest)));
    }
    let Some(rest) = rest.strip_prefix(' ') else { return Ok(None) };
    if word == "raw"
        && let (name, rest) = split_name(rest)
        && !name.is_empty()
        && let Some(rest) = rest.strip_prefix('}')
    {
        return Ok(Some((Part::Text(format!("{{{name}}}")), rest)));
    }
    if word == "each" && scope == Scope::Each {
        return Err(format!("{EACH_FORM} cannot contain another one"));
    }
    if word == "each" {
        return parse_each(rest).map(Some);
    }
    if nearest_name(word, ["each"]).is_some() {
        return Err(format!("`{{{word} …}}` is no placeholder; did you mean `each`?"));
    }
    Ok(None)
}

fn split_name(text: &str) -> (&str, &str) {
    let is_in_name = |character: char| character.is_alphanumeric() || "-_".contains(character);
    text.split_at(text.find(|character| !is_in_name(character)).unwrap_or(text.len()))
}

fn field_named(word: &str) -> Result<Option<Field>, String> {
    if let Some((_, field)) = FIELDS.iter().find(|(name, _)| *name == word) {
        return Ok(Some(*field));
    }
    match nearest_name(word, FIELDS.map(|(name, _)| name)) {
        Some(name) => Err(format!(
            "`{{{word}}}` is no placeholder; did you mean `{{{name}}}`? To keep it as text, write `{{raw {word}}}`"
        )),
        None => Ok(None),
    }
}

/// Reads `KIND SEPARATOR:TEXT}`.
fn parse_each(text: &str) -> Result<(Part, &str), String> {
    let (kind, rest) = split_name(text);
    let rest = rest.strip_prefix(' ').unwrap_or(rest);
    let mistake = |what: &str| format!("`{{each {kind} …` has {what}; its form is {EACH_FORM}");
    let (separator, rest) = match rest.split_once(':') {
        Some((separator, rest)) if !separator.contains(['{', '}']) => (separator, rest),
        _ => return Err(mistake("no `:` before its text")),
    };
    let end = closing_brace(rest).ok_or_else(|| mistake("no closing brace"))?;
    let part = Part::Each {
        kind: kind.to_owned(),
        separator: separator.to_owned(),
        text: Template::parse_within(&rest[..end], Scope::Each)?,
    };
    Ok((part, &rest[end + 1..]))
}

fn closing_brace(text: &str) -> Option<usize> {
    let mut depth = 0_usize;
    for (position, byte) in text.bytes().enumerate() {
        match byte {
            b'{' => depth += 1,
            b'}' if depth == 0 => return Some(position),
            b'}' => depth -= 1,
            _ => {}
        }
    }
    None
}

#[cfg(test)]
mod tests {
    use super::*;
    use interregnum_sim::cluster::rng::{RandomSource, SeededRng};

    /// Fills a text for `db-1`, which is node 2.
    fn fill(text: &str) -> Result<String, String> {
        let servers = NodeSet::from_iter([NodeId(1), NodeId(2)]);
        let kinds = vec![("client", NodeSet::first(1)), ("db", servers)];
        Template::parse(text)?.fill(&Hosts::new(NodeId(2), NodeSet::first(3), kinds), NodeId(2))
    }

    /// Each has its result for the own node, and for the other node of its kind.
    const PIECES: &[(&str, &str, &str)] = &[
        ("{host}", "db-1", "db-0"),
        ("{address}", "10.0.2.1", "10.0.1.1"),
        ("{raw member}", "{member}", "{member}"),
        ("{raw host}", "{host}", "{host}"),
        ("{index}", "1", "0"),
        ("{number}", "2", "1"),
        ("{address of client}", "10.0.0.1", "10.0.0.1"),
        ("{number of db-0}", "1", "1"),
        ("{host of n1}", "db-0", "db-0"),
        (r#"{"name": "{host}"}"#, r#"{"name": "db-1"}"#, r#"{"name": "db-0"}"#),
    ];
    const TEXTS: &[&str] = &[
        "${host}",
        "${adress}",
        "{}",
        "{port}",
        "{raw = 1}",
        "{host: a}",
        "{ host }",
        "f() { x; }",
        "{1..3}",
        "{a,b}",
        "{{ value }}",
        "é↔",
        ":",
        ",",
        " ",
        "\n",
    ];

    fn random_pieces(rng: &mut SeededRng) -> [String; 3] {
        let mut joined = [const { String::new() }; 3];
        for _ in 0..rng.word() % 5 {
            let text = rng.choose(TEXTS).unwrap();
            let (source, own, other) = rng.choose(PIECES).unwrap();
            joined[0] += &format!("{text}{source}");
            joined[1] += &format!("{text}{own}");
            joined[2] += &format!("{text}{other}");
        }
        joined
    }

    #[test]
    fn placeholders_are_filled_and_all_other_braces_stay() {
        for seed in 0..2000 {
            let mut rng = SeededRng::new(seed, RandomSource::Workload);
            let [before, filled_before, _] = random_pieces(&mut rng);
            let [item, own_item, other_item] = random_pieces(&mut rng);
            let separator = rng.choose(&["", ",", " ", ", ", "\n"]).unwrap();
            let unbalanced = rng.choose(&["", "{", "}", "}{"]).unwrap();
            let text = format!("{before}{{each db {separator}:{item}}}{unbalanced}");
            let expected = format!("{filled_before}{other_item}{separator}{own_item}{unbalanced}");
            assert_eq!(fill(&text), Ok(expected), "{text}");
        }
    }

    #[test]
    fn any_text_is_filled_or_refused_and_one_without_names_is_unchanged() {
        let marks = ["{", "}", "{", "$", " ", ":", "é", ",", " of ", "db"];
        let names = ["each ", "{each db ", "host", "{index"];
        for seed in 0..20_000 {
            let mut rng = SeededRng::new(seed, RandomSource::Workload);
            let mut text = String::new();
            let mut has_name = false;
            for _ in 0..rng.word() % 12 {
                let is_name = rng.word().is_multiple_of(5);
                has_name |= is_name;
                text += rng.choose(if is_name { &names[..] } else { &marks[..] }).unwrap();
            }
            let filled = fill(&text);
            assert!(has_name || filled.as_ref() == Ok(&text), "{text}: {filled:?}");
        }
    }

    #[test]
    fn a_near_miss_gets_the_nearest_name() {
        for (text, help) in [
            ("{adress}", "did you mean `{address}`?"),
            ("{member}", "write `{raw member}`"),
            ("{Host}", "did you mean `{host}`?"),
            ("{adress of db-0}", "did you mean `{address}`?"),
            ("{address of db-7}", "did you mean `db-0`?"),
            ("{address of db}", "did you mean `db-0`?"),
            ("{each dbs ,:{host}}", "did you mean `db`?"),
            ("{each servers ,:{host}}", "the kinds: `client`, `db`"),
            ("{eahc db ,:{host}}", "did you mean `each`?"),
            ("{each db ,{host}:2380}", "no `:` before its text"),
            ("{each db ,:{host}", "no closing brace"),
            ("{each db ,:{each db ,:{host}}}", "cannot contain another one"),
        ] {
            let error = fill(text).unwrap_err();
            assert!(error.contains(help), "{text}: {error}");
        }
    }
}
