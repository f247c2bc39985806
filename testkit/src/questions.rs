//! Answers the questions about a failed run that a user asks by environment variables.

use crate::verdict::variable;
use interregnum_core::NodeSet;
use interregnum_reports::inspection::{Inspection, Question};
use interregnum_reports::terminal::{self, TerminalStyle};
use interregnum_sim::campaign::recording::trace_window;
use interregnum_sim::cluster::clock::TrueTime;
use interregnum_sim::outcome::Outcome;
use interregnum_sim::registry::AnySystem;
use interregnum_sim::run::monitor::NoMonitor;
use interregnum_sim::run::panics::with_silent_panics;
use interregnum_sim::scenario::{Duration, Scenario};

const AT: &str = "INTERREGNUM_AT";
const FIELD: &str = "INTERREGNUM_FIELD";
const CAUSE: &str = "INTERREGNUM_CAUSE";

/// Returns the answers about the run of `scenario` that has ended in `outcome`. Without a question, says how to ask one.
pub(crate) fn answers(system: &dyn AnySystem, scenario: &Scenario, outcome: &Outcome) -> String {
    let mut text = String::new();
    for name in [AT, FIELD, CAUSE] {
        let Some(value) = variable(name) else { continue };
        let result = question(name, &value).and_then(|it| answer(it, system, scenario, outcome));
        text += &result.unwrap_or_else(|mistake| format!("{name}={value}: {mistake}\n"));
    }
    let last_event = outcome.violation.as_ref().map(|violation| violation.event);
    match last_event.filter(|_| text.is_empty() && !system.profile().saves_evidence) {
        Some(event) => format!(
            "  To look closer, also set {AT}=TIME, {FIELD}=NAME or {CAUSE}={event}.\n  \
             A debugger stops just before the event of {CAUSE} if you break at `window::before_event`.\n"
        ),
        None => text,
    }
}

fn question(name: &str, value: &str) -> Result<Question, String> {
    Ok(match name {
        AT => {
            let time = value.parse::<Duration>().map_err(|mistake| mistake.to_string())?;
            Question::At(TrueTime(time.0.as_nanos()))
        }
        FIELD => Question::Field(value.to_owned()),
        _ => Question::Cause(value.parse().map_err(|_| "expected the number of an event")?),
    })
}

fn answer(
    question: Question,
    system: &dyn AnySystem,
    scenario: &Scenario,
    outcome: &Outcome,
) -> Result<String, String> {
    let (nodes, period) = (NodeSet::EMPTY, (None, None));
    let inspection = Inspection { question, system, outcome, nodes, period, is_verbose: false };
    let prepared = system.prepare(scenario).map_err(|_| "the scenario is not valid")?;
    let trace =
        with_silent_panics(|| trace_window(&*prepared, outcome, inspection.window(), &NoMonitor));
    let answer = inspection.answer(&trace.ok_or("the same seed has given another run")?)?;
    Ok(terminal::answer(TerminalStyle::PLAIN, &answer))
}
