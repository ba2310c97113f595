//! The languages that have a stemmer.

use std::borrow::Cow;

use rust_stemmers::{Algorithm, Stemmer};

/// The language of a document or a query.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Default, Debug)]
pub struct Language(u8);

/// Name, number in RDB files, and stemmer. The missing numbers are languages for which we have no stemmer.
const LANGUAGES: [(&str, u8, Algorithm); 18] = [
    ("english", 0, Algorithm::English),
    ("arabic", 1, Algorithm::Arabic),
    ("danish", 5, Algorithm::Danish),
    ("dutch", 6, Algorithm::Dutch),
    ("finnish", 7, Algorithm::Finnish),
    ("french", 8, Algorithm::French),
    ("german", 9, Algorithm::German),
    ("greek", 10, Algorithm::Greek),
    ("hungarian", 12, Algorithm::Hungarian),
    ("italian", 13, Algorithm::Italian),
    ("norwegian", 18, Algorithm::Norwegian),
    ("portuguese", 19, Algorithm::Portuguese),
    ("romanian", 20, Algorithm::Romanian),
    ("russian", 21, Algorithm::Russian),
    ("spanish", 22, Algorithm::Spanish),
    ("swedish", 23, Algorithm::Swedish),
    ("tamil", 24, Algorithm::Tamil),
    ("turkish", 25, Algorithm::Turkish),
];

impl Language {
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

    /// Later versions of Snowball than the library's read ё as е, since writers often leave the dots out.
    pub(crate) fn stem(self, word: &str) -> Cow<'_, str> {
        match LANGUAGES[usize::from(self.0)].2 {
            Algorithm::Russian if word.contains('ё') => {
                self.stem(&word.replace('ё', "е")).into_owned().into()
            }
            algorithm => Stemmer::create(algorithm).stem(word),
        }
    }
}
