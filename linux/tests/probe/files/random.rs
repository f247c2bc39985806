//! Random operations on a few names. They reach combinations that the other probes lack.

use super::status_of;
use libc::*;
use std::ffi::CStr;

pub(super) const PROBES: &[crate::Probe] = &[("files-random", operations)];

/// None of them leads out of the working folder, not even as the target of a link.
const PATHS: [&CStr; 10] =
    [c"a", c"b", c"c", c"a/", c"a/a", c"a/b", c"b/a", c"b/a/", c"a/a/a", c"./b/."];
const FLAGS: [c_int; 8] = [
    O_RDWR | O_CREAT,
    O_RDWR | O_CREAT | O_APPEND,
    O_RDWR | O_CREAT | O_EXCL,
    O_RDWR | O_TRUNC,
    O_RDWR,
    O_RDONLY,
    O_RDONLY | O_NOFOLLOW,
    O_RDONLY | O_DIRECTORY,
];

/// A linear congruential generator.
struct Random(u64);

impl Random {
    fn below(&mut self, bound: usize) -> usize {
        self.0 = self.0.wrapping_mul(6_364_136_223_846_793_005).wrapping_add(1);
        usize::try_from(self.0 >> 33).unwrap() % bound
    }
}

fn operations() {
    let mut random = Random(1);
    let mut file = -1;
    let mut lines = Vec::new();
    for _ in 0..1_500 {
        let path = PATHS[random.below(PATHS.len())];
        let other = PATHS[random.below(PATHS.len())];
        let operation = random.below(14);
        let result = match operation {
            0 => call!(SYS_mkdir, path, 0o755),
            1 | 2 => call!(SYS_rmdir, path),
            3 | 4 => call!(SYS_unlink, path),
            5 | 6 => call!(SYS_rename, path, other),
            7 => call!(SYS_link, path, other),
            8 => call!(SYS_symlink, path, other),
            9 => call!(SYS_access, path, F_OK),
            10 | 11 => {
                let new = call!(SYS_open, path, FLAGS[random.below(FLAGS.len())], 0o644);
                if new >= 0 {
                    call!(SYS_close, std::mem::replace(&mut file, new));
                }
                new
            }
            _ => change_content(file, &mut random),
        };
        lines.push(format!("{operation} {path:?} {other:?}: {result}"));
    }
    println!("{}", lines.join("\n"));
}

/// Returns a checksum of the file afterwards, or the error.
fn change_content(file: i64, random: &mut Random) -> i64 {
    let offset = random.below(3_000);
    let bytes = vec![u8::try_from(random.below(256)).unwrap(); 1 + random.below(1_200)];
    let result = match random.below(3) {
        0 => call!(SYS_ftruncate, file, offset),
        _ => call!(SYS_pwrite64, file, &*bytes, bytes.len(), offset),
    };
    if result < 0 {
        return result;
    }
    let mut content = [0_u8; 5_000];
    call!(SYS_pread64, file, &mut content, content.len(), 0);
    let sum: i64 = content.iter().zip(1..).map(|(byte, weight)| i64::from(*byte) * weight).sum();
    sum + status_of(file).st_size
}
