//! Large files, and the limits of a disk.

use super::*;

/// Its sectors would not fit on the disk, nor in the memory of most computers.
#[test]
fn a_sparse_file_of_64_gibibytes_survives_a_power_failure() {
    let last = (64_u64 << 21) - 1;
    let first = format!("open f; pwrite {last} a; fsync .; store {} b; msync MS_SYNC", last - 2);
    let program = scripts(&format!("{first}; store 0 c"), &format!("show f {}", last - 3));
    for level in LEVELS {
        assert_eq!(printed(&level(program.clone()), &[total_loss()]), "f=0b0a");
    }
}

#[test]
#[ignore = "takes a minute (.ci/nightly slow-tests)"]
fn a_disk_is_full_after_a_gibibyte() {
    let lines = lines_of(alone(probe("files-too-much")), 0);
    assert_eq!(Vec::from_iter(lines.iter().map(Line::text)), ["1073741824", "-28"]);
}

#[test]
#[ignore = "takes a minute (.ci/nightly slow-tests)"]
fn a_disk_is_full_after_100_000_files() {
    let lines = lines_of(alone(probe("files-too-many")), 0);
    let numbers = Vec::from_iter(lines.iter().map(|line| line.text().parse::<i32>().unwrap()));
    // The folders that each node begins with count, too.
    assert!(matches!(*numbers, [99_950..=100_000, -28, 0]), "{numbers:?}");
}
