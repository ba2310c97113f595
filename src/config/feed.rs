//! The typed fields of the parameters of the change feed.

use seawall_base::text::pattern::{Case, matches};

use super::key_events::key_events;
use super::parameter_value::ParameterValue;

/// The values of `change-feed-policy`. The first is the default.
pub(crate) const POLICIES: &[&str] = &["drop-oldest", "refuse-writes"];
const OFF: &[u8] = b"off";
const SYNTAX: &str = "it must be 'off', or key patterns such as ~order:*, and then optionally events such as +del or -expire. In a pattern, write ? for a space";

#[doc(hidden)]
#[derive(Clone, Debug, Default, PartialEq)]
pub struct FeedSettings {
    pub rules: FeedRules,
    pub max_bytes: u64,
    pub policy: FeedPolicy,
}

/// What happens when the feed has reached its limit, and its oldest entries are not acknowledged.
#[doc(hidden)]
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum FeedPolicy {
    #[default]
    DropOldest,
    RefuseWrites,
}

impl ParameterValue for FeedPolicy {
    fn show(&self) -> Vec<u8> {
        POLICIES[*self as usize].into()
    }

    fn read(&mut self, text: &[u8]) -> bool {
        let found =
            [FeedPolicy::DropOldest, FeedPolicy::RefuseWrites].into_iter().find(|it| it.show() == text);
        found.map(|policy| *self = policy).is_some()
    }
}

/// The value of `change-feed`: which changes get an entry.
#[doc(hidden)]
#[derive(Clone, Debug, Default, PartialEq)]
pub struct FeedRules {
    text: Vec<u8>,
    keys: Vec<KeyPattern>,
    /// If there are any, other events get no entry.
    included: Vec<Vec<u8>>,
    excluded: Vec<Vec<u8>>,
}

/// A glob pattern, split before its first special character. The prefix decides about most keys.
#[derive(Clone, Debug, PartialEq)]
struct KeyPattern {
    prefix: Vec<u8>,
    rest: Vec<u8>,
}

impl KeyPattern {
    fn new(pattern: &[u8]) -> KeyPattern {
        let (prefix, rest) = pattern.split_at(pattern.iter().take_while(|it| !b"*?[\\".contains(it)).count());
        KeyPattern { prefix: prefix.to_vec(), rest: rest.to_vec() }
    }

    fn matches(&self, key: &[u8]) -> bool {
        let fits = |rest| self.rest == b"*" || matches(&self.rest, rest, Case::Matters);
        key.strip_prefix(&self.prefix[..]).is_some_and(fits)
    }
}

impl FeedRules {
    /// Reads the rules. It accepts any name of an event, since stored rules may come from a later version.
    pub fn parse(text: &[u8]) -> Option<FeedRules> {
        let mut rules = FeedRules { text: text.to_vec(), ..FeedRules::default() };
        if text.is_empty() || text == OFF {
            return Some(rules);
        }
        for word in text.split(|byte| *byte == b' ') {
            match word {
                [b'~', pattern @ ..] if !pattern.is_empty() => rules.keys.push(KeyPattern::new(pattern)),
                [b'+', event @ ..] => rules.included.push(event.to_vec()),
                [b'-', event @ ..] => rules.excluded.push(event.to_vec()),
                _ => return None,
            }
        }
        rules.has_keys().then_some(rules)
    }

    pub fn text(&self) -> &[u8] {
        &self.text
    }

    /// Whether the parameter has its default, which leaves the feed of the data as it is.
    pub fn is_unset(&self) -> bool {
        self.text.is_empty()
    }

    /// Whether the rules ask for a feed. They do not if they are unset or `off`.
    pub fn has_keys(&self) -> bool {
        !self.keys.is_empty()
    }

    pub fn wants_key(&self, key: &[u8]) -> bool {
        self.keys.iter().any(|pattern| pattern.matches(key))
    }

    pub fn wants_event(&self, event: &str) -> bool {
        let is_in = |names: &[Vec<u8>]| names.iter().any(|name| name == event.as_bytes());
        (self.included.is_empty() || is_in(&self.included)) && !is_in(&self.excluded)
    }
}

impl ParameterValue for FeedRules {
    fn show(&self) -> Vec<u8> {
        self.text.clone()
    }

    fn read(&mut self, text: &[u8]) -> bool {
        FeedRules::parse(text).map(|rules| *self = rules).is_some()
    }
}

/// Checks the words of `change-feed`. A misspelt event would lose entries without a trace, so it is refused.
pub(crate) fn check_rules<R>(row: &R, parsed: Result<Vec<u8>, String>) -> Result<Vec<u8>, String> {
    let mut text = crate::kinds::as_names(row, parsed).map_err(|why| why.replace("names", "rules"))?;
    if text.eq_ignore_ascii_case(OFF) {
        text.make_ascii_lowercase();
    }
    let rules = FeedRules::parse(&text).ok_or(SYNTAX)?;
    match rules.included.iter().chain(&rules.excluded).find(|name| !is_event(name)) {
        Some(name) => Err(format!("the feed has no event '{}'", name.escape_ascii())),
        None => Ok(text),
    }
}

fn is_event(name: &[u8]) -> bool {
    key_events().chain(["evicted", "changed"]).any(|event| event.as_bytes() == name)
}
