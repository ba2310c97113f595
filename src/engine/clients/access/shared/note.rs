//! A shared user in files and the stream: `shared-user:MILLISECONDS-RANDOM NAME RULE...`, or without rules if it is deleted.

use std::ops::Range;
use std::rc::Rc;

use seawall_base::text::parse_u64;
use seawall_config::acl::{DEFAULT, Grammar, Known, RuleError, User, is_word};

pub(super) const PREFIX: &str = "shared-user:";
/// The note after which there are no users and no deletions.
pub(super) const RESET: &[u8] = b"shared-user:reset";
/// A deletion keeps its name, so this bounds their memory.
pub(super) const NAME_BYTES_MAX: usize = 1024;

/// Orders the changes of one user at different shards.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug, Default)]
pub(super) struct Version {
    pub unix_ms: u64,
    pub random: u64,
}

impl Version {
    /// That of the next change. It is higher also if the clock is behind.
    pub fn next(self, now_ms: i64, random: u64) -> Version {
        Version { unix_ms: self.unix_ms.saturating_add(1).max(now_ms.max(0) as u64), random }
    }

    /// The first word of a note with this version.
    pub fn head(self) -> String {
        format!("{PREFIX}{}-{}", self.unix_ms, self.random)
    }
}

/// Clones share the text.
#[derive(Clone, Debug)]
pub(super) struct Note {
    pub version: Version,
    text: Rc<[u8]>,
    name: Range<usize>,
}

impl Note {
    /// `None` if the name cannot be that of a shared user.
    pub fn new(version: Version, name: &[u8], user: Option<&User>) -> Option<Note> {
        let mut words = user.map_or_else(|| vec![Vec::new(), name.to_vec()], |user| user.line(name));
        words[0] = version.head().into_bytes();
        Note::parse(&words.join(&b' ')).filter(|note| note.name() == name)
    }

    /// The rules are not checked: a node also keeps and passes on those that it does not understand.
    pub fn parse(text: &[u8]) -> Option<Note> {
        let mut words = text.split(|byte| *byte == b' ');
        let (head, name) = (words.next()?, words.next()?);
        let mut numbers =
            head.strip_prefix(PREFIX.as_bytes())?.splitn(2, |byte| *byte == b'-').map(parse_u64);
        let version = Version { unix_ms: numbers.next()??, random: numbers.next()?? };
        let is_name = (1..=NAME_BYTES_MAX).contains(&name.len()) && is_word(name) && name != DEFAULT;
        is_name.then(|| Note {
            version,
            text: text.into(),
            name: head.len() + 1..head.len() + 1 + name.len(),
        })
    }

    pub fn text(&self) -> &[u8] {
        &self.text
    }

    pub fn name(&self) -> &[u8] {
        &self.text[self.name.clone()]
    }

    pub fn is_deletion(&self) -> bool {
        self.name.end == self.text.len()
    }

    pub fn rules(&self) -> impl Iterator<Item = &[u8]> {
        self.text[self.name.end..].split(|byte| *byte == b' ').skip(1)
    }

    /// The user that the rules give, whatever this node's `acl-pubsub-default` is.
    pub fn user(&self, known: Known<'_>) -> Result<User, RuleError> {
        let grammar = Grammar { grants_channels: false, known };
        User::new(grammar).with(&Vec::from_iter(self.rules()), grammar)
    }

    /// Whether it wins against another note of its user. The text decides between equal versions, so all shards agree.
    pub fn is_newer_than(&self, other: &Note) -> bool {
        (self.version, self.text()) > (other.version, other.text())
    }
}
