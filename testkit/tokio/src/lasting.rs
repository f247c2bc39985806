//! A place for a value of a thread, which stays usable while the thread begins and ends.

use std::cell::Cell;
use std::mem::ManuallyDrop;

/// It has no destructor, because C functions also run before and after those of thread-locals. A value that is still
/// there at the end of the thread is leaked.
pub(crate) struct Lasting<T>(Cell<Option<ManuallyDrop<T>>>);

impl<T> Lasting<T> {
    pub(crate) const fn new() -> Self {
        Self(Cell::new(None))
    }

    #[inline]
    pub(crate) fn replace(&self, value: Option<T>) -> Option<T> {
        self.0.replace(value.map(ManuallyDrop::new)).map(ManuallyDrop::into_inner)
    }

    pub(crate) fn get(&self) -> Option<T>
    where
        T: Clone,
    {
        let value = self.replace(None);
        self.replace(value.clone());
        value
    }
}
