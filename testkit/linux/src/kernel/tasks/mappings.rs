//! The real mappings of processes. Their paths and inodes must never reach a program.

use super::Pid;
use crate::kernel::Kernel;
use crate::kernel::call::{Call, Outcome};
use crate::tracer::{Mapping, TracedProcess};
use std::fs::File;
use std::ops::Range;

impl Kernel {
    /// Carries out the `mmap` of this call with a real file in place of its descriptor. The program gets write access
    /// only if `is_writable` is true.
    pub(in crate::kernel) fn map_real_file(
        &mut self,
        call: &Call,
        file: &File,
        is_writable: bool,
    ) -> Outcome {
        Ok(self.thread_mut(call.thread).tracee.map_file(call.arguments, file, is_writable)??)
    }

    /// Reads all mappings of a process, which takes long.
    pub(in crate::kernel) fn mappings(&self, process: Pid) -> Vec<Mapping> {
        self.process(process).real.as_ref().map(TracedProcess::mappings).unwrap_or_default()
    }

    /// Returns the shared mappings that overlap these addresses.
    pub(in crate::kernel) fn shared_mappings(
        &mut self,
        process: Pid,
        addresses: Range<usize>,
    ) -> Vec<Mapping> {
        let owner = self.owner_of_memory(process);
        let process = self.process_mut(owner);
        let Some(real) = &process.real else { return Vec::new() };
        if let Some(known) = &process.shared_mappings {
            let found = overlapping(known, &addresses);
            // Linux carries out `munmap` without the simulator.
            if found.iter().all(|mapping| real.still_has(mapping)) {
                return found.to_vec();
            }
        }
        let mut shared = real.mappings();
        shared.retain(Mapping::is_shared);
        overlapping(process.shared_mappings.insert(shared), &addresses).to_vec()
    }

    /// Call this before a process adds or moves a shared mapping.
    pub(in crate::kernel) fn forget_shared_mappings(&mut self, process: Pid) {
        let owner = self.owner_of_memory(process);
        self.process_mut(owner).shared_mappings = None;
    }

    /// The child of `vfork` may outlive the process whose memory it uses.
    fn owner_of_memory(&self, process: Pid) -> Pid {
        let owner = self.process(process).memory_owner;
        if self.processes.contains_key(&owner) { owner } else { process }
    }
}

fn overlapping<'m>(sorted: &'m [Mapping], addresses: &Range<usize>) -> &'m [Mapping] {
    let rest = &sorted[sorted.partition_point(|it| it.addresses.end <= addresses.start)..];
    &rest[..rest.partition_point(|it| it.addresses.start < addresses.end)]
}
