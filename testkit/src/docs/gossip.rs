use interregnum_testkit::prelude::*;

/// A node that tells all nodes the highest id that it has heard of, ten times a second.
#[derive(Debug)]
pub struct Gossip {
    /// The highest id that the node has heard of since its start.
    pub highest: NodeId,
}

const PERIOD: Window = Window::exactly(Span::millis(100));

#[machine]
impl Machine for Gossip {
    type Config = NodeSet;
    type Message = NodeId;

    fn boot(_: &NodeSet, _: &DiskImage<Self::Record>, cx: &mut Context<'_, Self>) -> Self {
        cx.arm((), PERIOD);
        Self { highest: cx.me().node }
    }

    fn step(&mut self, nodes: &NodeSet, input: Input<Self>, cx: &mut Context<'_, Self>) {
        match input {
            Input::Timer(()) => {
                cx.broadcast(*nodes, self.highest);
                cx.arm((), PERIOD);
            }
            Input::Message { message, .. }
                if message > self.highest || cx.has_bug("accepts-lower-ids") =>
            {
                self.highest = message;
            }
            _ => {}
        }
    }
}
