//! Two layers in one process. The lower layer's effects must come out wrapped, in order and on its own volume.
//! Only inputs for the lower layer may reach it.

use crate::harness::{A, Recorder, intact};
use interregnum_core::{
    CallId, Context, DiskImage, DiskOutcome, DiskPlace, DiskSlot, Input, Layered, Layers, Life,
    LocalTime, Machine, NodeId, NodePart, ProcessId, SlotContent, Span, Window, machine,
};
use std::num::NonZeroU32;
use std::ops::Range;

/// The lower layer: adds up the notices, and emits one effect of each kind for each notice.
#[derive(Debug, Default)]
struct Counter(u64);

#[machine]
impl Machine for Counter {
    type Message = u64;
    type Timer = u64;
    type Record = u64;
    type Ticket = u64;
    type Reply = u64;
    type Notice = u64;
    type Fact = u64;

    fn step(&mut self, (): &(), input: Input<Self>, cx: &mut Context<'_, Self>) {
        let Input::Notice { notice, .. } = input else { return };
        self.0 += notice;
        let count = self.0;
        let place = DiskPlace::local(0, 7);
        cx.send(ProcessId::main(NodeId(1)), count);
        cx.arm(count, Window::exactly(Span::millis(count)));
        cx.cancel(count);
        cx.read(place, count);
        cx.write_range(place, [count, count + 1]);
        cx.erase(place.volume, DiskSlot(1)..DiskSlot(3));
        cx.sync(place.volume, count);
        cx.reply(CallId(9), count);
        cx.notify(cx.me().part, count);
        cx.spawn(NodePart(2));
        cx.kill(NodePart(3));
        cx.watchdog(None);
        let sum = cx.now().0 + u64::from(cx.pick(NonZeroU32::MIN)) + u64::from(cx.life().0);
        cx.fact(sum);
        cx.probe("layers/inner");
        cx.halt("done");
    }
}

/// A value of either layer.
type Both = Layers<u64, u64>;

/// The upper layer. It passes on the inputs for the lower layer and ignores its own.
#[derive(Debug, Default)]
struct Stack(Counter);

#[machine]
impl Machine for Stack {
    type Message = Both;
    type Timer = Both;
    type Record = Both;
    type Ticket = Both;
    type Reply = Both;
    type Notice = Both;
    type Fact = Both;

    fn step(&mut self, (): &(), input: Input<Self>, cx: &mut Context<'_, Self>) {
        if let Ok(input) = Self::inward(input) {
            cx.layer(|cx| self.0.step(&(), input, cx));
        }
    }
}

impl Layered<Counter> for Stack {
    const VOLUMES: Range<u8> = 1..2;

    fn layer(&self) -> Option<&Counter> {
        Some(&self.0)
    }

    fn layer_config(config: &()) -> Option<&()> {
        Some(config)
    }
}

#[test]
fn every_effect_of_a_layer_reaches_the_host() {
    let mut host = Recorder::new(Some(LocalTime(40)), Life(600));
    let mut stack = Stack::default();
    for notice in [Layers::Upper(70), Layers::Lower(5)] {
        let input = Input::Notice { from: NodePart::MAIN, notice };
        stack.step(&(), input, &mut host.context(A));
    }
    assert_eq!(stack.0.0, 5);
    let expected = [
        "Send { to: n1, message: 5 }",
        "Arm { timer: 5, window: Window { min: 5ms, max: 5ms } }",
        "Cancel(5)",
        "Read { at: vol1#7, ticket: 5 }",
        "Write { at: vol1#7, records: Many([5, 6]) }",
        "Erase { volume: vol1, slots: #1..#3 }",
        "Sync { volume: vol1, ticket: 5 }",
        "Reply { call: call-0.9, reply: 5 }",
        "Notify { to: p0, notice: 5 }",
        "Spawn(p2)",
        "Kill(p3)",
        "Watchdog(None)",
        "Fact(640)",
        "Probe(\"layers/inner\")",
        "Halt(\"done\")",
    ];
    let effects: Vec<_> = host.effects.iter().map(|effect| format!("{effect:?}")).collect();
    assert_eq!(effects, expected);
}

#[test]
fn a_layer_sees_its_own_volumes_under_its_own_names() {
    let [mine, moved, foreign, not_mine] =
        [(1, 3), (1, 4), (1, 5), (0, 6)].map(|(volume, slot)| DiskPlace::local(volume, slot));
    let mut image = DiskImage::default();
    image.set(mine, intact(mine, Layers::Lower(8)));
    image.set(moved, intact(mine, Layers::Lower(9)));
    image.set(foreign, intact(not_mine, Layers::Upper(9)));
    image.set(not_mine, intact(not_mine, Layers::Upper(9)));
    let layer_image = Stack::image(&image);
    assert_eq!(layer_image.iter().count(), 3);
    assert_eq!(layer_image.record(DiskPlace::local(0, 3)), Some(&8));
    assert_eq!(layer_image.content(DiskPlace::local(0, 4)), intact(DiskPlace::local(0, 3), &9));
    assert_eq!(
        layer_image.content(DiskPlace::local(0, 5)),
        SlotContent::Damaged,
        "a misdirected write of another volume"
    );

    let content = Box::new(intact(mine, Layers::Lower(8)));
    let read = Input::Disk { ticket: Layers::Lower(1), outcome: DiskOutcome::Read(content) };
    let Ok(Input::Disk { ticket: 1, outcome: DiskOutcome::Read(content) }) = Stack::inward(read)
    else {
        panic!("the layer reads its own volume")
    };
    assert_eq!(*content, intact(DiskPlace::local(0, 3), 8));
}
