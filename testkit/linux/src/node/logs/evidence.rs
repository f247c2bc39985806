//! The folder in which a failed run leaves the log, the files and the system calls of each node.

use super::lines::escaped;
use crate::kernel::files::{Files, Inputs};
use crate::tracer::Processor;
use interregnum_core::{NodeId, Span};
use interregnum_sim::campaign::recording::{CORES_FOLDER, RunInputs};
use interregnum_sim::check::cause::timestamp;
use std::collections::BTreeMap;
use std::collections::btree_map::Entry;
use std::fs::{self, File};
use std::io::{self, BufWriter, Write};
use std::ops::Range;
use std::path::{Path, PathBuf};

pub(crate) const LOG: &str = "log.txt";
pub(crate) const CALLS: &str = "calls.txt";

/// Each copy takes as much space as the files of its node.
const MAX_SAVED_POWER_FAILURES: usize = 4;

pub(crate) fn are_calls_wanted() -> bool {
    std::env::var_os("INTERREGNUM_CALLS").is_some_and(|value| !value.is_empty() && value != "0")
}

#[derive(Default)]
pub(crate) struct Evidence {
    folder: PathBuf,
    /// True once a machine that is dropped holds the last state of its node's files.
    is_run_over: bool,
    lists: BTreeMap<PathBuf, BufWriter<File>>,
    /// For each host, the folders with its files after its latest power failures.
    after_power_failures: BTreeMap<String, Vec<PathBuf>>,
    inputs: RunInputs,
    /// The node and the time of the core files that are still to be written.
    wanted_cores: Option<(NodeId, Span)>,
    /// True after the first error, which is the only one that is shown.
    has_failed: bool,
}

impl Evidence {
    pub(crate) fn new(folder: &Path) -> Self {
        Self { folder: folder.to_owned(), ..Self::default() }
    }

    pub(crate) const fn is_run_over(&self) -> bool {
        self.is_run_over
    }

    pub(crate) const fn request_cores(&mut self, node: NodeId, at: Span) {
        self.wanted_cores = Some((node, at));
    }

    /// Returns the time of the requested core files if they are of this node and lie in this period. It does so only once.
    pub(crate) fn take_due_cores(&mut self, node: NodeId, period: Range<Span>) -> Option<Span> {
        let (_, at) =
            self.wanted_cores.take_if(|(owner, at)| *owner == node && period.contains(at))?;
        Some(at)
    }

    /// Adds a line to [`LOG`] or [`CALLS`].
    pub(crate) fn append(&mut self, host: &str, list: &str, at: Span, text: &str) {
        let line = format!("{} {}\n", timestamp(at), escaped(text, usize::MAX));
        let result = self.open(host, list).and_then(|file| file.write_all(line.as_bytes()));
        self.warn_of(result);
    }

    fn open(&mut self, host: &str, list: &str) -> io::Result<&mut BufWriter<File>> {
        let folder = self.folder_of(host);
        match self.lists.entry(folder.join(list)) {
            Entry::Occupied(known) => Ok(known.into_mut()),
            Entry::Vacant(new) => {
                fs::create_dir_all(folder)?;
                let file = File::create(new.key())?;
                Ok(new.insert(BufWriter::new(file)))
            }
        }
    }

    pub(crate) fn save_files(&mut self, host: &str, files: &Files) {
        let folder = self.folder_of(host).join("files");
        // The machine of a node that has crashed in the last step may have saved its own view already.
        let _ = fs::remove_dir_all(&folder);
        self.warn_of(files.save(&folder));
    }

    pub(crate) fn save_after_power_failure(&mut self, host: &str, at: Span, files: &Files) {
        let name = format!("files-after-power-failure-at-{}s", timestamp(at).trim_start());
        let folder = self.folder_of(host).join(name);
        let saved = self.after_power_failures.entry(host.to_owned()).or_default();
        if saved.contains(&folder) {
            return;
        }
        saved.push(folder.clone());
        if saved.len() > MAX_SAVED_POWER_FAILURES {
            let _ = fs::remove_dir_all(saved.remove(0));
        }
        // An earlier attempt at the run may have saved the same files.
        let _ = fs::remove_dir_all(&folder);
        self.warn_of(files.save(&folder));
    }

    pub(crate) fn end_run(&mut self, history: Option<String>) {
        if let Some(history) = history {
            let path = self.folder.join("history.json");
            self.warn_of(fs::create_dir_all(&self.folder).and_then(|()| fs::write(path, history)));
        }
        self.is_run_over = true;
        for mut list in std::mem::take(&mut self.lists).into_values() {
            self.warn_of(list.flush());
        }
    }

    /// Call this at the end of each life. The last lives end after the run, so each call saves all that is known.
    pub(crate) fn add_inputs(&mut self, reader: &str, processor: Processor, inputs: &Inputs) {
        if inputs.files.is_empty() {
            return;
        }
        let node = self.inputs.nodes.entry(reader.to_owned()).or_default();
        node.processor = processor.name();
        node.listings.extend(inputs.listings.clone());
        for file in &inputs.files {
            node.files
                .entry(file.path.clone())
                .or_insert_with(|| file.hash().map(|it| it.to_string()));
        }
        self.inputs.real_processor = Processor::Real.name();
        let release = fs::read_to_string("/proc/sys/kernel/osrelease").unwrap_or_default();
        release.trim().clone_into(&mut self.inputs.real_kernel);
        self.warn_of(self.inputs.save_in(&self.folder));
    }

    pub(crate) fn core_folder(&self, host: &str) -> PathBuf {
        self.folder_of(host).join(CORES_FOLDER)
    }

    /// The name of a kind may have any characters.
    fn folder_of(&self, host: &str) -> PathBuf {
        self.folder.join(host.replace('/', "-"))
    }

    pub(crate) fn warn_of(&mut self, result: io::Result<()>) {
        if let Err(error) = result
            && !self.has_failed
        {
            self.has_failed = true;
            eprintln!(
                "warning: the logs and files in {} are incomplete: {error}",
                self.folder.display()
            );
        }
    }
}
