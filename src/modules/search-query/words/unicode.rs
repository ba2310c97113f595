//! Where words end in any script, and which forms of a word are equal.
//!
//! Scripts that are written without spaces need a dictionary to be split into words, and any word that the dictionary
//! splits otherwise than the reader is lost. So each of their characters is a word, and a query looks for a phrase.

use std::ops::Range;

use unicode_normalization::UnicodeNormalization;
use unicode_properties::{GeneralCategory, GeneralCategoryGroup, UnicodeEmoji, UnicodeGeneralCategory};
use unicode_script::{Script, UnicodeScript};

const ZERO_WIDTH_SPACE: char = '\u{200b}';
/// Unicode counts it as a letter, but readers type `'` for it.
const MODIFIER_APOSTROPHE: char = 'ʼ';
/// Thai is the first script without spaces.
const UNSPACED_MIN: char = '\u{e00}';

/// What a character does to a word.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum Class {
    Separator,
    Letter,
    /// It is a word by itself: an emoji, or a letter of a script without spaces.
    Single,
    /// It belongs to the character before it.
    Mark,
    /// It is left out, such as a soft hyphen.
    Invisible,
}

fn class_of(character: char) -> Class {
    match character {
        'a'..='z' | 'A'..='Z' | '0'..='9' | '_' => Class::Letter,
        '\0'..='\x7f' | ZERO_WIDTH_SPACE | MODIFIER_APOSTROPHE => Class::Separator,
        // The vowels and final consonants of decomposed Hangul, and the voicing of half-width kana.
        '\u{1160}'..='\u{11ff}' | '\u{d7b0}'..='\u{d7ff}' | '\u{ff9e}' | '\u{ff9f}' => Class::Mark,
        // The selectors of variants.
        '\u{fe00}'..='\u{fe0f}' | '\u{e0100}'..='\u{e01ef}' => Class::Invisible,
        _ => class_by_category(character),
    }
}

fn class_by_category(character: char) -> Class {
    match character.general_category_group() {
        GeneralCategoryGroup::Letter if is_unspaced(character) => Class::Single,
        GeneralCategoryGroup::Number if is_ideograph(character) => Class::Single,
        GeneralCategoryGroup::Letter | GeneralCategoryGroup::Number => Class::Letter,
        GeneralCategoryGroup::Mark => Class::Mark,
        _ => match character.general_category() {
            GeneralCategory::Format => Class::Invisible,
            GeneralCategory::PrivateUse | GeneralCategory::Unassigned => Class::Letter,
            // The signs for copyrights and trademarks count as emoji, but must not interrupt a phrase.
            GeneralCategory::OtherSymbol if character > '™' && character.is_emoji_char() => Class::Single,
            _ => Class::Separator,
        },
    }
}

/// Korean has spaces, but its particles stand at the word. The three characters are shared by several of these scripts.
fn is_unspaced(character: char) -> bool {
    use Script::{Bopomofo, Han, Hangul, Hiragana, Katakana, Khmer, Lao, Myanmar, Thai, Yi};
    character >= UNSPACED_MIN
        && (matches!(character, 'ー' | 'ｰ' | '〆')
            || matches!(
                character.script(),
                Han | Hiragana | Katakana | Hangul | Bopomofo | Yi | Thai | Lao | Khmer | Myanmar
            ))
}

fn is_ideograph(character: char) -> bool {
    character >= UNSPACED_MIN && character.script() == Script::Han
}

/// The first character, if the text begins with UTF-8.
fn first_character(text: &[u8]) -> Option<char> {
    text[..text.len().min(4)].utf8_chunks().next()?.valid().chars().next()
}

/// Whether the text begins with a character that is a word by itself.
pub fn begins_with_single(text: &[u8]) -> bool {
    first_character(text).is_some_and(|it| class_of(it) == Class::Single)
}

/// Whether any character of the text is a word by itself.
pub(super) fn has_single(text: &[u8]) -> bool {
    text.utf8_chunks().flat_map(|it| it.valid().chars()).any(|it| class_of(it) == Class::Single)
}

/// Whether the text is one character that is a word by itself, with its marks.
pub fn is_single(text: &[u8]) -> bool {
    begins_with_single(text) && word_at(text, 0).1 == text.len()
}

/// Whether the text begins with a Chinese character.
pub fn begins_with_ideograph(text: &[u8]) -> bool {
    first_character(text).is_some_and(is_ideograph)
}

/// Whether the text begins with a backslash that makes the next character a part of a word.
fn begins_with_escape(text: &[u8]) -> bool {
    matches!(text, [b'\\', next, ..] if next.is_ascii_punctuation() || *next == b' ')
}

/// The class and the size of what a text begins with. A byte that is not UTF-8 may be a letter of another encoding.
fn first_unit(text: &[u8]) -> Option<(Class, usize)> {
    Some(match (text.first()?, first_character(text)) {
        _ if begins_with_escape(text) => (Class::Letter, 2),
        (_, Some(character)) => (class_of(character), character.len_utf8()),
        (_, None) => (Class::Letter, 1),
    })
}

/// The word that begins at `start`, and where the next may begin. It is empty if a separator stands there.
pub(super) fn word_at(text: &[u8], start: usize) -> (Range<usize>, usize) {
    let (first, mut end) = match first_unit(&text[start..]) {
        Some((class @ (Class::Letter | Class::Single), len)) => (class, start + len),
        other => return (start..start, start + other.map_or(1, |it| it.1)),
    };
    let continues = |class| {
        matches!((first, class), (_, Class::Mark | Class::Invisible) | (Class::Letter, Class::Letter))
    };
    while let Some((_, len)) = first_unit(&text[end..]).filter(|it| continues(it.0)) {
        end += len;
    }
    (start..end, end)
}

/// Appends a word as the index has it: in compatible composed form (NFKC), and in lower case.
pub(super) fn append_normalized(word: &[u8], ignores_accents: bool, out: &mut Vec<u8>) {
    for chunk in word.utf8_chunks() {
        let visible = chunk.valid().chars().filter(|it| class_of(*it) != Class::Invisible);
        let mut previous = '\0';
        let lower = visible.nfkd().flat_map(char::to_lowercase).filter(|it| {
            let base = std::mem::replace(&mut previous, *it);
            !is_dropped(base, *it, ignores_accents)
        });
        lower.nfc().for_each(|it| append_folded(it, ignores_accents, out));
        out.extend_from_slice(chunk.invalid());
    }
}

/// The vowel signs of Indic scripts and the voicing of kana are no accents, nor is the breve of `й`.
fn is_dropped(base: char, character: char, ignores_accents: bool) -> bool {
    match (base, character) {
        // The small letter of the Turkish `İ` would have two dots.
        ('i', '\u{307}') => true,
        ('и', '\u{306}') => false,
        // The diacritics of all scripts, the points of Hebrew, and the vowels and the stretching of Arabic.
        (_, '\u{300}'..='\u{36f}' | '\u{1ab0}'..='\u{1aff}' | '\u{1dc0}'..='\u{1dff}')
        | (
            _,
            '\u{591}'..='\u{5bd}' | '\u{5bf}' | '\u{5c1}' | '\u{5c2}' | '\u{5c4}' | '\u{5c5}' | '\u{5c7}',
        )
        | (_, '\u{640}' | '\u{64b}'..='\u{65f}' | '\u{670}') => ignores_accents,
        _ => false,
    }
}

/// Some letters that people type without their stroke have no decomposition.
fn append_folded(character: char, ignores_accents: bool, out: &mut Vec<u8>) {
    let mut buffer = [0; 4];
    let folded: &str = match (character, ignores_accents) {
        ('ς', _) => "σ",
        ('ß', true) => "ss",
        ('æ', true) => "ae",
        ('œ', true) => "oe",
        ('þ', true) => "th",
        ('ø', true) => "o",
        ('đ' | 'ð', true) => "d",
        ('ħ', true) => "h",
        ('ı', true) => "i",
        ('ł', true) => "l",
        _ => character.encode_utf8(&mut buffer),
    };
    out.extend_from_slice(folded.as_bytes());
}
