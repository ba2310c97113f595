//! Limits on what rules can make a node hold or do. `docs/limits.md` lists them.

/// The rules of one user, as they are given at once and as they are saved.
const RULES_MAX: usize = 100_000;
const RULES_BYTES_MAX: usize = 4 << 20;
/// Each selector and each rule for commands is applied to the whole command table.
pub(super) const SELECTORS_MAX: usize = 1024;
pub(super) const COMMAND_RULES_MAX: usize = 10_000;
/// A new rule for commands is compared with all others of its selector.
pub(super) const SELECTOR_COMMAND_RULES_MAX: usize = 2048;
/// A login compares all of them.
pub(super) const PASSWORDS_MAX: usize = 4096;
/// The steps of matching for one request.
const STEPS_MAX: usize = 50_000_000;

/// Checks the size of rules before they are read. One word may be a selector with many rules.
pub(super) fn check_words(words: &[impl AsRef<[u8]>]) -> Result<(), &'static str> {
    let words = || words.iter().map(AsRef::as_ref);
    if words().map(<[u8]>::len).sum::<usize>() > RULES_BYTES_MAX {
        return Err("The rules of a user can't be longer than 4 MB");
    }
    let rules = words().map(|word| word.split(u8::is_ascii_whitespace).count());
    if rules.sum::<usize>() > RULES_MAX { Err("A user can't have more than 100000 rules") } else { Ok(()) }
}

/// The work that is left for the decision about one request. When it is used up, nothing more is allowed.
#[derive(Debug)]
pub struct Budget(usize);

impl Default for Budget {
    fn default() -> Self {
        Budget(STEPS_MAX)
    }
}

impl Budget {
    /// Counts steps. False if none are left after them.
    #[inline]
    pub fn spend(&mut self, steps: usize) -> bool {
        self.0 = self.0.saturating_sub(steps);
        self.0 > 0
    }
}
