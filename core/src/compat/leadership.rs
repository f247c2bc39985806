//! Former names of items in [`leadership`](crate::leadership).

use super::recovery::print_former_name;
use crate::leadership::{
    Client, Epoch, LastKnownChange, LeaderChange, LeadershipProcess, ProcessLayout, Role, RoleKey,
    RoleState, StopReason, WishNumber,
};
use crate::{LocalTime, ProcessId};

print_former_name!(LeaderChange as Succession { number, epoch, leader });
print_former_name!(WishNumber as Number { life, nth });

/// The former name of [`LeadershipProcess`].
#[doc(hidden)]
#[deprecated = "renamed to `LeadershipProcess`"]
pub type Member<R> = LeadershipProcess<R>;

/// The former name of [`RoleState`].
#[doc(hidden)]
#[deprecated = "renamed to `RoleState`"]
pub type Standing = RoleState;

/// The former name of [`ProcessLayout`].
#[doc(hidden)]
#[deprecated = "renamed to `ProcessLayout`"]
pub type Form = ProcessLayout;

/// The former name of [`StopReason`].
#[doc(hidden)]
#[deprecated = "renamed to `StopReason`"]
pub type Why = StopReason;

/// The former name of [`LeaderChange`].
#[doc(hidden)]
#[deprecated = "renamed to `LeaderChange`"]
pub type Succession = LeaderChange;

/// The former name of [`LastKnownChange`].
#[doc(hidden)]
#[deprecated = "renamed to `LastKnownChange`"]
pub type After = LastKnownChange;

/// The former name of [`WishNumber`].
#[doc(hidden)]
#[deprecated = "renamed to `WishNumber`"]
pub type Number = WishNumber;

/// The former name of `CorrectRules`.
pub use crate::leadership::CorrectRules as Sound;

impl<N: RoleKey> Client<N> {
    /// The former name of [`Self::leading_epoch`].
    #[doc(hidden)]
    #[deprecated = "renamed to `leading_epoch`"]
    #[must_use]
    pub fn leads(&self, role: N, now: LocalTime) -> Option<Epoch> {
        self.leading_epoch(role, now)
    }

    /// The former name of [`Self::led_roles`].
    #[doc(hidden)]
    #[deprecated = "renamed to `led_roles`"]
    pub fn led(&self, now: LocalTime) -> impl Iterator<Item = (N, Epoch)> {
        self.led_roles(now)
    }
}

impl Role {
    /// The former name of [`Self::last_wish_number`].
    #[doc(hidden)]
    #[deprecated = "renamed to `last_wish_number`"]
    #[must_use]
    pub fn number(&self, client: ProcessId) -> WishNumber {
        self.last_wish_number(client)
    }
}
