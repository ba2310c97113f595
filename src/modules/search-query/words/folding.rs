//! What version 3 of the rules does to a text before it is split: compatibility decomposition (NFKD), and Unicode's
//! full case folding.
//!
//! The folded text is split by version 2, which composes each word and brings it into lower case. So a character
//! is replaced here only if that would not be enough, and most texts are not copied.

use std::borrow::Cow;
use std::iter::once;
use std::ops::Range;

use unicode_normalization::char::{decompose_compatible, is_combining_mark};
use unicode_normalization::{IsNormalized, is_nfkc_quick};

use super::case::lower_case;
use super::rules::WordRules;

const DOTLESS_I: char = 'ı';
/// These stay separators. As letters, the signs for trademarks would join the name before them. As backslashes, the
/// wide ones would escape what follows.
const NOT_DECOMPOSED: [char; 6] = ['™', '℠', '🅪', '🅫', '＼', '﹨'];

/// How an index folds its documents and queries.
#[doc(hidden)]
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Folding {
    /// Versions 1 and 2.
    None,
    Default,
    /// `I` is the capital of `ı`, and not of `i`.
    Turkish,
}

/// The place of a replaced character in the written text, and that of its replacement in the folded one.
struct Replacement {
    written: Range<usize>,
    folded: Range<usize>,
}

impl Folding {
    #[inline]
    pub(crate) fn apply(self, text: &[u8]) -> Cow<'_, [u8]> {
        let keeps_ascii = self == Folding::Default || !text.contains(&b'I');
        if self == Folding::None || keeps_ascii && text.is_ascii() {
            text.into()
        } else {
            self.replaced(text)
        }
    }

    /// A word of a dictionary in the form in which it is compared with the words of a query.
    pub fn dictionary_word(self, word: &[u8]) -> Cow<'_, [u8]> {
        match self {
            Folding::None => lower_case(word),
            _ => WordRules::Unicode.normalized(&self.apply(word)).into_owned().into(),
        }
    }

    fn replaced(self, text: &[u8]) -> Cow<'_, [u8]> {
        let (mut folded, mut copied) = (Vec::new(), 0);
        self.each_replacement(text, &mut |written, replacement| {
            folded.extend_from_slice(&text[copied..written.start]);
            folded.extend_from_slice(replacement.as_bytes());
            copied = written.end;
        });
        if copied == 0 {
            return text.into();
        }
        folded.extend_from_slice(&text[copied..]);
        folded.into()
    }

    /// Finds the places in the written `text` that belong to those in its folded form.
    pub(crate) fn places(self, text: &[u8]) -> Places {
        let mut all: Vec<Replacement> = Vec::new();
        self.each_replacement(text, &mut |written, replacement| {
            let start =
                all.last().map_or(written.start, |it| it.folded.end + (written.start - it.written.end));
            all.push(Replacement { written, folded: start..start + replacement.len() });
        });
        Places(all)
    }

    /// Bytes that are not UTF-8 stay.
    fn each_replacement(self, text: &[u8], visit: &mut dyn FnMut(Range<usize>, &str)) {
        if self == Folding::None {
            return;
        }
        let (mut offset, mut replacement) = (0, String::new());
        for chunk in text.utf8_chunks() {
            let valid = chunk.valid();
            for (start, character) in valid.char_indices().filter(|it| self.may_replace(it.1)) {
                let end = start + character.len_utf8();
                self.fold(character, valid[end..].starts_with(is_combining_mark), &mut replacement);
                visit(offset + start..offset + end, &replacement);
            }
            offset += valid.len() + chunk.invalid().len();
        }
    }

    fn may_replace(self, character: char) -> bool {
        match character {
            'I' => self == Folding::Turkish,
            _ if character.is_ascii() || NOT_DECOMPOSED.contains(&character) => false,
            _ => {
                is_nfkc_quick(once(character)) == IsNormalized::No
                    || !case_folded(character).eq(character.to_lowercase())
            }
        }
    }

    /// An `I` before a mark is a part of a letter such as `İ` or `Î`, which keeps its `i` in Turkish too.
    fn fold(self, character: char, precedes_mark: bool, out: &mut String) {
        let mut parts = Vec::new();
        decompose_compatible(character, |part| parts.push(part));
        out.clear();
        for (at, &part) in parts.iter().enumerate() {
            let has_mark = parts.get(at + 1).map_or(precedes_mark, |next| is_combining_mark(*next));
            if self == Folding::Turkish && part == 'I' && !has_mark {
                out.push(DOTLESS_I);
            } else {
                out.extend(case_folded(part));
            }
        }
    }
}

/// The way through the upper case makes the same characters equal as Unicode's table of foldings, which therefore
/// needs no library. The one exception is `ı`, whose capital is that of `i`.
fn case_folded(character: char) -> impl Iterator<Item = char> {
    let lower = character.to_lowercase().flat_map(char::to_uppercase).flat_map(char::to_lowercase);
    lower.map(move |it| if character == DOTLESS_I { DOTLESS_I } else { it })
}

/// The replacements in a text, in their order.
pub(crate) struct Places(Vec<Replacement>);

impl Places {
    /// A character such as `½` becomes several words. Each of them has the place of the whole character.
    pub(crate) fn written(&self, folded: Range<usize>) -> Range<usize> {
        let start = match self.last_before(folded.start + 1) {
            Some(it) if folded.start < it.folded.end => it.written.start,
            Some(it) => it.written.end + (folded.start - it.folded.end),
            None => folded.start,
        };
        let end = self
            .last_before(folded.end)
            .map_or(folded.end, |it| it.written.end + folded.end.saturating_sub(it.folded.end));
        start..end
    }

    fn last_before(&self, folded_offset: usize) -> Option<&Replacement> {
        self.0[..self.0.partition_point(|it| it.folded.start < folded_offset)].last()
    }
}
