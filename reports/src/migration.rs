//! The forms of reports' own data that earlier releases have stored. The simulator converts the outcomes in them.

use interregnum_sim::check::RoleLane;
use interregnum_sim::outcome::node_number;
use serde::{Deserialize, Deserializer};

/// Up to 0.1.6, only the end of this description said that a reduction had stopped early. Removes that sentence, and returns true
/// if it was there.
pub(crate) fn take_early_stop(description: &mut String) -> bool {
    let sentence =
        ". The reduction stopped at its budget or an interrupt, so a smaller run may exist.";
    let Some(rest) = description.strip_suffix(sentence) else { return false };
    description.truncate(rest.len());
    true
}

/// Up to 0.1.6, a story had only the names of its leaders' nodes.
pub(crate) fn read_leaders<'de, D: Deserializer<'de>>(
    deserializer: D,
) -> Result<Option<RoleLane>, D::Error> {
    let mut lane = Option::<RoleLane>::deserialize(deserializer)?;
    for term in lane.iter_mut().flat_map(|lane| &mut lane.terms) {
        term.node = term.node.or(node_number(&term.who));
    }
    Ok(lane)
}

#[cfg(test)]
mod tests {
    use crate::story::Story;
    use interregnum_sim::check::{HolderTerm, RoleLane};
    use serde_json::json;

    #[test]
    fn the_leaders_of_a_stored_story_get_their_nodes() {
        let term: HolderTerm =
            serde_json::from_value(json!({ "who": "n2", "from_ns": 0 })).unwrap();
        let leaders = Some(RoleLane { terms: vec![term], ..RoleLane::default() });
        let stored = json!(Story { leaders, ..Story::default() });
        let story: Story = serde_json::from_value(stored).unwrap();
        assert_eq!(story.leaders.unwrap().terms[0].node, Some(2));
    }
}
