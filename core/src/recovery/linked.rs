//! One process that contains a proxy and its communication library.
//!
//! Both are the same as in processes of their own. Notices between them are delivered in the same step, and both crash
//! together.

use super::library::Library;
use super::message::Notice;
use super::proxy::Proxy;
use super::rules::Rules;
use super::{Config, Cx, LIBRARY, PROXY, Recovery};
use crate::machine::forward_all_but_emit;
use crate::{Context, DiskImage, Effect, Host, Input, Layers, Machine, NodePart, ProcessId};
use alloc::collections::VecDeque;
use core::fmt;

/// A proxy with the library in its own process.
#[derive(Debug)]
pub(super) struct LinkedProxy {
    proxy: Proxy,
    library: Library,
}

impl fmt::Display for LinkedProxy {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.proxy.fmt(f)
    }
}

impl LinkedProxy {
    pub(super) fn start<R: Rules>(
        config: &Config<R>,
        image: &DiskImage<<Recovery<R> as Machine>::Record>,
        cx: &mut Cx<'_, R>,
    ) -> Self {
        // The proxy does not use the library before the service has launched it.
        Self { proxy: Proxy::start(config, image, cx), library: Library::default() }
    }

    /// Handles an input, and then all notices between proxy and library that follow from it.
    pub(super) fn step<R: Rules>(
        &mut self,
        config: &Config<R>,
        input: Input<Recovery<R>>,
        cx: &mut Cx<'_, R>,
    ) {
        let me = cx.me();
        let receiver = if matches!(input, Input::Message { .. }) { LIBRARY } else { PROXY };
        let mut host = LinkHost { outer: cx.host(), inputs: [(receiver, input)].into() };
        while let Some((receiver, input)) = host.inputs.pop_front() {
            let mut cx = Context::new(me, &mut host);
            match receiver {
                LIBRARY => self.library.step(config, input, &mut cx),
                _ => self.proxy.step(config, input, &mut cx),
            }
        }
    }
}

/// The host of both. It keeps their notices to each other in the process.
struct LinkHost<'h, R: Rules> {
    outer: &'h mut dyn Host<Recovery<R>>,
    /// The undelivered inputs, with their receivers.
    inputs: VecDeque<(NodePart, Input<Recovery<R>>)>,
}

impl<R: Rules> Host<Recovery<R>> for LinkHost<'_, R> {
    forward_all_but_emit!(outer);

    fn emit(&mut self, effect: Effect<Recovery<R>>) {
        match effect {
            Effect::Notify { to, notice: notice @ Layers::Upper(Notice::Library(_)) } => {
                let from = if to == LIBRARY { PROXY } else { LIBRARY };
                self.inputs.push_back((to, Input::Notice { from, notice }));
            }
            // The library of the other node is in its proxy's process, too.
            Effect::Send { to: ProcessId { node, part: LIBRARY }, message } => {
                self.outer.emit(Effect::Send { to: ProcessId { node, part: PROXY }, message });
            }
            effect => self.outer.emit(effect),
        }
    }
}
