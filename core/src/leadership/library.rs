//! The library form: one process that contains a client and its service.
//!
//! The client and the service are the same as in the other form. Notices between them are delivered in the same step,
//! and both crash together. They share one timer, because both check their state at the same interval.

use super::message::{Message, Notice, Priority, RoleId, RoleKey};
use super::{Client, Config, Cx, LeadershipProcess, Log, RoleLog, Rules, SERVICE, STORE, Service};
use crate::{Context, DiskImage, Effect, Host, Input, Layers, Machine, NodePart, StableHash};
use alloc::collections::VecDeque;

/// The process number that the service uses for the client inside this process. No real process of this form has it.
const INNER_CLIENT: NodePart = NodePart(STORE.0 + 1);

/// A service and its client in one process.
#[derive(Clone, Debug, StableHash)]
pub struct Library<R: Rules, N: RoleKey = RoleId, L = Log<R, N>> {
    service: Service<R, N, L>,
    client: Client<N>,
}

/// The undelivered notices between client and service, with their receivers.
type Notices<N> = VecDeque<(NodePart, Notice<N>)>;

impl<R: Rules, N: RoleKey, L: RoleLog<R, N>> Library<R, N, L> {
    pub(super) fn boot(
        config: &Config<R>,
        image: &DiskImage<<LeadershipProcess<R, N, L> as Machine>::Record>,
        cx: &mut Cx<'_, R, N, L>,
    ) -> Self {
        let mut notices = Notices::new();
        let client = collect_notices(&mut notices, cx, |cx| Client::boot(config, cx));
        let service = collect_notices(&mut notices, cx, |cx| Service::boot(config, image, cx));
        let mut library = Self { service, client };
        library.deliver(config, notices, cx);
        library
    }

    /// Asks to lead a role until the program ends. [`Client::leading_epoch`] shows if it leads.
    pub(crate) fn want(
        &mut self,
        config: &Config<R>,
        role: N,
        priority: Priority,
        cx: &mut Cx<'_, R, N, L>,
    ) {
        self.run(config, cx, |library, cx| library.client.want(role, priority, cx));
    }

    /// Gives up a role, and waits for it again after the clients that wait now.
    pub(crate) fn step_aside(&mut self, config: &Config<R>, role: N, cx: &mut Cx<'_, R, N, L>) {
        self.run(config, cx, |library, cx| library.client.step_aside(role, cx));
    }

    /// Leaves all roles, and halts once the log knows that.
    pub(crate) fn begin_to_stop(&mut self, config: &Config<R>, cx: &mut Cx<'_, R, N, L>) {
        self.run(config, cx, |library, cx| library.client.leave_for_good(cx));
        self.run(config, cx, |library, cx| library.service.begin_to_stop(config, cx));
    }

    /// Returns the service.
    #[must_use]
    pub fn service(&self) -> &Service<R, N, L> {
        &self.service
    }

    /// Returns the client.
    #[must_use]
    pub fn client(&self) -> &Client<N> {
        &self.client
    }

    pub(super) fn step(
        &mut self,
        config: &Config<R>,
        input: Input<LeadershipProcess<R, N, L>>,
        cx: &mut Cx<'_, R, N, L>,
    ) {
        match input {
            // The client runs first, so that the service knows its current status.
            Input::Timer(Layers::Upper(timer)) => {
                let timer = || Input::Timer(Layers::Upper(timer));
                self.run(config, cx, |library, cx| library.client.step(config, timer(), cx));
                self.run(config, cx, |library, cx| library.service.step(config, timer(), cx));
            }
            Input::Call { call: Layers::Upper(_), .. }
            | Input::Message { message: Layers::Upper(Message::Acted { .. }), .. } => {
                self.run(config, cx, |library, cx| library.client.step(config, input, cx));
                // A new request for a role must not keep the process alive.
                if self.service.is_stopping {
                    self.run(config, cx, |library, cx| library.client.leave_for_good(cx));
                }
            }
            // The host returns the notices between client and service. They have already been delivered.
            Input::Notice { .. } => {}
            _ => self.run(config, cx, |library, cx| library.service.step(config, input, cx)),
        }
    }

    /// Runs an action of the client or the service, and then delivers its notices.
    fn run(
        &mut self,
        config: &Config<R>,
        cx: &mut Cx<'_, R, N, L>,
        action: impl FnOnce(&mut Self, &mut Cx<'_, R, N, L>),
    ) {
        let mut notices = Notices::new();
        collect_notices(&mut notices, cx, |cx| action(self, cx));
        self.deliver(config, notices, cx);
    }

    /// Delivers all notices between client and service, including those that are sent in response.
    fn deliver(&mut self, config: &Config<R>, mut notices: Notices<N>, cx: &mut Cx<'_, R, N, L>) {
        while let Some((to, notice)) = notices.pop_front() {
            let notice = Layers::Upper(notice);
            collect_notices(&mut notices, cx, |cx| {
                if to == SERVICE {
                    self.service.step(config, Input::Notice { from: INNER_CLIENT, notice }, cx);
                } else {
                    self.client.step(config, Input::Notice { from: SERVICE, notice }, cx);
                }
            });
        }
    }
}

/// Runs the client or the service with `run`, and collects the notices that it sends.
fn collect_notices<R: Rules, N: RoleKey, L: RoleLog<R, N>, T>(
    notices: &mut Notices<N>,
    cx: &mut Cx<'_, R, N, L>,
    run: impl FnOnce(&mut Cx<'_, R, N, L>) -> T,
) -> T {
    let me = cx.me();
    run(&mut Context::new(me, &mut NoticeCollector { host: cx.host(), notices }))
}

/// The host of the client or the service. It also passes the notices to the outer host, so that they appear in traces.
struct NoticeCollector<'h, R: Rules, N: RoleKey, L: RoleLog<R, N>> {
    host: &'h mut dyn Host<LeadershipProcess<R, N, L>>,
    notices: &'h mut Notices<N>,
}

impl<R: Rules, N: RoleKey, L: RoleLog<R, N>> Host<LeadershipProcess<R, N, L>>
    for NoticeCollector<'_, R, N, L>
{
    crate::machine::forward_all_but_emit!(host);

    fn emit(&mut self, effect: Effect<LeadershipProcess<R, N, L>>) {
        if let Effect::Notify { to, notice: Layers::Upper(notice) } = &effect {
            self.notices.push_back((*to, notice.clone()));
        }
        self.host.emit(effect);
    }
}
