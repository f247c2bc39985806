//! A sync that outlives its process must not take an error that is meant for the next life.

use crate::small_system::{Small, SmallMachine};
use crate::support::{prepare, scenario_of, trace};
use interregnum_sim::prelude::*;
use serde_json::json;

/// Syncs at these milliseconds after its start. Every sync takes 100 ms.
#[derive(Debug)]
struct Writer;

#[machine]
impl Machine for Writer {
    type Timer = u64;
    type Record = u8;
    type Ticket = u64;

    fn boot((): &(), image: &DiskImage<u8>, cx: &mut Context<'_, Self>) -> Self {
        let place = DiskPlace::local(0, 0);
        let has_read_record = image.record(place).is_some();
        if !has_read_record {
            cx.write(place, 1);
        }
        for millis in if has_read_record { vec![200] } else { vec![1, 20] } {
            cx.arm(millis, Window::exactly(Span::millis(millis)));
        }
        Self
    }

    fn step(&mut self, (): &(), input: Input<Self>, cx: &mut Context<'_, Self>) {
        if let Input::Timer(millis) = input {
            cx.sync(Volume::Local(0), millis);
        }
    }
}

impl SmallMachine for Writer {}

/// The first life has two syncs under way when it crashes. The second life reads the record from the cache. Then the
/// first sync loses the record, and the second one ends. The sync of the second life must fail.
#[test]
fn a_sync_of_an_earlier_life_leaves_the_error_to_the_present_one() {
    let node = json!({ "node": 0 });
    let fields = json!({
        "disks": { "sync": { "min": "100ms", "mean": "100ms" } },
        "faults": [
            { "at": "30ms", "for": "10ms", "crash": { "target": node } },
            { "at": "100ms", "for": "1s", "disk_error": { "target": node, "ratio": "50%", "only": "sync" } },
        ],
    });
    let prepared = prepare(Small::<Writer>::of(()), &scenario_of(1, fields));
    let mut runs_with_loss = 0;
    for seed in 0..100 {
        let (_, lines) = trace(&*prepared, seed);
        if lines.iter().any(|line| line.kind == "forgotten") {
            runs_with_loss += 1;
            let result = lines.iter().find(|line| line.kind == "disk-done").unwrap();
            assert_eq!(result.what, "Failed(Io) 200", "seed {seed}");
        }
    }
    assert!(runs_with_loss > 10, "{runs_with_loss}");
}
