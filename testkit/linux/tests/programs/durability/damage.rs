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

#[test]
fn damage_to_the_last_sector_leaves_the_length_of_the_file() {
    let shell = |line: &str| Program::new("/bin/sh").args(["-c", line]);
    let first = shell(
        "echo one > f; sync; sleep 0.2; echo two >> f; sync; echo owt 1<> f; exec sleep 1000",
    );
    let program = first.upgraded_in_life(2, shell("stat -c %s f; exec sleep 1000"));
    let torn = during(Fault::torn_write(Target::All), 1000, 10).losing(["*"]);
    assert_eq!(printed(&program, &[torn]), "8");
    for fault in [
        Fault::rot(Target::All, 100).at(Span::millis(500)),
        during(Fault::lost_write(Target::All, 100), 100, 400),
    ] {
        assert_eq!(printed(&program, &[fault, total_loss()]), "8");
    }
}

#[test]
fn a_misdirected_append_leaves_zeros_until_it_is_written_again() {
    let first = "open f; write a; sync; sleep 200; write b; fsync";
    let program = scripts(first, "show f; open f; pwrite 1 c; fsync");
    let fault = during(Fault::misdirected_write(Target::All, 100), 100, 400);
    let faults = [fault, total_loss(), total_loss().at(Span::secs(2))];
    assert_eq!(printed(&program, &faults), "f=?0; f=?c");
}
