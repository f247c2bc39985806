//! Turns the fields of one program in the file of `--programs` into a [`Program`], and notes what its runs depend on.

use super::file::ProgramFields;
use crate::kernel::files::hash_of_file;
use crate::node::description::container::{Container, working_folder_in_node};
use crate::node::description::installation::Installation;
use crate::node::description::location::search;
use crate::node::description::program::{FirstFile, Program, path_in_node};
use crate::node::description::template::Template;
use interregnum_core::Fingerprint;
use interregnum_net::Hosts;
use interregnum_sim::scenario::{Duration, Mistake, path_step};
use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

const HERE: &str = "{here}";
/// The path at which nodes see the folder of the file. Its real path would make runs differ between computers.
const HERE_IN_NODE: &str = "/here";

pub(super) struct ProgramReader<'r> {
    /// The folder of the file, and those of its entries that nodes may read.
    pub(super) here: &'r Path,
    pub(super) visible_entries: &'r [PathBuf],
    /// Returns true for the path of a field whose value could not be decoded. The decoded file lacks that field.
    pub(super) is_mistyped: &'r dyn Fn(&str) -> bool,
    pub(super) mistakes: Vec<Mistake>,
    /// The hashes of the binaries and of the other real files that the commands name, by their paths.
    pub(super) hashes: BTreeMap<PathBuf, Fingerprint>,
}

impl ProgramReader<'_> {
    pub(super) fn report(&mut self, path: &str, message: impl Into<String>) {
        self.mistakes.push(Mistake::new(path, message));
    }

    /// Reports a mistake that any of the fields at `remedies` would mend, unless the file has one of them with a wrong value.
    pub(super) fn report_lack(&mut self, path: &str, remedies: &[String], message: &str) {
        if !remedies.iter().any(|remedy| (self.is_mistyped)(remedy)) {
            self.report(path, message);
        }
    }

    pub(super) fn program(
        &mut self,
        path: &str,
        fields: ProgramFields<'_>,
        hosts: &Hosts,
    ) -> Program {
        let name = fields.command.first().map_or("", String::as_str);
        let mut program = Program::new(name.replace(HERE, HERE_IN_NODE));
        program.container = self.container(path, fields);
        for (index, argument) in fields.command.iter().enumerate().skip(1) {
            program.arguments.push(self.template(
                &format!("{path}.command[{index}]"),
                argument,
                hosts,
            ));
        }
        // Python does not sync the modules that it compiles. A real installation has compiled them long ago, but a node would
        // compile those of `{here}` just before a power failure breaks them.
        program = program.env("PYTHONDONTWRITEBYTECODE", "1").with_stop_faults();
        for (name, value) in fields.env {
            let path = format!("{path}.env{}", path_step(name));
            if name.is_empty() || name.contains(['=', '\0']) {
                self.report(&path, "this is no name of a variable");
            }
            program.environment.insert(name.clone(), self.template(&path, value, hosts));
        }
        for (name, text) in fields.files {
            let text = self.template(&format!("{path}.files{}", path_step(name)), text, hosts);
            program.files.insert(program.path_of(Path::new(name)), FirstFile::Text(text));
        }
        for (seen, real) in fields.mounts {
            let real = self.real_path(real);
            match real.metadata() {
                Ok(_) => program = program.mount(&real, seen),
                Err(error) => {
                    let message = format!("`{}` cannot be mounted: {error}", real.display());
                    self.report(&format!("{path}.mounts{}", path_step(seen)), message);
                }
            }
            self.add_hash(&real);
        }
        let texts = fields.command.iter().chain(fields.env.values()).chain(fields.files.values());
        self.mount_here_for(texts, &mut program);
        if !(1..=64).contains(&fields.processors) {
            self.report(
                &format!("{path}.processors"),
                format!("found `{}`, expected 1 to 64", fields.processors),
            );
        }
        program.processors = fields.processors;
        program
    }

    fn container(&mut self, path: &str, fields: ProgramFields<'_>) -> Container {
        let mut container = Container {
            root: fields.root.map(|root| self.real_path(root)),
            user: fields.user.map(str::to_owned),
            working_folder: fields.working_folder.map(working_folder_in_node),
            has_real_processor: fields.real_processor,
        };
        if fields.working_folder.is_some_and(|folder| folder.contains(['{', '\0'])) {
            self.report(
                &format!("{path}.working_folder"),
                "this path can have neither placeholders nor zero bytes",
            );
        }
        if fields.root == Some("") {
            self.report(
                &format!("{path}.root"),
                "found an empty text, expected the path of a folder",
            );
        } else if let Err(mistake) = container.locate_root() {
            self.report(&format!("{path}.root"), mistake);
        }
        container
    }

    /// Lets the node read the folder of the file, if one of the texts names it.
    pub(super) fn mount_here_for<'t>(
        &self,
        mut texts: impl Iterator<Item = &'t String>,
        program: &mut Program,
    ) {
        if texts.any(|text| text.contains(HERE)) {
            for entry in self.visible_entries {
                let seen = Path::new(HERE_IN_NODE).join(entry.file_name().unwrap_or_default());
                program.mounts.insert(path_in_node(&seen), entry.clone());
            }
        }
    }

    pub(super) fn add_commands(
        &mut self,
        path: &str,
        folder: &str,
        ends_within: Option<Duration>,
        program: &mut Program,
    ) {
        let real = self.real_path(folder);
        if let Err(mistake) = program.add_commands(&real) {
            self.report(&format!("{path}.folder"), mistake);
        }
        for name in &program.commands.names {
            self.add_hash(&real.join(name));
        }
        if let Some(Duration(time)) = ends_within {
            program.commands.time_limit = time;
        }
    }

    /// Hashes the binary of a program, and lets a relative path to it begin at the file.
    pub(super) fn locate_binary(&mut self, path: &str, program: &mut Program) {
        let name = program.name.clone();
        let is_first_file = program.files.contains_key(&program.path_of(&name));
        if name.as_os_str().is_empty() {
            self.report(&format!("{path}.command"), "the command has no program");
        } else if let Ok(rest) = name.strip_prefix(HERE_IN_NODE) {
            let real = self.here.join(rest);
            if !real.exists() {
                self.report(
                    &format!("{path}.command[0]"),
                    format!("`{}` does not exist", real.display()),
                );
            } else if rest.starts_with("..") && !may_see(program, &name) {
                self.report(
                    &format!("{path}.command[0]"),
                    "a node sees only the files inside `{here}`; leave out `{here}/`, or use `mounts`",
                );
            }
            self.add_hash(&real);
        } else if program.container.root.is_some() {
            // The record of a failure has the hashes of the files in that folder.
        } else if !is_first_file && name.components().count() > 1 {
            program.name = self.here.join(&name);
            self.add_hash(&program.name);
        } else if !is_first_file && let Some(real) = search(&name) {
            self.add_hash(&real);
        }
    }

    pub(super) fn installation(&mut self, path: &str, program: Program) -> Option<Installation> {
        let is_reported = |mistake: &Mistake| {
            let field = mistake.path.strip_prefix(path).unwrap_or_default();
            [".command", ".command[0]", ".commands.folder", ".folder", ".root"].contains(&field)
        };
        if self.mistakes.iter().any(is_reported) {
            return None;
        }
        let installed = Installation::of(program).and_then(Installation::with_valid_layout);
        installed.map_err(|reason| self.report(&format!("{path}.command[0]"), reason)).ok()
    }

    fn real_path(&self, text: &str) -> PathBuf {
        self.here.join(text.strip_prefix(HERE).map_or(text, |rest| rest.trim_start_matches('/')))
    }

    pub(super) fn template(&mut self, path: &str, text: &str, hosts: &Hosts) -> Template {
        if text.contains('\0') {
            self.report(path, "this text has a zero byte");
        }
        for (start, _) in text.match_indices(HERE) {
            let is_end = |it: char| it.is_whitespace() || "\"':;,".contains(it);
            let whole = self.real_path(&text[start..]);
            let word = text[start..].split(is_end).next().unwrap_or_default();
            let named = if whole.exists() { whole } else { self.real_path(word) };
            // A path that goes on with a placeholder or a pattern names no single file.
            if !named.exists() && !word[HERE.len()..].contains(['{', '$', '*']) {
                self.report(path, format!("`{}` does not exist", named.display()));
            }
            self.add_hash(&named);
        }
        let parsed = Template::parse(&text.replace(HERE, HERE_IN_NODE));
        let checked = parsed.and_then(|template| template.fill(hosts, hosts.own).map(|_| template));
        checked.map_err(|reason| self.report(path, reason)).unwrap_or_default()
    }

    /// Does nothing for a folder, or for a file that cannot be read.
    fn add_hash(&mut self, path: &Path) {
        if path.is_file()
            && !self.hashes.contains_key(path)
            && let Ok(hash) = hash_of_file(path)
        {
            self.hashes.insert(path.to_owned(), hash);
        }
    }
}

/// Returns true if a node may have a file at this absolute path, which can contain `..`.
fn may_see(program: &Program, absolute: &Path) -> bool {
    let path = path_in_node(absolute);
    let is_first_file = program.files.contains_key(&path);
    let path = Path::new(&path);
    let is_mounted = program.mounts.keys().any(|seen| path.starts_with(seen));
    is_first_file || is_mounted || program.container.root.is_some() || path.exists()
}
