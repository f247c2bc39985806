//! Reads `Debug` output as a tree, to compare and to shorten it. Any other text is a list of leaves.

use super::values::{cut, names_in, readable, with_closed_brackets};
use std::collections::{BTreeMap, BTreeSet, VecDeque};

/// A value in more brackets than these is a leaf.
const MAX_DEPTH: u32 = 24;
/// The most characters of a state, and of each side of a change.
const MAX_STATE_CHARS: usize = 600;
const MAX_SIDE_CHARS: usize = 120;
/// A field of a state is never cut to fewer characters.
const MIN_FIELD_CHARS: usize = 40;
/// The most changes that are listed for the same field of a collection's items.
const MAX_SIMILAR: usize = 3;
const MAX_FIELDS: usize = 60;

/// Returns the bytes outside of brackets and quotes with their positions, and the outermost brackets themselves.
fn outer_bytes(text: &str) -> impl Iterator<Item = (usize, u8)> {
    let bytes = text.as_bytes();
    let mut depth = 0_u32;
    let mut is_quoted = false;
    let mut next = 0;
    std::iter::from_fn(move || {
        loop {
            let at = next;
            let depth_before = depth;
            next += 1;
            match *bytes.get(at)? {
                b'\\' => next += 1,
                b'\'' if !is_quoted && bytes.get(at + 2) == Some(&b'\'') => next += 2,
                b'"' => is_quoted = !is_quoted,
                b'(' | b'[' | b'{' if !is_quoted => depth += 1,
                b')' | b']' | b'}' if !is_quoted => depth = depth.saturating_sub(1),
                _ => {}
            }
            if !is_quoted && (depth == 0 || depth_before == 0) {
                return Some((at, bytes[at]));
            }
        }
    })
}

fn items(text: &str) -> Vec<&str> {
    let ends = outer_bytes(text).filter(|(_, byte)| b",;".contains(byte)).map(|(at, _)| at);
    let mut start = 0;
    let item = |end| text[std::mem::replace(&mut start, end + 1)..end].trim();
    ends.chain([text.len()]).map(item).filter(|item| !item.is_empty()).collect()
}

/// Splits `key: value`.
fn entry(item: &str) -> Option<(&str, &str)> {
    let (at, _) = outer_bytes(item).find(|(at, _)| item.as_bytes()[*at..].starts_with(b": "))?;
    Some((&item[..at], &item[at + 2..]))
}

/// Splits `Name { a, b }` into `Name `, its bracket and its items.
fn branch(text: &str, depth: u32) -> Option<(&str, u8, Vec<&str>)> {
    if depth >= MAX_DEPTH {
        return None;
    }
    let inside = text.strip_suffix([')', ']', '}'])?;
    let (at, bracket) = outer_bytes(inside).last().filter(|(_, byte)| b"([{".contains(byte))?;
    Some((&text[..at], bracket, items(&inside[at + 1..])))
}

/// Sorts sets and maps. Of each collection, keeps the last `kept` items and as many with one of `names`.
fn pruned(text: &str, kept: usize, names: &BTreeSet<String>, depth: u32) -> String {
    let Some((head, bracket, all)) = branch(text, depth) else { return text.to_owned() };
    let mut all: Vec<_> = all.iter().map(|item| pruned(item, kept, names, depth + 1)).collect();
    let is_unordered = bracket == b'{' && !head.trim_end().ends_with(char::is_alphanumeric);
    if is_unordered {
        all.sort_by_cached_key(|item| {
            (entry(item).map_or(item.len(), |it| it.0.len()), item.clone())
        });
    }
    if (is_unordered || bracket == b'[')
        && text.len() > MAX_SIDE_CHARS / 2
        && all.len() > kept.saturating_add(1)
    {
        let count = all.len();
        let last = all.split_off(all.len() - kept);
        all.retain(|item| names_in(item).any(|name| names.contains(&name)));
        all.truncate(kept);
        if all.len() + kept < count {
            all.push(format!("… {} more", count - kept - all.len()));
        }
        all.extend(last);
    }
    [&text[..=head.len()], &all.join(", "), &text[text.len() - 1..]].concat()
}

fn sorted(text: &str) -> String {
    pruned(text, usize::MAX, &BTreeSet::new(), 0)
}

/// Makes a value readable in about `max_chars`. Collections lose items before a struct loses a field.
pub(crate) fn abridged(text: &str, max_chars: usize, names: &BTreeSet<String>) -> String {
    let with_items = |kept| readable(&pruned(text, kept, names, 0));
    let fitting = [32, 4, 2].into_iter().map(with_items).find(|short| short.len() <= max_chars);
    fitting.unwrap_or_else(|| cut(&with_items(1), max_chars, names))
}

/// Like [`abridged`], but a long field of a struct is shortened before a later field is left out.
pub(crate) fn with_all_fields(text: &str, max_chars: usize, names: &BTreeSet<String>) -> String {
    let whole = readable(&pruned(text, 2, names, 0));
    let Some((head, b'{', fields)) = branch(text, 0).filter(|_| whole.len() > max_chars) else {
        return abridged(text, max_chars, names);
    };
    let mut fields = Vec::from_iter(fields.iter().map(|it| abridged(it, max_chars, names)));
    let mut by_length = Vec::from_iter(0..fields.len());
    by_length.sort_by_key(|index| fields[*index].len());
    let mut room = max_chars;
    for (place, index) in by_length.iter().enumerate() {
        let share = (room / (by_length.len() - place)).max(MIN_FIELD_CHARS);
        fields[*index] = with_closed_brackets(abridged(&fields[*index], share, names));
        room = room.saturating_sub(fields[*index].len());
    }
    cut(&format!("{head}{{{}}}", fields.join(", ")), 2 * max_chars, names)
}

/// Shortens the `Debug` output of a state to a few lines, with sets and maps in a fixed order.
#[must_use]
pub fn outline(state: &str) -> String {
    abridged(state, MAX_STATE_CHARS, &BTreeSet::new())
}

/// Returns the text of the outermost field with this path, such as `log.commit`. A path may skip fields.
/// An index, as in `peers[2]`, selects nothing, and is ignored.
pub(crate) fn field<'t>(state: &'t str, path: &str) -> Option<&'t str> {
    let mut value = state;
    for name in path.split('.') {
        let name = name.split('[').next().unwrap_or(name);
        let label = format!("{name}: ");
        value = fields(value, &|text| text.contains(&label)).find(|(key, _)| *key == name)?.1;
    }
    Some(value)
}

/// Returns the keys and values at all depths of a text, the outermost first. Only the parts that `is_searched` are opened.
pub(crate) fn fields<'t>(
    text: &'t str,
    is_searched: &dyn Fn(&str) -> bool,
) -> impl Iterator<Item = (&'t str, &'t str)> {
    let mut open = VecDeque::from([(text, 0)]);
    std::iter::from_fn(move || {
        loop {
            let (item, depth) = open.pop_front()?;
            let keyed = entry(item);
            let inner = branch(keyed.map_or(item, |(_, value)| value), depth);
            let inner = inner.into_iter().flat_map(|(.., items)| items);
            open.extend(inner.filter(|item| is_searched(item)).map(|item| (item, depth + 1)));
            if keyed.is_some() {
                return keyed;
            }
        }
    })
}

/// Spreads a value over rows of about `max_chars`, each with its depth. A collection keeps its last `kept` items.
pub(crate) fn unfolded(text: &str, max_chars: usize, kept: usize) -> Vec<(usize, String)> {
    let mut rows = Vec::new();
    unfold(&pruned(text, kept, &BTreeSet::new(), 0), max_chars, 0, &mut rows);
    rows
}

fn unfold(text: &str, max_chars: usize, depth: usize, rows: &mut Vec<(usize, String)>) {
    let mut heads = String::new();
    let mut rest = text;
    while text.len() > max_chars
        && let Some((head, _, items)) = branch(rest, u32::try_from(depth).unwrap_or(MAX_DEPTH))
    {
        heads += &format!("{} ", head.trim_end());
        // A wrapper such as `Some` needs no row of its own.
        if let [only] = items[..] {
            rest = only;
            continue;
        }
        rows.push((depth, heads.trim_end().to_owned()));
        for item in items {
            unfold(item, max_chars, depth + 1, rows);
        }
        return;
    }
    rows.push((depth, text.to_owned()));
}

/// If two long texts end with values of the same type, returns both with only the parts that differ.
pub(crate) fn contrasted(one: &str, other: &str) -> Option<[String; 2]> {
    let (head, other_head) = (branch(one, 0)?.0, branch(other, 0)?.0);
    let type_name = head.trim_end().rsplit(' ').next()?;
    let starts = [head, other_head].map(|it| it.trim_end().strip_suffix(type_name).map(str::len));
    let found = changes(&one[starts[0]?..], &other[starts[1]?..]);
    if one.len() <= MAX_SIDE_CHARS || found.iter().all(|change| change.path.is_empty()) {
        return None;
    }
    Some([(head, 0), (other_head, 1)].map(|(head, side)| {
        let parts = found.iter().take(MAX_SIMILAR).map(|change| match change.sides()[side] {
            "" => format!("no {}", change.path),
            value => format!("{}: {value}", change.path),
        });
        format!("{head}{{ {}, … }}", Vec::from_iter(parts).join(", "))
    }))
}

/// A part of a state that differs. An added part has no old text, and a removed one no new text.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct Change<'t> {
    /// Such as `log.entries[7].term`.
    path: String,
    /// The length of the path before its last field.
    parent_length: usize,
    /// The path without indices and keys.
    pub(crate) field: String,
    old: &'t str,
    new: &'t str,
}

/// Returns the differences between two states. The order of sets and maps is none.
pub(crate) fn changes<'t>(old: &'t str, new: &'t str) -> Vec<Change<'t>> {
    let mut found = Vec::new();
    Change::default().compare_keyed(items(old), items(new), true, 0, &mut found);
    found
}

impl<'t> Change<'t> {
    fn child(&self, key: &str, is_field: bool, old: &'t str, new: &'t str) -> Self {
        let dot = if self.path.is_empty() || key.is_empty() { "" } else { "." };
        let (path, field) = match is_field || key.is_empty() {
            true => ([&self.path, dot, key].concat(), [&self.field, dot, key].concat()),
            false => (format!("{}[{key}]", self.path), self.field.clone()),
        };
        let parent_length =
            if is_field && !key.is_empty() { self.path.len() } else { self.parent_length };
        Self { path, parent_length, field, old, new }
    }

    fn compare(self, depth: u32, found: &mut Vec<Self>) {
        if self.old == self.new {
            return;
        }
        let both = branch(self.old, depth).zip(branch(self.new, depth));
        // Two long variants may differ only in a late field.
        let is_long = self.old.len().min(self.new.len()) > MAX_SIDE_CHARS;
        let both = both.filter(|(a, b)| a.1 == b.1 && (a.0 == b.0 || is_long));
        let Some(((head, bracket, mut old), (new_head, _, mut new))) = both else {
            return found.push(self);
        };
        if head != new_head {
            found.push(self.child("", true, head.trim(), new_head.trim()));
        }
        // The name of a type says nothing here. The words before a bracket in a system's own description do.
        let label = if head.starts_with(char::is_uppercase) { "" } else { head.trim_end() };
        let parent = self.child(label, true, "", "");
        if bracket == b'{' {
            return parent.compare_keyed(
                old,
                new,
                head.starts_with(char::is_uppercase),
                depth,
                found,
            );
        }
        let is_wrapper = bracket == b'(' && old.len() == 1;
        // A queue or a log may lose its beginning while it grows.
        let shift = old.iter().position(|item| Some(item) == new.first()).unwrap_or(0);
        if bracket == b'['
            && old.len() > shift + 1
            && old.last() != new.last()
            && new.starts_with(&old[shift..])
        {
            let removed = old.drain(..shift).enumerate();
            found.extend(removed.map(|(at, item)| parent.child(&at.to_string(), false, item, "")));
        }
        let equal_start = old.iter().zip(&new).take_while(|(old, new)| old == new).count();
        while old.len().min(new.len()) > equal_start && old.last() == new.last() {
            old.pop().and(new.pop());
        }
        for index in equal_start..old.len().max(new.len()) {
            let [old, new] = [&old, &new].map(|side| side.get(index).copied().unwrap_or(""));
            let key = if is_wrapper { String::new() } else { index.to_string() };
            parent.child(&key, bracket == b'(', old, new).compare(depth + 1, found);
        }
    }

    /// Compares the fields of a struct, the clauses of a description, or the items of a map or set.
    fn compare_keyed(
        &self,
        old: Vec<&'t str>,
        new: Vec<&'t str>,
        has_fields: bool,
        depth: u32,
        found: &mut Vec<Self>,
    ) {
        let is_single = has_fields && (old.len(), new.len()) == (1, 1);
        let kept = &BTreeSet::from_iter(old.clone()) & &BTreeSet::from_iter(new.clone());
        let mut places = BTreeMap::new();
        let mut pairs = Vec::<(&str, [&str; 2])>::new();
        for (side, all) in [old, new].into_iter().enumerate() {
            for item in all.into_iter().filter(|item| !kept.contains(item)) {
                let (key, value) = entry(item).unwrap_or(("", item));
                let identity = match key {
                    "" if is_single => String::new(),
                    "" if has_fields => item.split(' ').next().unwrap_or(item).to_owned(),
                    "" => sorted(item),
                    key => key.to_owned(),
                };
                let same: &mut (Vec<usize>, usize) = places.entry(identity).or_default();
                // A description may have several clauses with the same first word.
                let place = match same.0.get(same.1) {
                    Some(place) if side == 1 => *place,
                    _ => pairs.len(),
                };
                if side == 0 {
                    same.0.push(place)
                } else {
                    same.1 += 1
                }
                if place == pairs.len() {
                    pairs.push((key, ["", ""]));
                }
                pairs[place].1[side] = value;
            }
        }
        for (key, [old, new]) in pairs {
            self.child(key, has_fields, old, new).compare(depth + 1, found);
        }
    }

    pub(crate) const fn sides(&self) -> [&'t str; 2] {
        [self.old, self.new]
    }

    /// Returns false for a clause of a description.
    pub(crate) fn has_path(&self) -> bool {
        !self.path.is_empty() && !self.field.contains(' ')
    }

    /// Returns true if this change has given the field of `difference` its new text.
    pub(crate) fn explains(&self, difference: &Self) -> bool {
        let is_within = |inner: &str, outer: &str| {
            inner.strip_prefix(outer).is_some_and(|it| it.is_empty() || it.starts_with(['.', '[']))
        };
        is_within(&self.path, &difference.path) || is_within(&difference.path, &self.path)
    }

    /// Returns true if something was removed, or a number went down.
    pub(crate) fn is_loss(&self) -> bool {
        let numbers = self.old.parse::<i128>().ok().zip(self.new.parse().ok());
        self.new.is_empty() || numbers.is_some_and(|(old, new)| old > new)
    }

    /// After a change of another field of the same deep struct, the path is only `.field`.
    fn text(&self, previous: Option<&Self>, names: &BTreeSet<String>) -> String {
        let [mut old, mut new] =
            [self.old, self.new].map(|side| abridged(side, MAX_SIDE_CHARS, names));
        let equal = |a: &str, b: &str| a.chars().zip(b.chars()).take_while(|(a, b)| a == b).count();
        if old == new || equal(&old, &new) > MAX_SIDE_CHARS / 3 {
            // A long leaf is shown from shortly before its first difference.
            let skipped = equal(self.old, self.new).saturating_sub(20);
            let rest = |side: &str| {
                "…".chars().take(skipped).chain(side.chars().skip(skipped)).collect::<String>()
            };
            [old, new] = [self.old, self.new].map(|side| cut(&rest(side), MAX_SIDE_CHARS, names));
        }
        let first_word = old.split_once(' ').map_or("", |it| it.0);
        let label = if first_word.contains(['"', '(', '[', '{']) {
            " ".to_owned()
        } else {
            format!("{first_word} ")
        };
        let parent = &self.path[..self.parent_length];
        let is_sibling =
            parent.len() > 16 && previous.is_some_and(|it| it.path[..it.parent_length] == *parent);
        match (&*readable(&self.path[if is_sibling { parent.len() } else { 0 }..]), &*old, &*new) {
            ("", "", _) => format!("now {new}"),
            ("", _, "") => format!("was {old}"),
            ("", ..) => format!("{old} → {}", new.strip_prefix(&label).unwrap_or(&new)),
            (path, "", _) => format!("{path}: +{new}"),
            (path, _, "") => format!("{path}: -{old}"),
            (path, ..) => format!("{path}: {old} → {new}"),
        }
    }
}

/// Names each changed field. Of many similar changes, gives the first, the last and one with one of `names`.
pub(crate) fn describe(changes: &[Change<'_>], names: &BTreeSet<String>) -> String {
    let mut fields = BTreeMap::<_, Vec<_>>::new();
    for (index, change) in changes.iter().enumerate() {
        let own = change.path.is_empty().then_some(index);
        fields.entry((&change.field, change.is_loss(), own)).or_default().push(index);
    }
    let mut fields = Vec::from_iter(fields.into_values());
    fields.sort();
    let more = fields.drain(fields.len().min(MAX_FIELDS)..).count();
    let mut previous = None;
    let texts = fields.iter().flat_map(|similar| {
        let before = if similar.len() == 1 { previous } else { None };
        previous = similar.last().map(|index| &changes[*index]);
        let mut texts = Vec::from_iter(similar.iter().map(|it| changes[*it].text(before, names)));
        if texts.len() > MAX_SIMILAR {
            let named = texts
                .drain(1..texts.len() - 1)
                .find(|text| names_in(text).any(|name| names.contains(&name)));
            let count = similar.len() - 2 - named.iter().len();
            texts.splice(1..1, named.into_iter().chain([format!("… {count} more")]));
        }
        texts
    });
    Vec::from_iter(texts.chain((more > 0).then(|| format!("… {more} more")))).join(", ")
}
