//! The programs and their measurement. Each binary supplies the sockets, tasks and timers of its simulator.

use super::{Instant, TcpListener, TcpStream, sleep, spawn};
use cpu_time::ProcessTime;
use std::io;
use std::net::{IpAddr, Ipv4Addr};
use std::sync::atomic::{AtomicU64, Ordering::Relaxed};
use std::time::Duration;
use tokio::io::{AsyncReadExt, AsyncWriteExt};

pub(crate) const NODES: u8 = 5;
pub(crate) const LATENCY: Duration = Duration::from_millis(1);
const SEEDS: u64 = 4;
const PORT: u16 = 7;

static ROUND_TRIPS: AtomicU64 = AtomicU64::new(0);
static SIMULATED_MICROS: AtomicU64 = AtomicU64::new(0);

/// Each node makes this number of round trips to the next one, with a pause after each.
#[derive(Clone, Copy)]
pub(crate) struct Work {
    pub(crate) rounds: u32,
    pub(crate) pause: Duration,
}

pub(crate) fn address(node: u8) -> IpAddr {
    Ipv4Addr::new(10, 0, node, 1).into()
}

pub(crate) async fn node(own: u8, work: Work) -> io::Result<()> {
    let listener = TcpListener::bind((Ipv4Addr::UNSPECIFIED, PORT)).await?;
    let server = spawn(echo(listener, work.rounds));
    // All nodes listen by then.
    sleep(10 * LATENCY).await;
    let mut stream = TcpStream::connect((address((own + 1) % NODES), PORT)).await?;
    let start = Instant::now();
    for round in 0..work.rounds {
        let sent = [round.to_le_bytes()[0]; 64];
        let mut received = [0; 64];
        stream.write_all(&sent).await?;
        stream.flush().await?;
        stream.read_exact(&mut received).await?;
        assert_eq!(sent, received);
        if !work.pause.is_zero() {
            sleep(work.pause).await;
        }
    }
    ROUND_TRIPS.fetch_add(work.rounds.into(), Relaxed);
    SIMULATED_MICROS.fetch_max(start.elapsed().as_micros().try_into().unwrap(), Relaxed);
    server.await?
}

async fn echo(listener: TcpListener, rounds: u32) -> io::Result<()> {
    let mut stream = listener.accept().await?.0;
    let mut bytes = [0; 64];
    for _ in 0..rounds {
        stream.read_exact(&mut bytes).await?;
        stream.write_all(&bytes).await?;
        stream.flush().await?;
    }
    Ok(())
}

/// Does the work in the arguments. Prints the CPU time of all threads and the simulated time, in microseconds for each run.
///
/// `prepare` returns a function that runs a seed.
pub(crate) fn measure<R: Fn(u64)>(prepare: impl FnOnce(Work) -> R) {
    let [rounds, pause] = [1, 2].map(|index| {
        let number = std::env::args().nth(index).and_then(|text| text.parse::<u32>().ok());
        number.expect("the arguments are the rounds, and the pause in milliseconds")
    });
    let run = prepare(Work { rounds, pause: Duration::from_millis(pause.into()) });
    // The first run of a process does not count.
    run(SEEDS);
    ROUND_TRIPS.store(0, Relaxed);
    let start = ProcessTime::now();
    for seed in 0..SEEDS {
        run(seed);
    }
    let cpu = start.elapsed().as_micros() / u128::from(SEEDS);
    assert_eq!(ROUND_TRIPS.load(Relaxed), SEEDS * u64::from(NODES) * u64::from(rounds));
    println!("{cpu} {}", SIMULATED_MICROS.load(Relaxed));
}
