//! Runs probes.

/// Requires that a probe prints the same lines on the real kernel and, with several seeds, under the tracer.
#[track_caller]
pub(crate) fn same_as_on_linux(probe: &str) {
    unimplemented!("{probe}")
}

/// Returns the lines that a probe prints under the tracer, without faults. It must exit with 0.
#[track_caller]
pub(crate) fn printed_by(probe: &str, seed: u64) -> Vec<String> {
    unimplemented!("{probe} {seed}")
}

/// Returns the message with which a test of this probe fails.
#[track_caller]
pub(crate) fn failure_of(probe: &str) -> String {
    unimplemented!("{probe}")
}
