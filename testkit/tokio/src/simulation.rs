//! Makes a [`Simulation`] of programs.

use crate::isolation::Linux;
use crate::machine::{Main, Program, Shown, Tokio};
use crate::node::Node;
use crate::notes::Notes;
use crate::{panics, world};
use interregnum_core::{MachineData, Mixed, NodeId};
use interregnum_testkit::{Condition, NodeKinds, Simulation};
use std::marker::PhantomData;
use std::sync::Arc;

/// The function that each life of a node begins with. If it returns an error, the run fails. If it just returns, its tasks go
/// on.
#[diagnostic::on_unimplemented(
    note = "a program is an `async fn(node: Node<..>)` that returns nothing or a `Result<(), _>`"
)]
pub trait AsyncMain<S, C, R>: Fn(Node<S, C, R>) -> Self::Future + Send + Sync + 'static {
    /// The future that the function returns.
    type Future: Future<Output: Condition> + 'static;
}

impl<S, C, R, F: Future<Output: Condition> + 'static, M> AsyncMain<S, C, R> for M
where
    M: Fn(Node<S, C, R>) -> F + Send + Sync + 'static,
{
    type Future = F;
}

fn erased<S, C, R>(main: impl AsyncMain<S, C, R>) -> Main {
    if !cfg!(tokio_unstable) {
        panic!(
            "without `--cfg tokio_unstable`, no seed decides the order in `select!`. Add it to RUSTFLAGS if that is set, or else \
             write into .cargo/config.toml:\n[build]\nrustflags = [\"--cfg\", \"tokio_unstable\"]"
        );
    }
    crate::spans::dispatch();
    Arc::new(move || {
        let running = main(Node(PhantomData));
        Box::pin(async {
            let Some(error) = running.await.violation() else { return };
            let failure = panics::failure_with(format!("the program ended with an error: {error}"));
            world::with(|world| world.fail(failure));
        })
    })
}

fn configuration(main: Main) -> impl Fn(NodeId, &NodeKinds) -> Program {
    move |_, kinds| Program { main: Arc::clone(&main), kinds: kinds.iter().collect() }
}

impl<S: Shown, C: MachineData, R: MachineData> Tokio<S, C, R> {
    /// Begins a test in which all nodes run the same program.
    ///
    /// # Examples
    /// Each node greets all nodes. After the faults, each healed node must hear from a majority.
    ///
    /// ```
    /// use interregnum_tokio::prelude::*;
    /// use std::collections::BTreeSet;
    /// use std::time::Duration;
    ///
    /// static GREETINGS: Mailbox<NodeId> = Mailbox::new("greetings");
    ///
    /// async fn greet(node: Node<BTreeSet<NodeId>>) {
    ///     tokio::spawn(async move {
    ///         loop {
    ///             let (sender, _) = GREETINGS.receive().await;
    ///             node.show(|senders| senders.insert(sender));
    ///         }
    ///     });
    ///     loop {
    ///         for peer in node.nodes("node").iter() {
    ///             GREETINGS.send(peer, node.id());
    ///         }
    ///         tokio::time::sleep(Duration::from_millis(200)).await;
    ///     }
    /// }
    ///
    /// Tokio::nodes(3, greet)
    ///     .eventually("each node hears from a majority", Span::secs(2), |cluster| {
    ///         cluster.all(|senders| senders.len() >= 2)
    ///     })
    ///     .assert_holds(0..10);
    /// ```
    pub fn nodes(count: u8, main: impl AsyncMain<S, C, R>) -> Simulation<Self> {
        let main = erased(main);
        let program =
            move |_, founders| Program { main: Arc::clone(&main), kinds: vec![("node", founders)] };
        Simulation::new(count, program).operating_system(Linux::new()).check(|| Notes)
    }

    /// Begins a test with several kinds of nodes, like [`Simulation::of_kind`]. [`TokioKinds`] adds the others.
    ///
    /// # Examples
    /// The clients reach the server by the name of its kind.
    ///
    /// ```
    /// use interregnum_tokio::prelude::*;
    /// use std::{io, time::Duration};
    /// use tokio::net::{TcpListener, TcpStream};
    ///
    /// async fn server(_: Node) -> io::Result<()> {
    ///     let listener = TcpListener::bind("0.0.0.0:80").await?;
    ///     loop {
    ///         listener.accept().await?;
    ///     }
    /// }
    ///
    /// async fn client(node: Node<bool>) {
    ///     loop {
    ///         if TcpStream::connect("server:80").await.is_ok() {
    ///             node.show(|has_connected| *has_connected = true);
    ///         }
    ///         tokio::time::sleep(Duration::from_millis(200)).await;
    ///     }
    /// }
    ///
    /// Tokio::of_kind("client", 2, client)
    ///     .tokio_kind("server", 1, server)
    ///     .eventually("each client has connected", Span::secs(15), |cluster| {
    ///         cluster.of::<Tokio<bool>>().all(|(_, has_connected)| **has_connected)
    ///     })
    ///     .assert_holds(0..10);
    /// ```
    pub fn of_kind(
        name: &'static str,
        count: u8,
        main: impl AsyncMain<S, C, R>,
    ) -> Simulation<Mixed<Self>> {
        Simulation::<Self>::of_kind(name, count, configuration(erased(main)))
            .operating_system(Linux::new())
            .check(|| Notes)
    }
}

/// Adds further programs to a test. The name of a kind is also a host name for its nodes, and `name-0` for the first one.
pub trait TokioKinds {
    /// Like [`Simulation::kind`].
    #[must_use]
    fn tokio_kind<S: Shown, C: MachineData, R: MachineData>(
        self,
        name: &'static str,
        count: u8,
        main: impl AsyncMain<S, C, R>,
    ) -> Self;

    /// Like [`Simulation::service`].
    #[must_use]
    fn tokio_service<S: Shown>(self, name: &'static str, main: impl AsyncMain<S, (), ()>) -> Self;
}

impl<T: Shown, U: MachineData, V: MachineData> TokioKinds for Simulation<Mixed<Tokio<T, U, V>>> {
    fn tokio_kind<S: Shown, C: MachineData, R: MachineData>(
        self,
        name: &'static str,
        count: u8,
        main: impl AsyncMain<S, C, R>,
    ) -> Self {
        self.kind::<Tokio<S, C, R>>(name, count, configuration(erased(main)))
    }

    fn tokio_service<S: Shown>(self, name: &'static str, main: impl AsyncMain<S, (), ()>) -> Self {
        self.service::<Tokio<S>>(name, configuration(erased(main)))
    }
}
