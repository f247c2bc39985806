//! Starts programs. Each gets a new real process, so the first program of a node and a later one begin alike.

use super::timers::Timers;
use super::{JobId, Pid, Process, SignalSet, Tid, thread_name};
use crate::kernel::breakpoints::SharedStops;
use crate::kernel::call::{Call, Channel, Outcome, Stop};
use crate::kernel::files::Executable;
use crate::kernel::{Kernel, dispatch};
use crate::tracer::{Image, Memory, launch, loader_of};
use libc::{AT_EMPTY_PATH, AT_FDCWD, c_int};
use nix::errno::Errno;
use std::ffi::CString;
use std::fs::File;
use std::os::unix::fs::FileExt;

/// These limits are those of Linux.
const MAX_ARGUMENT_BYTES: usize = 128 << 10;
const MAX_TOTAL_BYTES: usize = 2 << 20;
const MAX_NESTED_SCRIPTS: usize = 5;
const MAX_FIRST_LINE_BYTES: usize = 256;

struct Request {
    folder: c_int,
    path: Vec<u8>,
    arguments: Vec<Vec<u8>>,
    environment: Vec<Vec<u8>>,
    mask: SignalSet,
}

pub(in crate::kernel) fn execve(kernel: &mut Kernel, call: &mut Call) -> Outcome {
    let pathname = call.word(0);
    let argv = call.word(1);
    let envp = call.word(2);
    execute(kernel, call, AT_FDCWD, pathname, argv, envp, 0)
}

pub(in crate::kernel) fn execveat(kernel: &mut Kernel, call: &mut Call) -> Outcome {
    let dirfd = call.int(0);
    let pathname = call.word(1);
    let argv = call.word(2);
    let envp = call.word(3);
    let flags = call.int(4);
    execute(kernel, call, dirfd, pathname, argv, envp, flags)
}

fn execute(
    kernel: &mut Kernel,
    call: &mut Call,
    folder: c_int,
    pathname: usize,
    argv: usize,
    envp: usize,
    flags: c_int,
) -> Outcome {
    let request = Request {
        folder,
        path: call.memory.read_text(pathname, libc::PATH_MAX as usize)?,
        arguments: read_texts(call.memory, argv)?,
        environment: read_texts(call.memory, envp)?,
        mask: kernel.thread(call.thread).mask,
    };
    if request.path.is_empty() && flags & AT_EMPTY_PATH == 0 {
        return Err(Errno::ENOENT.into());
    }
    kernel.execute(call.process, request)?;
    Err(Stop::Gone)
}

fn read_texts(memory: Memory, list: usize) -> Outcome<Vec<Vec<u8>>> {
    let mut texts = Vec::new();
    if list == 0 {
        return Ok(texts);
    }
    let mut total_bytes = 0;
    while total_bytes < MAX_TOTAL_BYTES {
        let address: usize = memory.read(list.wrapping_add(8 * texts.len()))?;
        if address == 0 {
            return Ok(texts);
        }
        let text = match memory.read_text(address, MAX_ARGUMENT_BYTES) {
            Err(Errno::ENAMETOOLONG) => break,
            other => other?,
        };
        total_bytes += 8 + text.len() + 1;
        texts.push(text);
    }
    Err(Errno::E2BIG.into())
}

impl Kernel {
    /// An error continues the name of the node.
    pub(super) fn start_process(
        &mut self,
        id: Pid,
        job: Option<JobId>,
        command: &[String],
        environment: &[String],
    ) -> Result<(), String> {
        self.processes.insert(id, Process { job, ..Process::first(id, self.uptime()) });
        self.open_standard_descriptors(id, job);
        let as_bytes =
            |texts: &[String]| Vec::from_iter(texts.iter().map(|text| text.clone().into_bytes()));
        let mut environment = environment.to_vec();
        self.log_in(id, &mut environment)?;
        let mut path = command.first().cloned().unwrap_or_default();
        if !path.contains('/') {
            path = self.search(id, &path, &environment)?;
        }
        let request = Request {
            folder: AT_FDCWD,
            path: path.clone().into_bytes(),
            arguments: as_bytes(command),
            environment: as_bytes(&environment),
            mask: SignalSet::default(),
        };
        match self.execute(id, request) {
            Err(Stop::Code(Errno::ENOENT)) => Err(match self.missing_link_target(id, &path) {
                Some(target) => format!(
                    "cannot run `{path}`, which is a link to `{target}`. The node does not see that; add its installation to `mounts`"
                ),
                None => format!(
                    "cannot run `{path}`: the node sees no such file, or not its interpreter, which `file` or `readelf -l` names. \
                     If that lies outside of the system's folders, add it to `mounts`"
                ),
            }),
            Err(Stop::Code(code)) => {
                Err(format!("cannot run `{path}`: {}", std::io::Error::from(code)))
            }
            Err(Stop::Unsupported(what)) => Err(format!("runs `{path}`, which {what}")),
            _ => Ok(()),
        }
    }

    /// Finds a program in the `PATH` of the node. An error continues the name of the node.
    fn search(&mut self, id: Pid, name: &str, environment: &[String]) -> Result<String, String> {
        let folders =
            environment.iter().find_map(|it| it.strip_prefix("PATH=")).unwrap_or_default();
        for folder in folders.split(':') {
            let path = format!("{folder}/{name}");
            if self.open_executable(id, AT_FDCWD, path.as_bytes()).is_ok() {
                return Ok(path);
            }
        }
        let owner = if self.has_root() { "its root folder" } else { "the node" };
        Err(format!("cannot run `{name}`: {owner} has no such program in the `PATH` `{folders}`"))
    }

    /// Returns the loader of a binary, unless it needs none or Linux finds the right one by itself.
    fn find_loader(&mut self, id: Pid, binary: &Executable) -> Outcome<Option<File>> {
        let Some(path) = loader_of(&binary.file) else { return Ok(None) };
        // This also notes that the run depends on the file.
        let loader = self.open_executable(id, AT_FDCWD, &path);
        if self.has_root() { Ok(Some(loader?.file)) } else { Ok(None) }
    }

    fn execute(&mut self, id: Pid, mut request: Request) -> Outcome<()> {
        let path = CString::new(request.path.clone()).map_err(|_| Errno::EINVAL)?;
        let name =
            thread_name(request.path.rsplit(|byte| *byte == b'/').next().unwrap_or_default());
        let binary = self.find_binary(id, &mut request)?;
        let loader = self.find_loader(id, &binary)?;
        let mut credentials = self.process(id).credentials.clone();
        credentials.on_execution(binary.becomes_root);
        let owner = credentials.owner();
        let random_bytes = self.random_bytes(16);
        let image = Image {
            file: &binary.file,
            path: &path,
            arguments: &with_zeros(&request.arguments)?,
            environment: &with_zeros(&request.environment)?,
            random_bytes: &random_bytes,
            loader: loader.as_ref(),
            real_user: credentials.real_user(),
            user: owner.user,
            group: owner.group,
            processor: self.launch.processor,
        };
        let (real, tracee) = launch(&image, &self.vdso, &dispatch::FILTER)??;
        self.remove_all_threads(id);
        self.remove_timers(id, Timers::Created);
        self.forget_async_io(id);
        if let Some(rests) = &mut self.rests {
            rests.forget_process(id);
        }
        let process = self.process_mut(id);
        process.real = Some(real);
        process.credentials = credentials;
        process.stops = SharedStops::default();
        process.memory_owner = id;
        process.program = binary.path;
        process.arguments = request.arguments;
        process.environment = request.environment;
        process.shared_mappings = None;
        process.apply_stack_limit();
        process.actions.forget_handlers();
        let parent = process.parent;
        self.add_thread(Tid(id.0), id, tracee, request.mask, name);
        self.close_on_exec(id);
        self.wake(Channel::Children(parent));
        Ok(())
    }

    /// Follows the lines `#!` of scripts, and changes the request as they say.
    fn find_binary(&mut self, id: Pid, request: &mut Request) -> Outcome<Executable> {
        for _ in 0..=MAX_NESTED_SCRIPTS {
            let found = self.open_executable(id, request.folder, &request.path)?;
            let mut start = [0; MAX_FIRST_LINE_BYTES];
            let length = found.file.read_at(&mut start, 0).unwrap_or(0);
            // The real kernel might give any other format to an interpreter that the node does not have.
            if start.starts_with(b"\x7fELF") {
                return Ok(found);
            }
            let mut words = interpreter(&start[..length]).ok_or(Errno::ENOEXEC)?;
            let script = std::mem::replace(&mut request.path, words[0].clone());
            words.push(if request.folder == AT_FDCWD { script } else { found.path.into_bytes() });
            words.extend(request.arguments.drain(..).skip(1));
            request.arguments = words;
            request.folder = AT_FDCWD;
        }
        Err(Errno::ELOOP.into())
    }
}

/// Returns the interpreter of a script, and perhaps its one argument.
fn interpreter(start: &[u8]) -> Option<Vec<Vec<u8>>> {
    let is_blank = |byte: &u8| matches!(byte, b' ' | b'\t');
    let mut line = start.strip_prefix(b"#!")?.split(|byte| matches!(byte, b'\n' | 0)).next()?;
    // A carriage return is no blank here, as on Linux.
    line = &line[line.iter().position(|byte| !is_blank(byte))?
        ..=line.iter().rposition(|byte| !is_blank(byte))?];
    let Some(end) = line.iter().position(is_blank) else { return Some(vec![line.to_vec()]) };
    Some(vec![line[..end].to_vec(), line[end..].trim_ascii_start().to_vec()])
}

fn with_zeros(texts: &[Vec<u8>]) -> Result<Vec<CString>, Errno> {
    texts.iter().map(|text| CString::new(text.clone()).map_err(|_| Errno::EINVAL)).collect()
}
