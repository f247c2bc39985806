//! The lists of network interfaces. They differ between computers, so only the tracer runs this probe.

use super::*;
use std::ffi::CStr;
use std::net::{IpAddr, Ipv4Addr};

pub(super) const PROBES: &[crate::Probe] = &[("interfaces", interfaces)];

fn interfaces() {
    let mut list = std::ptr::null_mut();
    assert_eq!(unsafe { getifaddrs(&mut list) }, 0);
    while let Some(entry) = unsafe { list.as_ref() } {
        let name = unsafe { CStr::from_ptr(entry.ifa_name) };
        if let (Some(ip), Some(mask)) = (ip_of(entry.ifa_addr), ip_of(entry.ifa_netmask)) {
            let index = unsafe { if_nametoindex(name.as_ptr()) };
            println!("{index} {name:?} {ip} {mask} {:#x}", entry.ifa_flags);
        }
        list = entry.ifa_next;
    }
    let socket = call!(SYS_socket, AF_INET, SOCK_DGRAM, 0);
    let mut requests = [[0_u8; 40]; 3];
    let mut configuration = [120, requests.as_mut_ptr().expose_provenance()];
    call!(SYS_ioctl, socket, SIOCGIFCONF, &mut configuration);
    for request in &mut requests[..configuration[0] / 40] {
        let ip = Ipv4Addr::new(request[20], request[21], request[22], request[23]);
        call!(SYS_ioctl, socket, SIOCGIFFLAGS, &mut *request);
        println!("{:?} {ip} {:#x}", CStr::from_bytes_until_nul(request).unwrap(), request[16]);
    }
    println!("no such name: {}", call!(SYS_ioctl, socket, SIOCGIFMTU, &mut [b'x'; 40]));
}

fn ip_of(address: *const sockaddr) -> Option<IpAddr> {
    match c_int::from(unsafe { address.as_ref() }?.sa_family) {
        AF_INET => {
            Some(unsafe { *address.cast::<sockaddr_in>() }.sin_addr.s_addr.to_ne_bytes().into())
        }
        AF_INET6 => Some(unsafe { *address.cast::<sockaddr_in6>() }.sin6_addr.s6_addr.into()),
        _ => None,
    }
}
