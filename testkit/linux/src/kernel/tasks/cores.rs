//! Core files of processes. Writing one changes nothing in a run.

use super::Pid;
use crate::kernel::Kernel;
use interregnum_core::Span;
use libc::c_int;
use std::collections::BTreeSet;
use std::os::unix::fs::symlink;
use std::{fs, io};

/// A program that crashes again and again would fill the disk.
const MAX_CRASHES_PER_NODE: usize = 4;

impl Kernel {
    /// Writes a core of each process, with this time in its name.
    pub(crate) fn write_cores(&self, at: Span) {
        for process in self.processes.keys() {
            warn_of(self.write_core(*process, at, 0));
        }
    }

    pub(super) fn write_core_of_crash(&self, process: Pid, signal: c_int) {
        let Some(folder) = &self.launch.core_folder else { return };
        // Each core has a link to its program and a script for `gdb` beside it.
        if folder.read_dir().into_iter().flatten().count() < 3 * MAX_CRASHES_PER_NODE {
            warn_of(self.write_core(process, self.elapsed, signal));
        }
    }

    fn write_core(&self, id: Pid, at: Span, signal: c_int) -> io::Result<()> {
        let process = self.process(id);
        let (Some(folder), Some(real)) = (&self.launch.core_folder, &process.real) else {
            return Ok(());
        };
        let mut threads =
            Vec::from_iter(process.threads.iter().map(|it| (it.0, &self.thread(*it).tracee)));
        let running = self.running_thread().map(|thread| thread.0);
        threads.sort_by_key(|(number, _)| signal == 0 || Some(*number) != running);
        let program = process.program.rsplit('/').next().unwrap_or_default();
        let millis = at.as_nanos() / 1_000_000;
        let name = format!("{program}-{}-at-{millis}ms", id.0);
        fs::create_dir_all(folder)?;
        real.write_core(&threads, signal, &folder.join(format!("{name}.core")))?;
        // The process knows its libraries by their paths in the node.
        let mappings = real.mappings();
        let libraries = mappings.iter().filter(|mapping| mapping.is_code());
        let folders = libraries.filter_map(|mapping| Some(mapping.name.rsplit_once('/')?.0));
        let search_path = Vec::from_iter(BTreeSet::from_iter(folders)).join(":");
        let script = format!("set sysroot /dev/null\nset solib-search-path {search_path}\n");
        fs::write(folder.join(format!("{name}.gdb")), script)?;
        let link = folder.join(format!("{name}.program"));
        _ = fs::remove_file(&link);
        match fs::read_link(real.entry("exe"))? {
            binary if binary.exists() => symlink(binary, link),
            // The node has written that program itself.
            _ => fs::copy(real.entry("exe"), link).map(drop),
        }
    }
}

fn warn_of(result: io::Result<()>) {
    if let Err(error) = result {
        eprintln!("warning: a core file is incomplete: {error}");
    }
}
