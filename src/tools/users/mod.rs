//! Shared users, which are a part of the data of a server with `acl-shared yes`.
//!
//! | file | what it does |
//! |---|---|
//! | `files` | finds their notes in AOFs |
//! | `asking` | reads them from a server, and checks that a server can take them |

pub mod asking;
pub mod files;

use std::collections::BTreeMap;

/// The rules of each user as ACL LIST writes them, by name. They have hashes of passwords, so they are never printed.
pub type Rules = BTreeMap<Vec<u8>, Vec<u8>>;

/// The request that leaves a user with exactly these rules.
pub fn set_request<'a>(name: &'a [u8], rules: &'a [u8]) -> Vec<&'a [u8]> {
    [b"ACL".as_slice(), b"SETUSER", name, b"reset"].into_iter().chain(words(rules)).collect()
}

/// Whether a change is in force at the primary, and has only not reached one of its replicas yet.
pub fn is_on_its_way(error: &[u8]) -> bool {
    error.starts_with(b"INCOMPLETE ")
}

/// The rule `reset` adds `sanitize-payload`, which is the default.
pub fn are_same(one: &[u8], other: &[u8]) -> bool {
    let counts = |word: &&[u8]| *word != b"sanitize-payload";
    words(one).filter(counts).eq(words(other).filter(counts))
}

fn words(text: &[u8]) -> impl Iterator<Item = &[u8]> {
    text.split(|byte| *byte == b' ')
}

/// The first word, and the rest.
fn split_word(text: &[u8]) -> (&[u8], &[u8]) {
    let first = words(text).next().unwrap_or_default();
    (first, text.get(first.len() + 1..).unwrap_or_default())
}
