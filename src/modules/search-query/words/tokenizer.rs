//! Splits a text into words.

use std::ops::Range;

use super::case::append_lower_case;
use crate::schema::Definition;

const SEPARATOR: u8 = 1;
const BACKSLASH: u8 = 2;
const CONTROL: u8 = 4;
/// Upper case, or beyond ASCII.
const CASED: u8 = 8;

static CLASSES: [u8; 256] = {
    let (mut classes, mut at) = ([0; 256], 0);
    while at < 256 {
        classes[at] = match at as u8 {
            b'a'..=b'z' | b'0'..=b'9' | b'_' => 0,
            b'A'..=b'Z' | 128.. => CASED,
            b'\\' => BACKSLASH,
            b'\t' | b' '..=b'~' => SEPARATOR,
            _ => CONTROL,
        };
        at += 1;
    }
    classes
};

/// Whether the byte ends a word, unless a backslash stands before it.
#[inline]
pub fn is_separator(byte: u8) -> bool {
    CLASSES[usize::from(byte)] == SEPARATOR
}

/// Whether the index leaves out this word, which is in lower case.
#[inline]
#[rustfmt::skip]
pub fn is_stop_word(definition: &Definition, word: &[u8]) -> bool {
    match &definition.stop_words {
        Some(words) => words.contains(word),
        None => matches!(
            word,
            b"a" | b"an" | b"and" | b"are" | b"as" | b"at" | b"be" | b"but" | b"by" | b"for" | b"if" | b"in"
            | b"into" | b"is" | b"it" | b"no" | b"not" | b"of" | b"on" | b"or" | b"such" | b"that" | b"the"
            | b"their" | b"then" | b"there" | b"these" | b"they" | b"this" | b"to" | b"was" | b"will" | b"with"
        ),
    }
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
    /// Visits each word, in lower case and without escapes, with its place in the text. Stop words are among them.
    #[inline]
    pub fn each_word(&mut self, text: &[u8], mut visit: impl FnMut(&[u8], Range<usize>)) {
        let mut start = 0;
        while start < text.len() {
            let (word, end) = self.word_at(text, start);
            if !word.is_empty() {
                visit(word, start..end);
            }
            start = end + 1;
        }
        if self.lower.capacity().max(self.unescaped.capacity()) > BUFFER_BYTES {
            *self = Tokenizer::default();
        }
    }

    /// The word that begins here, which may be empty, and the offset of the separator after it.
    #[inline]
    pub(crate) fn word_at<'a>(&'a mut self, text: &'a [u8], start: usize) -> (&'a [u8], usize) {
        let (end, classes) = scan_word(text, start);
        let raw = &text[start..end];
        (if classes == 0 { raw } else { self.normalize(raw, classes) }, end)
    }

    fn normalize(&mut self, raw: &[u8], classes: u8) -> &[u8] {
        self.lower.clear();
        if classes == CASED {
            append_lower_case(raw, &mut self.lower);
        } else {
            unescape(raw, &mut self.unescaped);
            append_lower_case(&self.unescaped, &mut self.lower);
        }
        &self.lower
    }
}

/// The end of the word that begins here, and the classes of its bytes.
#[inline]
fn scan_word(text: &[u8], mut at: usize) -> (usize, u8) {
    let mut classes = 0;
    while let Some(&byte) = text.get(at) {
        let class = CLASSES[usize::from(byte)];
        if class & (SEPARATOR | BACKSLASH) != 0 {
            if class == SEPARATOR {
                break;
            }
            at += 1;
        }
        classes |= class;
        at += 1;
    }
    (at.min(text.len()), classes)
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
