//! The folders `/proc/PID`. The use of memory and processors in them is made up, because the real one differs between runs.

use super::tree::Node;
use crate::kernel::io::Object;
use crate::kernel::tasks::{Pid, Process, Tid};
use crate::kernel::{Kernel, MAX_DESCRIPTORS, USER};
use interregnum_files::number_of;
use libc::{S_IFDIR, S_IFIFO, S_IFLNK, S_IFREG, S_IFSOCK, c_int};
use std::fmt::Write;

/// The size that each process is said to have.
const PAGES: u64 = 4096;

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Part {
    Folder,
    Arguments,
    Descriptors,
    /// The link `fd/N`.
    Descriptor(c_int),
    /// The target of that link, if it is no file.
    Object(c_int),
    Limits,
    Maps,
    MemoryUse,
    Program,
    Stat,
    Status,
    Threads,
    Thread(Tid),
    WorkingFolder,
}

const PARTS: [(&str, Part); 10] = [
    ("cmdline", Part::Arguments),
    ("cwd", Part::WorkingFolder),
    ("exe", Part::Program),
    ("fd", Part::Descriptors),
    ("limits", Part::Limits),
    ("maps", Part::Maps),
    ("stat", Part::Stat),
    ("statm", Part::MemoryUse),
    ("status", Part::Status),
    ("task", Part::Threads),
];

impl Part {
    pub(super) const fn parent(self) -> Self {
        match self {
            Self::Thread(_) => Self::Threads,
            _ => Self::Folder,
        }
    }

    /// Returns what follows `/proc/PID` in its path.
    pub(super) fn path(self) -> String {
        match self {
            Self::Descriptor(number) | Self::Object(number) => format!("/fd/{number}"),
            Self::Thread(thread) => format!("/task/{}", thread.0),
            _ => PARTS
                .iter()
                .filter(|(_, part)| *part == self)
                .map(|(name, _)| format!("/{name}"))
                .collect(),
        }
    }

    pub(super) const fn mode(self) -> u32 {
        match self {
            Self::Folder | Self::Descriptors | Self::Threads | Self::Thread(_) => S_IFDIR | 0o555,
            Self::Descriptor(_) | Self::Program | Self::WorkingFolder => S_IFLNK | 0o777,
            _ => S_IFREG | 0o444,
        }
    }
}

fn number(name: &[u8]) -> Option<c_int> {
    let number: c_int = str::from_utf8(name).ok()?.parse().ok()?;
    (number.to_string().as_bytes() == name).then_some(number)
}

impl Kernel {
    pub(super) fn find_process_folder(&self, name: &[u8]) -> Option<Node> {
        let process = Pid(number(name)?);
        self.processes.contains_key(&process).then_some(Node::Process(process, Part::Folder))
    }

    pub(super) fn find_part(&self, id: Pid, folder: Part, name: &[u8]) -> Option<Node> {
        let process = self.processes.get(&id)?;
        let part = match folder {
            Part::Folder | Part::Thread(_) => {
                PARTS.iter().find(|part| part.0.as_bytes() == name)?.1
            }
            Part::Descriptors => {
                let descriptor = number(name)?;
                self.object_id(id, descriptor).ok()?;
                Part::Descriptor(descriptor)
            }
            Part::Threads => Part::Thread(*process.threads.get(&Tid(number(name)?))?),
            _ => return None,
        };
        Some(Node::Process(id, part))
    }

    pub(super) fn names_of_parts(&self, id: Pid, folder: Part) -> Vec<String> {
        let Some(process) = self.processes.get(&id) else { return Vec::new() };
        match folder {
            Part::Descriptors => self.open_descriptors(id).iter().map(c_int::to_string).collect(),
            Part::Threads => process.threads.iter().map(|thread| thread.0.to_string()).collect(),
            _ => PARTS.iter().map(|(name, _)| (*name).to_owned()).collect(),
        }
    }

    pub(super) fn target_of_part(&self, id: Pid, part: Part) -> Option<Vec<u8>> {
        let process = self.processes.get(&id)?;
        match part {
            Part::Program => Some(process.program.clone().into()),
            Part::WorkingFolder => Some(self.path_of(self.working_folder(id).ok()?)),
            Part::Descriptor(number) => {
                let object = self.object_id(id, number).ok()?;
                if let Object::File(file) = &self.description(object).object {
                    let suffix = if self.status(file.node).links == 0 { " (deleted)" } else { "" };
                    return Some([self.path_of(file.node), suffix.into()].concat());
                }
                let name = match self.type_and_inode(object) {
                    (S_IFSOCK, inode) => format!("socket:[{inode}]"),
                    (S_IFIFO, inode) => format!("pipe:[{inode}]"),
                    _ => "anon_inode:[unknown]".to_owned(),
                };
                Some(name.into())
            }
            _ => None,
        }
    }

    /// Returns the content of a regular file, or `None` if its process has ended.
    pub(super) fn read_part(&self, id: Pid, part: Part) -> Option<Vec<u8>> {
        let process = self.processes.get(&id)?;
        let text = match part {
            Part::Arguments => {
                return Some(
                    process.arguments.iter().flat_map(|word| [word, &[0][..]].concat()).collect(),
                );
            }
            Part::Limits => limits(process),
            Part::Maps => self.maps(id),
            Part::MemoryUse => format!("{PAGES} {PAGES} 0 0 0 {PAGES} 0\n"),
            Part::Stat => self.stat(id),
            Part::Status => status(id, process),
            _ => String::new(),
        };
        Some(text.into())
    }

    /// The real kernel pads each line to a column that depends on the real inode, so the lines are written anew.
    fn maps(&self, id: Pid) -> String {
        let mut text = String::new();
        for mapping in self.mappings(id) {
            let mut device = "00:00";
            let mut inode = 0;
            let mut name = mapping.name;
            if mapping.file.1 != 0 {
                name = self.files.visible_name_of_mapping(&name);
                device = "00:01";
                inode = number_of(0, name.as_bytes());
            }
            let range = mapping.addresses;
            _ = write!(text, "{:08x}-{:08x} {} ", range.start, range.end, mapping.permissions);
            _ = writeln!(text, "{:08x} {device} {inode} {name}", mapping.offset);
        }
        text
    }

    /// Returns the 52 fields of `proc_pid_stat(5)`.
    fn stat(&self, id: Pid) -> String {
        let process = self.process(id);
        // The launcher of Java takes field 28 for an address in the stack of the first thread.
        let stack = self.mappings(id).into_iter().find(|mapping| mapping.name == "[stack]");
        let stack_start = stack.map_or(0, |mapping| mapping.addresses.end - 16);
        let mut text =
            format!("{0} ({1}) S {2} {0} {0} 0 -1 0", id.0, name(process), process.parent.0);
        _ = write!(text, " 0 0 0 0 0 0 0 0 20 0 {} 0 0", process.threads.len());
        _ = write!(text, " {} {PAGES} {} 0 0 {stack_start}", PAGES * 4096, u64::MAX);
        text + &" 0".repeat(24) + "\n"
    }
}

fn name(process: &Process) -> String {
    process.program.rsplit('/').next().unwrap_or_default().chars().take(15).collect()
}

fn status(id: Pid, process: &Process) -> String {
    let mut text = format!("Name:\t{}\nUmask:\t{:04o}\n", name(process), process.files.umask);
    _ = writeln!(
        text,
        "State:\tS (sleeping)\nTgid:\t{0}\nPid:\t{0}\nPPid:\t{1}",
        id.0, process.parent.0
    );
    _ = writeln!(text, "TracerPid:\t0");
    for name in ["Uid", "Gid"] {
        _ = writeln!(text, "{name}:\t{USER}\t{USER}\t{USER}\t{USER}");
    }
    for name in ["VmPeak", "VmSize", "VmHWM", "VmRSS"] {
        _ = writeln!(text, "{name}:\t{} kB", PAGES * 4);
    }
    _ = writeln!(text, "Threads:\t{}", process.threads.len());
    text
}

fn limits(process: &Process) -> String {
    let mut text = String::new();
    let open_files = [process.max_descriptors().to_string(), MAX_DESCRIPTORS.to_string()];
    for [name, soft, hard, unit] in [
        ["Limit", "Soft Limit", "Hard Limit", "Units"],
        ["Max open files", &open_files[0], &open_files[1], "files"],
        ["Max address space", "unlimited", "unlimited", "bytes"],
    ] {
        _ = writeln!(text, "{name:<26}{soft:<21}{hard:<21}{unit:<10}");
    }
    text
}
