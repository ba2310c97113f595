//! What reading a list of rules depends on, and how it fails.

use std::borrow::Cow;

/// The reason for a rule that has no meaning.
pub const SYNTAX: &str = "Syntax error";

/// Checks that a rule such as `+get` or `-@admin`, in lower case, names something that exists.
pub type Known<'a> = &'a dyn Fn(&[u8]) -> Result<(), &'static str>;

/// What the meaning of rules depends on.
#[derive(Clone, Copy)]
pub struct Grammar<'a> {
    /// New users and selectors may use all channels (`acl-pubsub-default`).
    pub grants_channels: bool,
    /// The commands and categories that exist.
    pub known: Known<'a>,
}

/// A rule that was refused.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct RuleError {
    /// Its position in the list, from 1.
    pub number: usize,
    /// Its text, which may be a password.
    pub rule: Vec<u8>,
    /// What is wrong with it. `None` if it begins a selector that does not end.
    pub reason: Option<&'static str>,
}

impl RuleError {
    /// The reply to ACL SETUSER.
    pub fn reply(&self) -> String {
        let rule = String::from_utf8_lossy(&self.rule);
        match self.reason {
            Some(reason) => format!("ERR Error in ACL SETUSER modifier '{rule}': {reason}"),
            None => format!("ERR Unmatched parenthesis in acl selector starting at '{rule}'."),
        }
    }

    /// The message about a line of a file. A word that is not understood may be a password that lacks its
    /// `>`, so only rules for commands are repeated.
    pub fn message(&self) -> String {
        match (self.reason, self.rule.first()) {
            (None, _) => "Unmatched parenthesis in selector definition".to_owned(),
            _ if self.rule == b"#" => "Put comments on a line of their own".to_owned(),
            (Some(reason), Some(b'+' | b'-')) => {
                format!("Error in applying operation '{}': {reason}", self.rule.escape_ascii())
            }
            (Some(reason), _) => format!("Error in rule {} of the user declaration: {reason}", self.number),
        }
    }
}

/// Whether a name or pattern can stand in an ACL file, which has no quotes.
pub fn is_word(text: &[u8]) -> bool {
    !text.iter().any(|byte| byte.is_ascii_whitespace() || b"\0\x0b".contains(byte))
}

/// Takes the first rule from the words. A selector may be spread over several of them; `None` if it does not
/// end.
pub(super) fn take<'a>(words: &mut &[&'a [u8]]) -> Option<Cow<'a, [u8]>> {
    if !words.first()?.starts_with(b"(") {
        return words.split_off_first().map(|word| Cow::Borrowed(*word));
    }
    let last = words.iter().position(|word| word.ends_with(b")"))?;
    Some(words.split_off(..=last)?.join(&b' ').into())
}
