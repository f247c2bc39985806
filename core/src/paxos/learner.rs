//! The learner: marks entries as chosen, applies them in order, and fetches missing ones.
//!
//! Every accept and heartbeat says up to which slot all entries are chosen. A follower relies on this only for
//! entries that it accepted in the leader's ballot, because one ballot proposes only one entry per slot. It
//! fetches all other entries. Chosen entries need no ballot.
//!
//! A leader may learn that another entry was chosen than the one it proposed. A higher ballot has then
//! overtaken it. It steps down before it announces further chosen slots: otherwise, nodes that accepted its
//! entry would believe that this entry was chosen.

use super::message::{Ballot, Batch, Body, Reply};
use super::record::{self, Record};
use super::rules::Rules;
use super::{Config, Paxos};
use crate::behaviour::CUTS_LOG_UNDER_SNAPSHOT;
use crate::consensus::{App, Applied, LogEntry, LogSlot, Operation};
use crate::{Context, NodeId};
use alloc::sync::Arc;

impl<A: App, R: Rules> Paxos<A, R> {
    /// Marks the entries up to `upto` as chosen, as announced by the leader of `ballot`, and applies them.
    ///
    /// This node may hold an entry of another ballot, which is not necessarily the chosen one. It stops at the first
    /// such slot and fetches the entry later. Otherwise it could apply an entry that no majority accepted.
    pub(super) fn mark_chosen(
        &mut self,
        config: &Config<R>,
        ballot: Ballot,
        upto: LogSlot,
        cx: &mut Context<'_, Self>,
    ) {
        if upto <= self.last_applied {
            return;
        }
        let mut slot = self.last_applied.next();
        while slot <= upto {
            let Some(slot_state) = self.log.get_mut(slot) else {
                break;
            };
            if !slot_state.is_chosen {
                if slot_state.ballot.is_none() {
                    break;
                }
                if !config.rules.is_announced_entry(slot_state.ballot, ballot) {
                    cx.probe("paxos/stale-entry-not-announced");
                    break;
                }
                slot_state.is_chosen = true;
            }
            slot = slot.next();
        }
        self.apply_chosen(config, cx);
    }

    /// Applies all chosen entries that are next in order, until one stops the application.
    pub(super) fn apply_chosen(&mut self, config: &Config<R>, cx: &mut Context<'_, Self>) {
        while let Some(slot) = self.next_to_apply(config) {
            let Some(slot_state) = self.log.get(slot) else {
                return;
            };
            if self.replica.app.is_stopped() {
                let is_stop = matches!(slot_state.entry, LogEntry::Order(_));
                if !(cx.has_bug("applies-after-stop") || is_stop && cx.has_bug("second-stop-wins"))
                {
                    return;
                }
            }
            let result = self.replica.apply(slot, &slot_state.entry);
            self.last_applied = slot;
            if self.leading_ballot().is_some() {
                let reply = reply_to(&slot_state.entry, result);
                self.finish_proposals(config, slot, reply, cx);
            }
            if !self.replica.app.is_stopped() {
                self.take_snapshot_if_due(config, cx);
            }
        }
    }

    /// Returns the slot to apply next, if its entry is known to be chosen.
    fn next_to_apply(&self, config: &Config<R>) -> Option<LogSlot> {
        let next = self.last_applied.next();
        let may_apply =
            |slot| self.log.is_chosen(slot) && config.rules.may_apply(self.last_applied, slot);
        // The slot after a gap is offered too, so that a planted bug in `may_apply` has an effect.
        if may_apply(next) { Some(next) } else { Some(next.next()).filter(|slot| may_apply(*slot)) }
    }

    /// Asks `to` for all chosen entries that are not applied here.
    pub(super) fn fetch(&self, config: &Config<R>, to: NodeId, cx: &mut Context<'_, Self>) {
        if to != config.me() {
            Self::send(config, to, Body::Fetch { from: self.last_applied.next() }, cx);
        }
    }

    /// Fetches entries from a node that has applied every slot up to `chosen_upto`, if some are missing here.
    pub(super) fn fetch_if_behind(
        &self,
        config: &Config<R>,
        from: NodeId,
        chosen_upto: LogSlot,
        cx: &mut Context<'_, Self>,
    ) {
        if chosen_upto > self.last_applied {
            self.fetch(config, from, cx);
        }
    }

    /// Answers with the chosen entries from `first_slot` on, or with a snapshot if the log no longer contains that
    /// slot.
    pub(super) fn on_fetch(
        &mut self,
        config: &Config<R>,
        to: NodeId,
        first_slot: LogSlot,
        cx: &mut Context<'_, Self>,
    ) {
        if first_slot > self.last_applied {
            return;
        }
        let kept = &mut self.snapshots.cut_entries;
        let lag = self.last_applied.distance_from(first_slot);
        let needs_snapshot = kept.starting_at(first_slot).is_some() && !kept.may_fetch(to, lag);
        let mut cut_entries = kept.starting_at(first_slot);
        cut_entries.take_if(|_| needs_snapshot || cx.has_bug(CUTS_LOG_UNDER_SNAPSHOT));
        if first_slot < self.log.start() && cut_entries.is_none() {
            drop(cut_entries);
            return self.send_snapshot(config, to, first_slot, cx);
        }
        let batch = if cx.rarely("paxos/batch-of-one") { 1 } else { config.settings().batch };
        let max_count = usize::try_from(batch).unwrap_or(usize::MAX);
        let chosen =
            self.log.iter_from(first_slot).take_while(|(slot, _)| *slot <= self.last_applied);
        let entries = match cut_entries {
            Some(entries) => entries.take(max_count).cloned().collect(),
            None => {
                chosen.take(max_count).map(|(_, slot_state)| slot_state.entry.clone()).collect()
            }
        };
        let batch = Batch { first: first_slot, entries, chosen_upto: self.last_applied };
        Self::send(config, to, Body::Chosen(Arc::new(batch)), cx);
    }

    fn send_snapshot(
        &mut self,
        config: &Config<R>,
        to: NodeId,
        first_slot: LogSlot,
        cx: &mut Context<'_, Self>,
    ) {
        // A proposer gives up after a few rounds without its snapshot, and the whole cluster waits for it.
        let is_paced = Self::has_newest_timing(config) && self.acceptor.promised.node != to;
        if let Some(snapshot) = &self.snapshots.latest
            && (!is_paced || self.snapshots.transfers.begin(to, first_slot))
        {
            Self::send(config, to, Body::Snapshot(Arc::clone(snapshot)), cx);
            if !config.is_searched {
                self.snapshots.cut_entries.add_receiver(to);
            }
        }
    }

    /// Stores chosen entries from another node, and fetches more if some are still missing.
    pub(super) fn on_chosen(
        &mut self,
        config: &Config<R>,
        from: NodeId,
        batch: &Batch<A>,
        cx: &mut Context<'_, Self>,
    ) {
        let previously_applied = self.last_applied;
        for (slot, entry) in (batch.first.0..).map(LogSlot).zip(&batch.entries) {
            if !self.store_chosen(config, slot, entry, cx) {
                break;
            }
        }
        self.apply_chosen(config, cx);
        if self.last_applied > previously_applied {
            cx.probe("paxos/caught-up-by-entries");
            self.fetch_if_behind(config, from, batch.chosen_upto, cx);
        }
    }

    /// Stores a chosen entry. It may replace an accepted one. If it shows that a higher ballot has overtaken this
    /// leader, the leader gives up. Returns false if the slot is too far above the start of the log.
    pub(super) fn store_chosen(
        &mut self,
        config: &Config<R>,
        slot: LogSlot,
        entry: &LogEntry<A>,
        cx: &mut Context<'_, Self>,
    ) -> bool {
        if slot <= self.last_applied {
            return true;
        }
        let Some(slot_state) = self.log.get_or_grow(slot, config.max_log_length()) else {
            return false;
        };
        if slot_state.is_chosen {
            return true;
        }
        slot_state.is_chosen = true;
        slot_state.is_faulty = false;
        let is_own_entry = slot_state.entry == *entry;
        if slot_state.ballot.is_none() || !is_own_entry {
            let area = slot_state.replace(Ballot::NONE, entry.clone());
            slot_state.needs_reply = false;
            // No sync is needed, because no other node relies on this record. It only saves a fetch after a
            // restart.
            if self.acceptor.is_voter && self.acceptor.is_boot_synced {
                let place = if config.settings().mirror {
                    record::mirrored_places(slot, area)[0]
                } else {
                    record::entry_place(slot, area)
                };
                cx.write(place, Record::Chosen { slot, entry: entry.clone() });
            }
        }
        self.step_down_if_overtaken(config, slot, is_own_entry, cx);
        true
    }
}

/// Returns the reply to the client that requested `entry`, or `None` if no client did. `result` is the result of
/// applying it.
pub(super) fn reply_to<A: App>(
    entry: &LogEntry<A>,
    result: Applied<A::Output>,
) -> Option<Reply<A>> {
    let is_query = matches!(entry, LogEntry::Request { operation: Operation::Query(_), .. });
    match result {
        Applied::Nothing => None,
        Applied::Forgotten => Some(Reply::Forgotten),
        Applied::Outcome { slot, output } if is_query => Some(Reply::Read { as_of: slot, output }),
        Applied::Outcome { slot, output } => Some(Reply::Applied { slot, output }),
    }
}
