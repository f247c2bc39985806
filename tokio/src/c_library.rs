//! Functions of the C library, which the test binary defines itself. In a node they reach its world. At all other times they
//! call the real library.
//!
//! Each caller promises what the function's manual page demands of its arguments. The reasons below call that *the contract*.
//! Variadic functions have fixed arguments here, which are passed alike on the supported processors.

#![expect(unsafe_code, reason = "these functions replace those of the C library")]
#![deny(clippy::undocumented_unsafe_blocks)]

use crate::net::socket::{Role, Socket};
use crate::net::{Error, SIMULATED};
use crate::threads::{self, Baton};
use crate::world::{self, Failure, World};
use interregnum_core::Span;
use libc::*;
use std::ffi::CStr;
use std::io::Write as _;
use std::net::{IpAddr, SocketAddr};
use std::sync::Arc;
use std::sync::atomic::{AtomicPtr, Ordering};
use std::{mem, ptr, slice};

/// The real time for which a thread may wait for a lock. Another run may hold it, such as that of standard output.
const LOCK_LIMIT: timespec = timespec { tv_sec: 3, tv_nsec: 0 };
/// The real time for such a wait before the node's own threads run. If they ran at once, other runs would decide their turn.
const LOCK_BEFORE_THREADS: timespec = timespec { tv_sec: 0, tv_nsec: 250_000_000 };
const FILES: &str = "Files are not simulated: use `Disk`";
const SLEEPS: &str =
    "calls `std::thread::sleep`, which stops the whole node. Use `tokio::time::sleep`";

/// Defines functions whose bodies return `None` to call the real one.
macro_rules! functions {
    ($(fn $name:ident($($argument:ident: $kind:ty),*) -> $result:ty $body:block)*) => {$(
        // SAFETY: The signature is that of the C library.
        #[unsafe(no_mangle)]
        unsafe extern "C" fn $name($($argument: $kind),*) -> $result {
            static REAL: AtomicPtr<c_void> = AtomicPtr::new(ptr::null_mut());
            let simulated = || -> Option<$result> { $body };
            simulated().unwrap_or_else(|| {
                let real = find_real(&REAL, concat!(stringify!($name), "\0"));
                // SAFETY: The C library has this function with this signature, and the contract holds for it, too.
                unsafe { mem::transmute::<*mut c_void, unsafe extern "C" fn($($kind),*) -> $result>(real)($($argument),*) }
            })
        }
    )*};
}

fn find_real(known: &AtomicPtr<c_void>, name: &str) -> *mut c_void {
    if known.load(Ordering::Relaxed).is_null() {
        // SAFETY: The name ends with a zero.
        known.store(unsafe { dlsym(RTLD_NEXT, name.as_ptr().cast()) }, Ordering::Relaxed);
    }
    known.load(Ordering::Relaxed)
}

fn fail<T: From<i8>>(code: c_int) -> T {
    // SAFETY: Each thread has its own `errno`.
    unsafe { *__errno_location() = code };
    T::from(-1)
}

fn in_node<T: From<i8>>(call: impl FnOnce(&mut World) -> Result<T, Error>) -> Option<T> {
    world::try_with(|world| match call(world) {
        Ok(result) => result,
        Err(Error::Code(code)) => fail(code),
        Err(Error::Unsupported(what)) => {
            world.refuse(what);
            fail(EPERM)
        }
    })
}

fn refuse<T: From<i8>>(what: impl FnOnce() -> String) -> Option<T> {
    in_node(|_| Err(what().into()))
}

/// Returns `None` for a real descriptor. Outside of its node, a simulated one can only be dropped, which must succeed.
fn on_own<T: From<i8>>(fd: c_int, call: impl FnOnce(&mut World) -> Result<T, Error>) -> Option<T> {
    (fd >= SIMULATED).then(|| in_node(call).unwrap_or(T::from(0)))
}

/// Like `on_own`, for calls that a node must not make on a real descriptor.
fn on_socket<T: From<i8>>(
    fd: c_int,
    call: impl FnOnce(&mut World) -> Result<T, Error>,
) -> Option<T> {
    on_own(fd, call).or_else(|| {
        refuse(|| format!("uses a real file, pipe or socket. Open sockets in the node. {FILES}"))
    })
}

/// # Safety
/// `first` is null, or `length` items can be read.
unsafe fn items<'a, T>(first: *const T, length: usize) -> &'a [T] {
    if length == 0 || first.is_null() {
        &[]
    } else {
        // SAFETY: As promised.
        unsafe { slice::from_raw_parts(first, length) }
    }
}

/// # Safety
/// `into` is null, or has room for `*length` bytes.
unsafe fn put<T>(value: T, into: *mut u8, length: *mut socklen_t) -> c_int {
    if !into.is_null() {
        // SAFETY: As promised.
        unsafe {
            *length = (*length).min(size_of::<T>().try_into().unwrap_or(0));
            ptr::copy((&raw const value).cast(), into, *length as usize);
        }
    }
    0
}

/// # Safety
/// As for `put`.
unsafe fn put_address(address: SocketAddr, into: *mut u8, length: *mut socklen_t) -> c_int {
    let family = |family: c_int| family.try_into().unwrap_or(0);
    let port = address.port().to_be();
    match address.ip() {
        IpAddr::V4(ip) => {
            let sin_addr = in_addr { s_addr: ip.to_bits().to_be() };
            let address = sockaddr_in {
                sin_family: family(AF_INET),
                sin_port: port,
                sin_addr,
                sin_zero: [0; 8],
            };
            // SAFETY: As promised.
            unsafe { put(address, into, length) }
        }
        IpAddr::V6(ip) => {
            let (sin6_family, sin6_addr) = (family(AF_INET6), in6_addr { s6_addr: ip.octets() });
            let address = sockaddr_in6 {
                sin6_family,
                sin6_port: port,
                sin6_flowinfo: 0,
                sin6_addr,
                sin6_scope_id: 0,
            };
            // SAFETY: As promised.
            unsafe { put(address, into, length) }
        }
    }
}

/// Reads a `sockaddr_in` or a `sockaddr_in6`.
fn address_in(bytes: &[u8]) -> Result<SocketAddr, Error> {
    let parse = || {
        let ip = match u16::from_ne_bytes(*bytes.first_chunk()?).into() {
            AF_INET => IpAddr::from(*bytes.get(4..)?.first_chunk::<4>()?),
            AF_INET6 => IpAddr::from(*bytes.get(8..)?.first_chunk::<16>()?),
            _ => return None,
        };
        Some(SocketAddr::new(ip.to_canonical(), u16::from_be_bytes([bytes[2], bytes[3]])))
    };
    parse().ok_or(EAFNOSUPPORT.into())
}

/// # Safety
/// The parts can be read.
unsafe fn transmit(fd: c_int, parts: &[iovec], to: &[u8]) -> Option<isize> {
    // SAFETY: As promised.
    let bytes = |part: &iovec| unsafe { items::<u8>(part.iov_base.cast(), part.iov_len) };
    let call = |world: &mut World| {
        let to = (!to.is_empty()).then(|| address_in(to)).transpose()?;
        let count = match parts {
            [only] => world.send(fd, bytes(only), to),
            _ => world.send(fd, &Vec::from_iter(parts.iter().map(bytes)).concat(), to),
        };
        match count {
            // Tokio panics if it cannot wake a runtime.
            Err(Error::Unsupported(what)) => world.refuse(what),
            count => return count.map(usize::cast_signed),
        }
        Ok(parts.iter().map(|part| part.iov_len.cast_signed()).sum())
    };
    if matches!(fd, STDOUT_FILENO | STDERR_FILENO) { None } else { on_socket(fd, call) }
}

/// # Safety
/// The parts can be written, and the address is as for `put`.
unsafe fn receive(
    fd: c_int,
    parts: &[iovec],
    flags: c_int,
    from: *mut u8,
    length: *mut socklen_t,
) -> Option<isize> {
    on_own(fd, |world| {
        let room = parts.iter().map(|part| part.iov_len).sum();
        let (bytes, sender) = world.net.read(fd, room, flags & MSG_PEEK != 0)?;
        let mut rest = &*bytes;
        // SAFETY: As promised.
        unsafe {
            for part in parts {
                let count = part.iov_len.min(rest.len());
                ptr::copy(rest.as_ptr(), part.iov_base.cast(), count);
                rest = &rest[count..];
            }
            sender.map(|sender| put_address(sender, from, length));
        }
        Ok(bytes.len().cast_signed())
    })
}

/// # Safety
/// `path` ends with a zero.
unsafe fn use_file(path: *const c_char, flags: c_int) -> Option<c_int> {
    // SAFETY: As promised.
    let path = world::try_with(|_| unsafe { CStr::from_ptr(path) }.to_string_lossy())?;
    if path.starts_with("/dev/") && path.ends_with("random") {
        return refuse(|| format!("reads `{path}`. Use the crate `rand` or `getrandom`"));
    }
    (flags & (O_ACCMODE | O_CREAT) != O_RDONLY)
        .then(|| refuse(|| format!("changes the real file `{path}`. {FILES}")))?
}

fn change_file() -> Option<c_int> {
    refuse(|| format!("changes a real file or folder. {FILES}"))
}

/// Ends the process if the run has failed, for a step that cannot end.
fn exit_if_failed(world: &mut World) {
    if let Some(Failure::Panic(what) | Failure::Unsupported(what)) = &world.failure {
        _ = writeln!(std::io::stderr(), "error: {} {what}", world.net.hosts.own);
        // SAFETY: It demands nothing. `std::process::exit` must not be entered twice.
        unsafe { _exit(101) }
    }
}

fn start_process() -> Option<c_int> {
    refuse(|| {
        "starts a process, which cannot be simulated. Make it a node, or leave it out".to_owned()
    })
}

fn wait_for_time() -> Option<c_int> {
    world::try_with(|world| (world.spin() > 0).then(|| exit_if_failed(world)))?;
    threads::refuse_wait(SLEEPS);
    Some(0)
}

type Routine = unsafe extern "C" fn(*mut c_void) -> *mut c_void;

struct Start(Arc<Baton>, Routine, *mut c_void);

unsafe extern "C" fn start_thread(start: *mut c_void) -> *mut c_void {
    // SAFETY: `pthread_create` has made this box for this thread alone.
    let Start(baton, routine, argument) = *unsafe { Box::from_raw(start.cast()) };
    // SAFETY: The contract of `pthread_create`.
    baton.run(|| unsafe { routine(argument) })
}

/// Handles a wait for a lock, a channel or a condition. To return early without a reason is allowed.
///
/// # Safety
/// The arguments are those of `FUTEX_WAIT` or `FUTEX_WAIT_BITSET`.
unsafe fn wait_for_futex(
    word: usize,
    operation: c_int,
    expected: usize,
    timeout: *const timespec,
) -> Option<c_long> {
    let now = world::try_with(|world| world.read_clock(false))?;
    // SAFETY: As promised.
    let timeout = unsafe { timeout.as_ref() }.map(|it| (it.tv_sec.unsigned_abs(), it.tv_nsec));
    let is_absolute = operation & FUTEX_CMD_MASK == FUTEX_WAIT_BITSET;
    let start = if is_absolute { (now.as_secs(), now.subsec_nanos().into()) } else { (0, 0) };
    if timeout.is_some_and(|end| end <= start) {
        return Some(fail(ETIMEDOUT));
    }
    // `std` parks a thread on -1, and a new `Condvar` waits on 0. Any other value may be that of a lock.
    let may_be_lock = timeout.is_none() && !matches!(expected & 0xffff_ffff, 0 | 0xffff_ffff);
    if !may_be_lock && threads::run_waiting() {
        return Some(0);
    }
    if timeout.is_some() {
        threads::refuse_wait(threads::STAYS);
        return Some(fail(ETIMEDOUT));
    }
    let is_alone = world::try_with(|world| world.threads.is_empty())?;
    let limit = if is_alone { LOCK_LIMIT } else { LOCK_BEFORE_THREADS };
    let operation = (FUTEX_WAIT | operation & FUTEX_PRIVATE_FLAG).unsigned_abs() as usize;
    // SAFETY: The same wait, with a limit that outlives it.
    let wait = |_: &mut World| unsafe {
        syscall(SYS_futex, word, operation, expected, (&raw const limit).expose_provenance(), 0, 0)
    };
    let is_late = world::try_with(wait)? < 0
        && std::io::Error::last_os_error().raw_os_error() == Some(ETIMEDOUT);
    if is_late && !threads::run_waiting() {
        threads::is_helper().then(|| threads::refuse_wait(threads::STAYS));
        world::try_with(exit_if_failed);
    }
    Some(0)
}

functions! {
    fn clock_gettime(clock: clockid_t, into: *mut timespec) -> c_int {
        let is_wall = matches!(clock, CLOCK_REALTIME | CLOCK_REALTIME_COARSE | CLOCK_TAI);
        let time = world::try_with(|world| world.read_clock(is_wall))?;
        let (tv_sec, tv_nsec) = (time.as_secs().cast_signed(), time.subsec_nanos().into());
        // SAFETY: The contract gives room for one value.
        unsafe { into.write(timespec { tv_sec, tv_nsec }) };
        Some(0)
    }
    fn getrandom(into: *mut u8, length: usize, flags: c_uint) -> isize {
        let bytes = world::random_bytes(length)?;
        // SAFETY: The contract gives room for `length` bytes.
        unsafe { ptr::copy(bytes.as_ptr(), into, length) };
        Some(length.cast_signed())
    }
    // Libraries choose their numbers of shards and workers by this.
    fn sched_getaffinity(process: pid_t, length: usize, into: *mut u8) -> c_int {
        // SAFETY: The contract gives room for `length` bytes.
        world::try_with(|_| (0..length).for_each(|at| unsafe { into.add(at).write((at == 0).into()) })).map(|()| 0)
    }
    // With the status 0, `cargo test` would pass.
    fn exit(status: c_int) -> () {
        world::try_with(|world| world.refuse("calls `std::process::exit`, which ends all tests. Return from the program instead"))?;
        world::try_with(exit_if_failed)
    }
    // No real process has such a number.
    fn getpid() -> pid_t { world::try_with(|world| (5_000_000 + world.net.life.0).cast_signed()) }
    fn syscall(number: c_long, a: usize, b: usize, c: usize, d: usize, e: usize, f: usize) -> c_long {
        let operation = c_int::try_from(b & 0xffff).ok()?;
        let waits = number == SYS_futex && matches!(operation & FUTEX_CMD_MASK, FUTEX_WAIT | FUTEX_WAIT_BITSET);
        if number == SYS_getrandom {
            // SAFETY: Both have the same contract.
            return unsafe { getrandom(ptr::with_exposed_provenance_mut(a), b, (c & 0xffff).try_into().ok()?) }.try_into().ok();
        }
        // SAFETY: The contract of `futex`.
        waits.then(|| unsafe { wait_for_futex(a, operation, c, ptr::with_exposed_provenance(d)) })?
    }

    fn pthread_create(id: *mut pthread_t, options: *const c_void, routine: Routine, argument: *mut c_void) -> c_int {
        world::try_with(|world| {
            let baton = Arc::<Baton>::default();
            let start = Box::into_raw(Box::new(Start(Arc::clone(&baton), routine, argument)));
            // SAFETY: The contract, and `start_thread` takes this box.
            let error = unsafe { pthread_create(id, options, start_thread, start.cast()) };
            // SAFETY: A call without an error has written `id`.
            world.threads.extend((error == 0).then(|| (unsafe { id.read() }, baton.starter())));
            error
        })
    }
    fn pthread_join(id: pthread_t, result: *mut c_void) -> c_int {
        world::try_with(|world| world.threads.iter().any(|thread| thread.0 == id))?.then(threads::run_waiting);
        // The thread may never end. `std` then panics.
        world::try_with(|world| world.is_refused().then_some(EDEADLK))?
    }
    fn nanosleep(time: *const timespec, left: *mut timespec) -> c_int { wait_for_time() }
    fn clock_nanosleep(clock: clockid_t, flags: c_int, time: *const timespec, left: *mut timespec) -> c_int { wait_for_time() }
    // A program may wait for a signal, but Ctrl-C must still end the test, and so must a bad access to memory.
    fn sigaction(signal: c_int, new: *const c_void, old: *mut c_void) -> c_int {
        let new = if matches!(signal, SIGSEGV | SIGBUS) { new } else { ptr::null() };
        // SAFETY: The contract, which allows null.
        world::try_with(|_| unsafe { sigaction(signal, new, old) })
    }
    fn fork() -> pid_t { start_process() }
    fn posix_spawnp(a: usize, b: usize, c: usize, d: usize, e: usize, f: usize) -> c_int { start_process().map(|_| EPERM) }

    fn open64(path: *const c_char, flags: c_int, mode: c_uint) -> c_int {
        // SAFETY: The contract gives a path.
        unsafe { use_file(path, flags) }
    }
    fn open(path: *const c_char, flags: c_int, mode: c_uint) -> c_int {
        // SAFETY: The contract gives a path.
        unsafe { use_file(path, flags) }
    }
    fn mkdir(path: *const c_char, mode: mode_t) -> c_int {
        // SAFETY: The contract gives a path.
        unsafe { use_file(path, O_WRONLY) }
    }
    fn rename(path: *const c_char, to: *const c_char) -> c_int {
        // SAFETY: The contract gives a path.
        unsafe { use_file(path, O_WRONLY) }
    }
    fn unlink(path: *const c_char) -> c_int {
        // SAFETY: The contract gives a path.
        unsafe { use_file(path, O_WRONLY) }
    }
    fn unlinkat(folder: c_int, path: *const c_char, flags: c_int) -> c_int {
        // SAFETY: The contract gives a path.
        unsafe { use_file(path, O_WRONLY) }
    }
    fn rmdir(path: *const c_char) -> c_int { change_file() }
    fn chmod(path: *const c_char, mode: mode_t) -> c_int { change_file() }
    fn fchmod(fd: c_int, mode: mode_t) -> c_int { change_file() }
    fn ftruncate64(fd: c_int, length: off64_t) -> c_int { change_file() }
    fn symlink(path: *const c_char, link: *const c_char) -> c_int { change_file() }
    fn linkat(from: c_int, path: *const c_char, to: c_int, link: *const c_char, flags: c_int) -> c_int { change_file() }

    fn epoll_create1(flags: c_int) -> c_int {
        in_node(|world| match world.has_runtime {
            true => Err("builds a runtime of its own. Give the test the `async fn` behind `#[tokio::main]`".to_owned().into()),
            false => world.net.open(Socket::default()),
        })
    }
    fn eventfd(value: c_uint, flags: c_int) -> c_int { in_node(|world| world.net.open(Socket::default())) }
    fn epoll_ctl(epoll: c_int, operation: c_int, fd: c_int, event: *const epoll_event) -> c_int {
        // SAFETY: The contract gives an event for the other operations.
        let token = || (operation != EPOLL_CTL_DEL).then(|| unsafe { event.read() }.u64);
        // A new runtime watches the real pipe for signals.
        match on_own(epoll, |world| Ok(c_int::from(world.has_runtime)))? {
            0 => Some(0),
            _ => on_socket(fd, |world| world.net.watch(fd, token()).map(|()| 0)),
        }
    }
    // The step is over when the runtime would block here.
    fn epoll_wait(epoll: c_int, into: *mut epoll_event, room: c_int, timeout: c_int) -> c_int {
        let (would_block, mut root) = (!threads::run_waiting() && timeout != 0, None);
        let count = on_own(epoll, |world| {
            let mut count = 0;
            while count < room && let Some((flags, token)) = world.net.next_event() {
                // SAFETY: The contract gives room for `room` events.
                unsafe { into.offset(count as isize).write(epoll_event { events: flags.cast_unsigned(), u64: token }) };
                count += 1;
            }
            world.spin();
            if count == 0 && would_block || world.failure.is_some() {
                world.step.idle_for = Some(u64::try_from(timeout).map_or(Span::MAX, Span::millis));
                root = world.step.root.take();
            }
            Ok(count)
        });
        root.into_iter().for_each(std::task::Waker::wake);
        count
    }
    fn poll(all: *mut pollfd, count: nfds_t, timeout: c_int) -> c_int {
        refuse(|| "waits with `poll`. Use `tokio::net` instead of `std::net`".to_owned())
    }

    fn getaddrinfo(name: *const c_char, service: *const c_char, hints: *const addrinfo, into: *mut *mut addrinfo) -> c_int {
        // SAFETY: The contract gives texts or null.
        let text = |text: *const c_char| (!text.is_null()).then(|| unsafe { CStr::from_ptr(text) }.to_string_lossy());
        in_node(|world| {
            let port = text(service).and_then(|port| port.parse().ok()).unwrap_or(0);
            let mut next = into;
            for ip in world.net.hosts.look_up(text(name).as_deref().unwrap_or("localhost"))? {
                // SAFETY: The block has room for both parts, and the real `freeaddrinfo` frees it. `next` can be written.
                unsafe {
                    let info = calloc(2, size_of::<addrinfo>()).cast::<addrinfo>();
                    let fields = info.as_mut().ok_or(ENOMEM)?;
                    (fields.ai_socktype, fields.ai_addrlen, fields.ai_addr) = (SOCK_STREAM, 28, info.add(1).cast());
                    fields.ai_family = if ip.is_ipv4() { AF_INET } else { AF_INET6 };
                    put_address((ip, port).into(), fields.ai_addr.cast(), &raw mut fields.ai_addrlen);
                    mem::replace(&mut next, &raw mut (*info).ai_next).write(info);
                }
            }
            Ok(0)
        })
    }
    fn socket(family: c_int, kind: c_int, protocol: c_int) -> c_int {
        in_node(|world| {
            let role = match (family, kind & !(SOCK_NONBLOCK | SOCK_CLOEXEC)) {
                (AF_INET | AF_INET6, SOCK_STREAM) => Role::UnusedTcp,
                (AF_INET | AF_INET6, SOCK_DGRAM) => Role::Udp(Default::default()),
                _ => return Err("opens a kind of socket that is not simulated. Use TCP or UDP".to_owned().into()),
            };
            world.net.open(Socket::new(role, family == AF_INET6, kind & SOCK_NONBLOCK == 0))
        })
    }
    fn close(fd: c_int) -> c_int {
        on_own(fd, |world| {
            world.net.close(fd);
            Ok(0)
        })
    }
    fn fcntl(fd: c_int, command: c_int, value: isize) -> c_int {
        on_own(fd, |world| {
            let socket = world.net.socket(fd)?;
            match command {
                F_DUPFD_CLOEXEC if matches!(socket.role, Role::Runtime) => return world.net.open(Socket::default()),
                F_DUPFD_CLOEXEC | F_DUPFD => return Err("clones a socket. Split it, or share it in an `Arc`".to_owned().into()),
                F_GETFL if !socket.is_blocking => return Ok(O_NONBLOCK),
                F_SETFL => socket.is_blocking = value & O_NONBLOCK as isize == 0,
                _ => {}
            }
            Ok(0)
        })
    }
    fn ioctl(fd: c_int, request: c_ulong, value: *const c_int) -> c_int {
        on_own(fd, |world| {
            // SAFETY: The contract of this request gives a number.
            let is_blocking = (request == FIONBIO).then(|| unsafe { value.read() } == 0);
            world.net.socket(fd)?.is_blocking = is_blocking.ok_or(ENOTTY)?;
            Ok(0)
        })
    }
    fn setsockopt(fd: c_int, level: c_int, name: c_int, from: *const u8, length: socklen_t) -> c_int {
        on_own(fd, |world| {
            let mut value = [0; 2];
            // SAFETY: The contract gives `length` bytes, and no more are copied than fit.
            unsafe { ptr::copy(from, (&raw mut value).cast(), size_of_val(&value).min(length as usize)) };
            world.net.set_option(fd, (level, name), value).map(|()| 0)
        })
    }
    fn getsockopt(fd: c_int, level: c_int, name: c_int, into: *mut u8, length: *mut socklen_t) -> c_int {
        // SAFETY: The contract gives room for `*length` bytes.
        on_own(fd, |world| Ok(unsafe { put(world.net.option(fd, (level, name))?, into, length) }))
    }
    fn getsockname(fd: c_int, into: *mut u8, length: *mut socklen_t) -> c_int {
        // SAFETY: The contract gives room for `*length` bytes.
        on_own(fd, |world| Ok(unsafe { put_address(world.net.local_address(fd)?, into, length) }))
    }
    fn getpeername(fd: c_int, into: *mut u8, length: *mut socklen_t) -> c_int {
        // SAFETY: The contract gives room for `*length` bytes.
        on_own(fd, |world| Ok(unsafe { put_address(world.net.peer_address(fd)?, into, length) }))
    }
    fn bind(fd: c_int, to: *const u8, length: socklen_t) -> c_int {
        // SAFETY: The contract gives `length` bytes.
        on_socket(fd, |world| world.net.bind(fd, address_in(unsafe { items(to, length as usize) })?).map(|()| 0))
    }
    fn connect(fd: c_int, to: *const u8, length: socklen_t) -> c_int {
        // SAFETY: The contract gives `length` bytes.
        on_socket(fd, |world| world.net.connect(fd, address_in(unsafe { items(to, length as usize) })?).map(|()| 0))
    }
    fn listen(fd: c_int, backlog: c_int) -> c_int { on_socket(fd, |world| world.net.listen(fd, backlog).map(|()| 0)) }
    fn shutdown(fd: c_int, how: c_int) -> c_int { on_socket(fd, |world| world.net.shut_down(fd, how).map(|()| 0)) }
    fn accept4(fd: c_int, into: *mut u8, length: *mut socklen_t, flags: c_int) -> c_int {
        on_socket(fd, |world| {
            let (accepted, peer) = world.net.accept(fd, flags & SOCK_NONBLOCK == 0)?;
            // SAFETY: The contract gives null, or room for `*length` bytes.
            unsafe { put_address(peer, into, length) };
            Ok(accepted)
        })
    }

    fn write(fd: c_int, iov_base: *mut c_void, iov_len: usize) -> isize {
        // SAFETY: The contract gives these bytes.
        unsafe { transmit(fd, &[iovec { iov_base, iov_len }], &[]) }
    }
    fn send(fd: c_int, iov_base: *mut c_void, iov_len: usize, flags: c_int) -> isize {
        // SAFETY: The contract gives these bytes.
        unsafe { transmit(fd, &[iovec { iov_base, iov_len }], &[]) }
    }
    fn sendto(fd: c_int, iov_base: *mut c_void, iov_len: usize, flags: c_int, to: *const u8, length: socklen_t) -> isize {
        // SAFETY: The contract gives these bytes, and those of the address.
        unsafe { transmit(fd, &[iovec { iov_base, iov_len }], items(to, length as usize)) }
    }
    fn writev(fd: c_int, parts: *const iovec, count: c_int) -> isize {
        // SAFETY: The contract gives these parts.
        unsafe { transmit(fd, items(parts, count.try_into().ok()?), &[]) }
    }
    fn sendmsg(fd: c_int, header: *const msghdr, flags: c_int) -> isize {
        // SAFETY: The contract gives the header, its parts and its address.
        unsafe {
            let msghdr { msg_iov, msg_iovlen, msg_name, msg_namelen, .. } = *header;
            transmit(fd, items(msg_iov, msg_iovlen), items(msg_name.cast(), msg_namelen as usize))
        }
    }
    fn read(fd: c_int, iov_base: *mut c_void, iov_len: usize) -> isize {
        // SAFETY: The contract gives this room.
        unsafe { receive(fd, &[iovec { iov_base, iov_len }], 0, ptr::null_mut(), ptr::null_mut()) }
    }
    fn recv(fd: c_int, iov_base: *mut c_void, iov_len: usize, flags: c_int) -> isize {
        // SAFETY: The contract gives this room.
        unsafe { receive(fd, &[iovec { iov_base, iov_len }], flags, ptr::null_mut(), ptr::null_mut()) }
    }
    fn recvfrom(fd: c_int, iov_base: *mut c_void, iov_len: usize, flags: c_int, from: *mut u8, length: *mut socklen_t) -> isize {
        // SAFETY: The contract gives this room, and that for the address.
        unsafe { receive(fd, &[iovec { iov_base, iov_len }], flags, from, length) }
    }
    fn readv(fd: c_int, parts: *const iovec, count: c_int) -> isize {
        // SAFETY: The contract gives these parts.
        unsafe { receive(fd, items(parts, count.try_into().ok()?), 0, ptr::null_mut(), ptr::null_mut()) }
    }
    fn recvmsg(fd: c_int, header: *mut msghdr, flags: c_int) -> isize {
        on_own(fd, |_| Err("calls `recvmsg`, which is not simulated. Use the methods of `tokio::net`".to_owned().into()))
    }
    fn recvmmsg(fd: c_int, headers: *mut mmsghdr, count: c_uint, flags: c_int, timeout: *mut timespec) -> c_int {
        on_own(fd, |_| Err("calls `recvmmsg`, which is not simulated. Use the methods of `tokio::net`".to_owned().into()))
    }
}
