//! Boot: determines the number of this start, and how long the acceptor stays silent.
//!
//! The silence covers all leases that earlier lives may have granted under their terms. If the terms have
//! changed, the node writes the new ones to disk after the silence. Until they are durable, it neither answers
//! nor asks. If the terms on the disk are unreadable, the node halts, because no silence is certain to be long
//! enough.
//!
//! If the disk lost the number of starts, the node does not know which ballots it used. It is then only an
//! acceptor, after the usual silence.

use super::acceptor::Acceptor;
use super::fact::Fact;
use super::message::{Started, Timer};
use super::proposer::Proposer;
use super::record::{self, Record, SavedTerms, UnreadableTerms};
use super::rules::Rules;
use super::{Config, PaxosLease};
use crate::starts::{CountsStarts, StartCounter};
use crate::{Context, Deadline, DiskError, DiskImage, LocalTime};
use core::marker::PhantomData;

impl<R: Rules> PaxosLease<R> {
    /// Creates the state of a new life from the disk.
    ///
    /// The acceptor has forgotten its promises and records. It stays silent until every lease that it may have granted
    /// in an earlier life has expired, under the terms of that life.
    pub(super) fn from_disk(
        config: &Config<R>,
        image: &DiskImage<Record>,
        now: LocalTime,
        cx: &mut Context<'_, Self>,
    ) -> Self {
        let mut starts = StartCounter::from_image::<Self>(image);
        let own_terms = config.terms();
        let earlier_terms = record::saved_terms(image).unwrap_or_else(|UnreadableTerms| {
            cx.halt("the lease terms of earlier starts are unreadable");
            None
        });
        let granted_terms =
            config.rules.terms_of_earlier_grants(&earlier_terms.unwrap_or(*own_terms), own_terms);
        // The very first start has nothing to forget.
        let silent_until = if starts.is_first::<Self>(image) {
            Deadline::PASSED
        } else {
            Deadline::after(now, config.rules.quarantine(&granted_terms))
        };
        if !starts.known {
            cx.fact(Fact::Amnesiac);
            starts.known = config.rules.may_propose_after_amnesia();
        }
        if starts.known {
            cx.arm(Timer::Attempt, config.settings().attempt);
        }
        starts.make_durable(image, cx);
        Self {
            starts,
            saved_terms: match earlier_terms {
                Some(earlier) if earlier == *own_terms => SavedTerms::Durable,
                Some(_) => SavedTerms::Different,
                None => SavedTerms::Missing,
            },
            acceptor: Acceptor::new(silent_until),
            proposer: Proposer::default(),
            wall_at_boot: None,
            rules: PhantomData,
        }
    }

    /// Handles a completed sync. Terms are written only after the start number is durable, so at most one of the two is
    /// being written.
    pub(super) fn on_synced(&mut self, Started(start): Started, cx: &mut Context<'_, Self>) {
        match self.saved_terms {
            SavedTerms::Writing => self.saved_terms = SavedTerms::Durable,
            SavedTerms::Missing | SavedTerms::Different | SavedTerms::Durable => {
                self.starts.on_synced(start, cx)
            }
        }
    }

    /// Writes the terms of this life, if the disk has none or different ones. Different ones are replaced only
    /// after all leases granted under them have expired.
    pub(super) fn save_terms(
        &mut self,
        config: &Config<R>,
        now: LocalTime,
        cx: &mut Context<'_, Self>,
    ) {
        let is_due = match self.saved_terms {
            SavedTerms::Missing => self.starts.durable,
            SavedTerms::Different => {
                self.starts.durable && self.acceptor.silent_until.is_passed(now)
            }
            SavedTerms::Writing | SavedTerms::Durable => false,
        };
        if is_due {
            let (place, record) = record::terms_record(*config.terms());
            cx.write(place, record);
            cx.sync(Self::VOLUME, Started(self.starts.current));
            self.saved_terms = SavedTerms::Writing;
        }
    }

    /// Halts after a failed sync. The failed write may or may not be durable, and a later successful sync does
    /// not tell. Only a restart is safe, because it reads the disk and writes again. This life has not acted
    /// yet.
    pub(super) fn on_failed_sync(error: DiskError, cx: &mut Context<'_, Self>) {
        cx.halt(match error {
            DiskError::Io => "a sync failed",
            DiskError::Full => "the disk is full",
        });
    }
}
