//! A program neither reaches the real computer nor ends the process unnoticed. These tests call the C library as C code would.
#![expect(unsafe_code, reason = "no safe code makes these calls")]

use super::*;
use refusals::refused;
use std::os::unix::fs::FileExt;
use std::os::unix::process::CommandExt;
use std::sync::{Arc, mpsc};

#[test]
fn each_end_of_the_process_names_the_test_and_the_seed() {
    fn overflow(depth: u64) -> u64 {
        if depth == u64::MAX { 0 } else { std::hint::black_box(overflow(depth + 1)) + 1 }
    }
    let ends: [(&str, fn()); 6] = [
        ("calls `std::process::exit`", || _ = std::thread::spawn(|| std::process::exit(0))),
        ("n0 calls `std::process::exit`", || std::process::exit(0)),
        // SAFETY: It demands nothing.
        ("n0 calls `_exit`", || unsafe { libc::_exit(0) }),
        // SAFETY: It demands nothing.
        ("n0 calls `exit_group`", || _ = unsafe { libc::syscall(libc::SYS_exit_group, 0) }),
        ("n0 aborts the process", || std::process::abort()),
        ("a fatal signal", || _ = overflow(0)),
    ];
    if let Ok(cause) = std::env::var("END") {
        let (_, end) = ends.into_iter().find(|(name, _)| *name == cause).unwrap();
        seeing(1, move |_| async move { end() }, &[]).assert_holds(7..8);
    }
    for (cause, _) in ends {
        let mut command = std::process::Command::new(std::env::current_exe().unwrap());
        let output = command.arg("each_end_of_the_process").env("END", cause).output().unwrap();
        let text = String::from_utf8_lossy(&output.stderr);
        assert!(!output.status.success() && text.contains(cause), "{text}");
        assert!(text.contains("INTERREGNUM_SEED=0x7 cargo test escapes::each_end_of"), "{text}");
    }
}

#[test]
fn a_program_cannot_replace_or_signal_the_process() {
    refused("calls `exec`", async || std::process::Command::new("true").exec());
    // SAFETY: It demands nothing. If it reached the process, this signal would be ignored.
    refused("sends the signal", async || unsafe { libc::raise(libc::SIGWINCH) });
}

#[test]
fn rare_functions_change_nothing_either() {
    const PATH: *const libc::c_char =
        concat!(env!("CARGO_TARGET_TMPDIR"), "/no/file\0").as_ptr().cast();
    // SAFETY: The path ends with a zero.
    refused("real file", async || unsafe { libc::mknod(PATH, libc::S_IFREG, 0) });
    refused("real file", async || {
        // SAFETY: Both texts end with a zero, and the value is empty.
        unsafe { libc::setxattr(PATH, c"user.a".as_ptr(), std::ptr::null(), 0, 0) }
    });
    // SAFETY: The kernel would reject a socket without a family.
    refused("directly", async || unsafe { libc::syscall(libc::SYS_socket, 0, 0, 0) });
    let asks_for_ring = async |node| {
        // SAFETY: The kernel would reject a ring without entries.
        unsafe { libc::syscall(libc::SYS_io_uring_setup, 0, 0_usize) };
        see(node, io::Error::last_os_error().kind());
    };
    seeing(1, asks_for_ring, &["Unsupported"]).assert_holds(0..1);
    if cfg!(target_arch = "x86_64") {
        // SAFETY: The path ends with a zero, and the list with null.
        let execute = || unsafe { libc::execl(PATH, PATH, std::ptr::null::<u8>()) };
        refused("calls `exec`", move || async move { execute() });
        assert_eq!((execute(), io::Error::last_os_error().kind()), (-1, ErrorKind::NotFound));
    }
}

#[test]
#[cfg(target_arch = "x86_64")]
fn a_call_without_the_c_library_may_only_read() {
    fn call_with_path(mut number: i64) -> i64 {
        let path = concat!(env!("CARGO_TARGET_TMPDIR"), "/no/folder\0").as_ptr();
        // SAFETY: The calls of this test only read the path, and the kernel changes only these registers.
        unsafe {
            std::arch::asm!("syscall", inout("rax") number, in("rdi") path, in("rsi") 0, out("rcx") _, out("r11") _);
        }
        number
    }
    as_in_a_real_runtime(async || call_with_path(libc::SYS_open));
    refused("real file", async || call_with_path(libc::SYS_mkdir));
    refused("real file", async || std::thread::spawn(|| call_with_path(libc::SYS_mkdir)).join());
}

#[test]
#[cfg(target_arch = "x86_64")]
fn a_call_without_the_c_library_sees_the_node_even_if_signals_are_blocked() {
    let main = async |node| {
        // SAFETY: Zeros are valid for both types, and the kernel changes only `names` and these registers.
        let name = unsafe {
            let mut signals: libc::sigset_t = std::mem::zeroed();
            libc::sigfillset(&raw mut signals);
            libc::pthread_sigmask(libc::SIG_BLOCK, &raw const signals, std::ptr::null_mut());
            let mut names: libc::utsname = std::mem::zeroed();
            std::arch::asm!("syscall", inout("rax") libc::SYS_uname => _, in("rdi") &raw mut names, out("rcx") _, out("r11") _);
            std::ffi::CStr::from_ptr(names.nodename.as_ptr()).to_owned()
        };
        see(node, name);
    };
    seeing(1, main, &["\"n0\""]).assert_holds(0..1);
}

#[test]
fn a_file_that_was_opened_before_stays_as_it_is() {
    const PATH: &str = concat!(env!("CARGO_TARGET_TMPDIR"), "/opened-before");
    std::fs::write(PATH, "old").unwrap();
    let file = Arc::new(std::fs::OpenOptions::new().write(true).open(PATH).unwrap());
    let writes = move |_| std::future::ready(file.write_at(b"new", 0).map(drop));
    failure(seeing(1, writes, &[]), &["changes a real file"]);
    refused("real file", async || std::fs::File::open(PATH)?.set_modified(std::time::UNIX_EPOCH));
    refused("real file", async || {
        let path = std::ffi::CString::new(PATH).unwrap();
        // SAFETY: Both texts end with a zero.
        unsafe { libc::fopen(path.as_ptr(), c"w".as_ptr()) }.is_null()
    });
    assert_eq!(std::fs::read_to_string(PATH).unwrap(), "old");
    assert_ne!(std::fs::metadata(PATH).unwrap().modified().unwrap(), std::time::UNIX_EPOCH);
}

#[test]
fn the_clock_and_the_sleep_of_c_are_not_the_real_ones() {
    as_in_a_real_runtime(async || {
        // SAFETY: The argument may be null.
        let seconds = unsafe { libc::time(std::ptr::null_mut()) }.unsigned_abs();
        std::time::UNIX_EPOCH.elapsed().unwrap().as_secs().abs_diff(seconds) < 60
    });
    // SAFETY: It demands nothing.
    refused("tokio::time::sleep", async || unsafe { libc::usleep(100) });
}

#[test]
fn c_code_can_wait_for_its_own_thread() {
    struct Shared {
        semaphore: libc::sem_t,
        mutex: libc::pthread_mutex_t,
        condition: libc::pthread_cond_t,
        is_done: bool,
    }
    // SAFETY: Zeros are an unlocked mutex and a new condition. The value is never freed, and the mutex guards `is_done`.
    as_in_a_real_runtime(async || unsafe {
        let shared = Box::into_raw(Box::new(std::mem::zeroed::<Shared>()));
        let address = shared.expose_provenance();
        let find = move || std::ptr::with_exposed_provenance_mut::<Shared>(address);
        libc::sem_init(&raw mut (*shared).semaphore, 0, 0);
        std::thread::spawn(move || libc::sem_post(&raw mut (*find()).semaphore));
        let waited = libc::sem_wait(&raw mut (*shared).semaphore);
        libc::pthread_mutex_lock(&raw mut (*shared).mutex);
        std::thread::spawn(move || {
            libc::pthread_mutex_lock(&raw mut (*find()).mutex);
            (*find()).is_done = true;
            libc::pthread_cond_signal(&raw mut (*find()).condition);
            libc::pthread_mutex_unlock(&raw mut (*find()).mutex);
        });
        while !(&raw const (*shared).is_done).read_volatile() {
            libc::pthread_cond_wait(&raw mut (*shared).condition, &raw mut (*shared).mutex);
        }
        (waited, libc::pthread_mutex_unlock(&raw mut (*shared).mutex))
    });
}

#[test]
fn a_wait_for_a_thread_from_before_the_test_is_refused() {
    if std::env::var("ALONE").is_ok() {
        let (pool, jobs) = mpsc::channel::<mpsc::Sender<()>>();
        std::thread::spawn(move || {
            for done in jobs {
                std::thread::sleep(Duration::from_millis(100));
                _ = done.send(());
            }
        });
        let main = move |_| {
            let (done, result) = mpsc::channel();
            pool.send(done).unwrap();
            std::future::ready(result.recv())
        };
        seeing(1, main, &[]).assert_holds(0..1);
    } else {
        // Beside other tests, the wait could also be for a lock of theirs.
        let output = output_of("from_before_the_test", &[("ALONE", "1")]);
        assert!(output.contains("a thread that the node has not started"), "{output}");
    }
}

/// If the removal succeeded, tokio would free the record whose address the first socket still has as its token.
#[test]
#[expect(deprecated, reason = "only this constructor lets safe code exchange the socket")]
fn a_runtime_cannot_stop_watching_a_socket_that_it_never_watched() {
    as_in_a_real_runtime(async || {
        let [first, second] = [(); 2].map(|()| std::net::UdpSocket::bind("127.0.0.1:0").unwrap());
        let mut watched = tokio::io::unix::AsyncFd::new(first).unwrap();
        let _first = std::mem::replace(watched.get_mut(), second);
        drop(watched);
        tokio::runtime::Handle::current().metrics().io_driver_fd_deregistered_count()
    });
}

pub(crate) fn forbid_fragments(socket: &UdpSocket) {
    let mode = std::ptr::from_ref(&libc::IP_PMTUDISC_DO).cast();
    // SAFETY: `mode` points to an integer of four bytes.
    let status = unsafe {
        libc::setsockopt(
            std::os::fd::AsRawFd::as_raw_fd(socket),
            libc::IPPROTO_IP,
            libc::IP_MTU_DISCOVER,
            mode,
            4,
        )
    };
    assert_eq!(status, 0);
}
