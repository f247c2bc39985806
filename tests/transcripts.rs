//! Compares the output of the command with recorded transcripts. To update them, run
//! `cargo build --workspace --example toy && TRYCMD=overwrite cargo test --workspace --test command transcripts`, and
//! review the changes.

#[test]
fn the_output_matches_the_transcripts() {
    trycmd::TestCases::new()
        .register_bin("interregnum", crate::process::toy_path())
        // The output must not depend on the terminal, the environment's seed or the CI system.
        .env("NO_COLOR", "1")
        .env("INTERREGNUM_SEED", "1")
        .env("GITHUB_STEP_SUMMARY", "")
        .env("RUST_BACKTRACE", "0")
        .case("tests/transcripts/*.trycmd");
}

/// These transcripts use built-in systems. They contain no runs, because the output of a run contains the version.
#[test]
fn errors_of_built_in_systems_match_the_transcripts() {
    trycmd::TestCases::new()
        .register_bin("interregnum", std::path::Path::new(env!("CARGO_BIN_EXE_interregnum")))
        .env("NO_COLOR", "1")
        .case("tests/transcripts/builtin/*.trycmd");
}
