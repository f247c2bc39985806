//! Runs the probe that the first argument names. On other systems there are no probes, but the workspace must build.

fn main() {
    #[cfg(all(target_os = "linux", target_env = "gnu", target_arch = "x86_64"))]
    probes::run(&std::env::args().nth(1).expect("the first argument names a probe"));
}
