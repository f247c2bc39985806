//! The agreement services on which the election can run. Each of them decides one owner for each period.

use super::message::{Attempt, Decree};
use crate::consensus::{App, Consensus, ProposeError};
use crate::disk_paxos::{self, DiskPaxos, InstanceNumber};
use crate::paxos::{self, Paxos};
use crate::register::{self, BlockId, Call, Conflict, Register};
use crate::{Context, Machine, NodeId, StableHash};

/// A service that decides one decree for each period. It does not depend on time.
pub trait DecreeService: Machine {
    /// Returns the latest decree that this node knows.
    fn latest(&self) -> Decree;

    /// Proposes the next decree. The proposal may be lost. If another node must make it, that node is returned.
    fn propose(
        &mut self,
        config: &Self::Config,
        next: Decree,
        cx: &mut Context<'_, Self>,
    ) -> Option<NodeId>;

    /// Looks for newer decrees, in services that do not deliver them to every node.
    fn look(&mut self, config: &Self::Config, cx: &mut Context<'_, Self>) {
        let _ = (config, cx);
    }

    /// Returns the conflict, once, if another node's request has made this node's last request fail.
    fn take_conflict(&mut self) -> Option<Conflict> {
        None
    }
}

/// The block that holds the latest decree.
const DECREE: BlockId = BlockId(0);

/// In a storage register, a compare-and-swap replaces the previous decree with the next one.
impl<R: register::Rules> DecreeService for Register<Decree, R> {
    fn latest(&self) -> Decree {
        self.upper_value().unwrap_or(Decree::NONE)
    }

    fn propose(
        &mut self,
        config: &Self::Config,
        next: Decree,
        cx: &mut Context<'_, Self>,
    ) -> Option<NodeId> {
        // The previous swap is still in progress. On slow disks it would never complete if each proposal restarted it.
        if matches!(self.upper_call(), Some(Call::Swap { .. })) {
            return None;
        }
        let expected = self.upper_value();
        self.start_upper_call(config, Call::Swap { block: DECREE, expected, value: next }, cx);
        None
    }

    fn look(&mut self, config: &Self::Config, cx: &mut Context<'_, Self>) {
        if self.upper_call().is_none() {
            self.start_upper_call(config, Call::Read { block: DECREE }, cx);
        }
    }

    fn take_conflict(&mut self) -> Option<Conflict> {
        self.upper_conflict.take()
    }
}

/// On shared disks, each period is an instance.
impl<R: disk_paxos::Rules> DecreeService for DiskPaxos<Decree, R> {
    fn latest(&self) -> Decree {
        self.latest_decision().map_or(Decree::NONE, |decision| decision.proposal)
    }

    fn propose(
        &mut self,
        config: &Self::Config,
        next: Decree,
        cx: &mut Context<'_, Self>,
    ) -> Option<NodeId> {
        // Disks do not report new decisions. Without this read, a restarted processor would go through all periods one
        // by one. Only the owner of the latest period need not read. Before period 1, `Decree::NONE` names node 0 as
        // owner, which means nothing.
        if DecreeService::latest(self).owner != config.me() || next.period == 1 {
            self.refresh_latest(config, cx);
        }
        match u32::try_from(next.period) {
            Ok(number) => self.propose_for_upper_layer(config, InstanceNumber(number), next, cx),
            Err(_) => cx.halt("no instance is left"),
        }
        None
    }

    fn look(&mut self, config: &Self::Config, cx: &mut Context<'_, Self>) {
        self.refresh_latest(config, cx);
    }
}

/// An application of a replicated log that stores the latest decree.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, StableHash)]
#[cfg_attr(feature = "serde", derive(serde::Serialize, serde::Deserialize))]
pub struct Periods {
    latest: Decree,
}

impl Default for Periods {
    fn default() -> Self {
        Self { latest: Decree::NONE }
    }
}

impl App for Periods {
    type Command = Decree;
    type Query = ();
    type Output = Attempt;

    /// Accepts a decree only for the next period, so that late and duplicate decrees have no effect.
    fn apply(&mut self, next: &Decree) -> Attempt {
        if next.period == self.latest.period + 1 {
            self.latest = *next;
        }
        self.latest.attempt
    }

    fn query(&self, (): &()) -> Attempt {
        self.latest.attempt
    }
}

impl<R: paxos::Rules> DecreeService for Paxos<Periods, R> {
    fn latest(&self) -> Decree {
        self.app().latest
    }

    fn propose(
        &mut self,
        config: &Self::Config,
        next: Decree,
        cx: &mut Context<'_, Self>,
    ) -> Option<NodeId> {
        match Consensus::propose(self, config, next, cx) {
            Err(ProposeError::NotLeader { hint }) => hint,
            Ok(()) | Err(ProposeError::Overloaded) => None,
        }
    }
}
