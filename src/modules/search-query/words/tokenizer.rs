//! Splits a text into words.

use std::ops::Range;

use super::case::append_lower_case;
use super::rules::WordRules;
use super::unicode;

const SEPARATOR: u8 = 1;
const BACKSLASH: u8 = 2;
const CONTROL: u8 = 4;
const UPPER_CASE: u8 = 8;
const BEYOND_ASCII: u8 = 16;

static CLASSES: [u8; 256] = {
    let (mut classes, mut at) = ([0; 256], 0);
    while at < 256 {
        classes[at] = match at as u8 {
            b'a'..=b'z' | b'0'..=b'9' | b'_' => 0,
            b'A'..=b'Z' => UPPER_CASE,
            128.. => BEYOND_ASCII,
            b'\\' => BACKSLASH,
            b'\t' | b' '..=b'~' => SEPARATOR,
            _ => CONTROL,
        };
        at += 1;
    }
    classes
};

/// Whether the byte is ASCII and ends a word, unless a backslash stands before it.
#[inline]
pub(crate) fn is_separator_by(rules: WordRules, byte: u8) -> bool {
    CLASSES[usize::from(byte)] & if rules == WordRules::Ascii { SEPARATOR } else { SEPARATOR | CONTROL } != 0
}

/// Whether the byte ends a word by version 1 of the rules, unless a backslash stands before it.
pub fn is_separator(byte: u8) -> bool {
    is_separator_by(WordRules::Ascii, byte)
}

/// Buffers for the words that cannot be borrowed from the text.
#[derive(Clone, Default, Debug)]
pub struct Tokenizer {
    unescaped: Vec<u8>,
    lower: Vec<u8>,
}

/// What a buffer keeps after a longer word.
const BUFFER_BYTES: usize = 256;

impl Tokenizer {
    /// Visits each word by version 1 of the rules, with its place in the text. Stop words are among them.
    pub fn each_word(&mut self, text: &[u8], visit: impl FnMut(&[u8], Range<usize>)) {
        self.each_word_by(WordRules::Ascii, text, visit);
    }

    /// Visits each word, in lower case and without escapes, with its place in the text. Stop words are among them.
    #[inline]
    pub(crate) fn each_word_by(
        &mut self,
        rules: WordRules,
        text: &[u8],
        mut visit: impl FnMut(&[u8], Range<usize>),
    ) {
        let mut start = 0;
        while start < text.len() {
            let (word, end, next) = self.word_at(rules, text, start);
            if !word.is_empty() {
                visit(word, start..end);
            }
            start = next;
        }
        if self.lower.capacity().max(self.unescaped.capacity()) > BUFFER_BYTES {
            *self = Tokenizer::default();
        }
    }

    /// The word that begins here, which may be empty, its end, and where the next may begin.
    #[inline]
    pub(crate) fn word_at<'a>(
        &'a mut self,
        rules: WordRules,
        text: &'a [u8],
        start: usize,
    ) -> (&'a [u8], usize, usize) {
        let (end, classes) = scan_plain(text, start);
        // All rules agree on letters and digits of ASCII before a space or punctuation.
        if text.get(end).is_some_and(|byte| CLASSES[usize::from(*byte)] != SEPARATOR) {
            return self.unusual_word_at(rules, text, start, end);
        }
        let raw = &text[start..end];
        (if classes == 0 { raw } else { self.in_lower_case(raw) }, end, end + 1)
    }

    /// The word is plain up to `plain_end`, where a backslash, a control character or a byte beyond ASCII stands.
    #[inline(never)]
    fn unusual_word_at(
        &mut self,
        rules: WordRules,
        text: &[u8],
        start: usize,
        plain_end: usize,
    ) -> (&[u8], usize, usize) {
        if rules == WordRules::Ascii {
            let end = scan_word(text, plain_end);
            return (self.normalized(rules, &text[start..end]), end, end + 1);
        }
        if text[plain_end].is_ascii_control() {
            return (self.in_lower_case(&text[start..plain_end]), plain_end, plain_end + 1);
        }
        let (word, next) = unicode::word_at(text, start);
        (self.normalized(rules, &text[word.clone()]), word.end, next)
    }

    fn in_lower_case(&mut self, raw: &[u8]) -> &[u8] {
        self.lower.clear();
        append_lower_case(raw, &mut self.lower);
        &self.lower
    }

    fn normalized(&mut self, rules: WordRules, raw: &[u8]) -> &[u8] {
        self.lower.clear();
        unescape(raw, &mut self.unescaped);
        if rules == WordRules::Ascii || self.unescaped.is_ascii() {
            append_lower_case(&self.unescaped, &mut self.lower);
        } else {
            unicode::append_normalized(&self.unescaped, rules == WordRules::Unaccented, &mut self.lower);
        }
        &self.lower
    }
}

/// The end of the letters and digits of ASCII that begin here, and their classes.
#[inline]
fn scan_plain(text: &[u8], mut at: usize) -> (usize, u8) {
    let mut classes = 0;
    while let Some(class) =
        text.get(at).map(|byte| CLASSES[usize::from(*byte)]).filter(|it| it & !UPPER_CASE == 0)
    {
        classes |= class;
        at += 1;
    }
    (at, classes)
}

/// The end of a word by [`WordRules::Ascii`].
fn scan_word(text: &[u8], mut at: usize) -> usize {
    while let Some(class) = text.get(at).map(|byte| CLASSES[usize::from(*byte)]).filter(|it| *it != SEPARATOR)
    {
        at += 1 + usize::from(class == BACKSLASH);
    }
    at.min(text.len())
}

/// Control characters go even if they are escaped, so no word begins with the prefix of a stem.
fn unescape(raw: &[u8], out: &mut Vec<u8>) {
    out.clear();
    let mut escaping = false;
    for &byte in raw {
        escaping = byte == b'\\' && !escaping;
        if !escaping && !byte.is_ascii_control() {
            out.push(byte);
        }
    }
}
