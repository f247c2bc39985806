//! Tests with small systems of their own. They are one program, because each program takes seconds to link.

mod defects;
mod full_recovery;
mod misbehaviour;
mod old_syncs;
mod processes;
mod ready_made_checks;
mod recorded_transactions;
mod redirects;
mod restarts;
mod service;
mod small_system;
mod support;
mod toy;
mod two_phase;
