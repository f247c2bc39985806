//! The names and addresses of hosts: look-ups, and what a node knows of itself.

use super::{fail, in_node};
use crate::world::{self, World};
use interregnum_net::encode_address;
use interregnum_net::hosts::Interface;
use libc::*;
use std::borrow::Cow;
use std::ffi::CStr;
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr};
use std::{mem, ptr};

/// The version of the kernel that `uname` reports. That of the real computer must not change a run.
const KERNEL_RELEASE: &str = "6.1.0";

/// The first entry of each of our lists of interfaces has this very text as its name, and no entry of the real library has.
static FIRST_NAME: [u8; 3] = *b"lo\0";

/// Room for an address of either family, with its alignment.
type AddressRoom = sockaddr_in6;

/// An entry of the list of `getaddrinfo`, in the layout of glibc: one block of `malloc` holds the entry and its address.
#[repr(C)]
struct AddressEntry {
    info: addrinfo,
    address: AddressRoom,
}

/// An entry of the list of `getifaddrs`, with everything that it points to.
#[repr(C)]
struct InterfaceEntry {
    head: ifaddrs,
    address: AddressRoom,
    mask: AddressRoom,
    name: [c_char; IF_NAMESIZE],
}

/// The arguments of `getaddrinfo`.
struct Question<'a> {
    name: Option<Cow<'a, str>>,
    service: Option<Cow<'a, str>>,
    flags: c_int,
    family: c_int,
    socket_type: c_int,
}

replace!(
    fn getaddrinfo(
        name: *const c_char,
        service: *const c_char,
        hints: *const addrinfo,
        into: *mut *mut addrinfo,
    ) -> Option<c_int> {
        world::try_with(|world| {
            // SAFETY: The contract gives texts or null, and hints or null.
            let question = unsafe { Question::read(name, service, hints) };
            let addresses = match question.answer(world) {
                Ok(addresses) => addresses,
                Err(code) => return code,
            };
            let Some(list) = question.new_list(&addresses) else { return EAI_MEMORY };
            // SAFETY: The contract gives room for a pointer.
            unsafe { into.write(list) };
            0
        })
    }

    fn gethostname(into: *mut c_char, room: size_t) -> Option<c_int> {
        in_node(|world| {
            let mut name = world.net.hosts.own_name().into_bytes();
            name.push(0);
            // SAFETY: The contract gives room for `room` bytes, and no more are copied.
            unsafe { ptr::copy(name.as_ptr(), into.cast(), name.len().min(room)) };
            if name.len() > room { Err(ENAMETOOLONG.into()) } else { Ok(0) }
        })
    }

    fn uname(into: *mut utsname) -> Option<c_int> {
        let name = world::try_with(|world| world.net.hosts.own_name())?;
        if into.is_null() {
            return Some(fail(EFAULT));
        }
        let names = utsname {
            sysname: c_text("Linux"),
            nodename: c_text(&name),
            release: c_text(KERNEL_RELEASE),
            version: c_text("#1"),
            machine: c_text(std::env::consts::ARCH),
            domainname: c_text("(none)"),
        };
        // SAFETY: The contract gives room for one value.
        unsafe { into.write(names) };
        Some(0)
    }

    fn getifaddrs(into: *mut *mut ifaddrs) -> Option<c_int> {
        in_node(|world| {
            let list = new_interface_list(&world.net.hosts.interfaces());
            // SAFETY: The contract gives room for a pointer.
            unsafe { into.write(list) };
            Ok(0)
        })
    }

    // A list may outlive its node, so the list itself tells which function has made it.
    fn freeifaddrs(list: *mut ifaddrs) -> Option<()> {
        // SAFETY: The contract gives a list of `getifaddrs`, and glibc also takes null.
        let first_name = unsafe { list.as_ref() }?.ifa_name;
        if !ptr::addr_eq(first_name, &raw const FIRST_NAME) {
            return None;
        }
        let mut next = list;
        while !next.is_null() {
            // SAFETY: `new_interface_list` has made each entry from a box, and the contract frees a list only once.
            let entry = unsafe { Box::from_raw(next.cast::<InterfaceEntry>()) };
            next = entry.head.ifa_next;
        }
        Some(())
    }

    fn if_nametoindex(name: *const c_char) -> Option<c_uint> {
        let interfaces = world::try_with(|world| world.net.hosts.interfaces())?;
        // SAFETY: The contract gives a text.
        let name = unsafe { CStr::from_ptr(name) }.to_bytes();
        if let Some(interface) = interfaces.iter().find(|it| it.name.as_bytes() == name) {
            return Some(interface.index);
        }
        fail::<c_int>(ENODEV);
        Some(0)
    }

    fn if_indextoname(index: c_uint, into: *mut c_char) -> Option<*mut c_char> {
        let interfaces = world::try_with(|world| world.net.hosts.interfaces())?;
        let Some(interface) = interfaces.iter().find(|it| it.index == index) else {
            fail::<c_int>(ENXIO);
            return Some(ptr::null_mut());
        };
        // SAFETY: The contract gives room for `IF_NAMESIZE` bytes.
        unsafe { into.cast::<[c_char; IF_NAMESIZE]>().write(c_text(interface.name)) };
        Some(into)
    }
);

impl Question<'_> {
    /// # Safety
    /// Each pointer is null, or can be read while the result lives. The texts end with a zero.
    unsafe fn read(name: *const c_char, service: *const c_char, hints: *const addrinfo) -> Self {
        let mut question =
            Self { name: None, service: None, flags: 0, family: AF_UNSPEC, socket_type: 0 };
        if !name.is_null() {
            // SAFETY: As promised.
            question.name = Some(unsafe { CStr::from_ptr(name) }.to_string_lossy());
        }
        if !service.is_null() {
            // SAFETY: As promised.
            question.service = Some(unsafe { CStr::from_ptr(service) }.to_string_lossy());
        }
        // SAFETY: As promised.
        if let Some(hints) = unsafe { hints.as_ref() } {
            question.flags = hints.ai_flags;
            question.family = hints.ai_family;
            question.socket_type = hints.ai_socktype;
        }
        question
    }

    /// Returns at least one address, or an error such as `EAI_AGAIN`.
    fn answer(&self, world: &mut World) -> Result<Vec<SocketAddr>, c_int> {
        let port = self.port(world)?;
        let mut addresses = Vec::new();
        for ip in self.look_up(world)? {
            match (ip, self.family) {
                (_, AF_UNSPEC) | (IpAddr::V4(_), AF_INET) | (IpAddr::V6(_), AF_INET6) => {
                    addresses.push(SocketAddr::new(ip, port));
                }
                (IpAddr::V4(ip), AF_INET6) if self.flags & AI_V4MAPPED != 0 => {
                    addresses.push(SocketAddr::new(ip.to_ipv6_mapped().into(), port));
                }
                (_, AF_INET | AF_INET6) => {}
                _ => return Err(EAI_FAMILY),
            }
        }
        if addresses.is_empty() { Err(EAI_NONAME) } else { Ok(addresses) }
    }

    fn port(&self, world: &mut World) -> Result<u16, c_int> {
        let service = self.service.as_deref().unwrap_or_default();
        if service.is_empty() {
            return Ok(0);
        }
        if let Ok(port) = service.parse() {
            return Ok(port);
        }
        if self.flags & AI_NUMERICSERV != 0 {
            return Err(EAI_NONAME);
        }
        world.refuse(format!("looks up the service `{service}`. Use the number of its port"));
        Err(EAI_SERVICE)
    }

    fn look_up(&self, world: &mut World) -> Result<Vec<IpAddr>, c_int> {
        let Some(name) = self.name.as_deref() else {
            return if self.service.is_none() {
                Err(EAI_NONAME)
            } else if self.flags & AI_PASSIVE != 0 {
                Ok(vec![Ipv4Addr::UNSPECIFIED.into(), Ipv6Addr::UNSPECIFIED.into()])
            } else {
                Ok(vec![Ipv4Addr::LOCALHOST.into(), Ipv6Addr::LOCALHOST.into()])
            };
        };
        if self.flags & AI_NUMERICHOST != 0 && name.parse::<IpAddr>().is_err() {
            return Err(EAI_NONAME);
        }
        if self.family == AF_INET6 && name.eq_ignore_ascii_case("localhost") {
            return Ok(vec![Ipv6Addr::LOCALHOST.into()]);
        }
        match world.look_up(name) {
            Ok(Some(addresses)) => Ok(addresses),
            Ok(None) => Err(EAI_AGAIN),
            Err(what) => {
                world.refuse(what);
                Err(EAI_NONAME)
            }
        }
    }

    /// Returns a list that the real `freeaddrinfo` can free, or `None` if memory is short.
    ///
    /// POSIX lets a program free any tail of a list, so each entry is a block of its own. glibc, the only library for which this
    /// crate is built, passes each entry and its canonical name to `free`.
    fn new_list(&self, addresses: &[SocketAddr]) -> Option<*mut addrinfo> {
        let mut list: *mut addrinfo = ptr::null_mut();
        for (position, address) in addresses.iter().enumerate().rev() {
            // SAFETY: `malloc` demands nothing.
            let entry = unsafe { malloc(size_of::<AddressEntry>()) }.cast::<AddressEntry>();
            if entry.is_null() {
                // SAFETY: The list so far is null or complete, and nothing else refers to it.
                unsafe { freeaddrinfo(list) };
                return None;
            }
            let info = addrinfo {
                ai_flags: self.flags,
                ai_family: if address.is_ipv4() { AF_INET } else { AF_INET6 },
                ai_socktype: if self.socket_type == 0 { SOCK_STREAM } else { self.socket_type },
                ai_protocol: if self.socket_type == SOCK_DGRAM { IPPROTO_UDP } else { IPPROTO_TCP },
                ai_addrlen: encode_address(*address).len().try_into().unwrap_or(0),
                // SAFETY: The block has room for an entry.
                ai_addr: unsafe { &raw mut (*entry).address }.cast(),
                ai_canonname: if position == 0 {
                    self.new_canonical_name()
                } else {
                    ptr::null_mut()
                },
                ai_next: list,
            };
            // SAFETY: The block has room for an entry, and `malloc` aligns it for any type.
            unsafe { entry.write(AddressEntry { info, address: c_address(*address) }) };
            list = entry.cast();
        }
        Some(list)
    }

    /// Returns the name in a block of `malloc` if the program asks for it, and otherwise null.
    fn new_canonical_name(&self) -> *mut c_char {
        match self.name.as_deref() {
            // SAFETY: `strndup` reads no more than this number of bytes.
            Some(name) if self.flags & AI_CANONNAME != 0 => unsafe {
                strndup(name.as_ptr().cast(), name.len())
            },
            _ => ptr::null_mut(),
        }
    }
}

/// Returns a list for `freeifaddrs`. The first interface must be `lo`.
fn new_interface_list(interfaces: &[Interface]) -> *mut ifaddrs {
    let mut list: *mut ifaddrs = ptr::null_mut();
    for (position, interface) in interfaces.iter().enumerate().rev() {
        let mut flags = IFF_UP | IFF_RUNNING;
        if interface.address.is_loopback() {
            flags |= IFF_LOOPBACK;
        }
        let head = ifaddrs {
            ifa_next: list,
            ifa_name: (&raw const FIRST_NAME).cast_mut().cast(),
            ifa_flags: flags.cast_unsigned(),
            ifa_addr: ptr::null_mut(),
            ifa_netmask: ptr::null_mut(),
            ifa_ifu: ptr::null_mut(),
            ifa_data: ptr::null_mut(),
        };
        let entry = Box::into_raw(Box::new(InterfaceEntry {
            head,
            address: c_address(SocketAddr::new(interface.address, 0)),
            mask: c_address(SocketAddr::new(interface.mask, 0)),
            name: c_text(interface.name),
        }));
        // SAFETY: The entry has just been made, and stays in its place until `freeifaddrs`.
        unsafe {
            (*entry).head.ifa_addr = (&raw mut (*entry).address).cast();
            (*entry).head.ifa_netmask = (&raw mut (*entry).mask).cast();
            if position > 0 {
                (*entry).head.ifa_name = (&raw mut (*entry).name).cast();
            }
        }
        list = entry.cast();
    }
    list
}

/// Returns a `sockaddr_in` or a `sockaddr_in6`, filled up with zeros.
fn c_address(address: SocketAddr) -> AddressRoom {
    let mut bytes = [0; size_of::<AddressRoom>()];
    for (place, byte) in bytes.iter_mut().zip(encode_address(address)) {
        *place = byte;
    }
    // SAFETY: A `sockaddr_in6` has only integers and no padding, so it holds any bytes.
    unsafe { mem::transmute::<[u8; size_of::<AddressRoom>()], AddressRoom>(bytes) }
}

/// Returns as much of a text as fits before a final zero.
fn c_text<const N: usize>(text: &str) -> [c_char; N] {
    let mut characters = [0; N];
    for (place, byte) in characters[..N - 1].iter_mut().zip(text.bytes()) {
        *place = c_char::from_ne_bytes([byte]);
    }
    characters
}
