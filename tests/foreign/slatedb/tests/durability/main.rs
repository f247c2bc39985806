//! SlateDB keeps all its data in an object store. A new writer fences the old one by creating the next object of the log.
#![cfg(all(target_os = "linux", target_env = "gnu"))]
#![expect(clippy::duplicate_mod, reason = "each release compiles the same programs")]

mod old_store;
mod property;
mod v0_13;
mod v0_18;
