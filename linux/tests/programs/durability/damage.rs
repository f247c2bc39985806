//! Sectors that are torn, decay or cannot be read.

use super::*;

const SETUP: &str = "open g; write cc; open f; write aaa; sync";

#[test]
fn a_torn_write_destroys_only_a_sector_that_is_being_written() {
    let program = scripts(&format!("{SETUP}; pwrite 1 b"), "show f; show g");
    let fault = during(Fault::torn_write(Target::All), 1000, 10);
    assert_outputs(&program, &[fault], &["f=a?a; g=cc", "f=aba; g=cc"]);
}

/// Returns the lines of a life that begins after damage to all sectors of `f`, and writes one of them again.
fn after_damage(fault: Fault) -> String {
    let program = scripts(SETUP, "show f; show g; open f; pwrite 1 b; fsync; show f");
    printed(&program, &[fault.at(Span::millis(500)).on_files("f"), power_failure()])
}

#[test]
fn a_rotten_sector_reads_as_noise_until_it_is_written() {
    assert_eq!(after_damage(Fault::rot(Target::All, 100)), "f=???; g=cc; f=?b?");
}

#[test]
fn a_bad_sector_gives_an_error_until_it_is_written() {
    assert_eq!(after_damage(Fault::bad_sector(Target::All, 100)), "f=!!!; g=cc; f=!b!");
}
