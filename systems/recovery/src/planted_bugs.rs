//! The planted bugs: a table with one row for each bug, and the rules that deviate where a bug is planted.
//!
//! Each rule below asks [`CorrectRules`] first. `answer` returns that result unless the named bug is planted.
//! Otherwise, it returns the result of the closure, and counts a deviation if the two differ.

use interregnum_core::recovery::{
    CorrectRules, Epoch, Epochs, Inventory, JobState, LossPolicy, ManagerRules, ProgramRules,
    ProxyRules, Rank, RankData, RequiredOverlap, Roster, Rules, Shard, StableStates,
};
use interregnum_core::starts::StartCounter;
use interregnum_core::{NodeId, NodeSet};
use litemap::LiteMap;
use std::collections::BTreeSet;

interregnum_sim::planted_bugs! {
    system "recovery", scenarios in "../scenarios/audit";

    "FB1" AnyEpochCounts = "any-epoch-counts", caught by "FS5":
        "a proxy accepts messages of another epoch as if they belonged to its own";
    "FB3" NothingInCommon = "nothing-in-common", caught by "FS4":
        "a new epoch may form without a rank of the last epoch that ran";
    "FB6" SelectsEarly = "selects-early", caught by "FS6":
        "after waiting for a while, a rank selects a state without the inventories that are still missing",
        or by [("FS5", "two ranks know different inventories and select different states")];
    "FB11" KeepsItsNewest = "keeps-its-newest", caught by "FS24":
        "each node keeps only its newest checkpoint, even if other nodes lack theirs";
    "FB13" SavedBeforeCopied = "saved-before-copied", caught by "FS13":
        "a checkpoint counts as saved before a second node has its copy";
    "FB14" NeverCopiesAgain = "never-copies-again", caught by "FS13":
        "a job goes on from a state although some of its parts exist on one node only";
    "FB60" TrustsOwnSync = "trusts-its-own-sync", caught by "FS13":
        "a checkpoint counts as durable when its sync succeeds, although another sync has reported a failed write";
    "FB17" HalfASaved = "half-a-step-saved", caught by "FS11":
        "a checkpoint combines the shared data after a step with the rank's own data from before the step";
    "FB20" ForgetsContribution = "forgets-contribution", caught by "FS16":
        "a rank deletes its contribution as soon as it knows the total, so that it cannot repeat a lost message";
    "FB24" IgnoresIdle = "ignores-idle", caught by "FS14":
        "a program works on after it was told that the epoch is over";
    "FB25" TrustsStaleSilence = "trusts-stale-silence", caught by "FS16":
        "a service that was paused accuses the others, although it only could not receive their messages";
    "FB42" TakesWhatIsThere = "takes-what-is-there", caught by "FS19":
        "the newest complete state is selected although the parts of a later one are only out of reach";
    "FB57" NamedByStep = "named-by-step", caught by "FS5":
        "a state is identified by its step alone, so that parts of two different computations are mixed",
        or by [("FS21", "all parts belong to the abandoned computation")];
    "FB61" GuessesItsStart = "guesses-its-start", caught by "FS20":
        "a service that cannot read its number of starts assumes that this is its first start";
    "FB62" MisreadIsLost = "misread-is-lost", caught by "FS19":
        "a checkpoint that cannot be read for the moment counts as lost";
    "FB63" TakesWhatWasGivenUp = "takes-what-was-given-up", caught by "FS21":
        "a job returns to a later state of an abandoned computation";
    "FB64" ForgetsConflicts = "forgets-conflicts", caught by "FL1":
        "the coordinator remembers only the last conflict, so that two unusable nodes take turns in the epochs";
    "FB65" PublishesEarly = "publishes-early", caught by "FS22":
        "clients get a result as soon as it is computed, although a rollback may undo it";
    "FB66" KeepsReports = "keeps-reports", caught by "FS23":
        "a service applies the last report of its old proxy to the next epoch";
    "FB67" RepeatsResults = "repeats-results", caught by "FS11":
        "a client that asks for a later result gets the one that it already has";
    "FB68" KeepsOneState = "keeps-one-state", caught by "FS24":
        "nodes keep only the checkpoints of the newest stable state, so that the job starts anew if one of them is lost";
    "FB69" ForgetsEarlierEpochs = "forgets-earlier-epochs", caught by "FS12":
        "a job returns only to states of the last epoch that ran, so that it starts anew after two faults in a row";
    "FB70" DirectsUnelected = "directs-unelected", caught by "FS25":
        "each service forms epochs, although only the elected director may";
    "FB71" NeverStepsAside = "never-steps-aside", caught by "FL1":
        "a director keeps its role although it cannot reach the log, so that nobody forms the next epoch";
    "FB72" ReducesWithoutAll = "reduces-without-all", caught by "FS5":
        "the library completes an all-reduce at the second request, even if contributions are missing",
        or by [("FS11", "the missing contribution is the only difference")];
    "FB73" PassesBarrierEarly = "passes-barrier-early", caught by "FS13":
        "the library reports a barrier as passed as soon as one rank has entered it";
    "FB74" SkipsBroadcast = "skips-broadcast", caught by "FS11":
        "a rank begins to train with weights of its own instead of those of the first rank";
    "FB75" CopiesBesideOriginal = "copies-beside-original", caught by "FS13":
        "the second copy of a checkpoint goes to the next rank, although the same node may have both ranks";
    "FB76" NeverWaits = "never-waits", caught by "FS26":
        "a spare takes over the rank of a lost node, although the job should wait for the node";
    "FB77" NeverGrows = "never-grows", caught by "FL2":
        "a job that has shrunk keeps its few nodes, although the others are back";
    "FB78" ShrinksUnasked = "shrinks-unasked", caught by "FS26":
        "without a spare, the remaining nodes share the ranks of a lost node, although the job should wait for it";
    "FB79" PilesUpRanks = "piles-up-ranks", caught by "FS26":
        "a job that shrinks gives the ranks of all lost nodes to the same node";
    "FB80" ReconnectsLibrary = "reconnects-library", caught by "FS20":
        "a library that has crashed alone connects again in the same epoch";
    "H1" HostAcksBeforeSync = "host-acks-before-sync", caught by "A1":
        "the host reports a sync as complete before the data is durable";
    "H2" HostFiresTimersEarly = "host-fires-timers-early", caught by "FL1":
        "the host fires timers after a quarter of their shortest time";
    "H3" HostDropsNotices = "host-drops-notices", caught by "FL1":
        "the host drops all notices between the processes of a node";

    added
    "FB81" = "forgets-earlier-stable-state", caught by "FS27":
        "the table of epochs loses the stable state before the newest one when the job goes on in a new epoch";
    "FB82" = "replaces-epoch-for-spare", caught by "FS28":
        "a director replaces a running epoch because a spare is gone";
    "FB83" = "accuses-spares", caught by "FS16":
        "a service accuses a silent spare, although the running epoch does not need it";
    "FB84" = "reads-one-roster-slot", caught by "FS16":
        "a proxy looks for its roster in one of the two slots only, so that every second epoch fails";
    "FB85" = "runs-before-all-are-ready", caught by "FS13":
        "an epoch runs as soon as one rank is ready";
    "FB86" = "confirms-unsynced-copy", caught by "FS13":
        "a node confirms a second copy that it is still writing, if the request is repeated";
    "FB87" = "lists-unsynced-checkpoints", caught by "FS13":
        "a new proxy lists the checkpoints that it finds before it has synced them";
    "FB88" = "deletes-after-starting-anew", caught by "FS13":
        "a job that has gone back to its start deletes new checkpoints until a state is stable";
    "FB89" = "shards-overlap", caught by "FS11":
        "the training data is divided as if the job had one rank less, so that some of it counts twice";

    exempt
    "FB3b" = "linked-to-the-one-before":
        "other rules hide this bug: a node that accuses others has already ended its own proxy. A search of the epoch \
         rules alone, where any node may form an epoch, shows that this link is not enough";
    "FB38" = "leaves-orphans":
        "a restarted service takes part only after it has heard of the current epoch, and first ends all processes \
         that its previous life launched";
    "H4" = "host-forges-facts":
        "only the log emits facts, and the Paxos system tests its checks with this bug";
    "H5" = "host-drops-facts":
        "only the log emits facts, and the Paxos system tests its checks with this bug";
}

impl Rules for Planted {}

impl ManagerRules for Planted {
    fn may_direct(&self, leads_role: bool) -> bool {
        self.answer(Bug::DirectsUnelected, CorrectRules.may_direct(leads_role), || true)
    }

    fn required_overlap(&self) -> RequiredOverlap {
        self.answer(Bug::NothingInCommon, CorrectRules.required_overlap(), || {
            RequiredOverlap::Nothing
        })
    }

    fn steps_aside(&self) -> bool {
        self.answer(Bug::NeverStepsAside, CorrectRules.steps_aside(), || false)
    }

    fn knows_itself(&self, starts: StartCounter) -> bool {
        self.answer(Bug::GuessesItsStart, CorrectRules.knows_itself(starts), || true)
    }

    fn remembers_conflicts(&self) -> bool {
        self.answer(Bug::ForgetsConflicts, CorrectRules.remembers_conflicts(), || false)
    }

    fn may_publish(&self, last_step: u64, stable_step: u64) -> bool {
        let answer = CorrectRules.may_publish(last_step, stable_step);
        self.answer(Bug::PublishesEarly, answer, || true)
    }

    fn needed_from(&self, stable: &StableStates) -> u64 {
        let answer = CorrectRules.needed_from(stable);
        let answer = self.answer(Bug::KeepsOneState, answer, || stable.state.step);
        let has_begun_anew = stable.ran > Epoch(1) && stable.state.step == 0;
        self.answer_added("FB88", answer, || if has_begun_anew { u64::MAX } else { answer })
    }

    fn table_of_log(&self, applied: &Epochs) -> Epochs {
        self.answer_added("FB81", CorrectRules.table_of_log(applied), || {
            let mut table = applied.clone();
            if table.stable.state.epoch < table.stable.ran {
                (table.stable.before, table.stable.nodes_before) = Default::default();
            }
            table
        })
    }

    fn needs_spares(&self, runs: bool) -> bool {
        self.answer_added("FB82", CorrectRules.needs_spares(runs), || true)
    }

    fn watches_spares(&self, runs: bool) -> bool {
        self.answer_added("FB83", CorrectRules.watches_spares(runs), || true)
    }

    fn may_run(&self, table: &Epochs) -> bool {
        self.answer_added("FB85", CorrectRules.may_run(table), || !table.ready.is_empty())
    }

    fn keeps_reports(&self) -> bool {
        self.answer(Bug::KeepsReports, CorrectRules.keeps_reports(), || true)
    }

    fn is_later(&self, task: u64, after: u64) -> bool {
        self.answer(Bug::RepeatsResults, CorrectRules.is_later(task, after), || task >= after)
    }

    fn loss_policy(&self, configured: LossPolicy) -> LossPolicy {
        let answer = CorrectRules.loss_policy(configured);
        let answer = self.answer(Bug::ShrinksUnasked, answer, || match configured {
            LossPolicy::Spares => LossPolicy::Shrink,
            _ => configured,
        });
        self.answer(Bug::NeverWaits, answer, || match configured {
            LossPolicy::Wait => LossPolicy::Spares,
            _ => configured,
        })
    }

    fn node_load(&self, rank_count: usize) -> usize {
        self.answer(Bug::PilesUpRanks, CorrectRules.node_load(rank_count), || rank_count.min(1))
    }

    fn watches_library(&self) -> bool {
        self.answer(Bug::ReconnectsLibrary, CorrectRules.watches_library(), || false)
    }

    fn grows(&self, is_due: bool) -> bool {
        self.answer(Bug::NeverGrows, CorrectRules.grows(is_due), || false)
    }

    fn forgives_after_pause(&self) -> bool {
        self.answer(Bug::TrustsStaleSilence, CorrectRules.forgives_after_pause(), || false)
    }
}

impl ProxyRules for Planted {
    fn identify_state(&self, work: &RankData) -> JobState {
        let answer = CorrectRules.identify_state(work);
        self.answer(Bug::NamedByStep, answer, || JobState { step: work.step, ..JobState::START })
    }

    fn is_saved(&self, is_durable_here: bool, is_durable_next: bool) -> bool {
        let answer = CorrectRules.is_saved(is_durable_here, is_durable_next);
        self.answer(Bug::SavedBeforeCopied, answer, || is_durable_here)
    }

    fn roster_slot_count(&self) -> u64 {
        self.answer_added("FB84", CorrectRules.roster_slot_count(), || 1)
    }

    fn may_confirm_copy(&self, is_durable: bool) -> bool {
        self.answer_added("FB86", CorrectRules.may_confirm_copy(is_durable), || true)
    }

    fn may_list_checkpoints(&self, is_synced: bool) -> bool {
        self.answer_added("FB87", CorrectRules.may_list_checkpoints(is_synced), || true)
    }

    fn shard(&self, rank: Rank, rank_count: usize) -> Shard {
        let answer = CorrectRules.shard(rank, rank_count);
        self.answer_added("FB89", answer, || Shard::of(rank, rank_count - 1))
    }

    fn doubts_other_writes(&self) -> bool {
        self.answer(Bug::TrustsOwnSync, CorrectRules.doubts_other_writes(), || false)
    }

    fn copies_again(&self) -> bool {
        self.answer(Bug::NeverCopiesAgain, CorrectRules.copies_again(), || false)
    }

    fn keeps_contribution(&self) -> bool {
        self.answer(Bug::ForgetsContribution, CorrectRules.keeps_contribution(), || false)
    }

    fn second_holder(&self, roster: &Roster, rank: Rank) -> Option<NodeId> {
        let answer = CorrectRules.second_holder(roster, rank);
        self.answer(Bug::CopiesBesideOriginal, answer, || {
            roster.node_of(rank.next(roster.ranks.len()))
        })
    }

    fn is_reduced(&self, missing_count: usize, is_repeated: bool) -> bool {
        let answer = CorrectRules.is_reduced(missing_count, is_repeated);
        self.answer(Bug::ReducesWithoutAll, answer, || answer || is_repeated)
    }

    fn is_passed(&self, entered_count: usize, rank_count: usize) -> bool {
        let answer = CorrectRules.is_passed(entered_count, rank_count);
        self.answer(Bug::PassesBarrierEarly, answer, || entered_count > 0)
    }

    fn may_connect(&self, was_connected: bool) -> bool {
        self.answer(Bug::ReconnectsLibrary, CorrectRules.may_connect(was_connected), || true)
    }

    fn awaits_broadcast(&self) -> bool {
        self.answer(Bug::SkipsBroadcast, CorrectRules.awaits_broadcast(), || false)
    }

    fn is_current(&self, current: Epoch, sent_in: Epoch) -> bool {
        self.answer(Bug::AnyEpochCounts, CorrectRules.is_current(current, sent_in), || true)
    }

    fn may_return(&self, state: JobState, stable: &StableStates) -> bool {
        let answer =
            self.answer(Bug::TakesWhatWasGivenUp, CorrectRules.may_return(state, stable), || true);
        let answer = self.answer(Bug::ForgetsEarlierEpochs, answer, || state.epoch == stable.ran);
        // With this bug the state's name does not contain the epoch, so the rule cannot compare it.
        self.answer(Bug::NamedByStep, answer, || true)
    }

    fn may_select(&self, silent_nodes: NodeSet, has_timed_out: bool) -> bool {
        let answer = CorrectRules.may_select(silent_nodes, has_timed_out);
        self.answer(Bug::SelectsEarly, answer, || answer || has_timed_out)
    }

    fn select(
        &self,
        rank_count: usize,
        inventories: &LiteMap<NodeId, Inventory>,
        unreadable_nodes: NodeSet,
        stable: &StableStates,
    ) -> Result<JobState, NodeSet> {
        let answer = CorrectRules.select_state(rank_count, inventories, unreadable_nodes, stable);
        let no_stable_state = StableStates::default();
        let without_stable = || {
            CorrectRules.select_state(rank_count, inventories, unreadable_nodes, &no_stable_state)
        };
        self.answer(Bug::TakesWhatIsThere, answer, without_stable)
    }

    fn gives_up(&self, failed_epochs: u32) -> bool {
        self.answer(Bug::MisreadIsLost, CorrectRules.gives_up(failed_epochs), || true)
    }

    fn keeps_from(&self, needed_from: u64, saved_steps: &BTreeSet<u64>) -> u64 {
        let answer = CorrectRules.keeps_from(needed_from, saved_steps);
        self.answer(Bug::KeepsItsNewest, answer, || saved_steps.last().copied().unwrap_or(0))
    }
}

impl ProgramRules for Planted {
    fn works_on_when_idle(&self) -> bool {
        self.answer(Bug::IgnoresIdle, CorrectRules.works_on_when_idle(), || true)
    }

    fn checkpoint(&self, work: RankData, previous_private: u64) -> RankData {
        let answer = CorrectRules.checkpoint(work, previous_private);
        self.answer(Bug::HalfASaved, answer, || RankData { private: previous_private, ..work })
    }
}
