//! The phases of an instance. A phase is complete when the processor has completed an exchange (`exchange`) with each
//! disk of a majority.

use super::exchange::{Exchange, ExchangeStep};
use super::message::{Ballot, Decision, InstanceNumber, Reply, Ticket, Timer};
use super::record::{Block, Record, SlotPurpose, place};
use super::rules::{Phase, Rules};
use super::{Config, DiskPaxos};
use crate::{CallId, Context, DiskOutcome, NodeId, OpaqueValue, Span, StableHash, Window};
use alloc::vec::Vec;

/// An undecided instance at this processor.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, StableHash)]
pub(super) struct Instance<V> {
    /// The proposal of the first client. It is used if no other proposal may already be decided.
    own_proposal: V,
    /// The clients that wait for the decision.
    pub(super) callers: Vec<CallId>,
    pub(super) phase: Phase,
    pub(super) block: Block<V>,
    /// The highest ballot seen, including the processor's own.
    highest_ballot: Ballot,
    pub(super) exchanges: Vec<Exchange<V>>,
    /// The number of times that the disks were asked again. Each time they have longer to answer.
    retry_count: u8,
    /// The timeout after which they were last asked again. It has no effect in a search.
    #[stable_hash(skip)]
    expired_timeout: Span,
    /// The longest time that the present wait after a higher ballot may take. It has no effect in a search.
    #[stable_hash(skip)]
    longest_backoff: Span,
    /// The number of times that it has given way to a higher ballot. It has no effect in a search.
    #[stable_hash(skip)]
    lost_ballot_count: u8,
}

impl<V: OpaqueValue> Instance<V> {
    fn new<R>(config: &Config<R>, own_proposal: V) -> Self {
        Self {
            own_proposal,
            callers: Vec::new(),
            phase: Phase::Recover,
            block: Block::NONE,
            highest_ballot: Ballot::NONE,
            exchanges: config.disks().map(Exchange::new).collect(),
            retry_count: 0,
            expired_timeout: Span::ZERO,
            longest_backoff: Span::ZERO,
            lost_ballot_count: 0,
        }
    }

    pub(super) fn completed_exchanges(&self) -> impl Iterator<Item = &Exchange<V>> {
        self.exchanges.iter().filter(|exchange| exchange.is_done())
    }

    fn stop_exchanges(&mut self) {
        for exchange in &mut self.exchanges {
            exchange.stop();
        }
    }

    fn raise_highest_ballot(&mut self, ballot: Ballot) {
        self.highest_ballot = self.highest_ballot.max(ballot);
    }
}

impl<V: OpaqueValue, R: Rules> DiskPaxos<V, R> {
    pub(super) fn on_propose(
        &mut self,
        config: &Config<R>,
        id: CallId,
        number: InstanceNumber,
        proposal: V,
        cx: &mut Context<'_, Self>,
    ) {
        if let Some(&proposal) = self.decided.get(&number) {
            let decision = Decision { number, proposal };
            let decision = config.rules.known_decision(decision, self.latest_decision());
            return cx.reply(id, Reply::Decided(decision));
        }
        if self.note_instance(config, number) {
            cx.probe("disk-paxos/stale-proposal");
            return self.on_latest_call(config, id, cx);
        }
        if let Some(instance) = self.undecided.get_mut(&number) {
            return instance.callers.push(id);
        }
        let mut instance = Instance::new(config, proposal);
        instance.callers.push(id);
        self.start_instance(config, number, instance, cx);
    }

    /// Proposes a value on behalf of a layer above, in place of its previous proposal. The layer finds the result with
    /// [`DiskPaxos::latest_decision`]. Nothing is proposed if this or a later instance has already decided.
    ///
    /// After a restart the processor first reads the latest decisions, and starts the instance afterwards. If it
    /// started with an old instance, it would go through every instance that was decided since. It would also overwrite
    /// its record of the latest decision with an older one.
    pub(crate) fn propose_for_upper_layer(
        &mut self,
        config: &Config<R>,
        number: InstanceNumber,
        proposal: V,
        cx: &mut Context<'_, Self>,
    ) {
        if let Some(latest) = self.latest_decision() {
            // The layer above needs only the latest decision.
            self.decided.retain(|known, _| *known >= latest.number);
            if latest.number >= number {
                return;
            }
        }
        if self.note_instance(config, number) {
            return self.refresh_latest(config, cx);
        }
        match self.undecided.get_mut(&number) {
            Some(instance) => {
                instance.own_proposal = proposal;
                // The winner may decide long before a wait for slow disks is over.
                if instance.phase == Phase::Wait
                    && instance.longest_backoff > config.settings().backoff.max
                {
                    self.refresh_latest(config, cx);
                }
            }
            None if !self.has_read_latest => {
                self.deferred_proposal = Some((number, proposal));
                self.refresh_latest(config, cx);
            }
            None => self.start_instance(config, number, Instance::new(config, proposal), cx),
        }
        self.retire_instances(config, cx);
    }

    fn start_instance(
        &mut self,
        config: &Config<R>,
        number: InstanceNumber,
        mut instance: Instance<V>,
        cx: &mut Context<'_, Self>,
    ) {
        if config.rules.recovers() {
            self.start_exchanges(config, number, &mut instance, cx);
        } else {
            self.start_next_ballot(config, number, &mut instance, cx);
        }
        self.undecided.insert(number, instance);
    }

    /// Starts an exchange with each disk that has not completed one.
    fn start_exchanges(
        &mut self,
        config: &Config<R>,
        number: InstanceNumber,
        instance: &mut Instance<V>,
        cx: &mut Context<'_, Self>,
    ) {
        let Instance { phase, block, .. } = *instance;
        for exchange in instance.exchanges.iter_mut().filter(|exchange| !exchange.is_done()) {
            let batch = self.next_batch(exchange.disk);
            exchange.start(config, number, batch, phase, block, cx);
        }
        cx.arm(
            Timer::Try(number),
            Window::exactly(self.timeouts.for_answer(config.settings(), instance.retry_count)),
        );
    }

    /// Starts phase 1 with a ballot above all that were seen, unless a later instance has taken over the slots.
    fn start_next_ballot(
        &mut self,
        config: &Config<R>,
        number: InstanceNumber,
        instance: &mut Instance<V>,
        cx: &mut Context<'_, Self>,
    ) {
        let reuse = config.slot_reuse();
        instance.raise_highest_ballot(reuse.ballot_before(number));
        let user_of_slots = reuse.instance_of(number, instance.highest_ballot);
        if user_of_slots > number {
            cx.probe("disk-paxos/stale-instance");
            self.note_instance(config, user_of_slots);
            return;
        }
        let ballot = config.rules.next_ballot(instance.highest_ballot, config.me());
        if ballot.counter == instance.highest_ballot.counter
            || reuse.instance_of(number, ballot) != number
        {
            return cx.halt("no ballot is left");
        }
        instance.highest_ballot = ballot;
        instance.block = config.rules.prepared_block(instance.block, ballot);
        instance.phase = Phase::Prepare;
        self.start_exchanges(config, number, instance, cx);
    }

    /// Handles the timer of an instance: starts the next ballot, or asks the disks again that have not answered.
    pub(super) fn on_instance_timer(
        &mut self,
        config: &Config<R>,
        number: InstanceNumber,
        cx: &mut Context<'_, Self>,
    ) {
        let Some(mut instance) = self.undecided.remove(&number) else { return };
        if instance.phase == Phase::Wait {
            self.start_next_ballot(config, number, &mut instance, cx);
        } else {
            cx.probe("disk-paxos/asked-again");
            if config.rules.extends_timeouts() {
                instance.expired_timeout =
                    self.timeouts.for_answer(config.settings(), instance.retry_count);
                for exchange in &mut instance.exchanges {
                    exchange.on_timeout();
                }
                instance.retry_count = instance.retry_count.saturating_add(1);
            }
            self.start_exchanges(config, number, &mut instance, cx);
        }
        self.undecided.insert(number, instance);
    }

    /// Handles a disk's answer for an instance, with the ticket of an exchange.
    pub(super) fn on_exchange_answer(
        &mut self,
        config: &Config<R>,
        ticket: Ticket,
        outcome: &DiskOutcome<Record<V>>,
        cx: &mut Context<'_, Self>,
    ) {
        let Ticket::Exchange { number, disk, turn: batch, what: operation } = ticket else {
            return;
        };
        let Some(mut instance) = self.undecided.remove(&number) else { return };
        let own_block = instance.block;
        let exchange = instance.exchanges.iter_mut().find(|exchange| exchange.disk == disk);
        let is_complete = exchange.is_some_and(|exchange| {
            // Without a retry, late answers are not rare: a phase ends before the last disk has answered.
            if instance.retry_count > 0 && !exchange.waits_for(batch) {
                cx.probe("disk-paxos/stale-answer-after-retry");
            }
            if exchange.is_late_answer(batch) {
                self.timeouts.on_late_answer(instance.expired_timeout);
            }
            exchange.on_answer(config, number, batch, operation, outcome, own_block)
        });
        if is_complete {
            self.continue_exchange(config, number, disk, &mut instance, cx);
        }
        match instance.phase {
            Phase::Commit if is_complete && Self::has_quorum(config, &instance) => {
                self.timeouts.on_ballot_end();
                self.shorten_backoffs(config, cx);
                self.finish_commit(config, number, instance, cx);
            }
            _ => {
                self.undecided.insert(number, instance);
            }
        }
    }

    /// Continues an instance after an exchange has completed a batch of requests.
    ///
    /// If the disk shows a higher ballot of another processor, this one gives way, whatever the other disks say.
    /// Otherwise the exchange takes its next step. When the exchanges with a majority of the disks are complete, the
    /// phase is, too. The caller completes phase 2, because this removes the instance.
    fn continue_exchange(
        &mut self,
        config: &Config<R>,
        number: InstanceNumber,
        disk: NodeId,
        instance: &mut Instance<V>,
        cx: &mut Context<'_, Self>,
    ) {
        let phase = instance.phase;
        let block = instance.block;
        let exchange = instance.exchanges.iter_mut().find(|exchange| exchange.disk == disk);
        let Some(exchange) = exchange else { return };
        let other_ballots = exchange.other_blocks.iter().map(|block| block.mbal);
        if let Some(highest_other) = other_ballots.max()
            && config.rules.must_give_way(phase, block.mbal, highest_other)
        {
            instance.raise_highest_ballot(highest_other);
            self.note_instance(config, config.slot_reuse().instance_of(number, highest_other));
            return self.give_way(config, number, instance, cx);
        }
        let step = exchange.choose_next_step(&config.rules, phase);
        exchange.send_batch(config, number, self.next_batch(disk), step, block, cx);
        if step != ExchangeStep::Done || !Self::has_quorum(config, instance) {
            return;
        }
        match phase {
            Phase::Recover => self.finish_recover(config, number, instance, cx),
            Phase::Prepare => self.finish_prepare(config, number, instance, cx),
            Phase::Commit | Phase::Wait => {}
        }
    }

    fn has_quorum(config: &Config<R>, instance: &Instance<V>) -> bool {
        let exchange_count =
            u32::try_from(instance.completed_exchanges().count()).unwrap_or(u32::MAX);
        config.rules.is_quorum(instance.phase, exchange_count, config.settings().disks)
    }

    /// Waits after another processor has started a higher ballot. That processor may need only time to decide.
    fn give_way(
        &mut self,
        config: &Config<R>,
        number: InstanceNumber,
        instance: &mut Instance<V>,
        cx: &mut Context<'_, Self>,
    ) {
        cx.probe("disk-paxos/gave-way");
        instance.phase = Phase::Wait;
        // No exchange of the previous ballot may count for the next one.
        instance.stop_exchanges();
        instance.lost_ballot_count = instance.lost_ballot_count.saturating_add(1);
        let backoff = self.timeouts.backoff_in_duel(
            config.settings(),
            instance.retry_count,
            instance.lost_ballot_count,
        );
        instance.longest_backoff = backoff.max;
        cx.arm(Timer::Try(number), backoff);
        // After a retry, the instance has a longer timeout of its own, so this ballot says nothing about the shorter one.
        if instance.retry_count == 0 {
            self.timeouts.on_ballot_end();
        }
    }

    /// Chooses the waits of other instances again if the timeouts have shrunk far. Otherwise an instance would sleep through a wait
    /// that was meant for slow disks, while later instances are decided quickly.
    fn shorten_backoffs(&mut self, config: &Config<R>, cx: &mut Context<'_, Self>) {
        let backoff = self.timeouts.backoff(config.settings());
        for (number, instance) in self.undecided.iter_mut() {
            if instance.phase == Phase::Wait && instance.longest_backoff > backoff.max.times(4) {
                instance.longest_backoff = backoff.max;
                cx.arm(Timer::Try(*number), backoff);
            }
        }
    }

    /// Completes phase 0. The processor continues with the latest of the blocks that it wrote in earlier lives. If it
    /// started with an empty block instead, it could overwrite the only one that shows a decided value.
    fn finish_recover(
        &mut self,
        config: &Config<R>,
        number: InstanceNumber,
        instance: &mut Instance<V>,
        cx: &mut Context<'_, Self>,
    ) {
        let own_blocks: Vec<_> =
            instance.completed_exchanges().flat_map(Exchange::own_blocks).collect();
        for block in &own_blocks {
            instance.raise_highest_ballot(config.rules.highest_used_ballot(block))
        }
        let choose_latest = |latest: Block<V>, block: Block<V>| {
            if config.rules.keeps_own_block(&latest, &block) { latest } else { block }
        };
        instance.block = own_blocks.into_iter().fold(Block::NONE, choose_latest);
        if !instance.block.bal.is_none() {
            cx.probe("disk-paxos/recovered");
        }
        instance.stop_exchanges();
        self.start_next_ballot(config, number, instance, cx);
    }

    /// Completes phase 1 by choosing the value for phase 2.
    ///
    /// If a lower ballot has decided a value, the block with the highest ballot in phase 2 (`bal`) contains it. So the
    /// processor adopts the value of that block. Only if no processor has started phase 2 may it propose its client's
    /// value.
    fn finish_prepare(
        &mut self,
        config: &Config<R>,
        number: InstanceNumber,
        instance: &mut Instance<V>,
        cx: &mut Context<'_, Self>,
    ) {
        let may_adopt = |block: &&Block<V>| {
            let proposed_in = config.slot_reuse().instance_of(number, block.bal);
            block.inp.is_some() && config.rules.may_adopt(number, proposed_in)
        };
        let adopts_own = may_adopt(&&instance.block) && config.rules.adopts_own_value();
        let own_block = if adopts_own { instance.block } else { Block::NONE };
        let other_blocks =
            instance.completed_exchanges().flat_map(|exchange| &exchange.other_blocks);
        let adopted = other_blocks.filter(may_adopt).fold(own_block, |adopted, block| {
            let is_preferred = adopted.inp.is_none() || !config.rules.prefers(&adopted, block);
            if is_preferred { *block } else { adopted }
        });
        let Block { mbal, .. } = instance.block;
        instance.block =
            Block { mbal, bal: mbal, inp: adopted.inp.or(Some(instance.own_proposal)) };
        instance.stop_exchanges();
        instance.phase = Phase::Commit;
        self.start_exchanges(config, number, instance, cx);
    }

    /// Completes phase 2. The instance has decided.
    fn finish_commit(
        &mut self,
        config: &Config<R>,
        number: InstanceNumber,
        instance: Instance<V>,
        cx: &mut Context<'_, Self>,
    ) {
        let committed = instance.block.inp.unwrap_or(instance.own_proposal);
        let proposal = config.rules.decision_to_report(committed, instance.own_proposal);
        let decision = Decision { number, proposal };
        if config.rules.records_decision(number, self.latest_decision().map(|latest| latest.number))
        {
            let purpose = SlotPurpose::Decided(config.me());
            let processor_count = config.settings().processors;
            let disk_count = if config.rules.records_on_all_disks() { usize::MAX } else { 1 };
            for disk in config.disks().take(disk_count) {
                // This record only informs other processors, so it need not be durable.
                cx.write(place(disk, purpose, processor_count), Record::Decided(decision));
            }
        } else {
            cx.probe("disk-paxos/stale-decision");
        }
        Self::reply_to_callers(instance, decision, cx);
        self.on_decision(config, decision, cx);
    }

    fn reply_to_callers(instance: Instance<V>, decision: Decision<V>, cx: &mut Context<'_, Self>) {
        cx.cancel(Timer::Try(decision.number));
        for id in instance.callers {
            cx.reply(id, Reply::Decided(decision));
        }
    }

    /// Handles a decision, made here or read from a disk. Abandons earlier instances for which no client waits.
    pub(super) fn on_decision(
        &mut self,
        config: &Config<R>,
        decision: Decision<V>,
        cx: &mut Context<'_, Self>,
    ) {
        if let Some(instance) = self.undecided.remove(&decision.number) {
            cx.probe("disk-paxos/learned");
            Self::reply_to_callers(instance, decision, cx);
        }
        self.decided.insert(decision.number, decision.proposal);
        self.note_instance(config, decision.number);
        self.undecided.retain(|number, instance| {
            let is_abandoned =
                *number < decision.number && config.rules.is_given_up(!instance.callers.is_empty());
            if is_abandoned {
                cx.cancel(Timer::Try(*number));
            }
            !is_abandoned
        });
    }

    /// Records that an instance has begun. Returns true if it is retired.
    fn note_instance(&mut self, config: &Config<R>, number: InstanceNumber) -> bool {
        self.newest_instance = self.newest_instance.max(number);
        config.slot_reuse().is_retired(number, self.newest_instance)
    }

    /// Forgets the retired instances, except the latest decision. This must happen before the next input, because two
    /// instances of a processor must never write to the same slots at once.
    pub(super) fn retire_instances(&mut self, config: &Config<R>, cx: &mut Context<'_, Self>) {
        let reuse = config.slot_reuse();
        let newest = self.newest_instance;
        while let Some((&number, _)) = self.decided.first()
            && reuse.is_retired(number, newest)
            && self.decided.len() > 1
        {
            self.decided.remove(&number);
        }
        while let Some((&number, _)) = self.undecided.first()
            && reuse.is_retired(number, newest)
            && let Some(instance) = self.undecided.remove(&number)
        {
            cx.probe("disk-paxos/retired");
            cx.cancel(Timer::Try(number));
            for id in instance.callers {
                self.on_latest_call(config, id, cx);
            }
            // A layer above has no call, and needs the latest decision as well.
            self.refresh_latest(config, cx);
        }
    }
}
