//! The present faults that only make the cluster slower, and the waits under them that cannot be judged.

use crate::check::Remark;
use crate::cluster::clock::TrueTime;
use crate::run::plan::PlannedFault;
use crate::scenario::Fault;
use crate::system::{SlowService, Slowness};
use interregnum_core::Span;

/// A wait of this length under slowness is no pass, unless the system serves later under slowness. A system with a longer limit
/// for normal delays gets up to three times as long.
const LONG_WAIT: Span = Span::secs(10);

/// A function that returns the service that a system promises while these faults last.
pub(crate) type ServiceUnder<'r> = Box<dyn Fn(&[&Fault]) -> Option<SlowService> + Send + 'r>;

#[derive(Default)]
pub(crate) struct SlowFaults {
    present: Vec<PlannedFault>,
    /// The promise under the present faults. The outer `None` means that it was not yet computed.
    promise: Option<Option<SlowService>>,
    /// The longest wait that was neither a failure nor harmless, and the promise of its time.
    doubtful_wait: Option<(Span, SlowService)>,
    /// The limit under that promise, with the allowance for grown timeouts and for lost messages.
    limit: Span,
    /// The time since the last service in which clients have waited under listed slowness, and the last call in that time.
    waited: Span,
    last_call: Option<TrueTime>,
    /// The longest such time that has ended with service under slowness. A similar wait at the end of the slowness is no doubt.
    longest_served_wait: Span,
}

impl SlowFaults {
    /// Adds a fault that begins, if it is constant slowness.
    pub(crate) fn on_begin(&mut self, planned: &PlannedFault) {
        if Slowness::is_caused_by(&planned.fault) {
            self.present.push(planned.clone());
            self.promise = None;
        }
    }

    /// Removes the fault with this id, or all faults.
    pub(crate) fn on_end(&mut self, id: Option<u32>) {
        self.present.retain(|planned| id.is_some_and(|id| planned.id != id));
        self.promise = None;
    }

    pub(crate) const fn is_empty(&self) -> bool {
        self.present.is_empty()
    }

    pub(crate) fn promise(&mut self, service_under: &ServiceUnder<'_>) -> Option<SlowService> {
        *self.promise.get_or_insert_with(|| {
            service_under(&Vec::from_iter(self.present.iter().map(|planned| &*planned.fault)))
        })
    }

    /// Records a call while clients wait under slowness. `normal_limit` is the limit without slowness.
    pub(crate) fn on_wait(
        &mut self,
        now: TrueTime,
        promise: SlowService,
        limit: Span,
        normal_limit: Span,
    ) {
        // Random faults often end before their limit, so only listed ones raise a doubt.
        if !self.present.iter().any(|planned| planned.is_listed) {
            return self.on_excused_wait();
        }
        let Some(previous_call) = self.last_call.replace(now) else { return };
        self.waited = self.waited + now.since(previous_call);
        let is_long = match promise.obstacle {
            Some(_) => self.waited > LONG_WAIT.min(promise.within),
            None => {
                let usual = self.longest_served_wait.times(2);
                self.waited > normal_limit.clamp(LONG_WAIT, LONG_WAIT.times(3)).max(usual)
            }
        };
        if is_long && self.doubtful_wait.is_none_or(|(longest, _)| self.waited > longest) {
            // A milder slowness that remains must not take the blame.
            let earlier = self.doubtful_wait.map(|(_, then)| then);
            let slowest = earlier.filter(|then| then.within > promise.within).unwrap_or(promise);
            self.doubtful_wait = Some((self.waited, slowest));
            if slowest.within == promise.within {
                self.limit = limit;
            }
        }
    }

    /// Records a call whose wait says nothing about slowness, for example because too few nodes run.
    #[inline]
    pub(crate) const fn on_excused_wait(&mut self) {
        self.last_call = None;
    }

    /// Ends the wait. Service under at least the same slowness shows that the system was only slow.
    #[inline]
    pub(crate) fn on_service(&mut self) {
        let waited = std::mem::take(&mut self.waited);
        if self.last_call.take().is_some() {
            self.longest_served_wait = self.longest_served_wait.max(waited);
        }
        if let Some(Some(present)) = self.promise {
            self.doubtful_wait
                .take_if(|(_, then)| then.obstacle.is_none() && then.within <= present.within);
        }
    }

    /// Returns the reason why the run is no pass, if there is one.
    pub(crate) fn doubt(&self) -> Option<Remark> {
        let (waited, SlowService { obstacle, .. }) = self.doubtful_wait?;
        let [waited, limit] =
            [waited, self.limit].map(|time| Span::millis(time.as_nanos() / 1_000_000));
        let reason = match obstacle {
            Some(obstacle) => format!("because {obstacle}"),
            None => format!(
                "but the limit is {limit} from the last change; let the slow faults last longer without other faults"
            ),
        };
        Some(Remark::Untested(format!("no client was served in {waited} of slowness, {reason}")))
    }
}
