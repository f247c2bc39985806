//! The calls that send and receive messages with addresses and control data.

use super::ObjectId;
use super::buffers::{Buffers, MAX_PARTS};
use super::readiness::partial_result;
use super::sockets::{read_address, write_address};
use super::transfers::{Delivery, Envelope};
use crate::kernel::Kernel;
use crate::kernel::call::{Call, Outcome, Stop};
use crate::kernel::time::read_timespec;
use crate::tracer::Memory;
use bytemuck::{Pod, Zeroable};
use interregnum_net::encode_control;
use libc::*;
use nix::errno::Errno;
use std::mem::offset_of;

/// The default of `optmem_max`.
const MAX_CONTROL_BYTES: usize = 128 << 10;

/// A `msghdr`.
#[derive(Clone, Copy, Pod, Zeroable)]
#[repr(C)]
struct Header {
    name: usize,
    name_length: c_int,
    first_padding: u32,
    parts: usize,
    part_count: usize,
    control: usize,
    control_length: usize,
    flags: c_int,
    second_padding: u32,
}

impl Header {
    fn buffers(&self, memory: Memory) -> Outcome<Buffers> {
        if self.part_count > MAX_PARTS {
            return Err(Errno::EMSGSIZE.into());
        }
        Buffers::listed(memory, self.parts, self.part_count)
    }

    fn envelope(&self, memory: Memory, flags: c_int) -> Outcome<Envelope> {
        if self.control_length > MAX_CONTROL_BYTES {
            return Err(Errno::ENOBUFS.into());
        }
        Ok(Envelope {
            to: read_receiver(memory, self.name, self.name_length)?,
            control: memory.read_bytes(self.control, self.control_length)?,
            flags,
        })
    }
}

fn read_receiver(memory: Memory, address: usize, length: c_int) -> Outcome<Vec<u8>> {
    if address == 0 { Ok(Vec::new()) } else { read_address(memory, address, length) }
}

/// Adds `MSG_DONTWAIT` to the flags of a call for the queue of errors, which is always empty and never waits.
const fn receiving_flags(flags: c_int) -> c_int {
    if flags & MSG_ERRQUEUE == 0 { flags } else { flags | MSG_DONTWAIT }
}

pub(in crate::kernel) fn sendto(kernel: &mut Kernel, call: &mut Call) -> Outcome {
    let sockfd = call.int(0);
    let buf = call.word(1);
    let len = call.word(2);
    let flags = call.int(3);
    let dest_addr = call.word(4);
    let addrlen = call.int(5);
    let id = kernel.socket_of_call(call, sockfd)?;
    let buffers = Buffers::single(call.memory, buf, len)?;
    let to = read_receiver(call.memory, dest_addr, addrlen)?;
    kernel.send(call, id, &buffers, &Envelope { to, control: Vec::new(), flags })
}

pub(in crate::kernel) fn sendmsg(kernel: &mut Kernel, call: &mut Call) -> Outcome {
    let sockfd = call.int(0);
    let msg = call.word(1);
    let flags = call.int(2);
    let id = kernel.socket_of_call(call, sockfd)?;
    let header: Header = call.memory.read(msg)?;
    let buffers = header.buffers(call.memory)?;
    let envelope = header.envelope(call.memory, flags)?;
    kernel.send(call, id, &buffers, &envelope)
}

pub(in crate::kernel) fn recvfrom(kernel: &mut Kernel, call: &mut Call) -> Outcome {
    let sockfd = call.int(0);
    let buf = call.word(1);
    let len = call.word(2);
    let flags = call.int(3);
    let src_addr = call.word(4);
    let addrlen = call.word(5);
    let id = kernel.socket_of_call(call, sockfd)?;
    let buffers = Buffers::single(call.memory, buf, len)?;
    let delivery = kernel.receive(call, id, &buffers, receiving_flags(flags))?;
    kernel.discard_rights(delivery.rights);
    if src_addr != 0 {
        write_address(call.memory, &delivery.from, src_addr, addrlen)?;
    }
    Ok(delivery.count)
}

pub(in crate::kernel) fn recvmsg(kernel: &mut Kernel, call: &mut Call) -> Outcome {
    let sockfd = call.int(0);
    let msg = call.word(1);
    let flags = call.int(2);
    let id = kernel.socket_of_call(call, sockfd)?;
    let flags = receiving_flags(flags);
    let header: Header = call.memory.read(msg)?;
    let buffers = header.buffers(call.memory)?;
    let delivery = kernel.receive(call, id, &buffers, flags)?;
    complete_header(kernel, call, msg, header, delivery, flags)
}

/// Stores the sender, the control messages and the flags of a delivery in the header at `address`. Returns the count of bytes.
fn complete_header(
    kernel: &mut Kernel,
    call: &Call,
    address: usize,
    mut header: Header,
    delivery: Delivery,
    flags: c_int,
) -> Outcome {
    let room = if header.control == 0 { 0 } else { header.control_length };
    let mut control = Vec::new();
    header.flags = flags & MSG_CMSG_CLOEXEC;
    if delivery.is_cut {
        header.flags |= MSG_TRUNC;
    }
    for message in delivery.control {
        if control.len() + message.len() > room {
            header.flags |= MSG_CTRUNC;
            break;
        }
        control.extend(message);
    }
    let fitting = (room - control.len()).saturating_sub(size_of::<cmsghdr>()) / size_of::<c_int>();
    let numbers = install_rights(kernel, call, &delivery.rights, fitting, flags);
    if numbers.len() < delivery.rights.len() {
        header.flags |= MSG_CTRUNC;
    }
    kernel.discard_rights(delivery.rights);
    if !numbers.is_empty() {
        control.extend(encode_control(SOL_SOCKET, SCM_RIGHTS, &[bytemuck::cast_slice(&numbers)]));
        // The last padding need not fit.
        control.truncate(room);
    }
    call.memory.write_bytes(header.control, &control)?;
    header.control_length = control.len();
    if header.name != 0 {
        let name_room = usize::try_from(header.name_length).map_err(|_| Errno::EINVAL)?;
        call.memory
            .write_bytes(header.name, &delivery.from[..name_room.min(delivery.from.len())])?;
        header.name_length = c_int::try_from(delivery.from.len()).unwrap_or(0);
    }
    call.memory.write(address, &header)?;
    Ok(delivery.count)
}

/// Gives descriptors to at most `limit` objects, while the process has free ones.
fn install_rights(
    kernel: &mut Kernel,
    call: &Call,
    rights: &[ObjectId],
    limit: usize,
    flags: c_int,
) -> Vec<c_int> {
    let mut numbers = Vec::new();
    for id in rights.iter().take(limit) {
        match kernel.duplicate(call.process, *id, flags & MSG_CMSG_CLOEXEC != 0) {
            Ok(number) => numbers.push(c_int::try_from(number).unwrap_or(-1)),
            Err(_) => break,
        }
    }
    numbers
}

/// Returns the address of the next `mmsghdr`, or `None` after the last. In these calls, `moved_bytes` counts messages.
fn next_header(call: &Call, msgvec: usize, vlen: u32) -> Option<usize> {
    let count = MAX_PARTS.min(vlen as usize);
    if call.moved_bytes == count {
        return None;
    }
    Some(msgvec.wrapping_add(call.moved_bytes * size_of::<mmsghdr>()))
}

fn store_length(call: &Call, header_address: usize, length: usize) -> Outcome<()> {
    let length = u32::try_from(length).unwrap_or(u32::MAX);
    Ok(call.memory.write(header_address + offset_of!(mmsghdr, msg_len), &length)?)
}

pub(in crate::kernel) fn sendmmsg(kernel: &mut Kernel, call: &mut Call) -> Outcome {
    let sockfd = call.int(0);
    let msgvec = call.word(1);
    let vlen = call.unsigned(2);
    let flags = call.int(3);
    let id = kernel.socket_of_call(call, sockfd)?;
    while let Some(address) = next_header(call, msgvec, vlen) {
        let is_whole = match send_next(kernel, call, id, address, flags) {
            Ok(is_whole) => is_whole,
            Err(Stop::Code(Errno::EAGAIN)) => {
                return kernel.wait_for_object(call, id, flags, SO_SNDTIMEO);
            }
            Err(error) => return partial_result(call, error),
        };
        call.moved_bytes += 1;
        // A later message must not follow a part of an earlier one in a stream.
        if !is_whole {
            break;
        }
    }
    Ok(call.moved_bytes)
}

/// Returns false if a stream has taken only a part of the message.
fn send_next(
    kernel: &mut Kernel,
    call: &Call,
    id: ObjectId,
    address: usize,
    flags: c_int,
) -> Outcome<bool> {
    let header: Header = call.memory.read(address)?;
    let buffers = header.buffers(call.memory)?;
    let envelope = header.envelope(call.memory, flags)?;
    let mut count = kernel.send_part(call, id, &buffers, 0, &envelope)?;
    while count < buffers.length
        && let Ok(more) = kernel.send_part(call, id, &buffers, count, &envelope)
    {
        count += more;
    }
    store_length(call, address, count)?;
    Ok(count == buffers.length)
}

pub(in crate::kernel) fn recvmmsg(kernel: &mut Kernel, call: &mut Call) -> Outcome {
    let sockfd = call.int(0);
    let msgvec = call.word(1);
    let vlen = call.unsigned(2);
    let flags = call.int(3);
    let timeout = call.word(4);
    let id = kernel.socket_of_call(call, sockfd)?;
    let timeout = read_timespec(call.memory, timeout)?;
    let mut flags = receiving_flags(flags);
    if flags & MSG_WAITALL != 0 && kernel.is_stream(id) {
        let what = "uses `MSG_WAITALL` in `recvmmsg` on a stream, which is not simulated";
        return Err(Stop::Unsupported(what.to_owned()));
    }
    while let Some(address) = next_header(call, msgvec, vlen)
        && !kernel.keeps_error_for_next_call(call, id)
    {
        match receive_next(kernel, call, id, address, flags) {
            Ok(()) => call.moved_bytes += 1,
            // Linux looks at the timeout only after a message. This call also ends if none comes in that time.
            Err(Stop::Code(Errno::EAGAIN))
                if timeout.is_some() && kernel.has_timed_out(call, timeout) =>
            {
                return partial_result(call, Errno::EAGAIN.into());
            }
            Err(Stop::Code(Errno::EAGAIN)) => {
                return kernel.wait_for_object(call, id, flags, SO_RCVTIMEO);
            }
            Err(error) => return partial_result(call, error),
        }
        if flags & MSG_WAITFORONE != 0 {
            flags |= MSG_DONTWAIT;
        }
    }
    Ok(call.moved_bytes)
}

fn receive_next(
    kernel: &mut Kernel,
    call: &Call,
    id: ObjectId,
    address: usize,
    flags: c_int,
) -> Outcome<()> {
    let header: Header = call.memory.read(address)?;
    let delivery = kernel.receive_part(call, id, &header.buffers(call.memory)?, 0, flags)?;
    let count = complete_header(kernel, call, address, header, delivery, flags)?;
    store_length(call, address, count)
}
