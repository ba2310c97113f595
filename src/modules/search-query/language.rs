//! The languages of RediSearch, and their stemmers.

use std::borrow::Cow;

use rust_stemmers::{Algorithm, Stemmer};

/// The language of a document or a query.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Default, Debug)]
pub struct Language(u8);

/// Name, number in RDB files, and stemmer. Without one, words are indexed as they are written.
const LANGUAGES: [(&str, u8, Option<Algorithm>); 29] = [
    ("english", 0, Some(Algorithm::English)),
    ("arabic", 1, Some(Algorithm::Arabic)),
    ("danish", 5, Some(Algorithm::Danish)),
    ("dutch", 6, Some(Algorithm::Dutch)),
    ("finnish", 7, Some(Algorithm::Finnish)),
    ("french", 8, Some(Algorithm::French)),
    ("german", 9, Some(Algorithm::German)),
    ("greek", 10, Some(Algorithm::Greek)),
    ("hungarian", 12, Some(Algorithm::Hungarian)),
    ("italian", 13, Some(Algorithm::Italian)),
    ("norwegian", 18, Some(Algorithm::Norwegian)),
    ("portuguese", 19, Some(Algorithm::Portuguese)),
    ("romanian", 20, Some(Algorithm::Romanian)),
    ("russian", 21, Some(Algorithm::Russian)),
    ("spanish", 22, Some(Algorithm::Spanish)),
    ("swedish", 23, Some(Algorithm::Swedish)),
    ("tamil", 24, Some(Algorithm::Tamil)),
    ("turkish", 25, Some(Algorithm::Turkish)),
    ("basque", 2, None),
    ("catalan", 3, None),
    ("chinese", 4, None),
    ("hindi", 11, None),
    ("indonesian", 14, None),
    ("irish", 15, None),
    ("lithuanian", 16, None),
    ("nepali", 17, None),
    ("armenian", 26, None),
    ("serbian", 27, None),
    ("yiddish", 28, None),
];

impl Language {
    pub(crate) const TURKISH: Language = Language(17);
    pub(crate) const CHINESE: Language = Language(20);

    /// The language of this name, in any case.
    pub fn named(name: &[u8]) -> Option<Language> {
        LANGUAGES
            .iter()
            .position(|it| name.eq_ignore_ascii_case(it.0.as_bytes()))
            .map(|at| Language(at as u8))
    }

    /// The language of this number in RDB files.
    pub fn numbered(number: u64) -> Option<Language> {
        LANGUAGES.iter().position(|it| u64::from(it.1) == number).map(|at| Language(at as u8))
    }

    /// Its name, in lower case.
    pub fn name(self) -> &'static str {
        LANGUAGES[usize::from(self.0)].0
    }

    /// Its number in RDB files.
    pub fn number(self) -> u64 {
        LANGUAGES[usize::from(self.0)].1.into()
    }

    /// Whether words also find those with the same stem.
    pub fn has_stemmer(self) -> bool {
        LANGUAGES[usize::from(self.0)].2.is_some()
    }

    /// Later versions of Snowball than the library's read ё as е, since writers often leave the dots out.
    pub(crate) fn stem(self, word: &str) -> Cow<'_, str> {
        match LANGUAGES[usize::from(self.0)].2 {
            Some(Algorithm::Russian) if word.contains('ё') => {
                self.stem(&word.replace('ё', "е")).into_owned().into()
            }
            Some(algorithm) => Stemmer::create(algorithm).stem(word),
            None => word.into(),
        }
    }
}
