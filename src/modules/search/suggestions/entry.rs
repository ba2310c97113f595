//! One suggestion.

use std::rc::Rc;

use seawall_data::types::module::pages::Page;
use seawall_search_query::words::lower_case;

use super::prefix::character_count;

/// RediSearch drops longer texts, also when it loads them.
const TEXT_CHARACTERS_MAX: usize = 255;
const TEXT_BYTES_MAX: usize = 512;

#[derive(Clone, Debug)]
pub struct Entry {
    /// The text in lower case if that differs, the text, and the payload.
    bytes: Rc<[u8]>,
    text_start: u16,
    text_end: u16,
    /// Never NaN.
    pub score: f32,
}

impl Entry {
    /// `None` if the text is empty or too long, or the score is NaN. An empty payload is none.
    pub fn new(text: &[u8], score: f32, payload: &[u8]) -> Option<Entry> {
        let fits = (1..=TEXT_BYTES_MAX).contains(&text.len()) && character_count(text) <= TEXT_CHARACTERS_MAX;
        (fits && !score.is_nan()).then(|| {
            let lower = Some(lower_case(text)).filter(|it| **it != *text).unwrap_or_default();
            let (text_start, text_end) = (lower.len() as u16, (lower.len() + text.len()) as u16);
            Entry { bytes: [&lower, text, payload].concat().into(), text_start, text_end, score }
        })
    }

    pub fn text(&self) -> &[u8] {
        &self.bytes[self.text_start.into()..self.text_end.into()]
    }

    pub fn lower(&self) -> &[u8] {
        if self.text_start == 0 { self.text() } else { &self.bytes[..self.text_start.into()] }
    }

    pub fn payload(&self) -> &[u8] {
        &self.bytes[self.text_end.into()..]
    }

    pub(super) fn sort_key(&self) -> [&[u8]; 2] {
        [self.lower(), self.text()]
    }

    pub(super) fn memory_bytes(&self) -> usize {
        self.bytes.memory_bytes()
    }

    /// Takes the score of an entry with the same text, and its payload if it has one.
    pub(super) fn update(&mut self, new: Entry, is_increment: bool) {
        let score = if is_increment { self.score + new.score } else { new.score };
        if !score.is_nan() {
            self.score = score;
        }
        if !new.payload().is_empty() {
            self.bytes = new.bytes;
        }
    }
}
