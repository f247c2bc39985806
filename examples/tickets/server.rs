//! An ordinary server with worker threads and a file. Each connection gets the next ticket, also after a restart.
//! `test.rs` tests its binary.

use std::{env, io, sync::Arc};
use tokio::fs::{File, OpenOptions};
use tokio::io::AsyncWriteExt;
use tokio::net::{TcpListener, TcpStream};
use tokio::sync::Mutex;

#[tokio::main(worker_threads = 2)]
async fn main() -> io::Result<()> {
    let syncs = !env::args().any(|arg| arg == "--no-sync");
    let log = OpenOptions::new().create(true).append(true).open("tickets.log").await?;
    // This makes the name of a new file durable.
    File::open(".").await?.sync_all().await?;
    let log = Arc::new(Mutex::new(log));
    let listener = TcpListener::bind("0.0.0.0:7000").await?;
    println!("listening");
    loop {
        let (stream, _) = listener.accept().await?;
        tokio::spawn(give_ticket(stream, Arc::clone(&log), syncs));
    }
}

/// Appends one byte to the log, and replies with its new length.
async fn give_ticket(mut stream: TcpStream, log: Arc<Mutex<File>>, syncs: bool) -> io::Result<()> {
    let mut log = log.lock().await;
    log.write_all(b".").await?;
    log.flush().await?;
    let ticket = log.metadata().await?.len();
    println!("gives ticket {ticket}");
    if syncs {
        log.sync_data().await?;
    }
    stream.write_u64(ticket).await
}
