//! `--programs`: runs the command for unchanged Linux programs.

use crate::Program;
use crate::args::Subcommand;
use crate::exit::CliError;
use crate::io::Io;
use interregnum_sim::registry::AnySystem;
use std::path::Path;

#[cfg(all(feature = "programs", target_os = "linux", target_arch = "x86_64", target_env = "gnu"))]
mod available {
    use super::*;
    use crate::files::path_error;
    use crate::output::file_list::LIST_FILE;
    use crate::output::report_folder::{is_campaign, is_report};
    use crate::version::{FileHash, Subject};
    use crate::workload::{NO_WORKLOAD, lacks_client};
    use interregnum_core::Fingerprint;
    use interregnum_linux::Programs;
    use interregnum_reports::diagnostic::format_problems;
    use interregnum_sim::registry::MAX_FILE_BYTES;
    use std::path::PathBuf;

    /// Returns the program whose only system runs the programs in this file, and the workload that follows from the
    /// file. Lets a campaign watch the files that they use. Mistakes in the file are printed.
    pub(crate) fn program_with_programs(
        program: &Program,
        path: &Path,
        command: &mut Subcommand,
        io: &mut Io,
    ) -> Result<(Program, Option<String>), CliError> {
        let with_path = |error| path_error(path, &error);
        let bytes = crate::input::read_up_to(path, MAX_FILE_BYTES as u64).map_err(with_path)?;
        let absolute = std::path::absolute(path).map_err(with_path)?;
        let here = absolute.parent().unwrap_or(Path::new("/"));
        let programs = match Programs::read(&bytes, here, &visible_entries(here)) {
            Ok(programs) => programs,
            Err(mistakes) => {
                let name = path.display().to_string();
                io.print_note(&format_problems(io.stderr_style(), &name, &bytes, &mistakes));
                return Err(CliError::PRINTED);
            }
        };
        if let Subcommand::Fuzz(args) = command {
            args.used_paths = Some(programs.watch_files());
        }
        let subject = subject_of(&programs);
        let mut workload = programs.workload().map(str::to_owned);
        let system = programs.into_system();
        if lacks_client(&*system) {
            workload = Some(NO_WORKLOAD.to_owned());
        }
        Ok((program.for_subject("--programs", path, subject, system), workload))
    }

    fn subject_of(programs: &Programs) -> Subject {
        let shortened = |hash: &Fingerprint| format!("{:.8}", hash.to_string());
        let ((_, fields), named) = programs.hashes().split_last().expect("the fields have a hash");
        let mut files = Vec::new();
        for (name, hash) in named {
            // The version stands in command lines without quotes.
            let name =
                name.replace(|it: char| !it.is_ascii_alphanumeric() && !"._-".contains(it), "_");
            files.push(FileHash { name, hash: shortened(hash) });
        }
        Subject::Programs { files, fields_hash: shortened(fields) }
    }

    /// Leaves out reports, because a run must not depend on the results of earlier ones.
    fn visible_entries(folder: &Path) -> Vec<PathBuf> {
        let mut visible = Vec::new();
        for entry in folder.read_dir().into_iter().flatten().flatten() {
            let path = entry.path();
            let is_result = is_report(&path) || is_campaign(&path) || path.join(LIST_FILE).exists();
            if !is_result && (path.is_file() || path.is_dir()) {
                visible.push(path);
            }
        }
        visible
    }

    /// Returns the system without any program. It can be described, but cannot run.
    pub(crate) fn empty_system() -> Result<Box<dyn AnySystem>, &'static str> {
        Ok(Programs::default().into_system())
    }

    pub(crate) fn schema() -> Result<serde_json::Value, CliError> {
        Ok(Programs::schema())
    }
}

#[cfg(not(all(
    feature = "programs",
    target_os = "linux",
    target_arch = "x86_64",
    target_env = "gnu"
)))]
mod available {
    use super::*;

    const MISSING: &str = "this build cannot run programs; that needs Linux on x86-64 with glibc, and the default feature `programs`";

    pub(crate) fn program_with_programs(
        _: &Program,
        _: &Path,
        _: &mut Subcommand,
        _: &mut Io,
    ) -> Result<(Program, Option<String>), CliError> {
        Err(MISSING.into())
    }

    pub(crate) fn empty_system() -> Result<Box<dyn AnySystem>, &'static str> {
        Err(MISSING)
    }

    pub(crate) fn schema() -> Result<serde_json::Value, CliError> {
        Err(MISSING.into())
    }
}

pub(crate) use available::{empty_system, program_with_programs, schema};
