//! Reduced runs of the swarms. The field `why` of each file says what must hold.

use crate::support::{decode, from_file, held};

#[test]
fn the_reduced_runs_hold() {
    for text in [
        include_str!("regressions/absent-after-snapshot.json"),
        include_str!("regressions/disk-error-in-pause.json"),
        include_str!("regressions/late-orders.json"),
        include_str!("regressions/lost-duel.json"),
        include_str!("regressions/overtaken-heartbeats.json"),
        include_str!("regressions/overtaken-reports.json"),
        include_str!("regressions/release-after-failover.json"),
        include_str!("regressions/sick-assignee.json"),
        include_str!("regressions/slow-processor.json"),
    ] {
        let scenario = from_file(text);
        held(&scenario, decode(&scenario).seed.unwrap().0);
    }
}
