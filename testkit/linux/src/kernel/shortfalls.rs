//! What programs have asked for in vain, although Linux has it. It often explains why a server does not start.

use std::collections::VecDeque;
use syscalls::Sysno;

const MAX_SHOWN: usize = 6;
/// An end of a program can follow from a shortfall only within this many calls. Most programs do without what they lack.
const RECENT_CALLS: u64 = 2_000;
/// The C library and the common runtimes try these in every program, and always do without them.
const ROUTINE_CALLS: [Sysno; 6] = [
    Sysno::rseq,
    Sysno::clone3,
    Sysno::arch_prctl,
    Sysno::madvise,
    Sysno::pidfd_open,
    Sysno::splice,
];
const ROUTINE_PATHS: [&str; 2] = ["/sys/fs/selinux", "/sys/kernel/mm/transparent_hugepage"];

#[derive(Clone, PartialEq, Eq)]
enum Shortfall {
    Call(Sysno),
    File(String),
}

#[derive(Clone, Default)]
pub(crate) struct Shortfalls {
    /// Each stands once, after the count of calls at which it was last met. The latest is the last.
    latest: VecDeque<(u64, Shortfall)>,
    call_count: u64,
}

impl Shortfalls {
    pub(super) const fn count_call(&mut self) {
        self.call_count += 1;
    }

    pub(super) fn note_refused_call(&mut self, number: Sysno) {
        if !ROUTINE_CALLS.contains(&number) {
            self.add(Shortfall::Call(number));
        }
    }

    /// Ignores a path outside of `/proc` and `/sys`.
    pub(super) fn note_missing_file(&mut self, path: &[u8]) {
        if !path.starts_with(b"/proc/") && !path.starts_with(b"/sys/") {
            return;
        }
        // Linux has no folder for a process that has ended, either. Java looks for that of its previous life.
        if path.strip_prefix(b"/proc/").is_some_and(|name| name.iter().all(u8::is_ascii_digit)) {
            return;
        }
        let path = path.escape_ascii().to_string();
        if !ROUTINE_PATHS.iter().any(|start| path.starts_with(start)) {
            self.add(Shortfall::File(path));
        }
    }

    fn add(&mut self, shortfall: Shortfall) {
        self.latest.retain(|(_, known)| *known != shortfall);
        if self.latest.len() == MAX_SHOWN {
            self.latest.pop_front();
        }
        self.latest.push_back((self.call_count, shortfall));
    }

    pub(crate) fn forget(&mut self, harmless: &Self) {
        self.latest.retain(|(_, own)| harmless.latest.iter().all(|(_, other)| other != own));
    }

    /// Returns a clause about the shortfalls shortly before now, which begins with a semicolon. It is empty if there are none.
    pub(crate) fn describe_recent(&self) -> String {
        self.describe_since(self.call_count.saturating_sub(RECENT_CALLS))
    }

    /// Like [`Self::describe_recent`], however long ago they were.
    pub(crate) fn describe_latest(&self) -> String {
        self.describe_since(0)
    }

    fn describe_since(&self, call_count: u64) -> String {
        let mut calls = Vec::new();
        let mut files = Vec::new();
        for (_, shortfall) in self.latest.iter().filter(|(at, _)| *at >= call_count) {
            match shortfall {
                Shortfall::Call(number) => calls.push(format!("`{number}`")),
                Shortfall::File(path) => files.push(format!("`{path}`")),
            }
        }
        let refused = format!("refused {}", calls.join(", "));
        let lacked = format!("lacked {}", files.join(", "));
        match (calls.is_empty(), files.is_empty()) {
            (true, true) => String::new(),
            (false, true) => format!("; before that, the simulator {refused}"),
            (true, false) => format!("; before that, the simulator {lacked}"),
            (false, false) => format!("; before that, the simulator {refused}, and {lacked}"),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_folder_of_a_process_that_has_ended_is_no_shortfall() {
        let mut shortfalls = Shortfalls::default();
        shortfalls.note_missing_file(b"/proc/17");
        assert_eq!(shortfalls.describe_latest(), "");
        shortfalls.note_missing_file(b"/proc/17/unheard-of");
        assert!(shortfalls.describe_latest().ends_with("lacked `/proc/17/unheard-of`"));
    }
}
