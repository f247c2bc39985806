//! Scripts that drive tokio programs.

use super::*;

static NUMBERS: Mailbox<u32> = Mailbox::new("numbers");

#[test]
fn a_script_chooses_the_messages_of_a_mailbox_by_their_values() {
    let main = async |node: Node<Seen>| {
        if node.id() == NodeId(1) {
            return (1..=3).for_each(|number| NUMBERS.send(NodeId(0), number));
        }
        loop {
            see(node, NUMBERS.receive().await.0);
        }
    };
    seeing(2, main, &["3", "1"])
        .script("backwards", |run| {
            let [first, second] =
                [1_u32, 2].map(|it| run.hold(move |sent| sent.message.get() == Some(&it)));
            run.pass(SECOND);
            assert_eq!(run.node(NodeId(0))[..], ["3"]);
            run.discard(second);
            run.release(first);
            Ok(())
        })
        .assert_holds(0..5);
}

#[test]
fn a_script_holds_the_packets_of_a_connection_and_restarts_a_program() {
    let main = async |node: Node<Seen>| -> io::Result<()> {
        if node.id() == NodeId(1) {
            sleep(100).await;
            return TcpStream::connect("node-0:80").await?.write_u64(node.life().0.into()).await;
        }
        let listener = TcpListener::bind("0.0.0.0:80").await?;
        loop {
            see(node, listener.accept().await?.0.read_u64().await?);
        }
    };
    seeing(2, main, &["1", "2"])
        .script("late, and again", |run| {
            let packets = run.hold(|sent| sent.from.node == NodeId(1));
            run.pass(Span::millis(500));
            assert!(run.node(NodeId(0)).is_empty() && !run.held(&packets).is_empty());
            run.release(packets);
            run.until(SECOND, |run| run.node(NodeId(0)).len() == 1)?;
            let crash = run.begin(Fault::crash(NodeId(1).into()));
            run.end(crash);
            Ok(())
        })
        .assert_holds(0..5);
}

#[test]
fn a_script_reads_the_simulated_clock() {
    let main = async |node: Node<Seen>| see(node, 1);
    seeing(1, main, &["1"])
        .script("clock", |run| {
            let before = std::time::Instant::now();
            run.pass(Span::secs(100));
            assert!((90..110).contains(&before.elapsed().as_secs()));
            Ok(())
        })
        .assert_holds(0..2);
}
