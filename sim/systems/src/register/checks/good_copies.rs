//! RI9: a brick keeps a good copy of each block. Judged by what its disk holds now.
//!
//! A brick reads its disk only when it starts, so only damage from before its start is judged. As in `brick_answers`,
//! a violation is reported only when the run ends.

use crate::register::properties::RI9;
use interregnum_core::register::BlockId;
use interregnum_sim::prelude::*;
use std::collections::BTreeMap;

/// A copy of a block on a brick: the brick, the block, and the number of the copy.
pub(crate) type CopyId = (NodeId, BlockId, u8);

/// The reason why a copy cannot be relied on.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Flaw {
    /// The brick has written the copy in this life, and the write is not durable yet.
    Unsynced,
    /// The copy was damaged after the brick started.
    UnseenDamage,
    /// The copy was damaged when the brick started.
    KnownDamage,
}

/// The copies that bricks cannot rely on.
#[derive(Debug, Default)]
pub(crate) struct GoodCopies {
    /// The flaw of each such copy, with the time at which it began.
    flaws: BTreeMap<CopyId, (Flaw, TrueTime)>,
}

impl GoodCopies {
    pub(crate) fn on_damaged(&mut self, now: TrueTime, copy: CopyId) {
        self.flaws.insert(copy, (Flaw::UnseenDamage, now));
    }

    pub(crate) fn on_durable(&mut self, copy: CopyId) {
        self.flaws.remove(&copy);
    }

    /// Records a start. The brick then reads the damage, and syncs the writes of earlier lives.
    pub(crate) fn on_started(&mut self, brick: NodeId) {
        self.flaws.retain(|(owner, ..), (flaw, _)| *owner != brick || *flaw != Flaw::Unsynced);
        let own = self.flaws.iter_mut().filter(|((owner, ..), _)| *owner == brick);
        for (_, (flaw, _)) in own {
            *flaw = Flaw::KnownDamage;
        }
    }

    /// Judges the write of a copy: a power failure may tear it, so the other copy must be good.
    pub(crate) fn on_written(&mut self, written @ (brick, block, copy): CopyId, judge: &mut Judge) {
        let now = judge.now();
        judge.exercised(&RI9);
        // A damaged copy stays damaged if this write is lost.
        self.flaws.entry(written).or_insert((Flaw::Unsynced, now));
        let Some(&(flaw, since)) = self.flaws.get(&(brick, block, 1 - copy)) else { return };
        let (summary, fact) = match flaw {
            Flaw::UnseenDamage => return,
            Flaw::Unsynced => {
                (format!("{brick} writes both copies of {block:?} at once"), "written")
            }
            Flaw::KnownDamage => {
                (format!("{brick} overwrites the only good copy of {block:?}"), "damaged")
            }
        };
        let fact = format!("copy {} is {fact}", 1 - copy);
        let failure = Failure::new(&RI9, summary).because(since, brick, fact);
        judge.hold_back(failure.because(now, brick, format!("writes copy {copy}")));
    }

    /// Judges an answer that reports a timestamp: the brick has repaired the damage that it found when it started.
    pub(crate) fn on_answer(&mut self, brick: NodeId, block: BlockId, judge: &mut Judge) {
        let mut flaws = self.flaws.range((brick, block, 0)..=(brick, block, 1));
        let damaged = flaws.find(|(_, (flaw, _))| *flaw == Flaw::KnownDamage);
        let Some(((.., copy), (_, since))) = damaged else { return };
        let failure =
            Failure::new(&RI9, format!("{brick} answers for {block:?} with only one good copy"));
        let failure = failure.because(*since, brick, format!("copy {copy} is damaged"));
        let fact = "answers after a restart, without having repaired it";
        judge.hold_back(failure.because(judge.now(), brick, fact));
    }
}
