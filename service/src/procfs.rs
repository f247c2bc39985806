//! Facts about processes from `/proc`.

use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::path::PathBuf;

/// A process. Its id may be reused, but not together with its start time.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct ProcessStart {
    pub(crate) pid: i32,
    /// In clock ticks since the computer started.
    started_at: u64,
}

/// The fields of `/proc/PID/stat` that are needed.
#[derive(Debug, PartialEq, Eq)]
struct Stat {
    has_ended: bool,
    parent: i32,
    started_at: u64,
}

fn parse_stat(bytes: &[u8]) -> Option<Stat> {
    // The name before the fields may contain any byte.
    let fields = bytes.rsplit(|byte| *byte == b')').next()?;
    let fields: Vec<_> = str::from_utf8(fields).ok()?.split_whitespace().collect();
    Some(Stat {
        has_ended: ["Z", "X"].contains(fields.first()?),
        parent: fields.get(1)?.parse().ok()?,
        started_at: fields.get(19)?.parse().ok()?,
    })
}

fn stat(pid: i32) -> Option<Stat> {
    parse_stat(&fs::read(format!("/proc/{pid}/stat")).ok()?)
}

impl ProcessStart {
    /// Returns `None` if the process cannot be seen, for example from another container.
    pub(crate) fn of(pid: i32) -> Option<Self> {
        let started_at = stat(pid)?.started_at;
        shows_own_ids().then_some(Self { pid, started_at })
    }

    /// Returns true if the process has certainly ended.
    pub(crate) fn has_ended(self) -> bool {
        match stat(self.pid) {
            Some(stat) => stat.has_ended || stat.started_at != self.started_at,
            // Reading also fails without free file descriptors.
            None => fs::exists(format!("/proc/{}", self.pid)).is_ok_and(|exists| !exists),
        }
    }

    pub(crate) fn is_parent_of(self, pid: i32) -> bool {
        stat(pid).is_some_and(|stat| stat.parent == self.pid) && !self.has_ended()
    }
}

/// Returns the children of a process, also those that `/proc` hides. The list is empty if the kernel does not have it.
pub(crate) fn children(pid: i32) -> Vec<i32> {
    let mut children = Vec::new();
    if shows_own_ids() {
        for thread in fs::read_dir(format!("/proc/{pid}/task")).into_iter().flatten().flatten() {
            let list = fs::read_to_string(thread.path().join("children")).unwrap_or_default();
            children.extend(list.split_whitespace().filter_map(|id| id.parse::<i32>().ok()));
        }
    }
    children
}

/// Returns true if a process only waits to be reaped.
pub(crate) fn is_zombie(pid: i32) -> bool {
    stat(pid).is_some_and(|stat| stat.has_ended)
}

/// Returns the descendants of `root`, parents first, apart from the `spared` children and their descendants. The list can miss a
/// process that is hidden, or that starts or loses its parent meanwhile. It misses no child.
pub(crate) fn descendants(root: i32, spared: &BTreeSet<i32>) -> Vec<i32> {
    if !shows_own_ids() {
        return Vec::new();
    }
    let mut by_parent = BTreeMap::<_, BTreeSet<_>>::new();
    for entry in fs::read_dir("/proc").into_iter().flatten().flatten() {
        if let Some(pid) = entry.file_name().to_str().and_then(|name| name.parse().ok())
            && let Some(Stat { parent, .. }) = stat(pid)
        {
            by_parent.entry(parent).or_default().insert(pid);
        }
    }
    let mut own = by_parent.remove(&root).unwrap_or_default();
    own.extend(children(root));
    let mut found = Vec::from_iter(own.difference(spared).copied());
    let mut next = 0;
    while let Some(parent) = found.get(next) {
        found.extend(by_parent.remove(parent).unwrap_or_default());
        next += 1;
    }
    found
}

fn read_text(path: &str) -> String {
    String::from_utf8_lossy(&fs::read(path).unwrap_or_default()).into_owned()
}

fn own_status(field: &str) -> Option<String> {
    let status = read_text("/proc/self/status");
    status.lines().find_map(|line| Some(line.strip_prefix(field)?.trim().to_owned()))
}

/// Returns false if `/proc` was mounted in an outer namespace, where the same ids belong to other processes.
pub(crate) fn shows_own_ids() -> bool {
    own_status("NSpid:").is_none_or(|ids| ids == std::process::id().to_string())
}

/// Returns a text that changes with each start of the computer. It is empty if it is unknown: some containers replace it
/// with one that changes with each of their own starts.
pub(crate) fn boot_id() -> String {
    const PATH: &str = "/proc/sys/kernel/random/boot_id";
    let is_replaced = read_text("/proc/self/mountinfo").contains(PATH);
    if is_replaced { String::new() } else { read_text(PATH).trim().to_owned() }
}

/// Returns true if a process is known to have another clock than this one.
pub(crate) fn has_other_clock(pid: i32) -> bool {
    let offsets = fs::read_to_string(format!("/proc/{pid}/timens_offsets"));
    offsets.is_ok_and(|offsets| offsets != read_text("/proc/self/timens_offsets"))
}

/// Returns a text that is the same for two processes only if ids of processes and users, start times and the folders of
/// cgroups mean the same to both.
pub(crate) fn namespaces() -> String {
    let link = |kind| fs::read_link(format!("/proc/self/ns/{kind}")).unwrap_or_default();
    let mounts = read_text("/proc/self/mountinfo");
    let mounts: BTreeSet<_> = cgroup_mounts(&mounts).collect();
    let links = ["pid", "user", "cgroup"].map(link);
    let clock = read_text("/proc/self/timens_offsets");
    format!("{links:?} {mounts:?} {clock}")
}

/// Returns true if this process was started with the signal ignored, as by `nohup`.
pub(crate) fn is_ignored(signal: i32) -> bool {
    let mask = own_status("SigIgn:").and_then(|mask| u64::from_str_radix(&mask, 16).ok());
    mask.is_some_and(|mask| mask >> (signal - 1) & 1 == 1)
}

/// Returns the folder of a process's cgroup v2.
pub(crate) fn cgroup_folder(pid: impl std::fmt::Display) -> Option<PathBuf> {
    let memberships = read_text(&format!("/proc/{pid}/cgroup"));
    find_cgroup_folder(&memberships, &read_text("/proc/self/mountinfo"))
}

/// Returns the root and the mount point of each mount of cgroup v2.
fn cgroup_mounts(mounts: &str) -> impl Iterator<Item = (&str, &str)> {
    mounts.lines().filter(|line| line.contains(" - cgroup2 ")).filter_map(|line| {
        let mut fields = line.split(' ').skip(3);
        fields.next().zip(fields.next())
    })
}

fn find_cgroup_folder(memberships: &str, mounts: &str) -> Option<PathBuf> {
    let cgroup = PathBuf::from(memberships.lines().find_map(|line| line.strip_prefix("0::"))?);
    // A cgroup outside this process's namespace begins with `/..`.
    if cgroup.iter().any(|name| name == "..") {
        return None;
    }
    cgroup_mounts(mounts).find_map(|(root, mount_point)| {
        Some(PathBuf::from(mount_point).join(cgroup.strip_prefix(root).ok()?))
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::prelude::*;
    use proptest::test_runner::{Config, RngSeed};

    proptest! {
        #![proptest_config(Config { rng_seed: RngSeed::Fixed(1), failure_persistence: None, ..Config::default() })]

        #[test]
        fn no_name_of_a_process_changes_its_fields(name in proptest::string::bytes_regex("(?s-u)([) Z1\n]|.){0,15}").unwrap()) {
            let fields = b") S 7 9 9 0 -1 0 0 0 0 0 0 0 0 0 20 0 1 0 4711 0 0\n";
            let expected = Stat { has_ended: false, parent: 7, started_at: 4711 };
            prop_assert_eq!(parse_stat(&[b"9 (", &name[..], fields].concat()), Some(expected));
        }
    }

    #[test]
    fn a_cgroup_is_found_below_the_mount_that_contains_it() {
        let mounts = "30 24 0:26 /other /mnt rw - cgroup2 none rw\n31 24 0:26 /a /sys/fs/cgroup rw - cgroup2 none rw";
        let find = |memberships| find_cgroup_folder(memberships, mounts);
        assert_eq!(find("1:cpu:/\n0::/a/b"), Some("/sys/fs/cgroup/b".into()));
        assert_eq!([find("0::/c"), find("0::/a/../c"), find("1:cpu:/a")], [None, None, None]);
    }
}
