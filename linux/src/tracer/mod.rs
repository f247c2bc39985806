//! Controls real processes.

mod memory;
pub(crate) use memory::Memory;

/// A line of `/proc/PID/maps`.
pub(crate) struct Mapping {
    pub(crate) addresses: std::ops::Range<usize>,
    /// For example `rw-s`.
    pub(crate) permissions: String,
    pub(crate) offset: u64,
    /// The real device and inode, as `std::fs::Metadata` has them. The inode is 0 without a file.
    pub(crate) file: (u64, u64),
    /// A real path, a name such as `[stack]`, or nothing.
    pub(crate) name: String,
}

impl Mapping {
    pub(crate) fn is_shared(&self) -> bool { self.permissions.ends_with('s') }
}
