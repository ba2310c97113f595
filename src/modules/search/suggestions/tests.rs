//! Completions over several pages, against a scan that computes edit distances.

use std::collections::BTreeMap;

use proptest::prelude::*;
use seawall_base::protocol::reply::{Reply, Version};
use seawall_engine::LongRead;

use super::{Completion, Entry, Options, Suggestions};

/// Whether a beginning of the text is within this many edits of what was typed.
fn fits(text: &[char], typed: &[char], edits: u8) -> bool {
    let ([first, rest @ ..], [wanted, untried @ ..]) = (text, typed) else {
        return typed.len() <= edits.into();
    };
    let edited = [(rest, untried), (text, untried), (rest, typed)];
    first == wanted && fits(rest, untried, edits)
        || edits > 0 && edited.iter().any(|it| fits(it.0, it.1, edits - 1))
}

fn lower(text: &str) -> Vec<char> {
    text.to_lowercase().chars().collect()
}

fn completed(all: &Suggestions, typed: &str, is_fuzzy: bool, most: usize) -> Vec<String> {
    let (mut out, options) = (Vec::new(), Options { most, is_fuzzy, ..Options::default() });
    let mut completion = Completion::new(all.clone(), typed.as_bytes(), options);
    while !completion.step(&mut Reply::new(&mut out, Version::Resp2)) {}
    String::from_utf8(out).unwrap().lines().skip(2).step_by(2).map(String::from).collect()
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(4))]

    #[test]
    fn skipped_pages_have_no_completion(
        changes in prop::collection::vec((prop::string::string_regex("[aé]{0,3}[aAbéè]{1,5}").unwrap(), -2..12i32), 3000),
        queries in prop::collection::vec(("[aAbéè]{0,4}", any::<bool>()), 12),
    ) {
        let (mut all, mut model) = (Suggestions::default(), BTreeMap::new());
        for (text, power) in &changes {
            if *power < 0 {
                prop_assert_eq!(all.remove(text.as_bytes()), model.remove(text).is_some());
            } else {
                // Scores differ much between pages, so that some are too low.
                let score = if text.starts_with("aa") { 1 << power } else { power - 2 };
                all.add(Entry::new(text.as_bytes(), score as f32, b"").unwrap(), true);
                model.insert(text, lower(text));
            }
        }
        for (typed, is_fuzzy) in queries {
            let (mut found, characters) = (completed(&all, &typed, is_fuzzy, usize::MAX), lower(&typed));
            prop_assert_eq!(completed(&all, &typed, is_fuzzy, 3), &found[..found.len().min(3)]);
            found.sort();
            let expected = model.iter().filter(|it| fits(it.1, &characters, is_fuzzy.into())).map(|it| *it.0);
            prop_assert!(expected.eq(&found), "{typed}");
        }
    }
}
