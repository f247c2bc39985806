//! The layout of scenario files: a value stands on one line if it fits there.

use super::Scenario;
use super::document::{Document, byte_range};
use super::located_mistake::LocatedMistake;
use super::reader::text_of_file;
use jsonc_parser::ast::Value;
use jsonc_parser::common::Ranged;

/// The longest line, in characters. Only a long text or number exceeds it.
const MAX_LINE_WIDTH: usize = 100;

/// Returns a JSON file with the layout of scenario files. Names, values and their order stay as they are.
///
/// ```
/// let laid_out = interregnum_scenario::format_json(br#"{"version":1,"cluster":{"nodes":3}}"#).unwrap();
/// assert_eq!(laid_out, "{\n  \"version\": 1,\n  \"cluster\": { \"nodes\": 3 }\n}\n");
/// ```
///
/// # Errors
/// The file is not JSON.
pub fn format_json(file: &[u8]) -> Result<String, LocatedMistake> {
    let text = text_of_file(file)?;
    let document = Document::parse(&text)?;
    let mut formatter = Formatter { text: document.text, output: String::new() };
    match &document.root {
        Value::Object(_) | Value::Array(_) => formatter.write_on_lines(&document.root, 0),
        scalar => formatter.output.push_str(formatter.source_text(scalar)),
    }
    Ok(formatter.output + "\n")
}

/// Returns the file of a scenario.
#[must_use]
pub fn to_formatted_json(scenario: &Scenario) -> String {
    let text = serde_json::to_string(scenario).unwrap_or_default();
    format_json(text.as_bytes()).unwrap_or(text)
}

struct Formatter<'t> {
    text: &'t str,
    output: String,
}

impl<'t> Formatter<'t> {
    fn source_text(&self, value: &impl Ranged) -> &'t str {
        &self.text[byte_range(&value.range())]
    }

    /// Writes a value at this depth; `used_columns` of its first line are taken already.
    fn write_value(&mut self, value: &Value<'_>, depth: usize, used_columns: usize) {
        // A comma may follow.
        let max_width = MAX_LINE_WIDTH.saturating_sub(used_columns + 1);
        match self.to_one_line(value, max_width) {
            Some(line) => self.output.push_str(&line),
            None => self.write_on_lines(value, depth),
        }
    }

    /// Writes each member of an object or array on a line of its own, or as many numbers and texts as fit on one.
    fn write_on_lines(&mut self, value: &Value<'_>, depth: usize) {
        let indent = "  ".repeat(depth + 1);
        match value {
            Value::Object(object) if !object.properties.is_empty() => {
                self.output.push('{');
                for (index, field) in object.properties.iter().enumerate() {
                    self.output.push_str(if index == 0 { "\n" } else { ",\n" });
                    let name = format!("{indent}{}: ", self.source_text(&field.name));
                    self.output.push_str(&name);
                    self.write_value(&field.value, depth + 1, name.chars().count());
                }
                self.output.push_str(&format!("\n{}}}", "  ".repeat(depth)));
            }
            Value::Array(array) if !array.elements.is_empty() => {
                self.output.push('[');
                // The first element always begins a new line.
                let mut used_columns = MAX_LINE_WIDTH;
                for (index, element) in array.elements.iter().enumerate() {
                    let width = self.source_text(element).chars().count();
                    // The separator `, ` takes two characters.
                    let fits_on_line =
                        is_scalar(element) && used_columns + width + 2 < MAX_LINE_WIDTH;
                    let separator = match (index, fits_on_line) {
                        (0, _) => format!("\n{indent}"),
                        (_, true) => ", ".to_owned(),
                        (_, false) => format!(",\n{indent}"),
                    };
                    used_columns =
                        if fits_on_line { used_columns + 2 + width } else { indent.len() + width };
                    self.output.push_str(&separator);
                    self.write_value(element, depth + 1, indent.len());
                }
                self.output.push_str(&format!("\n{}]", "  ".repeat(depth)));
            }
            empty_or_scalar => {
                let line = self.to_one_line(empty_or_scalar, usize::MAX).unwrap_or_default();
                self.output.push_str(&line);
            }
        }
    }

    /// Returns a value as one line of at most `max_width` characters. Returns `None` if it is longer, or if it is a
    /// list with several objects or lists, which need a line each.
    fn to_one_line(&self, value: &Value<'_>, max_width: usize) -> Option<String> {
        let (members, open, close) = match value {
            Value::Object(object) => {
                let mut members = Vec::new();
                // The brackets take four characters: `{ ` and ` }`.
                let mut remaining_width = max_width.checked_sub(4)?;
                for field in &object.properties {
                    let name = self.source_text(&field.name);
                    let value = self.to_one_line(&field.value, remaining_width)?;
                    let member = format!("{name}: {value}");
                    remaining_width = remaining_width.checked_sub(member.chars().count())?;
                    members.push(member);
                }
                (members, "{ ", " }")
            }
            Value::Array(array) => {
                let nested = array.elements.iter().filter(|element| !is_scalar(element));
                if nested.count() > 1 {
                    return None;
                }
                let mut members = Vec::new();
                let mut remaining_width = max_width.checked_sub(2)?;
                for element in &array.elements {
                    let member = self.to_one_line(element, remaining_width)?;
                    remaining_width = remaining_width.checked_sub(member.chars().count())?;
                    members.push(member);
                }
                (members, "[", "]")
            }
            scalar => (vec![self.source_text(scalar).to_owned()], "", ""),
        };
        let line = match members.as_slice() {
            [] => format!("{open}{close}").replace(' ', ""),
            members => format!("{open}{}{close}", members.join(", ")),
        };
        (line.chars().count() <= max_width).then_some(line)
    }
}

const fn is_scalar(value: &Value<'_>) -> bool {
    !matches!(value, Value::Object(_) | Value::Array(_))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn formatted(text: &str) -> String {
        format_json(text.as_bytes()).expect("JSON")
    }

    #[test]
    fn a_value_that_fits_stands_on_one_line() {
        let text = r#"{"a":{"b":[1,2,3],"c":{}},"d":[]}"#;
        assert_eq!(
            formatted(text),
            "{\n  \"a\": { \"b\": [1, 2, 3], \"c\": {} },\n  \"d\": []\n}\n"
        );
    }

    #[test]
    fn several_objects_have_a_line_each() {
        let text = r#"{"one":[{"a":1}],"two":[{"a":1},{"a":2}]}"#;
        let wanted = "{\n  \"one\": [{ \"a\": 1 }],\n  \"two\": [\n    { \"a\": 1 },\n    { \"a\": 2 }\n  ]\n}\n";
        assert_eq!(formatted(text), wanted);
    }

    #[test]
    fn long_lists_of_numbers_fill_their_lines() {
        let numbers: Vec<String> = (0..100).map(|index| index.to_string()).collect();
        let text = formatted(&format!("{{\"a\":[{}]}}", numbers.join(",")));
        assert!(
            text.lines().all(|line| line.len() <= MAX_LINE_WIDTH) && text.lines().count() < 10,
            "{text}"
        );
    }

    #[test]
    fn names_and_values_keep_their_spelling() {
        let text = r#"{"\u0061":1.50e3,"a":"\t\u00e9é"}"#;
        let formatted = formatted(text);
        assert_eq!(formatted, "{\n  \"\\u0061\": 1.50e3,\n  \"a\": \"\\t\\u00e9é\"\n}\n");
    }
}
