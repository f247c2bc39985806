//! Prints the distributions of many seeds.

use super::TerminalStyle;
use super::story::GLUE;
use crate::ScenarioSummary;
use crate::formatting::format_number;
use crate::results::distribution::Distribution;

/// The rows that all histograms share, and the fewest and most of one.
const ALL_BARS: usize = 14;
const BARS: (usize, usize) = (3, 8);
const MAX_BAR_COLUMNS: u128 = 40;

/// Prints the percentiles and a histogram of each measure, each followed by an empty row. The measures of a single seed share a row.
pub(super) fn distributions(style: TerminalStyle, summary: &ScenarioSummary) -> String {
    if let Some(sentence) = summary.measures_of_only_run() {
        return style.wrapped("  ", 4, &style.printable(&sentence));
    }
    let all = &summary.distributions;
    let max_bars = (ALL_BARS / all.shown().count().max(1)).clamp(BARS.0, BARS.1);
    let mut text = String::new();
    for distribution in all.shown() {
        let mut line = style.bold(style.printable(&distribution.title));
        for (name, value) in distribution.figures() {
            line += &format!("   {} {value}", style.dim(name));
        }
        line += &format!(" (seed{GLUE}{:#x})", distribution.worst_seed);
        text += &style.wrapped("  ", 4, &line).replace(GLUE, " ");
        text += &histogram(distribution, max_bars as u64);
        text.push('\n');
    }
    text
}

fn histogram(distribution: &Distribution, max_bars: u64) -> String {
    let (width, bars) = distribution.histogram(max_bars);
    let highest = bars.iter().map(|(_, count)| *count).max().unwrap_or(0).max(1);
    let labels =
        Vec::from_iter(bars.iter().map(|(from, _)| distribution.format_range(*from, width)));
    let label_width = labels.iter().map(|label| label.chars().count()).max().unwrap_or(0);
    let mut text = String::new();
    for (label, (_, count)) in labels.iter().zip(bars) {
        let columns = u128::from(count) * MAX_BAR_COLUMNS / u128::from(highest);
        let bar = match usize::try_from(columns) {
            Ok(columns @ 1..) => "█".repeat(columns),
            _ => "▏".to_owned(),
        };
        text += &format!("    {label:>label_width$} {bar} {}\n", format_number(count));
    }
    text
}
