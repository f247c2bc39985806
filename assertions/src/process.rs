//! The calls of a real process that runs as a node. They reach the simulator as lines in the format of Antithesis, which
//! `testkit/linux/src/node/life/assertions.rs` reads.

use std::collections::BTreeSet;
use std::fs::File;
use std::io::Write;
use std::panic::Location;
use std::sync::{LazyLock, Mutex, PoisonError};
use std::{env, process};

/// Only a simulated node has this file.
const DEVICE: &str = "/dev/assertions";

#[inline]
pub(crate) fn is_node() -> bool {
    static IS_NODE: LazyLock<bool> = LazyLock::new(|| {
        env::var_os("ANTITHESIS_SDK_LOCAL_OUTPUT").is_some_and(|path| path == DEVICE)
    });
    *IS_NODE
}

#[cold]
#[track_caller]
pub(crate) fn assert(kind: &'static str, condition: bool, name: &'static str) {
    let place = Location::caller();
    let is_reported = report_once((kind, name, condition), || {
        let message = quoted(name);
        let location =
            format!(r#"{{"file":{},"begin_line":{}}}"#, quoted(place.file()), place.line());
        let result = format!(r#""hit":true,"must_hit":false,"condition":{condition}"#);
        format!(
            r#"{{"antithesis_assert":{{"assert_type":"{kind}","message":{message},"location":{location},{result}}}}}"#
        )
    });
    // The process may have used up its descriptors. That must not hide a failure.
    if !is_reported && kind == "always" && !condition {
        eprintln!("`always: {name}` is false at {place}, and {DEVICE} cannot be written");
        process::abort();
    }
}

#[cold]
pub(crate) fn has_bug(name: &'static str) -> bool {
    let is_planted = env::var_os("INTERREGNUM_PLANTED_BUG").is_some_and(|planted| planted == name);
    if is_planted {
        report_once(("bug", name, true), || r#"{"interregnum_bug_acts":true}"#.to_owned());
    }
    is_planted
}

/// The kind of a call, its name and its result.
type Call = (&'static str, &'static str, bool);

/// Writes the line for a call only once, because the output of a node is limited. Returns false if the write has failed.
fn report_once(call: Call, line: impl FnOnce() -> String) -> bool {
    static REPORTED: Mutex<BTreeSet<Call>> = Mutex::new(BTreeSet::new());
    // The lock is not held during system calls, because another thread may fork then.
    let reported = || REPORTED.lock().unwrap_or_else(PoisonError::into_inner);
    if reported().contains(&call) {
        return true;
    }
    let Ok(mut device) = File::options().append(true).open(DEVICE) else { return false };
    if device.write_all((line() + "\n").as_bytes()).is_err() {
        return false;
    }
    reported().insert(call);
    true
}

/// Returns a text as a string of JSON.
fn quoted(text: &str) -> String {
    let mut json = String::from('"');
    for character in text.chars() {
        if character.is_control() || matches!(character, '"' | '\\') {
            json += &format!("\\u{:04x}", u32::from(character));
        } else {
            json.push(character);
        }
    }
    json + "\""
}
