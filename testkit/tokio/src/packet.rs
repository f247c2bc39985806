//! The messages between nodes.

use interregnum_core::mixed::Erased;
use interregnum_core::store::StoreMessage;
use interregnum_core::{Contains, StableHash};
use interregnum_net::{Id, Message};
use std::fmt::{self, Debug};

/// A message between tokio programs.
#[derive(Clone, StableHash)]
pub struct Packet(pub(crate) Content);

#[derive(Clone, StableHash)]
pub(crate) enum Content {
    Linux(Message),
    /// A value for the mailbox with this name. With an id, the sender waits for a response.
    Request(&'static str, Option<Id>, Erased),
    Response(Id, Erased),
    Store(Box<StoreMessage>),
}

impl Packet {
    /// Returns the value in a request or a response of a [`Mailbox`](crate::Mailbox), if it has this type. A script can choose
    /// messages by it.
    #[must_use]
    pub fn get<T: 'static>(&self) -> Option<&T> {
        match &self.0 {
            Content::Request(.., value) | Content::Response(_, value) => value.get(),
            Content::Linux(_) | Content::Store(_) => None,
        }
    }
}

impl Contains<Message> for Packet {
    fn lower(message: Message) -> Self {
        Self(Content::Linux(message))
    }

    fn into_lower(self) -> Result<Message, Self> {
        if let Content::Linux(message) = self.0 { Ok(message) } else { Err(self) }
    }

    fn as_lower(&self) -> Option<&Message> {
        if let Content::Linux(message) = &self.0 { Some(message) } else { None }
    }
}

impl Contains<StoreMessage> for Packet {
    fn lower(message: StoreMessage) -> Self {
        Self(Content::Store(Box::new(message)))
    }

    fn into_lower(self) -> Result<StoreMessage, Self> {
        if let Content::Store(message) = self.0 { Ok(*message) } else { Err(self) }
    }

    fn as_lower(&self) -> Option<&StoreMessage> {
        if let Content::Store(message) = &self.0 { Some(message) } else { None }
    }
}

impl Debug for Packet {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match &self.0 {
            Content::Linux(message) => message.fmt(f),
            Content::Store(message) => message.fmt(f),
            Content::Request(.., value) | Content::Response(_, value) => value.fmt(f),
        }
    }
}
