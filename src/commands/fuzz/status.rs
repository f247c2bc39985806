//! The time limit and the progress line of a campaign.

use crate::Program;
use crate::args::FuzzArgs;
use crate::io::Io;
use crate::progress::{StatusLine, format_rate};
use crate::signals::is_interrupted;
use interregnum_reports::fuzz::CampaignResults;
use interregnum_reports::{format_count, format_number, format_time};
use interregnum_sim::campaign::investigation::Investigation;
use interregnum_sim::outcome::Outcome;
use interregnum_sim::run::monitor::Monitor;
use interregnum_sim::scenario::Scenario;
use std::cell::Cell;
use std::collections::BTreeSet;
use std::time::{Duration, Instant};

/// After the campaign's own time, its findings are investigated for a tenth of that time, but at least for this one.
const MIN_EXTRA_TIME: Duration = Duration::from_secs(2);

/// The time of a campaign, and its status line on standard error.
pub(super) struct CampaignStatus {
    pub(super) line: StatusLine,
    started: Instant,
    /// The time that earlier commands spent on the same campaign.
    earlier_time: Duration,
    time_budget: Option<Duration>,
    total_runs: Option<u64>,
    /// The number of runs before this command.
    earlier_runs: u64,
    /// The number of eighths of the budget that were spent at the last line of a log. `None` on a terminal and with
    /// `--verbose`.
    shown_eighths: Option<Cell<u64>>,
}

impl CampaignStatus {
    /// Starts the clock for a campaign with this many scenarios that continues from `state`.
    pub(super) fn begin(
        io: &Io,
        state: &CampaignResults,
        args: &FuzzArgs,
        scenario_count: usize,
    ) -> Self {
        let line = StatusLine::new(io, args.output.quiet);
        let shard_count = state.shards.first().map_or(1, |shard| u64::from(shard.of));
        Self {
            started: Instant::now(),
            earlier_time: Duration::from_secs(state.seconds),
            time_budget: args.time.map(|time| Duration::from_nanos(time.0.as_nanos())),
            total_runs: args.seeds.map(|seeds| {
                seeds.count.div_ceil(shard_count).saturating_mul(scenario_count as u64)
            }),
            earlier_runs: state.runs,
            shown_eighths: (line.prints_lines() && !args.verbose).then_some(Cell::new(0)),
            line,
        }
    }

    /// Returns the duration of the campaign in seconds, including earlier commands.
    pub(super) fn seconds(&self) -> u64 {
        (self.earlier_time + self.started.elapsed()).as_secs()
    }

    /// Returns a monitor that cancels runs after the time limit or a signal.
    pub(super) fn time_limit(&self) -> TimeLimit {
        let remaining_time =
            self.time_budget.map(|budget| budget.saturating_sub(self.earlier_time));
        TimeLimit { end: remaining_time.and_then(|time| self.started.checked_add(time)) }
    }

    pub(super) fn investigation<'i>(
        &'i self,
        program: &'i Program,
        scenario: &'i Scenario,
    ) -> Investigation<'i> {
        let mut investigation =
            Investigation::new(program.system_of(scenario), scenario, &self.line);
        let extra = MIN_EXTRA_TIME.max(self.time_budget.unwrap_or_default() / 10);
        investigation.deadline = self.time_limit().end.and_then(|end| end.checked_add(extra));
        investigation
    }

    /// Updates the line, unless it was updated just before.
    pub(super) fn show(&self, state: &CampaignResults) {
        self.line.update(|| {
            let (spent, budget) = match self.time_budget {
                Some(budget) => (self.seconds(), budget.as_secs()),
                None => (state.runs, self.total_runs.unwrap_or(0)),
            };
            let eighths = (spent.saturating_mul(8) / budget.max(1)).min(8);
            let last_eighths = self.shown_eighths.as_ref().map(|shown| shown.replace(eighths));
            (last_eighths != Some(eighths)).then(|| self.status_line(state))
        });
    }

    fn status_line(&self, state: &CampaignResults) -> String {
        let seconds = self.started.elapsed().as_secs().max(1);
        let rate = format_rate(state.runs - self.earlier_runs, seconds);
        let mut runs = match self.total_runs {
            Some(total) => {
                format!("{} of about {} runs", format_number(state.runs), format_number(total))
            }
            None => format_count(state.runs, "run"),
        };
        if let Some(budget) = self.time_budget {
            let left = budget.as_secs().saturating_sub(self.seconds());
            runs =
                format!("{} left, {runs}", format_time(left.max(1).saturating_mul(1_000_000_000)));
        }
        // Many scenarios have the same system, and each of its properties counts once.
        let properties = state.scenarios.iter().flat_map(|summary| {
            summary.properties.iter().map(|sum| (&summary.case.system, &sum.total.id))
        });
        let property_count = properties.collect::<BTreeSet<_>>().len();
        let exercised = property_count.saturating_sub(state.never_exercised().len());
        format!(
            "{runs}, {rate}/s, {}, {exercised} of {property_count} properties exercised, {} repeated",
            format_count(state.findings.len() as u64, "finding"),
            format_number(state.verified)
        )
    }
}

/// Cancels runs at a certain time or after a signal.
#[derive(Clone, Copy, Debug)]
pub(super) struct TimeLimit {
    pub(super) end: Option<Instant>,
}

impl Monitor for TimeLimit {
    fn is_cancelled(&self) -> bool {
        is_interrupted() || self.end.is_some_and(|end| Instant::now() >= end)
    }

    fn finished(&self, _: &Outcome) {}
}
