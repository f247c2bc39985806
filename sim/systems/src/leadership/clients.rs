//! The workload. Users ask client processes to lead a role, act in it, leave it or move it to another node. Watchers
//! ask which client leads a role.
//!
//! A *client process* is part of the system: it can lead a role. Users and watchers are outside the system. The
//! simulator calls them clients, and this file calls them *callers*.

use interregnum_core::leadership::{
    Call, Epoch, LastKnownChange, LeaderChange, News, Priority, Reply, RoleId, STORE,
};
use interregnum_sim::prelude::*;
use interregnum_sim::scenario::{Ratio, Scenario};
use std::collections::BTreeMap;
use std::num::NonZeroU64;

use crate::leadership::process::Process;
use crate::leadership::settings::LeadershipSettings;
use crate::leadership::workload::Users;

/// The probability that the next call of a leader's user renews its period.
const RENEWALS: Ratio = Ratio::ppm(50_000);

/// All users and watchers of a run.
#[derive(Debug)]
pub(super) struct UsersAndWatchers {
    settings: Users,
    nodes: u8,
    answer_timeout: Span,
    session: Span,
    /// The beginning of the calm phase.
    calm_since: Option<TrueTime>,
    /// The last time in the calm phase at which a user heard that its process leads each role.
    led_at: BTreeMap<RoleId, TrueTime>,
    /// The latest epoch of each role of which a user has heard.
    known_epochs: BTreeMap<RoleId, Epoch>,
    users: Vec<User>,
    /// The watchers. Their client numbers follow those of the users.
    watchers: Vec<Watcher>,
}

/// A client that follows the changes of a role's leader.
#[derive(Debug)]
struct Watcher {
    process: ProcessId,
    role: RoleId,
    last_known: LastKnownChange,
    pending: Option<CallId>,
}

#[derive(Debug)]
struct User {
    process: ProcessId,
    role: RoleId,
    priority: Priority,
    /// The length of the period for which the user wants the role, or `None` if it asks the client to leave.
    period: Option<Span>,
    /// True if the last answer said that the client process leads the role.
    is_leading: bool,
    /// The call that the user waits for.
    pending: Option<CallId>,
}

impl UsersAndWatchers {
    pub(super) fn new(settings: &Users, service: &LeadershipSettings, scenario: &Scenario) -> Self {
        let parts = service.client_parts(scenario).map(NodePart);
        let nodes = NodeId::first(scenario.cluster.nodes);
        let processes =
            nodes.flat_map(|node| parts.clone().map(move |part| ProcessId { node, part }));
        let user = |process| User {
            process,
            role: RoleId(0),
            priority: Priority(0),
            period: None,
            is_leading: false,
            pending: None,
        };
        let users = (0..settings.users).flat_map(|_| processes.clone().map(user)).collect();
        let watcher =
            |process| Watcher { process, role: RoleId(0), last_known: None, pending: None };
        let watchers = (0..settings.watchers).flat_map(|_| processes.clone().map(watcher));
        let mut watchers: Vec<_> = watchers.collect();
        for (role, watcher) in (0..settings.roles).cycle().zip(&mut watchers) {
            watcher.role = RoleId(role);
        }
        Self {
            settings: settings.clone(),
            nodes: scenario.cluster.nodes,
            answer_timeout: settings.answer_timeout(scenario),
            session: service.session_terms(scenario).session,
            calm_since: None,
            led_at: BTreeMap::new(),
            known_epochs: BTreeMap::new(),
            users,
            watchers,
        }
    }

    /// Returns the watcher with this client number, or None if it is a user.
    fn watcher(&mut self, caller: Client) -> Option<&mut Watcher> {
        let index = (caller.0 as usize).checked_sub(self.users.len())?;
        self.watchers.get_mut(index)
    }

    /// Asks for the change that follows the last one known.
    fn ask_for_next_change(&mut self, caller: Client, clients: &mut ClientContext<'_, Process>) {
        let timeout = self.answer_timeout;
        let Some(watcher) = self.watcher(caller) else { return };
        let call = Call::Watch { role: watcher.role, after: watcher.last_known };
        watcher.pending = Some(clients.call(caller, watcher.process, Layers::Upper(call)));
        clients.set_alarm(caller, timeout);
    }

    /// Records the answer to a watcher. Returns false if the watcher has repeated its call since. Then it waits for the
    /// answer to the repeated call.
    fn accept_news(&mut self, caller: Client, id: CallId, news: News) -> bool {
        let Some(watcher) = self.watcher(caller) else { return false };
        if watcher.pending.take_if(|pending| *pending == id).is_none() {
            return false;
        }
        watcher.last_known = match news {
            News::Change(LeaderChange { number, .. }) => watcher.last_known.max(Some(number)),
            News::TooOld => None,
        };
        true
    }

    /// Sends the next request of a user. A user whose process leads acts in the role, and sometimes leaves or moves it.
    /// Any other user asks to lead.
    fn send_request(&mut self, caller: Client, clients: &mut ClientContext<'_, Process>) {
        let Some(user) = self.users.get_mut(caller.0 as usize) else { return };
        // After a timeout, the user does not know whether its process still leads: the process or the store may have
        // restarted.
        let has_timed_out = user.pending.is_some();
        user.is_leading &= !has_timed_out;
        let User { role, priority, period, .. } = *user;
        let want = match period {
            None => Call::Want { role, priority },
            Some(period) => Call::WantFor { role, priority, period },
        };
        // No service can elect a willing leader among users that give up faster than its log decides. So in the calm
        // phase, users keep waiting for a role that has had no leader for two sessions.
        let leaderless_since = self.led_at.get(&role).copied().or(self.calm_since);
        let may_give_up = has_timed_out
            && leaderless_since
                .is_none_or(|since| clients.now().since(since) < self.session.times(2));
        let call = if (user.is_leading || may_give_up) && clients.rng().chance(self.settings.leaves)
        {
            Call::Leave { role }
        } else if user.is_leading
            && self.settings.moves > Ratio::ppm(0)
            && clients.rng().chance(self.settings.moves)
        {
            let others = NodeId::first(self.nodes).filter(|node| *node != user.process.node);
            let others: Vec<_> = others.collect();
            let to = clients.rng().choose(&others).copied().unwrap_or(user.process.node);
            Call::HandOver { role, to }
        } else if user.is_leading && period.is_some() && clients.rng().chance(RENEWALS) {
            want
        } else if user.is_leading {
            Call::Act { role }
        } else {
            want
        };
        let receiver = match call {
            // Every other user asks the service of the target node instead, as an operator does.
            Call::HandOver { to, .. } if user.process.part > STORE && caller.0 % 2 == 1 => {
                ProcessId::main(to)
            }
            _ => user.process,
        };
        user.pending = Some(clients.call(caller, receiver, Layers::Upper(call)));
        clients.set_alarm(caller, self.answer_timeout);
    }

    /// Chooses a role for a user at random, and a priority if the workload has several.
    fn choose_role(&mut self, caller: Client, clients: &mut ClientContext<'_, Process>) {
        let roles: Vec<_> = (0..self.settings.roles).map(RoleId).collect();
        if let (Some(user), Some(role)) =
            (self.users.get_mut(caller.0 as usize), clients.rng().choose(&roles))
        {
            user.role = *role;
            if let Some(priorities) =
                NonZeroU64::new(self.settings.priorities.into()).filter(|count| count.get() > 1)
            {
                user.priority =
                    Priority(u8::try_from(clients.rng().below(priorities)).unwrap_or(0));
            }
            let wants_period = self.settings.periods > Ratio::ppm(0)
                && clients.rng().chance(self.settings.periods);
            user.period = wants_period.then_some(self.settings.period.0);
        }
    }
}

impl Workload<Process> for UsersAndWatchers {
    fn clients(&self) -> u32 {
        u32::try_from(self.users.len() + self.watchers.len()).unwrap_or(u32::MAX)
    }

    fn begin(&mut self, clients: &mut ClientContext<'_, Process>) {
        for caller in (0..self.clients()).map(Client) {
            self.choose_role(caller, clients);
            let pause = clients.rng().between(Span::ZERO, self.settings.pause.0.times(2));
            match self.watcher(caller) {
                Some(_) => clients.set_alarm(caller, pause),
                None => clients.pause(caller, pause),
            }
        }
    }

    fn on_calm(&mut self, clients: &mut ClientContext<'_, Process>) {
        self.calm_since = Some(clients.now());
    }

    fn on_wake(&mut self, caller: Client, clients: &mut ClientContext<'_, Process>) {
        match self.watcher(caller) {
            Some(_) => self.ask_for_next_change(caller, clients),
            None => self.send_request(caller, clients),
        }
    }

    fn on_answer(
        &mut self,
        caller: Client,
        id: CallId,
        reply: &<Process as Machine>::Reply,
        clients: &mut ClientContext<'_, Process>,
    ) {
        let Layers::Upper(reply) = reply else { return };
        if let Reply::News(news) = reply {
            if self.accept_news(caller, id, *news) {
                self.ask_for_next_change(caller, clients);
            }
            return;
        }
        let Some(user) = self.users.get_mut(caller.0 as usize) else { return };
        let is_pending = user.pending == Some(id);
        if let Reply::Elected { epoch } = *reply {
            let known_epoch = self.known_epochs.entry(user.role).or_default();
            if is_pending && epoch > *known_epoch {
                *known_epoch = epoch;
            } else {
                // A leader whose acts get no answer asks for its role again and again.
                clients.report_repeated_result();
            }
        }
        if !is_pending {
            return;
        }
        user.pending = None;
        user.is_leading = matches!(
            reply,
            Reply::Elected { .. } | Reply::Acted { accepted: true, .. } | Reply::PassedOn
        );
        if user.is_leading && self.calm_since.is_some() {
            self.led_at.insert(user.role, clients.now());
        }
        if *reply == Reply::Left {
            self.choose_role(caller, clients);
        }
        let pause = clients.rng().between(Span::ZERO, self.settings.pause.0.times(2));
        clients.pause(caller, pause);
    }
}
