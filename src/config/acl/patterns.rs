//! The keys or channels that a selector allows.

use seawall_base::text::pattern::{Case, matches_while};

use super::Ordered;
use super::limits::Budget;
use super::rules::{SYNTAX, is_word};

/// Comparing this much of a prefix costs about as much as one step of a glob.
const PREFIX_STEP_BYTES: usize = 64;

/// What a pattern allows, or what a command needs. Commands that only ask whether a key exists, or how large
/// it is, need neither.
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
    /// If the pattern is a plain text followed by `*`, as most are.
    prefix: Option<Head>,
}

impl Grant {
    #[inline]
    fn fits(self, pattern: &[u8], name: &[u8], budget: &mut Budget) -> bool {
        match self.prefix {
            Some(head) => head.begins(name, &pattern[..pattern.len() - 1]),
            None => matches_while(pattern, name, Case::Matters, |steps| budget.spend(steps)),
        }
    }
}

/// The first eight bytes of a prefix, to be compared in one step.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
struct Head {
    bytes: u64,
    mask: u64,
}

impl Head {
    fn of(prefix: &[u8]) -> Head {
        let word = |byte: fn(u8) -> u8| {
            u64::from_le_bytes(std::array::from_fn(|at| prefix.get(at).copied().map_or(0, byte)))
        };
        Head { bytes: word(|byte| byte), mask: word(|_| u8::MAX) }
    }

    /// Whether a name begins with the prefix whose head this is.
    #[inline]
    fn begins(self, name: &[u8], prefix: &[u8]) -> bool {
        match name.first_chunk() {
            Some(first) if u64::from_le_bytes(*first) & self.mask != self.bytes => false,
            Some(first) if prefix.len() <= first.len() => true,
            _ => name.starts_with(prefix),
        }
    }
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
        let prefix = pattern.strip_suffix(b"*").filter(|text| is_plain(text)).map(Head::of);
        let granted = &mut self.grants.entry(pattern.to_vec()).or_insert(Grant { access, prefix }).access;
        *granted = Access { reads: granted.reads | access.reads, writes: granted.writes | access.writes };
        Ok(())
    }

    /// Whether each of the other patterns is here, with at least its access.
    pub(super) fn covers(&self, other: &Patterns) -> bool {
        let has = |(pattern, theirs): (&Vec<u8>, &Grant)| {
            self.grants.get(pattern).is_some_and(|own| own.access.covers(theirs.access))
        };
        self.is_all || !other.is_all && other.grants.iter().all(has)
    }

    /// Keeps the patterns that both list, with the access that both give.
    pub(super) fn intersect(&mut self, other: &Patterns) {
        self.grants.retain(|pattern, Grant { access, .. }| {
            let Some(theirs) = other.grants.get(pattern).map(|it| it.access) else { return false };
            *access = Access { reads: access.reads & theirs.reads, writes: access.writes & theirs.writes };
            access.reads | access.writes
        });
    }

    /// Adds the patterns that the other lists.
    pub(super) fn unite(&mut self, other: &Patterns) {
        // Each pattern was accepted before.
        other.grants.iter().for_each(|(pattern, grant)| _ = self.add(pattern, grant.access));
    }

    /// Whether one pattern matches the name and allows all that is needed.
    #[inline]
    pub fn allows(&self, name: &[u8], needed: Access) -> bool {
        self.allows_within(name, needed, &mut Budget::default())
    }

    /// [`Patterns::allows`] for one of several names of a request. False if the budget does not suffice.
    #[inline]
    pub fn allows_within(&self, name: &[u8], needed: Access, budget: &mut Budget) -> bool {
        if self.is_all {
            return true;
        }
        for (pattern, grant) in &self.grants {
            if !budget.spend(1 + pattern.len() / PREFIX_STEP_BYTES) {
                return false;
            }
            if grant.access.covers(needed) && grant.fits(pattern, name, budget) {
                return true;
            }
        }
        false
    }

    /// Whether all names that a pattern matches may be read. As in Redis, only the very same pattern counts.
    pub fn allows_pattern(&self, pattern: &[u8]) -> bool {
        self.is_all || self.grants.get(pattern).is_some_and(|grant| grant.access.reads)
    }

    /// Whether one pattern allows all names that begin with a prefix: it matches the prefix, and ends with a wildcard.
    #[doc(hidden)]
    pub fn allows_prefix(&self, prefix: &[u8], needed: Access, budget: &mut Budget) -> bool {
        let mut open =
            self.grants.iter().filter(|(it, grant)| ends_with_wildcard(it) && grant.access.covers(needed));
        self.is_all || open.any(|(it, grant)| grant.fits(it, prefix, budget))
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

/// Whether the last byte is a `*` that is neither escaped nor within brackets.
fn ends_with_wildcard(pattern: &[u8]) -> bool {
    let Some(rest) = pattern.strip_suffix(b"*") else { return false };
    let last = |wanted: &[u8]| rest.iter().rposition(|byte| wanted.contains(byte));
    let is_closed = |at: usize| at > 0 && rest[at] == b']' && !b"\\-".contains(&rest[at - 1]);
    let is_escaped = rest.iter().rev().take_while(|byte| **byte == b'\\').count() % 2 == 1;
    !is_escaped && (last(b"[").is_none() || last(b"[]").is_some_and(is_closed))
}

#[cfg(all(test, not(miri)))]
mod tests {
    use super::{Access, Patterns};

    proptest::proptest! {
        #[test]
        fn a_prefix_of_any_length_allows_the_names_that_begin_with_it(both in "[ab]{0,10}", prefix in "[ab]{0,2}", name in "[ab\0]{0,9}") {
            let mut patterns = Patterns::default();
            patterns.add(format!("{both}{prefix}*").as_bytes(), Access::FULL).unwrap();
            assert_eq!(patterns.allows(format!("{both}{name}").as_bytes(), Access::FULL), name.starts_with(&prefix));
        }
    }
}
