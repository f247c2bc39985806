//! Checks that stories and explanations get their nodes as types.

use crate::assert_none;
use crate::source::{has_word, without_comments};
use crate::tree::rust_files_under;

const READER: &str = "reports/src/story/node_names.rs";
const WORDS: [&str; 4] = ["node_number", "part_number", "with_node_names", "whom"];

#[test]
fn one_file_of_the_stories_finds_nodes_in_texts() {
    let mut places = Vec::new();
    for file in rust_files_under("reports/src/story").chain(rust_files_under("reports/src/failure"))
    {
        let code = without_comments(&file.text);
        if WORDS.iter().any(|word| has_word(&code, word)) {
            places.push(file.path.clone());
        }
    }
    assert!(places.iter().any(|place| place == READER));
    places.retain(|place| place != READER);
    assert_none(&format!("Take the node from a type, or read the text in {READER}:"), &places);
}
