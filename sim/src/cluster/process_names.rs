//! Reads the names of nodes and processes, such as `n3` and `n3/p1`.

use interregnum_core::NodeId;

/// Returns the node of a process: 3 for `n3` and for `n3/p1`.
#[must_use]
pub fn node_number(process: &str) -> Option<u8> {
    process.strip_prefix('n')?.split('/').next()?.parse().ok()
}

/// Returns the number of a process on its node: 1 for `n3/p1`, 0 for `n3`.
#[must_use]
pub fn part_number(process: &str) -> Option<u8> {
    process.split_once("/p").map_or(Some(0), |(_, part)| part.parse().ok())
}

/// Names the nodes in free text, such as the sentence of a user's check.
///
/// Quoted parts stay as they are. So call this before the text is shortened, which may remove a closing quote.
#[must_use]
pub fn with_node_names(text: &str, name_of: &dyn Fn(NodeId) -> String) -> String {
    let ends_word = |sign: char| !sign.is_alphanumeric() && !"._/#-…".contains(sign);
    let mut named = String::new();
    let mut quote = None;
    let mut is_escaped = false;
    for piece in text.split_inclusive(ends_word) {
        let word = piece.trim_end_matches(ends_word).trim_end_matches('.');
        match node_named(word).filter(|_| quote.is_none()) {
            Some(node) => named = named + &name_of(node) + &piece[word.len()..],
            None => named += piece,
        }
        for sign in piece.chars() {
            match quote {
                None if sign == '"' || sign == '`' => quote = Some(sign),
                Some(open) if open == sign && !is_escaped => quote = None,
                _ => {}
            }
            is_escaped = quote == Some('"') && sign == '\\' && !is_escaped;
        }
    }
    named
}

/// Returns `None` unless the whole word is a node, such as `n3`.
pub(crate) fn node_named(word: &str) -> Option<NodeId> {
    let node = NodeId(node_number(word)?);
    (node.to_string() == word).then_some(node)
}
