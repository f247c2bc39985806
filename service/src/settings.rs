//! `cluster.toml`, and the names, addresses and times in it and on the command line.

use crate::address;
use interregnum_core::{NodeSet, Span};
use serde::{Deserialize, Deserializer, Serialize, de};

pub(crate) const KEY_FILE: &str = "key";
const MAX_NAME_BYTES: usize = 32;
/// With a higher generation, epochs would not fit into the signed 64 bits of databases.
const MAX_GENERATION: u32 = i32::MAX as u32;

/// A node as operators name it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct Member {
    #[serde(deserialize_with = "name")]
    pub(crate) name: String,
    #[serde(deserialize_with = "node_address")]
    pub(crate) address: String,
}

/// The content of `cluster.toml`.
#[derive(Clone, Debug, PartialEq, Eq, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct Settings {
    /// A random text, which differs between generations.
    pub(crate) id: String,
    pub(crate) generation: u32,
    #[serde(default = "default_term", deserialize_with = "term")]
    pub(crate) term: Span,
    /// The longest term of earlier generations.
    #[serde(default, deserialize_with = "optional_term")]
    pub(crate) earlier_term: Option<Span>,
    /// The group that may use the local socket. Without it, this is `regent` if that group exists.
    pub(crate) group: Option<String>,
    #[serde(default)]
    pub(crate) record: bool,
    /// The founders, even after they were removed.
    pub(crate) nodes: Vec<Member>,
}

fn name<'de, D: Deserializer<'de>>(text: D) -> Result<String, D::Error> {
    parse_name(&String::deserialize(text)?).map_err(de::Error::custom)
}

pub(crate) fn node_address<'de, D: Deserializer<'de>>(text: D) -> Result<String, D::Error> {
    address::parse(&String::deserialize(text)?).map_err(de::Error::custom)
}

pub(crate) const fn default_term() -> Span {
    Span::secs(10)
}

fn term<'de, D: Deserializer<'de>>(text: D) -> Result<Span, D::Error> {
    parse_term(&String::deserialize(text)?).map_err(de::Error::custom)
}

fn optional_term<'de, D: Deserializer<'de>>(text: D) -> Result<Option<Span>, D::Error> {
    term(text).map(Some)
}

/// Parses the name of a node, which is also the name of its folder.
pub(crate) fn parse_name(name: &str) -> Result<String, String> {
    let is_allowed =
        |character: char| character.is_ascii_alphanumeric() || "-_".contains(character);
    let is_valid = name.starts_with(char::is_alphanumeric)
        && name.len() <= MAX_NAME_BYTES
        && name.chars().all(is_allowed);
    match name {
        KEY_FILE => Err(format!("a node cannot be named `{KEY_FILE}`, because a file is")),
        _ if is_valid => Ok(name.to_owned()),
        _ => Err(format!(
            "found `{name}`, expected a name of 1 to {MAX_NAME_BYTES} ASCII letters, digits, `-` and `_`"
        )),
    }
}

pub(crate) fn parse_time(text: &str) -> Result<Span, String> {
    let expected = || format!("found `{text}`, expected a time such as 500ms, 10s or 2m");
    // The micro sign and the Greek letter look the same.
    let ascii = text.replace(['\u{b5}', '\u{3bc}'], "u");
    // The library reads `M` as months, which is never meant here.
    if ascii.split(|it: char| !it.is_alphabetic()).any(|unit| unit == "M") {
        return Err(format!("found `{text}`, expected a small `m` for minutes, as in 5m"));
    }
    let duration = humantime::parse_duration(&ascii).map_err(|_| expected())?;
    u64::try_from(duration.as_nanos()).map(Span::nanos).map_err(|_| expected())
}

pub(crate) fn parse_term(text: &str) -> Result<Span, String> {
    let term = parse_time(text)?;
    let is_valid = (Span::secs(1)..=Span::secs(3_600)).contains(&term)
        && term.as_nanos().is_multiple_of(1_000_000);
    let expected =
        || format!("found `{text}`, expected a term from 1s to 1h, in whole milliseconds");
    is_valid.then_some(term).ok_or_else(expected)
}

pub(crate) fn parse_member(text: &str) -> Result<Member, String> {
    let example = "such as a=10.0.0.1:7400";
    let (name, address) =
        text.split_once('=').ok_or(format!("expected a name with an address, {example}"))?;
    let address = address::parse(address.trim()).map_err(|error| format!("{error}, {example}"));
    Ok(Member { name: parse_name(name.trim())?, address: address? })
}

pub(crate) fn check_members(nodes: &[Member]) -> Result<(), String> {
    let count = nodes.len();
    let most = usize::from(NodeSet::CAPACITY);
    if !(1..=most).contains(&count) {
        return Err(format!("found {count} nodes, expected 1 to {most}"));
    }
    for (index, Member { name, address }) in nodes.iter().enumerate() {
        if nodes[..index].iter().any(|other| other.name == *name) {
            return Err(format!("two nodes have the name {name}"));
        }
        if nodes[..index].iter().any(|other| other.address == *address) {
            return Err(format!("two nodes have the address {address}"));
        }
    }
    Ok(())
}

impl Settings {
    pub(crate) fn parse(text: &str) -> Result<Self, String> {
        let settings: Self = toml::from_str(text).map_err(|error| error.to_string())?;
        settings.check()?;
        Ok(settings)
    }

    /// Finds mistakes that no single value shows.
    pub(crate) fn check(&self) -> Result<(), String> {
        if self.generation > MAX_GENERATION {
            return Err(format!("expected a generation of at most {MAX_GENERATION}"));
        }
        check_members(&self.nodes)
    }

    pub(crate) fn to_toml(&self) -> String {
        let quoted = |text: &str| serde_json::Value::from(text).to_string();
        let millis = |span: Span| match span.as_nanos() / 1_000_000 {
            millis if millis.is_multiple_of(1_000) => format!("\"{}s\"", millis / 1_000),
            millis => format!("\"{millis}ms\""),
        };
        let mut lines = vec![
            "# Only `regent init --again` may change the id, the generation, and the names and order of the nodes.".to_owned(),
            format!("id = {}\ngeneration = {}", quoted(&self.id), self.generation),
        ];
        lines.extend(self.earlier_term.map(|term| format!("earlier_term = {}", millis(term))));
        lines.push("\n# The time after which a silent node loses its roles.".to_owned());
        lines.push(format!("term = {}", millis(self.term)));
        let group = self.group.as_deref().map(|group| format!("group = {}", quoted(group)));
        lines.push(group.unwrap_or("# group = \"regent\"".to_owned()));
        lines.push(format!("record = {}", self.record));
        lines.push(
            "\n# The founders. After a change, `regent members` lists the present nodes."
                .to_owned(),
        );
        for Member { name, address } in &self.nodes {
            lines.push(format!("\n[[nodes]]\nname = \"{name}\"\naddress = \"{address}\""));
        }
        lines.join("\n") + "\n"
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::prelude::*;
    use proptest::test_runner::{Config, RngSeed};

    #[test]
    fn a_capital_m_is_not_taken_for_months() {
        assert_eq!(parse_time("5m"), Ok(Span::secs(300)));
        for text in ["5M", "1h 5M"] {
            assert!(parse_time(text).unwrap_err().contains("a small `m`"), "{text}");
        }
    }

    fn settings(term: Span, group: Option<String>) -> Settings {
        let nodes = ["a=127.0.0.1:1", "b=[::1]:2", "c=C.example:3"]
            .map(|text| parse_member(text).unwrap())
            .into();
        let earlier_term = Some(term);
        Settings {
            id: "1f".to_owned(),
            generation: 3,
            term,
            earlier_term,
            group,
            record: true,
            nodes,
        }
    }

    proptest! {
        #![proptest_config(Config { rng_seed: RngSeed::Fixed(1), failure_persistence: None, ..Config::default() })]

        #[test]
        fn written_settings_are_read_unchanged(millis in 1_000..=3_600_000_u64, group in "\\PC*") {
            let settings = settings(Span::millis(millis), Some(group));
            prop_assert_eq!(Settings::parse(&settings.to_toml()), Ok(settings));
        }

        #[test]
        fn accepted_addresses_are_read_unchanged(text in "[aZ0.\":_-]{0,5}:[0-9+]{0,3}|\\PC{0,20}") {
            if let Ok(member) = parse_member(&format!("a={text}")) {
                let settings = Settings { nodes: vec![member], ..settings(Span::secs(1), None) };
                prop_assert_eq!(Settings::parse(&settings.to_toml()), Ok(settings));
            }
        }

        #[test]
        fn accepted_names_stay_inside_the_folder(name in "[a./_-]{0,4}|\\PC{0,40}") {
            if let Ok(member) = parse_member(&format!("{name}=127.0.0.1:1")) {
                prop_assert!(!member.name.is_empty() && !member.name.contains(['/', '.']));
            }
        }
    }

    #[test]
    fn mistakes_name_their_line() {
        let text =
            settings(Span::secs(2), None).to_toml().replace("\nterm = \"2s\"", "\nterm = \"2\"");
        let error = Settings::parse(&text).unwrap_err();
        assert!(error.contains("line 7") && error.contains("such as 500ms"), "{error}");
    }
}
