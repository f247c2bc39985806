//! Planted bugs of the host, which work with every protocol.
//!
//! A machine relies on its host: a sync is reported when it is done, a timer fires within its window, notices arrive,
//! and the machine's facts are passed on. Each of these planted bugs breaks one of these guarantees, on all nodes and
//! during the whole run.
//!
//! Deliberately absent: random numbers. The host's errors are not random, so a run with a planted bug differs from the
//! correct run only in the bug's effects.

use super::{Cluster, Delivery, Scheduler, TraceMark};
use interregnum_core::{DiskOutcome, Fingerprint, Input, Machine, Span, Window};

/// A planted bug of the host.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum HostBug {
    /// The host reports a sync as done before the changes are durable. This applies to a node's own volumes and to
    /// shared disks.
    AcksBeforeSync,
    /// Timers fire after a quarter of the shortest requested time.
    FiresTimersEarly,
    /// Notices between the processes of a node are lost.
    DropsNotices,
    /// The host reports false facts instead of the machine's own.
    ForgesFacts,
    /// The host reports no facts.
    DropsFacts,
}

impl HostBug {
    /// All bugs. Each name follows that of the system: `paxos/host-drops-facts`.
    pub const ALL: [(&'static str, Self); 5] = [
        ("host-acks-before-sync", Self::AcksBeforeSync),
        ("host-fires-timers-early", Self::FiresTimersEarly),
        ("host-drops-notices", Self::DropsNotices),
        ("host-forges-facts", Self::ForgesFacts),
        ("host-drops-facts", Self::DropsFacts),
    ];

    /// Returns the host bug with the name of the planted bug `mutant`. Returns `None` if that is not a bug of the host.
    #[must_use]
    pub fn of(id: &str) -> Option<Self> {
        let (_, name) = id.split_once('/')?;
        Self::ALL.iter().find(|(known, _)| *known == name).map(|(_, bug)| *bug)
    }
}

pub(crate) struct PlantedHostBug<M: Machine> {
    bug: HostBug,
    /// Returns the false fact to report instead of a true one. `None` means that no fact is reported.
    forge: fn(&M::Fact) -> Option<M::Fact>,
    /// The number of times that the bug had an effect.
    deviation_count: u64,
}

/// The life that receives a result which must reach no process. Real lives never get this number.
pub(super) const NO_LIFE: u32 = u32::MAX;

impl<M: Machine> PlantedHostBug<M> {
    pub(crate) const fn new(bug: HostBug, forge: fn(&M::Fact) -> Option<M::Fact>) -> Self {
        Self { bug, forge, deviation_count: 0 }
    }
}

impl<M: Machine> Cluster<M> {
    pub(crate) fn plant_host_bug(&mut self, bug: PlantedHostBug<M>) {
        self.host_bug = Some(bug);
    }

    /// Lets `Context::has_bug` return true for the name in this id, which follows the system's.
    pub(crate) fn plant_bug(&mut self, id: &'static str) {
        self.planted_bug = id.split_once('/').map(|(_, name)| (name, 0));
    }

    /// Returns the number of times that the host's bug had an effect, or that a machine has found its bug planted. Returns
    /// `None` if neither applies.
    pub(crate) fn deviation_count(&self) -> Option<u64> {
        let of_machine = self.planted_bug.map(|(_, count)| count).filter(|count| *count > 0);
        self.host_bug.as_ref().map(|planted| planted.deviation_count).or(of_machine)
    }

    fn has_bug(&self, bug: HostBug) -> bool {
        self.host_bug.as_ref().is_some_and(|planted| planted.bug == bug)
    }

    fn record_deviation(&mut self) {
        if let Some(planted) = &mut self.host_bug {
            planted.deviation_count += 1;
        }
    }

    pub(super) fn fires_timers_early(&self) -> bool {
        self.has_bug(HostBug::FiresTimersEarly)
    }

    /// Returns true if syncs are reported too early.
    pub(super) fn acks_early(&self) -> bool {
        self.has_bug(HostBug::AcksBeforeSync)
    }

    /// Reports a sync as done although some changes are not durable yet, as [`HostBug::AcksBeforeSync`] does.
    ///
    /// The real sync goes on and makes the changes durable later. Its result must not reach the process a second time,
    /// so this returns the life that receives it: a number that no life has.
    #[cold]
    pub(super) fn acknowledge_early(
        &mut self,
        process_index: usize,
        ticket: &M::Ticket,
        scheduler: &mut impl Scheduler<M>,
    ) -> u32 {
        let life = self.processes[process_index].life;
        self.record_deviation();
        let input = Input::Disk { ticket: ticket.clone(), outcome: DiskOutcome::Synced };
        let delivery = Delivery::for_life(life, input, TraceMark::default());
        self.schedule_delivery(process_index, delivery, Span::ZERO, scheduler);
        NO_LIFE
    }

    /// Returns the window in which a timer really fires. Counts a deviation if the host's bug makes it fire early.
    pub(super) fn apply_timer_bug(&mut self, window: Window) -> Window {
        if !self.fires_timers_early() {
            return window;
        }
        let early = window.min.mul_div_floor(1, 4);
        if early == window.min {
            return window;
        }
        self.record_deviation();
        Window::exactly(early)
    }

    /// Returns true if the host's bug loses the notice that is being sent. Counts a deviation in that case.
    pub(super) fn apply_notice_bug(&mut self) -> bool {
        let is_lost = self.has_bug(HostBug::DropsNotices);
        if is_lost {
            self.record_deviation();
        }
        is_lost
    }

    /// Returns the fact that the host reports. Counts a deviation if it is not the machine's own.
    pub(super) fn apply_fact_bug(&mut self, fact: M::Fact) -> Option<M::Fact> {
        let reported = match &self.host_bug {
            Some(PlantedHostBug { bug: HostBug::ForgesFacts, forge, .. }) => forge(&fact),
            Some(PlantedHostBug { bug: HostBug::DropsFacts, .. }) => None,
            _ => return Some(fact),
        };
        let is_unchanged = |reported: &M::Fact| Fingerprint::of(reported) == Fingerprint::of(&fact);
        if !reported.as_ref().is_some_and(is_unchanged) {
            self.record_deviation();
        }
        reported
    }
}
