//! The `epoll` of a node's runtime. A step is over when the runtime would block in it.

use super::sockets::on_socket;
use super::{fail, in_node, refuse};
use crate::threads;
use crate::world::{self, FOREIGN, SECOND_RUNTIME, World};
use interregnum_core::Span;
use interregnum_net::SIMULATED;
use libc::{EBADF, EPOLL_CTL_ADD, EPOLL_CTL_DEL, c_int, epoll_event, nfds_t, pollfd};
use std::sync::atomic::{AtomicU32, Ordering};

/// The descriptors from here to those of simulated sockets stand for the `epoll` of a runtime. No real one is that high.
pub(super) const FIRST_EPOLL: c_int = SIMULATED / 2;

pub(super) const fn is_epoll(fd: c_int) -> bool {
    FIRST_EPOLL <= fd && fd < SIMULATED
}

/// Returns a descriptor that no other life in this process has, unless 500 million have begun since. Programs cannot see
/// it, so it changes no run.
pub(crate) fn new_descriptor() -> c_int {
    static COUNT: AtomicU32 = AtomicU32::new(0);
    let count = COUNT.fetch_add(1, Ordering::Relaxed);
    FIRST_EPOLL + (count % FIRST_EPOLL.unsigned_abs()).cast_signed()
}

/// Returns true if the present thread is in the life that has this `epoll`.
fn is_at_home(epoll: c_int) -> bool {
    let is_own = |world: &mut World| {
        if world.epoll != epoll {
            world.refuse(FOREIGN);
        }
        world.epoll == epoll
    };
    world::try_with(is_own).unwrap_or(false)
}

replace!(
    fn epoll_create1(flags: c_int) -> Option<c_int> {
        in_node(|world| {
            if world.has_runtime { Err(SECOND_RUNTIME.to_owned().into()) } else { Ok(world.epoll) }
        })
    }

    fn epoll_ctl(
        epoll: c_int,
        operation: c_int,
        fd: c_int,
        event: *const epoll_event,
    ) -> Option<c_int> {
        if !is_epoll(epoll) {
            return None;
        }
        // A token is the address of tokio's record of a socket. Tokio frees that record if the removal succeeds, so it must
        // fail wherever the token cannot be taken from the socket.
        if !is_at_home(epoll) {
            return Some(fail(EBADF));
        }
        // A new runtime watches its `eventfd`, and the real pipe for signals.
        if !world::with(|world| world.has_runtime) {
            return Some(0);
        }
        let mut token = None;
        if operation != EPOLL_CTL_DEL {
            // SAFETY: The contract gives an event for the other operations.
            token = Some(unsafe { event.read() }.u64);
        }
        on_socket(fd, |world| world.net.watch(fd, token, operation == EPOLL_CTL_ADD).map(|()| 0))
    }

    fn epoll_wait(
        epoll: c_int,
        into: *mut epoll_event,
        room: c_int,
        timeout: c_int,
    ) -> Option<c_int> {
        if !is_epoll(epoll) {
            return None;
        }
        if !is_at_home(epoll) {
            return Some(fail(EBADF));
        }
        // A thread may have woken a task.
        let would_block = !threads::run_due() && timeout != 0;
        let mut count = 0;
        let root = world::with(|world| {
            while count < room
                && let Some((flags, token)) = world.net.next_event()
            {
                let event = epoll_event { events: flags.cast_unsigned(), u64: token };
                // SAFETY: The contract gives room for `room` events.
                unsafe { into.offset(count as isize).write(event) };
                count += 1;
            }
            world.count_poll();
            let is_idle = count == 0 && would_block;
            if !is_idle && world.failure.is_none() {
                return None;
            }
            world.step.idle_for = Some(u64::try_from(timeout).map_or(Span::MAX, Span::millis));
            world.step.root.take()
        });
        if let Some(root) = root {
            root.wake();
        }
        Some(count)
    }

    fn poll(all: *mut pollfd, count: nfds_t, timeout: c_int) -> Option<c_int> {
        refuse(|| "waits with `poll`. Use `tokio::net` instead of `std::net`".to_owned())
    }
);
