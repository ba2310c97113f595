//! Code and docs use the words of the field.

use std::path::Path;

use super::require_none;
use super::source::files;

/// Words that the project does not use, and what to write instead.
const REPLACED: &[(&str, &str)] = &[
    ("append log", "AOF"),
    ("dump file", "RDB file"),
    ("begin anew", "full resync"),
    ("begins anew", "full resync"),
    ("began anew", "full resync"),
    ("past its deadline", "expired"),
    ("set_deadline", "set_expiry"),
    ("key's deadline", "expiry"),
    ("primary's history", "replication stream"),
    ("planted", "injected"),
    ("whoever", "the name of the thing"),
    ("see the module", "a sentence that says it"),
];

#[test]
fn the_words_are_those_of_the_field() {
    let root = Path::new(env!("CARGO_MANIFEST_DIR"));
    let code = ["src", "sim", "jepsen", "tests"].iter().flat_map(|folder| files(&root.join(folder), "rs"));
    let pages = files(&root.join("docs"), "md").into_iter().chain([root.join("README.md")]);
    let mut breaches = Vec::new();
    for path in code.chain(pages).filter(|path| !path.ends_with("purity/words.rs")) {
        let text = std::fs::read_to_string(&path).expect("it is text").to_lowercase();
        for (number, line) in text.lines().enumerate() {
            let found = REPLACED.iter().find(|(word, _)| line.contains(word));
            breaches.extend(found.map(|(word, better)| {
                format!("{}:{}: not \"{word}\" but {better}", path.display(), number + 1)
            }));
        }
    }
    require_none(breaches);
}
