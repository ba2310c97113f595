//! Snowball stems, and a cache of them: stemming a word takes ten times as long as all else that is done with it.

use std::borrow::Cow;

use crate::language::Language;
use crate::query::STEM_PREFIX;

/// A shorter word of a document gets no stem.
const WORD_BYTES_MIN: usize = 4;
/// A longer word is its own stem. Some stemmers take quadratic time.
const WORD_BYTES_MAX: usize = 128;
const ENTRIES_MAX: usize = 4096;
const SLOT_BYTES: usize = 22;

/// The stem of a word in lower case.
pub fn stem(language: Language, word: &[u8]) -> Cow<'_, [u8]> {
    let text = (word.len() <= WORD_BYTES_MAX).then(|| str::from_utf8(word).ok()).flatten();
    match text.map(|text| language.stem(text)) {
        Some(Cow::Owned(stem)) if !stem.is_empty() => Cow::Owned(stem.into_bytes()),
        _ => Cow::Borrowed(word),
    }
}

#[derive(Clone, Copy, Default, Debug)]
struct Short {
    len: u8,
    bytes: [u8; SLOT_BYTES],
}

impl Short {
    fn new(text: &[u8]) -> Option<Short> {
        let mut bytes = [0; SLOT_BYTES];
        bytes.get_mut(..text.len())?.copy_from_slice(text);
        Some(Short { len: text.len() as u8, bytes })
    }

    fn get(&self) -> &[u8] {
        &self.bytes[..usize::from(self.len)]
    }
}

#[derive(Clone, Copy, Default, Debug)]
struct Entry {
    language: Language,
    word: Short,
    term: Short,
}

/// A direct-mapped cache. It grows with its misses, so a small index has a small one.
#[derive(Clone, Default, Debug)]
pub(crate) struct StemCache {
    entries: Vec<Entry>,
    misses: usize,
    term: Vec<u8>,
}

impl StemCache {
    /// The term for the stem of a document's word. It is empty if the index stores none.
    pub(crate) fn term(&mut self, language: Language, word: &[u8]) -> &[u8] {
        let (Some(head), Some(tail)) = (word.first_chunk::<WORD_BYTES_MIN>(), word.last_chunk()) else {
            return &[];
        };
        let ends = u64::from(u32::from_le_bytes(*head)) << 32 | u64::from(u32::from_le_bytes(*tail));
        let hash = (ends ^ word.len() as u64).wrapping_mul(0x9e37_79b9_7f4a_7c15) >> 32;
        let at = ((hash * self.entries.len() as u64) >> 32) as usize;
        if self.entries.get(at).is_some_and(|it| it.language == language && it.word.get() == word) {
            return self.entries[at].term.get();
        }
        self.compute(language, word);
        self.remember(at, language, word);
        &self.term
    }

    fn compute(&mut self, language: Language, word: &[u8]) {
        self.term.clear();
        let stem = stem(language, word);
        if *stem != *word {
            self.term.push(STEM_PREFIX);
            self.term.extend_from_slice(&stem);
        }
    }

    fn remember(&mut self, at: usize, language: Language, word: &[u8]) {
        self.misses = self.misses.saturating_add(1);
        let wanted = (self.entries.len() * 4).max(64);
        if wanted <= ENTRIES_MAX && self.misses > wanted * 4 {
            self.entries = vec![Entry::default(); wanted];
        } else if let (Some(entry), Some(word), Some(term)) =
            (self.entries.get_mut(at), Short::new(word), Short::new(&self.term))
        {
            *entry = Entry { language, word, term };
        }
    }

    pub(crate) fn memory_bytes(&self) -> usize {
        self.entries.capacity() * size_of::<Entry>()
    }
}
