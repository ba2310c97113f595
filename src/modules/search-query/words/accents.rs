//! What IGNOREACCENTS has to know of a word before its accents go.
//!
//! A stemmer knows endings such as `-ción` only with their accents. So such a word has a second stem, in documents and
//! in queries: that of its written form, without the accents that are left.

use super::rules::WordRules;
use super::stems::StemCache;
use crate::language::Language;

/// The word with its accents, if it has lost any. `written` is its place in the text.
#[inline]
pub(crate) fn with_accents(rules: WordRules, written: &[u8], word: &[u8]) -> Option<Vec<u8>> {
    let may_differ = rules == WordRules::Unaccented && !written.is_ascii() && !written.contains(&b'\\');
    may_differ.then(|| WordRules::Unicode.as_word(written)).filter(|it| it != word)
}

/// The term for the second stem of a document's word, unless it has none, or it equals the first.
pub(crate) fn second_stem(
    stems: &mut StemCache,
    language: Language,
    word: &[u8],
    accented: &[u8],
) -> Option<Vec<u8>> {
    let term = WordRules::Unaccented.normalized(stems.term(language, accented)).into_owned();
    (!term.is_empty() && term != stems.term(language, word)).then_some(term)
}
