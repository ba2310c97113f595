//! What a user has said that a program does not need, and the options that would say so for a finding.

use std::collections::BTreeSet;
use std::time::Duration;

use seawall_base::text::pattern::{Case, matches};

use super::change::Effect;
use super::evidence::Evidence;
use super::operation::Operation;

/// Beyond this number, the patterns that a finding suggests are made wider. Beyond the second it suggests `*`.
const NARROW_MAX: usize = 4;
const PATTERNS_MAX: usize = 16;
/// The rest of a longer key is a wildcard in its pattern.
const LETTERS_MAX: usize = 64;

/// The harm that a program can bear.
#[derive(Clone, Debug, Default)]
pub struct Needs {
    /// The patterns of the keys whose writes may be lost.
    pub may_lose: Vec<String>,
    /// The patterns of the keys whose writes may run twice.
    pub may_repeat: Vec<String>,
    /// The longest time that work may take to come back.
    pub recovery_max: Option<Duration>,
}

/// Whether each of these keys matches a pattern. A write without a key, such as FLUSHALL, needs `*`.
pub(super) fn allow<'a>(patterns: &[String], keys: impl Iterator<Item = &'a [u8]>) -> bool {
    let mut keys = keys.peekable();
    patterns.iter().any(|it| it == "*") || keys.peek().is_some() && keys.all(|key| is_matched(patterns, key))
}

fn is_matched(patterns: &[String], key: &[u8]) -> bool {
    patterns.iter().any(|pattern| matches(pattern.as_bytes(), key, Case::Matters))
}

/// The keys that an operation has changed. A pop that names several has changed only the one in its reply.
pub(super) fn changed_keys(operation: &Operation) -> impl Iterator<Item = &[u8]> {
    let keys = || operation.changes.iter().map(|it| &it.key[..]);
    let is_pop =
        operation.name().contains("pop") && operation.changes.iter().all(|it| it.effect == Effect::Takes);
    let named = operation.reply().filter(|_| is_pop).and_then(|reply| reply.as_values()?.first()?.as_bytes());
    let popped = named.filter(|named| keys().any(|key| key == *named));
    keys().filter(move |key| popped.is_none_or(|popped| *key == popped))
}

/// The options that would allow these keys beside the `given` patterns. They are as narrow as a few patterns can be.
pub(super) fn options<'a>(
    evidence: &Evidence<'_>,
    (option, given): (&str, &[String]),
    keys: impl Iterator<Item = &'a [u8]>,
) -> Vec<String> {
    let secrets = &evidence.log.secrets;
    let masked = |key: &[u8]| if secrets.mask(key) == key { pattern_of(key) } else { "*".into() };
    let mut patterns = BTreeSet::from_iter(keys.filter(|key| !is_matched(given, key)).map(masked));
    for parts in (1..patterns.iter().map(|it| depth(it)).max().unwrap_or_default()).rev() {
        if patterns.len() > NARROW_MAX {
            patterns = patterns.iter().map(|it| shortened(it, parts)).collect();
        }
    }
    if !(1..=PATTERNS_MAX).contains(&patterns.len()) || patterns.contains("*") {
        patterns = BTreeSet::from(["*".into()]);
    }
    let separator = |pattern: &str| if pattern.starts_with('-') { '=' } else { ' ' };
    patterns.iter().map(|pattern| format!("{option}{}'{pattern}'", separator(pattern))).collect()
}

/// A pattern for a key and those that differ from it in numbers or IDs. It can stand between single quotes.
fn pattern_of(key: &[u8]) -> String {
    let (letters, mut pattern) =
        (Vec::from_iter(String::from_utf8_lossy(key).chars().take(LETTERS_MAX + 1)), String::new());
    let is_cut = letters.is_empty() || letters.len() > LETTERS_MAX;
    let parts = letters.chunk_by(|one, next| one.is_alphanumeric() && next.is_alphanumeric());
    for part in parts.chain(is_cut.then_some(&['*'][..])) {
        let is_id = part.iter().any(|it| it.is_numeric())
            || part.len() >= 4 && part.iter().all(char::is_ascii_hexdigit);
        let is_plain = part
            .iter()
            .all(|it| it.is_alphabetic() || it.is_ascii_punctuation() && !r"*?[]\'#".contains(*it));
        if is_plain && !is_id {
            pattern.extend(part);
        } else if !pattern.ends_with('*') {
            pattern.push('*');
        }
    }
    pattern
}

/// The number of parts that colons divide a pattern into, without a last `*`.
fn depth(pattern: &str) -> usize {
    pattern.split_inclusive(':').count() - usize::from(pattern == "*" || pattern.ends_with(":*"))
}

/// The pattern with `*` in place of all behind this number of parts.
fn shortened(pattern: &str, parts: usize) -> String {
    match depth(pattern) > parts {
        true => pattern.split_inclusive(':').take(parts).chain(["*"]).collect(),
        false => pattern.into(),
    }
}
