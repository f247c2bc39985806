//! Descriptors, and all objects behind them except files.

mod buffers;
mod control;
mod copies;
mod descriptors;
mod epoll;
mod eventfd;
mod interfaces;
mod internet;
mod messages;
mod netlink;
mod objects;
mod options;
mod pipes;
mod poll;
mod readiness;
mod signalfd;
mod sockets;
mod timerfd;
mod transfers;
mod unix;

use super::call::Handler;
use syscalls::Sysno;

pub(super) use descriptors::DescriptorTable;
pub(super) use objects::{Object, ObjectId, Objects};

/// The handlers, in one list for each file.
pub(super) const CALLS: &[&[(Sysno, Handler)]] = &[
    control::CALLS,
    copies::CALLS,
    descriptors::CALLS,
    epoll::CALLS,
    eventfd::CALLS,
    messages::CALLS,
    options::CALLS,
    pipes::CALLS,
    poll::CALLS,
    signalfd::CALLS,
    sockets::CALLS,
    timerfd::CALLS,
    transfers::CALLS,
];
