//! Prints the distributions of many seeds.

use super::TerminalStyle;
use super::story::GLUE;
use crate::ScenarioSummary;
use crate::formatting::format_number;
use crate::results::distribution::Distribution;

const MAX_BARS: u64 = 6;
const MAX_BAR_COLUMNS: u128 = 40;

/// Prints the percentiles of the main measures, with a histogram of the first. The measures of a single seed share a paragraph.
pub(super) fn distributions(style: TerminalStyle, summary: &ScenarioSummary) -> String {
    if let Some(sentences) = summary.measures_of_only_run() {
        return in_rows(style, &sentences);
    }
    let mut headlines = summary.distributions.headlines();
    if summary.failed_worst_run().is_some() {
        headlines = summary.broken_limits().into_iter().map(|(broken, _)| broken).collect();
    }
    let mut text = String::new();
    let mut zeros = Vec::new();
    for distribution in &headlines {
        if distribution.is_always_zero() {
            zeros.push(distribution.title.to_lowercase());
            continue;
        }
        let mut line = style.bold(style.printable(&distribution.title));
        for (name, value) in distribution.figures() {
            // Of fewer values, that percentile is the worst one.
            if name != "99 %" || distribution.count() >= 100 {
                line += &format!("   {} {}", style.dim(name), style.printable(&value));
            }
        }
        line += &format!(" (seed{GLUE}{:#x})", distribution.worst_seed);
        if let Some(limit) = summary.limit_of(distribution) {
            line += &format!(
                "   {} {}",
                style.dim("limit"),
                limit.describe(distribution).replace(' ', GLUE)
            );
        }
        let is_first = text.is_empty();
        text += &style.wrapped("  ", 4, &line).replace(GLUE, " ");
        if is_first && distribution.values.len() > 1 {
            text += &histogram(distribution);
            text.push('\n');
        }
    }
    let mut notes = summary.distributions.notes(&headlines, summary.runs);
    if !zeros.is_empty() {
        notes.insert(0, format!("Zero in every run: {}.", zeros.join(", ")));
    }
    text += &in_rows(style, &notes);
    if !text.is_empty() && !text.ends_with("\n\n") {
        text.push('\n');
    }
    text
}

/// Fills rows with whole sentences, so that no value is parted from its name or its unit.
fn in_rows(style: TerminalStyle, sentences: &[String]) -> String {
    let mut rows = Vec::<String>::new();
    for sentence in sentences.iter().map(|sentence| style.printable(sentence)) {
        match rows.last_mut() {
            Some(row)
                if 3 + row.chars().count() + sentence.chars().count() <= style.width.into() =>
            {
                *row += &format!(" {sentence}");
            }
            _ => rows.push(sentence),
        }
    }
    rows.iter().map(|row| style.wrapped("  ", 4, row)).collect()
}

fn histogram(distribution: &Distribution) -> String {
    let (width, bars) = distribution.histogram(MAX_BARS);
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
