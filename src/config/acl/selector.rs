//! One set of permissions. A request is allowed if one selector of its user allows all of it.

use std::collections::BTreeSet;

use seawall_base::text::number::parse_i64;

use super::commands::CommandRules;
use super::patterns::{Access, Patterns};
use super::rules::{Grammar, SYNTAX};

const AFTER_ALL_KEYS: &str = "Adding a pattern after the * pattern (or the 'allkeys' flag) is not valid and does not \
    have any effect. Try 'resetkeys' to start with an empty list of patterns";
const AFTER_ALL_CHANNELS: &str = "Adding a pattern after the * pattern (or the 'allchannels' flag) is not valid and \
    does not have any effect. Try 'resetchannels' to start with an empty list of channels";

/// Commands, keys, channels and databases that may be used together.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct Selector {
    /// The commands that may run.
    pub commands: CommandRules,
    /// The keys that they may use.
    pub keys: Patterns,
    /// The channels that they may use.
    pub channels: Patterns,
    /// The databases that they may use; `None` for all.
    pub databases: Option<BTreeSet<usize>>,
}

impl Selector {
    pub(super) fn new(grammar: Grammar<'_>) -> Selector {
        Selector { channels: Patterns::new(grammar.grants_channels), ..Selector::default() }
    }

    pub(super) fn unrestricted() -> Selector {
        let (keys, channels) = (Patterns::new(true), Patterns::new(true));
        Selector { commands: CommandRules::new(true), keys, channels, databases: None }
    }

    /// Whether it allows every request.
    pub fn is_unrestricted(&self) -> bool {
        self.commands.is_all() && self.keys.is_all() && self.channels.is_all() && self.databases.is_none()
    }

    /// Reads the text between parentheses.
    pub(super) fn parse(text: &[u8], grammar: Grammar<'_>) -> Result<Selector, &'static str> {
        let mut selector = Selector::new(grammar);
        for rule in text.split(u8::is_ascii_whitespace).filter(|rule| !rule.is_empty()) {
            // In a file, such a rule would end the selector.
            if rule.ends_with(b")") {
                return Err(SYNTAX);
            }
            selector.apply(rule, grammar)?;
        }
        Ok(selector)
    }

    pub(super) fn apply(&mut self, rule: &[u8], grammar: Grammar<'_>) -> Result<(), &'static str> {
        match rule.to_ascii_lowercase().as_slice() {
            b"allkeys" | b"~*" => self.keys = Patterns::new(true),
            b"resetkeys" => self.keys = Patterns::new(false),
            b"allchannels" | b"&*" => self.channels = Patterns::new(true),
            b"resetchannels" => self.channels = Patterns::new(false),
            b"allcommands" | b"+@all" => self.commands = CommandRules::new(true),
            b"nocommands" | b"-@all" => self.commands = CommandRules::new(false),
            b"alldbs" => self.databases = None,
            b"resetdbs" => self.databases = Some(BTreeSet::new()),
            [b'd', b'b', b'=', list @ ..] => self.databases = Some(databases(list)?),
            lower @ [b'+' | b'-', ..] => (grammar.known)(lower).and_then(|()| self.commands.add(lower))?,
            _ => self.add_pattern(rule)?,
        }
        Ok(())
    }

    fn add_pattern(&mut self, rule: &[u8]) -> Result<(), &'static str> {
        match rule {
            [b'~' | b'%', ..] if self.keys.is_all() => Err(AFTER_ALL_KEYS),
            [b'&', ..] if self.channels.is_all() => Err(AFTER_ALL_CHANNELS),
            [b'~', pattern @ ..] => self.keys.add(pattern, Access::FULL),
            [b'&', pattern @ ..] => self.channels.add(pattern, Access::FULL),
            [b'%', rest @ ..] => {
                let mut parts = rest.splitn(2, |byte| *byte == b'~');
                let access = Access::parse(parts.next().unwrap_or_default())?;
                self.keys.add(parts.next().unwrap_or_default(), access)
            }
            _ => Err(SYNTAX),
        }
    }

    /// The rule for its databases. There is none if all are allowed, so that Redis can read the others.
    pub fn database_rule(&self) -> Option<Vec<u8>> {
        let numbers: Vec<String> = self.databases.as_ref()?.iter().map(usize::to_string).collect();
        Some(if numbers.is_empty() { b"resetdbs".into() } else { format!("db={}", numbers.join(",")).into() })
    }

    /// The one rule, in parentheses, that adds this selector to a user.
    pub fn text(&self) -> Vec<u8> {
        [b"(", &self.rules().join(&b' ')[..], b")"].concat()
    }

    /// The rules that give this selector, whatever `acl-pubsub-default` is.
    pub(super) fn rules(&self) -> Vec<Vec<u8>> {
        let mut rules = self.keys.rules(b'~');
        rules.extend((!self.channels.is_all()).then(|| b"resetchannels".to_vec()));
        rules.extend(self.channels.rules(b'&'));
        rules.extend(self.database_rule());
        rules.extend(self.commands.rules());
        rules
    }
}

fn databases(list: &[u8]) -> Result<BTreeSet<usize>, &'static str> {
    let number = |word| match parse_i64(word).ok_or(SYNTAX)? {
        number @ 0..=0x7fff_ffff => Ok(number as usize),
        _ => Err("The provided database ID is out of range"),
    };
    list.split(|byte| *byte == b',').map(number).collect()
}
