//! Valkey's roles: lines `role NAME RULE...`, which `user` lines name.
//!
//! A role exists only while files are read. Its users get its permissions as selectors of their own.
use std::collections::{BTreeMap, BTreeSet};

use super::error::ConfigError;
use super::user_lines::{Home, UserLine};
use crate::acl::{Grammar, Selector, User};

/// The selectors of each role, as rules.
pub(super) struct Roles<'a>(BTreeMap<&'a [u8], Vec<Vec<u8>>>);

impl<'a> Roles<'a> {
    pub fn read(lines: &'a [UserLine], grammar: Grammar<'_>) -> Result<Self, ConfigError> {
        let mut roles = BTreeMap::new();
        for line in lines.iter().filter(|line| line.home == Home::Role) {
            let selectors = selectors(line, grammar).map_err(|reason| line.place.error(reason))?;
            if roles.insert(line.name.as_slice(), selectors).is_some() {
                return Err(line.place.error(format!("Duplicate role '{}' found", line.name.escape_ascii())));
            }
        }
        Ok(Roles(roles))
    }

    /// The rules of a user, with selectors in place of its roles.
    pub fn expand<'r>(&'r self, rules: &'r [Vec<u8>]) -> Result<Vec<&'r [u8]>, String> {
        let mut names = BTreeSet::new();
        let mut own: Vec<&[u8]> =
            rules.iter().map(Vec::as_slice).filter(|rule| !apply(rule, &mut names)).collect();
        for name in names {
            let selectors =
                self.0.get(name).ok_or_else(|| format!("Role '{}' does not exist", name.escape_ascii()))?;
            own.extend(selectors.iter().map(Vec::as_slice));
        }
        Ok(own)
    }
}

fn selectors(line: &UserLine, grammar: Grammar<'_>) -> Result<Vec<Vec<u8>>, String> {
    let rules: Vec<&[u8]> = line.rules.iter().map(Vec::as_slice).collect();
    let role = User::new(grammar).with(&rules, grammar).map_err(|e| e.message())?;
    if role.is_on || role.takes_any_password || role.passwords().next().is_some() {
        return Err("A role can't have passwords, or be turned on".to_owned());
    }
    Ok(role.selectors().map(Selector::text).collect())
}

/// Applies a rule to the names of a user's roles. True if the rule has no other meaning.
fn apply<'r>(rule: &'r [u8], names: &mut BTreeSet<&'r [u8]>) -> bool {
    let after = |start: &[u8]| {
        rule.split_at_checked(start.len()).filter(|(head, _)| head.eq_ignore_ascii_case(start))
    };
    if let Some((_, list)) = after(b"role=") {
        *names = list.split(|byte| *byte == b',').collect();
    } else if let Some((_, name)) = after(b"role:") {
        names.insert(name);
    } else if rule.eq_ignore_ascii_case(b"resetroles") {
        names.clear();
    } else {
        if rule.eq_ignore_ascii_case(b"reset") {
            names.clear();
        }
        return false;
    }
    true
}
