//! The synonym groups of an index.

use std::collections::{BTreeMap, BTreeSet};

/// Which words are in which groups. Words are in lower case.
#[derive(Clone, PartialEq, Eq, Default, Debug)]
pub struct Synonyms {
    /// The groups of each word, in the order in which it has joined them.
    groups: BTreeMap<Vec<u8>, Vec<Vec<u8>>>,
    /// The same as pairs of group and word.
    members: BTreeSet<(Vec<u8>, Vec<u8>)>,
    memory_bytes: usize,
    /// Whether the index folds its words, by version 3 of the rules. This is the only part of a definition that
    /// can get a field, since programs may write the other released structs as literals.
    pub(crate) is_folded: bool,
}

impl Synonyms {
    /// About what a word takes in one group.
    pub fn member_bytes(group: &[u8], word: &[u8]) -> usize {
        const FIXED_BYTES: usize = 240;
        FIXED_BYTES + 2 * (group.len() + word.len())
    }

    /// Adds a word to a group, unless it is there.
    pub fn add(&mut self, group: &[u8], word: &[u8]) {
        if self.members.insert((group.to_vec(), word.to_vec())) {
            self.groups.entry(word.to_vec()).or_insert_with(|| Vec::with_capacity(1)).push(group.to_vec());
            self.memory_bytes += Synonyms::member_bytes(group, word);
        }
    }

    /// Whether there is no group.
    pub fn is_empty(&self) -> bool {
        self.groups.is_empty()
    }

    /// All words in their order, each with its groups.
    pub fn words(&self) -> impl ExactSizeIterator<Item = (&Vec<u8>, &Vec<Vec<u8>>)> {
        self.groups.iter()
    }

    /// The groups that have this word.
    pub fn groups_of(&self, word: &[u8]) -> &[Vec<u8>] {
        self.groups.get(word).map_or(&[], Vec::as_slice)
    }

    /// The words of a group.
    pub fn members_of<'a>(&'a self, group: &'a [u8]) -> impl Iterator<Item = &'a [u8]> {
        self.members
            .range((group.to_vec(), Vec::new())..)
            .take_while(move |it| it.0 == group)
            .map(|it| &it.1[..])
    }

    /// The sum of [`Synonyms::member_bytes`].
    pub fn memory_bytes(&self) -> usize {
        self.memory_bytes
    }
}
