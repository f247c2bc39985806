//! Compares what each process does at the end of a stall with what it did before. A stall is something that no longer happens.

use crate::steps::{Steps, TraceStep};
use crate::story::values::tokens;
use interregnum_sim::cluster::event::EventKind as Kind;
use interregnum_sim::record::traced::TracedEvent;
use interregnum_sim::system::Wording;
use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};

/// The fewest times that make an action a habit.
const MIN_HABIT: usize = 3;
/// What lasts for less than this part of the run is no habit either, such as the writes of a start.
const PARTS_OF_RUN: u64 = 100;
/// At least this part of a trace shows what is usual, if clients are served after it.
const PARTS_OF_TRACE: u64 = 20;
/// The fewest times for an action that has ended long before the stall. An election or a start has fewer.
const MIN_OLD_HABIT: usize = 12;
/// The fields in which a struct usually wraps the value that matters.
const ENVELOPE_FIELDS: [&str; 4] = [" message: ", " body: ", " payload: ", " ticket: "];
/// A repeated step is new if it has become this many times as frequent.
const NEW_FACTOR: u128 = 4;
/// The most nested variants in the name of an action.
const MAX_NESTING: usize = 3;

/// An input or an effect without its values, such as the sending of any `Accept`.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Action {
    pub(super) kind: Kind,
    /// The variant, such as `Log(Accept)`. It is empty for a plain number.
    pub(super) name: String,
}

impl Action {
    pub(super) fn of(line: &TracedEvent) -> Self {
        let text = if let Wording::Words(words) = &line.wording { words } else { line.value() };
        let inner = ENVELOPE_FIELDS.iter().find_map(|field| Some(text.split_once(field)?.1));
        let text = inner.filter(|inner| inner.starts_with(char::is_uppercase)).unwrap_or(text);
        let mut names = Vec::new();
        for part in text.split_inclusive('(').take(MAX_NESTING) {
            let name = tokens(part).next().unwrap_or_default();
            if !name.starts_with(char::is_uppercase) {
                // The previous name only wraps a value, as `Term` does in `Vote(Term(3))`.
                names.truncate(names.len().saturating_sub(1).max(1));
                break;
            }
            names.push(name);
            if part.len() > name.len() + 1 {
                break;
            }
        }
        names.dedup();
        Self { kind: line.kind, name: names.join("(") + &")".repeat(names.len().saturating_sub(1)) }
    }

    /// Returns the verb in the third person.
    pub(super) const fn verb(&self) -> &'static str {
        match self.kind {
            Kind::Sent | Kind::Notified => "sends",
            Kind::Written => "writes",
            Kind::Replied => "replies",
            Kind::Fact => "claims",
            Kind::Fired => "wakes for its timer",
            Kind::Called => "gets the call",
            Kind::DiskDone => "ends the sync of",
            _ => "gets",
        }
    }
}

/// Steps with the same pattern repeat each other.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord)]
struct Pattern {
    input: Action,
    effects: BTreeSet<Action>,
    /// The booleans of the effects, because a refusal often differs from a consent only in one of them.
    flags: Vec<bool>,
    /// The shape of a program's step, whose lines are only packets.
    shape: Option<usize>,
}

impl Pattern {
    fn of(step: &TraceStep<'_>) -> Self {
        let mut effects = BTreeSet::new();
        let mut flags = Vec::new();
        for line in step.lines.iter().skip(1).filter(|line| is_effect(line)) {
            if effects.insert(Action::of(line)) && !step.is_of_program {
                flags.extend(tokens(line.value()).filter_map(|word| word.parse::<bool>().ok()));
            }
        }
        let shape = step.is_of_program.then_some(step.shape);
        Self { input: Action::of(step.first()), effects, flags, shape }
    }
}

pub(super) fn is_effect(line: &TracedEvent) -> bool {
    use Kind::{Fact, Notified, Replied, Sent, Written};
    matches!(line.kind, Sent | Notified | Written | Replied | Fact) && !line.is_silent()
}

/// A step that a process makes again and again at the end.
pub(super) struct Repetition {
    /// Their number since the stall has begun, and the first of them.
    pub(super) count: usize,
    pub(super) first: usize,
    /// A late one, if possible with whole states.
    pub(super) example: usize,
    /// True if no process made such steps nearly as often before the stall.
    pub(super) is_new: bool,
    /// True if the process puts nothing out.
    pub(super) is_mute: bool,
}

impl Repetition {
    /// Returns true if the process keeps getting a message to which it does not react, unlike before the stall.
    pub(super) fn is_ignored_message(&self, steps: &Steps<'_>) -> bool {
        let is_message = matches!(steps.all[self.example].kind, Kind::Delivered | Kind::Noticed);
        is_message && self.is_new && self.is_mute
    }
}

/// Something that a process used to do, and no longer does.
pub(super) struct LostHabit {
    pub(super) action: Action,
    pub(super) count: usize,
    pub(super) last: usize,
    /// The input that used to cause it, if the process still gets that. Otherwise it may only be a victim of another one.
    pub(super) remaining_cause: Option<Action>,
}

/// The habits of one process.
#[derive(Default)]
pub(super) struct OwnHabits {
    /// The most telling come first in both lists.
    pub(super) repetitions: Vec<Repetition>,
    pub(super) lost: Vec<LostHabit>,
}

/// The habits of all processes.
pub(super) struct Habits<'t> {
    by_process: BTreeMap<&'t str, OwnHabits>,
    /// The repeated steps, apart from the first of each new repetition.
    pub(super) repeats: BTreeSet<usize>,
    /// The beginning of the stall.
    pub(super) onset_ns: u64,
    /// What a process does from this time on counts as lasting.
    pub(super) late_ns: u64,
}

/// The steps of each process, by their patterns and by their actions.
#[derive(Default)]
struct Occurrences<'t> {
    patterns: BTreeMap<Pattern, BTreeMap<&'t str, Vec<usize>>>,
    actions: BTreeMap<&'t str, BTreeMap<Action, Vec<usize>>>,
}

impl<'t> Habits<'t> {
    /// `calm_ns` is the time from which on no fault has changed.
    pub(super) fn of(steps: &Steps<'t>, onset_ns: u64, calm_ns: u64) -> Self {
        // If the trace has too little from before the stall, its beginning shows what is usual. But a service that has never
        // worked has nothing usual.
        let traced_ns = steps.all.first().map_or(0, |step| step.first().at_ns);
        let usual_ns = traced_ns + steps.failed_at_ns.saturating_sub(traced_ns) / PARTS_OF_TRACE;
        let is_served_late = steps.served_at_ns > Some(usual_ns);
        let onset_ns = if is_served_late { onset_ns.max(usual_ns) } else { onset_ns };
        let late_ns = calm_ns.max(onset_ns).midpoint(steps.failed_at_ns);
        let mut all = Occurrences::default();
        for (index, step) in steps.all.iter().enumerate() {
            if step.is_silent() || step.is_disturbance() || step.node.is_none() {
                continue;
            }
            let pattern = Pattern::of(step);
            for action in pattern.effects.iter().chain([&pattern.input]) {
                let own = all.actions.entry(step.actor()).or_default();
                own.entry(action.clone()).or_default().push(index);
            }
            all.patterns.entry(pattern).or_default().entry(step.actor()).or_default().push(index);
        }
        let by_process = steps.processes.keys().map(|name| (*name, OwnHabits::default())).collect();
        let mut habits = Self { by_process, repeats: BTreeSet::new(), onset_ns, late_ns };
        habits.find_repetitions(steps, &all);
        for process in all.actions.keys().filter(|name| !steps.is_program(name)) {
            let lost = habits.lost_by(steps, &all.actions[process]);
            habits.by_process.entry(process).or_default().lost = lost;
        }
        habits
    }

    pub(super) fn of_process(&self, process: &str) -> &OwnHabits {
        static NONE: OwnHabits = OwnHabits { repetitions: Vec::new(), lost: Vec::new() };
        self.by_process.get(process).unwrap_or(&NONE)
    }

    fn find_repetitions(&mut self, steps: &Steps<'t>, all: &Occurrences<'t>) {
        let at = |index: usize| steps.all[index].first().at_ns;
        let early_ns = self.onset_ns.saturating_sub(steps.all.first().map_or(0, |_| at(0)));
        let whole = steps.all.iter().find(|step| step.first().line >= steps.complete_from);
        let late_from_ns = self.late_ns.max(whole.map_or(0, |step| step.first().at_ns));
        let late_length_ns = steps.failed_at_ns.saturating_sub(late_from_ns);
        for (pattern, by_process) in &all.patterns {
            let before = |own: &Vec<usize>| own.partition_point(|it| at(*it) <= self.onset_ns);
            let late =
                |own: &Vec<usize>| own.len() - own.partition_point(|it| at(*it) < late_from_ns);
            let usual_count = by_process.values().map(before).max().unwrap_or(0);
            let repeats = |own: &Vec<usize>| late(own) > 1 && own.len() >= MIN_HABIT;
            for (process, own) in by_process.iter().filter(|(_, own)| repeats(own)) {
                let since = &own[before(own).min(own.len() - 1)..];
                let is_more_frequent = late(own) as u128 * u128::from(early_ns)
                    > NEW_FACTOR * usual_count as u128 * u128::from(late_length_ns);
                let is_new = usual_count == 0 || is_more_frequent;
                let whole = since.iter().rfind(|it| steps.all[**it].whole_states().is_some());
                self.by_process.entry(process).or_default().repetitions.push(Repetition {
                    count: since.len(),
                    first: since[0],
                    example: whole.copied().unwrap_or(own[own.len() - 1]),
                    is_new,
                    is_mute: pattern.effects.is_empty(),
                });
                self.repeats.extend(if is_new { &since[1..] } else { own });
            }
        }
        for own in self.by_process.values_mut() {
            own.repetitions.sort_by_key(|it| {
                let step = &steps.all[it.example];
                let is_own_layer = !step.is_of_lower_layer();
                Reverse((it.is_new, step.kind != Kind::Called, is_own_layer, it.count))
            });
        }
    }

    fn lost_by(&self, steps: &Steps<'t>, own: &BTreeMap<Action, Vec<usize>>) -> Vec<LostHabit> {
        let at = |index: usize| steps.all[index].first().at_ns;
        let goes_on = |action: &Action| {
            own.get(action).and_then(|all| all.last()).is_some_and(|it| at(*it) >= self.late_ns)
        };
        let mut lost = Vec::new();
        for (action, indices) in own {
            let is_input = matches!(
                action.kind,
                Kind::Delivered | Kind::Noticed | Kind::Called | Kind::DiskDone | Kind::Booted
            );
            let [first, .., last] = indices[..] else { continue };
            // The failure itself says whether clients get their replies.
            if is_input || action.kind == Kind::Replied || goes_on(action) {
                continue;
            }
            let end = steps.processes[steps.all[last].actor()].end;
            let mut timers = end.into_iter().flat_map(|end| &end.timers);
            if action.kind == Kind::Fired && timers.any(|(name, _)| name.starts_with(&action.name))
            {
                continue;
            }
            let is_burst = at(last).saturating_sub(at(first)) < steps.failed_at_ns / PARTS_OF_RUN;
            if indices.len() < MIN_HABIT || is_burst {
                continue;
            }
            let cause = Action::of(steps.all[last].first());
            let remaining_cause = Some(cause).filter(|it| it.kind != Kind::Fired && goes_on(it));
            let interval_ns = at(last).saturating_sub(at(first)) / (indices.len() as u64 - 1);
            // The run may have ended before the next one was due.
            if at(last).saturating_add(interval_ns) >= steps.failed_at_ns {
                continue;
            }
            // The messages of an election or of a start have ended long before, and for a good reason.
            let was_due = at(last).saturating_add(interval_ns.saturating_mul(4)) >= self.onset_ns;
            if was_due || remaining_cause.is_some() && indices.len() >= MIN_OLD_HABIT {
                let count = indices.len();
                lost.push(LostHabit { action: action.clone(), count, last, remaining_cause });
            }
        }
        lost.sort_by_key(|it| {
            let is_own_doing = it.remaining_cause.is_some() || it.action.kind == Kind::Fired;
            Reverse((is_own_doing, !steps.all[it.last].is_of_lower_layer(), it.count))
        });
        lost
    }
}
