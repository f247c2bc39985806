//! Addresses in the layouts of `sockaddr_in` and `sockaddr_in6`.

use crate::Error;
use libc::{AF_INET, AF_INET6, EAFNOSUPPORT, EINVAL, c_int};
use std::net::{IpAddr, SocketAddr};

const V4_BYTES: usize = size_of::<libc::sockaddr_in>();
const V6_BYTES: usize = size_of::<libc::sockaddr_in6>();
/// Linux also takes a `sockaddr_in6` without its last field.
const SHORT_V6_BYTES: usize = 24;

/// Returns the bytes of a `sockaddr_in` or a `sockaddr_in6`.
#[must_use]
pub fn encode_address(address: SocketAddr) -> Vec<u8> {
    let family = if address.is_ipv4() { AF_INET } else { AF_INET6 };
    let mut bytes = Vec::with_capacity(V6_BYTES);
    bytes.extend(u16::try_from(family).unwrap_or(0).to_ne_bytes());
    bytes.extend(address.port().to_be_bytes());
    match address.ip() {
        IpAddr::V4(ip) => {
            bytes.extend(ip.octets());
            bytes.resize(V4_BYTES, 0);
        }
        IpAddr::V6(ip) => {
            let flow_label = [0; 4];
            bytes.extend(flow_label);
            bytes.extend(ip.octets());
            bytes.resize(V6_BYTES, 0);
        }
    }
    bytes
}

/// Reads a `sockaddr_in` or a `sockaddr_in6`.
///
/// # Errors
///
/// Fails with `EINVAL` if there are too few bytes, and with `EAFNOSUPPORT` for another family.
pub fn decode_address(bytes: &[u8]) -> Result<SocketAddr, Error> {
    let family = u16::from_ne_bytes(field(bytes, 0)?);
    let port = u16::from_be_bytes(field(bytes, 2)?);
    let ip = match c_int::from(family) {
        AF_INET if bytes.len() >= V4_BYTES => IpAddr::from(field::<4>(bytes, 4)?),
        AF_INET6 if bytes.len() >= SHORT_V6_BYTES => IpAddr::from(field::<16>(bytes, 8)?),
        AF_INET | AF_INET6 => return Err(EINVAL.into()),
        _ => return Err(EAFNOSUPPORT.into()),
    };
    Ok(SocketAddr::new(ip, port))
}

/// Returns the field of a C structure that begins at `offset`, or `EINVAL` if the bytes end too early.
pub(crate) fn field<const N: usize>(bytes: &[u8], offset: usize) -> Result<[u8; N], c_int> {
    let rest = bytes.get(offset..).ok_or(EINVAL)?;
    rest.first_chunk().copied().ok_or(EINVAL)
}
