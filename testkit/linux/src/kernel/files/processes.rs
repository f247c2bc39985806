//! The folders `/proc/PID`. The use of memory and processors in them is made up, because the real one differs between runs.

use super::file_systems::{DISK, mount_information, mounts};
use super::tree::Node;
use crate::kernel::call::Outcome;
use crate::kernel::clocks::in_ticks;
use crate::kernel::io::Object;
use crate::kernel::tasks::{Pid, Process, Tid, thread_name};
use crate::kernel::{Kernel, MAX_DESCRIPTORS};
use interregnum_sim::files::number_of;
use libc::{S_IFDIR, S_IFIFO, S_IFLNK, S_IFREG, S_IFSOCK, c_int};
use nix::errno::Errno;
use std::fmt::Write;

/// The size that each process is said to have.
const PAGES: u64 = 4096;

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Part {
    Folder,
    Arguments,
    ControlGroups,
    Descriptors,
    /// The link `fd/N`.
    Descriptor(c_int),
    /// The target of that link, if it is no file.
    Object(c_int),
    Environment,
    Limits,
    Maps,
    MapsWithSizes,
    MemoryUse,
    MountInformation,
    Mounts,
    Name,
    Network,
    Program,
    Stat,
    Status,
    Threads,
    Thread(Tid),
    ThreadName(Tid),
    WorkingFolder,
}

const PARTS: [(&str, Part); 17] = [
    ("cgroup", Part::ControlGroups),
    ("cmdline", Part::Arguments),
    ("comm", Part::Name),
    ("cwd", Part::WorkingFolder),
    ("environ", Part::Environment),
    ("exe", Part::Program),
    ("fd", Part::Descriptors),
    ("limits", Part::Limits),
    ("maps", Part::Maps),
    ("mountinfo", Part::MountInformation),
    ("mounts", Part::Mounts),
    ("net", Part::Network),
    ("smaps", Part::MapsWithSizes),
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
            Self::ThreadName(thread) => format!("/task/{}/comm", thread.0),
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
            Self::Descriptor(_) | Self::Network | Self::Program | Self::WorkingFolder => {
                S_IFLNK | 0o777
            }
            Self::Name | Self::ThreadName(_) => S_IFREG | 0o644,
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
        let exists =
            self.processes.contains_key(&process) || self.parent_of_zombie(process).is_some();
        exists.then_some(Node::Process(process, Part::Folder))
    }

    pub(super) fn find_part(&self, id: Pid, folder: Part, name: &[u8]) -> Option<Node> {
        let part = match folder {
            Part::Thread(thread) if name == b"comm" => Part::ThreadName(thread),
            Part::Folder | Part::Thread(_) => {
                PARTS.iter().find(|part| part.0.as_bytes() == name)?.1
            }
            Part::Descriptors => {
                let descriptor = number(name)?;
                self.processes.get(&id)?;
                self.object_id(id, descriptor).ok()?;
                Part::Descriptor(descriptor)
            }
            Part::Threads => {
                Part::Thread(*self.processes.get(&id)?.threads.get(&Tid(number(name)?))?)
            }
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
            Part::Network => Some(b"/proc/net".to_vec()),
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
        let Some(process) = self.processes.get(&id) else {
            return self.read_part_of_zombie(id, part);
        };
        let text = match part {
            Part::Arguments => return Some(with_final_zeros(&process.arguments)),
            Part::ControlGroups => "0::/\n".to_owned(),
            Part::Environment => return Some(environment(process)),
            Part::Limits => limits(process),
            Part::Maps => self.maps(id, false),
            Part::MapsWithSizes => self.maps(id, true),
            Part::MemoryUse => format!("{PAGES} {PAGES} 0 0 0 {PAGES} 0\n"),
            Part::MountInformation => mount_information(),
            Part::Mounts => mounts(),
            Part::Name => self.name_of_process(id) + "\n",
            Part::Stat => self.stat(id),
            Part::Status => status(id, process, &self.name_of_process(id)),
            Part::ThreadName(thread) => self.threads.get(&thread)?.name_as_text() + "\n",
            _ => String::new(),
        };
        Some(text.into())
    }

    fn read_part_of_zombie(&self, id: Pid, part: Part) -> Option<Vec<u8>> {
        let parent = self.parent_of_zombie(id)?.0;
        let text = match part {
            Part::Stat => format!("{} (defunct) Z {parent}{}\n", id.0, " 0".repeat(48)),
            Part::Status => format!(
                "Name:\tdefunct\nState:\tZ (zombie)\nTgid:\t{0}\nPid:\t{0}\nPPid:\t{parent}\n",
                id.0
            ),
            _ => String::new(),
        };
        Some(text.into())
    }

    /// Writes to a file `comm`. The others cannot be opened for writing.
    pub(super) fn write_part(&mut self, id: Pid, part: Part, bytes: &[u8]) -> Outcome {
        let thread = if let Part::ThreadName(thread) = part { thread } else { Tid(id.0) };
        self.threads.get_mut(&thread).ok_or(Errno::ESRCH)?.name = thread_name(bytes);
        Ok(bytes.len())
    }

    /// Returns the name of its first thread, or that of its binary if that thread has ended.
    fn name_of_process(&self, id: Pid) -> String {
        if let Some(thread) = self.threads.get(&Tid(id.0)) {
            return thread.name_as_text();
        }
        self.process(id).program.rsplit('/').next().unwrap_or_default().chars().take(15).collect()
    }

    /// The real kernel pads each line to a column that depends on the real inode, so the lines are written anew.
    fn maps(&self, id: Pid, has_sizes: bool) -> String {
        let mut text = String::new();
        for mapping in self.mappings(id) {
            let mut device = [0, 0];
            let mut inode = 0;
            let mut name = mapping.name;
            if mapping.file.1 != 0 {
                name = self.files.visible_name_of_mapping(&name);
                device = DISK.device;
                inode = number_of(0, name.as_bytes());
            }
            let range = mapping.addresses;
            _ = write!(text, "{:08x}-{:08x} {} ", range.start, range.end, mapping.permissions);
            _ = writeln!(
                text,
                "{:08x} {:02x}:{:02x} {inode} {name}",
                mapping.offset, device[0], device[1]
            );
            if has_sizes {
                _ = writeln!(text, "Size: {} kB\nRss: 4 kB\nPss: 4 kB", range.len() / 1024);
            }
        }
        text
    }

    /// Returns the 52 fields of `proc_pid_stat(5)`.
    fn stat(&self, id: Pid) -> String {
        let process = self.process(id);
        // The launcher of Java takes field 28 for an address in the stack of the first thread.
        let stack = self.mappings(id).into_iter().find(|mapping| mapping.name == "[stack]");
        let stack_start = stack.map_or(0, |mapping| mapping.addresses.end - 16);
        let state = if process.is_stopped { 'T' } else { 'S' };
        let mut text =
            format!("{} ({}) {state} {}", id.0, self.name_of_process(id), process.parent.0);
        _ = write!(text, " {} {} 0 -1 0 0 0 0 0 0 0 0 0", process.group.0, process.session.0);
        _ = write!(text, " {} {} {} 0", 20 + process.nice, process.nice, process.threads.len());
        _ = write!(text, " {}", in_ticks(process.started_at));
        _ = write!(text, " {} {PAGES} {} 0 0 {stack_start}", PAGES * 4096, u64::MAX);
        text + &" 0".repeat(24) + "\n"
    }
}

fn with_final_zeros(texts: &[Vec<u8>]) -> Vec<u8> {
    texts.iter().flat_map(|text| [text, &[0][..]].concat()).collect()
}

/// Sanitizers read their options from this file. Their search for leaks would trace its own process, which is impossible here.
fn environment(process: &Process) -> Vec<u8> {
    let mut variables = process.environment.clone();
    match variables.iter_mut().find(|variable| variable.starts_with(b"LSAN_OPTIONS=")) {
        Some(options) => options.extend(b":detect_leaks=0"),
        None => variables.push(b"LSAN_OPTIONS=detect_leaks=0".to_vec()),
    }
    with_final_zeros(&variables)
}

fn status(id: Pid, process: &Process, name: &str) -> String {
    let mut text = format!("Name:\t{name}\nUmask:\t{:04o}\n", process.files.umask);
    _ = writeln!(
        text,
        "State:\tS (sleeping)\nTgid:\t{0}\nPid:\t{0}\nPPid:\t{1}",
        id.0, process.parent.0
    );
    _ = writeln!(text, "TracerPid:\t0");
    text += &process.credentials.describe();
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
