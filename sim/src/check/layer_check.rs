//! Checks of a lower layer, used while the layer is part of a larger system.
//!
//! The layer's checks must not see every event of their node. If a client process restarts next to the leader, the
//! leader has not restarted. A record on another process's volume does not belong to the layer. So the checks see only
//! the events of the layer's own process, translated to the layer's types, and events that concern whole nodes.
//!
//! The layer's leader is not the leader of the whole system. It is shown in a lane of its own: a row of the timeline
//! that shows which process held a role.

use crate::check::{
    Check, CopyableCheck, Curve, Failure, HighlightKind, PropertyCounts, Report, ReportTable,
    RoleLane, View,
};
use crate::cluster::CrashedStep;
use crate::cluster::clock::TrueTime;
use crate::cluster::event::{Event, EventKind, EventKinds};
use crate::cluster::translation::Translation;
use interregnum_core::networked::{DiskRequest, Message, Networked, RecordStored, SharesDisks};
use interregnum_core::{
    Contains, DiskPlace, FingerprintHasher, Layered, Layers, Machine, ProcessId, Volume,
};

/// The events that end a leader's term without any action of the leader.
const PROCESS_ENDS: EventKinds = EventKinds::of(&[EventKind::Crashed, EventKind::Halted]);

/// Translates an event of the whole system for the layer's checks. Returns `None` if they should not see it.
type TranslateEvent<U, L> = for<'a> fn(&Event<'a, U>) -> Option<Event<'a, L>>;

/// A check of the layer `L`, for use with the machine `U` that contains the layer.
pub struct LayerCheck<U: Machine, L: Machine, C: ?Sized = dyn Check<L>> {
    check: Box<C>,
    /// Properties that are judged only when the layer is tested alone.
    excluded_properties: &'static [&'static str],
    check_interest: EventKinds,
    /// These kinds, those from which they are translated, and those that end a term in the lane.
    interest: EventKinds,
    translate: TranslateEvent<U, L>,
    /// The leaders of the layer over time. `None` if they are not reported.
    leader_lane: Option<RoleLane>,
}

impl<U: Layered<L>, L: Machine> LayerCheck<U, L> {
    /// Adapts a check of the layer for the whole system.
    #[must_use]
    pub fn new(check: Box<dyn Check<L>>) -> Self {
        let interest = check.interest();
        Self {
            check,
            excluded_properties: &[],
            check_interest: interest,
            interest,
            translate: layer_event,
            leader_lane: None,
        }
    }

    /// Leaves out these properties. They concern clients of the layer, which the whole system does not have.
    #[must_use]
    pub const fn without(mut self, properties: &'static [&'static str]) -> Self {
        self.excluded_properties = properties;
        self
    }

    /// Reports the leaders of the layer in a lane with this name.
    #[must_use]
    pub fn with_leader_lane(mut self, name: &str) -> Self {
        self.leader_lane = Some(RoleLane { is_of_lower_layer: true, ..RoleLane::new(name, "led") });
        self.interest = self.interest.union(PROCESS_ENDS);
        self
    }
}

impl<M: SharesDisks> LayerCheck<Networked<M>, M> {
    /// Adapts a check for a system with its shared disks as processes.
    #[must_use]
    pub fn networked(check: Box<dyn Check<M>>) -> Self {
        let check_interest = check.interest();
        let interest = check_interest.union(EventKinds::of(&[EventKind::Sent, EventKind::Fact]));
        let leader_lane = None;
        let translate = disk_request_as_write as TranslateEvent<_, _>;
        Self { check, excluded_properties: &[], check_interest, interest, translate, leader_lane }
    }
}

impl<U: Machine, L: Machine, C: ?Sized> LayerCheck<U, L, C> {
    /// Moves changes of the layer's leader from the highlights to the layer's lane, because this leader is not the
    /// leader of the whole system. Without a lane, the changes are not reported at all. The first `earlier_count`
    /// highlights come from other checks and stay as they are.
    #[cold]
    fn move_leader_changes(&mut self, now: TrueTime, report: &mut Report, earlier_count: usize) {
        let is_leader_change = |kind| matches!(kind, HighlightKind::Rose | HighlightKind::Fell);
        let Some(leader_lane) = &mut self.leader_lane else {
            let mut own_highlights = report.highlights.split_off(earlier_count);
            own_highlights.retain(|(_, kind, _)| !is_leader_change(*kind));
            report.highlights.extend(own_highlights);
            return;
        };
        for (node, kind, what) in &mut report.highlights[earlier_count..] {
            if !is_leader_change(*kind) {
                continue;
            }
            let Some(leader) = *node else { continue };
            match kind {
                HighlightKind::Rose => leader_lane.begin(leader, now),
                _ => leader_lane.end(&leader.to_string(), now, "gave up"),
            }
            *kind = HighlightKind::Below;
            *what = format!("{}: {what}", leader_lane.name);
        }
    }
}

/// Runs a check of the layer, and drops its facts for the measures. The layer's leader leads no role of the whole system.
fn without_progress(report: &mut Report, check: impl FnOnce(&mut Report)) {
    let facts = report.progress.take();
    check(report);
    report.progress = facts;
}

// A default method would silently take the place of the layer's own.
#[deny(clippy::missing_trait_methods)]
impl<U: Layered<L>, L: Machine, C: Check<L> + ?Sized> Check<U> for LayerCheck<U, L, C> {
    fn interest(&self) -> EventKinds {
        self.interest
    }

    fn observe(&mut self, event: &Event<'_, U>, view: View<'_, U>, report: &mut Report) {
        let Some(event) = &(self.translate)(event) else { return };
        let now = view.now();
        if let (Some(leader_lane), Some(process)) = (&mut self.leader_lane, event.process())
            && PROCESS_ENDS.contains(event.kind())
        {
            leader_lane.end(&process.node.to_string(), now, "died");
        }
        if !self.check_interest.contains(event.kind()) {
            return;
        }
        let earlier_count = report.highlights.len();
        without_progress(report, |report| {
            view.with_layer(|view| self.check.observe(event, view, report));
        });
        if report.highlights.len() > earlier_count {
            self.move_leader_changes(now, report, earlier_count);
        }
    }

    fn watches_steps(&self) -> bool {
        self.check.watches_steps()
    }

    fn after_step(&mut self, process: ProcessId, view: View<'_, U>, report: &mut Report) {
        if process.part == U::PART {
            without_progress(report, |report| {
                view.with_layer(|view| self.check.after_step(process, view, report));
            });
        }
    }

    fn after_crashed_step(&mut self, step: CrashedStep, view: View<'_, U>, report: &mut Report) {
        if step.process.part == U::PART {
            view.with_layer(|view| self.check.after_crashed_step(step, view, report));
        }
    }

    fn finish(&mut self, view: View<'_, U>, report: &mut Report) {
        view.with_layer(|view| self.check.finish(view, report));
    }

    fn settled(&self) -> bool {
        self.check.settled()
    }

    fn needs_overtime(&self, now: TrueTime) -> bool {
        self.check.needs_overtime(now)
    }

    fn tallies(&self) -> Vec<PropertyCounts> {
        let mut tallies = self.check.tallies();
        tallies.retain(|counts| !self.excluded_properties.contains(&counts.property.id));
        tallies
    }

    fn each_tally(&self, see: &mut dyn FnMut(&PropertyCounts)) {
        self.check.each_tally(&mut |counts| {
            if !self.excluded_properties.contains(&counts.property.id) {
                see(counts);
            }
        });
    }

    fn held_back(&self) -> Option<&Failure> {
        let failure = self.check.held_back()?;
        (!self.excluded_properties.contains(&failure.property.id)).then_some(failure)
    }

    fn judge_so_far(&mut self, view: View<'_, U>, report: &mut Report) {
        let mut own = Report::excusing(self.excluded_properties.to_vec());
        view.with_layer(|view| self.check.judge_so_far(view, &mut own));
        for failure in own.failure.into_iter().chain(own.later_failures) {
            report.fail(failure);
        }
    }

    fn counts(&self) -> Vec<(&'static str, u64)> {
        self.check.counts()
    }

    fn deviation_count(&self) -> u64 {
        self.check.deviation_count()
    }

    fn wanted_roles(&self) -> Vec<String> {
        Vec::new()
    }

    fn end_measures(&mut self, _: View<'_, U>, _: &mut Report) {}

    fn lanes(&self) -> Vec<RoleLane> {
        self.leader_lane.iter().cloned().chain(self.check.lanes()).collect()
    }

    fn tables(&self) -> Vec<ReportTable> {
        self.check.tables()
    }

    fn curves(&self) -> Vec<Curve> {
        self.check.curves()
    }

    fn branching(self: Box<Self>) -> Option<Box<dyn CopyableCheck<U>>> {
        // A search does not report lanes.
        let Self { check, excluded_properties, check_interest, interest, translate, .. } = *self;
        let check = check.branching()?;
        Some(Box::new(LayerCheck {
            check,
            excluded_properties,
            check_interest,
            interest,
            translate,
            leader_lane: None,
        }))
    }
}

impl<U: Layered<L>, L: Machine> CopyableCheck<U> for LayerCheck<U, L, dyn CopyableCheck<L>> {
    fn branch(&self) -> Box<dyn CopyableCheck<U>> {
        Box::new(Self { check: self.check.branch(), leader_lane: None, ..*self })
    }

    fn fold(&self, view: View<'_, U>, into: &mut FingerprintHasher) {
        view.with_layer(|view| self.check.fold(view, into));
    }
}

/// Translates a request to a disk process into the corresponding event of a shared disk.
fn disk_request_as_write<'a, M: SharesDisks>(
    event: &Event<'a, Networked<M>>,
) -> Option<Event<'a, M>> {
    Some(match *event {
        Event::Sent { from, to, message: Message::Request { request, .. }, .. } => match request {
            DiskRequest::Write { slot, record } => {
                let at = DiskPlace { volume: Volume::Shared(to.node), slot: *slot };
                Event::Written { process: from, at, record }
            }
            _ => return None,
        },
        Event::Fact { process, fact: Layers::Upper(RecordStored { by, at, record }) } => {
            let ProcessId { node, .. } = process;
            Event::Durable { node, at: *at, by: *by, record }
        }
        ref event => return layer_event(event),
    })
}

/// Translates an event of the whole system for the layer. Returns `None` if the event does not concern the layer.
#[must_use]
pub fn layer_event<'a, U: Layered<L>, L: Machine>(event: &Event<'a, U>) -> Option<Event<'a, L>> {
    let is_of_other_process = event.process().is_some_and(|process| process.part != U::PART);
    if is_of_other_process || event.kind() == EventKind::ToldExit {
        return None;
    }
    event.translated::<L, ToLayer>()
}

struct ToLayer;

impl<U: Layered<L>, L: Machine> Translation<U, L> for ToLayer {
    fn message(message: &U::Message) -> Option<&L::Message> {
        message.as_lower()
    }

    fn timer(timer: &U::Timer) -> Option<&L::Timer> {
        timer.as_lower()
    }

    fn record(record: &U::Record) -> Option<&L::Record> {
        record.as_lower()
    }

    fn ticket(ticket: &U::Ticket) -> Option<&L::Ticket> {
        ticket.as_lower()
    }

    fn call(call: &U::Call) -> Option<&L::Call> {
        call.as_lower()
    }

    fn reply(reply: &U::Reply) -> Option<&L::Reply> {
        reply.as_lower()
    }

    fn notice(notice: &U::Notice) -> Option<&L::Notice> {
        notice.as_lower()
    }

    fn fact(fact: &U::Fact) -> Option<&L::Fact> {
        fact.as_lower()
    }

    fn place(at: DiskPlace) -> Option<DiskPlace> {
        U::place(at)
    }
}
