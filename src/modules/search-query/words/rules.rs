//! The versions of the rules by which an index finds words. A stored index keeps its version, so a version never changes.

use std::borrow::Cow;

use super::case::lower_case;
use super::unicode;

/// WORDRULES and IGNOREACCENTS.
#[derive(Clone, Copy, PartialEq, Eq, Default, Debug)]
pub enum WordRules {
    /// Version 1, RediSearch's: only ASCII separates words. A definition that names no rules has these.
    #[default]
    Ascii,
    /// Version 2.
    Unicode,
    /// Version 2 with IGNOREACCENTS.
    Unaccented,
}

impl WordRules {
    /// The position of each is its number in files and between nodes.
    pub const ALL: [WordRules; 3] = [WordRules::Ascii, WordRules::Unicode, WordRules::Unaccented];

    /// What WORDRULES and FT.INFO call it.
    pub fn version(self) -> usize {
        if self == WordRules::Ascii { 1 } else { 2 }
    }

    /// A whole text in the form of a word of the index. It has no control characters, so it cannot pass for a stem.
    pub fn as_word(self, text: &[u8]) -> Vec<u8> {
        let mut word = self.normalized(text).into_owned();
        word.retain(|byte| !byte.is_ascii_control());
        word
    }

    /// Whether a word within some edits is similar. That does not hold where each character is a word.
    pub fn can_be_misspelt(self, word: &[u8]) -> bool {
        self == WordRules::Ascii || !unicode::has_single(word)
    }

    /// A stop word or a synonym as a definition keeps it.
    pub fn normalized(self, text: &[u8]) -> Cow<'_, [u8]> {
        if self == WordRules::Ascii || text.is_ascii() {
            return lower_case(text);
        }
        let mut word = Vec::with_capacity(text.len());
        unicode::append_normalized(text, self == WordRules::Unaccented, &mut word);
        Cow::Owned(word)
    }
}
