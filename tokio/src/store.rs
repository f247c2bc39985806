//! The simulated store behind the trait `ObjectStore`, with the errors that the crate's client for S3 returns.

use crate::machine::Shown;
use crate::node::{Node, call};
use crate::packet::Content;
use crate::world;
use async_trait::async_trait;
use bytes::Bytes;
use futures_util::stream::{self, BoxStream};
use futures_util::{StreamExt as _, TryStreamExt as _};
use interregnum_core::{Fingerprint, MachineData, NodeId};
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

/// The attributes that are headers of HTTP. Their names among the metadata begin with a colon.
const HEADERS: [Attribute; 6] = {
    use Attribute::*;
    [ContentDisposition, ContentEncoding, ContentLanguage, ContentType, CacheControl, StorageClass]
};

impl<S: Shown, C: MachineData, R: MachineData> Node<S, C, R> {
    /// Returns a client of the test's object store.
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

fn name_of(attribute: &Attribute) -> String {
    if let Attribute::Metadata(name) = attribute {
        name.to_string()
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
                let (path, source) = (path.to_string(), format!("{error:?}").into());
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
    async fn page(
        self,
        prefix: String,
        after: String,
    ) -> Result<(Vec<Result<ObjectMeta>>, Option<String>)> {
        let Answer::Page { objects, has_more } =
            self.ask("", Request::List { prefix, after }).await?
        else {
            unreachable!()
        };
        let described = objects.iter().map(|(key, object)| Ok(describe(Path::parse(key)?, object)));
        Ok((described.collect(), objects.last().filter(|_| has_more).map(|(key, _)| key.clone())))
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
        let Answer::Found(object) = self.ask(path, Request::Get(path.to_string())).await? else {
            unreachable!()
        };
        let meta = describe(path.clone(), &object);
        options.check_preconditions(&meta)?;
        let range = options
            .range
            .map_or(Ok(0..meta.size), |range| range.as_range(meta.size))
            .map_err(generic)?;
        let [start, end] =
            [range.start, range.end].map(|at| usize::try_from(at).unwrap_or(usize::MAX));
        let bytes = (!options.head)
            .then(|| Ok(Bytes::from_owner(Arc::clone(&object.content)).slice(start..end)));
        let (payload, attributes) =
            (GetResultPayload::Stream(stream::iter(bytes).boxed()), attributes(&object.content));
        Ok(GetResult { payload, meta, range, attributes, extensions: Extensions::default() })
    }

    fn delete_stream(
        &self,
        paths: BoxStream<'static, Result<Path>>,
    ) -> BoxStream<'static, Result<Path>> {
        let client = *self;
        let delete = move |path: Result<Path>| async move {
            let path = path?;
            client.ask(&path, Request::Delete(path.to_string(), Precondition::Always)).await?;
            Ok(path)
        };
        // S3 deletes the keys of one request in no promised order.
        paths.map(delete).buffered(1000).boxed()
    }

    fn list(&self, prefix: Option<&Path>) -> BoxStream<'static, Result<ObjectMeta>> {
        self.list_with_offset(prefix, &Path::default())
    }

    fn list_with_offset(
        &self,
        prefix: Option<&Path>,
        offset: &Path,
    ) -> BoxStream<'static, Result<ObjectMeta>> {
        let prefix = prefix.filter(|path| !path.as_ref().is_empty()).map(|path| format!("{path}/"));
        let (client, prefix) = (*self, prefix.unwrap_or_default());
        let pages = stream::try_unfold(Some(offset.to_string()), move |after| {
            let page = after.map(|after| client.page(prefix.clone(), after));
            async { futures_util::future::OptionFuture::from(page).await.transpose() }
        });
        pages.map_ok(stream::iter).try_flatten().boxed()
    }

    async fn list_with_delimiter(&self, prefix: Option<&Path>) -> Result<ListResult> {
        let depth = 1 + prefix.map_or(0, |path| path.parts().count());
        let mut objects: Vec<_> = self.list(prefix).try_collect().await?;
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
