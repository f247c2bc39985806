//! The classes that the faults of a system can name: those of its messages, and those that stand for kinds of faults.

use super::System;
use super::profile::Profile;
use crate::scenario::{ChaosKind, MessageFilter};
use interregnum_core::{Machine, StableHash as _};

/// Returns the variants of a machine's messages, unless these are the packets or bytes of programs.
#[must_use]
pub fn variant_classes<M: Machine>(profile: &Profile) -> &'static [&'static str] {
    if profile.has_typed_messages { M::Message::derived_variant_names() } else { &[] }
}

/// Returns the classes that a system lists, and those that it gets from the simulator.
pub(crate) fn all_classes<S: System>(system: &S) -> Vec<&'static str> {
    let description = system.description();
    let hosting = system.hosting();
    let mut classes = description.message_classes.to_vec();
    if classes.is_empty() {
        classes.extend(variant_classes::<S::Process>(hosting.profile));
    }
    let has_old_replies = description.has_old_replies && !hosting.has_ordered_links;
    if has_old_replies && !classes.contains(&MessageFilter::OLD_REPLIES) {
        classes.push(MessageFilter::OLD_REPLIES);
    }
    if !hosting.profile.has_client_nodes && !hosting.has_local_calls {
        classes.push(ChaosKind::ReadsOnly.class());
    }
    classes
}
