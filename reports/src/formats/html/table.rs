//! Shows the sections of a report on a page. The script makes long tables sortable, and adds a filter.

use crate::tables::{Section, Text, Tone};
use maud::{Html, html};

/// The most rows of a table.
const MAX_ROWS: usize = 5_000;
/// A longer detail, such as the definition of a property, is folded.
const MAX_OPEN_DETAIL_CHARS: usize = 60;

pub(super) fn section(section: &Section) -> Html {
    let is_right =
        |column: usize| section.columns.get(column).is_some_and(|name| name.starts_with('>'));
    html! {
        @if !section.is_empty() && !section.title.is_empty() { h3 { (section.title) } }
        @if !section.rows.is_empty() {
            div.scroll { table.data {
                thead { tr { @for (column, name) in section.columns.iter().enumerate() {
                    th.n[is_right(column)] { (name.trim_start_matches('>')) }
                } } }
                tbody { @for row in section.rows.iter().take(MAX_ROWS) { tr { @for (column, cell) in row.iter().enumerate() {
                    @if is_right(column) { td.n data-value=[cell.value] data-label=(section.columns[column].trim_start_matches('>')) { (folded(cell)) } } @else { td { (text(cell)) } }
                } } } }
            } }
        }
        @if section.rows.len() > MAX_ROWS { p.soft { "The JSON has " (section.rows.len() - MAX_ROWS) " more rows." } }
        @for note in &section.notes { p.note { (text(note)) } }
    }
}

/// Shows a table that keeps its order. A column whose name begins with `>` is aligned to the right.
pub(crate) fn plain(columns: &[impl AsRef<str>], rows: &[Vec<String>]) -> Html {
    let is_right = |at: usize| columns.get(at).is_some_and(|name| name.as_ref().starts_with('>'));
    html! { div.scroll { table {
        thead { tr { @for (at, name) in columns.iter().enumerate() {
            th.n[is_right(at)] { (name.as_ref().trim_start_matches('>')) }
        } } }
        tbody { @for row in rows { tr { @for (at, cell) in row.iter().enumerate() { td.n[is_right(at)] { (cell) } } } } }
    } } }
}

pub(super) fn folded_section(whole: &Section) -> Html {
    html! {
        @if !whole.is_empty() {
            details { summary { (whole.title) } (section(&Section { title: "", ..whole.clone() })) }
        }
    }
}

pub(super) fn text(text: &Text) -> Html {
    if text.detail.chars().count() > MAX_OPEN_DETAIL_CHARS {
        return folded(text);
    }
    html! { (head(text)) @if !text.detail.is_empty() { span.formula { (text.detail) } } }
}

/// Like [`text`], but even a short detail is folded.
pub(super) fn folded(text: &Text) -> Html {
    html! {
        @if text.detail.is_empty() { (head(text)) }
        @else { details.definition { summary { (head(text)) } span.formula { (text.detail) } } }
    }
}

fn head(text: &Text) -> Html {
    let linked = html! { @if let Some(link) = &text.link { a href=(link) { (text.text) } } @else { (with_code(&text.text)) } };
    let class = |tone| match tone {
        Tone::Good => "badge passed",
        Tone::Bad => "badge failed",
        Tone::Doubtful => "badge inconclusive",
        Tone::Untested => "badge unexercised",
    };
    html! {
        @if let Some(tone) = text.tone { span class=(class(tone)) { (tone.sign()) " " (linked) } } @else { (linked) }
    }
}

/// Formats the words between backticks as code. A text with a single backtick stays as it is.
pub(crate) fn with_code(text: &str) -> Html {
    if !text.matches('`').count().is_multiple_of(2) {
        return html! { (text) };
    }
    html! {
        @for (index, piece) in text.split('`').enumerate() {
            @if index % 2 == 0 { (piece) } @else { code { (piece) } }
        }
    }
}
