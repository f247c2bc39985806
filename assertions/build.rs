//! Cargo accepts the field `links` only from a crate with a build script.

fn main() {
    println!("cargo::rerun-if-changed=build.rs");
}
