//! The planted bugs: a table with one row for each bug, and the rules that deviate where a bug is planted.

use interregnum_core::recovery::{
    CorrectRules, Epoch, Epochs, Inventory, JobState, LossPolicy, ManagerRules, ProgramRules,
    ProxyRules, Rank, RankData, RequiredOverlap, Roster, Rules, Settings, Shard, StableStates,
};
use interregnum_core::starts::StartCounter;
use interregnum_core::{NodeId, NodeSet};
use litemap::LiteMap;
use std::collections::BTreeSet;

interregnum_sim::planted_bugs! {
    system "recovery", scenarios in "../../scenarios/audit";

    "FB1" AnyEpochCounts = "any-epoch-counts", caught by "FS4":
        "a proxy accepts messages of another epoch as if they belonged to its own",
        or by [("FS6", "the root selects a state from the inventories of an earlier epoch")];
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
        "a checkpoint combines the shared data after a training step with the rank's own data from before it";
    "FB20" ForgetsContribution = "forgets-contribution", caught by "FS16":
        "a node deletes the total of the contributions as soon as it has passed it on, so that it cannot repeat a lost message";
    "FB24" IgnoresIdle = "ignores-idle", caught by "FS14":
        "a program works on after it was told that the epoch is over";
    "FB25" TrustsStaleSilence = "trusts-stale-silence", caught by "FS16":
        "a service that was paused accuses the others, although it only could not receive their messages";
    "FB42" TakesWhatIsThere = "takes-what-is-there", caught by "FS19":
        "the newest complete state is selected although the parts of a later one are only out of reach";
    "FB57" NamedByStep = "named-by-step", caught by "FS5":
        "a state is identified by its training step alone, so that parts of two different computations are mixed",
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
    "FB72" ReducesWithoutAll = "reduces-without-all", caught by "FS11":
        "the library completes an all-reduce at the second request, even if contributions are missing";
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
    "H3" HostDropsNotices = "host-drops-notices", caught by "FS16":
        "the host drops all notices between the processes of a node";
    "FB81" ForgetsEarlierStableState = "forgets-earlier-stable-state", caught by "FS27":
        "the table of epochs loses the stable state before the newest one when the job goes on in a new epoch";
    "FB82" ReplacesEpochForSpare = "replaces-epoch-for-spare", caught by "FS28":
        "a director replaces a running epoch because a spare is gone";
    "FB83" AccusesSpares = "accuses-spares", caught by "FS16":
        "a service accuses a silent spare, although the running epoch does not need it";
    "FB84" ReadsOneRosterSlot = "reads-one-roster-slot", caught by "FS16":
        "a proxy looks for its roster in one of the two slots only, so that every second epoch fails";
    "FB85" RunsBeforeAllAreReady = "runs-before-all-are-ready", caught by "FS13":
        "an epoch runs as soon as the first rank is ready";
    "FB86" ConfirmsUnsyncedCopy = "confirms-unsynced-copy", caught by "FS13":
        "a node confirms a second copy that it is still writing, if the request is repeated";
    "FB87" ListsUnsyncedCheckpoints = "lists-unsynced-checkpoints", caught by "FS13":
        "a new proxy lists the checkpoints that it finds before it has synced them";
    "FB88" DeletesAfterStartingAnew = "deletes-after-starting-anew", caught by "FS13":
        "a job that has gone back to its start deletes new checkpoints until a state is stable";
    "FB89" ShardsOverlap = "shards-overlap", caught by "FS11":
        "the training data is divided as if the job had one rank less, so that some of it counts twice";
    "FB90" DoublesWaits = "doubles-waits", caught by "FL1":
        "each failed epoch doubles the waits of the next one, although no node has answered late";
    "FB91" KeepsOldConflicts = "keeps-old-conflicts", caught by "FL1":
        "the coordinator never forgets a conflict, so that it avoids the only nodes that can work together";
    "FB92" RestartResetsTimeouts = "restart-resets-timeouts", caught by "FL1":
        "a node that restarts makes each service forget how slow all other nodes are, and how many epochs have failed";
    "FB93" OutagesBlindDetector = "outages-blind-detector", caught by "FL3":
        "each outage of one node's links lengthens the timeout for the heartbeats of all nodes";
    "FB94" NeverSeparatesAgain = "never-separates-again", caught by "FL4":
        "two copies of a checkpoint stay in one group, although the nodes of another group are back";
    "FB95" WatchesWrongSide = "watches-wrong-side", caught by "FS16":
        "a service expects heartbeats from its successors in the ring, although it gets those of its predecessors";
    "FB96" AddsSumOfEarlierStep = "adds-sum-of-earlier-step", caught by "FS11":
        "a node uses a child's sum of the previous step if the next one has not arrived";
    "FB97" StepsBeforeLogKnows = "steps-before-log-knows", caught by "FS4":
        "the root completes steps before the log knows that the epoch runs";
    "FB98" BlamesWaitingNodes = "blames-waiting-nodes", caught by "limit":
        "a proxy accuses the neighbour that it waits for, although that one says that it waits for a third node";
    "FB99" ChangesWithoutSaving = "changes-without-saving", caught by "limit":
        "the director changes a running epoch without a checkpoint, so that the job loses steps";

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

interregnum_sim::planted_rules! {
    impl ManagerRules from CorrectRules;

    fn may_direct(leads_role: bool) -> bool:
        DirectsUnelected => true;
    fn required_overlap() -> RequiredOverlap:
        NothingInCommon => RequiredOverlap::Nothing;
    fn steps_aside() -> bool:
        NeverStepsAside => false;
    fn knows_itself(starts: StartCounter) -> bool:
        GuessesItsStart => true;
    fn remembers_conflicts() -> bool:
        ForgetsConflicts => false;
    fn may_publish(last_step: u64, stable_step: u64) -> bool:
        PublishesEarly => true;
    fn needed_from(stable: &StableStates) -> u64:
        KeepsOneState => stable.state.step,
        DeletesAfterStartingAnew(correct) => {
            let has_begun_anew = stable.ran > Epoch(1) && stable.state.step == 0;
            if has_begun_anew { u64::MAX } else { correct }
        };
    fn table_of_log(applied: &Epochs) -> Epochs:
        ForgetsEarlierStableState => {
            let mut table = applied.clone();
            if table.stable.state.epoch < table.stable.ran {
                (table.stable.before, table.stable.nodes_before) = Default::default();
            }
            table
        };
    fn needs_spares(runs: bool) -> bool:
        ReplacesEpochForSpare => true;
    fn watches_spares(runs: bool) -> bool:
        AccusesSpares => true;
    fn watched_nodes(settings: &Settings, me: NodeId) -> NodeSet:
        WatchesWrongSide(correct) => correct.union(settings.watchers_of(me));
    fn saves_first() -> bool:
        ChangesWithoutSaving => false;
    fn keeps_reports() -> bool:
        KeepsReports => true;
    fn is_later(task: u64, after: u64) -> bool:
        RepeatsResults => task >= after;
    fn loss_policy(configured: LossPolicy) -> LossPolicy:
        ShrinksUnasked => match configured {
            LossPolicy::Spares => LossPolicy::Shrink,
            _ => configured,
        },
        NeverWaits => match configured {
            LossPolicy::Wait => LossPolicy::Spares,
            _ => configured,
        };
    fn node_load(rank_count: usize) -> usize:
        PilesUpRanks => rank_count.min(1);
    fn wait_factor(failed_epochs: u64) -> u64:
        DoublesWaits => 1 << failed_epochs.min(30);
    fn forgets_conflict(is_outdated: bool) -> bool:
        KeepsOldConflicts => false;
    fn resets_timeouts() -> bool:
        RestartResetsTimeouts => true;
    fn nodes_with_gap(sender: NodeId, is_outage: bool, all: NodeSet) -> NodeSet:
        OutagesBlindDetector(correct) => if is_outage { all } else { correct };
    fn separates_copies(is_due: bool) -> bool:
        NeverSeparatesAgain => false;
    fn watches_library() -> bool:
        ReconnectsLibrary => false;
    fn grows(is_due: bool) -> bool:
        NeverGrows => false;
    fn forgives_after_pause() -> bool:
        TrustsStaleSilence => false;

    impl ProxyRules from CorrectRules;

    fn identify_state(work: &RankData) -> JobState:
        NamedByStep => JobState { step: work.step, ..JobState::START };
    fn is_saved(is_durable_here: bool, is_durable_next: bool) -> bool:
        SavedBeforeCopied => is_durable_here;
    fn roster_slot_count() -> u64:
        ReadsOneRosterSlot => 1;
    fn may_confirm_copy(is_durable: bool) -> bool:
        ConfirmsUnsyncedCopy => true;
    fn may_list_checkpoints(is_synced: bool) -> bool:
        ListsUnsyncedCheckpoints => true;
    fn shard(rank: Rank, rank_count: usize) -> Shard:
        ShardsOverlap => Shard::of(rank, rank_count - 1);
    fn doubts_other_writes() -> bool:
        TrustsOwnSync => false;
    fn copies_again() -> bool:
        NeverCopiesAgain => false;
    fn keeps_total() -> bool:
        ForgetsContribution => false;
    fn is_of_step(summed: u64, step: u64) -> bool:
        AddsSumOfEarlierStep => true;
    fn excused_nodes(heard: NodeSet) -> NodeSet:
        BlamesWaitingNodes => NodeSet::EMPTY;
    fn awaits_all_ranks() -> bool:
        RunsBeforeAllAreReady => false;
    fn awaits_log() -> bool:
        StepsBeforeLogKnows => false;
    fn second_holder(roster: &Roster, rank: Rank) -> Option<NodeId>:
        CopiesBesideOriginal => roster.node_of(rank.next(roster.ranks.len()));
    fn is_reduced(is_whole: bool, is_repeated: bool) -> bool:
        ReducesWithoutAll(correct) => correct || is_repeated;
    fn saved_by_both(one: Option<JobState>, other: Option<JobState>) -> Option<JobState>:
        PassesBarrierEarly => one.max(other);
    fn may_connect(was_connected: bool) -> bool:
        ReconnectsLibrary => true;
    fn awaits_broadcast() -> bool:
        SkipsBroadcast => false;
    fn is_current(current: Epoch, sent_in: Epoch) -> bool:
        AnyEpochCounts => true;
    fn may_return(state: JobState, stable: &StableStates) -> bool:
        TakesWhatWasGivenUp => true,
        ForgetsEarlierEpochs => state.epoch == stable.ran,
        // With this bug the state's name does not contain the epoch, so the rule cannot compare it.
        NamedByStep => true;
    fn may_select(silent_nodes: NodeSet, has_timed_out: bool) -> bool:
        SelectsEarly(correct) => correct || has_timed_out;
    fn select_state(
        rank_count: usize,
        inventories: &LiteMap<NodeId, Inventory>,
        unreadable_nodes: NodeSet,
        stable: &StableStates
    ) -> Result<JobState, NodeSet>:
        TakesWhatIsThere => {
            let no_stable_state = StableStates::default();
            CorrectRules.select_state(rank_count, inventories, unreadable_nodes, &no_stable_state)
        };
    fn gives_up(failed_epochs: u32) -> bool:
        MisreadIsLost => true;
    fn keeps_from(needed_from: u64, saved_steps: &BTreeSet<u64>) -> u64:
        KeepsItsNewest => saved_steps.last().copied().unwrap_or(0);

    impl ProgramRules from CorrectRules;

    fn works_on_when_idle() -> bool:
        IgnoresIdle => true;
    fn checkpoint(work: RankData, previous_private: u64) -> RankData:
        HalfASaved => RankData { private: previous_private, ..work };
}
