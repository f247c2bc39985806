//! The requests of `txn-list-append`.

mod generator;
mod message;
mod unread;

pub(crate) use generator::Generator;
pub use message::Transaction;
pub(crate) use message::parse_steps;
pub(crate) use unread::UnreadKeys;
