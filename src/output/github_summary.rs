//! Results for GitHub Actions: a summary in the file that the runner names, and annotations on standard output.

use crate::exit::Exit;
use crate::files::path_error;
use crate::io::Io;
use interregnum_reports::github::MAX_SUMMARY_BYTES;
use std::fs::File;
use std::io::{self, Write};
use std::path::{Path, PathBuf};

/// The environment variable with the path of the summary file.
const SUMMARY_VARIABLE: &str = "GITHUB_STEP_SUMMARY";

/// Appends the summary to the runner's file, and prints the annotations. Without a runner, prints the summary, too.
/// `summary` receives the number of bytes that are left in the file.
pub(crate) fn publish(
    io: &mut Io,
    heading: &str,
    summary: impl Fn(usize) -> String,
    annotations: &str,
) {
    // Some CI systems can only empty a variable, not unset it.
    let file = std::env::var_os(SUMMARY_VARIABLE).filter(|file| !file.is_empty());
    let Some(file) = file.map(PathBuf::from) else {
        io.print(&summary(MAX_SUMMARY_BYTES));
        return io.print_verbatim(annotations);
    };
    io.print_verbatim(annotations);
    if let Err(error) = append_summary(&file, &summary) {
        let advice = "must name a writable file, or be empty to print the summary";
        let error = path_error(&file, &error);
        return io.fail(Exit::Usage, &format!("{error}; {SUMMARY_VARIABLE} {advice}"));
    }
    // With an empty log, the command would seem to have done nothing.
    io.flush();
    io.print_note("added the results to the summary of this step\n");
    io.print_note_line(heading);
}

/// Appends the summary. Several commands of one step share the file and its limit.
fn append_summary(path: &Path, summary: impl Fn(usize) -> String) -> io::Result<()> {
    let mut file = File::options().create(true).append(true).open(path)?;
    let used_bytes = usize::try_from(file.metadata()?.len()).unwrap_or(usize::MAX);
    file.write_all(summary(MAX_SUMMARY_BYTES.saturating_sub(used_bytes)).as_bytes())
}
