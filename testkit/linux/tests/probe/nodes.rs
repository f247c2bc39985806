//! Small servers, and programs that end or print in odd ways. They run only as nodes, so they may use fixed ports.

use interregnum_assertions::{always, has_bug, sometimes};
use std::ffi::CString;
use std::fs::{self, File};
use std::io::{BufRead, BufReader, Read, Write};
use std::net::{TcpListener, TcpStream, UdpSocket};
use std::os::fd::AsRawFd;
use std::sync::Mutex;
use std::time::{Duration, Instant, SystemTime};
use std::{env, io, process, thread};

pub(crate) const PROBES: &[&[crate::Probe]] = &[&[
    ("node_describes_itself", describe_itself),
    ("node_ends", end),
    ("node_prints_odd_text", print_odd_text),
    ("node_prints_without_end", print_without_end),
    ("node_opens_assertions", open_assertions),
    ("node_asserts", make_assertions),
    ("node_ticks", tick),
    ("node_reads_clocks", read_clocks),
    ("node_leaves_files", leave_files),
    ("node_prints_after_writes", print_after_writes),
    ("node_serves_register", serve_register),
    ("node_elects", elect),
    ("node_deadlocks", deadlock),
    ("node_takes_two_mutexes", take_two_mutexes),
]];

fn arguments() -> Vec<String> {
    env::args().skip(2).collect()
}

fn has_flag(flag: &str) -> bool {
    env::args().any(|argument| argument == flag)
}

fn sleep(millis: u64) {
    thread::sleep(Duration::from_millis(millis));
}

/// Prints the content of each argument that is a file.
fn describe_itself() {
    println!("{} in {}", env::args().next().unwrap(), env::current_dir().unwrap().display());
    println!("{} processors", thread::available_parallelism().unwrap());
    for (name, value) in env::vars() {
        println!("{name}={value}");
    }
    for argument in arguments() {
        println!("{}", fs::read_to_string(&argument).unwrap_or(argument));
    }
}

fn make_assertions() {
    for number in 0..3 {
        sometimes(number == 1 && !has_bug("harmless"), "one");
        always(number < 2 || !has_bug("miscounts"), "counts \"right\"");
    }
}

/// Opens the file of assertions as the SDKs for Go and C++ do. Then writes each argument as a line, and exits without a flush.
fn open_assertions() {
    let path = env::var("ANTITHESIS_SDK_LOCAL_OUTPUT").unwrap();
    File::options().read(true).append(true).create(true).open(&path).unwrap().set_len(0).unwrap();
    let path = CString::new(path).unwrap();
    let stream = unsafe { libc::fopen(path.as_ptr(), c"w".as_ptr()) };
    assert_eq!(unsafe { libc::fchmod(libc::fileno(stream), 0o644) }, 0);
    println!("opened");
    for argument in arguments() {
        let line = CString::new(format!("{argument}\n")).unwrap();
        unsafe { libc::fputs(line.as_ptr(), stream) };
    }
    unsafe { libc::_exit(0) }
}

fn end() {
    for number in 1..=20 {
        println!("line {number}");
    }
    eprint!("last words");
    match arguments()[0].as_str() {
        "abort" => process::abort(),
        "refusal" => {
            fs::write("notes", "before the refusal").unwrap();
            let (reader, _) = io::pipe().unwrap();
            call!(SYS_fcntl, reader.as_raw_fd(), libc::F_SETFL, libc::O_ASYNC);
        }
        status => process::exit(status.parse().unwrap()),
    }
}

fn print_odd_text() {
    let mut output = io::stdout();
    output.write_all(b"\x1b[2Jclear\x07\r\n\xff\xfe {host} Some(1.23456789s)\n\n").unwrap();
    // The two bytes of this letter come in two writes.
    for byte in "é\n".bytes() {
        output.write_all(&[byte]).unwrap();
        output.flush().unwrap();
    }
    println!("{}", "x".repeat(300_000));
    process::exit(arguments()[0].parse().unwrap());
}

fn print_without_end() {
    let text = arguments()[0].repeat(60_000);
    loop {
        print!("{text}");
    }
}

/// Is ready after two seconds, and then prints a number each second.
fn tick() {
    if has_flag("ignores-sigterm") {
        unsafe { libc::signal(libc::SIGTERM, libc::SIG_IGN) };
    }
    let mut lives = File::options().append(true).create(true).open("lives").unwrap();
    write!(lives, "{};", env::var("VERSION").unwrap_or_default()).unwrap();
    sleep(2000);
    println!("ready {}", fs::read_to_string("lives").unwrap());
    for number in 1..=u32::MAX {
        sleep(1000);
        println!("tick {number}");
    }
}

/// Prints the milliseconds of both clocks since the start, each second.
fn read_clocks() {
    let monotonic = Instant::now();
    let wall = SystemTime::now();
    loop {
        sleep(1000);
        println!("{} {}", monotonic.elapsed().as_millis(), wall.elapsed().unwrap().as_millis());
    }
}

fn leave_files() {
    fs::create_dir("data").unwrap();
    let mut file = File::create("data/kept").unwrap();
    file.write_all(b"synced").unwrap();
    file.sync_all().unwrap();
    println!("has written");
    sleep(3000);
    println!("is wrong");
    sleep(1_000_000);
}

/// Prints the size of a file at the start, and after each write.
fn print_after_writes() {
    let mut file = File::options().append(true).create(true).open("counted").unwrap();
    println!("finds {}", file.metadata().unwrap().len());
    loop {
        sleep(500);
        for _ in 0..3 {
            file.write_all(b"x").unwrap();
            println!("has {}", file.metadata().unwrap().len());
        }
    }
}

/// Each request is an empty line, which reads, or a number to write. The answer is the value afterwards.
fn serve_register() {
    let mut log = File::options().read(true).append(true).create(true).open("log").unwrap();
    log.sync_all().unwrap();
    let mut bytes = Vec::new();
    log.read_to_end(&mut bytes).unwrap();
    let (records, _) = bytes.as_chunks();
    log.set_len(size_of_val(records) as u64).unwrap();
    let value = records.last().map_or(0, |last| u64::from_le_bytes(*last));
    let register = Mutex::new((log, value));
    let ip = if arguments() == ["loopback"] { "127.0.0.1" } else { "0.0.0.0" };
    let listener = TcpListener::bind((ip, 7000)).unwrap();
    println!("serves the value {value}");
    thread::scope(|scope| {
        for stream in listener.incoming().flatten() {
            scope.spawn(|| serve_client(stream, &register));
        }
    });
}

fn serve_client(mut stream: TcpStream, register: &Mutex<(File, u64)>) -> io::Result<()> {
    let mut request = String::new();
    BufReader::new(&stream).read_line(&mut request)?;
    let (log, value) = &mut *register.lock().unwrap();
    if let Ok(new) = request.trim().parse::<u64>() {
        log.write_all(&new.to_le_bytes()).unwrap();
        if !has_flag("never-syncs") {
            log.sync_data().unwrap();
        }
        *value = new;
    }
    stream.write_all(format!("{value}\n").as_bytes())
}

/// Has the times of etcd: a heartbeat after 100 ms, and a timeout of 1 to 2 s. The arguments are its index and all hosts.
fn elect() {
    let arguments = arguments();
    let index: u64 = arguments[0].parse().unwrap();
    let socket = UdpSocket::bind("0.0.0.0:7000").unwrap();
    let timeout = Duration::from_millis(1200 + 300 * index);
    let mut term = 0;
    let mut is_leader = false;
    let mut due = Instant::now() + timeout;
    loop {
        let left = due.saturating_duration_since(Instant::now());
        socket.set_read_timeout(Some(left.max(Duration::from_millis(1)))).unwrap();
        let mut heard = [0; 8];
        if socket.recv(&mut heard).is_ok() && u64::from_le_bytes(heard) >= term {
            if is_leader || term == 0 {
                println!("became follower");
            }
            term = u64::from_le_bytes(heard);
            is_leader = false;
            due = Instant::now() + timeout;
        }
        if Instant::now() < due {
            continue;
        }
        if !is_leader {
            // No two nodes have the same term.
            term = (term / 10 + 1) * 10 + index;
            is_leader = true;
            println!("became leader of {term}");
        }
        for (other, address) in (0..).zip(arguments[1].split(',')) {
            if other != index {
                drop(socket.send_to(&term.to_le_bytes(), address));
            }
        }
        due = Instant::now() + Duration::from_millis(100);
    }
}

static JOURNAL: Mutex<()> = Mutex::new(());
static mut INDEX: libc::pthread_mutex_t = libc::PTHREAD_MUTEX_INITIALIZER;

/// Two threads take a mutex of Rust and one of C in different orders.
fn deadlock() {
    unsafe { libc::pthread_mutex_lock(&raw mut INDEX) };
    thread::Builder::new().name("flusher".to_owned()).spawn(flush).unwrap();
    sleep(10);
    drop(JOURNAL.lock());
}

#[inline(never)]
fn flush() {
    let _journal = JOURNAL.lock();
    println!("flushing");
    unsafe { libc::pthread_mutex_lock(&raw mut INDEX) };
}

static mut CACHE: libc::pthread_mutex_t = libc::PTHREAD_MUTEX_INITIALIZER;

/// Two threads take two mutexes of C in different orders. With the argument `timed`, the first thread gives up its wait.
fn take_two_mutexes() {
    unsafe { libc::pthread_mutex_lock(&raw mut INDEX) };
    let evictor = thread::Builder::new().name("evictor".to_owned()).spawn(evict).unwrap();
    sleep(10);
    if env::args().any(|argument| argument == "timed") {
        let end =
            libc::timespec { tv_sec: unsafe { libc::time(std::ptr::null_mut()) } + 2, tv_nsec: 0 };
        assert_eq!(unsafe { libc::pthread_mutex_timedlock(&raw mut CACHE, &end) }, libc::ETIMEDOUT);
    } else {
        unsafe { libc::pthread_mutex_lock(&raw mut CACHE) };
    }
    unsafe { libc::pthread_mutex_unlock(&raw mut INDEX) };
    evictor.join().unwrap();
}

#[inline(never)]
fn evict() {
    unsafe { libc::pthread_mutex_lock(&raw mut CACHE) };
    unsafe { libc::pthread_mutex_lock(&raw mut INDEX) };
}
