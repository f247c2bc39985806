//! Random operations on a few files. They reach combinations that the other probes lack. The second argument is the seed.
//!
//! The output depends neither on the user nor on the kind of file system. So it has no sizes or link counts of folders, no
//! numbers of blocks or inodes, and no positions of holes.

/// Returns a description of a call with the values of its arguments, and its result.
macro_rules! attempt {
    ($name:ident $(, $argument:expr)*) => {{
        let arguments: &[String] = &[$(format!("{:?}", $argument)),*];
        let result = call!($name $(, $argument)*);
        format!("{}({}) = {result}", stringify!($name), arguments.join(", "))
    }};
}

mod content;
mod names;

use super::status_of;
use libc::*;

pub(super) const PROBES: &[crate::Probe] = &[("files-random", operations)];

const OPERATIONS: usize = 600;
/// Operations begin below this offset, and mappings have this length.
const SPAN_BYTES: usize = 3 * 4096;

/// A linear congruential generator.
pub(super) struct Random(pub(super) u64);

impl Random {
    pub(super) fn below(&mut self, bound: usize) -> usize {
        self.0 = self.0.wrapping_mul(6_364_136_223_846_793_005).wrapping_add(1);
        usize::try_from(self.0 >> 33).unwrap() % bound
    }

    fn choose<T: Copy>(&mut self, choices: &[T]) -> T {
        choices[self.below(choices.len())]
    }
}

/// An open file or folder, whose names may be gone.
#[derive(Clone, Copy)]
struct Handle {
    descriptor: i64,
    /// The address of a shared mapping of the file's start.
    mapping: Option<usize>,
}

impl Handle {
    const CLOSED: Self = Self { descriptor: -1, mapping: None };

    fn is_regular(self) -> bool {
        self.descriptor >= 0 && status_of(self.descriptor).st_mode & S_IFMT == S_IFREG
    }

    fn close(self) {
        call!(SYS_close, self.descriptor);
        if let Some(address) = self.mapping {
            call!(SYS_munmap, address, SPAN_BYTES);
        }
    }
}

fn operations() {
    let seed = std::env::args().nth(2).unwrap().parse().unwrap();
    let mut random = Random(seed);
    // Many changes of names leave few regular files open, so only some seeds make many.
    let names_percent = [10, 30, 70][usize::try_from(seed % 3).unwrap()];
    let mut handles = [Handle::CLOSED; 4];
    let mut lines = Vec::new();
    for _ in 0..OPERATIONS {
        let other = random.choose(&handles);
        let handle = &mut handles[random.below(4)];
        let line = if handle.descriptor < 0 || random.below(12) == 0 {
            names::open(&mut random, handle)
        } else if random.below(100) < names_percent {
            names::operate(&mut random, handle.descriptor)
        } else {
            content::operate(&mut random, handle, other)
        };
        lines.push(line);
    }
    println!("{}", lines.join("\n"));
}

fn describe_status(status: &stat) -> String {
    match status.st_mode & S_IFMT {
        S_IFDIR => "a folder".to_owned(),
        kind => format!("type {kind:o}, {} links, {} bytes", status.st_nlink, status.st_size),
    }
}
