//! The terms of a document.

use super::accents::{second_stem, with_accents};
use super::phonetic::Phonetic;
use super::rules::WordRules;
use super::stems::StemCache;
use super::stop_words::is_left_out;
use super::tokenizer::Tokenizer;
use crate::document::{Document, Values};
use crate::language::Language;
use crate::schema::{Definition, Kind, Text};

/// The distance between the last word of a value in a JSON array and the first word of the next.
const VALUE_DISTANCE: u32 = 100;

/// A term at a place in a document.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Occurrence<'a> {
    /// As [`Term::bytes`](crate::query::Term::bytes).
    pub term: &'a [u8],
    /// The field's [`Text::number`].
    pub text_number: u8,
    /// Counts from 1 through all fields, and never falls.
    pub position: u32,
    /// What it adds to the term's frequency. A sum of these can exceed `u32`.
    pub frequency: u32,
    /// False for stems and phonetic codes, which do not count for a document's length.
    pub is_word: bool,
}

/// The stem of a word, before it is computed.
#[derive(Debug)]
pub struct Stem<'a> {
    /// As [`Occurrence::frequency`].
    pub frequency: u32,
    word: &'a [u8],
    language: Language,
    cache: &'a mut StemCache,
}

impl Stem<'_> {
    /// `None` if the index stores no stem for the word.
    pub fn term(&mut self) -> Option<&[u8]> {
        Some(self.cache.term(self.language, self.word)).filter(|it| !it.is_empty())
    }
}

/// Finds the terms of documents. It keeps only buffers and a cache.
#[derive(Clone, Default, Debug)]
pub struct Analyzer {
    tokenizer: Tokenizer,
    stems: StemCache,
}

/// Where in a document the analyzer is.
struct Place<'a> {
    definition: &'a Definition,
    language: Language,
    position: u32,
}

impl Analyzer {
    /// Visits the terms of all indexed TEXT fields, in the order of their positions.
    pub fn each_term(
        &mut self,
        definition: &Definition,
        document: &Document,
        visit: &mut impl FnMut(Occurrence),
    ) {
        self.each_unstemmed(definition, document, &mut |word, stem| {
            visit(word);
            if let Some(mut stem @ Stem { frequency, .. }) = stem
                && let Some(term) = stem.term()
            {
                visit(Occurrence { term, frequency, is_word: false, ..word });
            }
        });
    }

    /// Like [`Analyzer::each_term`], for a caller that remembers stems: they are computed only if it asks.
    pub fn each_unstemmed(
        &mut self,
        definition: &Definition,
        document: &Document,
        visit: &mut impl FnMut(Occurrence, Option<Stem>),
    ) {
        let mut place = Place { definition, language: document.language, position: 0 };
        for (field, values) in
            definition.fields.iter().zip(&document.fields).filter(|it| !it.0.flags.no_index)
        {
            let (Kind::Text(options), Values::Texts(texts)) = (&field.kind, values) else { continue };
            for (at, text) in texts.iter().enumerate() {
                if at > 0 {
                    place.position = place.position.saturating_add(VALUE_DISTANCE - 1);
                }
                if text.is_empty() && field.flags.index_empty {
                    visit(place.next_word(options, &[]), None);
                }
                self.each_in_text(&mut place, options, text, visit);
            }
        }
    }

    fn each_in_text(
        &mut self,
        place: &mut Place,
        options: &Text,
        text: &[u8],
        visit: &mut impl FnMut(Occurrence, Option<Stem>),
    ) {
        let (stem_frequency, rules) = (frequency(options.weight / 5.0), place.definition.word_rules());
        let may_lose_accents = rules == WordRules::Unaccented;
        let text = &*place.definition.folding().apply(text);
        self.tokenizer.each_word_by(rules, text, |word, bytes| {
            let accented = if may_lose_accents { with_accents(rules, &text[bytes], word) } else { None };
            if is_left_out(place.definition, word, accented.is_some()) {
                return;
            }
            let occurrence = place.next_word(options, word);
            let stem =
                Stem { frequency: stem_frequency, word, language: place.language, cache: &mut self.stems };
            visit(occurrence, (!options.no_stem).then_some(stem));
            if let Some(accented) = accented.filter(|_| !options.no_stem)
                && let Some(term) = &second_stem(&mut self.stems, place.language, word, &accented)
            {
                visit(Occurrence { term, frequency: stem_frequency, is_word: false, ..occurrence }, None);
            }
            if options.phonetic
                && let Some(code) = Phonetic::in_document(word)
            {
                visit(Occurrence { term: code.term(), is_word: false, ..occurrence }, None);
            }
        });
    }

    /// The size of its cache: at most 200 KB.
    pub fn memory_bytes(&self) -> usize {
        self.stems.memory_bytes()
    }
}

impl Place<'_> {
    #[inline]
    fn next_word<'a>(&mut self, options: &Text, term: &'a [u8]) -> Occurrence<'a> {
        self.position = self.position.saturating_add(1);
        let frequency = frequency(options.weight);
        Occurrence { term, text_number: options.number, position: self.position, frequency, is_word: true }
    }
}

#[inline]
fn frequency(weight: f64) -> u32 {
    (weight as u32).max(1)
}
