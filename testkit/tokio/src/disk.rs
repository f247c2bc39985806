//! The node's [`Storage`](interregnum_core::Storage), for async code.

use crate::world::{self, DiskRequest, Output};
use interregnum_core::mixed::Erased;
use interregnum_core::{MachineData, Never};
use tokio::sync::oneshot;

/// A durable value `V` and a durable log of entries `E`.
///
/// Changes take effect in memory at once, and on the disk in their order. A power failure may lose those after the last
/// [`sync`](Self::sync). If the disk fails, the node stops.
#[derive(Debug)]
pub struct Disk<V, E = Never> {
    value: V,
    entries: Vec<E>,
}

fn request(request: DiskRequest) {
    world::with(|world| world.push(Output::Disk(request)));
}

fn typed<T: MachineData>(stored: &Erased) -> T {
    stored.get::<T>().expect("each life opens the disk with the same types").clone()
}

impl<V: MachineData + Default, E: MachineData> Disk<V, E> {
    /// Reads the disk, and waits until all that it has read is durable.
    ///
    /// # Panics
    /// If this life has opened it before, or an earlier life has used other types.
    pub async fn open() -> Self {
        let was_open = world::with(|world| std::mem::replace(&mut world.has_disk, true));
        assert!(!was_open, "a node has one disk: open it once, and share it");
        let (sender, content) = oneshot::channel();
        request(DiskRequest::Open(sender));
        let (value, entries) = content.await.expect("the machine outlives its tasks");
        Self {
            value: value.as_ref().map(typed).unwrap_or_default(),
            entries: entries.iter().map(typed).collect(),
        }
    }

    /// Returns the latest value, durable or not.
    pub const fn value(&self) -> &V {
        &self.value
    }

    /// Returns the log, durable or not.
    pub fn entries(&self) -> &[E] {
        &self.entries
    }

    /// Replaces the value.
    pub fn set(&mut self, value: V) {
        request(DiskRequest::Set(Erased::new(value.clone())));
        self.value = value;
    }

    /// Adds an entry to the end of the log.
    pub fn append(&mut self, entry: E) {
        request(DiskRequest::Append(Erased::new(entry.clone())));
        self.entries.push(entry);
    }

    /// Keeps only the first `length` entries.
    pub fn truncate(&mut self, length: usize) {
        request(DiskRequest::Truncate(length));
        self.entries.truncate(length);
    }

    /// Removes the first `count` entries and replaces the value, in one change.
    pub fn drop_prefix(&mut self, count: usize, value: V) {
        request(DiskRequest::DropPrefix(count, Erased::new(value.clone())));
        self.entries.drain(..count.min(self.entries.len()));
        self.value = value;
    }

    /// Begins to make all earlier changes durable. The future waits for that, and does not borrow the disk.
    pub fn sync(&self) -> impl Future<Output = ()> + Send + use<V, E> {
        let (sender, done) = oneshot::channel();
        request(DiskRequest::Sync(sender));
        async { _ = done.await }
    }
}
