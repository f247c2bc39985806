//! Reads the stack of a task or thread that waits: which functions are the user's, and what the others wait for.

use interregnum_core::Awaited;

/// The most functions of the user that are named.
const MAX_FRAMES: usize = 3;

/// The crates that implement waits. A reader wants to know who has called them.
const RUNTIME_CRATES: [&str; 18] = [
    "alloc",
    "core",
    "crossbeam_channel",
    "futures_channel",
    "futures_util",
    "interregnum_core",
    "interregnum_linux",
    "interregnum_net",
    "interregnum_sim",
    "interregnum_tokio",
    "lock_api",
    "mio",
    "parking_lot",
    "parking_lot_core",
    "std",
    "tokio",
    "tracing",
    "tracing_core",
];
/// An inlined function may lack the name of its crate, but then has its file.
const RUNTIME_FOLDERS: [&str; 6] =
    ["/rustc/", "library/std/", "/tokio-1.", "/tracing-", "/futures-", "/include/c++/"];

/// A call of a function.
#[derive(Clone, Debug, Default)]
#[non_exhaustive]
pub struct Frame {
    /// The name of the function, with its modules.
    pub function: String,
    /// The file and the line, as in `/home/me/src/main.rs:40`. It is empty without debug information.
    pub place: String,
    /// True if it belongs to the C library or its like.
    pub is_in_system_library: bool,
}

impl Frame {
    /// Returns true if the function belongs to a library that implements waits, and not to the user.
    #[must_use]
    pub fn is_runtime(&self) -> bool {
        let path = self.function.trim_start_matches(['<', '&']).trim_start_matches("mut ");
        let first_name = path.split([':', ' ', '<']).next().unwrap_or_default();
        // In `<F as Future>::poll`, a trait is implemented for any type.
        let is_generic =
            self.function.starts_with('<') && !path[first_name.len()..].starts_with("::");
        self.is_in_system_library
            || is_generic
            || first_name.is_empty()
            || first_name.starts_with("_start")
            || RUNTIME_CRATES.contains(&first_name)
            || RUNTIME_FOLDERS.iter().any(|folder| self.place.contains(folder))
    }
}

/// Returns the path of a function without its closures and generic arguments. Those name other types, which would mislead: a
/// `Timeout<MutexFuture>` waits for a timer.
fn plain_name(function: &str) -> String {
    let mut name = String::new();
    let mut depth = 0_usize;
    for sign in function.replace("->", "→").chars() {
        let follows_name = name.ends_with(|last: char| last.is_alphanumeric() || last == ':');
        match sign {
            '<' if depth > 0 || follows_name && !name.ends_with("operator") => depth += 1,
            '>' if depth > 0 => depth -= 1,
            _ if depth == 0 => name.push(sign),
            _ => {}
        }
    }
    // A method of a type is written `<Type>::method`.
    if name.starts_with('<') && !name.contains(" as ") {
        name = name.replacen(['<', '>'], "", 2);
    }
    let is_kept = |part: &&str| {
        !part.is_empty()
            && !part.trim_start_matches('{').starts_with("closure#")
            && *part != "{{closure}}"
    };
    Vec::from_iter(name.split("::").filter(is_kept)).join("::").replace('→', "->")
}

/// Returns the last folder and the name of a file. The rest differs between computers.
#[must_use]
pub fn short_path(path: &str) -> &str {
    path.rmatch_indices('/').nth(1).map_or(path, |(index, _)| &path[index + 1..])
}

/// Describes the innermost functions of the user. The stack begins with its innermost frame.
#[must_use]
pub fn frames_of_user(stack: &[Frame]) -> Vec<String> {
    let mut described = Vec::new();
    for frame in stack.iter().filter(|frame| !frame.is_runtime()) {
        let function = plain_name(&frame.function);
        let text = match short_path(&frame.place) {
            "" => format!("`{function:.100}`"),
            place => format!("`{function:.100}` at {place}"),
        };
        if described.len() < MAX_FRAMES && described.last() != Some(&text) {
            described.push(text);
        }
    }
    described
}

/// Returns what the functions inside those of the user wait for, if their names tell.
#[must_use]
pub fn awaited_in(stack: &[Frame]) -> Option<Awaited> {
    let count = stack.iter().take_while(|frame| frame.is_runtime()).count();
    // Without a function of the user, the outer frames are those that have started the task.
    let is_start = |frame: &&Frame| frame.function.contains("runtime::task::core");
    let inner = Vec::from_iter(stack[..count].iter().take_while(|frame| !is_start(frame)));
    // A channel may be built on a lock, so the outermost function decides.
    inner.iter().rev().find_map(|frame| awaited_by(&plain_name(&frame.function)))
}

fn awaited_by(function: &str) -> Option<Awaited> {
    let has = |parts: &[&str]| parts.iter().any(|part| function.contains(part));
    let is_channel = has(&["mpsc::", "mpmc::", "broadcast::", "crossbeam_channel::"]);
    let task = |words: &str| Awaited::Task(words.to_owned());
    let signal = |words: &str| Awaited::Signal(words.to_owned());
    let work = |words: &str| Awaited::Work(words.to_owned());
    Some(match function {
        _ if has(&["interregnum_tokio::node"]) => work("a call or a message of the test"),
        _ if has(&["interregnum_tokio::disk"]) => work("its disk"),
        _ if has(&["time::sleep::", "time::interval::", "time::entry::"]) => Awaited::Timer,
        _ if is_channel && has(&["Sender", "::send"]) => task("room in a full channel"),
        _ if is_channel => work("a message on a channel"),
        _ if has(&["oneshot::"]) => task("an answer on a `oneshot` channel"),
        _ if has(&["sync::watch::"]) => work("a change of a `watch` channel"),
        _ if has(&["sync::notify::"]) => signal("a `Notify`"),
        _ if has(&["condvar::", "pthread_cond_"]) => signal("a condition variable"),
        _ if has(&["rwlock::", "pthread_rwlock_"]) => task("a read-write lock"),
        _ if has(&["mutex::", "pthread_mutex_"]) => task("a mutex"),
        _ if has(&["sync::semaphore::", "sem_wait", "sem_clockwait"]) => task("a semaphore"),
        _ if has(&["batch_semaphore::"]) => task("a lock, a permit or room in a channel"),
        _ if has(&["JoinHandle", "JoinSet", "JoinInner", "pthread_join"]) => {
            signal("the end of another task or thread")
        }
        _ if has(&["TcpListener"]) => work("a new connection"),
        _ if has(&["TcpStream::connect", "TcpSocket::connect"]) => {
            work("its connection to be made")
        }
        _ if has(&["poll_write", "write_all::", "::writable"]) => Awaited::Room(None),
        _ if has(&["poll_read", "io::util::read", "::readable", "UdpSocket::recv"]) => {
            Awaited::Bytes(None)
        }
        _ => return None,
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_name_loses_its_generic_arguments_and_its_closures() {
        let names = [
            ("<net::TcpStream>::connect::<fn() -> u8>::{closure#0}", "net::TcpStream::connect"),
            (
                "<time::Timeout<<mutex::Mutex<u8>>::lock::{closure#0}> as Future>::poll",
                "<time::Timeout as Future>::poll",
            ),
            ("mpsc::Sender<T>::send::{{closure}}", "mpsc::Sender::send"),
            ("Log::operator<<(int)", "Log::operator<<(int)"),
        ];
        for (function, expected) in names {
            assert_eq!(plain_name(function), expected);
        }
    }
}
