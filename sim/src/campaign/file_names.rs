//! Turns a user's text, such as the message of an assertion, into a part of the name of a file.

/// Many file systems limit a name to 255 bytes, and a name may have further parts.
const MAX_CHARS: usize = 80;

/// Returns a short text of ASCII letters, digits, `_` and `-`. It cannot lead to another folder, and every file system, archive and
/// shell accepts it. Different texts may give the same result, so add a hash.
#[must_use]
pub fn plain_name(text: &str) -> String {
    let mut name = String::new();
    for character in text.chars().take(MAX_CHARS) {
        if character.is_ascii_alphanumeric() || character == '_' {
            name.push(character);
        } else if !name.is_empty() && !name.ends_with('-') {
            name.push('-');
        }
    }
    name.trim_end_matches('-').to_owned()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_plain_characters_stay() {
        assert_eq!(plain_name("A2"), "A2");
        assert_eq!(plain_name("always: GET /keys returns 200"), "always-GET-keys-returns-200");
        assert_eq!(plain_name("../a/../../größe\n"), "a-gr-e");
        assert_eq!(plain_name(&"x".repeat(500)).len(), MAX_CHARS);
    }
}
