//! The simulated store behind the trait of `object_store` 0.12, as far as SlateDB 0.13 uses it here.

use async_trait::async_trait;
use futures_util::{StreamExt as _, TryStreamExt as _, stream::BoxStream};
use slatedb_0_13::bytes::Bytes;
use slatedb_0_13::object_store::{path::Path, *};
use slatedb_0_18::object_store::{self as new, ObjectStoreExt as _};
use std::{fmt, sync::Arc};

#[derive(Debug)]
pub(crate) struct OldStore(pub(crate) Arc<dyn new::ObjectStore>);

impl fmt::Display for OldStore {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.fmt(f)
    }
}

fn new_path(path: &Path) -> new::path::Path {
    path.as_ref().into()
}

fn old_error(error: new::Error) -> Error {
    match error {
        new::Error::NotFound { path, source } => Error::NotFound { path, source },
        new::Error::AlreadyExists { path, source } => Error::AlreadyExists { path, source },
        other => Error::Generic { store: "simulated", source: other.into() },
    }
}

fn old_meta(meta: new::ObjectMeta) -> ObjectMeta {
    let new::ObjectMeta { location, last_modified, size, e_tag, version } = meta;
    ObjectMeta { location: location.as_ref().into(), last_modified, size, e_tag, version }
}

#[async_trait]
impl ObjectStore for OldStore {
    async fn put_opts(
        &self,
        path: &Path,
        payload: PutPayload,
        options: PutOptions,
    ) -> Result<PutResult> {
        let mode = match options.mode {
            PutMode::Overwrite => new::PutMode::Overwrite,
            PutMode::Create => new::PutMode::Create,
            PutMode::Update(_) => unreachable!(),
        };
        // SlateDB recognises its own earlier attempt by the metadata.
        let attributes = options.attributes.iter().map(|(attribute, value)| {
            let Attribute::Metadata(name) = attribute else { unreachable!() };
            (new::Attribute::Metadata(name.clone()), value.to_string())
        });
        let options = new::PutOptions { attributes: attributes.collect(), ..mode.into() };
        let result = self.0.put_opts(&new_path(path), Bytes::from(payload).into(), options).await;
        result.map(|put| PutResult { e_tag: put.e_tag, version: put.version }).map_err(old_error)
    }

    async fn get_opts(&self, path: &Path, options: GetOptions) -> Result<GetResult> {
        let range = options.range.map(|range| match range {
            GetRange::Bounded(range) => new::GetRange::Bounded(range),
            GetRange::Offset(start) => new::GetRange::Offset(start),
            GetRange::Suffix(length) => new::GetRange::Suffix(length),
        });
        let options = new::GetOptions { range, head: options.head, ..Default::default() };
        let found = self.0.get_opts(&new_path(path), options).await.map_err(old_error)?;
        let attributes = found.attributes.iter().map(|(attribute, value)| {
            let new::Attribute::Metadata(name) = attribute else { unreachable!() };
            (Attribute::Metadata(name.clone()), value.to_string())
        });
        Ok(GetResult {
            attributes: attributes.collect(),
            meta: old_meta(found.meta.clone()),
            range: found.range.clone(),
            payload: GetResultPayload::Stream(found.into_stream().map_err(old_error).boxed()),
        })
    }

    async fn delete(&self, path: &Path) -> Result<()> {
        self.0.delete(&new_path(path)).await.map_err(old_error)
    }

    fn list(&self, prefix: Option<&Path>) -> BoxStream<'static, Result<ObjectMeta>> {
        self.0.list(prefix.map(new_path).as_ref()).map_ok(old_meta).map_err(old_error).boxed()
    }

    async fn put_multipart_opts(
        &self,
        _: &Path,
        _: PutMultipartOptions,
    ) -> Result<Box<dyn MultipartUpload>> {
        unreachable!()
    }

    async fn list_with_delimiter(&self, _: Option<&Path>) -> Result<ListResult> {
        unreachable!()
    }

    async fn copy(&self, _: &Path, _: &Path) -> Result<()> {
        unreachable!()
    }

    async fn copy_if_not_exists(&self, _: &Path, _: &Path) -> Result<()> {
        unreachable!()
    }
}
