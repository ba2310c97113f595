//! The shared users of a file, for the tools. They read and write the notes by the same rules as a server.
//!
//! The users of a configuration are left out. They belong to the servers that wrote the file, as their parameters do.

use std::collections::BTreeMap;

use super::catalog::Catalog;
use super::note::{Note, PREFIX, RESET, Version};

/// No command tells a user's version. With this one, what another shard knows of the user wins.
const UNKNOWN_VERSION: Version = Version { unix_ms: 1, random: 0 };

/// The last note of each user.
#[derive(Clone, Default)]
pub struct UserNotes(Catalog);

impl UserNotes {
    /// Whether the text of a note is about shared users.
    pub fn is_note(text: &[u8]) -> bool {
        text.starts_with(PREFIX.as_bytes())
    }

    /// The notes for users that a server has listed: the rules of each, by its name.
    pub fn without_versions(all: &BTreeMap<Vec<u8>, Vec<u8>>) -> UserNotes {
        let mut notes = UserNotes::default();
        for (name, rules) in all {
            notes.apply(&[UNKNOWN_VERSION.head().as_bytes(), name, rules].join(&b' '));
        }
        notes
    }

    /// Takes the next note of a file. A malformed one is skipped, as servers skip it.
    pub fn apply(&mut self, text: &[u8]) {
        match Note::parse(text) {
            Some(note) if note.is_configured => self.0.remove(note.name()),
            Some(note) => self.0.insert(note),
            None if text == RESET => self.0 = Catalog::default(),
            None => {}
        }
    }

    /// Adds the notes of another shard. They are merged as between running shards.
    pub fn merge(&mut self, other: &UserNotes) {
        for note in other.0.notes() {
            self.0.merged(note).into_iter().for_each(|merged| self.0.insert(merged));
        }
    }

    /// The rules of each user that is not deleted, by its name.
    pub fn rules(&self) -> BTreeMap<Vec<u8>, Vec<u8>> {
        let users = self.0.notes().filter(|note| !note.is_deletion());
        users.map(|note| (note.name().to_vec(), Vec::from_iter(note.rules()).join(&b' '))).collect()
    }

    /// The number of users, without the deleted ones.
    pub fn count(&self) -> usize {
        self.0.user_count()
    }

    /// The notes for a file. Deletions are among them, so that no other shard brings a user back.
    pub fn texts(&self) -> impl Iterator<Item = &[u8]> {
        self.0.notes().map(Note::text)
    }
}
