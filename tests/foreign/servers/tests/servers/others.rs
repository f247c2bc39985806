//! Servers in Python and C++, and a static one. Each answers again after the faults. With so few seeds, a test also makes
//! each run twice.

use crate::{DEADLINE, seeds};
use interregnum_linux::prelude::*;
use interregnum_tokio::prelude::*;
use std::io;
use tokio::io::{AsyncBufReadExt, AsyncWriteExt, BufReader};
use tokio::net::TcpStream;
use tokio::time::timeout;

const GET: &str = "GET /index.html HTTP/1.0\r\n\r\n";

/// Returns the first line of the answer.
async fn ask(request: &str) -> io::Result<String> {
    let mut stream = TcpStream::connect("server:8000").await?;
    stream.write_all(request.as_bytes()).await?;
    let line = BufReader::new(stream).lines().next_line().await?;
    line.ok_or(io::ErrorKind::UnexpectedEof.into())
}

async fn client(node: Node<(), (), Option<String>>, request: &str) {
    loop {
        let ((), caller) = node.next_call().await;
        let answer = timeout(DEADLINE, ask(request)).await;
        caller.reply(answer.ok().and_then(Result::ok));
    }
}

fn assert_answers(server: Program, request: &'static str, expected: &'static str) {
    Tokio::of_kind("client", 1, move |node| client(node, request))
        .program_kind("server", 1, server)
        .local_clients(|_| ())
        .uncertain_replies(Option::is_none)
        .reply_invariant("answers are right", (), move |(), (), answer| {
            Some(answer.as_ref()?.contains(expected))
        })
        .serves_within(Span::secs(10))
        .assert_holds(seeds(5));
}

/// This server starts a thread for each request.
#[test]
fn python_serves_a_file() {
    let server = Program::new("/usr/bin/python3")
        .args(["-u", "-m", "http.server", "8000"])
        .file("index.html", "This is {host}.")
        .ready_when_prints("Serving HTTP");
    assert_answers(server, GET, "200 OK");
}

/// Gearman is written in C++, with libevent, Boost and worker threads.
#[test]
fn gearman_tells_its_version() {
    let server = Program::new("/usr/sbin/gearmand")
        .args(["--port", "8000", "--log-file", "stderr", "--verbose", "INFO"])
        .ready_when_prints("Listening on");
    assert_answers(server, "version\r\n", "OK 1.");
}

/// This server is linked statically, and forks for each request.
#[test]
fn busybox_serves_a_file() {
    let server = Program::new("busybox")
        .args(["httpd", "-f", "-p", "8000"])
        .file("index.html", "This is {host}.");
    assert_answers(server, GET, "200 OK");
}
