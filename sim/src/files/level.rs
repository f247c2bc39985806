//! The rules by which a power failure may undo changes.
//!
//! Where a rule names file systems, its state was seen in a copy of their disk, taken while it was mounted.

use std::fmt;

/// The set of states that a power failure can leave.
///
/// At each level, any subset of the overwritten sectors survives, each change of names is atomic, and names, lengths and the
/// data of different files have no order among each other.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
pub enum Level {
    /// Only states that ext4, XFS or btrfs can leave with their default options. Appended bytes may be cut off or read as zeros,
    /// but never as garbage. A prefix of the unsynced changes of names survives, and `fsync` of a file makes its name durable.
    #[default]
    Linux,
    /// All that POSIX allows. A file may get its new length without its data, and then has zeros or garbage. Any subset of the
    /// changes of names survives, and each of them needs a sync of its own folder.
    Posix,
    /// The rules that WebAssembly modules had in earlier releases. They are those of POSIX, except that there is no garbage, a
    /// prefix of the changes of names survives, and a sync of any folder covers all of them.
    Wasi,
}

impl Level {
    pub(crate) const fn orders_names(self) -> bool {
        !matches!(self, Self::Posix)
    }
}

impl fmt::Display for Level {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::Linux => "Linux",
            Self::Posix => "POSIX",
            Self::Wasi => "WASI",
        })
    }
}

/// The reason why a file system may lose a change.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
#[non_exhaustive]
#[expect(missing_docs, reason = "`text` explains each rule")]
pub enum Rule {
    Appends,
    Overwrites,
    Lengths,
    Names,
    RenameBeforeData,
    FailedSync,
    TornSector,
    LengthBeforeData,
    NamesOutOfOrder,
    NameWithoutFolder,
    ZerosAfterAppend,
    NewName,
}

impl Rule {
    /// Returns the first level that has this rule.
    #[must_use]
    pub const fn level(self) -> Level {
        match self {
            Self::LengthBeforeData | Self::NamesOutOfOrder | Self::NameWithoutFolder => {
                Level::Posix
            }
            _ => Level::Linux,
        }
    }

    /// Returns the rule in whole sentences, with its source.
    #[must_use]
    pub const fn text(self) -> &'static str {
        match self {
            Self::Appends => {
                "Appended bytes are durable only after a sync of their file. See fsync(2). This was seen on ext4, XFS and btrfs."
            }
            Self::ZerosAfterAppend => {
                "Until a sync of the file is complete, appended bytes may read as zeros. Zeros at the end of a block that the \
                 file already had were seen on ext4, and blocks of zeros before a later block on ext4 and XFS."
            }
            Self::Overwrites => {
                "Until a sync of the file is complete, any of its written sectors may be lost, in any order. See Pillai et al., \
                 OSDI 2014."
            }
            Self::Lengths => {
                "A new length is durable only after a sync of the file, and later overwrites may survive without it. See Pillai \
                 et al., OSDI 2014."
            }
            Self::Names => {
                "A change of names is sure to be durable only after a sync of its folder. See fsync(2). A rename was lost after \
                 `fdatasync` of its file on ext4, after a sync of another folder on XFS and btrfs, and after a sync of another \
                 new file on btrfs."
            }
            Self::NewName => {
                "A new file or folder is sure to be durable only after a sync of itself or of its folder. See fsync(2). Until \
                 then, ext4, XFS and btrfs can lose it. On btrfs, that was also seen after syncs of other files."
            }
            Self::RenameBeforeData => {
                "A rename may survive without the unsynced data of its file. If the rename replaces another file, ext4 and \
                 btrfs try to write the data first, but no file system promises that. See `auto_da_alloc` in ext4(5)."
            }
            Self::FailedSync => {
                "After a failed sync, the data may still be read from the cache, but no later sync writes it. See Rebello et \
                 al., ATC 2020."
            }
            Self::TornSector => {
                "The fault `torn_write` destroys a sector that the disk is writing. See Zheng et al., FAST 2013."
            }
            Self::LengthBeforeData => {
                "A file may get its new length without any of the appended data, and may have garbage in its place. See Pillai \
                 et al., OSDI 2014, for ext4 with `data=writeback`."
            }
            Self::NamesOutOfOrder => {
                "A later change of names may survive an earlier one, although neither was synced. See Pillai et al., OSDI 2014."
            }
            Self::NameWithoutFolder => {
                "A change of names is durable only after a sync of its own folder. See fsync(2). On ext4, XFS and btrfs, \
                 `fsync` of the file would have been enough."
            }
        }
    }
}
