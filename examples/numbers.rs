//! A node gives out numbers, each only once.

use interregnum_testkit::prelude::*;
use std::collections::BTreeSet;

#[derive(Debug)]
struct Counter(Storage<Self>);

#[machine]
impl Machine for Counter {
    type Record = Stored<u64>;
    type Reply = u64;

    fn boot(_: &(), disk: &DiskImage<Self::Record>, cx: &mut Context<'_, Self>) -> Self {
        Self(Storage::open(disk, cx))
    }

    fn step(&mut self, _: &(), input: Input<Self>, cx: &mut Context<'_, Self>) {
        let Some(Input::Call { id, .. }) = self.0.step(input, cx) else { return };
        let number = self.0.value() + 1;
        self.0.set(number, cx);
        if cx.has_bug("replies-early") {
            cx.reply(id, number);
        } else {
            self.0.reply(id, number, cx); // Waits until the number is durable.
        }
    }
}

#[test]
fn numbers_are_unique() {
    Simulation::<Counter>::new(1, |_, _| ())
        .clients(2, |_| ())
        .reply_invariant("numbers are unique", BTreeSet::new(), |seen, _, n| seen.insert(*n))
        .planted_bugs(["replies-early"])
        .assert_holds(0..200);
}
