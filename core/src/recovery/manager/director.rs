//! The role "fault management". If roles are configured, the service that leads this role directs the recovery, instead
//! of the service on the leader of the log.
//!
//! The service contains the leader-election service as a library ([`leadership`]), whose table of roles is in a log of
//! its own. This module connects the library with the service's host. The epoch in which the service leads the role is
//! its *term* as director. The table of epochs refuses the commands of earlier terms.

use super::Manager;
use crate::leadership::{self, CorrectRules, LeadershipProcess, Priority, RoleName};
use crate::machine::{STOPS_ON_REQUEST, forward_all_but_emit};
use crate::recovery::message::{Message, Record, Ticket, Timer};
use crate::recovery::rules::Rules;
use crate::recovery::{Config, Cx, ROLE_VOLUMES, Recovery, RoleService, Settings};
use crate::{
    Context, DiskImage, DiskPlace, Effect, Host, Input, Layers, LocalTime, Machine, SlotContent,
    Volume,
};
use alloc::boxed::Box;

/// The role of the director.
const FAULT_MANAGEMENT: RoleName = RoleName::new("fault management").unwrap();

/// The leader-election service as a part of the fault management service.
#[derive(Debug)]
pub(in crate::recovery) struct Director(Box<RoleService>);

type RoleConfig = leadership::Config<CorrectRules>;

impl Director {
    /// Starts the library, and asks to lead the role of the director and the further roles.
    pub(super) fn start<R: Rules>(
        config: &RoleConfig,
        further_roles: &[RoleName],
        image: &DiskImage<<Recovery<R> as Machine>::Record>,
        cx: &mut Cx<'_, R>,
    ) -> Self {
        let mut role_image = DiskImage::default();
        for (place, content) in image.iter() {
            if let Some(place) = inner_place(place) {
                role_image.set(place, inner_content::<R>(content.clone()));
            }
        }
        let me = cx.me();
        let mut host = RoleHost { outer: cx.host() };
        let mut cx = Context::new(me, &mut host);
        let mut service = RoleService::boot(config, &role_image, &mut cx);
        if let LeadershipProcess::Library(library) = &mut service {
            library.want(config, FAULT_MANAGEMENT, Priority::default(), &mut cx);
            for role in further_roles {
                library.want(config, *role, Priority::default(), &mut cx);
            }
        }
        Self(Box::new(service))
    }

    /// Handles an input if it is meant for the library. Otherwise returns it.
    pub(super) fn step<R: Rules>(
        &mut self,
        config: &RoleConfig,
        input: Input<Recovery<R>>,
        cx: &mut Cx<'_, R>,
    ) -> Option<Input<Recovery<R>>> {
        let input = match input {
            Input::Message { from, message: Layers::Upper(Message::Role(message)) } => {
                Input::Message { from, message: *message }
            }
            Input::Timer(Layers::Upper(Timer::Role(timer))) => Input::Timer(timer),
            Input::Disk { ticket: Layers::Upper(Ticket::Role(ticket)), outcome } => {
                Input::Disk { ticket, outcome: outcome.map(inner_content::<R>) }
            }
            other => return Some(other),
        };
        let me = cx.me();
        let mut host = RoleHost { outer: cx.host() };
        self.0.step(config, input, &mut Context::new(me, &mut host));
        None
    }

    /// Gives up a role, so that another service leads it.
    fn step_aside<R: Rules>(&mut self, config: &RoleConfig, role: RoleName, cx: &mut Cx<'_, R>) {
        let me = cx.me();
        let mut host = RoleHost { outer: cx.host() };
        if let LeadershipProcess::Library(library) = &mut *self.0 {
            library.step_aside(config, role, &mut Context::new(me, &mut host));
        }
    }

    /// Returns the term in which this service leads a role when its node's clock shows `now`, if it does.
    fn term(&self, role: RoleName, now: LocalTime) -> Option<u64> {
        let LeadershipProcess::Library(library) = &*self.0 else { return None };
        library.client().leading_epoch(role, now).map(|epoch| epoch.0)
    }
}

/// The number of beats without a change of the table after which a waiting director gives up its role. The log may have
/// no leader for some of them. If beats are short, the director waits at least as long as for any other node.
const MAX_STUCK_BEATS: u64 = 50;

impl Manager {
    pub(in crate::recovery) fn term(&self, now: LocalTime) -> Option<u64> {
        self.term_in(FAULT_MANAGEMENT, now)
    }

    pub(in crate::recovery) fn term_in(&self, role: RoleName, now: LocalTime) -> Option<u64> {
        self.director.as_ref()?.term(role, now)
    }

    /// Lets a director give up each further role, so that one failure does not end the work and its management at once.
    pub(super) fn leave_further_roles<R: Rules>(
        &mut self,
        config: &Config<R>,
        now: LocalTime,
        cx: &mut Cx<'_, R>,
    ) {
        let (Some(director), Some(roles)) = (&mut self.director, config.roles()) else { return };
        for role in config.further_roles() {
            if director.term(FAULT_MANAGEMENT, now).and(director.term(*role, now)).is_some() {
                director.step_aside(roles, *role, cx);
            }
        }
    }

    /// Halts this service. With roles, it first leaves them, and the library halts it once their log knows that.
    pub(super) fn halt_without_roles<R: Rules>(&mut self, config: &Config<R>, cx: &mut Cx<'_, R>) {
        let (Some(director), Some(roles)) = (&mut self.director, config.roles()) else {
            return cx.halt(STOPS_ON_REQUEST);
        };
        let me = cx.me();
        let mut host = RoleHost { outer: cx.host() };
        if let LeadershipProcess::Library(library) = &mut *director.0 {
            library.begin_to_stop(roles, &mut Context::new(me, &mut host));
        }
    }

    pub(super) fn directs<R: Rules>(&self, config: &Config<R>, now: LocalTime) -> bool {
        match self.director {
            Some(_) => config.rules.may_direct(self.term(now).is_some()),
            // A node that cannot lead the role does not keep the log either.
            None => self.leads_log(),
        }
    }

    /// Gives up the role of the director if the table does not change although it must: this service waits for the
    /// effect of a request, or others know a newer table. Example: the director receives no message from the log's
    /// leader, and so does not learn of the accusations. But its session is renewed, because other nodes pass on its
    /// requests.
    pub(super) fn step_aside_if_stuck<R: Rules>(
        &mut self,
        config: &Config<R>,
        now: LocalTime,
        cx: &mut Cx<'_, R>,
    ) {
        let changes = self.table.changes;
        let is_waiting = self.coordinator.request_count > 0
            || self.watched.iter().any(|node| self.peers[node].changes > changes)
            || !self.missing_commands(config).is_empty();
        let is_stuck = self.term(now).is_some() && is_waiting && self.stuck.0 == changes;
        self.stuck = (changes, if is_stuck { self.stuck.1.saturating_add(1) } else { 0 });
        let Settings { beat, patience, .. } = *config.settings();
        let longest_wait = beat.times(MAX_STUCK_BEATS).max(patience);
        if is_stuck
            && beat.times(self.stuck.1) >= longest_wait + self.extra_recovery_time(config, now)
            && config.rules.steps_aside()
            && let (Some(director), Some(roles)) = (&mut self.director, config.roles())
        {
            director.step_aside(roles, FAULT_MANAGEMENT, cx);
            self.stuck.1 = 0;
        }
    }
}

/// Converts a place on the node's disk to one of the library, if it belongs to the library.
fn inner_place(place: DiskPlace) -> Option<DiskPlace> {
    match place.volume {
        Volume::Local(volume) if ROLE_VOLUMES.contains(&volume) => {
            Some(DiskPlace { volume: Volume::Local(volume - ROLE_VOLUMES.start), ..place })
        }
        _ => None,
    }
}

/// Converts a volume of the library to one of the node.
pub(in crate::recovery) const fn outer_volume(volume: Volume) -> Volume {
    match volume {
        Volume::Local(volume) => Volume::Local(volume + ROLE_VOLUMES.start),
        shared @ Volume::Shared(_) => shared,
    }
}

/// Converts the content of a slot for the library. A record of another part of the service has overwritten the
/// library's own, so the slot counts as damaged.
fn inner_content<R: Rules>(
    content: SlotContent<<Recovery<R> as Machine>::Record>,
) -> SlotContent<<RoleService as Machine>::Record> {
    content.convert(|home, record| match record {
        Layers::Upper(Record::Role(record)) => Some((inner_place(home)?, *record)),
        _ => None,
    })
}

/// The host of the library. It converts the library's effects for the host of the service.
struct RoleHost<'h, R: Rules> {
    outer: &'h mut dyn Host<Recovery<R>>,
}

impl<R: Rules> Host<RoleService> for RoleHost<'_, R> {
    forward_all_but_emit!(outer);

    fn emit(&mut self, effect: Effect<RoleService>) {
        let outer_place = |at: DiskPlace| DiskPlace { volume: outer_volume(at.volume), ..at };
        let record = |record| Layers::Upper(Record::Role(Box::new(record)));
        self.outer.emit(match effect {
            Effect::Send { to, message } => {
                Effect::Send { to, message: Layers::Upper(Message::Role(Box::new(message))) }
            }
            Effect::Arm { timer, window } => {
                Effect::Arm { timer: Layers::Upper(Timer::Role(timer)), window }
            }
            Effect::Cancel(timer) => Effect::Cancel(Layers::Upper(Timer::Role(timer))),
            Effect::Read { at, ticket } => {
                Effect::Read { at: outer_place(at), ticket: Layers::Upper(Ticket::Role(ticket)) }
            }
            Effect::Write { at, records } => {
                Effect::Write { at: outer_place(at), records: records.map(record) }
            }
            Effect::Erase { volume, slots } => {
                Effect::Erase { volume: outer_volume(volume), slots }
            }
            Effect::Sync { volume, ticket } => Effect::Sync {
                volume: outer_volume(volume),
                ticket: Layers::Upper(Ticket::Role(ticket)),
            },
            Effect::Watchdog(after) => Effect::Watchdog(after),
            Effect::Probe(name) => Effect::Probe(name),
            Effect::Halt(reason) => Effect::Halt(reason),
            // The library has no users of its own, starts no processes, and has already delivered its notices.
            Effect::Reply { .. }
            | Effect::Notify { .. }
            | Effect::Spawn(_)
            | Effect::Kill(_)
            | Effect::Fact(_) => return,
        });
    }
}
