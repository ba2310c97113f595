//! The occurrences of terms in one document, grouped by term.

use seawall_search_query::document::Document;
use seawall_search_query::language::Language;
use seawall_search_query::schema::Definition;
use seawall_search_query::words::{Analyzer, Occurrence};

use super::dictionary::Dictionary;
use crate::collections::bytes_of;

/// The capacity that buffers keep after a large document.
pub const BUFFER_ITEMS_MAX: usize = 1024;
const KEPT_STEMS_MAX: usize = 32 * 1024;
/// Sorting a token by comparisons costs as much as passing this many terms in a counting sort.
const TERMS_PER_TOKEN: usize = 8;

#[derive(Clone, Copy, Debug)]
pub struct Token {
    pub term: u32,
    pub position: u32,
    pub frequency: u32,
    pub text_number: u8,
}

#[derive(Clone, Copy, Debug)]
struct KnownStem {
    language: Language,
    /// That of the word itself if it has no stem.
    term: u32,
}

#[derive(Default, Debug)]
pub struct Tokens {
    analyzer: Analyzer,
    tokens: Vec<Token>,
    /// For each term of the dictionary. So a word is stemmed once in a segment.
    stems: Vec<Option<KnownStem>>,
}

impl Tokens {
    /// Must be called before it gets another dictionary.
    pub fn forget_terms(&mut self) {
        self.stems = Vec::new();
    }

    /// Adds the new terms to the dictionary, and returns the document's length.
    pub fn read(&mut self, definition: &Definition, document: &Document, dictionary: &mut Dictionary) -> u32 {
        let mut length = 0_u32;
        self.analyzer.each_unstemmed(definition, document, &mut |it, stem| {
            let Occurrence { position, frequency, text_number, .. } = it;
            let word = Token { term: dictionary.find_or_add(it.term), position, frequency, text_number };
            length = length.saturating_add(if it.is_word { frequency } else { 0 });
            self.tokens.push(word);
            let Some(mut stem) = stem else { return };
            let find = || stem.term().map(|term| dictionary.find_or_add(term));
            let term = stem_of(&mut self.stems, word.term, document.language, find);
            self.tokens.extend(term.map(|term| Token { term, frequency: stem.frequency, ..word }));
        });
        self.sort(dictionary.terms.len());
        length
    }

    fn sort(&mut self, term_count: usize) {
        if self.tokens.len() * TERMS_PER_TOKEN < term_count {
            return self.tokens.sort_unstable_by_key(|it| u64::from(it.term) << 32 | u64::from(it.position));
        }
        let mut starts = vec![0; term_count + 1];
        self.tokens.iter().for_each(|it| starts[it.term as usize + 1] += 1);
        (1..term_count).for_each(|term| starts[term] += starts[term - 1]);
        for token in self.tokens.clone() {
            self.tokens[starts[token.term as usize]] = token;
            starts[token.term as usize] += 1;
        }
    }

    /// The tokens of a term come in the order of their positions.
    pub fn drain_by_term(&mut self, visit: impl FnMut(&[Token])) {
        self.tokens.chunk_by(|a, b| a.term == b.term).for_each(visit);
        self.tokens.clear();
        self.tokens.shrink_to(BUFFER_ITEMS_MAX);
        if self.stems.len() > KEPT_STEMS_MAX {
            self.forget_terms();
        }
    }

    pub fn memory_bytes(&self) -> usize {
        self.analyzer.memory_bytes() + bytes_of(&self.tokens) + bytes_of(&self.stems)
    }
}

#[inline]
fn stem_of(
    stems: &mut Vec<Option<KnownStem>>,
    word: u32,
    language: Language,
    find: impl FnOnce() -> Option<u32>,
) -> Option<u32> {
    if stems.len() <= word as usize {
        stems.resize((word as usize + 1).next_power_of_two(), None);
    }
    let known = &mut stems[word as usize];
    known.take_if(|it| it.language != language);
    let stem = known.get_or_insert_with(|| KnownStem { language, term: find().unwrap_or(word) });
    (stem.term != word).then_some(stem.term)
}
