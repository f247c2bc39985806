//! The promise of `regent`, judged by the lines of program.sh.
//!
//! The program prints a line every 20 ms, so the check can miss a shorter overlap.

use interregnum_linux::prelude::*;
use interregnum_sim::check::{Check, PropertyCounts, Report};
use interregnum_sim::cluster::CrashedStep;
use std::collections::BTreeMap;

/// The beginnings of the program's lines. The epoch follows.
const BEGINS: &str = "begins in epoch ";
pub(crate) const WORKS: &str = "works in epoch ";

pub(crate) const ONE_AT_A_TIME: Property = Property::invariant(
    "one-at-a-time",
    "one program at a time",
    "a program never works after the next one has begun",
);
const EPOCHS_GROW: Property = Property::invariant(
    "epochs-grow",
    "epochs grow",
    "each program has a higher epoch than all earlier ones",
);

/// The promise does not cover a paused computer. Its program is excused for this time after the pause, in which the overdue
/// SIGKILL must arrive. It is shorter than the time between two lines of the program.
const TIME_TO_KILL: Span = Span::millis(5);

pub(crate) struct Promise {
    one_at_a_time: PropertyCounts,
    epochs_grow: PropertyCounts,
    /// The highest epoch in which a program has begun, and the node of that program.
    newest: Option<(u64, NodeId)>,
    /// Until a second program has begun, neither property can fail.
    has_successor: bool,
    /// The number of judged lines of each life of each node.
    judged_counts: BTreeMap<(NodeId, u32), usize>,
    excused_until: BTreeMap<NodeId, Span>,
}

impl Promise {
    pub(crate) fn new() -> Self {
        Self {
            one_at_a_time: PropertyCounts::new(&ONE_AT_A_TIME),
            epochs_grow: PropertyCounts::new(&EPOCHS_GROW),
            newest: None,
            has_successor: false,
            judged_counts: BTreeMap::new(),
            excused_until: BTreeMap::new(),
        }
    }
}

impl Check<Process> for Promise {
    fn interest(&self) -> EventKinds {
        EventKinds::of(&[EventKind::Resumed])
    }

    fn observe(&mut self, event: &Event<'_, Process>, view: View<'_, Process>, _: &mut Report) {
        if let Event::Resumed { process } = event {
            self.excused_until.insert(process.node, Span::nanos(view.now().0) + TIME_TO_KILL);
        }
    }

    fn watches_steps(&self) -> bool {
        true
    }

    fn after_step(&mut self, process: ProcessId, view: View<'_, Process>, report: &mut Report) {
        let Some(machine) = view.machine(process) else { return };
        let lines = machine.lines();
        let life = (process.node, view.start_count(process));
        let judged_count = self.judged_counts.insert(life, lines.len()).unwrap_or(0);
        for line in &lines[judged_count..] {
            if let Some(epoch) = epoch_after(BEGINS, line) {
                self.has_successor = self.newest.is_some();
                if self.has_successor {
                    self.epochs_grow.exercised(view.now());
                }
                self.on_beginning(epoch, line, report);
            } else if let Some(epoch) = epoch_after(WORKS, line) {
                if self.has_successor {
                    self.one_at_a_time.exercised(view.now());
                }
                self.on_work(epoch, line, report);
            }
        }
    }

    fn after_crashed_step(
        &mut self,
        step: CrashedStep,
        view: View<'_, Process>,
        report: &mut Report,
    ) {
        self.after_step(step.process, view, report);
    }

    fn tallies(&self) -> Vec<PropertyCounts> {
        vec![self.one_at_a_time.clone(), self.epochs_grow.clone()]
    }
}

impl Promise {
    fn on_beginning(&mut self, epoch: u64, line: &Line, report: &mut Report) {
        match self.newest {
            // A pause may fall between the last look at the deadline and the program's first line. It explains no equal epochs.
            Some((newest, _)) if epoch < newest && self.is_excused(line) => {}
            Some((newest, other)) if epoch <= newest => {
                let node = line.node;
                let description =
                    format!("{node} begins in epoch {epoch}, after {other} in epoch {newest}");
                report.fail(self.epochs_grow.violation(description));
            }
            _ => self.newest = Some((epoch, line.node)),
        }
    }

    fn on_work(&mut self, epoch: u64, line: &Line, report: &mut Report) {
        let (newest, other) = self.newest.expect("a program begins before it works");
        if epoch < newest && !self.is_excused(line) {
            let node = line.node;
            let description =
                format!("{node} works in epoch {epoch}, after {other} has begun in epoch {newest}");
            report.fail(self.one_at_a_time.violation(description));
        }
    }

    fn is_excused(&self, line: &Line) -> bool {
        self.excused_until.get(&line.node).is_some_and(|until| line.at <= *until)
    }
}

fn epoch_after(start: &str, line: &Line) -> Option<u64> {
    Some(line.text().strip_prefix(start)?.parse().expect("an epoch is a number"))
}
