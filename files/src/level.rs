//! The rules by which a power failure may undo changes.

use std::fmt;

/// The set of states that a power failure can leave.
///
/// At each level, any subset of the overwritten sectors survives, each change of names is atomic, and names, lengths and the
/// data of different files have no order among each other.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
pub enum Level {
    /// Only states that ext4, XFS or btrfs can leave with their default options. A prefix of the appends to each file survives,
    /// which ends with a write or with a block of 4 KiB. So does a prefix of the changes of names. A sync of a file also makes its
    /// name durable.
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
    pub(crate) const fn orders_appends(self) -> bool {
        matches!(self, Self::Linux)
    }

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
                "Appended bytes are durable only after a sync of their file. See fsync(2)."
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
                "A change of names is sure to be durable only after a sync of its folder. See fsync(2)."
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
                "The fault `torn_write` destroys a sector that the disk is writing."
            }
            Self::LengthBeforeData => {
                "A file may get its new length without the appended data. By default, ext4, XFS and btrfs prevent this."
            }
            Self::NamesOutOfOrder => {
                "A later change of names may survive an earlier one. By default, ext4 keeps their order."
            }
            Self::NameWithoutFolder => {
                "A change of names is durable only after a sync of its own folder. On ext4, the sync of the file or of \
                 another folder would have been enough. See fsync(2)."
            }
        }
    }
}
