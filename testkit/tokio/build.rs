//! Says why the crate is empty on other systems. An error would keep the rest of a workspace from building.

fn main() {
    let needs = [("OS", "linux"), ("ENV", "gnu"), ("POINTER_WIDTH", "64")];
    let is_met = |(name, value)| {
        std::env::var(format!("CARGO_CFG_TARGET_{name}")).is_ok_and(|it| it == value)
    };
    if !needs.into_iter().all(is_met) {
        println!(
            "cargo::warning=tokio programs run only on 64-bit Linux with glibc: run their tests in a container"
        );
    }
    println!("cargo::rustc-check-cfg=cfg(tokio_unstable)");
    println!("cargo::rerun-if-changed=build.rs");
}
