//! A user: whether and how clients log in, and what they may do then.

use super::Ordered;
use super::limits::check_words;
use super::password::PasswordHash;
use super::rules::{self, Grammar, Known, RuleError};
use super::selector::Selector;

/// The name of the user that clients are until they give another.
pub const DEFAULT: &[u8] = b"default";

/// A user without its name. By default it is disabled and has no permissions.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct User {
    /// Clients can log in. Those that have done so stay if this is turned off.
    pub is_on: bool,
    /// Any password fits (`nopass`).
    pub takes_any_password: bool,
    passwords: Ordered<PasswordHash, ()>,
    /// `sanitize-payload` or its opposite. It is only shown, since every payload is checked.
    payload_flag: Option<&'static str>,
    /// The permissions that stand outside parentheses.
    pub root: Selector,
    /// Those that stand in parentheses.
    pub further: Vec<Selector>,
}

impl User {
    /// A user to which no rule has been applied.
    pub fn new(grammar: Grammar<'_>) -> User {
        User { root: Selector::new(grammar), ..User::default() }
    }

    /// A user that needs no password and may do everything.
    pub fn unrestricted() -> User {
        User { is_on: true, takes_any_password: true, root: Selector::unrestricted(), ..User::default() }
    }

    /// The user after these rules.
    pub fn with(mut self, words: &[&[u8]], grammar: Grammar<'_>) -> Result<User, RuleError> {
        let too_large =
            |reason| RuleError { number: words.len(), rule: b"...".to_vec(), reason: Some(reason) };
        check_words(words).map_err(too_large)?;
        let mut rest = words;
        while let Some(first) = rest.first() {
            let number = words.len() - rest.len() + 1;
            let refused = |rule: &[u8], reason| RuleError { number, rule: rule.to_vec(), reason };
            let rule = rules::take(&mut rest).ok_or_else(|| refused(first, None))?;
            self.apply(&rule, grammar).map_err(|reason| refused(&rule, Some(reason)))?;
            self.check_counts(self.passwords.len()).map_err(too_large)?;
        }
        self.check_size().map_err(too_large)?;
        Ok(self)
    }

    fn apply(&mut self, rule: &[u8], grammar: Grammar<'_>) -> Result<(), &'static str> {
        match rule.to_ascii_lowercase().as_slice() {
            b"" => {}
            b"on" => self.is_on = true,
            b"off" => self.is_on = false,
            b"nopass" => self.reset_passwords(true),
            b"resetpass" => self.reset_passwords(false),
            b"sanitize-payload" => self.payload_flag = Some("sanitize-payload"),
            b"skip-sanitize-payload" => self.payload_flag = Some("skip-sanitize-payload"),
            [b'r', b'o', b'l', b'e', b':' | b'=', ..] => {
                return Err("Roles can only be given in files, and only to users");
            }
            b"clearselectors" => self.further.clear(),
            b"reset" => *self = User { payload_flag: Some("sanitize-payload"), ..User::new(grammar) },
            _ => self.apply_prefixed(rule, grammar)?,
        }
        Ok(())
    }

    fn apply_prefixed(&mut self, rule: &[u8], grammar: Grammar<'_>) -> Result<(), &'static str> {
        match rule {
            [b'>', password @ ..] => self.add_password(PasswordHash::of(password)),
            [b'#', hash @ ..] => self.add_password(PasswordHash::from_hex(hash)?),
            [b'<', password @ ..] => self.remove_password(PasswordHash::of(password))?,
            [b'!', hash @ ..] => self.remove_password(PasswordHash::from_hex(hash)?)?,
            [b'(', rules @ .., b')'] => self.further.push(Selector::parse(rules, grammar)?),
            _ => self.root.apply(rule, grammar)?,
        }
        Ok(())
    }

    /// Removes all passwords. Then any password fits, or none.
    pub fn reset_passwords(&mut self, takes_any: bool) {
        (self.takes_any_password, self.passwords) = (takes_any, Ordered::default());
    }

    /// Adds a password. From then on one is needed.
    pub fn add_password(&mut self, hash: PasswordHash) {
        self.takes_any_password = false;
        self.passwords.insert(hash, ());
    }

    fn remove_password(&mut self, hash: PasswordHash) -> Result<(), &'static str> {
        self.passwords
            .shift_remove(&hash)
            .ok_or("The password you are trying to remove from the user does not exist")
    }

    /// Its passwords, in the order in which they were added.
    pub fn passwords(&self) -> impl Iterator<Item = PasswordHash> {
        self.passwords.keys().copied()
    }

    /// Whether this is one of its passwords. The time taken does not depend on their values.
    pub fn has_password(&self, given: PasswordHash) -> bool {
        given.is_among(self.passwords())
    }

    /// [`User::has_password`] for a hash that no client is guessing, which takes one lookup.
    #[doc(hidden)]
    pub fn lists_password(&self, hash: PasswordHash) -> bool {
        self.passwords.contains_key(&hash)
    }

    #[doc(hidden)]
    pub fn retain_passwords(&mut self, is_kept: impl Fn(PasswordHash) -> bool) {
        self.passwords.retain(|hash, ()| is_kept(*hash));
    }

    /// Whether clients log in with any password.
    pub fn is_open(&self) -> bool {
        self.is_on && self.takes_any_password
    }

    /// All its selectors, the root first.
    pub fn selectors(&self) -> impl Iterator<Item = &Selector> {
        [&self.root].into_iter().chain(&self.further)
    }

    /// Checks rules that were read before the commands were known.
    pub fn check(&self, known: Known<'_>) -> Result<(), RuleError> {
        self.selectors().flat_map(|selector| selector.commands.changes()).try_for_each(|rule| {
            known(rule).map_err(|reason| RuleError { number: 0, rule: rule.clone(), reason: Some(reason) })
        })
    }

    /// The flags that ACL GETUSER shows.
    pub fn flags(&self) -> Vec<&'static str> {
        let state = Some(if self.is_on { "on" } else { "off" });
        [state, self.takes_any_password.then_some("nopass"), self.payload_flag]
            .into_iter()
            .flatten()
            .collect()
    }

    /// The words of the `user` line that gives this user. None has a space.
    pub fn line(&self, name: &[u8]) -> Vec<Vec<u8>> {
        let mut words = vec![b"user".to_vec(), name.to_vec()];
        words.extend(self.flags().into_iter().map(Vec::from));
        words.extend(self.passwords().map(|hash| format!("#{hash}").into_bytes()));
        words.extend(self.root.rules());
        for text in self.further.iter().map(Selector::text) {
            words.extend(text.split(|byte| *byte == b' ').map(<[u8]>::to_vec));
        }
        words
    }
}
