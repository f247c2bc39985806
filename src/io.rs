//! The output of the command. Results go to standard output, everything else to standard error.

use crate::args::Color;
use crate::exit::{CliResult, Exit};
use crate::files::plain_io_error;
use interregnum_reports::terminal::{self, TerminalStyle};
use std::io::{self, BufWriter, ErrorKind, IsTerminal, Write};
use std::path::Path;

/// The two output streams of the command.
pub struct Io {
    stdout: Box<dyn Write + Send>,
    stderr: Box<dyn Write + Send>,
    stdout_style: TerminalStyle,
    stderr_style: TerminalStyle,
    is_stdout_terminal: bool,
    is_stderr_terminal: bool,
    /// True if these are the streams of this process. Only then does the command handle signals.
    uses_process_streams: bool,
    stdout_state: StdoutState,
    /// The worst exit code of the errors after which the command went on.
    error_exit: Exit,
}

/// The state of standard output.
#[derive(Clone, Copy, PartialEq, Eq)]
enum StdoutState {
    Open,
    /// The reader has closed it, as `head` does. That is no error.
    Closed,
    /// Writing failed.
    Failed,
}

impl Io {
    /// Returns the streams of this process.
    #[must_use]
    pub fn standard_streams() -> Self {
        let width = |terminal| if terminal { terminal_width() } else { TerminalStyle::PLAIN.width };
        let is_stdout_terminal = io::stdout().is_terminal();
        let is_stderr_terminal = io::stderr().is_terminal();
        Self {
            stdout_style: TerminalStyle { color: false, width: width(is_stdout_terminal) },
            stderr_style: TerminalStyle { color: false, width: width(is_stderr_terminal) },
            is_stdout_terminal,
            is_stderr_terminal,
            uses_process_streams: true,
            ..Self::new(Box::new(BufWriter::new(io::stdout())), Box::new(io::stderr()))
        }
    }

    /// Returns other streams. They are not terminals, and signals are not handled.
    #[must_use]
    pub fn new(stdout: Box<dyn Write + Send>, stderr: Box<dyn Write + Send>) -> Self {
        Self {
            stdout,
            stderr,
            stdout_style: TerminalStyle::PLAIN,
            stderr_style: TerminalStyle::PLAIN,
            is_stdout_terminal: false,
            is_stderr_terminal: false,
            uses_process_streams: false,
            stdout_state: StdoutState::Open,
            error_exit: Exit::Passed,
        }
    }

    /// Decides whether to use colours, from the option, the environment and the terminal.
    pub(crate) fn set_color(&mut self, color: Color) {
        let decide = |auto: anstream::ColorChoice| match color {
            Color::Always => true,
            Color::Never => false,
            Color::Auto => auto != anstream::ColorChoice::Never,
        };
        if self.uses_process_streams || color == Color::Always {
            self.stdout_style.color = decide(anstream::AutoStream::choice(&io::stdout()));
            self.stderr_style.color = decide(anstream::AutoStream::choice(&io::stderr()));
        }
    }

    /// Returns the width and colours for standard output.
    pub(crate) const fn style(&self) -> TerminalStyle {
        self.stdout_style
    }

    /// Returns the width and colours for lists. If standard output is not a terminal, their lines are not wrapped.
    pub(crate) const fn list_style(&self) -> TerminalStyle {
        if self.is_stdout_terminal { self.stdout_style } else { self.stdout_style.unwrapped() }
    }

    /// Returns the width and colours for standard error.
    pub(crate) const fn stderr_style(&self) -> TerminalStyle {
        self.stderr_style
    }

    pub(crate) const fn is_stderr_terminal(&self) -> bool {
        self.is_stderr_terminal
    }

    pub(crate) const fn handles_signals(&self) -> bool {
        self.uses_process_streams
    }

    /// Returns true if the reader has closed standard output, or if writing to it failed.
    pub(crate) fn is_stdout_unusable(&self) -> bool {
        self.stdout_state != StdoutState::Open
    }

    /// Writes whole lines to standard output.
    pub(crate) fn print(&mut self, text: &str) {
        self.print_verbatim(&without_runner_commands(text));
    }

    /// Writes to standard output, even lines that GitHub's runner takes for commands.
    pub(crate) fn print_verbatim(&mut self, text: &str) {
        // `stdout_state` remembers a failure. Reports in files are still written.
        let _ = self.write_all(text.as_bytes());
    }

    /// Writes to standard error. Failures are ignored.
    pub(crate) fn print_note(&mut self, text: &str) {
        let text = without_runner_commands(text).replace("##[", "##·[");
        let _ = self.stderr.write_all(text.as_bytes());
        let _ = self.stderr.flush();
    }

    /// Writes one line to standard error. It may contain file names and other text of users.
    pub(crate) fn print_note_line(&mut self, line: &str) {
        self.print_note(&format!("{}\n", self.stderr_style.printable(line)));
    }

    pub(crate) fn print_report_path(&mut self, page: &Path) {
        // If both streams are the same terminal, earlier results must appear first.
        self.flush();
        self.print_note_line(&format!("report: {}", page.display()));
    }

    /// Prints a failure and the command line that repeats it while other runs go on, so that it is known even if the
    /// command is killed.
    pub(crate) fn print_failure(&mut self, run_name: &str, reason: &str, replay: &str) {
        self.flush();
        self.print_note(&terminal::short_failure(self.stderr_style, run_name, reason, replay));
    }

    /// Prints an error message of one line on standard error.
    pub(crate) fn print_error(&mut self, line: &str) {
        self.print_error_lines(&[line]);
    }

    /// Prints an error message on standard error. A line break within a line, as in a file name, is replaced.
    pub(crate) fn print_error_lines(&mut self, lines: &[impl AsRef<str>]) {
        // If both streams are the same terminal, earlier results must appear first.
        self.flush();
        let label = if self.stderr_style.color { "\u{1b}[1;31merror:\u{1b}[0m" } else { "error:" };
        let lines: Vec<_> =
            lines.iter().map(|line| self.stderr_style.printable(line.as_ref())).collect();
        self.print_note(&format!("{label} {}\n", lines.join("\n")));
    }

    /// Prints an error after which the command goes on. It will end with `exit`, or with a worse code.
    pub(crate) fn fail(&mut self, exit: Exit, line: &str) {
        self.print_error(line);
        self.error_exit = self.error_exit.or_worse(exit);
    }

    /// Writes out buffered results.
    pub(crate) fn flush(&mut self) {
        let _ = Write::flush(self);
    }

    /// Prints the error that ended a command, if any, and writes out its results. Returns the worst of all exit codes.
    pub(crate) fn finish(&mut self, result: CliResult) -> Exit {
        let exit = result.unwrap_or_else(|error| {
            if let Some(message) = &error.message {
                self.print_error(message);
            }
            error.exit
        });
        self.flush();
        if self.stdout_state == StdoutState::Failed {
            self.error_exit = self.error_exit.or_worse(Exit::Usage);
        }
        exit.or_worse(std::mem::replace(&mut self.error_exit, Exit::Passed))
    }

    /// Prints the output of the argument parser: help, the version or an error.
    pub(crate) fn print_parser_output(&mut self, error: &clap::Error) -> Exit {
        let text = error.render();
        if error.use_stderr() {
            for line in text.to_string().lines() {
                self.print_note_line(line);
            }
            Exit::Usage
        } else {
            self.print(&text.to_string());
            self.finish(Ok(Exit::Passed))
        }
    }

    /// Remembers a failure of standard output, and prints it unless the reader has closed the stream. The command goes
    /// on, so that it can write its reports.
    fn record_failure(&mut self, error: &io::Error) {
        self.stdout_state = StdoutState::Closed;
        if error.kind() != ErrorKind::BrokenPipe {
            self.stdout_state = StdoutState::Failed;
            let reason = plain_io_error(error);
            self.print_error(&format!(
                "cannot write the results: {reason}; write to another place, or use --out"
            ));
        }
    }
}

/// Standard output. Once it is closed, further output is discarded.
impl Write for Io {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        if self.stdout_state == StdoutState::Open
            && let Err(error) = self.stdout.write_all(bytes)
        {
            self.record_failure(&error);
        }
        Ok(bytes.len())
    }

    fn flush(&mut self) -> io::Result<()> {
        if self.stdout_state == StdoutState::Open
            && let Err(error) = self.stdout.flush()
        {
            self.record_failure(&error);
        }
        Ok(())
    }
}

/// Breaks up `::` at the beginning of lines, where GitHub's runner takes it for a command. A file name or a title may
/// begin so, and a table may wrap any text there.
fn without_runner_commands(text: &str) -> String {
    let guard = |line: &str| match line.trim_start().starts_with("::") {
        true => line.replacen("::", ":·:", 1),
        false => line.to_owned(),
    };
    text.split_inclusive('\n').map(guard).collect()
}

/// Returns the width of the terminal, limited to 60 to 120 columns for legibility.
fn terminal_width() -> u16 {
    let (_, columns) = console::Term::stdout().size();
    columns.clamp(60, 120)
}
