//! Tests of `regent` with real processes on loopback addresses.

#![cfg(target_os = "linux")]

mod founding;
mod leading;
mod operators;
mod recording;
mod schedules;
mod support;
mod trials;
mod upgrade;
