//! The command for a protocol with two kinds of nodes, which `live` can run.

#[path = "../../examples/two_phase_commit.rs"]
mod two_phase_commit;

use interregnum_testkit::prelude::*;
use std::process::ExitCode;
use two_phase_commit::{Coordinator, Participant, simulation};

fn main() -> ExitCode {
    let hosted = Registration::of(simulation().named("commit"))
        .hosted_kind::<Coordinator>()
        .hosted_kind::<Participant>()
        .done();
    let partly_hosted = Registration::of(simulation().named("partly")).hosted_kind::<Coordinator>();
    let registry = Registry::new().with(hosted).with(partly_hosted.done());
    interregnum::run_program(&interregnum::program!(registry))
}
