//! The objects of a store, and what each request does to them if no fault interferes.

use interregnum_core::store::{
    Answer, Blob, ETag, Object, Precondition, Request, StoreError, UploadId,
};
use interregnum_core::{Fingerprint, WallTime};
use std::collections::BTreeMap;
use std::ops::Bound::{Excluded, Included, Unbounded};

#[derive(Default)]
pub(super) struct Bucket {
    pub(super) objects: BTreeMap<String, Object>,
    uploads: BTreeMap<UploadId, Upload>,
    upload_count: u64,
}

struct Upload {
    key: String,
    metadata: BTreeMap<String, String>,
    /// S3 gives the object this time, and not that of its completion.
    begun_at: WallTime,
    parts: BTreeMap<usize, Blob>,
}

impl Bucket {
    /// A page has this many eighths of the objects that it could have.
    pub(super) fn apply(
        &mut self,
        request: Request,
        now: WallTime,
        eighths: usize,
    ) -> Result<Answer, StoreError> {
        match request {
            Request::Get(key) => self.get(&key).map(Answer::Found),
            Request::GetRange(key, range) => {
                let mut object = self.get(&key)?;
                let [start, end] =
                    [range.start, range.end].map(|at| usize::try_from(at).unwrap_or(usize::MAX));
                let part = object
                    .content
                    .get(start..end.min(object.content.len()))
                    .filter(|part| !part.is_empty());
                let mut part = Blob::new(part.ok_or(StoreError::Invalid)?);
                part.metadata = object.content.metadata;
                object.content = part;
                Ok(Answer::Found(object))
            }
            Request::Put(key, content, condition) => {
                self.put(key, Object::new(content, now), condition)
            }
            Request::Copy(from, to, condition) => {
                self.put(to, Object::new(self.get(&from)?.content, now), condition)
            }
            Request::Delete(key, condition) => {
                self.require(&key, condition)?;
                self.objects.remove(&key);
                Ok(Answer::Done)
            }
            Request::List { prefix, after } => Ok(self.list(&prefix, &after, eighths)),
            Request::BeginUpload(key, metadata) => {
                self.upload_count += 1;
                let id = UploadId(self.upload_count);
                self.uploads
                    .insert(id, Upload { key, metadata, begun_at: now, parts: BTreeMap::new() });
                Ok(Answer::Begun(id))
            }
            Request::PutPart(id, number, part) => {
                self.uploads.get_mut(&id).ok_or(StoreError::NotFound)?.parts.insert(number, part);
                Ok(Answer::Done)
            }
            Request::CompleteUpload(id, count) => self.complete(id, count),
            Request::AbortUpload(id) => {
                self.uploads.remove(&id).map(|_| Answer::Done).ok_or(StoreError::NotFound)
            }
            _ => Err(StoreError::Invalid),
        }
    }

    fn get(&self, key: &str) -> Result<Object, StoreError> {
        self.objects.get(key).cloned().ok_or(StoreError::NotFound)
    }

    fn require(&self, key: &str, condition: Precondition) -> Result<(), StoreError> {
        match (condition, self.objects.get(key).map(|object| object.etag)) {
            (Precondition::IfAbsent, Some(_)) => Err(StoreError::AlreadyExists),
            (Precondition::IfMatch(wanted), etag) if etag != Some(wanted) => {
                Err(StoreError::PreconditionFailed)
            }
            _ => Ok(()),
        }
    }

    fn put(
        &mut self,
        key: String,
        object: Object,
        condition: Precondition,
    ) -> Result<Answer, StoreError> {
        self.require(&key, condition)?;
        Ok(Answer::Written(self.objects.entry(key).insert_entry(object).get().etag))
    }

    fn list(&self, prefix: &str, after: &str, eighths: usize) -> Answer {
        let start = if after < prefix { Included(prefix) } else { Excluded(after) };
        let mut rest = self
            .objects
            .range::<str, _>((start, Unbounded))
            .take_while(|(key, _)| key.starts_with(prefix))
            .fuse();
        let page_size = (rest.clone().take(1000).count() * eighths).div_ceil(8);
        let objects = rest
            .by_ref()
            .take(page_size)
            .map(|(key, object)| (key.clone(), object.clone()))
            .collect();
        Answer::Page { objects, has_more: rest.next().is_some() }
    }

    fn complete(&mut self, id: UploadId, count: usize) -> Result<Answer, StoreError> {
        let Upload { key, metadata, begun_at, parts } =
            self.uploads.get(&id).ok_or(StoreError::NotFound)?;
        let parts: Vec<_> = (0..count)
            .map(|number| parts.get(&number))
            .collect::<Option<_>>()
            .ok_or(StoreError::Invalid)?;
        let mut object = Object::new(
            Blob::new(Vec::from_iter(parts.iter().map(|part| &part[..])).concat()),
            *begun_at,
        );
        (object.content.metadata, object.etag) =
            (metadata.clone().into(), ETag(Fingerprint::of(&parts)));
        let key = key.clone();
        self.uploads.remove(&id);
        self.put(key, object, Precondition::Always)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The trait `ObjectStore` makes neither request, so its tests do not cover them.
    #[test]
    fn ranges_and_conditional_deletes() {
        let (mut bucket, key) = (Bucket::default(), || "k".to_owned());
        let mut apply = |request| bucket.apply(request, WallTime(0), 1);
        let Ok(Answer::Written(etag)) =
            apply(Request::Put(key(), Blob::new("abc"), Precondition::IfAbsent))
        else {
            panic!()
        };
        let Ok(Answer::Found(part)) = apply(Request::GetRange(key(), 1..9)) else { panic!() };
        assert_eq!((&part.content[..], part.etag), (&b"bc"[..], etag));
        assert_eq!(apply(Request::GetRange(key(), 3..9)).err(), Some(StoreError::Invalid));
        let errors = [ETag(Fingerprint(0)), etag, etag]
            .map(|etag| apply(Request::Delete(key(), Precondition::IfMatch(etag))).is_err());
        assert_eq!(errors, [true, false, true]);
    }
}
