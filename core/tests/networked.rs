//! A shared disk as a process: it must carry out requests in order and answer them.

use crate::harness::{A, Cluster, Envelope, Node};
use interregnum_core::networked::{DiskRequest, Message, Networked};
use interregnum_core::{
    CallId, Context, DiskOutcome, DiskPlace, DiskSlot, Explorable, Input, Machine, NodeId,
    SharesDisks, SlotContent, StableHash, Volume, machine,
};

const DISK: NodeId = NodeId(1);

/// Writes each call to slot 7 of the disk, reads the slot, and replies with its content.
#[derive(Clone, Debug, Default, StableHash)]
struct Scribe;

#[machine]
impl Machine for Scribe {
    type Record = u8;
    type Ticket = u8;
    type Call = u8;
    type Reply = Option<u8>;

    fn step(&mut self, (): &(), input: Input<Self>, cx: &mut Context<'_, Self>) {
        let at = DiskPlace { volume: Volume::Shared(DISK), slot: DiskSlot(7) };
        match input {
            Input::Call { call, .. } => {
                cx.write(at, call);
                cx.read(at, call);
            }
            Input::Disk { outcome: DiskOutcome::Read(content), .. } => {
                let found = match *content {
                    SlotContent::Intact { home, record } if home == at => Some(record),
                    _ => None,
                };
                cx.reply(CallId(0), found);
            }
            _ => {}
        }
    }
}

impl Explorable for Scribe {}
impl SharesDisks for Scribe {}

/// Returns a cluster in which A uses the disk.
fn cluster() -> Cluster<Networked<Scribe>> {
    Cluster::new(2, |id| Node::new((id != DISK).then_some(()), [])).started()
}

/// Makes a call, and takes the two requests that A sends to the disk for it.
fn write_and_read(
    cluster: &mut Cluster<Networked<Scribe>>,
    call: u8,
) -> [Envelope<Message<(), u8, u8>>; 2] {
    cluster.call(A, CallId(0), call);
    cluster.take_between(A, DISK).try_into().expect("a write and a read")
}

#[test]
fn requests_take_effect_in_order() {
    let mut cluster = cluster();
    let [write, read] = write_and_read(&mut cluster, 3);
    assert!(matches!(
        write.message,
        Message::Request { request: DiskRequest::Write { record: 3, .. }, .. }
    ));
    cluster.deliver([read.clone(), write]);
    assert_eq!(cluster.in_flight, [], "the read came before the write");
    cluster.deliver([read]);
    let answers = cluster.take_between(DISK, A);
    cluster.deliver(answers.clone());
    assert_eq!(Vec::from_iter(cluster.replies()), [(CallId(0), &Some(3))]);
    // The next life ignores the disk's answers to an earlier one.
    cluster.restart(A);
    cluster.effects.clear();
    cluster.deliver(answers);
    assert!(cluster.effects.is_empty());
}

#[test]
fn late_requests_of_an_earlier_life_are_dropped() {
    let mut cluster = cluster();
    let [old_write, old_read] = write_and_read(&mut cluster, 3);
    cluster.restart(A);
    let [write, read] = write_and_read(&mut cluster, 4);
    cluster.deliver([old_write, write, old_read]);
    assert_eq!(cluster.in_flight, []);
    cluster.deliver([read]);
    cluster.settle();
    assert_eq!(Vec::from_iter(cluster.replies()), [(CallId(0), &Some(4))]);
}
