//! Guesses from its words whether a line that a program has printed reports an error.

/// The characters at the start of a line in which errors and warnings are searched.
const MAX_CHARS: usize = 2_000;
/// A printed line with one of these is at least a warning.
const WARNING_WORDS: [&str; 5] = ["warn", "error", "fail", "exception", "cannot"];
/// The words with which common runtimes, sanitizers and servers begin to report their own end.
const FATAL_WORDS: [&str; 12] = [
    "panic",
    "fatal",
    "sigsegv",
    "sigabrt",
    "assertion",
    "sanitizer: ",
    "got signal",
    "crashed by signal",
    "segmentation fault",
    "terminate called",
    "unhandled exception",
    "exception in thread",
];

/// The severity of a line of a program.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Severity {
    /// The line shows no trouble.
    Ordinary,
    /// The line mentions trouble, such as `Errors so far: 0`.
    Warning,
    /// The line reports an error.
    Error,
    /// The line reports why the program ends.
    Fatal,
}

impl Severity {
    /// Returns true if a printed line is [`Self::Fatal`]. This is cheap enough for each line of a run.
    #[must_use]
    pub fn is_fatal(text: &str) -> bool {
        let text = text.to_ascii_lowercase();
        FATAL_WORDS.iter().any(|words| text.contains(words))
    }

    /// Guesses the severity of a printed line from its words.
    #[must_use]
    pub fn of(text: &str) -> Self {
        let start = format!("{text:.MAX_CHARS$}").to_lowercase();
        let mut words = start.split(|it: char| !it.is_alphabetic());
        if Self::is_fatal(text) {
            Self::Fatal
        } else if words.any(|word| word.ends_with("error") || word.ends_with("exception")) {
            Self::Error
        } else if WARNING_WORDS.iter().any(|word| start.contains(word)) {
            Self::Warning
        } else {
            Self::Ordinary
        }
    }
}
