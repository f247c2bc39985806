//! Items for the other crates of this project. They may change in any release.

pub use crate::run::chronicle::{Chronicle, Chronicler, Entry};
