//! Lists the faults that can last, and chooses their strength.

use crate::plan::cluster_info::ClusterInfo;
use crate::plan::episodes::script::{Script, one_way, only};
use crate::scenario::{ChaosKind, Fault, LinkKind, Target};
use interregnum_core::Span;
use std::fmt;

/// A lasting fault, without its target and its strength.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Sickness {
    Stops(Stop),
    /// Only the process with this name stops.
    PartStops(Stop, &'static str),
    Slow,
    WrongClock,
    Isolated,
    SendsNothing,
    ReceivesNothing,
    CutOutgoingLink,
    CutIncomingLink,
    Loses(Messages),
    Delays(Messages),
    Duplicates,
    Holds,
    HungDisk,
    DeadDisk,
    FullDisk,
    SlowDisk,
    DiskErrors,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Stop {
    Crash,
    Pause,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Messages {
    BetweenNodes,
    BetweenParts,
    OfClass(&'static str),
}

impl Sickness {
    /// Returns each one whose kind the scenario allows.
    pub(super) fn all(cluster: &ClusterInfo<'_>) -> Vec<Self> {
        use Sickness::*;
        let mut all = vec![Stops(Stop::Crash), Stops(Stop::Pause), Slow, WrongClock];
        for part in cluster.parts {
            all.extend([PartStops(Stop::Crash, part), PartStops(Stop::Pause, part)]);
        }
        all.extend([HungDisk, DeadDisk, FullDisk, SlowDisk, DiskErrors]);
        all.extend([Isolated, SendsNothing, ReceivesNothing, CutOutgoingLink, CutIncomingLink]);
        all.extend([Duplicates, Holds]);
        let mut choices = vec![Messages::BetweenNodes];
        if !cluster.parts.is_empty() {
            choices.push(Messages::BetweenParts);
        }
        choices.extend(cluster.message_classes.iter().copied().map(Messages::OfClass));
        for messages in choices {
            all.extend([Loses(messages), Delays(messages)]);
        }
        all.retain(|sickness| cluster.kinds.contains(&sickness.kind()));
        all
    }

    pub(super) const fn kind(self) -> ChaosKind {
        use Sickness::*;
        match self {
            Stops(Stop::Crash) | PartStops(Stop::Crash, _) => ChaosKind::Crash,
            Stops(Stop::Pause) | PartStops(Stop::Pause, _) => ChaosKind::Pause,
            Slow => ChaosKind::Slow,
            WrongClock => ChaosKind::ClockRate,
            Isolated | SendsNothing | ReceivesNothing | CutOutgoingLink | CutIncomingLink => {
                ChaosKind::Partition
            }
            Loses(_) => ChaosKind::Loss,
            Delays(_) => ChaosKind::Delay,
            Duplicates => ChaosKind::Duplication,
            Holds => ChaosKind::Hold,
            HungDisk => ChaosKind::HungDisk,
            DeadDisk => ChaosKind::DeadDisk,
            FullDisk => ChaosKind::FullDisk,
            SlowDisk => ChaosKind::SlowDisk,
            DiskErrors => ChaosKind::DiskError,
        }
    }

    pub(super) const fn is_of_disk(self) -> bool {
        use Sickness::*;
        matches!(self, HungDisk | DeadDisk | FullDisk | SlowDisk | DiskErrors)
    }

    /// For a part, `victim` must already name the process.
    pub(super) fn fault(self, victim: Target, script: &mut Script<'_>) -> Fault {
        use Sickness::*;
        let peer = Target::OtherThan { target: Box::new(victim.clone()), random: None };
        match self {
            Stops(Stop::Crash) | PartStops(Stop::Crash, _) => Fault::crash(victim),
            Stops(Stop::Pause) | PartStops(Stop::Pause, _) => Fault::pause(victim),
            Slow => Fault::slow(victim, script.one_of([3, 10, 40, 200])),
            WrongClock => {
                let ppm = i32::try_from(script.cluster.tolerance.clock_rate_ppm).unwrap_or(0);
                Fault::clock_rate(victim, script.one_of([ppm, -ppm]))
            }
            Isolated => Fault::isolate(victim),
            SendsNothing => one_way(victim, Target::All),
            ReceivesNothing => one_way(Target::All, victim),
            CutOutgoingLink => one_way(victim, peer),
            CutIncomingLink => one_way(peer, victim),
            // A complete loss of all messages is the same as a partition.
            Loses(messages @ Messages::BetweenNodes) => {
                messages.select(Fault::loss(victim, script.one_of([10, 30, 70])))
            }
            Loses(messages) => messages.select(Fault::loss(victim, 100)),
            Delays(messages) => messages.select(Fault::delay(victim, random_delay(script))),
            Duplicates => Fault::duplication(victim, 100),
            Holds => Fault::hold(victim, script.one_of([10, 50]), random_delay(script)),
            HungDisk => Fault::hung_disk(victim),
            DeadDisk => Fault::dead_disk(victim),
            FullDisk => Fault::full_disk(victim),
            SlowDisk => Fault::slow_disk(victim, random_delay(script)),
            DiskErrors => Fault::disk_error(victim, script.one_of([5, 30, 100])),
        }
    }
}

impl Messages {
    fn select(self, fault: Fault) -> Fault {
        match self {
            Self::BetweenNodes => only(fault, Some(LinkKind::Nodes), None),
            Self::BetweenParts => only(fault, Some(LinkKind::Parts), None),
            Self::OfClass(class) => fault.of_class(class),
        }
    }
}

/// Returns a delay that may be below or above the timeouts of the system.
fn random_delay(script: &mut Script<'_>) -> Span {
    let shortest = script.cluster.round_trip.times(4);
    script.rng.log_uniform(shortest, script.longest.mul_div_floor(1, 4).max(shortest))
}

impl fmt::Display for Sickness {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        use Sickness::*;
        f.write_str(self.kind().field())?;
        match self {
            PartStops(_, part) => write!(f, " of the process `{part}`"),
            SendsNothing => f.write_str(" of all outgoing links"),
            ReceivesNothing => f.write_str(" of all incoming links"),
            CutOutgoingLink => f.write_str(" of one outgoing link"),
            CutIncomingLink => f.write_str(" of one incoming link"),
            Loses(messages) | Delays(messages) => match messages {
                Messages::BetweenNodes => f.write_str(" between nodes"),
                Messages::BetweenParts => f.write_str(" between processes"),
                Messages::OfClass(class) => write!(f, " of `{class}` messages"),
            },
            Stops(_) | Slow | WrongClock | Isolated | Duplicates | Holds | HungDisk | DeadDisk
            | FullDisk | SlowDisk | DiskErrors => Ok(()),
        }
    }
}
