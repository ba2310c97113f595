//! Which suggestions fit what a user has typed, and how well.

use seawall_search_query::words::lower_case;

use super::entry::Entry;

/// The score of a text that is the prefix itself.
const EXACT_SCORE: f32 = i32::MAX as f32;
/// What an edit leaves of a score: e to the power of -2.
const EDIT_FACTOR: f64 = 0.135_335_283_236_612_7;

#[derive(Debug)]
pub struct Prefix {
    pub(super) lower: Vec<u8>,
    /// Whether one edit is allowed.
    pub(super) is_fuzzy: bool,
}

impl Prefix {
    pub fn new(text: &[u8], is_fuzzy: bool) -> Prefix {
        Prefix { lower: lower_case(text).into_owned(), is_fuzzy }
    }

    /// RediSearch's score, which rounds twice and compares characters with bytes. `None` if the entry does not fit.
    pub(super) fn score(&self, entry: &Entry) -> Option<f32> {
        let score = if entry.lower().starts_with(&self.lower) {
            if entry.text() == self.lower { EXACT_SCORE } else { entry.score }
        } else if self.is_fuzzy && self.fits_with_edit(entry.lower(), <[u8]>::starts_with) {
            (f64::from(entry.score) * EDIT_FACTOR) as f32
        } else {
            return None;
        };
        let untyped = character_count(entry.text()).abs_diff(self.lower.len());
        Some((f64::from(score) / ((1 + untyped) as f64).sqrt()) as f32)
    }

    /// False if no text between these two fits, even with an edit.
    pub(super) fn may_fit_between(&self, [first, last]: [&[u8]; 2]) -> bool {
        let shared = &first[..shared_bytes(first, last)];
        self.fits_with_edit(shared, |text, typed| text.starts_with(typed) || typed.starts_with(text))
    }

    /// The edit replaces, removes or inserts the first character that differs.
    fn fits_with_edit(&self, text: &[u8], fits: impl Fn(&[u8], &[u8]) -> bool) -> bool {
        let at = shared_bytes(text, &self.lower);
        let (text, typed) = (&text[at..], &self.lower[at..]);
        let (text_rest, typed_rest) = (after_character(text), after_character(typed));
        fits(text_rest, typed_rest) || fits(text, typed_rest) || fits(text_rest, typed)
    }
}

/// The first byte alone decides, so texts with one beginning are split alike even if they are not UTF-8.
fn character_bytes(text: &[u8]) -> usize {
    text.first().map_or(1, |byte| byte.leading_ones().clamp(1, 4) as usize)
}

fn after_character(text: &[u8]) -> &[u8] {
    text.get(character_bytes(text)..).unwrap_or_default()
}

pub fn character_count(text: &[u8]) -> usize {
    text.iter().filter(|byte| byte.leading_ones() != 1).count()
}

/// The length of the whole characters with which both texts begin.
fn shared_bytes(one: &[u8], other: &[u8]) -> usize {
    let (equal_bytes, mut at) = (one.iter().zip(other).take_while(|(one, other)| one == other).count(), 0);
    while at + character_bytes(&one[at..]) <= equal_bytes {
        at += character_bytes(&one[at..]);
    }
    at
}
