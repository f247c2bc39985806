//! Probes.

pub(crate) const PROBES: &[&[crate::Probe]] = &[];
