//! The simulated store behind the trait `ObjectStore`, with the errors that the crate's client for S3 returns.

use crate::machine::Shown;
use crate::node::{Node, call};
use crate::packet::Content;
use crate::world;
use async_trait::async_trait;
use bytes::Bytes;
use futures_util::future::join_all;
use futures_util::stream::{self, BoxStream};
use futures_util::{StreamExt as _, TryStreamExt as _};
use interregnum_core::{Fingerprint, MachineData, NodeId};
use interregnum_sim::cluster::rng::{RandomSource, SeededRng};
use interregnum_testkit::store::{
    Answer, Blob, ETag, KIND, Object, Precondition, Request, RequestId, StoreError, StoreMessage,
    UploadId,
};
use object_store::path::Path;
use object_store::*;
use std::collections::{BTreeMap, BTreeSet};
use std::fmt;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering::Relaxed};
use std::time::{Duration, UNIX_EPOCH};

/// A request is sent again after this time, as TCP would do. The store carries it out once.
const RESEND: Duration = Duration::from_millis(200);
/// The default of the real client.
const TIMEOUT: Duration = Duration::from_secs(30);
/// The most keys in one bulk delete of the real client.
const KEYS_PER_DELETE: usize = 1000;
/// The most bulk deletes that the real client has under way for one stream.
const PARALLEL_DELETES: usize = 20;
const MAX_PIECE_BYTES: usize = 64 << 10;

/// The attributes that are headers of HTTP. Their names among the metadata begin with a colon.
const HEADERS: [Attribute; 6] = {
    use Attribute::*;
    [ContentDisposition, ContentEncoding, ContentLanguage, ContentType, CacheControl, StorageClass]
};

impl<S: Shown, C: MachineData, R: MachineData> Node<S, C, R> {
    /// Returns a client of the test's object store.
    ///
    /// It imitates the real S3 client of `object_store`:
    ///
    /// - `put_opts` and `put_multipart_opts` turn the keys of an object's metadata into lower case. A state machine, in contrast,
    ///   gets back those keys exactly as it has sent them.
    /// - `get_opts` returns the bytes in chunks of at most 64 KiB, and a chunk can end anywhere. The bucket has no versions, so
    ///   any `version` other than `"null"` gives `Error::Generic`.
    /// - `delete_stream` deletes up to 1,000 keys in one batch, in any order. A single key can fail, and so can the whole batch.
    ///   For a failed batch, the stream yields **one error for all of its keys**, so you cannot pair results with keys. After an
    ///   error, any of the keys may have been deleted.
    /// - `list_with_delimiter` counts a folder as one entry of a page, however many objects the folder holds.
    ///
    /// # Panics
    /// If the test has none.
    #[must_use]
    pub fn object_store(self) -> Arc<dyn ObjectStore> {
        let nodes = world::with(|world| world.net.hosts.nodes_named(KIND).unwrap_or_default());
        Arc::new(Client(
            nodes.iter().next().expect("the test has no store: add one with `.store()`"),
        ))
    }
}

#[derive(Clone, Copy, Debug)]
struct Client(NodeId);

impl fmt::Display for Client {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("the simulated store")
    }
}

fn generic(source: impl Into<Box<dyn std::error::Error + Send + Sync>>) -> Error {
    Error::Generic { store: "simulated", source: source.into() }
}

/// The names of metadata travel as headers of HTTP, so S3 keeps them in lower case.
fn name_of(attribute: &Attribute) -> String {
    if let Attribute::Metadata(name) = attribute {
        name.to_ascii_lowercase()
    } else {
        format!(":{attribute:?}")
    }
}

fn metadata(attributes: &Attributes) -> BTreeMap<String, String> {
    attributes.iter().map(|(attribute, value)| (name_of(attribute), value.to_string())).collect()
}

fn attributes(content: &Blob) -> Attributes {
    let header =
        |name: &str| HEADERS.into_iter().find(|it| name.starts_with(':') && name_of(it) == name);
    let attribute =
        |name: &String| header(name).unwrap_or_else(|| Attribute::Metadata(name.clone().into()));
    content.metadata.iter().map(|(name, value)| (attribute(name), value.clone())).collect()
}

fn quoted(ETag(hash): ETag) -> Option<String> {
    Some(format!("\"{hash}\""))
}

fn describe(location: Path, object: &Object) -> ObjectMeta {
    let last_modified =
        (UNIX_EPOCH + Duration::from_nanos(object.modified.0.unsigned_abs())).into();
    ObjectMeta {
        location,
        last_modified,
        size: object.content.len() as u64,
        e_tag: quoted(object.etag),
        version: None,
    }
}

/// Cuts a download into pieces, as the real client passes on each frame of HTTP. The cuts depend on the seed through the
/// time, and use none of the random numbers of the program.
fn pieces(mut rest: Bytes, etag: ETag) -> impl Iterator<Item = Bytes> {
    let now = world::with(|world| world.preview.wall);
    let seed = Fingerprint::of(&(etag, now)).0 >> 64;
    let mut rng = SeededRng::new(u64::try_from(seed).unwrap_or(0), RandomSource::Workload);
    std::iter::from_fn(move || {
        let most = rest.len().min(MAX_PIECE_BYTES);
        let some = 1 + rng.index(most)?;
        let length = if rng.word().is_multiple_of(2) { most } else { some };
        Some(rest.split_to(length))
    })
}

impl Client {
    async fn ask(self, path: impl ToString, request: Request) -> Result<Answer> {
        let id = world::with(|world| world.net.new_id());
        let content =
            Content::Store(Box::new(StoreMessage::Request(RequestId(id.0, id.1), request)));
        let attempts = async {
            loop {
                if let Ok(answer) =
                    tokio::time::timeout(RESEND, call(self.0, id, content.clone())).await
                {
                    return answer;
                }
            }
        };
        tokio::time::timeout(TIMEOUT, attempts).await.unwrap_or(Err(StoreError::Unknown)).map_err(
            |error| {
                let path = path.to_string();
                let source = format!("{error:?}").into();
                match error {
                    StoreError::NotFound => Error::NotFound { path, source },
                    StoreError::AlreadyExists => Error::AlreadyExists { path, source },
                    StoreError::PreconditionFailed => Error::Precondition { path, source },
                    _ => generic(source),
                }
            },
        )
    }

    async fn write(self, path: &Path, request: Request) -> Result<PutResult> {
        let Answer::Written(etag) = self.ask(path, request).await? else { unreachable!() };
        Ok(PutResult { e_tag: quoted(etag), version: None, extensions: Extensions::default() })
    }

    /// Returns the objects of a page, and its last key if another page follows.
    async fn page(self, request: Request) -> Result<(Vec<Result<ObjectMeta>>, Option<String>)> {
        let Answer::Page { objects, has_more } = self.ask("", request).await? else {
            unreachable!()
        };
        let described = objects.iter().map(|(key, object)| Ok(describe(Path::parse(key)?, object)));
        let last_key = if has_more { objects.last().map(|(key, _)| key.clone()) } else { None };
        Ok((described.collect(), last_key))
    }

    /// Returns the objects of all pages. `request` makes the request for a page from the prefix and the last key so far.
    fn listing(
        self,
        folder: Option<&Path>,
        offset: &Path,
        request: fn(String, String) -> Request,
    ) -> BoxStream<'static, Result<ObjectMeta>> {
        let prefix = match folder {
            Some(path) if !path.as_ref().is_empty() => format!("{path}/"),
            _ => String::new(),
        };
        let pages = stream::try_unfold(Some(offset.to_string()), move |after| {
            let page = after.map(|after| self.page(request(prefix.clone(), after)));
            async { futures_util::future::OptionFuture::from(page).await.transpose() }
        });
        pages.map_ok(stream::iter).try_flatten().boxed()
    }

    /// Deletes the keys of one bulk delete. S3 promises no order, so each key has its own request to the store.
    ///
    /// A real bulk delete fails either as a whole, with one error for all keys, or for single keys. Here the request of the
    /// first key stands for the whole.
    async fn delete_all(self, paths: Vec<Path>) -> Result<Vec<Result<Path>>> {
        let delete = async |path: Path| {
            self.ask(&path, Request::Delete(path.to_string(), Precondition::Always)).await?;
            Ok(path)
        };
        let mut results = join_all(paths.into_iter().map(delete)).await;
        if results.first().is_some_and(Result::is_err) {
            results.swap_remove(0)?;
        }
        Ok(results)
    }
}

#[async_trait]
impl ObjectStore for Client {
    async fn put_opts(
        &self,
        path: &Path,
        payload: PutPayload,
        options: PutOptions,
    ) -> Result<PutResult> {
        let condition = match options.mode {
            PutMode::Overwrite => Precondition::Always,
            PutMode::Create => Precondition::IfAbsent,
            PutMode::Update(version) => {
                let text =
                    version.e_tag.ok_or_else(|| generic("a conditional put needs an ETag"))?;
                Precondition::IfMatch(ETag(
                    text.trim_matches('"').parse().unwrap_or(Fingerprint(0)),
                ))
            }
        };
        let mut content = Blob::new(Bytes::from(payload));
        content.metadata = metadata(&options.attributes).into();
        self.write(path, Request::Put(path.to_string(), content, condition)).await
    }

    async fn put_multipart_opts(
        &self,
        path: &Path,
        options: PutMultipartOptions,
    ) -> Result<Box<dyn MultipartUpload>> {
        let request = Request::BeginUpload(path.to_string(), metadata(&options.attributes));
        let Answer::Begun(id) = self.ask(path, request).await? else { unreachable!() };
        Ok(Box::new(Upload {
            client: *self,
            path: path.clone(),
            id,
            part_count: 0,
            confirmed: Arc::default(),
        }))
    }

    /// The whole object costs no copy, so conditions and ranges are applied here, by the crate's own rules.
    async fn get_opts(&self, path: &Path, options: GetOptions) -> Result<GetResult> {
        let answer = self.ask(path, Request::Get(path.to_string())).await;
        // In a bucket without versions, S3 calls the only version of each object `null`.
        if let Some(version) = &options.version
            && version != "null"
        {
            return Err(generic(format!("the bucket has no versions, so `{version}` is invalid")));
        }
        let Answer::Found(object) = answer? else { unreachable!() };
        let meta = describe(path.clone(), &object);
        options.check_preconditions(&meta)?;
        let range = options
            .range
            .map_or(Ok(0..meta.size), |range| range.as_range(meta.size))
            .map_err(generic)?;
        let [start, end] =
            [range.start, range.end].map(|at| usize::try_from(at).unwrap_or(usize::MAX));
        let mut bytes = Bytes::new();
        if !options.head {
            bytes = Bytes::from_owner(Arc::clone(&object.content)).slice(start..end);
        }
        let download = stream::iter(pieces(bytes, object.etag).map(Ok));
        let payload = GetResultPayload::Stream(download.boxed());
        let attributes = attributes(&object.content);
        Ok(GetResult { payload, meta, range, attributes, extensions: Extensions::default() })
    }

    fn delete_stream(
        &self,
        paths: BoxStream<'static, Result<Path>>,
    ) -> BoxStream<'static, Result<Path>> {
        let client = *self;
        // After an error among the paths, the real client also drops those that it has collected for the next request.
        let bulks = paths.try_chunks(KEYS_PER_DELETE).map(move |bulk| async move {
            let paths = bulk.map_err(|error| error.1)?;
            client.delete_all(paths).await.map(stream::iter)
        });
        bulks.buffered(PARALLEL_DELETES).try_flatten().boxed()
    }

    fn list(&self, prefix: Option<&Path>) -> BoxStream<'static, Result<ObjectMeta>> {
        self.list_with_offset(prefix, &Path::default())
    }

    fn list_with_offset(
        &self,
        prefix: Option<&Path>,
        offset: &Path,
    ) -> BoxStream<'static, Result<ObjectMeta>> {
        self.listing(prefix, offset, |prefix, after| Request::List { prefix, after })
    }

    async fn list_with_delimiter(&self, prefix: Option<&Path>) -> Result<ListResult> {
        let depth = 1 + prefix.map_or(0, |path| path.parts().count());
        let request = |prefix, after| Request::ListFolder { prefix, after };
        let mut objects: Vec<_> =
            self.listing(prefix, &Path::default(), request).try_collect().await?;
        let deeper = objects.extract_if(.., |object| object.location.parts().count() > depth);
        let folders = BTreeSet::from_iter(
            deeper.map(|object| Path::from_iter(object.location.parts().take(depth))),
        );
        Ok(ListResult {
            common_prefixes: folders.into_iter().collect(),
            objects,
            extensions: Extensions::default(),
        })
    }

    async fn copy_opts(&self, from: &Path, to: &Path, options: CopyOptions) -> Result<()> {
        let condition = if options.mode == CopyMode::Create {
            Precondition::IfAbsent
        } else {
            Precondition::Always
        };
        match self.ask(from, Request::Copy(from.to_string(), to.to_string(), condition)).await {
            Err(Error::AlreadyExists { source, .. }) => {
                Err(Error::AlreadyExists { path: to.to_string(), source })
            }
            result => result.map(drop),
        }
    }
}

#[derive(Debug)]
struct Upload {
    client: Client,
    path: Path,
    id: UploadId,
    part_count: usize,
    /// The number of parts whose answers have come. Like the real client, `complete` uses them up, even if it fails.
    confirmed: Arc<AtomicUsize>,
}

#[async_trait]
impl MultipartUpload for Upload {
    fn put_part(&mut self, payload: PutPayload) -> UploadPart {
        let request = Request::PutPart(self.id, self.part_count, Blob::new(Bytes::from(payload)));
        self.part_count += 1;
        let answer = self.client.ask(self.path.clone(), request);
        let confirmed = Arc::clone(&self.confirmed);
        Box::pin(async move { answer.await.map(|_| _ = confirmed.fetch_add(1, Relaxed)) })
    }

    async fn complete(&mut self) -> Result<PutResult> {
        if self.confirmed.swap(0, Relaxed) != self.part_count {
            return Err(generic("a part is missing"));
        }
        self.client.write(&self.path, Request::CompleteUpload(self.id, self.part_count)).await
    }

    async fn abort(&mut self) -> Result<()> {
        self.client.ask(&self.path, Request::AbortUpload(self.id)).await.map(drop)
    }
}
