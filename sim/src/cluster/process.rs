//! A process: its machine, its timers, and the faults that stop, pause or interrupt it.

use super::Delivery;
use crate::cluster::clock::TrueTime;
use interregnum_core::{Activity, DiskOutcome, Effect, Input, Machine, NodeId, ProcessId};
use std::collections::{BTreeSet, VecDeque};
use std::sync::Arc;

pub(crate) struct Process<M: Machine> {
    pub(crate) id: ProcessId,
    pub(super) config: Arc<M::Config>,
    /// A second pointer to `config`, which each step borrows. Cloning one for each step needs two atomic operations.
    pub(super) spare_config: Option<Arc<M::Config>>,
    /// True while the process is running.
    pub(crate) is_up: bool,
    /// The state of the machine. `None` if the process is down or in the middle of a step.
    pub(crate) machine: Option<Box<M>>,
    pub(super) effect_handling: EffectHandling,
    #[doc(alias = "incarnation")]
    pub(crate) life: u32,
    /// True if the process runs without having been spawned.
    pub(super) runs_from_start: bool,
    /// True if the process runs whenever no fault prevents it. False if it must be spawned first, or was killed.
    pub(super) should_run: bool,
    /// The faults that keep the process down, and those that keep it paused.
    pub(super) faults_keeping_down: BTreeSet<u32>,
    pub(super) faults_keeping_paused: VecDeque<u32>,
    /// True if its machine also simulates the kernel of the node, which has work of its own while the process is paused.
    pub(super) includes_kernel: bool,
    /// True if a fault has sent `SIGTERM` to the present life.
    pub(crate) is_asked_to_stop: bool,
    /// The node to which the present life of its program has last sent data.
    pub(crate) last_receiver: Option<NodeId>,
    /// The remaining effects of the step in which the process was paused. They are carried out when it resumes.
    pub(super) remaining_effects: VecDeque<Effect<M>>,
    /// The activities among those effects, each after the number of the effects before it.
    pub(super) remaining_activities: VecDeque<(usize, Activity)>,
    /// The inputs that arrived during the pause.
    pub(super) backlog: VecDeque<QueuedInput<M>>,
    pub(super) timers: Vec<KnownTimer<M::Timer>>,
    pub(super) planned_interruptions: VecDeque<PlannedInterruption>,
    /// The arrival time of the latest notice to other processes of the node. They are notified of this process's end
    /// only after that.
    pub(super) last_notice_arrival: TrueTime,
    /// True if temporary faults prevented the process from reading its disk correctly when it started.
    pub(super) has_misread_disk: bool,
}

impl<M: Machine> Process<M> {
    pub(super) fn new(id: ProcessId, config: M::Config, runs_from_start: bool) -> Self {
        Self {
            id,
            config: Arc::new(config),
            spare_config: None,
            is_up: false,
            machine: None,
            effect_handling: EffectHandling::Perform,
            life: 0,
            runs_from_start,
            should_run: runs_from_start,
            faults_keeping_down: BTreeSet::new(),
            faults_keeping_paused: VecDeque::new(),
            includes_kernel: false,
            is_asked_to_stop: false,
            last_receiver: None,
            remaining_effects: VecDeque::new(),
            remaining_activities: VecDeque::new(),
            backlog: VecDeque::new(),
            timers: Vec::new(),
            planned_interruptions: VecDeque::new(),
            last_notice_arrival: TrueTime::ZERO,
            has_misread_disk: false,
        }
    }

    pub(crate) fn config(&self) -> &M::Config {
        &self.config
    }

    pub(crate) fn is_paused(&self) -> bool {
        !self.faults_keeping_paused.is_empty()
    }

    /// Returns true if a fault keeps the process down or paused, or has asked it to stop.
    pub(crate) fn is_stopped(&self) -> bool {
        self.is_paused() || !self.faults_keeping_down.is_empty() || self.is_asked_to_stop
    }

    /// Returns true if the process has stopped in its present step, or will stop if that step has another effect.
    pub(super) fn may_have_stopped(&self) -> bool {
        let EffectHandling::Interruptible(effect_count) = self.effect_handling else {
            return self.effect_handling == EffectHandling::Discard;
        };
        let mut planned = self.planned_interruptions.iter();
        planned.any(|next| next.kind != Interruption::Pause && next.after_effects <= effect_count)
    }
}

/// A timer that a process has used. Its place in the list is reused when it is no longer armed.
pub(super) struct KnownTimer<T> {
    pub(super) timer: T,
    pub(super) is_armed: bool,
}

/// An input that waits for a paused process.
pub(super) enum QueuedInput<M: Machine> {
    Delivery(Delivery<M>),
    /// A timer that was due during the pause. The rest of the interrupted step may still cancel it.
    Timer(usize),
    StopRequest,
}

impl<M: Machine> QueuedInput<M> {
    pub(super) const fn is_disk_error(&self) -> bool {
        let Self::Delivery(delivery) = self else { return false };
        matches!(delivery.input, Input::Disk { outcome: DiskOutcome::Failed(_), .. })
    }
}

/// The handling of the effects of a process's current step.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum EffectHandling {
    /// Effects are carried out.
    Perform,
    /// Effects are carried out, but a fault may interrupt the step. The value is the number of effects so far.
    Interruptible(usize),
    /// The process was paused. Effects are kept until it resumes.
    Defer,
    /// The process has stopped. Effects are discarded.
    Discard,
}

/// A planned interruption of a process. It happens in the first step with more than `after_effects` effects, after that
/// many of them. For example, a step writes a record (effect 0) and sends a message (effect 1). With `after_effects` 1,
/// the process stops when the record is written and the message is not sent.
#[derive(Clone, Copy, Debug)]
pub(crate) struct PlannedInterruption {
    pub(crate) after_effects: usize,
    pub(crate) kind: Interruption,
    pub(crate) fault: u32,
    /// True if the step is interrupted even if it has fewer effects.
    pub(crate) at_once: bool,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Interruption {
    Crash,
    Pause,
    /// The process stops because its node loses power. The caller of `Cluster::next_power_failure` applies the other
    /// effects of the power failure.
    Power,
}
