//! The commands that a selector allows. The last rule that applies to a command decides.

use super::limits::SELECTOR_COMMAND_RULES_MAX;
use super::rules::{SYNTAX, is_word};

/// Whether a command may run.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Allowed {
    /// With any arguments.
    Always,
    /// Only with one of these first arguments, in lower case (`+select|0`). Never, if there is none.
    With(Box<[Vec<u8>]>),
}

/// Rules that begin with `+` or `-`.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct CommandRules {
    begins_with_all: bool,
    /// The rules since `+@all` or `-@all`, in lower case.
    changes: Vec<Vec<u8>>,
}

impl CommandRules {
    pub(super) fn new(is_all: bool) -> CommandRules {
        CommandRules { begins_with_all: is_all, changes: Vec::new() }
    }

    /// Whether every command is allowed, whichever exist.
    pub fn is_all(&self) -> bool {
        self.begins_with_all && self.changes.iter().all(|rule| rule[0] == b'+')
    }

    /// Adds a rule, and drops earlier ones for the same name and for its sub-commands.
    pub(super) fn add(&mut self, rule: &[u8]) -> Result<(), &'static str> {
        if !is_word(rule) {
            return Err(SYNTAX);
        }
        self.changes.retain(|old| !is_within(&old[1..], &rule[1..]));
        if self.changes.len() == SELECTOR_COMMAND_RULES_MAX {
            return Err("A selector can't have more than 2048 rules for commands");
        }
        self.changes.push(rule.to_vec());
        Ok(())
    }

    /// Applies the rules to a command, or to a sub-command with its full name. `is_in` says whether it
    /// belongs to a category.
    pub fn decide(&self, name: &[u8], is_in: impl Fn(&[u8]) -> bool) -> Allowed {
        let (mut is_allowed, mut arguments) = (self.begins_with_all, Vec::new());
        for (adds, named) in self.changes.iter().map(|rule| (rule[0] == b'+', &rule[1..])) {
            if named.strip_prefix(b"@").map_or_else(|| is_within(name, named), &is_in) {
                (is_allowed, arguments) = (adds, Vec::new());
            } else if adds && is_within(named, name) {
                arguments.push(named[name.len() + 1..].to_vec());
            }
        }
        if is_allowed { Allowed::Always } else { Allowed::With(arguments.into()) }
    }

    /// The rules that give these permissions.
    pub fn rules(&self) -> Vec<Vec<u8>> {
        let first = if self.begins_with_all { b"+@all" } else { b"-@all" };
        [&[first.to_vec()], &self.changes[..]].concat()
    }

    pub(super) fn changes(&self) -> &[Vec<u8>] {
        &self.changes
    }

    /// Whether these rules surely allow all that the others do.
    pub(super) fn covers(&self, other: &CommandRules) -> bool {
        let is_none = !other.begins_with_all && other.changes.iter().all(|rule| rule[0] == b'-');
        let mut extended = other.clone();
        extended.unite(self);
        self.is_all() || is_none || extended == *self
    }

    /// Adds the other's last grants. No denial follows them, so the other allows all of their commands.
    pub(super) fn unite(&mut self, other: &CommandRules) {
        let start = other.changes.iter().rposition(|rule| rule[0] == b'-').map_or(0, |at| at + 1);
        // A grant that does not fit is left out.
        other.changes[start..].iter().for_each(|rule| _ = self.add(rule));
    }

    /// After the rules with which both begin come the grants that both have, and then the denials of each.
    pub(super) fn intersect(&mut self, other: &CommandRules) {
        let is_alike = self.begins_with_all == other.begins_with_all;
        let common = self.changes.iter().zip(&other.changes).take_while(|(a, b)| is_alike && a == b).count();
        let (own, theirs) = (self.changes.split_off(common), &other.changes[common..]);
        let grants = match (self.begins_with_all, other.begins_with_all) {
            (true, false) => Vec::from_iter(theirs),
            (false, true) => Vec::from_iter(&own),
            _ => own.iter().filter(|rule| theirs.contains(rule)).collect(),
        };
        let denials = own.iter().chain(theirs).filter(|rule| rule[0] == b'-');
        self.begins_with_all &= other.begins_with_all;
        let mut rules = grants.into_iter().filter(|rule| rule[0] == b'+').chain(denials);
        if rules.any(|rule| self.add(rule).is_err()) {
            *self = CommandRules::new(false);
        }
    }
}

/// Whether a name is `outer`, or begins with `outer|`.
fn is_within(name: &[u8], outer: &[u8]) -> bool {
    matches!(name.strip_prefix(outer), Some([] | [b'|', ..]))
}
