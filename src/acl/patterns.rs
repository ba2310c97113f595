//! The keys or channels that a selector allows.

use super::Ordered;
use super::rules::{SYNTAX, is_word};
use crate::text::pattern::{Case, matches};

/// What a pattern allows, or what a command needs. Commands that only ask whether a key exists, or how large it is, need
/// neither.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Access {
    /// Data of the value are returned or copied.
    pub reads: bool,
    /// The value is changed or deleted.
    pub writes: bool,
}

impl Access {
    /// Reading and writing.
    pub const FULL: Access = Access { reads: true, writes: true };

    #[inline]
    fn covers(self, needed: Access) -> bool {
        (self.reads | !needed.reads) & (self.writes | !needed.writes)
    }

    /// Reads the letters between `%` and `~`.
    pub(super) fn parse(letters: &[u8]) -> Result<Access, &'static str> {
        let letters = letters.to_ascii_uppercase();
        let is_valid = !letters.is_empty() && letters.iter().all(|letter| b"RW".contains(letter));
        is_valid
            .then_some(Access { reads: letters.contains(&b'R'), writes: letters.contains(&b'W') })
            .ok_or(SYNTAX)
    }

    fn prefix(self) -> &'static [u8] {
        match (self.reads, self.writes) {
            (true, false) => b"%R",
            (false, true) => b"%W",
            _ => b"",
        }
    }
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
struct Grant {
    access: Access,
    /// The pattern is a plain text followed by `*`, as most are.
    is_prefix: bool,
}

/// Glob-style patterns, in the order in which they were added.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct Patterns {
    is_all: bool,
    grants: Ordered<Vec<u8>, Grant>,
}

impl Patterns {
    /// Patterns that allow everything, or nothing.
    pub fn new(is_all: bool) -> Patterns {
        Patterns { is_all, ..Patterns::default() }
    }

    /// Whether everything is allowed.
    pub fn is_all(&self) -> bool {
        self.is_all
    }

    pub(super) fn add(&mut self, pattern: &[u8], access: Access) -> Result<(), &'static str> {
        if !is_word(pattern) {
            return Err(SYNTAX);
        }
        let is_plain = |text: &[u8]| !text.iter().any(|byte| b"*?[\\".contains(byte));
        let is_prefix = pattern.strip_suffix(b"*").is_some_and(is_plain);
        let granted = &mut self.grants.entry(pattern.to_vec()).or_insert(Grant { access, is_prefix }).access;
        *granted = Access { reads: granted.reads | access.reads, writes: granted.writes | access.writes };
        Ok(())
    }

    /// Whether one pattern matches the name and allows all that is needed.
    #[inline]
    pub fn allows(&self, name: &[u8], needed: Access) -> bool {
        let fits = |(pattern, grant): (&Vec<u8>, &Grant)| match grant.is_prefix {
            _ if !grant.access.covers(needed) => false,
            true => name.starts_with(&pattern[..pattern.len() - 1]),
            false => matches(pattern, name, Case::Matters),
        };
        self.is_all || self.grants.iter().any(fits)
    }

    /// Whether all names that a pattern matches may be read. As in Redis, only the very same pattern counts.
    pub fn allows_pattern(&self, pattern: &[u8]) -> bool {
        self.is_all || self.grants.get(pattern).is_some_and(|grant| grant.access.reads)
    }

    /// The rules that give these patterns. `sign` is `~` or `&`.
    pub fn rules(&self, sign: u8) -> Vec<Vec<u8>> {
        // No pattern may follow `~*`, so one that `%R~*` and `%W~*` have made stands alone.
        if self.is_all || self.grants.get(&b"*"[..]).is_some_and(|grant| grant.access == Access::FULL) {
            return vec![vec![sign, b'*']];
        }
        self.grants
            .iter()
            .map(|(pattern, grant)| [grant.access.prefix(), &[sign], pattern].concat())
            .collect()
    }
}
