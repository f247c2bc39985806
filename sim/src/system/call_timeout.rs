//! The timeout of a client, which follows a slow system.

use super::{ClientAction, ClientContext};
use crate::cluster::clock::TrueTime;
use crate::cluster::event::Client;
use interregnum_core::{CallId, Machine, Span};
use std::collections::VecDeque;

/// The most calls of one client whose answers can still be measured.
const MAX_OPEN_CALLS: usize = 128;

/// A timeout that grows if answers keep coming after it, and shrinks again when they are fast or missing.
///
/// One late answer proves little, because a node may have been paused. So the timeout grows only if a call that was made after
/// a late answer is answered late, too.
#[derive(Clone, Debug)]
pub(super) struct CallTimeout {
    configured: Span,
    current: Span,
    /// The calls without an answer, each with its time, oldest first.
    open_calls: VecDeque<(CallId, TrueTime)>,
    /// The time of the first late answer since the system was last fast.
    late_since: Option<TrueTime>,
    /// True if the client's alarm was last set to more than the configured time.
    waits_longer: bool,
}

impl CallTimeout {
    /// Returns a timeout that is never shorter than `configured`.
    pub(super) const fn new(configured: Span) -> Self {
        Self {
            configured,
            current: configured,
            open_calls: VecDeque::new(),
            late_since: None,
            waits_longer: false,
        }
    }

    /// Returns the timeout if it has grown.
    pub(super) fn grown(&self) -> Option<Span> {
        (self.current > self.configured).then_some(self.current)
    }

    /// Records a call, and sets the client's alarm to the end of its timeout.
    pub(super) fn start<M: Machine>(
        &mut self,
        client: Client,
        id: CallId,
        context: &mut ClientContext<'_, M>,
    ) {
        if self.open_calls.len() == MAX_OPEN_CALLS {
            self.open_calls.pop_front();
        }
        self.open_calls.push_back((id, context.now()));
        self.wait(client, self.current, context);
    }

    /// Sets the client's alarm. The system is not to blame for a wait that outlasts the configured timeout.
    pub(super) fn wait<M: Machine>(
        &mut self,
        client: Client,
        time: Span,
        context: &mut ClientContext<'_, M>,
    ) {
        context.set_alarm(client, time);
        self.waits_longer = time > self.configured;
        if self.grown().is_some() || self.waits_longer {
            context.actions.push(ClientAction::WaitsLonger { time });
        }
    }

    /// Halves the timeout, because the call may have been lost. If it was only late, its answer will show that.
    pub(super) fn on_expiry(&mut self) {
        self.current = self.configured.max(self.current.mul_div_floor(1, 2));
    }

    /// Measures an answer. `is_result` is false for a refusal, which may be much faster than a result.
    pub(super) fn on_answer(&mut self, id: CallId, is_result: bool, now: TrueTime) {
        let Some(index) = self.open_calls.iter().rposition(|(open, _)| *open == id) else { return };
        let Some((_, called_at)) = self.open_calls.remove(index) else { return };
        let time = now.since(called_at);
        if time > self.configured && called_at >= *self.late_since.get_or_insert(now) {
            self.current = time.times(2).max(self.current.mul_div_floor(7, 8));
        } else if time <= self.configured && is_result {
            self.current = self.configured.max(self.current.mul_div_floor(1, 2));
            self.late_since = None;
        } else if time <= self.configured {
            self.current = self.configured.max(self.current.mul_div_floor(7, 8));
        }
    }

    /// Forgets all measurements. The client's alarm goes off within the configured time.
    pub(super) fn reset<M: Machine>(&mut self, client: Client, context: &mut ClientContext<'_, M>) {
        if self.grown().is_some() || self.waits_longer {
            context.set_alarm(client, self.configured);
        }
        *self = Self::new(self.configured);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Returns the timeout after results for calls with these times of call and answer, in seconds.
    fn timeout_after(calls: &[(u64, u64)]) -> Span {
        let at = |seconds| TrueTime::ZERO.after(Span::secs(seconds));
        let mut timeout = CallTimeout::new(Span::secs(1));
        for &(called, answered) in calls {
            timeout.open_calls.push_back((CallId(called), at(called)));
            timeout.on_answer(CallId(called), true, at(answered));
        }
        timeout.current
    }

    #[test]
    fn the_answers_after_a_pause_are_no_slowness() {
        assert_eq!(timeout_after(&[(0, 9), (1, 9), (2, 9)]), Span::secs(1));
    }

    #[test]
    fn the_timeout_grows_with_lasting_slowness_and_shrinks_after_it() {
        assert_eq!(timeout_after(&[(0, 4), (4, 8)]), Span::secs(8));
        assert_eq!(timeout_after(&[(0, 4), (4, 8), (8, 8), (9, 9), (10, 10)]), Span::secs(1));
    }
}
