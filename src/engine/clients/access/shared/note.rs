//! A shared user in files and the stream: `shared-user:MILLISECONDS-RANDOM NAME ~history:FLAGS;HISTORY resetkeys RULE...`.
//!
//! The history has the form of a key pattern that the next rule removes. So a server that knows no histories reads the
//! same user, and passes the note on whole. Its own notes lack both words. A deletion has no rules.

use std::ops::Range;
use std::rc::Rc;

use seawall_base::text::parse_u64;
use seawall_config::acl::{DEFAULT, Grammar, Known, RuleError, User, is_word};

use super::history::History;

pub(super) const PREFIX: &str = "shared-user:";
/// The note after which there are no users and no deletions.
pub(super) const RESET: &[u8] = b"shared-user:reset";
/// A deletion keeps its name, so this bounds their memory. The configuration has a limit of its own.
const NAME_BYTES_MAX: usize = 1024;
const HISTORY_START: &str = " ~history:";
const HISTORY_END: &str = " resetkeys";
const CONFIGURED: &str = "c";

/// Orders the notes of one user that have the same history. Servers that know no histories go by it alone.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug, Default)]
pub(super) struct Version {
    pub unix_ms: u64,
    pub random: u64,
}

impl Version {
    /// The first word of a note with this version.
    pub fn head(self) -> String {
        format!("{PREFIX}{}-{}", self.unix_ms, self.random)
    }
}

/// What a note says.
#[derive(Clone, Debug, Default)]
pub(super) struct Content {
    /// `None` for a deletion.
    pub user: Option<User>,
    pub history: History,
    /// The user comes from the configuration of some node.
    pub is_configured: bool,
}

/// Clones share the text.
#[derive(Clone, Debug)]
pub(super) struct Note {
    pub version: Version,
    pub is_configured: bool,
    text: Rc<[u8]>,
    name: Range<usize>,
    /// Empty if it has none.
    history: Range<usize>,
    rules_start: usize,
}

impl Note {
    /// `None` if the name cannot be that of a shared user.
    pub fn new(version: Version, name: &[u8], content: &Content) -> Option<Note> {
        let flags = if content.is_configured { CONFIGURED } else { "" };
        let history = format!("{HISTORY_START}{flags};{}{HISTORY_END}", content.history.text());
        let rules = content.user.iter().flat_map(|user| user.line(name).split_off(2));
        let start = [version.head().into_bytes(), [name, history.as_bytes()].concat()];
        Note::parse(&Vec::from_iter(start.into_iter().chain(rules)).join(&b' '))
            .filter(|note| note.name() == name)
    }

    /// The rules are not checked: a node also keeps and passes on those that it does not understand.
    pub fn parse(text: &[u8]) -> Option<Note> {
        let mut words = text.split(|byte| *byte == b' ');
        let (head, name) = (words.next()?, words.next()?);
        let mut numbers =
            head.strip_prefix(PREFIX.as_bytes())?.splitn(2, |byte| *byte == b'-').map(parse_u64);
        let version = Version { unix_ms: numbers.next()??, random: numbers.next()?? };
        let end = head.len() + 1 + name.len();
        let (text, name) = (text.into(), head.len() + 1..end);
        let note = Note { version, is_configured: false, text, name, history: end..end, rules_start: end };
        note.with_history().filter(Note::is_valid)
    }

    fn with_history(mut self) -> Option<Note> {
        let Some(rest) = self.text[self.name.end..].strip_prefix(HISTORY_START.as_bytes()) else {
            return Some(self);
        };
        let word = rest.split(|byte| *byte == b' ').next()?;
        let (flags, history) = std::str::from_utf8(word).ok()?.split_once(';')?;
        History::parse(history)?;
        let rules = rest[word.len()..]
            .strip_prefix(HISTORY_END.as_bytes())
            .filter(|it| matches!(it, [] | [b' ', ..]))?;
        self.rules_start = self.text.len() - rules.len();
        let end = self.rules_start - HISTORY_END.len();
        (self.history, self.is_configured) = (end - history.len()..end, flags.contains(CONFIGURED));
        Some(self)
    }

    /// The node's file has a line for each note.
    fn is_valid(&self) -> bool {
        let name = self.name();
        let fits = match self.is_configured {
            true => name != DEFAULT || !self.is_deletion(),
            false => name != DEFAULT && name.len() <= NAME_BYTES_MAX,
        };
        fits && !name.is_empty() && is_word(name) && !self.text.contains(&b'\n')
    }

    pub fn text(&self) -> &[u8] {
        &self.text
    }

    pub fn name(&self) -> &[u8] {
        &self.text[self.name.clone()]
    }

    pub fn is_deletion(&self) -> bool {
        self.rules_start == self.text.len()
    }

    pub fn rules(&self) -> impl Iterator<Item = &[u8]> {
        self.text[self.rules_start..].split(|byte| *byte == b' ').skip(1)
    }

    /// False for the note of an older version.
    pub fn has_history(&self) -> bool {
        !self.history.is_empty()
    }

    pub fn history(&self) -> History {
        let own = std::str::from_utf8(&self.text[self.history.clone()]).ok().and_then(History::parse);
        own.unwrap_or_else(|| History::of_older_version(self.version.unix_ms))
    }

    /// The user that the rules give, whatever this node's `acl-pubsub-default` is.
    pub fn user(&self, known: Known<'_>) -> Result<User, RuleError> {
        let grammar = Grammar { grants_channels: false, known };
        User::new(grammar).with(&Vec::from_iter(self.rules()), grammar)
    }

    /// It is the same at nodes with different commands. Rules that cannot be read allow nothing, since one may be a denial.
    pub fn content(&self) -> Content {
        let user = || self.user(&|_| Ok(())).unwrap_or_else(|_| User::without_rights());
        let user = (!self.is_deletion()).then(user);
        Content { user, history: self.history(), is_configured: self.is_configured }
    }

    /// The text decides between equal versions, so all nodes agree.
    pub fn is_newer_than(&self, other: &Note) -> bool {
        (self.version, self.text()) > (other.version, other.text())
    }
}
