//! A cursor over the words of a request, with RediSearch's errors.

use seawall_base::text::number::parse_i64;
use seawall_base::text::parse_f64;
use seawall_search_query::error::Error;

/// The most arguments of a request.
pub const ARGUMENTS_MAX: usize = 100_000;

pub const MISSING: &str = "Expected an argument, but none provided";
pub const WRONG_TYPE: &str = "Could not convert argument to expected type";
pub const OUT_OF_BOUNDS: &str = "Value is outside acceptable bounds";
/// No option has a longer name.
const KEYWORD_BYTES_MAX: usize = 32;

#[derive(Clone, Debug)]
pub struct Arguments<'a> {
    words: &'a [&'a [u8]],
    at: usize,
}

/// A word in upper case, to match it with the names of options.
pub fn keyword(word: &[u8]) -> Vec<u8> {
    word[..word.len().min(KEYWORD_BYTES_MAX)].to_ascii_uppercase()
}

pub fn bad(option: &str, reason: &str) -> Error {
    format!("Bad arguments for {option}: {reason}").into()
}

impl<'a> Iterator for Arguments<'a> {
    type Item = &'a [u8];

    fn next(&mut self) -> Option<&'a [u8]> {
        self.words.get(self.at).copied().inspect(|_| self.at += 1)
    }
}

impl<'a> Arguments<'a> {
    pub fn new(words: &'a [&'a [u8]]) -> Arguments<'a> {
        Arguments { words, at: 0 }
    }

    /// How many words have been taken.
    pub fn taken(&self) -> usize {
        self.at
    }

    pub fn rest(&self) -> &'a [&'a [u8]] {
        &self.words[self.at..]
    }

    /// Takes the next word if it is this one, in any case.
    pub fn accept(&mut self, name: &str) -> bool {
        let is_next = self.rest().first().is_some_and(|it| it.eq_ignore_ascii_case(name.as_bytes()));
        self.at += usize::from(is_next);
        is_next
    }

    pub fn several<const N: usize>(&mut self) -> Option<[&'a [u8]; N]> {
        self.rest().first_chunk().copied().inspect(|_| self.at += N)
    }

    pub fn word(&mut self, option: &str) -> Result<&'a [u8], Error> {
        self.next().ok_or_else(|| bad(option, MISSING))
    }

    pub fn integer(&mut self, option: &str) -> Result<i64, Error> {
        parse_i64(self.word(option)?).ok_or_else(|| bad(option, WRONG_TYPE))
    }

    pub fn unsigned(&mut self, option: &str) -> Result<usize, Error> {
        self.integer(option)?.try_into().map_err(|_| bad(option, OUT_OF_BOUNDS))
    }

    pub fn positive(&mut self, option: &str) -> Result<usize, Error> {
        Some(self.unsigned(option)?).filter(|it| *it > 0).ok_or_else(|| bad(option, OUT_OF_BOUNDS))
    }

    pub fn finite(&mut self, option: &str) -> Result<f64, Error> {
        parse_f64(self.word(option)?).filter(|it| it.is_finite()).ok_or_else(|| bad(option, WRONG_TYPE))
    }

    /// A count, and that many words.
    pub fn list(&mut self, option: &str) -> Result<&'a [&'a [u8]], Error> {
        let len = self.unsigned(option)?;
        self.rest().get(..len).inspect(|_| self.at += len).ok_or_else(|| bad(option, MISSING))
    }
}
