//! The forms of results that earlier releases have stored. No other module of the simulator knows them.
//!
//! Up to 0.1.6, outcomes held many facts only in tables, titles and sentences. The texts here are those of that time, and must stay
//! even if the simulator's own words change.

use super::{Outcome, RowSubject, TimeLineRow, TraceLine, Untested, Violation};
use crate::check::assertions::ALWAYS;
use crate::check::cause::{Cause, EndingKind, QuotedLine, describe_last_lines};
use crate::check::common::{PANIC, PROGRAMS_RUN};
use crate::check::transactions::CycleEdge;
use crate::check::{HighlightKind, HighlightedFault, HolderTerm, ReportTable};
use crate::cluster::call_id;
use crate::cluster::event::{Client, CrashCause, DiskResult, DropCause, EventKind};
use crate::cluster::process_names::{node_named, node_number};
use crate::record::traced::{Detail, TracedEvent};
use crate::system::Wording;
use interregnum_core::Span;

/// Gives a decoded outcome its present form.
pub(super) fn read_outcome(mut outcome: Outcome) -> Outcome {
    if outcome.revision >= Outcome::REVISION {
        return outcome;
    }
    outcome.revision = Outcome::REVISION;
    if let Some(table) = take_table(&mut outcome, "measures as JSON") {
        let cell = table.rows.iter().flatten().next();
        outcome.measures = cell.and_then(|json| serde_json::from_str(json).ok());
    }
    let cycle = take_table(&mut outcome, "The cycle of transactions");
    if let Some(violation) = &mut outcome.violation {
        read_violation(violation, cycle);
    }
    outcome.curves.retain(|curve| {
        let Some(subject) = subject_in(&curve.title) else { return true };
        outcome.time_line.push(TimeLineRow { subject, points: curve.points.clone() });
        false
    });
    for caveat in &mut outcome.caveats {
        caveat.untested = untested_in(&caveat.what);
    }
    for highlight in &mut outcome.highlights {
        if matches!(highlight.kind, HighlightKind::FaultBegan | HighlightKind::FaultEnded) {
            highlight.fault = fault_in(&highlight.what);
        }
    }
    for lane in &mut outcome.lanes {
        let start = format!("{}: ", lane.name);
        let mut below = outcome.highlights.iter().filter(|it| it.kind == HighlightKind::Below);
        lane.is_of_lower_layer = below.any(|highlight| highlight.what.starts_with(&start));
        lane.terms.iter_mut().for_each(read_term);
    }
    outcome
}

fn take_table(outcome: &mut Outcome, title: &str) -> Option<ReportTable> {
    let index = outcome.tables.iter().rposition(|table| table.title == title)?;
    Some(outcome.tables.remove(index))
}

fn read_violation(violation: &mut Violation, cycle: Option<ReportTable>) {
    let mut sentence = violation.what.as_str();
    if let Some((start, lines)) = sentence.split_once("; its last lines:\n")
        && let Some(lines) = lines.split('\n').map(quoted_line_in).collect::<Option<Vec<_>>>()
    {
        violation.last_lines = lines;
        sentence = start;
    }
    violation.cause = match cycle {
        Some(table) => Cause::Cycle { edges: table.rows.into_iter().filter_map(edge_in).collect() },
        None => cause_in(&violation.invariant, sentence).unwrap_or_default(),
    };
    violation.what = sentence.to_owned() + &describe_last_lines(&violation.last_lines);
    violation.complete();
}

fn edge_in(row: Vec<String>) -> Option<CycleEdge> {
    let [from, to, kind, reason] = row.try_into().ok()?;
    Some(CycleEdge { from, to, kind, reason })
}

/// Reads `   2.000000 n1 | text`.
fn quoted_line_in(line: &str) -> Option<QuotedLine> {
    let (origin, text) = line.split_once(" | ")?;
    let (time, node) = origin.trim_start().split_once(' ')?;
    let (seconds, micros) = time.split_once('.')?;
    let at = Span::secs(seconds.parse::<u32>().ok()?.into())
        + Span::micros(micros.parse::<u32>().ok()?.into());
    Some(QuotedLine::new(at, node_named(node)?, text.to_owned()))
}

/// Returns `None` for the sentence of a check.
fn cause_in(property: &str, sentence: &str) -> Option<Cause> {
    let ending = if sentence.contains("exits with status") {
        Some(EndingKind::Exit)
    } else {
        sentence.contains("is killed by").then_some(EndingKind::Signal)
    };
    let number = |name| Some(node_named(name)?.0);
    if property == PANIC.id {
        let (process, message) = sentence.split_once(": ")?;
        return Some(Cause::Panic { process: process.into(), message: message.into() });
    }
    if property == PROGRAMS_RUN.id {
        let (node, rest) = sentence.split_once(" (")?;
        let (host, action) = rest.split_once(") ")?;
        return Some(Cause::Program {
            node: number(node)?,
            host: host.into(),
            action: action.into(),
            ending,
        });
    }
    if property.starts_with(ALWAYS) {
        let (node, rest) = sentence.strip_prefix("on ")?.split_once(" (")?;
        let (host, message) = rest.split_once("), ")?;
        return Some(Cause::Assertion {
            node: number(node)?,
            host: host.into(),
            message: message.into(),
        });
    }
    if let Some((node, rest)) = sentence.split_once(" prints a line with `") {
        let (pattern, line) = rest.strip_suffix('`')?.split_once("`; it is `")?;
        return Some(Cause::ForbiddenLine {
            node: number(node)?,
            pattern: pattern.into(),
            line: line.into(),
        });
    }
    let (node, action) = sentence.strip_prefix("on ")?.split_once(", the command ")?;
    Some(Cause::Command { node: number(node)?, action: action.into(), ending })
}

fn subject_in(title: &str) -> Option<RowSubject> {
    let name = title.strip_prefix("time line: ")?;
    match name.split_once(' ').unwrap_or((name, "")) {
        ("calm", _) => Some(RowSubject::Calm),
        ("down", node) => node.parse().ok().map(RowSubject::Down),
        ("fault", kind) => Some(RowSubject::Fault(kind.to_owned())),
        ("leads", node) => node.parse().ok().map(RowSubject::Leads),
        ("paused", node) => node.parse().ok().map(RowSubject::Paused),
        (other, _) => (other == "refused").then_some(RowSubject::Refused),
    }
}

fn untested_in(caveat: &str) -> Option<Untested> {
    let starts = [
        ("the planted bug never acted, so", Untested::PlantedBug),
        ("no random fault had an effect;", Untested::RandomFaults),
        ("too little was tested: ", Untested::Check),
        ("the system may be at fault: ", Untested::Suspicion),
        ("workload.members.", Untested::Change),
    ];
    if let Some((_, part)) = starts.into_iter().find(|(start, _)| caveat.starts_with(start)) {
        return Some(part);
    }
    let (index, reason) = caveat.strip_prefix("fault ")?.split_once(" had no effect: ")?;
    let is_after_end = reason == "it was due after the end of the run";
    Some(Untested::Fault { index: index.parse().ok()?, reason: reason.to_owned(), is_after_end })
}

/// Reads `fault 3: crash on {n1}`, `fault 3: crash ended` and `calm: partition on {n1}`.
fn fault_in(label: &str) -> Option<HighlightedFault> {
    let (name, rest) = label.split_once(": ")?;
    let number = name.strip_prefix("fault ").and_then(|number| number.parse().ok());
    Some(HighlightedFault { number, kind: rest.split(' ').next()?.to_owned() })
}

/// Splits `n1/p2, e7`. A holder in braces is a set of nodes.
fn read_term(term: &mut HolderTerm) {
    if let Some((holder, detail)) = term.who.split_once(", ")
        && !holder.starts_with('{')
    {
        term.detail = Some(detail.to_owned());
        term.who = holder.to_owned();
    }
    term.node = node_number(&term.who);
}

/// Reads a stored line of a trace, which has its facts only as text. Returns `None` if its kind is unknown.
#[must_use]
pub(crate) fn read_trace_line(line: &TraceLine) -> Option<TracedEvent> {
    use EventKind as Kind;
    let kind = EventKind::named(&line.kind)?;
    let whole = &*line.what;
    let (head, rest) = whole.split_once(' ').unwrap_or((whole, ""));
    let call = || {
        let (client, number) = head.strip_prefix("call-")?.split_once('.')?;
        Some(Detail::Call(call_id(Client(client.parse().ok()?), number.parse().ok()?)))
    };
    let life = || Some(Detail::Life(whole.rsplit(' ').next()?.parse().ok()?));
    let (detail, value) = match (kind, head) {
        (Kind::Asked | Kind::Called | Kind::Replied | Kind::Answered, _) => (call(), rest),
        (Kind::Written | Kind::Damaged, _) => (
            Some(Detail::Place { name: head.to_owned(), is_shared: head.starts_with("disk@") }),
            rest,
        ),
        (Kind::Booted | Kind::ToldExit, _) => (life(), whole),
        (Kind::Dropped, "Down:") => (Some(Detail::Drop(DropCause::Down)), rest),
        (Kind::DiskDone, "Synced") => (Some(Detail::Disk(DiskResult::Synced)), rest),
        (Kind::DiskDone, "Read") => (Some(Detail::Disk(DiskResult::Read)), rest),
        (Kind::Crashed, "Crash") => (Some(Detail::Stop(CrashCause::Crash)), whole),
        (Kind::Crashed, "Power") => (Some(Detail::Stop(CrashCause::Power)), whole),
        (Kind::Crashed, "SwitchedOff") => (Some(Detail::SwitchedOff), whole),
        (Kind::ClockChanged, "Restarted") => (Some(Detail::ClockRestart), whole),
        _ => (None, whole),
    };
    let value = whole.len() - value.len()..whole.len();
    Some(TracedEvent {
        text: line.clone(),
        kind,
        detail,
        value,
        sent_at: None,
        is_service: false,
        has_bug: false,
        notes: Vec::new(),
        retold: None,
        wording: Wording::Plain,
        clock: None,
        activities: Vec::new(),
        is_hidden: false,
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::check::Curve;
    use crate::measure::readings::RunMeasures;
    use crate::outcome::Caveat;
    use crate::outcome::undeployable_outcome;
    use serde_json::{Value, json};

    /// Reads an outcome of 0.1.6 with these fields.
    fn read(fields: Value) -> Outcome {
        let mut stored = json!(undeployable_outcome(1, &[]));
        let object = stored.as_object_mut().unwrap();
        object.remove("revision");
        object.extend(fields.as_object().unwrap().clone());
        let outcome: Outcome = serde_json::from_value(stored).unwrap();
        assert_eq!(serde_json::from_value::<Outcome>(json!(outcome)).unwrap(), outcome);
        outcome
    }

    fn violation(property: &str, what: &str) -> Value {
        json!({ "invariant": property, "name": "", "formula": "", "what": what, "evidence": [], "at_ns": 2_000_000_000, "event": 0, "nodes": [], "faults": [] })
    }

    #[test]
    fn a_stored_failure_gets_its_cause_and_keeps_its_words() {
        let lines = "; its last lines:\n   2.000000 n1 | KeyError: 'a'";
        for (property, sentence, lines, kind, identity) in [
            (
                "programs run",
                "n1 (db-1) exits with status 1",
                lines,
                "program",
                "# exits with status #; db KeyError",
            ),
            (
                "check",
                "on n1, the command exits with status 1",
                lines,
                "command",
                "on # the command exits with status #; KeyError",
            ),
            (
                "never prints",
                "n1 prints a line with `^no`; it is `no vote`",
                "",
                "forbidden-line",
                "# prints a line with `^no`; no vote",
            ),
            ("always: sum", "on n1 (db-1), it is odd", "", "assertion", "on # it is odd"),
            (PANIC.id, "n1/p2: no vote", "", "panic", "# no vote"),
            ("own", "a torn file; its last lines:\n7", "", "check", "a torn file"),
        ] {
            let what = format!("{sentence}{lines}");
            let read = read(json!({ "violation": violation(property, &what) })).violation.unwrap();
            assert_eq!(json!(read.cause)["kind"], kind);
            assert_eq!((&*read.what, &*read.identity), (&*what, identity));
            assert_eq!(read.describe(&|node| node.to_string()), sentence);
        }
    }

    #[test]
    fn tables_and_curves_that_held_other_facts_become_fields() {
        let table = |title, row: &[&str]| json!({ "title": title, "columns": [], "rows": [row], "left_out": 0 });
        let curve = |title| Curve { points: vec![(1, 100)], ..Curve::new(title, "%", 0) };
        let measures = RunMeasures { until_ns: 7, ..RunMeasures::default() };
        let outcome = read(json!({
            "violation": violation("serializable", "a cycle"),
            "tables": [
                table("The cycle of transactions", &["T1", "T2", "ww", "it overwrites"]),
                table("Recoveries", &["1"]),
                table("measures as JSON", &[&json!(measures).to_string()]),
            ],
            "curves": [curve("loss"), curve("time line: down 3")],
        }));
        assert_eq!(outcome.measures, Some(measures));
        assert_eq!(outcome.cycle_of_transactions()[0].kind, "ww");
        assert_eq!(outcome.tables.len(), 1);
        assert_eq!(outcome.curves, [curve("loss")]);
        assert_eq!(
            outcome.time_line,
            [TimeLineRow { subject: RowSubject::Down(3), points: vec![(1, 100)] }]
        );
    }

    #[test]
    fn only_an_old_caveat_is_known_by_its_words() {
        let what = "fault 2 had no effect: it was due after the end of the run";
        let caveats = [Caveat::note(what.to_owned())];
        assert!(read(json!({ "caveats": caveats })).ended_before(2));
        assert!(!read(json!({ "caveats": caveats, "revision": 1 })).ended_before(2));
    }
}
