//! What a user has said that a program does not need, and the options that would say so for a finding.

use std::collections::BTreeSet;
use std::time::Duration;

use seawall_base::text::pattern::{Case, matches};

use super::change::Effect;
use super::evidence::Evidence;
use super::operation::Operation;
use crate::request;

/// A finding suggests at most this number of patterns.
const PATTERNS_MAX: usize = 4;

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
    let pattern_of = |key: &[u8]| if secrets.mask(key) == key { request::pattern(key) } else { "*".into() };
    let mut patterns = BTreeSet::from_iter(keys.filter(|key| !is_matched(given, key)).map(pattern_of));
    while patterns.len() > PATTERNS_MAX {
        let longest = patterns.iter().map(|it| depth(it)).max().unwrap_or_default();
        patterns = patterns.iter().map(|it| shortened(it, longest.saturating_sub(1))).collect();
    }
    if patterns.is_empty() || patterns.contains("*") {
        patterns = BTreeSet::from(["*".into()]);
    }
    patterns.iter().map(|pattern| format!("{option} '{pattern}'")).collect()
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
