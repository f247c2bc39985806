//! The kinds of faults that real programs get only with `--further-faults`.

use interregnum_sim::scenario::ChaosKind;

/// Each has its name on the command line, and is in `all` if every correct server must survive it. The others destroy synced
/// data or change the addresses or names of nodes.
const KINDS: [(&str, ChaosKind, bool); 16] = [
    ("clock-rate", ChaosKind::ClockRate, true),
    ("clock-step", ChaosKind::ClockStep, true),
    ("disk-error", ChaosKind::DiskError, true),
    ("full-disk", ChaosKind::FullDisk, true),
    ("hung-disk", ChaosKind::HungDisk, true),
    ("dead-disk", ChaosKind::DeadDisk, true),
    ("signal-term", ChaosKind::SignalTerm, true),
    ("no-descriptors", ChaosKind::NoDescriptors, true),
    ("new-address", ChaosKind::NewAddress, false),
    ("unknown-name", ChaosKind::UnknownName, false),
    ("torn-write", ChaosKind::TornWrite, false),
    ("rot", ChaosKind::Rot, false),
    ("bad-sector", ChaosKind::BadSector, false),
    ("blank-disk", ChaosKind::BlankDisk, false),
    ("lost-write", ChaosKind::LostWrite, false),
    ("misdirected-write", ChaosKind::MisdirectedWrite, false),
];
const ALL: &str = "all";

/// A set of these kinds.
#[derive(Clone, Copy, Debug, Default, PartialEq)]
pub(crate) struct FurtherFaults([bool; KINDS.len()]);

impl FurtherFaults {
    pub(crate) fn possible_names() -> Vec<&'static str> {
        [ALL].into_iter().chain(KINDS.map(|(name, ..)| name)).collect()
    }

    /// Returns `None` if a name is unknown.
    pub(crate) fn of_names<'n>(names: impl IntoIterator<Item = &'n str>) -> Option<Self> {
        let mut set = Self::default();
        for name in names {
            if name == ALL {
                for (index, (.., is_in_all)) in KINDS.into_iter().enumerate() {
                    set.0[index] |= is_in_all;
                }
            } else {
                set.0[KINDS.iter().position(|(known, ..)| *known == name)?] = true;
            }
        }
        Some(set)
    }

    /// Undoes [`Self::of_names`], with as few names as possible.
    pub(crate) fn names(self) -> Vec<&'static str> {
        let has_all = KINDS.iter().zip(self.0).all(|((.., is_in_all), has)| has || !is_in_all);
        let mut names = Vec::from_iter(has_all.then_some(ALL));
        for ((name, _, is_in_all), has) in KINDS.into_iter().zip(self.0) {
            if has && !(has_all && is_in_all) {
                names.push(name);
            }
        }
        names
    }

    /// Returns `chaos.kinds`, or `None` for the default. A list replaces the default kinds of real programs, so it repeats them.
    pub(crate) fn with_default_kinds(self) -> Option<Vec<ChaosKind>> {
        use ChaosKind::*;
        if self == Self::default() {
            return None;
        }
        let mut kinds = vec![
            Crash,
            PowerLoss,
            Pause,
            Partition,
            Loss,
            Duplication,
            Delay,
            Hold,
            Clog,
            Slow,
            SlowDisk,
            TcpReset,
            ThreadRests,
        ];
        kinds.extend(KINDS.iter().zip(self.0).filter(|(_, has)| *has).map(|(it, _)| it.1));
        Some(kinds)
    }
}

/// Returns the names of the kinds of `all` that are not among these.
pub(crate) fn missing_in(kinds: &[ChaosKind]) -> Vec<&'static str> {
    let missing = KINDS.iter().filter(|(_, kind, is_in_all)| *is_in_all && !kinds.contains(kind));
    missing.map(|(name, ..)| *name).collect()
}
