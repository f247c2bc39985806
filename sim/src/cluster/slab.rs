//! Storage for messages and actions in flight. Each has a key, a small number that is reused after its arrival.

/// A slab with a free list. It allocates no memory once it is large enough for the run.
///
/// The crate `slab` cannot build a value in its place. Its `insert` and `remove` took 4 % of the instructions of
/// steady `paxos`.
pub(crate) struct Slab<T> {
    places: Vec<Option<T>>,
    free_keys: Vec<u32>,
}

impl<T> Slab<T> {
    pub(crate) const fn new() -> Self {
        Self { places: Vec::new(), free_keys: Vec::new() }
    }

    #[inline(always)]
    pub(crate) fn insert(&mut self, value: T) -> u32 {
        let (key, place) = self.vacant_place();
        fill(place, value);
        key
    }

    /// Takes a key and returns its place, which the caller must [`fill`]. A value that is built after this call is
    /// built in its place, and not on the stack.
    #[inline(always)]
    pub(crate) fn vacant_place(&mut self) -> (u32, &mut Option<T>) {
        let key = self.free_keys.pop().unwrap_or_else(|| self.grow());
        (key, &mut self.places[key as usize])
    }

    #[cold]
    fn grow(&mut self) -> u32 {
        self.places.push(None);
        u32::try_from(self.places.len() - 1).unwrap_or(u32::MAX)
    }

    #[inline(always)]
    pub(crate) fn get(&self, key: u32) -> Option<&T> {
        self.places.get(key as usize)?.as_ref()
    }

    /// Removes and returns the value with this key. It must exist.
    #[inline(always)]
    pub(crate) fn take(&mut self, key: u32) -> T {
        self.free_keys.push(key);
        self.places[key as usize].take().expect("a key is taken only once")
    }

    pub(crate) fn iter(&self) -> impl Iterator<Item = &T> {
        self.places.iter().flatten()
    }

    pub(crate) const fn len(&self) -> usize {
        self.places.len().wrapping_sub(self.free_keys.len())
    }
}

/// Puts a value into an empty place. An assignment is slower: it keeps the value on the stack while it drops the old
/// one.
#[inline(always)]
pub(super) fn fill<T>(place: &mut Option<T>, value: T) {
    debug_assert!(place.is_none(), "the place is empty");
    std::mem::forget(place.replace(value));
}
