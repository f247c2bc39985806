//! A retry storm. Each node forwards its calls to one owner, and repeats those without an answer.
//!
//! The owner is busy for half of the time. With a fixed time between the retries, one pause of two seconds overloads it for good:
//! the retries fill its queue, so the answers come late, so there are more retries. With a backoff, the queue drains.

use interregnum_testkit::prelude::*;
use std::collections::BTreeSet;

const OWNER: NodeId = NodeId(0);
const SHORTEST_TIMEOUT: Span = Span::millis(200);
const LONGEST_TIMEOUT: Span = Span::secs(3);

#[derive(Clone, Debug, StableHash)]
enum Message {
    Forward(CallId),
    Done(CallId),
}

#[derive(Debug)]
struct Gateway {
    open_calls: BTreeSet<CallId>,
    timeout: Span,
}

#[machine]
impl Machine for Gateway {
    type Message = Message;

    fn boot(_: &(), _: &DiskImage<Self::Record>, _: &mut Context<'_, Self>) -> Self {
        Self { open_calls: BTreeSet::new(), timeout: SHORTEST_TIMEOUT }
    }

    fn step(&mut self, _: &(), input: Input<Self>, cx: &mut Context<'_, Self>) {
        let owner = ProcessId::main(OWNER);
        match input {
            Input::Call { id, .. } => {
                if self.open_calls.is_empty() {
                    self.timeout = SHORTEST_TIMEOUT;
                    cx.arm((), Window::exactly(self.timeout));
                }
                self.open_calls.insert(id);
                cx.send(owner, Message::Forward(id));
            }
            Input::Timer(()) if !self.open_calls.is_empty() => {
                for id in &self.open_calls {
                    cx.send(owner, Message::Forward(*id));
                }
                if !cx.has_bug("fixed-retries") {
                    self.timeout = self.timeout.times(2).min(LONGEST_TIMEOUT);
                }
                cx.arm((), Window::exactly(self.timeout));
            }
            Input::Message { from, message: Message::Forward(id) } => {
                cx.send(from, Message::Done(id))
            }
            Input::Message { message: Message::Done(id), .. } if self.open_calls.remove(&id) => {
                cx.reply(id, ());
            }
            _ => {}
        }
    }
}

fn simulation() -> Simulation<Gateway> {
    Simulation::<Gateway>::new(5, |_, _| ())
        .clients(60, |_| ())
        .client_times(Span::millis(50), Span::secs(8))
        .request_rate(70)
        .per_message(Span::millis(5))
        .faults([Fault::pause(OWNER.into()).at(Span::secs(5)).lasting(Span::secs(2))])
        .lasting(Span::secs(60))
        .needs_all_nodes()
        .recovers_fully(Span::secs(10))
        .planted_bugs(["fixed-retries"])
}

#[test]
fn a_busy_owner_gets_over_a_pause() {
    simulation().assert_holds(0..5);
}

#[test]
fn the_failure_of_fixed_retries_names_the_messages_in_the_queue() {
    let mut test = std::process::Command::new(std::env::current_exe().unwrap());
    test.env("INTERREGNUM_BUG", "fixed-retries").env("INTERREGNUM_SEED", "0");
    let output = test.arg("retry_storm::a_busy_owner").output().unwrap();
    let output = String::from_utf8(output.stdout).unwrap();
    let output = Vec::from_iter(output.split_whitespace()).join(" ");
    assert!(output.contains("the load is not carried again"), "{output}");
    assert!(output.contains("messages of the class `Forward` fill the queue of n0"), "{output}");
}
