//! Turns the lines that the SDKs of Antithesis and `interregnum-assertions` write into assertions of the simulator.
//!
//! An SDK reports each assertion when it is first true and when it is first false. Most also list all assertions of a program at its
//! start, in lines whose `hit` is false.

use super::facts::{Action, report};
use super::machine::Process;
use super::run::with_run;
use crate::kernel::files::ASSERTIONS_PATH;
use crate::node::checks::coverage::note_own_check;
use crate::node::logs::lines::{MAX_SHOWN_CHARS, OpenLine, escaped};
use interregnum_core::{Assertion, Context};
use interregnum_sim::check::Property;
use interregnum_sim::scenario::Duration;
use regex_lite::{Captures, Regex};
use serde::Deserialize;
use serde_json::Value;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::LazyLock;

/// The variable that tells an SDK where to write.
pub(crate) const OUTPUT_VARIABLE: &str = "ANTITHESIS_SDK_LOCAL_OUTPUT";
/// The variable that tells `interregnum-assertions` the name of the planted bug.
pub(super) const BUG_VARIABLE: &str = "INTERREGNUM_PLANTED_BUG";
/// The SDK for Python prints this on the standard output, which a client otherwise has only for its replies.
pub(super) const SDK_GREETING: &[u8] = b"Assertion output will be sent to: ";

/// The most different messages in one life. Each becomes a property, whose memory is never freed.
const MAX_MESSAGES: usize = 2_000;
/// Longer messages are cut.
const MAX_MESSAGE_CHARS: usize = 200;
const MAX_DETAILS_CHARS: usize = 2_000;

/// Lines without an assertion have the SDK's version, events, or hints for a search.
#[derive(Default, Deserialize)]
#[serde(expecting = "a JSON object")]
struct SdkLine {
    antithesis_assert: Option<SdkAssertion>,
    /// True if `has_bug` has returned true.
    #[serde(default)]
    interregnum_bug_acts: bool,
    antithesis_setup: Option<Setup>,
    /// The script in `ANTITHESIS_STOP_FAULTS` writes this.
    interregnum_stop_faults: Option<Duration>,
}

#[derive(Deserialize)]
struct Setup {
    status: Option<String>,
}

#[derive(Deserialize)]
struct SdkAssertion {
    assert_type: AssertType,
    message: String,
    /// The SDK for Python writes any value that the program has passed. That for JavaScript leaves `undefined` out.
    #[serde(default)]
    condition: Value,
    hit: bool,
    /// False for `AlwaysOrUnreachable` and `Unreachable`.
    must_hit: bool,
    location: Option<Location>,
    #[serde(default)]
    details: Value,
}

#[derive(Clone, Copy, Deserialize)]
#[serde(rename_all = "lowercase")]
enum AssertType {
    Always,
    Sometimes,
    Reachability,
}

#[derive(Deserialize)]
struct Location {
    file: Option<String>,
    begin_line: Option<i64>,
}

/// The reader for one life of a node.
#[derive(Default)]
pub(super) struct Assertions {
    /// Each thread has its own, because the SDK for Rust writes a line in several calls without a lock.
    open_lines: BTreeMap<libc::c_int, OpenLine>,
    messages: BTreeSet<String>,
    pub(super) is_setup_complete: bool,
}

impl Assertions {
    /// Judges the lines that these bytes complete. An error continues the name of the node.
    pub(super) fn append(
        &mut self,
        thread: libc::c_int,
        bytes: &[u8],
        cx: &mut Context<'_, Process>,
    ) -> Result<(), String> {
        for line in self.open_lines.entry(thread).or_default().append(bytes) {
            let line = parse(&String::from_utf8_lossy(&line))?;
            if line.interregnum_bug_acts
                && let Some(bug) = cx.preview().planted_bug
            {
                cx.has_bug(bug);
            }
            let status = line.antithesis_setup.and_then(|setup| setup.status);
            self.is_setup_complete |= status.as_deref() == Some("complete");
            if let Some(Duration(length)) = line.interregnum_stop_faults {
                with_run(|run| run.agenda.request_fault_break(length));
            }
            let Some(assertion) = line.antithesis_assert else { continue };
            let message = escaped(&assertion.message, MAX_MESSAGE_CHARS);
            self.messages.insert(message.clone());
            if self.messages.len() > MAX_MESSAGES {
                return Err(format!(
                    "has assertions with more than {MAX_MESSAGES} different messages, which is the limit. The last \
                     one is `{message}`; values that vary belong in the details"
                ));
            }
            assertion.judge(&message, cx);
        }
        Ok(())
    }
}

/// Fails if a line that a preparation has written holds a false assertion. The error continues the name of the program.
pub(crate) fn require_true(line: &[u8]) -> Result<(), String> {
    let Some(assertion) = parse(&String::from_utf8_lossy(line))?.antithesis_assert else {
        return Ok(());
    };
    let is_violated = match assertion.assert_type {
        AssertType::Always => !is_truthy(&assertion.condition),
        AssertType::Reachability => !assertion.must_hit,
        AssertType::Sometimes => false,
    };
    if assertion.hit && is_violated {
        return Err(format!("violates `{}`", escaped(&assertion.message, MAX_MESSAGE_CHARS)));
    }
    Ok(())
}

/// A line that cannot be read is an error, because it may hold a false assertion.
fn parse(line: &str) -> Result<SdkLine, String> {
    if line.trim().is_empty() {
        return Ok(SdkLine::default());
    }
    match serde_json::from_str::<SdkLine>(&to_strict_json(line)) {
        Ok(parsed) => Ok(parsed),
        Err(error) => Err(format!(
            "writes a line to {ASSERTIONS_PATH} that is not in the format of Antithesis: {}. The line is `{}`. To \
             ignore the program's assertions, set {OUTPUT_VARIABLE} to /dev/null in its environment",
            escaped(&error.to_string(), MAX_SHOWN_CHARS),
            escaped(line, MAX_SHOWN_CHARS)
        )),
    }
}

/// Turns into text what Python or C++ writes and `serde_json` refuses: numbers that are not finite, and lone surrogates, which
/// stand for the bytes of a file name that is not UTF-8.
fn to_strict_json(line: &str) -> String {
    static TOKEN: LazyLock<Regex> = LazyLock::new(|| {
        let surrogates = r"\\ud[89ab]..\\ud[c-f]..|(?<lone>\\ud[89a-f]..)";
        Regex::new(&format!(r#"(?i:{surrogates})|\\.|"|NaN|-?Infinity|-?(?:inf|nan)"#))
            .expect("it is valid")
    });
    let mut is_in_text = false;
    let strict = TOKEN.replace_all(line, |found: &Captures<'_>| {
        let token = &found[0];
        if token == "\"" {
            is_in_text = !is_in_text;
        } else if found.name("lone").is_some() {
            return format!("\\{token}");
        } else if !is_in_text {
            return format!("\"{token}\"");
        }
        token.to_owned()
    });
    strict.into_owned()
}

/// Returns true if Python takes this value as true.
fn is_truthy(condition: &Value) -> bool {
    match condition {
        Value::Null => false,
        Value::Bool(is_true) => *is_true,
        Value::Number(number) => number.as_f64() != Some(0.0),
        Value::String(text) => !text.is_empty(),
        Value::Array(items) => !items.is_empty(),
        Value::Object(fields) => !fields.is_empty(),
    }
}

impl SdkAssertion {
    fn judge(self, message: &str, cx: &mut Context<'_, Process>) {
        let is_true = is_truthy(&self.condition);
        match self.assert_type {
            AssertType::Sometimes => sometimes(self.hit && is_true, message, cx),
            AssertType::Reachability if self.must_hit => sometimes(self.hit, message, cx),
            AssertType::Reachability => self.require(false, message, "it is reached", cx),
            AssertType::Always => {
                if self.must_hit {
                    sometimes(self.hit, &format!("{message} (is reached)"), cx);
                }
                self.require(is_true, message, "it is false", cx);
            }
        }
    }

    fn require(mut self, holds: bool, message: &str, fault: &str, cx: &mut Context<'_, Process>) {
        if !self.hit {
            return;
        }
        let name = lasting_name(Assertion::Always, message);
        // This only counts the assertion. The supervisor reports a failure, because it can add the location and the details.
        cx.always(true, name);
        note_own_check();
        if holds {
            return;
        }
        let mut what = fault.to_owned();
        if let Some(Location { file: Some(file), begin_line }) = &self.location {
            what += &format!(" at {}", escaped(file, MAX_SHOWN_CHARS));
            if let Some(line) = begin_line {
                what += &format!(":{line}");
            }
        }
        // The order of fields must not depend on the features of `serde_json`.
        self.details.sort_all_objects();
        let details = self.details.to_string();
        if details != "null" && details != "{}" {
            what += &format!(", with the details {}", escaped(&details, MAX_DETAILS_CHARS));
        }
        report(Action::Violated { name, what }, cx);
    }
}

fn sometimes(is_true: bool, message: &str, cx: &mut Context<'_, Process>) {
    cx.sometimes(is_true, lasting_name(Assertion::Sometimes, message));
}

/// Returns the copy of a name with which the id of its property ends, so that no second one is kept.
fn lasting_name(kind: Assertion, name: &str) -> &'static str {
    let id = Property::of_assertion(kind, name).id;
    &id[id.len() - name.len()..]
}
