//! The results of the closures of properties.

use interregnum_sim::run::panics::{panic_message, take_panic_place};
use std::any::Any;
use std::fmt::Display;
use std::panic::{AssertUnwindSafe, catch_unwind};

/// The result of a property's closure: a `bool`, a `Result` with an explanation, or nothing if the closure uses `assert!`.
///
/// Each of these can be in an `Option`. `None` says that the property does not apply, as "one leader per term" does not
/// while no node leads. Such a property is *exercised* when it returns `Some`, and the test fails if that happens in no
/// run. Without an `Option`, the test knows only that the property was *checked*.
pub trait Condition: 'static {
    /// Returns the reason if the property is false.
    fn violation(self) -> Option<String>;

    /// Returns false if the property says nothing about the present state or reply.
    fn applies(&self) -> bool {
        true
    }

    /// Returns true if the type implements [`Self::applies`].
    #[must_use]
    fn says_if_it_applies() -> bool
    where
        Self: Sized,
    {
        false
    }
}

impl Condition for bool {
    fn violation(self) -> Option<String> {
        (!self).then(|| "it is false".to_owned())
    }
}

impl Condition for () {
    fn violation(self) -> Option<String> {
        None
    }
}

impl<E: Display + 'static> Condition for Result<(), E> {
    fn violation(self) -> Option<String> {
        self.err().map(|error| error.to_string())
    }
}

impl<C: Condition> Condition for Option<C> {
    fn violation(self) -> Option<String> {
        self?.violation()
    }

    fn applies(&self) -> bool {
        self.as_ref().is_some_and(C::applies)
    }

    fn says_if_it_applies() -> bool {
        true
    }
}

pub(crate) struct Evaluation {
    pub(crate) applies: bool,
    /// The reason if the property is false.
    pub(crate) violation: Option<String>,
}

/// Calls the closure of a property. A panic counts as a violation, so that closures can use `assert!`.
pub(crate) fn evaluate<C: Condition>(holds: impl FnOnce() -> C) -> Evaluation {
    match catch_unwind(AssertUnwindSafe(holds)) {
        Ok(result) => Evaluation { applies: result.applies(), violation: result.violation() },
        Err(panic) => Evaluation { applies: true, violation: Some(describe(&*panic)) },
    }
}

/// The place follows a semicolon, so that it is no part of the failure's signature.
pub(crate) fn describe(panic: &(dyn Any + Send)) -> String {
    let place = take_panic_place().map(|place| format!("; at {place}"));
    panic_message(panic).replace('\n', ";") + &place.unwrap_or_default()
}
