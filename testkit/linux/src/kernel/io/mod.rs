//! Descriptors, and all objects behind them except files.

pub(super) mod asynchronous;
mod buffers;
pub(super) mod control;
pub(super) mod copies;
pub(super) mod descriptors;
pub(super) mod epoll;
pub(super) mod eventfd;
mod interfaces;
mod internet;
pub(super) mod messages;
mod netlink;
mod objects;
pub(super) mod options;
pub(super) mod pipes;
pub(super) mod poll;
mod readiness;
pub(super) mod signalfd;
pub(super) mod socket_lists;
pub(super) mod sockets;
pub(super) mod timerfd;
pub(super) mod transfers;
mod unix;

pub(super) use asynchronous::AsyncIo;
pub(super) use descriptors::DescriptorTable;
pub(super) use internet::WRITES_PER_SPLIT;
pub(super) use objects::{Object, ObjectId, Objects};
