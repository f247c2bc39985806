//! Reads stored results.

use crate::audit::AuditResults;
use crate::json::{FORMAT_VERSION, StoredRunResults};
use serde::Deserialize;
use serde::de::DeserializeOwned;
use std::io::{self, BufReader, Read};

/// Stored results.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum StoredResults {
    /// Results of `run`.
    Run(StoredRunResults),
    /// Results of `audit`.
    Audit(AuditResults),
}

/// The fields that identify the document. They are read first.
#[derive(Deserialize)]
struct DocumentHead {
    version: u32,
    command: String,
}

/// Reads stored results. `open` is called twice, because the file is read twice.
///
/// # Errors
/// Returns an error if the file does not contain results that this version can read. The message says what to do.
pub fn read<R: Read>(open: impl Fn() -> io::Result<R>) -> Result<StoredResults, String> {
    let head: DocumentHead = parse(&open)?;
    if head.version != FORMAT_VERSION {
        let version = head.version;
        return Err(format!(
            "results in format {version}, but this version reads format {FORMAT_VERSION}: use a newer version"
        ));
    }
    match head.command.as_str() {
        "run" => parse(&open).map(StoredResults::Run),
        "audit" => parse(&open).map(StoredResults::Audit),
        other => Err(format!(
            "results of `{}`, but reports can be made only for `run` and `audit`",
            other.escape_debug()
        )),
    }
}

fn parse<R: Read, T: DeserializeOwned>(open: impl Fn() -> io::Result<R>) -> Result<T, String> {
    let mut reader = open().map_err(|error| error.to_string())?;
    decode(&mut reader).map_err(|error| {
        format!(
            "{error}; expected a file written by `run --out` or `audit --out`: create it again if it is incomplete \
             or was changed"
        )
    })
}

/// Decodes a JSON document that contains results. The large decoders of results are compiled once for each type of reader,
/// so all callers should use this one.
///
/// # Errors
/// Returns an error if reading fails, or if the document does not have the form of `T`.
pub fn decode<T: DeserializeOwned>(reader: &mut dyn Read) -> serde_json::Result<T> {
    serde_json::from_reader(BufReader::new(reader))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::json::RunDocument;
    use crate::{documents, test_data};

    fn read_text(text: &str) -> Result<StoredResults, String> {
        read(|| Ok(text.as_bytes()))
    }

    /// Reports made from stored results are the same, byte for byte.
    #[test]
    fn reports_of_stored_results_are_the_same() {
        let mut summaries = test_data::summaries();
        for kept in &mut summaries[1].kept {
            kept.recording = Some(test_data::recording(40));
        }
        let command_results = test_data::results(&summaries);
        let bytes = RunDocument::begin(Vec::new(), "9.9.9").unwrap().end(&command_results).unwrap();
        let text = String::from_utf8(bytes).unwrap();
        let Ok(StoredResults::Run(results)) = read_text(&text) else { panic!("{text}") };
        assert_eq!(results.scenarios, summaries);
        let first = documents::of_run(&command_results, None, "9.9.9").unwrap();
        let again = documents::of_run(&results.command_results(), None, &results.of).unwrap();
        assert_eq!(first, again);
        // Of twelve recorded runs, three are shown on the first page, and the others on pages of their own.
        let pages = first.iter().filter(|file| file.path.starts_with("runs/1-")).count();
        assert_eq!(pages, 9);
        let index = first.last().unwrap();
        assert_eq!(
            (index.path.as_str(), index.text.matches("href=\"runs/1-").count()),
            ("index.html", 9)
        );

        let audit = test_data::audit();
        let text = audit.document().unwrap();
        let Ok(StoredResults::Audit(stored)) = read_text(&text) else { panic!("{text}") };
        assert_eq!(stored, audit);
        let first = documents::of_audit(&audit).unwrap();
        assert_eq!(first, documents::of_audit(&stored).unwrap());
        let paths: Vec<_> = first.iter().map(|file| file.path.as_str()).collect();
        assert!(paths.contains(&"runs/z-bug-sound.html"), "{paths:?}");
    }

    #[test]
    fn other_files_are_refused() {
        for (text, expected) in [
            ("", "EOF while parsing a value at line 1 column 0; expected a file"),
            ("7", "invalid type: integer"),
            (r#"{"version": 1}"#, "missing field `command`"),
            (r#"{"version": 7, "command": "run"}"#, "format 7, but this version reads format 1"),
            (r#"{"version": 1, "command": "x\u001b"}"#, "results of `x\\u{1b}`, but reports can"),
            (r#"{"version": 1, "command": "run"}"#, "missing field `of`"),
            (
                r#"{"version": 1, "command": "audit", "of": "0.1\n", "mutants": []}"#,
                "missing field `exempt`",
            ),
            (r#"{"version": 1, "command": "run", "of": "9""#, "line 1 column 42; expected a file"),
        ] {
            let error = read_text(text).unwrap_err();
            assert!(error.contains(expected), "{text}: {error}");
        }
        let deep = format!("{{\"version\":1,\"command\":\"run\",\"x\":{}", "[".repeat(1 << 20));
        assert!(read_text(&deep).unwrap_err().contains("EOF while parsing"));
    }
}
