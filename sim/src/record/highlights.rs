//! Keeps the first and the last highlights of a run for its time line.
//!
//! The first ones show how the run began. The last ones show what led to a violation. If highlights between them are
//! left out, rows summarise the whole run: one for each kind of fault and for each condition of a node.

use super::time_line::{RowSubject, TimeLineRow};
use crate::check::{Highlight, HighlightKind, RoleLane};
use crate::cluster::clock::TrueTime;
use interregnum_core::NodeId;
use std::collections::{BTreeMap, VecDeque};

/// The number of highlights kept from the beginning of the run.
const MAX_FIRST: usize = 100;
/// The number of highlights kept from the end of the run.
const MAX_LAST: usize = 400;
/// The highest number of periods in a summary, apart from two for each row and those of the last highlights.
const MAX_PERIODS: usize = 400;

/// The periods in which a kind of fault or a condition of a node lasted.
#[derive(Debug, Default)]
struct Row {
    /// The beginning and the end of each period, and for how long the condition held in it.
    periods: Vec<(u64, u64, u64)>,
    /// The beginning of the current period, and the faults that keep it open. A node's condition has one `None`.
    open: Option<(u64, Vec<Option<u32>>)>,
}

impl Row {
    /// Joins periods that are at most `gap_ns` apart.
    fn join(&mut self, gap_ns: u64) {
        self.periods.dedup_by(|(from, to, held), earlier| {
            let is_close = from.saturating_sub(earlier.1) <= gap_ns;
            if is_close {
                *earlier = (earlier.0, *to, earlier.2.saturating_add(*held));
            }
            is_close
        });
    }
}

/// A summary of any number of highlights.
#[derive(Debug, Default)]
struct Summary {
    rows: BTreeMap<RowSubject, Row>,
    period_count: usize,
}

impl Summary {
    fn see(&mut self, Highlight { at_ns, node, kind, fault, .. }: &Highlight) {
        use HighlightKind as K;
        use RowSubject::{Calm, Down, Leads, Paused};
        let (begins, ends): (_, &[_]) = match (kind, *node) {
            (K::FaultBegan, _) => (Some(RowSubject::of_fault(fault.as_ref())), &[]),
            (K::FaultEnded, _) => (None, &[RowSubject::of_fault(fault.as_ref())]),
            (K::Calm, _) => (Some(Calm), &[]),
            (K::Down, Some(node)) => (Some(Down(node)), &[Leads(node), Paused(node)]),
            (K::Up, Some(node)) => (None, &[Down(node)]),
            (K::Paused, Some(node)) => (Some(Paused(node)), &[]),
            (K::Resumed, Some(node)) => (None, &[Paused(node)]),
            (K::Rose, Some(node)) => (Some(Leads(node)), &[]),
            (K::Fell, Some(node)) => (None, &[Leads(node)]),
            (K::Below | K::Violated, _) | (_, None) => return,
        };
        let cause = fault.as_ref().and_then(|fault| fault.number);
        for subject in ends {
            let Some(row) = self.rows.get_mut(subject) else { continue };
            let ended = row.open.take_if(|(_, causes)| {
                causes.retain(|open| *open != cause);
                causes.is_empty()
            });
            if let Some((from, _)) = ended {
                row.periods.push((from, *at_ns, at_ns.saturating_sub(from)));
                self.period_count += 1;
            }
        }
        if let Some(subject) = begins {
            let open = &mut self.rows.entry(subject).or_default().open;
            let (_, causes) = open.get_or_insert((*at_ns, Vec::new()));
            if !causes.contains(&cause) {
                causes.push(cause);
            }
        }
    }

    /// If there are too many periods, joins the closest ones until a quarter of the room is free.
    fn coarsen(&mut self) {
        let limit = MAX_PERIODS + 2 * self.rows.len();
        if self.period_count <= limit {
            return;
        }
        let pairs = self.rows.values().flat_map(|row| row.periods.windows(2));
        let mut gaps: Vec<_> = pairs.map(|pair| pair[1].0.saturating_sub(pair[0].1)).collect();
        let (_, gap_ns, _) = gaps.select_nth_unstable(limit / 4);
        for row in self.rows.values_mut() {
            row.join(*gap_ns);
        }
        self.period_count = self.rows.values().map(|row| row.periods.len()).sum();
    }

    fn into_rows(self, end_ns: u64) -> Vec<TimeLineRow> {
        let to_row = |(subject, row): (RowSubject, Row)| {
            let open = row.open.map(|(from, _)| (from, end_ns, u64::MAX));
            let points = row.periods.into_iter().chain(open).flat_map(|(from, to, held)| {
                let percent = held.saturating_mul(100).checked_div(to.saturating_sub(from));
                [(from, percent.unwrap_or(100).clamp(1, 100)), (to, 0)]
            });
            TimeLineRow { subject, points: points.collect() }
        };
        self.rows.into_iter().map(to_row).collect()
    }
}

/// The first and the last highlights of a run.
#[derive(Debug, Default)]
pub(crate) struct Highlights {
    /// The leaders, for systems that do not report them in lanes of their own.
    leaders: RoleLane,
    first: Vec<Highlight>,
    last: VecDeque<Highlight>,
    left_out: u64,
    /// The summary of all highlights before the last ones. It is empty until one is left out.
    summary: Summary,
}

impl Highlights {
    /// Adds a highlight. If the last ones take too much room, the oldest of them is left out.
    pub(crate) fn keep(&mut self, highlight: Highlight) {
        self.follow_leaders(&highlight);
        if self.first.len() < MAX_FIRST {
            self.first.push(highlight);
            return;
        }
        if self.last.len() == MAX_LAST {
            let first = if self.left_out == 0 { &self.first[..] } else { &[] };
            for early in first.iter().chain(&self.last.pop_front()) {
                self.summary.see(early);
            }
            self.summary.coarsen();
            self.left_out += 1;
        }
        self.last.push_back(highlight);
    }

    /// Returns the rows that summarise the run, or none if all highlights are kept. The last highlights stay exact.
    pub(crate) fn take_summary(&mut self, end: TrueTime) -> Vec<TimeLineRow> {
        let mut summary = std::mem::take(&mut self.summary);
        if self.left_out > 0 {
            for highlight in &self.last {
                summary.see(highlight);
            }
        }
        summary.into_rows(end.0)
    }

    /// Returns the nodes that led, if checks have reported any.
    pub(crate) fn leader_lane(&self) -> Option<RoleLane> {
        let lane = RoleLane { terms: self.leaders.terms.clone(), ..RoleLane::new("leader", "led") };
        (!lane.terms.is_empty()).then_some(lane)
    }

    fn follow_leaders(&mut self, highlight: &Highlight) {
        let Some(node) = highlight.node.map(NodeId) else { return };
        let at = TrueTime(highlight.at_ns);
        match highlight.kind {
            HighlightKind::Rose => self.leaders.begin_beside(node, at),
            HighlightKind::Fell => self.leaders.end(&node.to_string(), at, "gave up"),
            HighlightKind::Down => self.leaders.end(&node.to_string(), at, "died"),
            _ => {}
        }
    }

    /// Returns the highlights in order, the number of those left out, and the index of the first highlight after the
    /// gap.
    pub(crate) fn take(&mut self) -> (Vec<Highlight>, u64, usize) {
        let Self { mut first, last, left_out, .. } = std::mem::take(self);
        let gap = first.len();
        first.extend(last);
        (first, left_out, gap)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::check::HighlightedFault;

    /// Keeps `count` highlights and returns the times of those that remain, with the result of `take`.
    fn kept(count: u64) -> (Vec<u64>, u64, usize) {
        let mut highlights = Highlights::default();
        for at_ns in 0..count {
            let kind = HighlightKind::Up;
            highlights.keep(Highlight {
                at_ns,
                node: None,
                kind,
                what: String::new(),
                fault: None,
            });
        }
        let (kept, left_out, gap) = highlights.take();
        (kept.into_iter().map(|highlight| highlight.at_ns).collect(), left_out, gap)
    }

    #[test]
    fn the_first_and_the_last_are_kept_and_the_rest_is_counted() {
        let (all, none, _) = kept(500);
        assert_eq!((all, none), ((0..500).collect(), 0));
        let (some, left_out, gap) = kept(10_000);
        assert_eq!((left_out, gap), (9_500, 100));
        assert_eq!(some[..gap], (0..100).collect::<Vec<_>>());
        assert_eq!(some[gap..], (9_600..10_000).collect::<Vec<_>>());
        assert_eq!(kept(3), (vec![0, 1, 2], 0, 3));
    }

    /// Returns the summary of a run in which node 1 is down for a quarter of each of `count` rounds.
    fn summary(count: u64) -> Vec<TimeLineRow> {
        use HighlightKind::{Down, FaultBegan, FaultEnded, Up};
        let mut highlights = Highlights::default();
        let mut keep = |at_ns, node, kind, number: Option<u64>| {
            let number = number.map(|number| u32::try_from(number).unwrap());
            let fault = number.map(|_| HighlightedFault { number, kind: "loss".to_owned() });
            highlights.keep(Highlight { at_ns, node, kind, what: String::new(), fault });
        };
        keep(0, None, FaultBegan, Some(0));
        for round in 1..=count {
            keep(round * 100, None, FaultBegan, Some(round));
            keep(round * 100, Some(1), Down, None);
            keep(round * 100 + 25, Some(1), Up, None);
            keep(round * 100 + 25, None, FaultEnded, Some(round));
        }
        highlights.take_summary(TrueTime(count * 100 + 50))
    }

    #[test]
    fn a_bounded_summary_covers_the_whole_run() {
        assert_eq!(summary(124), []);
        let exact = (1..=300).flat_map(|round| [(round * 100, 100), (round * 100 + 25, 0)]);
        assert_eq!(summary(300)[0].points, exact.collect::<Vec<_>>());
        let [down, loss] = &summary(10_000)[..] else { panic!("two rows") };
        assert_eq!(down.subject, RowSubject::Down(1));
        assert_eq!(loss.subject, RowSubject::Fault("loss".to_owned()));
        assert_eq!(loss.points, [(0, 100), (1_000_050, 0)], "the first fault never ends");
        assert!(down.points.len() <= 2 * (MAX_PERIODS + 4) + MAX_LAST / 2);
        assert_eq!(down.points[0], (100, 25));
        assert!(down.points.ends_with(&[(1_000_000, 100), (1_000_025, 0)]));
    }
}
