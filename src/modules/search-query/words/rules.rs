//! The versions of the rules by which an index finds words. A stored index keeps its version, so a version never changes.

use std::borrow::Cow;

use super::case::lower_case;
use super::unicode;

/// WORDRULES 1 and 2, and IGNOREACCENTS. Version 3 folds a text first, and then has the rules of version 2.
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

/// The rules of any version. [`WordRules`] is a released enum, so it cannot get variants for version 3.
#[doc(hidden)]
#[derive(Clone, Copy, PartialEq, Eq, Default, Debug)]
pub struct IndexRules {
    base: WordRules,
    folds: bool,
}

impl IndexRules {
    pub const VERSION_MAX: usize = 3;

    /// With `folds`, version 2 becomes version 3. Version 1 stays.
    pub fn new(base: WordRules, folds: bool) -> IndexRules {
        IndexRules { base, folds: folds && base != WordRules::Ascii }
    }

    /// The rules that split a text after it was folded.
    pub fn base(self) -> WordRules {
        self.base
    }

    pub fn folds(self) -> bool {
        self.folds
    }

    /// What WORDRULES and FT.INFO call them.
    pub fn version(self) -> usize {
        self.base.version() + usize::from(self.folds)
    }

    /// Their number in files and between nodes. Versions 1 and 2 have their position in [`WordRules::ALL`].
    pub fn number(self) -> usize {
        self.base as usize + 2 * usize::from(self.folds)
    }

    pub fn numbered(number: usize) -> Option<IndexRules> {
        let mut all =
            WordRules::ALL.into_iter().flat_map(|base| [false, true].map(|it| IndexRules::new(base, it)));
        all.find(|it| it.number() == number)
    }
}

impl From<WordRules> for IndexRules {
    fn from(base: WordRules) -> IndexRules {
        IndexRules::new(base, false)
    }
}
