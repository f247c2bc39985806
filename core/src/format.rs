//! The printed forms of identifiers. Traces print messages with `Debug`, so these types are as short there as in text.

/// Implements `Debug` as `Display`.
macro_rules! debug_as_display {
    ($type:ty) => {
        impl core::fmt::Debug for $type {
            fn fmt(&self, f: &mut core::fmt::Formatter<'_>) -> core::fmt::Result {
                core::fmt::Display::fmt(self, f)
            }
        }
    };
}

/// Implements these traits of `core::fmt` for a wrapper of a number, which is printed after a prefix.
macro_rules! print_with_prefix {
    ($type:ty, $prefix:literal, $($trait:ident),+) => {$(
        impl core::fmt::$trait for $type {
            fn fmt(&self, f: &mut core::fmt::Formatter<'_>) -> core::fmt::Result {
                write!(f, concat!($prefix, "{}"), self.0)
            }
        }
    )+};
}
