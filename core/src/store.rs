//! The messages between machines and an object store like S3. `interregnum-testkit` has the store itself.

use crate::{Fingerprint, FingerprintHasher, HexDump, Life, StableHash, WallTime};
use alloc::collections::BTreeMap;
use alloc::string::String;
use alloc::sync::Arc;
use alloc::vec::Vec;
use core::fmt::{self, Debug};
use core::ops::{Deref, Range};

/// The faults of a store, as the classes of a `loss`.
pub mod faults {
    /// The request is lost, or refused under load.
    pub const LOST_REQUEST: &str = "lost-request";
    /// The request is carried out, and the caller gets an error.
    pub const LOST_ANSWER: &str = "lost-answer";
    /// The caller gets an error, and the write happens afterwards.
    pub const LATE_EFFECT: &str = "late-effect";
    /// The client library repeats a write that has happened. The caller sees only the second result.
    pub const HIDDEN_RETRY: &str = "hidden-retry";
    /// An object "already exists", although none does.
    ///
    /// It stands for the HTTP status 409 of S3, which the real client of `object_store` reports as "already exists". That client
    /// first retries the request, but older releases such as 0.12.5 do not.
    pub const CONFLICT: &str = "conflict";
    /// The request is carried out at once, and answered much later.
    pub const SLOW_ANSWER: &str = "slow-answer";
    /// A write without a condition succeeds at its second attempt, and the first one arrives afterwards.
    ///
    /// It hits only puts and copies, and stands for a client library that retries after a timeout. The first attempt overwrites
    /// anything that was written to the object after the second one.
    pub const LATE_COPY: &str = "late-copy";
    /// All of them.
    pub const ALL: [&str; 7] =
        [LOST_REQUEST, LOST_ANSWER, LATE_EFFECT, HIDDEN_RETRY, CONFLICT, SLOW_ANSWER, LATE_COPY];
}

/// Names a request by the life of its sender and a count. A request that arrives again gets its first answer again, as TCP would
/// have it. So a new attempt needs a new id.
///
/// A machine builds it as `RequestId(cx.life(), count)`, with a counter of its own. Beyond 8 MiB, the store forgets answers that
/// are more than a minute old, and answers their duplicates with `Unknown`.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, StableHash)]
pub struct RequestId(pub Life, pub u32);

/// A message to or from a store.
#[derive(Clone, StableHash)]
pub enum StoreMessage {
    /// To the store.
    Request(RequestId, Request),
    /// From the store.
    Answer(RequestId, Result<Answer, StoreError>),
}

/// An operation. Each is atomic, and visible to all later ones.
#[derive(Clone, Debug, StableHash)]
#[non_exhaustive]
pub enum Request {
    /// Reads the object with this key.
    Get(String),
    /// Reads a part of it. The range may end after the object, but must begin in it.
    GetRange(String, Range<u64>),
    /// Writes an object.
    Put(String, Blob, Precondition),
    /// Without a precondition, this succeeds also if there is no such object.
    Delete(String, Precondition),
    /// Copies the first object to the second key, to which the precondition applies.
    Copy(String, String, Precondition),
    /// Lists objects by their keys. A page has 1 to 1,000, and the pages are no snapshot.
    List {
        /// The beginning of all keys.
        prefix: String,
        /// The last key of the previous page, or an empty text.
        after: String,
    },
    /// Begins to upload an object in parts, with this metadata.
    BeginUpload(String, BTreeMap<String, String>),
    /// Stores the part of an upload with this number, from 0.
    PutPart(UploadId, usize, Blob),
    /// Joins this number of parts, and writes the object.
    CompleteUpload(UploadId, usize),
    /// Drops the parts.
    AbortUpload(UploadId),
    /// Like `List`, with the delimiter `/`. Of the keys that are equal up to the first `/` after the prefix, only the first is
    /// listed. It stands for the folder that S3 would name.
    ListFolder {
        /// The beginning of all keys.
        prefix: String,
        /// The last key of the previous page, or an empty text.
        after: String,
    },
}

impl Request {
    /// Returns true if it can change an object.
    #[must_use]
    pub const fn is_write(&self) -> bool {
        matches!(self, Self::Put(..) | Self::Delete(..) | Self::Copy(..) | Self::CompleteUpload(..))
    }
}

/// The condition on which a write happens.
#[derive(Clone, Copy, Debug, PartialEq, Eq, StableHash)]
pub enum Precondition {
    /// None.
    Always,
    /// Create-if-absent.
    IfAbsent,
    /// Compare-and-swap.
    IfMatch(ETag),
}

/// The result of a request that has succeeded.
#[derive(Clone, Debug, StableHash)]
#[non_exhaustive]
pub enum Answer {
    /// For `Get` and `GetRange`.
    Found(Object),
    /// For `Put`, `Copy` and `CompleteUpload`.
    Written(ETag),
    /// For `List` and `ListFolder`.
    Page {
        /// Keys and their objects.
        objects: Arc<[(String, Object)]>,
        /// False on the last page.
        has_more: bool,
    },
    /// For `BeginUpload`.
    Begun(UploadId),
    /// For the others.
    Done,
}

/// The result of a request that has not succeeded, as far as its sender can tell.
#[derive(Clone, Copy, Debug, PartialEq, Eq, StableHash)]
#[non_exhaustive]
pub enum StoreError {
    /// There is no such object or upload.
    NotFound,
    /// `IfAbsent` is false. The object may be the sender's own, and after a conflict there may be none.
    AlreadyExists,
    /// `IfMatch` is false or the object is gone, perhaps because of the sender's own write.
    PreconditionFailed,
    /// The range is wrong, or a part is missing.
    Invalid,
    /// The request has happened, or has not, or still will.
    Unknown,
}

/// Names an upload in parts.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, StableHash)]
pub struct UploadId(pub u64);

/// The hash of an object's bytes. As on S3, an old one returns with the old bytes.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, StableHash)]
pub struct ETag(pub Fingerprint);

/// A stored object.
#[derive(Clone, StableHash)]
#[non_exhaustive]
pub struct Object {
    /// Its bytes, or the requested range of them.
    pub content: Blob,
    /// The tag of all its bytes.
    pub etag: ETag,
    /// The time at which the write or the upload began, on the wall clock of the store.
    pub modified: WallTime,
}

impl Object {
    /// Returns an object that is written in one piece.
    #[must_use]
    pub fn new(content: Blob, modified: WallTime) -> Self {
        Self { etag: content.etag, content, modified }
    }
}

/// Bytes with their metadata. They are hashed once, and all clones share them.
#[derive(Clone)]
pub struct Blob {
    bytes: Arc<[u8]>,
    etag: ETag,
    /// Names and values that are stored with the bytes. They do not change the tag.
    pub metadata: Arc<BTreeMap<String, String>>,
}

impl Blob {
    /// Takes bytes or a text.
    pub fn new(bytes: impl Into<Vec<u8>>) -> Self {
        let bytes = bytes.into();
        let mut hasher = FingerprintHasher::new();
        hasher.add_bytes(&bytes);
        Self { bytes: bytes.into(), etag: ETag(hasher.fingerprint()), metadata: Arc::default() }
    }
}

impl Deref for Blob {
    type Target = Arc<[u8]>;

    fn deref(&self) -> &Arc<[u8]> {
        &self.bytes
    }
}

impl StableHash for Blob {
    fn fold(&self, into: &mut FingerprintHasher) {
        (self.etag, &self.metadata).fold(into);
    }
}

impl Debug for Blob {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let text = if self.len() <= 60 { str::from_utf8(self).ok() } else { None };
        match text.filter(|text| !text.contains(char::is_control)) {
            Some(text) => write!(f, "{text:?} {:?}", self.etag),
            None if f.alternate() => write!(f, "{}{:?}", HexDump(self), self.etag),
            None => write!(f, "{} bytes {:?}", self.len(), self.etag),
        }
    }
}

impl Debug for ETag {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "#{:04x}", self.0.0 >> 112)
    }
}

impl Debug for Object {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        // `{:#?}` of a listing must not print the bytes of all its objects.
        write!(f, "{:?}", self.content)
    }
}

impl Debug for StoreMessage {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Request(_, request) => request.fmt(f),
            Self::Answer(_, Ok(answer)) => answer.fmt(f),
            Self::Answer(_, error) => error.fmt(f),
        }
    }
}
