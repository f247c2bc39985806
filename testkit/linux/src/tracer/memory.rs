//! The memory of a traced thread.

use super::vdso::PAGE_BYTES;
use bytemuck::Pod;
use nix::errno::Errno;
use nix::sys::uio::{RemoteIoVec, process_vm_readv, process_vm_writev};
use nix::unistd::Pid;
use std::io::{IoSlice, IoSliceMut};

/// Each access fails with `EFAULT` if the program itself could not make it.
#[derive(Clone, Copy)]
pub(crate) struct Memory(pub(super) Pid);

impl Memory {
    pub(crate) fn read_into(self, address: usize, bytes: &mut [u8]) -> Result<(), Errno> {
        let length = bytes.len();
        if length == 0 {
            return Ok(());
        }
        let remote = [RemoteIoVec { base: address, len: length }];
        match process_vm_readv(self.0, &mut [IoSliceMut::new(bytes)], &remote) {
            Ok(count) if count == length => Ok(()),
            _ => Err(Errno::EFAULT),
        }
    }

    /// The caller limits `length`, because this allocates before it reads.
    pub(crate) fn read_bytes(self, address: usize, length: usize) -> Result<Vec<u8>, Errno> {
        let mut bytes = vec![0; length];
        self.read_into(address, &mut bytes)?;
        Ok(bytes)
    }

    pub(crate) fn read<T: Pod>(self, address: usize) -> Result<T, Errno> {
        let mut value = T::zeroed();
        self.read_into(address, bytemuck::bytes_of_mut(&mut value))?;
        Ok(value)
    }

    /// The caller limits `count`, because this allocates before it reads.
    pub(crate) fn read_array<T: Pod>(self, address: usize, count: usize) -> Result<Vec<T>, Errno> {
        let mut values = vec![T::zeroed(); count];
        self.read_into(address, bytemuck::cast_slice_mut(&mut values))?;
        Ok(values)
    }

    /// Returns the bytes before the next zero. It fails with `ENAMETOOLONG` unless there are fewer than `limit`.
    pub(crate) fn read_text(self, address: usize, limit: usize) -> Result<Vec<u8>, Errno> {
        let mut text = Vec::new();
        while text.len() < limit {
            // The next page may not be mapped.
            let next = address.checked_add(text.len()).ok_or(Errno::EFAULT)?;
            let length = (PAGE_BYTES - next % PAGE_BYTES).min(limit - text.len());
            let part = self.read_bytes(next, length)?;
            if let Some(end) = part.iter().position(|byte| *byte == 0) {
                text.extend(&part[..end]);
                return Ok(text);
            }
            text.extend(part);
        }
        Err(Errno::ENAMETOOLONG)
    }

    pub(crate) fn write_bytes(self, address: usize, bytes: &[u8]) -> Result<(), Errno> {
        if bytes.is_empty() {
            return Ok(());
        }
        let remote = [RemoteIoVec { base: address, len: bytes.len() }];
        match process_vm_writev(self.0, &[IoSlice::new(bytes)], &remote) {
            Ok(count) if count == bytes.len() => Ok(()),
            _ => Err(Errno::EFAULT),
        }
    }

    pub(crate) fn write<T: Pod>(self, address: usize, value: &T) -> Result<(), Errno> {
        self.write_bytes(address, bytemuck::bytes_of(value))
    }

    /// Like [`Self::write`], for a result that the program can decline with a null address.
    pub(crate) fn write_optional<T: Pod>(self, address: usize, value: &T) -> Result<(), Errno> {
        if address == 0 { Ok(()) } else { self.write(address, value) }
    }
}
