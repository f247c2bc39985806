//! The requests of `ioctl` that describe network interfaces.

use crate::kernel::call::Outcome;
use crate::tracer::Memory;
use interregnum_net::hosts::Interface;
use interregnum_net::{Hosts, encode_address};
use libc::*;
use nix::errno::Errno;
use std::mem::offset_of;
use std::net::{IpAddr, Ipv4Addr};

const REQUEST_BYTES: usize = size_of::<ifreq>();
const VALUE_OFFSET: usize = offset_of!(ifreq, ifr_ifru);

/// The facts about an interface that do not depend on its addresses.
pub(super) struct Link {
    pub(super) flags: c_int,
    pub(super) hardware_type: u16,
    pub(super) hardware_address: [u8; 6],
    pub(super) mtu_bytes: c_int,
}

impl Link {
    pub(super) const fn of(interface: &Interface, hosts: &Hosts) -> Self {
        if interface.address.is_loopback() {
            return Self {
                flags: IFF_UP | IFF_RUNNING | IFF_LOOPBACK,
                hardware_type: ARPHRD_LOOPBACK,
                hardware_address: [0; 6],
                mtu_bytes: 65_536,
            };
        }
        Self {
            flags: IFF_UP | IFF_RUNNING,
            hardware_type: ARPHRD_ETHER,
            // The first byte marks an address that no maker has assigned.
            hardware_address: [2, 0, 10, 0, hosts.own.0, 1],
            mtu_bytes: 1500,
        }
    }
}

/// Returns each interface once, with its address of IPv4.
pub(super) fn distinct_interfaces(hosts: &Hosts) -> Vec<Interface> {
    hosts.interfaces().into_iter().filter(|interface| interface.address.is_ipv4()).collect()
}

/// Answers a request whose argument is at `address`.
pub(super) fn answer(hosts: &Hosts, request: c_ulong, memory: Memory, address: usize) -> Outcome {
    let interfaces = distinct_interfaces(hosts);
    if request == SIOCGIFCONF {
        return list(&interfaces, memory, address);
    }
    let value_of: fn(&Interface, &Link) -> Vec<u8> = match request {
        SIOCGIFNAME => return name_by_index(&interfaces, memory, address),
        SIOCGIFINDEX => |interface, _| interface.index.to_ne_bytes().to_vec(),
        SIOCGIFADDR | SIOCGIFDSTADDR => |interface, _| encode_ip(interface.address),
        SIOCGIFNETMASK => |interface, _| encode_ip(interface.mask),
        SIOCGIFBRDADDR => |_, _| encode_ip(Ipv4Addr::UNSPECIFIED.into()),
        SIOCGIFFLAGS => |_, link| link.flags.to_le_bytes()[..size_of::<c_short>()].to_vec(),
        SIOCGIFMTU => |_, link| link.mtu_bytes.to_ne_bytes().to_vec(),
        SIOCGIFMETRIC => |_, _| vec![0; size_of::<c_int>()],
        SIOCGIFHWADDR => {
            |_, link| [&link.hardware_type.to_ne_bytes()[..], &link.hardware_address].concat()
        }
        _ => return Err(Errno::ENOTTY.into()),
    };
    let field: [u8; IFNAMSIZ] = memory.read(address)?;
    let name = field.split(|byte| *byte == 0).next().unwrap_or_default();
    let interface = interfaces.iter().find(|it| it.name.as_bytes() == name).ok_or(Errno::ENODEV)?;
    memory
        .write_bytes(address + VALUE_OFFSET, &value_of(interface, &Link::of(interface, hosts)))?;
    Ok(0)
}

fn name_by_index(interfaces: &[Interface], memory: Memory, address: usize) -> Outcome {
    let index: u32 = memory.read(address.wrapping_add(VALUE_OFFSET))?;
    let interface = interfaces.iter().find(|it| it.index == index).ok_or(Errno::ENODEV)?;
    memory.write_bytes(address, &encode_name(interface))?;
    Ok(0)
}

/// Fills an `ifconf`. Without a buffer, it only gets the size of the list.
fn list(interfaces: &[Interface], memory: Memory, address: usize) -> Outcome {
    let room = usize::try_from(memory.read::<c_int>(address)?).unwrap_or(0);
    let buffer: usize = memory.read(address + offset_of!(ifconf, ifc_ifcu))?;
    let mut bytes = Vec::new();
    for interface in interfaces {
        bytes.extend(encode_name(interface));
        bytes.extend(encode_ip(interface.address));
        bytes.resize(bytes.len().next_multiple_of(REQUEST_BYTES), 0);
    }
    if buffer != 0 {
        bytes.truncate(room - room % REQUEST_BYTES);
        memory.write_bytes(buffer, &bytes)?;
    }
    memory.write(address, &c_int::try_from(bytes.len()).unwrap_or(0))?;
    Ok(0)
}

fn encode_name(interface: &Interface) -> Vec<u8> {
    let mut name = interface.name.as_bytes().to_vec();
    name.resize(IFNAMSIZ, 0);
    name
}

fn encode_ip(ip: IpAddr) -> Vec<u8> {
    encode_address((ip, 0).into())
}
