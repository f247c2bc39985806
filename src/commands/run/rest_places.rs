//! Tells where threads have rested, so that a user can see whether a race was tried.

use std::cmp::Reverse;
use std::collections::BTreeMap;

const MAX_PLACES: usize = 40;

/// Takes the number of rests at each place, and returns lines for the terminal. The most frequent place comes first.
pub(super) fn describe(counts: BTreeMap<String, u64>) -> Vec<String> {
    if counts.is_empty() {
        return vec!["no thread has rested".to_owned()];
    }
    let mut places = Vec::from_iter(counts);
    places.sort_by_key(|(_, count)| Reverse(*count));
    let mut lines = Vec::new();
    for (place, count) in places.iter().take(MAX_PLACES) {
        let times = if *count == 1 { "once".to_owned() } else { format!("{count} times") };
        lines.push(format!("threads have rested {times} in {place}"));
    }
    if places.len() > MAX_PLACES {
        lines.push(format!(
            "the rarest places are left out: {} of {}",
            places.len() - MAX_PLACES,
            places.len()
        ));
    }
    lines
}
