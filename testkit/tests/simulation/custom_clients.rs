//! Clients that a test writes itself.

use super::*;
use interregnum_core::CallId;
use interregnum_sim::cluster::event::Client;
use interregnum_sim::system::{ClientContext, Workload};

/// Asks node 0 first, and from then on the node that the last reply has named.
struct RedirectedClient {
    node: NodeId,
}

impl Workload<Node> for RedirectedClient {
    fn clients(&self) -> u32 {
        1
    }

    fn begin(&mut self, context: &mut ClientContext<'_, Node>) {
        self.on_wake(Client(0), context);
    }

    fn on_wake(&mut self, client: Client, context: &mut ClientContext<'_, Node>) {
        context.call(client, ProcessId::main(self.node), ());
        context.set_alarm(client, Span::millis(100));
    }

    fn on_answer(&mut self, _: Client, _: CallId, node: &u64, _: &mut ClientContext<'_, Node>) {
        self.node = NodeId(u8::try_from(*node).unwrap());
    }
}

#[test]
fn a_custom_client_follows_a_redirect() {
    let script: Script = |node, input, cx| {
        if let Input::Call { id, .. } = input {
            *node.received.entry(NodeId(0)).or_default() += 1;
            cx.reply(id, 2);
        }
    };
    let never_asked = |id: u8| {
        simulation(3, script)
            .random_faults([])
            .custom_clients(|| RedirectedClient { node: NodeId(0) })
            .invariant("the node is never asked", (), move |(), cluster| {
                cluster.nodes().all(|(it, node)| it != NodeId(id) || node.received.is_empty())
            })
    };
    never_asked(1).assert_holds(0..5);
    failure(never_asked(2), 0..5, &["the node is never asked"]);
}
