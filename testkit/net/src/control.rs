//! The control messages of datagrams, in the layout of `cmsghdr`: addresses, the traffic class, and the size of segments.

use crate::Error;
use crate::address::field;
use crate::options::{OptionName, Options, decode_number};
use libc::*;
use std::mem::offset_of;
use std::net::IpAddr;

const HEADER_BYTES: usize = size_of::<cmsghdr>();
const ALIGNMENT: usize = size_of::<usize>();

/// The settings of one call that sends. Its control messages override the options of the socket.
pub(crate) struct Sending {
    pub(crate) from: Option<IpAddr>,
    pub(crate) class: u8,
    /// The size of the datagrams into which the bytes are split, or 0.
    pub(crate) segment_bytes: usize,
}

impl Sending {
    pub(crate) fn new(options: &Options, is_v4: bool, control: &[u8]) -> Result<Self, Error> {
        let class = if is_v4 { (IPPROTO_IP, IP_TOS) } else { (IPPROTO_IPV6, IPV6_TCLASS) };
        let mut sending = Self {
            from: None,
            class: options.number(class).to_le_bytes()[0],
            segment_bytes: options.size((IPPROTO_UDP, UDP_SEGMENT)),
        };
        for ((level, kind), data) in decode_control(control)? {
            sending.apply(level, kind, data, is_v4)?;
        }
        if sending.from.is_some_and(|ip| ip.is_unspecified()) {
            sending.from = None;
        }
        Ok(sending)
    }

    fn apply(&mut self, level: c_int, kind: c_int, data: &[u8], is_v4: bool) -> Result<(), Error> {
        let other_family = if is_v4 { IPPROTO_IPV6 } else { IPPROTO_IP };
        match (level, kind) {
            (IPPROTO_IPV6, IPV6_PKTINFO) => {
                let ip = field::<16>(data, offset_of!(in6_pktinfo, ipi6_addr))?;
                self.from = Some(IpAddr::from(ip).to_canonical());
            }
            _ if level == other_family => {}
            (IPPROTO_IP, IP_PKTINFO) => {
                let ip = field::<4>(data, offset_of!(in_pktinfo, ipi_spec_dst))?;
                self.from = Some(IpAddr::from(ip));
            }
            (IPPROTO_IP, IP_TOS) | (IPPROTO_IPV6, IPV6_TCLASS) => match decode_number(level, data)?
            {
                -1 if !is_v4 => {}
                class => self.class = u8::try_from(class).map_err(|_| EINVAL)?,
            },
            (IPPROTO_UDP, UDP_SEGMENT) => {
                self.segment_bytes = u16::from_ne_bytes(field(data, 0)?).into();
            }
            // No router lies between nodes.
            (IPPROTO_IP, IP_TTL) | (IPPROTO_IPV6, IPV6_HOPLIMIT | IPV6_DONTFRAG) => {}
            _ => {
                return Err(Error::Unsupported(format!(
                    "sends the control message {kind} of the level {level}, which is not simulated"
                )));
            }
        }
        Ok(())
    }
}

/// Returns the control messages that a socket has asked for, about a datagram to this address.
pub(crate) fn describe(options: &Options, to: IpAddr, class: u8) -> Vec<Vec<u8>> {
    let interface = if to.is_loopback() { 1_u32 } else { 2 }.to_ne_bytes();
    let mut messages = Vec::new();
    if options.is_on((IPPROTO_IPV6, IPV6_RECVPKTINFO)) {
        let ip = match to {
            IpAddr::V4(ip) => ip.to_ipv6_mapped(),
            IpAddr::V6(ip) => ip,
        };
        messages.push(encode_control(IPPROTO_IPV6, IPV6_PKTINFO, &[&ip.octets(), &interface]));
    }
    if let IpAddr::V4(ip) = to {
        if options.is_on((IPPROTO_IP, IP_PKTINFO)) {
            let fields: [&[u8]; 3] = [&interface, &ip.octets(), &ip.octets()];
            messages.push(encode_control(IPPROTO_IP, IP_PKTINFO, &fields));
        }
        if options.is_on((IPPROTO_IP, IP_RECVTOS)) {
            messages.push(encode_control(IPPROTO_IP, IP_TOS, &[&[class]]));
        }
    } else if options.is_on((IPPROTO_IPV6, IPV6_RECVTCLASS)) {
        messages.push(encode_control(
            IPPROTO_IPV6,
            IPV6_TCLASS,
            &[&c_int::from(class).to_ne_bytes()],
        ));
    }
    messages
}

/// Returns the level, the kind and the data of each message.
///
/// # Errors
///
/// Returns `EINVAL` if the length of a message does not fit.
pub fn decode_control(mut control: &[u8]) -> Result<Vec<(OptionName, &[u8])>, c_int> {
    let mut messages = Vec::new();
    while control.len() >= HEADER_BYTES {
        let length = usize::from_ne_bytes(field(control, offset_of!(cmsghdr, cmsg_len))?);
        let level = c_int::from_ne_bytes(field(control, offset_of!(cmsghdr, cmsg_level))?);
        let kind = c_int::from_ne_bytes(field(control, offset_of!(cmsghdr, cmsg_type))?);
        messages.push(((level, kind), control.get(HEADER_BYTES..length).ok_or(EINVAL)?));
        control = control.get(length.next_multiple_of(ALIGNMENT)..).unwrap_or_default();
    }
    Ok(messages)
}

/// Returns one message with its padding.
#[must_use]
pub fn encode_control(level: c_int, kind: c_int, fields: &[&[u8]]) -> Vec<u8> {
    let data = fields.concat();
    let length = HEADER_BYTES + data.len();
    let mut message = length.to_ne_bytes().to_vec();
    message.extend(level.to_ne_bytes());
    message.extend(kind.to_ne_bytes());
    message.extend(data);
    message.resize(length.next_multiple_of(ALIGNMENT), 0);
    message
}
