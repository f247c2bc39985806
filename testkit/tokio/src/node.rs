//! What a program can ask of the test: its identity, calls and messages, assertions and planted bugs.

use crate::machine::Shown;
use crate::packet::Content;
use crate::world::{self, Origin, Output};
use interregnum_assertions::Simulator;
use interregnum_core::mixed::Erased;
use interregnum_core::{Assertion, Life, MachineData, NodeId, NodeSet};
use interregnum_net::Id;
use std::any::Any;
use std::marker::PhantomData;
use std::sync::Arc;

/// The argument of a program. The node shows the state `S` to properties, and clients call it with `C` for the reply `R`.
#[derive(Debug)]
pub struct Node<S = (), C = (), R = ()>(pub(crate) PhantomData<fn(S, C, R)>);

impl<S, C, R> Clone for Node<S, C, R> {
    fn clone(&self) -> Self {
        *self
    }
}

impl<S, C, R> Copy for Node<S, C, R> {}

impl<S: Shown, C: MachineData, R: MachineData> Node<S, C, R> {
    /// Returns the node's number. It prints as its host name, such as `n2`.
    #[must_use]
    pub fn id(self) -> NodeId {
        world::with(|world| world.net.hosts.own)
    }

    /// Returns the number of this start, from 1.
    #[must_use]
    pub fn life(self) -> Life {
        world::with(|world| world.net.life)
    }

    /// Returns the nodes of a kind. In a test without kinds, the first members have the kind `node`.
    #[must_use]
    pub fn nodes(self, kind: &str) -> NodeSet {
        world::with(|world| {
            world.net.hosts.nodes_named(kind).map_err(|what| world.refuse(what)).unwrap_or_default()
        })
    }

    /// Reads or changes the state that properties see, and whose changes explain a failure.
    ///
    /// At each start of the node, the state begins with its default value. In a property, `Instant::now` and `SystemTime::now`
    /// read the clocks of the node that is being judged, or that the property has last taken from `cluster`.
    ///
    /// # Panics
    /// If `change` calls this method again.
    ///
    /// # Examples
    /// A property gets each node as a [`Tokio`](crate::Tokio), which dereferences to the state.
    ///
    /// ```
    /// use interregnum_tokio::prelude::*;
    /// use std::time::Duration;
    ///
    /// #[derive(Debug, Default)]
    /// struct State {
    ///     ticks: u64,
    /// }
    ///
    /// async fn tick(node: Node<State>) {
    ///     loop {
    ///         tokio::time::sleep(Duration::from_millis(100)).await;
    ///         node.show(|state| state.ticks += 1);
    ///     }
    /// }
    ///
    /// Tokio::nodes(1, tick)
    ///     .eventually("the node has ticked three times", Span::secs(2), |cluster| {
    ///         cluster.all(|state| state.ticks >= 3)
    ///     })
    ///     .assert_holds(0..20);
    /// ```
    pub fn show<T>(self, change: impl FnOnce(&mut S) -> T) -> T {
        /// Gives the state back after a panic, too, because destructors and the explanation need it.
        struct Lent(Option<Box<dyn Any + Send>>);
        impl Drop for Lent {
            fn drop(&mut self) {
                world::try_with(|world| world.shown = self.0.take());
            }
        }
        let mut lent = Lent(world::with(|world| world.shown.take()));
        let shown = lent.0.as_mut().expect("calls of `show` are not nested");
        change(shown.downcast_mut().expect("a `Node` stays in its node"))
    }

    /// Waits for the next call of a client. If the wait is cancelled, no call is lost.
    ///
    /// # Examples
    /// Two clients call the node with numbers, and the node doubles them.
    ///
    /// ```
    /// use interregnum_tokio::prelude::*;
    ///
    /// async fn double(node: Node<(), u64, u64>) {
    ///     loop {
    ///         let (number, caller) = node.next_call().await;
    ///         caller.reply(number * 2);
    ///     }
    /// }
    ///
    /// Tokio::nodes(1, double)
    ///     .clients(2, |turn| turn.id)
    ///     .reply_invariant("the reply is twice the call", (), |(), call, reply| *reply == *call * 2)
    ///     .assert_holds(0..20);
    /// ```
    pub async fn next_call(self) -> (C, Responder<R>) {
        receive(None).await
    }
}

fn typed<T: MachineData>(value: &Erased) -> T {
    value.get::<T>().expect("mailboxes with the same name have the same types").clone()
}

async fn receive<T: MachineData, R>(name: Option<&'static str>) -> (T, Responder<R>) {
    let permits = world::with(|world| Arc::clone(&world.queue(name).1));
    permits.acquire().await.expect("the queue stays open").forget();
    let (origin, value) =
        world::with(|world| world.queue(name).0.pop_front()).expect("each permit has its value");
    (typed(&value), Responder(origin, PhantomData))
}

/// Answers one call or request. If it is dropped, the other side hears nothing.
#[derive(Debug)]
pub struct Responder<R>(Origin, PhantomData<fn(R)>);

impl<R: MachineData> Responder<R> {
    /// Returns the node that has sent the request, or `None` for a client.
    #[must_use]
    pub const fn sender(&self) -> Option<NodeId> {
        if let Origin::Node(node, _) = self.0 { Some(node) } else { None }
    }

    /// Sends the answer, unless the request came by [`Mailbox::send`].
    pub fn reply(self, reply: R) {
        let output = match self.0 {
            Origin::Client(id) => Output::Reply(id, Erased::new(reply)),
            Origin::Node(node, Some(id)) => {
                Output::Send(node, Content::Response(id, Erased::new(reply)))
            }
            Origin::Node(_, None) => return,
        };
        world::with(|world| world.push(output));
    }
}

/// Messages `T` with the responses `R`, for libraries that have a trait for their network. Every node has each mailbox.
/// Messages may be lost, duplicated and reordered.
#[derive(Debug)]
pub struct Mailbox<T, R = ()>(&'static str, PhantomData<fn(T, R)>);

impl<T: MachineData, R: MachineData> Mailbox<T, R> {
    /// Names a mailbox, usually in a `static`.
    #[must_use]
    pub const fn new(name: &'static str) -> Self {
        Self(name, PhantomData)
    }

    /// Sends a message that needs no response.
    pub fn send(&self, to: NodeId, message: T) {
        let content = Content::Request(self.0, None, Erased::new(message));
        world::with(|world| world.push(Output::Send(to, content)));
    }

    /// Sends a request, and waits for its response. That may never come, so use `tokio::time::timeout`.
    pub async fn call(&self, to: NodeId, request: T) -> R {
        let id = world::with(|world| world.net.new_id());
        let request = Erased::new(request);
        call(to, id, Content::Request(self.0, Some(id), request)).await
    }

    /// Waits for the next message to this node. If the wait is cancelled, no message is lost.
    pub async fn receive(&self) -> (T, Responder<R>) {
        receive(Some(self.0)).await
    }
}

pub(crate) async fn call<R: MachineData>(to: NodeId, id: Id, request: Content) -> R {
    struct Waiting(Id);
    impl Drop for Waiting {
        fn drop(&mut self) {
            world::try_with(|world| world.requests.remove(&self.0));
        }
    }
    let (sender, response) = tokio::sync::oneshot::channel();
    let _waiting = world::with(|world| {
        world.requests.insert(id, sender);
        world.push(Output::Send(to, request));
        Waiting(id)
    });
    typed(&response.await.expect("the world outlives its tasks"))
}

/// Passes the calls of `interregnum-assertions` to the node, in order with its other outputs.
pub(crate) struct NodeAssertions;

impl Simulator for NodeAssertions {
    fn always(&self, condition: bool, name: &'static str) {
        world::try_with(|world| world.push(Output::Assert(Assertion::Always, name, condition)));
    }

    fn sometimes(&self, condition: bool, name: &'static str) {
        world::try_with(|world| world.push(Output::Assert(Assertion::Sometimes, name, condition)));
    }

    fn has_bug(&self, name: &'static str) -> bool {
        let is_planted = world::try_with(|world| world.preview.planted_bug) == Some(Some(name));
        if is_planted {
            world::with(|world| world.push(Output::Bug(name)));
        }
        is_planted
    }

    fn rarely(&self, name: &'static str) -> bool {
        let answer = world::try_with(|world| {
            let is_taken = world.preview.rare_paths.takes(name);
            world.push(Output::RarePath(name, is_taken));
            is_taken
        });
        answer == Some(true)
    }
}
