//! The names of hosts.

use super::addresses::put_address;
use super::in_node;
use libc::*;
use std::ffi::CStr;
use std::mem;

replace!(
    fn getaddrinfo(
        name: *const c_char,
        service: *const c_char,
        hints: *const addrinfo,
        into: *mut *mut addrinfo,
    ) -> Option<c_int> {
        // SAFETY: The contract gives texts or null.
        let text = |text: *const c_char| {
            (!text.is_null()).then(|| unsafe { CStr::from_ptr(text) }.to_string_lossy())
        };
        in_node(|world| {
            let port = text(service).and_then(|port| port.parse().ok()).unwrap_or(0);
            let mut next = into;
            for ip in world.net.hosts.look_up(text(name).as_deref().unwrap_or("localhost"))? {
                // SAFETY: The block has room for both parts, and the real `freeaddrinfo` frees it. `next` can be written.
                unsafe {
                    let info = calloc(2, size_of::<addrinfo>()).cast::<addrinfo>();
                    let fields = info.as_mut().ok_or(ENOMEM)?;
                    (fields.ai_socktype, fields.ai_addrlen, fields.ai_addr) =
                        (SOCK_STREAM, 28, info.add(1).cast());
                    fields.ai_family = if ip.is_ipv4() { AF_INET } else { AF_INET6 };
                    put_address(
                        (ip, port).into(),
                        fields.ai_addr.cast(),
                        &raw mut fields.ai_addrlen,
                    );
                    mem::replace(&mut next, &raw mut (*info).ai_next).write(info);
                }
            }
            Ok(0)
        })
    }
);
