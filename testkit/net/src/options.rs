//! The options of sockets, with the defaults and limits of Linux.

use crate::address::field;
use crate::socket::{Protocol, Role};
use crate::{Error, Network};
use interregnum_core::Span;
use libc::*;
use std::collections::BTreeMap;

/// The level and the name of an option.
pub type OptionName = (c_int, c_int);

const BOUND_DEVICE: OptionName = (SOL_SOCKET, SO_BINDTODEVICE);

/// It is simulated only for TCP.
pub(crate) const LOW_WATER_MARK: OptionName = (SOL_SOCKET, SO_RCVLOWAT);

/// Linux has no option with a higher number at any level that is simulated.
const MAX_OPTION_NUMBER: c_int = 127;

/// The default size of each buffer of TCP. Linux lets such buffers grow, and the simulation does not.
const TCP_BUFFER_BYTES: c_int = 128 << 10;
/// The usual value of `rmem_default`, `rmem_max`, `wmem_default` and `wmem_max`.
const USUAL_BUFFER_BYTES: c_int = 212_992;

/// These would change the results of other calls, so they cannot be ignored.
const UNSUPPORTED: [(OptionName, &str); 4] = [
    (LOW_WATER_MARK, "SO_RCVLOWAT"),
    ((SOL_SOCKET, SO_PEEK_OFF), "SO_PEEK_OFF"),
    ((SOL_SOCKET, SO_ATTACH_FILTER), "SO_ATTACH_FILTER"),
    ((IPPROTO_TCP, TCP_REPAIR), "TCP_REPAIR"),
];

/// The options of one socket. Unix sockets and netlink sockets use them, too.
#[derive(Clone)]
pub struct Options {
    pub(crate) protocol: Protocol,
    pub(crate) is_v6: bool,
    /// The options that the program has set, as `getsockopt` returns them.
    values: BTreeMap<OptionName, Vec<u8>>,
}

enum Form {
    /// An `int` that is 0 by default, and 1 for any other value.
    Flag,
    Number {
        default: c_int,
        min: c_int,
        max: c_int,
    },
    /// An `int` that Linux doubles.
    BufferSize {
        min: c_int,
    },
    /// A structure of this size, which is all zeros by default.
    Structure(usize),
    /// A `timeval`, where zero is the default and means never.
    Timeout,
}

fn form_of(name: OptionName) -> Option<Form> {
    let number = |default, min, max| Form::Number { default, min, max };
    Some(match name {
        (SOL_SOCKET, SO_REUSEADDR | SO_REUSEPORT | SO_KEEPALIVE | SO_BROADCAST | SO_OOBINLINE)
        | (SOL_SOCKET, SO_PASSCRED | SO_TIMESTAMP | SO_TIMESTAMPNS)
        | (IPPROTO_TCP, TCP_NODELAY | TCP_CORK)
        | (IPPROTO_UDP, UDP_GRO)
        | (IPPROTO_IP, IP_PKTINFO | IP_RECVTOS | IP_FREEBIND | IP_TRANSPARENT)
        | (IPPROTO_IPV6, IPV6_V6ONLY | IPV6_RECVPKTINFO | IPV6_RECVTCLASS | IPV6_DONTFRAG) => {
            Form::Flag
        }
        (SOL_SOCKET, SO_SNDBUF) => Form::BufferSize { min: 4608 },
        (SOL_SOCKET, SO_RCVBUF) => Form::BufferSize { min: 2304 },
        (SOL_SOCKET, SO_LINGER) => Form::Structure(size_of::<linger>()),
        (SOL_SOCKET, SO_RCVTIMEO | SO_SNDTIMEO) => Form::Timeout,
        (SOL_SOCKET, SO_MARK | SO_PRIORITY) | (IPPROTO_IP, IP_TOS) => {
            number(0, c_int::MIN, c_int::MAX)
        }
        (IPPROTO_TCP, TCP_KEEPIDLE) => number(7200, 1, 32_767),
        (IPPROTO_TCP, TCP_KEEPINTVL) => number(75, 1, 32_767),
        (IPPROTO_TCP, TCP_KEEPCNT) => number(9, 1, 127),
        (IPPROTO_TCP, TCP_USER_TIMEOUT | TCP_FASTOPEN) => number(0, 0, c_int::MAX),
        (IPPROTO_TCP, TCP_DEFER_ACCEPT | TCP_NOTSENT_LOWAT) => number(0, c_int::MIN, c_int::MAX),
        (SOL_SOCKET, SO_RCVLOWAT | SO_SNDLOWAT) => number(1, c_int::MIN, c_int::MAX),
        (IPPROTO_TCP, TCP_QUICKACK) => number(1, c_int::MIN, c_int::MAX),
        (IPPROTO_TCP, TCP_MAXSEG) => number(536, 0, 32_767),
        (IPPROTO_UDP, UDP_SEGMENT) => number(0, 0, 65_535),
        (IPPROTO_IP, IP_TTL) => number(64, 1, 255),
        (IPPROTO_IPV6, IPV6_UNICAST_HOPS) => number(64, 0, 255),
        (IPPROTO_IPV6, IPV6_TCLASS) => number(0, 0, 255),
        (IPPROTO_IP, IP_MULTICAST_TTL) | (IPPROTO_IPV6, IPV6_MULTICAST_HOPS) => number(1, 0, 255),
        (IPPROTO_IP, IP_MULTICAST_LOOP) | (IPPROTO_IPV6, IPV6_MULTICAST_LOOP) => number(1, 0, 1),
        (IPPROTO_IP, IP_MTU_DISCOVER) | (IPPROTO_IPV6, IPV6_MTU_DISCOVER) => number(1, 0, 5),
        _ => return None,
    })
}

/// Reads an `int`. At the level of IP, Linux also takes a single byte.
pub(crate) fn decode_number(level: c_int, bytes: &[u8]) -> Result<c_int, c_int> {
    match bytes {
        [byte] if level == IPPROTO_IP => Ok(c_int::from(*byte)),
        _ => field(bytes, 0).map(c_int::from_ne_bytes),
    }
}

/// Reads a `timeval`. Zero gives `None`, and a negative time allows no waiting.
fn decode_timeout(bytes: &[u8]) -> Result<Option<Span>, c_int> {
    let seconds = i64::from_ne_bytes(field(bytes, 0)?);
    let micros = u64::from_ne_bytes(field(bytes, size_of::<time_t>())?);
    if micros >= 1_000_000 {
        return Err(EDOM);
    }
    Ok(match u64::try_from(seconds) {
        Ok(0) if micros == 0 => None,
        Ok(seconds) => Some(Span::secs(seconds) + Span::micros(micros)),
        Err(_) => Some(Span::ZERO),
    })
}

fn encode_number(number: c_int) -> Vec<u8> {
    number.to_ne_bytes().to_vec()
}

impl Options {
    /// Returns the options of a new socket.
    #[must_use]
    pub const fn new(protocol: Protocol, is_v6: bool) -> Self {
        Self { protocol, is_v6, values: BTreeMap::new() }
    }

    /// Returns the value of an option that is an `int`, or the first field of a structure.
    pub(crate) fn number(&self, name: OptionName) -> c_int {
        if let Some(bytes) = self.values.get(&name) {
            return decode_number(name.0, bytes).unwrap_or(0);
        }
        match form_of(name) {
            Some(Form::Number { default, .. }) => default,
            Some(Form::BufferSize { .. }) if self.protocol == Protocol::Tcp => TCP_BUFFER_BYTES,
            Some(Form::BufferSize { .. }) => USUAL_BUFFER_BYTES,
            _ => 0,
        }
    }

    /// Returns the value of an option that is a number of bytes.
    #[must_use]
    pub fn size(&self, name: OptionName) -> usize {
        usize::try_from(self.number(name)).unwrap_or(0)
    }

    /// Returns true if the value of an option is not zero.
    #[must_use]
    pub fn is_on(&self, name: OptionName) -> bool {
        self.number(name) != 0
    }

    /// Returns the time of `SO_RCVTIMEO` or `SO_SNDTIMEO`, where `None` is never.
    #[must_use]
    pub fn timeout(&self, name: c_int) -> Option<Span> {
        decode_timeout(self.values.get(&(SOL_SOCKET, name))?).ok()?
    }

    /// Returns true if `SO_LINGER` is on with no time, so that a close resets the connection.
    pub(crate) fn closes_abruptly(&self) -> bool {
        let name = (SOL_SOCKET, SO_LINGER);
        let seconds = self.values.get(&name).map(|bytes| field(bytes, size_of::<c_int>()));
        self.is_on(name) && seconds == Some(Ok([0; 4]))
    }

    /// Returns true if a datagram must fit into one packet.
    pub(crate) fn forbids_fragments(&self) -> bool {
        let mode = self.number((IPPROTO_IP, IP_MTU_DISCOVER));
        matches!(mode, IP_PMTUDISC_DO | IP_PMTUDISC_PROBE | IP_PMTUDISC_INTERFACE)
    }

    const fn has_level(&self, level: c_int) -> bool {
        match level {
            SOL_SOCKET | IPPROTO_IP => true,
            IPPROTO_IPV6 => self.is_v6,
            IPPROTO_TCP => matches!(self.protocol, Protocol::Tcp),
            IPPROTO_UDP => matches!(self.protocol, Protocol::Udp),
            _ => false,
        }
    }

    /// Sets an option, like `setsockopt`.
    ///
    /// # Errors
    ///
    /// Fails as Linux does, or if the option is not simulated.
    pub fn set(&mut self, name: OptionName, bytes: &[u8]) -> Result<(), Error> {
        let level = name.0;
        if !self.has_level(level) || !(0..=MAX_OPTION_NUMBER).contains(&name.1) {
            return Err(ENOPROTOOPT.into());
        }
        let is_simulated = name == LOW_WATER_MARK && self.protocol == Protocol::Tcp;
        if !is_simulated && let Some((_, text)) = UNSUPPORTED.iter().find(|it| it.0 == name) {
            return Err(format!("sets the option `{text}`, which is not simulated").into());
        }
        let value = match form_of(name) {
            // The name of an interface is read back with a final zero.
            None if name == BOUND_DEVICE && bytes.last().is_some_and(|last| *last != 0) => {
                [bytes, &[0]].concat()
            }
            None => bytes.to_vec(),
            Some(Form::Flag) => encode_number((decode_number(level, bytes)? != 0).into()),
            Some(Form::Number { default, min, max }) => match decode_number(level, bytes)? {
                number if (min..=max).contains(&number) => encode_number(number),
                -1 if matches!(level, IPPROTO_IP | IPPROTO_IPV6) => encode_number(default),
                _ => return Err(EINVAL.into()),
            },
            Some(Form::BufferSize { min }) => {
                let mut wanted = decode_number(level, bytes)?;
                if !(0..=USUAL_BUFFER_BYTES).contains(&wanted) {
                    wanted = USUAL_BUFFER_BYTES;
                }
                encode_number(min.max(2 * wanted))
            }
            Some(Form::Structure(size)) => bytes.get(..size).ok_or(EINVAL)?.to_vec(),
            Some(Form::Timeout) => {
                decode_timeout(bytes)?;
                bytes[..size_of::<timeval>()].to_vec()
            }
        };
        self.values.insert(name, value);
        Ok(())
    }

    /// Returns the bytes of an option, like `getsockopt`.
    ///
    /// # Errors
    ///
    /// Fails as Linux does, or if the option is not simulated.
    pub fn value(&self, name: OptionName) -> Result<Vec<u8>, Error> {
        let (level, number) = name;
        if !self.has_level(level) {
            return Err(if self.is_v6 { ENOPROTOOPT } else { EOPNOTSUPP }.into());
        }
        if let Some(bytes) = self.values.get(&name) {
            return Ok(bytes.clone());
        }
        match form_of(name) {
            Some(Form::Structure(size)) => Ok(vec![0; size]),
            Some(Form::Timeout) => Ok(vec![0; size_of::<timeval>()]),
            Some(_) => Ok(encode_number(self.number(name))),
            None if name == BOUND_DEVICE => Ok(Vec::new()),
            None => Err(Error::Unsupported(format!(
                "reads the socket option {number} of the level {level}, which is not simulated"
            ))),
        }
    }
}

impl Network {
    /// Does the work of `setsockopt`. An option that has no meaning in the simulation is only stored.
    ///
    /// # Errors
    ///
    /// Fails as on Linux. An option is unsupported if it would change the results of other calls, and is not simulated.
    pub fn set_option(
        &mut self,
        descriptor: c_int,
        name: OptionName,
        bytes: &[u8],
    ) -> Result<(), Error> {
        let has_port = self.has_port(descriptor);
        let socket = self.socket_mut(descriptor)?;
        if name == (IPPROTO_IPV6, IPV6_V6ONLY) && socket.options.is_v6 && has_port {
            return Err(EINVAL.into());
        }
        socket.options.set(name, bytes)?;
        if let Role::Stream(id) = socket.role {
            let options = socket.options.clone();
            self.with_connection(id, |connection, wire| connection.configure(&options, wire));
        }
        Ok(())
    }

    /// Does the work of `getsockopt`.
    ///
    /// # Errors
    ///
    /// Fails as on Linux. An option is unsupported if the program has not set it, and its default is unknown.
    pub fn option(&mut self, descriptor: c_int, name: OptionName) -> Result<Vec<u8>, Error> {
        let socket = self.socket(descriptor)?;
        let is_tcp = socket.options.protocol == Protocol::Tcp;
        let number = match name {
            (SOL_SOCKET, SO_ERROR) => self.take_error(descriptor)?.unwrap_or(0),
            (SOL_SOCKET, SO_ACCEPTCONN) => matches!(socket.role, Role::Listener(_)).into(),
            (SOL_SOCKET, SO_DOMAIN) if socket.options.is_v6 => AF_INET6,
            (SOL_SOCKET, SO_DOMAIN) => AF_INET,
            (SOL_SOCKET, SO_TYPE) if is_tcp => SOCK_STREAM,
            (SOL_SOCKET, SO_TYPE) => SOCK_DGRAM,
            (SOL_SOCKET, SO_PROTOCOL) if is_tcp => IPPROTO_TCP,
            (SOL_SOCKET, SO_PROTOCOL) => IPPROTO_UDP,
            (IPPROTO_IP, IP_MTU) if self.peer_address(descriptor)?.ip().is_loopback() => 65_535,
            (IPPROTO_IP, IP_MTU) => 1500,
            _ => return socket.options.value(name),
        };
        Ok(encode_number(number))
    }

    fn take_error(&mut self, descriptor: c_int) -> Result<Option<c_int>, Error> {
        Ok(match &mut self.socket_mut(descriptor)?.role {
            Role::Udp(udp) => udp.error.take(),
            &mut Role::Stream(id) => self.with_connection(id, |it, _| it.error.take()).flatten(),
            Role::UnusedTcp | Role::Listener(_) => None,
        })
    }
}
