//! The system `programs`: the servers and the client of a file, under the workloads that WebAssembly modules have, too.
//!
//! | module | holds |
//! | --- | --- |
//! | `file` | the fields of the file |
//! | `kinds`, `servers`, `programs` | their checks, and the programs that they describe |
//! | `definition` | the settings, clients and defaults in which the command differs from a Rust test |
//! | `preferred_servers` | the note about a client that ignores the server which a read prefers |

mod definition;
mod file;
mod file_watch;
mod kinds;
mod preferred_servers;
mod programs;
mod servers;

use definition::system_of;
use file::ProgramsFile;
pub use file_watch::FileWatch;
use interregnum_core::{Fingerprint, Span};
use interregnum_sim::check::transactions::IsolationModel;
use interregnum_sim::registry::{AnySystem, register};
use interregnum_sim::scenario::{LocatedMistake, ScenarioReader};
use kinds::InstalledKind;
use programs::ProgramReader;
use serde_json::{Map, Value};
use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

/// The servers and the client that a file describes. The default has no programs, so its system can only be described.
#[derive(Default)]
pub struct Programs {
    kinds: Vec<InstalledKind>,
    workload: Option<String>,
    model: Option<IsolationModel>,
    recovers_fully: Option<Span>,
    hashes: Vec<(String, Fingerprint)>,
}

impl Programs {
    /// Reads the bytes of a file in the folder `here`, and finds its programs. It executes nothing. Through `{here}`, nodes can
    /// read the `visible_entries` of that folder.
    ///
    /// # Errors
    /// Returns the mistakes with their places in the file.
    pub fn read(
        bytes: &[u8],
        here: &Path,
        visible_entries: &[PathBuf],
    ) -> Result<Self, Vec<LocatedMistake>> {
        let text =
            interregnum_sim::scenario::text_of_file(bytes).map_err(|mistake| vec![mistake])?;
        let mut document = ScenarioReader::parse(&text).map_err(|mut mistake| {
            // The reader's hints for these two mistakes suit only scenarios.
            if matches!(bytes.get(mistake.span.start), Some(b'/' | b'#')) {
                mistake.help = Some("JSON has no comments".to_owned());
            } else if bytes.trim_ascii().is_empty() {
                mistake.help =
                    Some("`interregnum new FOLDER --template etcd` writes an example".to_owned());
            }
            vec![mistake]
        })?;
        let Some(file) = document.decode_as::<ProgramsFile>() else {
            return Err(document.mistakes());
        };
        let mut reader = ProgramReader {
            here,
            visible_entries,
            is_mistyped: &|path| document.has_mistake_at(path),
            mistakes: Vec::new(),
            hashes: BTreeMap::new(),
        };
        let kinds = reader.install(&file);
        let ProgramReader { mistakes, hashes: hashes_by_path, .. } = reader;
        for mistake in mistakes {
            document.add(mistake);
        }
        if !document.is_clean() {
            return Err(document.mistakes());
        }
        let mut hashes = Vec::new();
        for (path, hash) in hashes_by_path {
            hashes
                .push((path.file_name().unwrap_or_default().to_string_lossy().into_owned(), hash));
        }
        // The order must not depend on the folder of the file.
        hashes.sort();
        let fields = serde_json::to_string(&file).unwrap_or_default();
        hashes.push((Self::FIELDS.to_owned(), Fingerprint::of(fields.as_str())));
        Ok(Self {
            kinds,
            workload: file.workload,
            model: file.model,
            recovers_fully: file.recovers_fully.map(|time| time.0),
            hashes,
        })
    }

    /// The name that stands for the content of the file itself in [`Self::hashes`].
    pub const FIELDS: &str = "fields";

    /// Returns the names and hashes of the binaries, of the other real files that the file names, and last of its own fields.
    #[must_use]
    pub fn hashes(&self) -> &[(String, Fingerprint)] {
        &self.hashes
    }

    /// Begins to collect the real files that the runs of these programs use.
    #[doc(hidden)]
    #[must_use]
    pub fn watch_files(&self) -> FileWatch {
        FileWatch::begin(&self.kinds)
    }

    /// Returns the workload that the file names for its client.
    #[must_use]
    pub fn workload(&self) -> Option<&str> {
        self.workload.as_deref()
    }

    /// Returns the system `programs`.
    #[must_use]
    // `register` compiles the whole simulator for this system. An inline function is compiled only in the crate that calls
    // it, so the tests of users do not wait for that.
    #[inline]
    pub fn into_system(self) -> Box<dyn AnySystem> {
        let mut system = system_of(&self.kinds, self.default_workload());
        if let Some(within) = self.recovers_fully {
            system = system.recovers_fully(within);
        }
        register(system)
    }

    fn default_workload(&self) -> Map<String, Value> {
        let mut fields = Map::new();
        if let Some(name) = self.workload() {
            fields.insert("name".to_owned(), name.into());
        }
        if let Some(model) = self.model {
            fields.insert("model".to_owned(), model.name().into());
        }
        fields
    }

    /// Returns the JSON schema of the file.
    #[must_use]
    pub fn schema() -> Value {
        let mut schema = schemars::schema_for!(ProgramsFile).to_value();
        schema.sort_all_objects();
        schema
    }
}
