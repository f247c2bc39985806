//! Draws a cycle of transactions: a row of boxes, and an arrow from the last one back to the first.
//!
//! The story has a sentence for each arrow.

use interregnum_sim::outcome::Outcome;
use maud::{Html, html};

/// These lengths are in pixels.
const BOX_WIDTH: usize = 56;
const BOX_HEIGHT: usize = 32;
const ARROW_LENGTH: usize = 170;
const MARGIN: usize = 24;
/// The arrow that closes the cycle runs this far below the boxes.
const LOOP_DEPTH: usize = 36;
/// The head of an arrow ends this far before its line. The boxes cover the rest.
const HEAD_GAP: usize = 4;

pub(super) fn figure(outcome: &Outcome) -> Html {
    let cycle = outcome.cycle_of_transactions();
    let Some((closing, others)) = cycle.split_last() else { return html! {} };
    let left_of = |index: usize| MARGIN + index * (BOX_WIDTH + ARROW_LENGTH);
    let middle = MARGIN + BOX_HEIGHT / 2;
    let bottom = MARGIN + BOX_HEIGHT;
    let first_centre = left_of(0) + BOX_WIDTH / 2;
    let last_centre = left_of(others.len()) + BOX_WIDTH / 2;
    let width = left_of(others.len()) + BOX_WIDTH + MARGIN;
    let height = bottom + LOOP_DEPTH + MARGIN;
    let way_back =
        format!("M{last_centre} {bottom}v{LOOP_DEPTH}H{first_centre}V{}", bottom - HEAD_GAP);
    html! {
        div.cycle {
            p.soft { "Each arrow says that a transaction must come before the next one. No order can follow all of them." }
            div.scroll { svg width=(width) height=(height) role="img" aria-label="The cycle of transactions" {
                @for (index, edge) in others.iter().enumerate() {
                    @let start = left_of(index) + BOX_WIDTH;
                    path d={ "M" (start) " " (middle) "h" (ARROW_LENGTH + HEAD_GAP) } {}
                    text x=(start + ARROW_LENGTH / 2) y=(middle - 8) { title { (edge.reason) } (label(&edge.kind)) }
                }
                path d=(way_back) {}
                text x=(first_centre.midpoint(last_centre)) y=(bottom + LOOP_DEPTH + 17) {
                    title { (closing.reason) } (label(&closing.kind))
                }
                @for (index, edge) in cycle.iter().enumerate() {
                    rect x=(left_of(index)) y=(MARGIN) width=(BOX_WIDTH) height=(BOX_HEIGHT) rx="6" {}
                    text.name x=(left_of(index) + BOX_WIDTH / 2) y=(middle + 5) { (edge.from) }
                }
            } }
        }
    }
}

fn label(kind: &str) -> &str {
    match kind {
        "ww" => "appends before (ww)",
        "wr" => "is read by (wr)",
        "rw" => "does not see (rw)",
        "process" => "same client, earlier",
        "realtime" => "commits before",
        other => other,
    }
}
