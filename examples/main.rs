//! Complete protocols with their tests. `cargo test --workspace --test examples` runs them.

mod blocks;
mod election;
mod lease;
mod numbers;
#[cfg(unix)]
mod own_host;
mod raft;
mod register;
mod retry_storm;
mod store_lease;
mod two_phase_commit;

#[test]
fn the_readme_shows_the_current_failure() {
    let mut test = std::process::Command::new(std::env::current_exe().unwrap());
    test.env("INTERREGNUM_BUG", "counts-old-votes").env("INTERREGNUM_SEED", "8");
    let output = test.arg("election::").output().unwrap();
    let output = String::from_utf8(output.stdout).unwrap();
    let readme = include_str!("../README.md");
    let shown = readme.rsplit("```text\n").next().unwrap().split("```").next().unwrap();
    assert!(shown.contains("← the planted bug acts") && output.contains(shown), "{output}");
}
