//! Encrypted connections between programs with the cluster's key (Noise protocol, pattern NNpsk0).
//!
//! The first handshake message can be replayed. So it carries no data, and a connection counts as authenticated only
//! after its first frame. Frames are split into Noise messages of at most 65,535 bytes.

use crate::keys::{Key, Keys};
use snow::{Builder, HandshakeState, StatelessTransportState};
use std::io::{self, ErrorKind, Read as _, Write as _};
use std::net::TcpStream;
use std::sync::Arc;
use std::time::{Duration, Instant};

const PATTERN: &str = "Noise_NNpsk0_25519_ChaChaPoly_BLAKE2s";
const PROLOGUE: &[u8] = b"interregnum 1";

/// The length of a handshake message in bytes: a public key and a tag.
const HANDSHAKE_BYTES: usize = 48;

/// The time limits of a connection. They follow from the longest round trip that is to be expected.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Timeouts {
    /// The wait for an acknowledgement of data, or of a new connection. TCP doubles its pause after each retransmission, so
    /// after a cut a new connection works sooner than the old one.
    pub(crate) acknowledgement: Duration,
    /// The wait for a handshake, which also needs the other side's processor. After the same time without data, a
    /// connection is probed.
    handshake: Duration,
}

impl Timeouts {
    pub(crate) fn for_round_trip(round_trip: Duration) -> Self {
        let acknowledgement = round_trip.clamp(Duration::from_millis(100), Duration::from_secs(10));
        Self { acknowledgement, handshake: (acknowledgement * 4).max(Duration::from_secs(1)) }
    }
}

impl Default for Timeouts {
    fn default() -> Self {
        Self::for_round_trip(Duration::from_secs(1))
    }
}

/// The longest Noise message in bytes. The protocol sets this limit.
const MAX_NOISE_MESSAGE_BYTES: usize = 65_535;
/// The length of the tag in each Noise message.
const TAG_BYTES: usize = 16;

/// The longest frame in bytes: a message, call or answer with its number. Longer ones are not sent. This limits the
/// memory for the data of a connection.
const MAX_FRAME_BYTES: usize = 64 << 20;

/// The receiving side of a connection.
pub(crate) struct Reader {
    stream: TcpStream,
    noise: Arc<StatelessTransportState>,
    nonce: u64,
    /// Decrypted bytes. The first `returned_bytes` bytes belong to frames that were already returned.
    plaintext: Vec<u8>,
    returned_bytes: usize,
    encrypted: Vec<u8>,
    /// The time limit for the first frame. It is `None` after authentication.
    deadline: Option<Instant>,
}

/// The sending side of a connection.
pub(crate) struct Writer {
    stream: TcpStream,
    noise: Arc<StatelessTransportState>,
    nonce: u64,
    plaintext: Vec<u8>,
    encrypted: Vec<u8>,
}

fn invalid_data(reason: impl std::fmt::Display) -> io::Error {
    io::Error::new(ErrorKind::InvalidData, reason.to_string())
}

fn handshake(key: &Key) -> Result<Builder<'_>, snow::Error> {
    Builder::new(PATTERN.parse()?).prologue(PROLOGUE)?.psk(0, &key.0)
}

/// Fills `bytes` before the deadline, even if the data arrives in many small pieces.
fn read_until_deadline(
    stream: &mut TcpStream,
    bytes: &mut [u8],
    deadline: Instant,
) -> io::Result<()> {
    let mut filled = 0;
    while filled < bytes.len() {
        let remaining = deadline.saturating_duration_since(Instant::now());
        if remaining.is_zero() {
            return Err(ErrorKind::TimedOut.into());
        }
        stream.set_read_timeout(Some(remaining))?;
        match stream.read(&mut bytes[filled..])? {
            0 => return Err(ErrorKind::UnexpectedEof.into()),
            read => filled += read,
        }
    }
    stream.set_read_timeout(None)
}

/// Lets the kernel close the connection if the other side has vanished.
fn set_timeouts(stream: &TcpStream, timeouts: Timeouts) -> io::Result<()> {
    stream.set_nodelay(true)?;
    #[cfg(target_os = "linux")]
    {
        use rustix::net::sockopt;
        let millis = u32::try_from(timeouts.acknowledgement.as_millis()).unwrap_or(u32::MAX);
        sockopt::set_tcp_user_timeout(stream, millis)?;
        sockopt::set_tcp_keepidle(stream, timeouts.handshake)?;
        sockopt::set_tcp_keepintvl(stream, timeouts.acknowledgement)?;
    }
    #[cfg(unix)]
    rustix::net::sockopt::set_socket_keepalive(stream, true)?;
    stream.set_write_timeout(Some(timeouts.handshake))
}

/// Performs the handshake for a connection that this side opened.
pub(crate) fn connect(
    mut stream: TcpStream,
    keys: &Keys,
    timeouts: Timeouts,
) -> io::Result<(Reader, Writer)> {
    set_timeouts(&stream, timeouts)?;
    let mut noise =
        handshake(&keys.0[0]).and_then(Builder::build_initiator).map_err(invalid_data)?;
    let mut message = [0; HANDSHAKE_BYTES];
    let mut payload = [0; HANDSHAKE_BYTES];
    noise.write_message(&[], &mut message).map_err(invalid_data)?;
    stream.write_all(&message)?;
    read_until_deadline(&mut stream, &mut message, Instant::now() + timeouts.handshake)?;
    noise.read_message(&message, &mut payload).map_err(invalid_data)?;
    new_connection(stream, noise)
}

/// Performs the handshake for a connection that the other side opened. Only the first frame authenticates it.
pub(crate) fn accept(
    mut stream: TcpStream,
    keys: &Keys,
    timeouts: Timeouts,
) -> io::Result<(Reader, Writer)> {
    set_timeouts(&stream, timeouts)?;
    let mut message = [0; HANDSHAKE_BYTES];
    let mut payload = [0; HANDSHAKE_BYTES];
    read_until_deadline(&mut stream, &mut message, Instant::now() + timeouts.handshake)?;
    let accepted = keys.0.iter().find_map(|key| {
        let mut noise = handshake(key).and_then(Builder::build_responder).ok()?;
        noise.read_message(&message, &mut payload).ok()?;
        Some(noise)
    });
    let mut noise = accepted.ok_or_else(|| invalid_data("unknown key"))?;
    noise.write_message(&[], &mut message).map_err(invalid_data)?;
    stream.write_all(&message)?;
    new_connection(stream, noise)
}

fn new_connection(stream: TcpStream, noise: HandshakeState) -> io::Result<(Reader, Writer)> {
    let noise = Arc::new(noise.into_stateless_transport_mode().map_err(invalid_data)?);
    let reader = Reader {
        stream: stream.try_clone()?,
        noise: Arc::clone(&noise),
        nonce: 0,
        plaintext: Vec::new(),
        returned_bytes: 0,
        encrypted: vec![0; MAX_NOISE_MESSAGE_BYTES],
        deadline: None,
    };
    let writer = Writer { stream, noise, nonce: 0, plaintext: Vec::new(), encrypted: Vec::new() };
    Ok((reader, writer))
}

impl Reader {
    /// Returns the first frame, which proves that the other side has the key. It must arrive within the time limit.
    pub(crate) fn first_frame(&mut self, timeouts: Timeouts) -> io::Result<Vec<u8>> {
        self.deadline = Some(Instant::now() + timeouts.handshake);
        let frame = self.next_frame()?;
        self.deadline = None;
        Ok(frame)
    }

    /// Reads the next `length` bytes of the connection.
    fn read_encrypted(&mut self, length: usize) -> io::Result<()> {
        let bytes = &mut self.encrypted[..length];
        match self.deadline {
            Some(deadline) => read_until_deadline(&mut self.stream, bytes, deadline),
            None => self.stream.read_exact(bytes),
        }
    }

    /// Returns the next frame.
    pub(crate) fn next_frame(&mut self) -> io::Result<Vec<u8>> {
        loop {
            let unread = &self.plaintext[self.returned_bytes..];
            if let Some((length, unread)) = unread.split_first_chunk() {
                let length = u32::from_le_bytes(*length) as usize;
                if length > MAX_FRAME_BYTES {
                    return Err(invalid_data(format!("a frame of {length} bytes")));
                }
                if let Some(frame) = unread.get(..length) {
                    let frame = frame.to_vec();
                    self.returned_bytes += 4 + length;
                    return Ok(frame);
                }
            }
            self.plaintext.drain(..self.returned_bytes);
            self.returned_bytes = 0;
            self.decrypt()?;
        }
    }

    /// Receives one Noise message and adds its content to the decrypted bytes.
    fn decrypt(&mut self) -> io::Result<()> {
        self.read_encrypted(2)?;
        let length = usize::from(u16::from_le_bytes([self.encrypted[0], self.encrypted[1]]));
        self.read_encrypted(length)?;
        let encrypted = &self.encrypted[..length];
        let old_length = self.plaintext.len();
        self.plaintext.resize(old_length + encrypted.len(), 0);
        let added_length =
            self.noise.read_message(self.nonce, encrypted, &mut self.plaintext[old_length..]);
        self.plaintext.truncate(old_length + added_length.map_err(invalid_data)?);
        self.nonce += 1;
        Ok(())
    }
}

impl Writer {
    /// Adds a frame to the data to send, unless it is too long.
    pub(crate) fn add_frame(&mut self, frame: &[u8]) {
        if frame.len() <= MAX_FRAME_BYTES
            && let Ok(length) = u32::try_from(frame.len())
        {
            self.plaintext.extend_from_slice(&length.to_le_bytes());
            self.plaintext.extend_from_slice(frame);
        }
    }

    /// Returns the number of bytes that wait to be sent.
    pub(crate) fn buffered_bytes(&self) -> usize {
        self.plaintext.len()
    }

    /// Encrypts and sends all added frames.
    pub(crate) fn flush(&mut self) -> io::Result<()> {
        self.encrypted.clear();
        for chunk in self.plaintext.chunks(MAX_NOISE_MESSAGE_BYTES - TAG_BYTES) {
            let start = self.encrypted.len();
            self.encrypted.resize(start + 2 + chunk.len() + TAG_BYTES, 0);
            let encrypted = &mut self.encrypted[start + 2..];
            let length =
                self.noise.write_message(self.nonce, chunk, encrypted).map_err(invalid_data)?;
            self.nonce += 1;
            let length = u16::try_from(length).map_err(invalid_data)?;
            self.encrypted[start..start + 2].copy_from_slice(&length.to_le_bytes());
        }
        self.plaintext.clear();
        self.stream.write_all(&self.encrypted)
    }

    /// Closes the connection in both directions.
    pub(crate) fn close(&self) {
        // The other side may already have closed it.
        let _ = self.stream.shutdown(std::net::Shutdown::Both);
    }
}
