//! The marks by which changes of users name their deployment.
//!
//! A *mark* is a random number that a primary adds to the notes when it has none. So it reaches files, replicas and
//! members together with the changes. It has the form of the deletion of a user of the configuration, which every version
//! keeps and passes on, and of which none makes an account.

use std::collections::BTreeSet;

use super::history::{History, list_text, parse_list};
use super::note::{Content, Note, Version};

pub(super) type Mark = u64;
pub(super) type Marks = BTreeSet<Mark>;

/// The start of the name of a mark's note.
pub(super) const PREFIX: &str = "~deployment:";
/// Names no deployment. It says that the owners of all slots of a cluster have had the same marks.
pub(super) const FORMED: Mark = 0;

pub(super) fn name_of(mark: Mark) -> Vec<u8> {
    format!("{PREFIX}{mark:016x}").into_bytes()
}

/// The mark whose note has this name. No user can have such a name.
pub(super) fn mark_named(name: &[u8]) -> Option<Mark> {
    let digits = str::from_utf8(name.strip_prefix(PREFIX.as_bytes())?).ok()?;
    Mark::from_str_radix(digits, 16).ok().filter(|mark| name_of(*mark) == name)
}

impl Note {
    /// Its text is the same at all nodes.
    pub(super) fn of_mark(mark: Mark) -> Option<Note> {
        let mut history = History::default();
        history.add(History::writer_from(0), 1, &[]);
        let content = Content { user: None, history, is_configured: true };
        Note::new(Version { unix_ms: 1, random: 0 }, &name_of(mark), &content)
    }

    pub(super) fn mark(&self) -> Option<Mark> {
        mark_named(self.name()).filter(|_| self.is_configured && self.is_deletion())
    }
}

/// What a node tells another one of its deployment. It is one argument, which no name and no note can equal.
#[derive(Clone, Debug, Default)]
pub(super) struct Introduction {
    /// Without [`FORMED`].
    pub marks: Marks,
    pub is_formed: bool,
    /// At a primary of a cluster: the ID of its shard, and whether that has slots.
    pub shard: Option<(String, bool)>,
}

impl Introduction {
    const KEYWORD: &str = "deployment ";

    pub fn text(&self) -> Vec<u8> {
        let (shard, has_slots) = self.shard.as_ref().map_or(("-", false), |(id, has_slots)| (id, *has_slots));
        let (keyword, marks) = (Introduction::KEYWORD, list_text(&self.marks));
        format!("{keyword}{marks} {} {shard} {has_slots}", self.is_formed).into_bytes()
    }

    /// Further words are left to later versions.
    pub fn parse(text: &[u8]) -> Option<Introduction> {
        let mut words = str::from_utf8(text.strip_prefix(Introduction::KEYWORD.as_bytes())?).ok()?.split(' ');
        let (marks, is_formed) = (parse_list(words.next()?)?, words.next()?.parse().ok()?);
        let (shard, has_slots) = (words.next()?, words.next()?.parse().ok()?);
        Some(Introduction { marks, is_formed, shard: (shard != "-").then(|| (shard.to_owned(), has_slots)) })
    }
}
