//! Addresses of sockets, as C stores them.

use super::put;
use crate::net::Error;
use libc::*;
use std::net::{IpAddr, SocketAddr};

/// # Safety
/// As for `put`.
pub(super) unsafe fn put_address(
    address: SocketAddr,
    into: *mut u8,
    length: *mut socklen_t,
) -> c_int {
    let family = |family: c_int| family.try_into().unwrap_or(0);
    let port = address.port().to_be();
    match address.ip() {
        IpAddr::V4(ip) => {
            let sin_addr = in_addr { s_addr: ip.to_bits().to_be() };
            let address = sockaddr_in {
                sin_family: family(AF_INET),
                sin_port: port,
                sin_addr,
                sin_zero: [0; 8],
            };
            // SAFETY: As promised.
            unsafe { put(address, into, length) }
        }
        IpAddr::V6(ip) => {
            let (sin6_family, sin6_addr) = (family(AF_INET6), in6_addr { s6_addr: ip.octets() });
            let address = sockaddr_in6 {
                sin6_family,
                sin6_port: port,
                sin6_flowinfo: 0,
                sin6_addr,
                sin6_scope_id: 0,
            };
            // SAFETY: As promised.
            unsafe { put(address, into, length) }
        }
    }
}

/// Reads a `sockaddr_in` or a `sockaddr_in6`.
pub(super) fn address_in(bytes: &[u8]) -> Result<SocketAddr, Error> {
    let parse = || {
        let ip = match u16::from_ne_bytes(*bytes.first_chunk()?).into() {
            AF_INET => IpAddr::from(*bytes.get(4..)?.first_chunk::<4>()?),
            AF_INET6 => IpAddr::from(*bytes.get(8..)?.first_chunk::<16>()?),
            _ => return None,
        };
        Some(SocketAddr::new(ip.to_canonical(), u16::from_be_bytes([bytes[2], bytes[3]])))
    };
    parse().ok_or(EAFNOSUPPORT.into())
}
