//! A place in a program's traffic, such as the third LPUSH to a key. Unlike a time, it is the same in each run.

use std::fmt;
use std::ops::RangeInclusive;

use seawall_base::text::pattern::{Case, matches};

use crate::request::{self, SCRIPT_PREFIX, Shape};
use crate::session::Words;

/// Stands for each command that may write.
const WRITE: &str = "write";
/// Stands for each command that uses data or channels.
const ANY: &str = "any";

/// `COMMAND [KEY-PATTERN] [#N | #N-M | #N-]`
#[derive(Clone, Debug, PartialEq)]
pub(super) struct Position {
    pub shape: Shape,
    /// Which of the matching commands are meant, counted from 1 over all connections.
    pub counts: RangeInclusive<u64>,
}

impl Position {
    pub fn of_write(count: u64) -> Position {
        Position { shape: Shape { name: WRITE.into(), key: None }, counts: count..=count }
    }

    pub fn of_any(count: u64) -> Position {
        Position { shape: Shape { name: ANY.into(), key: None }, counts: count..=count }
    }

    pub fn parse(words: &[&str]) -> Result<Position, String> {
        let (words, counts) = match words {
            [before @ .., last] if last.starts_with('#') => (before, counts(&last[1..])),
            _ => (words, Some(1..=1)),
        };
        let counts = counts.ok_or("a count is #3, #3-5 or #3-, and the first command is #1")?;
        let ([name] | [name, _]) = words else {
            return Err("a position is COMMAND [KEY-PATTERN] [#N], such as LPUSH jobs:* #3".into());
        };
        Ok(Position {
            shape: Shape { name: command_name(name)?, key: words.get(1).map(|key| (*key).into()) },
            counts,
        })
    }

    /// Whether this command is counted.
    pub fn matches(&self, words: &Words) -> bool {
        let is_named = match (&*self.shape.name, self.shape.name.strip_prefix(SCRIPT_PREFIX)) {
            (WRITE, _) => request::may_write(words),
            (ANY, _) => request::uses_data(words),
            (_, Some(digits)) => request::script_of(words).is_some_and(|digest| digest.starts_with(digits)),
            (name, None) => words[0].eq_ignore_ascii_case(name.as_bytes()),
        };
        let has_key = |pattern: &String| {
            request::keys(words).iter().any(|key| matches(pattern.as_bytes(), key, Case::Matters))
        };
        is_named && self.shape.key.as_ref().is_none_or(has_key)
    }
}

fn counts(text: &str) -> Option<RangeInclusive<u64>> {
    let (first, last) = text.split_once('-').unwrap_or((text, text));
    let counts = first.parse().ok()?..=if last.is_empty() { u64::MAX } else { last.parse().ok()? };
    (*counts.start() > 0 && !counts.is_empty()).then_some(counts)
}

fn command_name(word: &str) -> Result<String, String> {
    match word.to_ascii_lowercase() {
        name if name == WRITE || name == ANY || name.starts_with(SCRIPT_PREFIX) => Ok(name),
        name if name == "sentinel" || request::row(&vec![word.into()]).is_some() => {
            Ok(name.to_ascii_uppercase())
        }
        _ => Err(format!("{word:?} is no command, and neither {WRITE}, {ANY} nor {SCRIPT_PREFIX}SHA1")),
    }
}

impl fmt::Display for Position {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.shape.name)?;
        self.shape.key.iter().try_for_each(|key| write!(f, " {key}"))?;
        match (*self.counts.start(), *self.counts.end()) {
            (first, u64::MAX) => write!(f, " #{first}-"),
            (first, last) if first == last => write!(f, " #{first}"),
            (first, last) => write!(f, " #{first}-{last}"),
        }
    }
}
