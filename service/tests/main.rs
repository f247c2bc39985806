//! Tests of `regent` with real processes on loopback addresses.

#![cfg(target_os = "linux")]

mod bad_days;
mod containers;
mod cron;
mod damage;
mod founding;
mod leading;
mod maintenance;
mod members;
mod network;
mod operators;
mod recording;
mod replacements;
mod schedules;
mod stored;
mod support;
mod trials;
mod upgrade;
mod without_cgroups;
