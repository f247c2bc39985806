//! Keeps a list of the items that a release would promise, so that each new one shows in a diff. `INTERREGNUM_BLESS=1` rewrites it.

use crate::tree::{self, files, root, rust_files_under};
use std::collections::{BTreeMap, BTreeSet};
use std::{env, fs};

const LIST: &str = "tests/tidy/public-items.txt";

/// The names of the items of a crate, each with the names of its methods and constants.
type Items<'t> = BTreeMap<&'t str, BTreeSet<&'t str>>;

#[test]
fn the_list_of_public_items_is_current() {
    let mut list = String::new();
    for manifest in files() {
        let Some(folder) = manifest.path.strip_suffix("Cargo.toml") else { continue };
        if tree::file(&format!("{folder}src/lib.rs")).is_none()
            || manifest.text.contains("publish = false")
            || folder.starts_with("tests/")
        {
            continue;
        }
        let mut items = Items::new();
        let mut internal = Vec::new();
        for file in rust_files_under(&format!("{folder}src")) {
            if file.path.ends_with("/internal.rs") {
                internal.extend(file.text.split("pub use ").skip(1).flat_map(exported_names));
            } else {
                add_items(&file.text, &mut items);
            }
        }
        list += &format!("[{folder}src]\n");
        for (name, members) in items {
            if !internal.contains(&name) {
                list += &Vec::from_iter([name].into_iter().chain(members)).join(" ");
                list += "\n";
            }
        }
    }
    if env::var_os("INTERREGNUM_BLESS").is_some() {
        fs::write(root().join(LIST), &list).unwrap();
    }
    let stored = fs::read_to_string(root().join(LIST)).unwrap();
    let known = BTreeSet::from_iter(stored.lines());
    let changed = Vec::from_iter(list.lines().filter(|line| !known.contains(line)));
    assert!(
        list == stored,
        "The public items differ from {LIST}. An item that only another crate of this project needs belongs in the \
         module `internal`. If users need it, INTERREGNUM_BLESS=1 rewrites the list. These lines are new:\n{}",
        changed.join("\n")
    );
}

/// Adds the public items of a file that the documentation shows. It relies on the layout that `rustfmt` gives.
fn add_items<'t>(code: &'t str, items: &mut Items<'t>) {
    let mut owner = None;
    let mut is_in_trait = false;
    let mut is_hidden = false;
    for line in code.lines() {
        let text = line.trim_start();
        if text.starts_with("//") || text.starts_with("#[") {
            is_hidden |= text == "#[doc(hidden)]";
            continue;
        }
        let declaration = text.strip_prefix("pub ").or(is_in_trait.then_some(text));
        let name = declaration.and_then(declared_name).filter(|_| !is_hidden);
        if line.starts_with("impl") {
            owner = implemented_type(line).filter(|_| !is_hidden);
        } else if line == "}" {
            owner = None;
            is_in_trait = false;
        } else if let Some(name) = name {
            match owner {
                Some(owner) => _ = items.entry(owner).or_default().insert(name),
                None => _ = items.entry(name).or_default(),
            }
            if line.starts_with("pub trait") && !line.ends_with('}') {
                owner = Some(name);
                is_in_trait = true;
            }
        }
        is_hidden = false;
    }
}

/// Takes the text after `pub use`.
fn exported_names(text: &str) -> Vec<&str> {
    let path = text.split(';').next().unwrap();
    let names = path.rsplit("::").next().unwrap();
    names.split(['{', ',', '}']).map(str::trim).collect()
}

fn first_word(text: &str) -> Option<&str> {
    text.split(|c: char| !c.is_alphanumeric() && c != '_').next().filter(|word| !word.is_empty())
}

fn declared_name(declaration: &str) -> Option<&str> {
    let keywords = [
        "const fn ",
        "async fn ",
        "fn ",
        "struct ",
        "enum ",
        "trait ",
        "type ",
        "const ",
        "static ",
    ];
    first_word(keywords.iter().find_map(|keyword| declaration.strip_prefix(keyword))?)
}

/// Returns the first name after `impl` and its parameters.
fn implemented_type(line: &str) -> Option<&str> {
    let mut depth = 0;
    for (at, character) in line.char_indices() {
        depth += i32::from(character == '<') - i32::from(character == '>');
        if depth == 0 && character == ' ' {
            return first_word(&line[at + 1..]);
        }
    }
    None
}

#[test]
fn methods_belong_to_their_types_and_hidden_items_are_left_out() {
    let code = "pub struct A;
impl<M: B<C>> A {
    pub const fn shown() {}
    #[doc(hidden)]
    #[must_use]
    pub fn hidden() {}
    pub(crate) fn private() {}
}
pub trait T {
    fn required();
}
pub fn free() {}";
    let mut items = Items::new();
    add_items(code, &mut items);
    assert_eq!(format!("{items:?}"), r#"{"A": {"shown"}, "T": {"required"}, "free": {}}"#);
}
