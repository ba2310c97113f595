//! Checks a user against the limits.

use super::limits::{COMMAND_RULES_MAX, PASSWORDS_MAX, SELECTORS_MAX, check_words};
use super::user::User;

impl User {
    /// The checks that are cheap enough to follow each rule.
    pub(super) fn check_counts(&self, passwords: usize) -> Result<(), &'static str> {
        if self.further.len() > SELECTORS_MAX {
            return Err("A user can't have more than 1024 selectors");
        }
        if passwords > PASSWORDS_MAX { Err("A user can't have more than 4096 passwords") } else { Ok(()) }
    }

    /// Checks the user as it would be saved, so that a saved user can always be loaded.
    pub(super) fn check_size(&self) -> Result<(), &'static str> {
        if self.selectors().map(|selector| selector.commands.changes().len()).sum::<usize>()
            > COMMAND_RULES_MAX
        {
            return Err("A user can't have more than 10000 rules for commands");
        }
        check_words(&self.line(b"")[2..])
    }

    /// An estimate of the memory of a user with this name, with the tables that the engine makes for its
    /// selectors.
    pub fn memory_bytes(&self, name: &[u8]) -> usize {
        const RULE_BYTES: usize = 64;
        const SELECTOR_BYTES: usize = 1536;
        const DATABASE_BYTES: usize = 16;
        let databases: usize =
            self.selectors().filter_map(|selector| Some(selector.databases.as_ref()?.len())).sum();
        let rules: usize = self.line(name).iter().map(|word| word.len() + RULE_BYTES).sum();
        rules + self.selectors().count() * SELECTOR_BYTES + databases * DATABASE_BYTES
    }
}
