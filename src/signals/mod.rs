//! Handles Ctrl-C and other signals.

#[cfg(unix)]
mod unix;
#[cfg(windows)]
mod windows;

#[cfg(unix)]
pub(crate) use unix::{catch_interrupts, end_after_ctrl_c, is_interrupted, survive_file_limit};
#[cfg(windows)]
pub(crate) use windows::{catch_interrupts, is_interrupted};
