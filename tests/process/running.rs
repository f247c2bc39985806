//! A child process that cannot outlive its test. The tests of other crates include this file, too.

use std::ops::{Deref, DerefMut};
use std::process::{Child, Command};

/// A child process that is killed when this value is dropped. A plain [`Child`] would go on after its test has panicked,
/// and many tests start endless runs.
pub(crate) struct Running(Child);

impl Running {
    #[track_caller]
    pub(crate) fn start(command: &mut Command) -> Self {
        match command.spawn() {
            Ok(child) => Self(child),
            Err(error) => panic!("cannot start {command:?}: {error}"),
        }
    }
}

impl Deref for Running {
    type Target = Child;

    fn deref(&self) -> &Child {
        &self.0
    }
}

impl DerefMut for Running {
    fn deref_mut(&mut self) -> &mut Child {
        &mut self.0
    }
}

impl Drop for Running {
    fn drop(&mut self) {
        // Both calls do nothing if the test has already waited for the process.
        let _ = self.0.kill();
        let _ = self.0.wait();
    }
}
