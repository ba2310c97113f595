//! The words that an index leaves out.

use std::ops::Bound::{Included, Unbounded};

use crate::schema::Definition;

macro_rules! default_stop_words {
    ($($word:literal)*) => {
        const DEFAULT: &[&[u8]] = &[$($word),*];

        /// A match is faster than a search of the list.
        #[inline]
        fn is_default(word: &[u8]) -> bool {
            matches!(word, $($word)|*)
        }
    };
}

default_stop_words!(
    b"a" b"an" b"and" b"are" b"as" b"at" b"be" b"but" b"by" b"for" b"if" b"in" b"into" b"is" b"it" b"no" b"not" b"of" b"on"
    b"or" b"such" b"that" b"the" b"their" b"then" b"there" b"these" b"they" b"this" b"to" b"was" b"will" b"with"
);

/// Whether the index leaves out this word, which is in lower case.
#[inline]
pub fn is_stop_word(definition: &Definition, word: &[u8]) -> bool {
    definition.stop_words.as_ref().map_or_else(|| is_default(word), |words| words.contains(word))
}

/// The same for a word that IGNOREACCENTS may have changed. The default list is English, so `thé` is not on it.
#[inline]
pub(crate) fn is_left_out(definition: &Definition, word: &[u8], has_lost_accents: bool) -> bool {
    is_stop_word(definition, word) && (!has_lost_accents || definition.stop_words.is_some())
}

/// Whether any stop word begins with this text.
pub(crate) fn begins_stop_word(definition: &Definition, text: &[u8]) -> bool {
    match &definition.stop_words {
        Some(words) => {
            words.range::<[u8], _>((Included(text), Unbounded)).next().is_some_and(|it| it.starts_with(text))
        }
        None => DEFAULT.iter().any(|word| word.starts_with(text)),
    }
}
