//! What the kinds of faults have in common.

use super::{ChaosKind, Fault, FaultKind, MessageFilter};
use crate::{Ratio, Target};

/// The part of the simulation that carries out a kind of fault.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum FaultFamily {
    /// The processes, links, clocks and disks that every system has.
    General,
    /// The processes of real programs.
    Programs,
    /// The sockets of tokio nodes and real programs.
    Sockets,
    /// The object store.
    Store,
    /// The links, which keep replies for later requests.
    Replies,
    /// The commands of real programs.
    Commands,
    /// The simulated clients.
    Clients,
}

impl FaultFamily {
    /// Returns the thing that a test needs for these faults, for messages.
    #[must_use]
    pub const fn requirement(self) -> &'static str {
        match self {
            Self::General => "nodes",
            Self::Programs => "real programs",
            Self::Commands => "real programs with a folder of commands",
            Self::Sockets => "tokio nodes or real programs",
            Self::Store => "an object store that has this fault",
            Self::Replies => "links that may reorder messages",
            Self::Clients => "simulated clients that call the nodes over the network",
        }
    }
}

impl ChaosKind {
    /// Returns true if only some systems have this kind.
    #[must_use]
    pub fn is_special(self) -> bool {
        self.family() != FaultFamily::General
    }

    /// Returns true for a fault of the object store.
    #[must_use]
    pub fn is_of_store(self) -> bool {
        self.family() == FaultFamily::Store
    }

    /// Returns the name under which results count and show the faults of this kind, such as `power_loss` or `tcp-reset`.
    #[must_use]
    pub fn label(self) -> &'static str {
        if self.is_special() { self.name() } else { self.field() }
    }

    /// Returns the class that a system lists if it has this special kind.
    #[must_use]
    pub fn class(self) -> &'static str {
        if self.family() == FaultFamily::Replies { MessageFilter::OLD_REPLIES } else { self.name() }
    }

    /// Returns the general kind of which this one is a variety. By default, a run draws both or neither.
    #[must_use]
    pub fn drawn_with(self) -> Option<Self> {
        match self {
            Self::OldReplies => Some(Self::Duplication),
            Self::WithheldReplies => Some(Self::Clog),
            Self::ReadsOnly => Some(Self::Loss),
            _ => self.is_of_store().then_some(Self::Loss),
        }
    }

    /// Returns true if the fault stops or pauses processes.
    #[must_use]
    pub const fn stops_processes(self) -> bool {
        use ChaosKind::*;
        matches!(self, Crash | Pause | PowerLoss | TornWrite | BlankDisk)
    }

    /// Returns true if the fault stops or pauses processes, or cuts links.
    #[must_use]
    pub const fn disconnects_nodes(self) -> bool {
        self.stops_processes() || matches!(self, Self::Partition)
    }

    /// Returns true if the fault loses, copies or delays single messages.
    #[must_use]
    pub const fn hits_messages(self) -> bool {
        use ChaosKind::*;
        matches!(self, Loss | Duplication | Delay | Hold | Clog)
    }

    /// Returns true if the fault damages durable data.
    #[must_use]
    pub const fn damages_data(self) -> bool {
        use ChaosKind::*;
        matches!(self, TornWrite | Rot | BadSector | BlankDisk | LostWrite | MisdirectedWrite)
    }

    /// Returns true if clients must be served while the fault lasts, provided that enough nodes are left. This is so if
    /// its effect is constant and damages no disk.
    #[must_use]
    pub const fn allows_service(self) -> bool {
        use ChaosKind::*;
        matches!(self, Crash | PowerLoss | Pause | Partition | ClockRate | ClockStep)
    }

    /// Returns true if the fault affects all systems alike, whatever they store and however they use clocks.
    #[must_use]
    pub const fn is_comparable(self) -> bool {
        use ChaosKind::*;
        self.hits_messages()
            || matches!(self, Crash | PowerLoss | Pause | Partition | Slow | SlowDisk)
    }
}

impl FaultKind {
    /// Returns the target. `None` means all nodes.
    #[must_use]
    pub const fn target(&self) -> Option<&Target> {
        use FaultKind::*;
        match self {
            Crash(crash) => Some(&crash.target),
            PowerLoss(loss) => Some(&loss.target),
            Pause(pause) => Some(&pause.target),
            // Their other fields say which nodes they concern.
            Partition(_) | Change(_) => None,
            Loss(share) | Duplication(share) => share.target.as_ref(),
            Delay(slow) => slow.target.as_ref(),
            Hold(held) => held.target.as_ref(),
            Clog(clog) => clog.target.as_ref(),
            Throttle(links) => links.target.as_ref(),
            Slow(slow) => Some(&slow.target),
            ClockRate(rate) => Some(&rate.target),
            ClockStep(step) => Some(&step.target),
            TornWrite(torn) => Some(&torn.target),
            Rot(records) | BadSector(records) => Some(&records.target),
            DiskError(errors) => Some(&errors.target),
            FullDisk(disks) | BlankDisk(disks) => Some(&disks.target),
            SlowDisk(slow) => Some(&slow.target),
            HungDisk(disks) | DeadDisk(disks) => Some(&disks.target),
            LostWrite(disks) | MisdirectedWrite(disks) | StaleRead(disks) => Some(&disks.target),
            SignalTerm(request) => request.target.as_ref(),
            ThreadRests(nodes) | UnknownName(nodes) => nodes.target.as_ref(),
            NewAddress(share) | NoDescriptors(share) => share.target.as_ref(),
            TcpReset(links) | LostRequest(links) | LostAnswer(links) | LateEffect(links)
            | HiddenRetry(links) | Conflict(links) | SlowAnswer(links) | LateCopy(links)
            | OldReplies(links) => links.target.as_ref(),
            WithheldReplies(links) => links.target.as_ref(),
            Command(start) => start.target.as_ref(),
            ReadsOnly(clients) => clients.target.as_ref(),
        }
    }

    /// Returns the other end of the links that the fault hits. `None` means any.
    #[must_use]
    pub fn peer(&self) -> Option<&Target> {
        use FaultKind::*;
        match self {
            TcpReset(links) | LostRequest(links) | LostAnswer(links) | LateEffect(links)
            | HiddenRetry(links) | Conflict(links) | SlowAnswer(links) | LateCopy(links)
            | OldReplies(links) => links.peer.as_ref(),
            WithheldReplies(links) => links.peer.as_ref(),
            _ => self.message_filter()?.peer.as_ref(),
        }
    }

    /// Returns the share of its chances that the fault hits, if its kind has that field.
    #[must_use]
    pub const fn ratio(&self) -> Option<Ratio> {
        use FaultKind::*;
        Some(match self {
            Loss(share) | Duplication(share) => share.ratio,
            Hold(held) => held.ratio,
            TornWrite(torn) => torn.ratio,
            Rot(records) | BadSector(records) => records.ratio,
            DiskError(errors) => errors.ratio,
            LostWrite(disks) | MisdirectedWrite(disks) | StaleRead(disks) => disks.ratio,
            NewAddress(share) | NoDescriptors(share) => share.ratio,
            TcpReset(links) | LostRequest(links) | LostAnswer(links) | LateEffect(links)
            | HiddenRetry(links) | Conflict(links) | SlowAnswer(links) | LateCopy(links)
            | OldReplies(links) => links.ratio,
            _ => return None,
        })
    }

    /// Returns the filter for the messages that the fault affects. `None` means all messages of its target.
    #[must_use]
    pub const fn message_filter(&self) -> Option<&MessageFilter> {
        use FaultKind::*;
        match self {
            Loss(share) | Duplication(share) => share.only.as_ref(),
            Delay(slow) => slow.only.as_ref(),
            Hold(held) => held.only.as_ref(),
            Clog(clog) => clog.only.as_ref(),
            Throttle(links) => links.only.as_ref(),
            _ => None,
        }
    }

    /// Returns the field `only`, if the kind has it.
    pub const fn message_filter_mut(&mut self) -> Option<&mut Option<MessageFilter>> {
        use FaultKind::*;
        match self {
            Loss(share) | Duplication(share) => Some(&mut share.only),
            Delay(slow) => Some(&mut slow.only),
            Hold(held) => Some(&mut held.only),
            Clog(clog) => Some(&mut clog.only),
            Throttle(links) => Some(&mut links.only),
            _ => None,
        }
    }

    /// Returns the number of effects after which the fault interrupts a step, or `None` if it begins between two steps.
    #[must_use]
    pub const fn after_effects(&self) -> Option<u32> {
        match self {
            Self::Crash(crash) => crash.after_effects,
            Self::PowerLoss(loss) => loss.after_effects,
            Self::Pause(pause) => pause.after_effects,
            Self::TornWrite(torn) => torn.after_effects,
            _ => None,
        }
    }
}

impl Fault {
    /// Describes this fault's effect on clocks if it exceeds a rate error of `bound_ppm`. Returns `None` otherwise. A
    /// system with a bound of 500,000 or more does not rely on clocks, so nothing exceeds its bound.
    #[must_use]
    pub fn clock_error_beyond(&self, bound_ppm: u32) -> Option<String> {
        if bound_ppm >= 500_000 {
            return None;
        }
        match &self.kind {
            FaultKind::Pause(pause) => pause.clock_stops.then(|| "stood still".to_owned()),
            FaultKind::ClockRate(rate) => {
                let ppm = rate.ppm.unsigned_abs();
                let direction = if rate.ppm > 0 { "fast" } else { "slow" };
                (ppm > bound_ppm).then(|| format!("ran {ppm} ppm {direction}"))
            }
            _ => None,
        }
    }
}
