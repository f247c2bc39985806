//! The rule by which a leader in trouble gives way to another node: only while another may do better.
//!
//! A leader cannot tell its own trouble from one that every leader would have. So it gives way, as a trial. If the trouble meets
//! it again before any other node has done better, the others are no better. It then bears the trouble for four times as long as that
//! has lasted so far, so that trials take at most a fifth of the time. As soon as some leader does well, all this is forgotten.

const FACTOR: u64 = 4;

/// A node's trials. Times are in any one unit of the caller.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub(crate) struct GivingWay {
    /// The beginning of the trouble because of which this node first gave way.
    troubled_since: Option<u64>,
    patience: u64,
}

impl GivingWay {
    pub(crate) fn on_giving_way(&mut self, troubled_since: u64) {
        self.troubled_since.get_or_insert(troubled_since);
    }

    pub(crate) fn on_nobody_better(&mut self, now: u64) {
        if let Some(since) = self.troubled_since {
            self.patience = now.saturating_sub(since).saturating_mul(FACTOR);
        }
    }

    /// Ends the trials, because some leader has done its work after a trouble of this length. That is zero if it has done well.
    pub(crate) fn on_work_done(&mut self, trouble: u64) {
        self.troubled_since = None;
        if self.patience > 0 {
            self.patience = trouble.saturating_mul(FACTOR);
        }
    }

    /// Returns the time for which this node bears a trouble as the leader.
    pub(crate) const fn patience(self) -> u64 {
        self.patience
    }
}
