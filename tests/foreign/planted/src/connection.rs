//! TCP connections that carry one message in each line.

use std::fmt::Display;
use std::io::{self, BufRead, BufReader, ErrorKind, Write};
use std::net::{TcpStream, ToSocketAddrs};
use std::time::Duration;

use crate::message::{Reply, Request, Words};

pub(crate) const PORT: u16 = 7000;
const CONNECT_TIMEOUT: Duration = Duration::from_millis(500);
const CALL_TIMEOUT: Duration = Duration::from_secs(1);

pub(crate) struct Connection(BufReader<TcpStream>);

impl Connection {
    pub(crate) fn open(host: &str) -> io::Result<Self> {
        let address = (host, PORT).to_socket_addrs()?.next().ok_or(ErrorKind::NotFound)?;
        Self::new(TcpStream::connect_timeout(&address, CONNECT_TIMEOUT)?, CALL_TIMEOUT)
    }

    pub(crate) fn new(stream: TcpStream, timeout: Duration) -> io::Result<Self> {
        stream.set_nodelay(true)?;
        stream.set_read_timeout(Some(timeout))?;
        stream.set_write_timeout(Some(timeout))?;
        Ok(Self(BufReader::new(stream)))
    }

    /// Sends a request and returns its reply. After an error, drop the connection, because the reply may still arrive.
    pub(crate) fn call(&mut self, request: &Request) -> io::Result<Reply> {
        self.send(request)?;
        self.receive(Reply::parse)
    }

    pub(crate) fn send(&mut self, message: &impl Display) -> io::Result<()> {
        self.0.get_mut().write_all(format!("{message}\n").as_bytes())
    }

    pub(crate) fn receive<T>(&mut self, parse: fn(&mut Words) -> Option<T>) -> io::Result<T> {
        let mut line = String::new();
        self.0.read_line(&mut line)?;
        // A line that was cut short could still parse, with a wrong last number.
        let line = line.strip_suffix('\n').ok_or(ErrorKind::UnexpectedEof)?;
        Ok(parse(&mut Words::of(line)).ok_or(ErrorKind::InvalidData)?)
    }
}
