//! The devices, links and texts that the kernel makes up, apart from the folders of processes.

use super::file_systems::mounts;
use super::layout::HOME;
use crate::kernel::clocks::in_ticks;
use crate::kernel::io::socket_lists::IpVersion;
use crate::kernel::tasks::{Pid, Tid};
use crate::kernel::{Kernel, MEMORY_BYTES, RELEASE, USER, USER_NAME};
use interregnum_core::Fingerprint;
use interregnum_net::Protocol;
use interregnum_sim::files::Name;
use std::fmt::Write;

/// The device to which the SDKs of Antithesis write. Unlike a file, it takes no space on the disk and meets none of its faults.
pub(crate) const ASSERTIONS_PATH: &str = "/dev/assertions";
/// The folder of `ANTITHESIS_OUTPUT_DIR`.
pub(crate) const OUTPUT_FOLDER: &str = "/var/antithesis";
pub(crate) const HISTORY_PATH: &str = "/var/antithesis/history.json";

pub(super) struct FixedFile {
    pub(super) path: &'static str,
    pub(super) source: Source,
}

#[derive(Clone, Copy)]
pub(super) enum Source {
    Device(Device),
    /// The block device of the files. Only root could open it.
    Disk,
    Link(&'static str),
    /// A link to the folder of the process that follows it.
    OwnProcess,
    OwnThread,
    Text(&'static str),
    /// A text that is made anew whenever it is read from its start.
    Made(fn(&Kernel) -> String),
    RandomUuid,
}

/// Each has its minor number.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Device {
    Assertions = 0,
    Null = 3,
    Zero = 5,
    Full = 7,
    Random = 8,
    UnblockingRandom = 9,
}

const fn fixed(path: &'static str, source: Source) -> FixedFile {
    FixedFile { path, source }
}

pub(super) const FIXED_FILES: &[FixedFile] = &[
    fixed(ASSERTIONS_PATH, Source::Device(Device::Assertions)),
    fixed("/dev/fd", Source::Link("/proc/self/fd")),
    fixed("/dev/full", Source::Device(Device::Full)),
    fixed("/dev/null", Source::Device(Device::Null)),
    fixed("/dev/random", Source::Device(Device::Random)),
    fixed("/dev/stderr", Source::Link("/proc/self/fd/2")),
    fixed("/dev/stdin", Source::Link("/proc/self/fd/0")),
    fixed("/dev/stdout", Source::Link("/proc/self/fd/1")),
    fixed("/dev/urandom", Source::Device(Device::UnblockingRandom)),
    fixed("/dev/vda", Source::Disk),
    fixed("/dev/zero", Source::Device(Device::Zero)),
    fixed("/etc/gai.conf", Source::Text("")),
    fixed("/etc/group", Source::Made(|_| format!("root:x:0:\n{USER_NAME}:x:{USER}:\n"))),
    // Without the name server, the name of a kind stands on several lines of `/etc/hosts`.
    fixed("/etc/host.conf", Source::Text("multi on\n")),
    fixed("/etc/hostname", Source::Made(host_name)),
    fixed(HOSTS_PATH, Source::Made(Kernel::hosts_file)),
    fixed("/etc/localtime", Source::Link("/usr/share/zoneinfo/Etc/UTC")),
    fixed("/etc/machine-id", Source::Made(machine_id)),
    fixed("/etc/mtab", Source::Link("/proc/mounts")),
    fixed("/etc/nsswitch.conf", Source::Text(NAME_SERVICES)),
    fixed("/etc/passwd", Source::Made(users)),
    fixed("/etc/resolv.conf", Source::Text("nameserver 127.0.0.1\n")),
    fixed("/etc/timezone", Source::Text("Etc/UTC\n")),
    fixed("/proc/cpuinfo", Source::Made(processors)),
    fixed(
        "/proc/filesystems",
        Source::Text("nodev\tsysfs\nnodev\ttmpfs\nnodev\tproc\nnodev\tdevtmpfs\n\text4\n"),
    ),
    fixed("/proc/loadavg", Source::Text("0.00 0.00 0.00 1/1 1\n")),
    fixed("/proc/meminfo", Source::Made(memory)),
    fixed("/proc/mounts", Source::Made(|_| mounts())),
    fixed(
        "/proc/net/if_inet6",
        Source::Text("00000000000000000000000000000001 01 80 10 80       lo\n"),
    ),
    fixed(
        "/proc/net/tcp",
        Source::Made(|kernel| kernel.list_internet_sockets(Protocol::Tcp, IpVersion::V4)),
    ),
    fixed(
        "/proc/net/tcp6",
        Source::Made(|kernel| kernel.list_internet_sockets(Protocol::Tcp, IpVersion::V6)),
    ),
    fixed(
        "/proc/net/udp",
        Source::Made(|kernel| kernel.list_internet_sockets(Protocol::Udp, IpVersion::V4)),
    ),
    fixed(
        "/proc/net/udp6",
        Source::Made(|kernel| kernel.list_internet_sockets(Protocol::Udp, IpVersion::V6)),
    ),
    fixed("/proc/net/unix", Source::Made(Kernel::list_unix_sockets)),
    fixed("/proc/self", Source::OwnProcess),
    fixed("/proc/stat", Source::Made(statistics)),
    fixed("/proc/sys/fs/aio-max-nr", Source::Text("1048576\n")),
    fixed("/proc/sys/fs/aio-nr", Source::Text("0\n")),
    fixed("/proc/sys/fs/file-max", Source::Text("262144\n")),
    fixed("/proc/sys/fs/inotify/max_user_instances", Source::Text("128\n")),
    fixed("/proc/sys/fs/inotify/max_user_watches", Source::Text("65536\n")),
    fixed("/proc/sys/kernel/cap_last_cap", Source::Text("40\n")),
    fixed("/proc/sys/kernel/hostname", Source::Made(host_name)),
    fixed("/proc/sys/kernel/osrelease", Source::Made(|_| format!("{RELEASE}\n"))),
    fixed("/proc/sys/kernel/pid_max", Source::Text("4194304\n")),
    fixed(
        "/proc/sys/kernel/random/boot_id",
        Source::Made(|kernel| uuid(Fingerprint::of(&kernel.files.boot_id))),
    ),
    fixed("/proc/sys/kernel/random/uuid", Source::RandomUuid),
    fixed("/proc/sys/net/core/somaxconn", Source::Text("4096\n")),
    fixed("/proc/sys/net/ipv4/ip_local_port_range", Source::Text("32768\t60999\n")),
    // As in a container, any user can bind port 80.
    fixed("/proc/sys/net/ipv4/ip_unprivileged_port_start", Source::Text("0\n")),
    fixed("/proc/sys/vm/max_map_count", Source::Text("1048576\n")),
    fixed("/proc/sys/vm/overcommit_memory", Source::Text("1\n")),
    fixed("/proc/thread-self", Source::OwnThread),
    fixed("/proc/uptime", Source::Made(uptime)),
    fixed(
        "/proc/version",
        Source::Made(|_| format!("Linux version {RELEASE} (root@localhost) #1 SMP\n")),
    ),
    fixed("/sys/block/vda/dev", Source::Text("254:0\n")),
    fixed("/sys/block/vda/queue/logical_block_size", Source::Text("512\n")),
    fixed("/sys/block/vda/queue/physical_block_size", Source::Text("512\n")),
    fixed("/sys/block/vda/queue/rotational", Source::Text("0\n")),
    // With "write through", a program could leave out its syncs after direct writes.
    fixed("/sys/block/vda/queue/write_cache", Source::Text("write back\n")),
    fixed("/sys/dev/block/254:0", Source::Link("../../block/vda")),
    fixed("/sys/devices/system/cpu/online", Source::Made(processor_range)),
    fixed("/sys/devices/system/cpu/possible", Source::Made(processor_range)),
    fixed(HISTORY_PATH, Source::Made(|kernel| kernel.history.clone())),
    fixed("/var/antithesis/sdk.jsonl", Source::Link(ASSERTIONS_PATH)),
    fixed("/var/run", Source::Link("/run")),
];

const HOSTS_PATH: &str = "/etc/hosts";
const NAME_SERVICES: &str = "passwd: files\ngroup: files\nhosts: files dns\nnetworks: files\nprotocols: files\nservices: files\n";

impl FixedFile {
    pub(super) fn is_constant_setting(&self) -> bool {
        self.path.starts_with("/etc/") && matches!(self.source, Source::Text(_) | Source::Link(_))
    }

    /// Returns the target of a link that is the same for all processes.
    pub(super) const fn link_target(&self) -> Option<&'static str> {
        match self.source {
            Source::Link(target) => Some(target),
            _ => None,
        }
    }

    pub(super) fn link_target_for(&self, reader: Pid, thread: Option<Tid>) -> Option<Name> {
        match self.source {
            Source::OwnProcess => Some(reader.0.to_string().as_bytes().into()),
            Source::OwnThread => Some(format!("{}/task/{}", reader.0, thread?.0).as_bytes().into()),
            _ => Some(self.link_target()?.as_bytes().into()),
        }
    }

    /// Returns the content of a regular file, unless it is random.
    pub(super) fn text(&self, kernel: &Kernel) -> String {
        match self.source {
            Source::Text(text) => text.to_owned(),
            Source::Made(make) => make(kernel),
            _ => String::new(),
        }
    }
}

impl Kernel {
    pub(super) fn read_fixed_file(&mut self, index: usize) -> String {
        let file = &FIXED_FILES[index];
        if file.path == HOSTS_PATH {
            self.note_read_of_hosts_file();
        }
        match file.source {
            Source::RandomUuid => uuid(Fingerprint::of(&self.random_bytes(16))),
            _ => file.text(self),
        }
    }
}

fn host_name(kernel: &Kernel) -> String {
    format!("{}\n", kernel.launch.host_name)
}

fn machine_id(kernel: &Kernel) -> String {
    format!("{:032x}\n", Fingerprint::of(&kernel.launch.host_name).0)
}

fn users(_: &Kernel) -> String {
    format!("root:x:0:0:root:/root:/bin/sh\n{USER_NAME}:x:{USER}:{USER}::{HOME}:/bin/sh\n")
}

fn processors(kernel: &Kernel) -> String {
    let count = kernel.launch.processors;
    let flags = kernel.launch.processor.flags();
    let mut text = String::new();
    for number in 0..count {
        _ = writeln!(text, "processor\t: {number}\nmodel name\t: Simulated\ncpu MHz\t\t: 1000.000");
        _ = writeln!(text, "physical id\t: 0\nsiblings\t: {count}\ncore id\t\t: {number}");
        _ = writeln!(text, "cpu cores\t: {count}\nflags\t\t: {flags}\n");
    }
    text
}

fn processor_range(kernel: &Kernel) -> String {
    match kernel.launch.processors {
        0 | 1 => "0\n".to_owned(),
        count => format!("0-{}\n", count - 1),
    }
}

fn memory(_: &Kernel) -> String {
    let mut text = String::new();
    for name in ["MemTotal", "MemFree", "MemAvailable"] {
        _ = writeln!(text, "{name}: {} kB", MEMORY_BYTES / 1024);
    }
    for name in ["Buffers", "Cached", "SwapTotal", "SwapFree"] {
        _ = writeln!(text, "{name}: 0 kB");
    }
    text
}

/// All processors have always been idle.
fn statistics(kernel: &Kernel) -> String {
    let idle = in_ticks(kernel.uptime());
    let count = u64::from(kernel.launch.processors);
    let mut text = format!("cpu  0 0 0 {} 0 0 0 0 0 0\n", idle * count);
    for number in 0..count {
        _ = writeln!(text, "cpu{number} 0 0 0 {idle} 0 0 0 0 0 0");
    }
    let boot_time = (kernel.wall().0 / 10_000_000).saturating_sub_unsigned(idle) / 100;
    _ = writeln!(
        text,
        "ctxt 0\nbtime {}\nprocesses 1\nprocs_running 1\nprocs_blocked 0",
        boot_time.max(0)
    );
    text
}

fn uptime(kernel: &Kernel) -> String {
    let time = in_ticks(kernel.uptime());
    format!("{0}.{1:02} {0}.{1:02}\n", time / 100, time % 100)
}

/// Returns a line with a UUID of version 4.
fn uuid(Fingerprint(bits): Fingerprint) -> String {
    let hex = format!("{bits:032x}");
    format!("{}-{}-4{}-8{}-{}\n", &hex[..8], &hex[8..12], &hex[13..16], &hex[17..20], &hex[20..])
}
