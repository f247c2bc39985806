//! Values whose types are hidden. They print and hash like the values inside, so they do not change a run.

use crate::{FingerprintHasher, MachineData, StableHash};
use alloc::sync::Arc;
use core::any::{Any, type_name};
use core::fmt::{self, Debug};

trait AnyData: Any + Debug + StableHash + Send + Sync {}
impl<T: MachineData> AnyData for T {}

/// A message, record or other value of any type.
#[derive(Clone)]
pub struct Erased(Arc<dyn AnyData>);

impl Erased {
    /// Hides the type of a value.
    pub fn new<T: MachineData>(value: T) -> Self {
        Self(Arc::new(value))
    }

    /// Returns the value, if it has this type.
    #[must_use]
    pub fn get<T: Any>(&self) -> Option<&T> {
        (&*self.0 as &dyn Any).downcast_ref()
    }

    /// Returns the value, for a caller that knows its type.
    ///
    /// # Panics
    /// If it has another type.
    #[must_use]
    pub fn typed<T: Any>(&self) -> &T {
        self.get().unwrap_or_else(|| wrong_type(type_name::<T>()))
    }

    /// Like [`Self::typed`], but takes the value out. It is copied only if it is shared.
    #[must_use]
    pub fn into_typed<T: MachineData>(self) -> T {
        let value: Arc<dyn Any + Send + Sync> = self.0;
        Arc::unwrap_or_clone(value.downcast().unwrap_or_else(|_| wrong_type(type_name::<T>())))
    }
}

#[cold]
pub(super) fn wrong_type(expected: &str) -> ! {
    panic!("a value was not made by a machine with the type `{expected}`")
}

impl StableHash for Erased {
    #[inline]
    fn fold(&self, into: &mut FingerprintHasher) {
        self.0.fold(into);
    }

    // Faults choose messages by this name.
    fn derived_variant_name(&self) -> &'static str {
        (*self.0).derived_variant_name()
    }
}

impl Debug for Erased {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.fmt(f)
    }
}

/// The name of a timer of any type.
#[derive(Clone)]
pub struct ErasedTimer {
    pub(super) value: Erased,
    is_equal: fn(&Erased, &Erased) -> bool,
}

impl ErasedTimer {
    /// Hides the type of a timer.
    pub fn new<T: MachineData + PartialEq>(timer: T) -> Self {
        Self { value: Erased::new(timer), is_equal: |one, other| one.get::<T>() == other.get() }
    }

    /// Returns the timer, if it has this type.
    #[must_use]
    pub fn get<T: Any>(&self) -> Option<&T> {
        self.value.get()
    }
}

impl PartialEq for ErasedTimer {
    #[inline]
    fn eq(&self, other: &Self) -> bool {
        (self.is_equal)(&self.value, &other.value)
    }
}

impl StableHash for ErasedTimer {
    fn fold(&self, into: &mut FingerprintHasher) {
        self.value.fold(into);
    }
}

impl Debug for ErasedTimer {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.value.fmt(f)
    }
}
