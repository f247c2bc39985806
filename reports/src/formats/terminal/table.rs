//! Formats tables with a line below the header.

use super::TerminalStyle;
use crate::tables::Section;
use comfy_table::{
    Cell, CellAlignment, ColumnConstraint, ContentArrangement, LineStyle, Table, TableStyle, Width,
    presets::NOTHING,
};

const STYLE: TableStyle = NOTHING.header_separator(LineStyle::new('─', '─', '─', '─'));

/// A longer word, such as a path, may be split to keep a table within the terminal.
const MAX_UNSPLIT_CHARS: u16 = 16;

/// The mean room that a column needs, with its padding.
const CHARS_PER_COLUMN: usize = 11;

/// Formats a table with these columns. Columns are aligned to the right if their names begin with `>`.
///
/// ```
/// use interregnum_reports::terminal::{TerminalStyle, table};
///
/// let rows = [vec!["paxos".to_owned(), "50".to_owned()]];
/// let text = table(TerminalStyle::PLAIN, &["System", ">Runs"], &rows);
/// assert!(text.contains("System") && text.contains("paxos"));
/// ```
#[must_use]
pub fn table(style: TerminalStyle, header: &[&str], rows: &[Vec<String>]) -> String {
    let mut table = Table::new();
    table.load_style(STYLE).force_no_tty().set_width(style.width);
    table.set_content_arrangement(ContentArrangement::Dynamic);
    let names = header.iter().map(|name| {
        let name = name.trim_start_matches('>');
        Cell::new(style.bold(name))
    });
    table.set_header(names.collect::<Vec<_>>());
    for row in rows {
        table.add_row(row.iter().map(Cell::new).collect::<Vec<_>>());
    }
    for (index, name) in header.iter().enumerate() {
        if let Some(column) = table.column_mut(index) {
            column.set_padding((u16::from(index == 0), 2));
            // Numbers and ordinary words are never split, even if the line is then longer than the terminal.
            let cells = rows.iter().filter_map(|row| row.get(index)).map(String::as_str);
            let mut width = longest_word(cells.chain([name.trim_start_matches('>')]));
            if name.starts_with('>') {
                column.set_cell_alignment(CellAlignment::Right);
            } else {
                width = width.min(MAX_UNSPLIT_CHARS);
            }
            column.set_constraint(ColumnConstraint::LowerBoundary(Width::Fixed(
                width.saturating_add(2),
            )));
            if index == 0 {
                column.set_constraint(width_of_subjects(rows, header.len(), style.width));
            }
        }
    }
    let mut text = String::new();
    for line in table.lines() {
        // The line begins where the text begins.
        match line.strip_prefix("──") {
            Some(rule) => text.push_str(&format!("  {}", rule.strip_suffix("──").unwrap_or(rule))),
            None => text.push_str(line.trim_end()),
        }
        text.push('\n');
    }
    text
}

/// Formats the table of a section and its sentences, each followed by an empty line.
pub(super) fn section(style: TerminalStyle, section: &Section) -> String {
    let columns: Vec<_> = section.columns.iter().map(|name| style.printable(name)).collect();
    let columns: Vec<_> = columns.iter().map(String::as_str).collect();
    let rows = section.rows.iter().map(|row| row.iter().map(|cell| style.signed(cell)).collect());
    let rows: Vec<_> = rows.collect();
    let table = if rows.is_empty() { String::new() } else { table(style, &columns, &rows) };
    let notes =
        section.notes.iter().map(|note| style.wrapped("  ", 4, &style.signed(note))).collect();
    [table, notes].into_iter().filter(|part| !part.is_empty()).map(|part| part + "\n").collect()
}

/// The first column names the subject of each row. It is wrapped only if a sentence would leave no room for the other columns,
/// and never within a word.
fn width_of_subjects(
    rows: &[Vec<String>],
    column_count: usize,
    table_width: u16,
) -> ColumnConstraint {
    let subjects = rows.iter().filter_map(|row| row.first()).map(String::as_str);
    let widest = subjects.clone().map(visible_length).max().unwrap_or(0);
    let width = longest_word(subjects).max(table_width / 4);
    if widest <= width.into() || widest + CHARS_PER_COLUMN * column_count <= table_width.into() {
        return ColumnConstraint::ContentWidth;
    }
    ColumnConstraint::LowerBoundary(Width::Fixed(width.saturating_add(3)))
}

fn longest_word<'a>(texts: impl Iterator<Item = &'a str>) -> u16 {
    let lengths = texts.flat_map(str::split_whitespace).map(visible_length);
    u16::try_from(lengths.max().unwrap_or(0)).unwrap_or(u16::MAX)
}

/// Counts the characters of a word without its codes for colours.
fn visible_length(word: &str) -> usize {
    let codes = word.split('\x1b').skip(1).filter_map(|rest| rest.split_once('m'));
    let hidden: usize = codes.map(|(code, _)| code.chars().count() + 2).sum();
    word.chars().count() - hidden
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_long_subject_does_not_split_words() {
        let rows = [vec!["a".repeat(95), "an assertion".to_owned(), "not exercised".to_owned()]];
        let text = table(TerminalStyle::PLAIN, &["Invariant", "Name", "Verdict"], &rows);
        assert!(text.contains("assertion") && text.contains("exercised"), "{text}");
    }

    #[test]
    fn a_sentence_as_the_subject_leaves_room_for_other_columns() {
        let rows = [vec!["word ".repeat(19), "must be true in some run".to_owned()]];
        let text = table(TerminalStyle::PLAIN, &["Liveness", "Name"], &rows);
        assert!(text.contains("must be true in some run"), "{text}");
    }

    #[test]
    fn a_short_subject_takes_no_room_from_many_columns() {
        let mut row = vec!["a".repeat(14)];
        row.resize(9, "7.5 %".to_owned());
        let text = table(TerminalStyle::PLAIN, &["A"; 9], &[row]);
        assert!(text.contains("a   7.5 %"), "{text}");
    }

    #[test]
    fn a_long_subject_does_not_split_numbers() {
        let rows = [vec!["a".repeat(90), "1,462,939".to_owned(), "0".to_owned()]];
        let text = table(TerminalStyle::PLAIN, &["Scenario", ">Events", ">Inconclusive"], &rows);
        assert!(text.contains("1,462,939") && text.contains("Inconclusive"), "{text}");
    }
}
