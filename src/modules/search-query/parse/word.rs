//! The terms that one word of a query stands for.

use std::collections::BTreeSet;

use super::lexer::unescape;
use super::parser::Parser;
use crate::error::Error;
use crate::query::{Node, STEM_PREFIX, Term};
use crate::schema::TextFields;
use crate::words::{Phonetic, WordRules, is_left_out, stem, with_accents};

pub(super) const NEEDS_INDEX_EMPTY: &str =
    "Use `INDEXEMPTY` in field creation in order to index and query for empty strings";

/// Which other words a word finds.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Expansion {
    None,
    /// That of a number.
    Synonyms,
    /// Synonyms, and words with the same stem or sound.
    All,
}

/// A word in the form that the index has.
#[derive(Clone)]
pub(super) struct Word {
    pub(super) bytes: Vec<u8>,
    /// Its form before IGNOREACCENTS, if that is another.
    accented: Option<Vec<u8>>,
}

impl Word {
    /// `written` is its place in the query or the parameter.
    pub(super) fn new(rules: WordRules, written: &[u8], bytes: Vec<u8>) -> Word {
        Word { accented: with_accents(rules, written, &bytes), bytes }
    }

    /// A text as one word.
    pub(super) fn whole(rules: WordRules, written: &[u8]) -> Word {
        Word::new(rules, written, rules.as_word(&unescape(written)))
    }
}

impl Parser<'_> {
    pub(super) fn fields(&self) -> TextFields {
        self.scope.unwrap_or(TextFields::MAX) & self.options.in_fields.unwrap_or(TextFields::MAX)
    }

    pub(super) fn is_dropped(&self, word: &Word) -> bool {
        !self.options.no_stop_words && is_left_out(self.definition, &word.bytes, word.accented.is_some())
    }

    pub(super) fn expanded(&mut self, word: Word, expansion: Expansion) -> Result<Node, Error> {
        self.counters.parts.add(1)?;
        let mut terms = vec![Term { bytes: word.bytes, fields: self.fields() }];
        if expansion == Expansion::None || terms[0].bytes.is_empty() {
            return Ok(Node::Word(terms));
        }
        let mut phrases = self.add_synonyms(&mut terms)?;
        if expansion == Expansion::All {
            self.add_code(&mut terms);
            self.add_stems(word.accented, &mut terms);
        }
        if phrases.is_empty() {
            return Ok(Node::Word(terms));
        }
        phrases.insert(0, Node::Word(terms));
        Ok(Node::Or(phrases))
    }

    /// The empty text, for INDEXEMPTY.
    pub(super) fn empty_word(&mut self) -> Result<Node, Error> {
        if self.scope.is_some_and(|fields| fields & self.sets.index_empty == 0) {
            return Err(NEEDS_INDEX_EMPTY.into());
        }
        self.expanded(Word::whole(self.rules, b""), Expansion::None)
    }

    /// Returns a phrase for each synonym that documents have as several words.
    fn add_synonyms(&mut self, terms: &mut Vec<Term>) -> Result<Vec<Node>, Error> {
        let (mut synonyms, mut phrases) = (BTreeSet::new(), Vec::new());
        for synonym in self.definition.synonyms_of(&terms[0].bytes) {
            self.counters.parts.add(1)?;
            self.counters.bytes.add(synonym.len())?;
            synonyms.insert(self.rules.as_word(synonym));
        }
        synonyms.retain(|it| !it.is_empty() && *it != terms[0].bytes);
        for bytes in synonyms {
            if self.rules != WordRules::Ascii && !is_plain(&bytes) {
                phrases.extend(self.phrase_of(&bytes)?.filter(|it| matches!(it, Node::And(..))));
            }
            terms.push(Term { bytes, fields: self.fields() });
        }
        Ok(phrases)
    }

    fn add_code(&self, terms: &mut Vec<Term>) {
        let fields = self.fields() & self.sets.phonetic;
        if fields != 0
            && let Some(code) = Phonetic::of(&terms[0].bytes)
        {
            terms.push(Term { bytes: code.term().to_vec(), fields });
        }
    }

    fn add_stems(&self, accented: Option<Vec<u8>>, terms: &mut Vec<Term>) {
        let (fields, language) = (
            self.fields() & self.sets.stemmed,
            self.options.language.unwrap_or(self.definition.rule.language),
        );
        if fields == 0 {
            return;
        }
        let first = stem(language, &terms[0].bytes).into_owned();
        let second = accented.map(|it| self.rules.as_word(&stem(language, &it))).filter(|it| *it != first);
        for stem in [first].into_iter().chain(second) {
            let marked = [&[STEM_PREFIX], &*stem].concat();
            let plain = terms.iter().all(|term| term.bytes != stem).then_some(stem);
            terms.extend([marked].into_iter().chain(plain).map(|bytes| Term { bytes, fields }));
        }
    }
}

/// Whether all rules take the text for one word.
pub(super) fn is_plain(text: &[u8]) -> bool {
    text.iter().all(|byte| byte.is_ascii_alphanumeric() || *byte == b'_')
}
