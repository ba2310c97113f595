//! Words, phrases and patterns, and the terms that a word stands for.

use std::collections::BTreeSet;

use super::lexer::{Form, Kind, Token, unescape};
use super::parser::{Parser, error_at, syntax_error};
use crate::error::Error;
use crate::pattern::{WILDCARD_BYTES_MAX, is_within_limit};
use crate::query::{Node, Pattern, Proximity, STEM_PREFIX, Term};
use crate::schema::TextFields;
use crate::words::{Phonetic, Tokenizer, is_stop_word, lower_case, stem};

const EDITS_MAX: u8 = 3;
pub(super) const NEEDS_INDEX_EMPTY: &str =
    "Use `INDEXEMPTY` in field creation in order to index and query for empty strings";

/// A text as the tokenizer would store it. Without control characters, it cannot pass for a stem.
fn as_word(text: &[u8]) -> Vec<u8> {
    let mut word = lower_case(text).into_owned();
    word.retain(|byte| !byte.is_ascii_control());
    word
}

impl<'a> Parser<'a> {
    /// Returns `None` for a stop word.
    pub(super) fn text(&mut self) -> Result<Option<Node>, Error> {
        match self.peek() {
            Kind::Symbol(b'"') if self.is_dialect_1() => self.phrase_of_tokens(),
            Kind::Symbol(b'%') => self.fuzzy().map(Some),
            Kind::Text(Form::Quoted) => self.phrase().map(Some),
            Kind::Text(_) if self.is_dialect_1() => self.row_of_words(),
            Kind::Text(_) => self.word(self.options.verbatim),
            _ => {
                Ok(Some(self.pattern(as_word)?.map_or(Node::Nothing, |it| Node::Pattern(self.fields(), it))))
            }
        }
    }

    pub(super) fn fields(&self) -> TextFields {
        self.scope.unwrap_or(TextFields::MAX) & self.options.in_fields.unwrap_or(TextFields::MAX)
    }

    /// In dialect 1 words in a row are one operand. A stop word ends the row unless two words stand before it.
    fn row_of_words(&mut self) -> Result<Option<Node>, Error> {
        let mut words = Vec::new();
        while matches!(self.peek(), Kind::Text(_)) && !(words.len() == 1 && self.is_at_stop_word()) {
            words.extend(self.word(self.options.verbatim)?);
            if words.is_empty() {
                break;
            }
        }
        Ok(Node::all_of(words, self.options.proximity))
    }

    fn is_at_stop_word(&self) -> bool {
        self.peek() == Kind::Text(Form::Word)
            && !self.options.no_stop_words
            && is_stop_word(self.definition, &lower_case(self.lexer.token.text))
    }

    fn word(&mut self, verbatim: bool) -> Result<Option<Node>, Error> {
        if self.is_at_stop_word() {
            return self.take().map(|_| None);
        }
        let is_number = self.peek() == Kind::Text(Form::Number);
        let word = as_word(&unescape(self.value()?));
        let mut terms = vec![self.term(word)?];
        if !verbatim && !terms[0].bytes.is_empty() {
            self.add_synonyms(&mut terms)?;
            if !is_number {
                self.add_code_and_stem(&mut terms);
            }
        }
        Ok(Some(Node::Word(terms)))
    }

    fn term(&mut self, bytes: Vec<u8>) -> Result<Term, Error> {
        self.counters.parts.add(1)?;
        if bytes.is_empty() && self.scope.is_some_and(|fields| fields & self.sets.index_empty == 0) {
            return Err(NEEDS_INDEX_EMPTY.into());
        }
        Ok(Term { bytes, fields: self.fields() })
    }

    fn add_synonyms(&mut self, terms: &mut Vec<Term>) -> Result<(), Error> {
        let mut synonyms = BTreeSet::new();
        for synonym in self.definition.synonyms_of(&terms[0].bytes) {
            self.counters.parts.add(1)?;
            self.counters.bytes.add(synonym.len())?;
            synonyms.insert(as_word(synonym));
        }
        synonyms.retain(|it| !it.is_empty() && *it != terms[0].bytes);
        terms.extend(synonyms.into_iter().map(|bytes| Term { bytes, fields: self.fields() }));
        Ok(())
    }

    fn add_code_and_stem(&self, terms: &mut Vec<Term>) {
        let fields = self.fields() & self.sets.phonetic;
        if fields != 0
            && let Some(code) = Phonetic::of(&terms[0].bytes)
        {
            terms.push(Term { bytes: code.term().to_vec(), fields });
        }
        let fields = self.fields() & self.sets.stemmed;
        if fields != 0 {
            let stem = stem(self.options.language.unwrap_or(self.definition.rule.language), &terms[0].bytes);
            let marked = [&[STEM_PREFIX], &*stem].concat();
            let plain = terms.iter().all(|term| term.bytes != *stem).then(|| stem.into_owned());
            terms.extend([marked].into_iter().chain(plain).map(|bytes| Term { bytes, fields }));
        }
    }

    /// It is split as a document is. Its stop words stay, so it then finds nothing.
    fn phrase(&mut self) -> Result<Node, Error> {
        let (text, mut tokenizer) = (self.take()?.text, Tokenizer::default());
        let (mut words, mut at) = (Vec::new(), 0);
        if text.is_empty() {
            words.push(Node::Word(vec![self.term(Vec::new())?]));
        }
        while at < text.len() {
            let (word, end) = tokenizer.word_at(text, at);
            if !word.is_empty() {
                words.push(Node::Word(vec![self.term(word.to_vec())?]));
            }
            at = end + 1;
        }
        Ok(Node::all_of(words, Proximity::PHRASE).unwrap_or(Node::Nothing))
    }

    /// A phrase of dialect 1, where operators between the quotes are errors, and stop words are dropped.
    fn phrase_of_tokens(&mut self) -> Result<Option<Node>, Error> {
        self.take()?;
        let mut words = Vec::from_iter(self.word(true)?);
        while !self.accept(b'"')? {
            words.extend(self.word(true)?);
        }
        Ok(Node::all_of(words, Proximity::PHRASE).or(Some(Node::Nothing)))
    }

    fn fuzzy(&mut self) -> Result<Node, Error> {
        self.counters.patterns.add(1)?;
        let mut edits = 0;
        while edits < EDITS_MAX && self.accept(b'%')? {
            edits += 1;
        }
        let word = as_word(&unescape(self.value()?));
        (0..edits).try_for_each(|_| self.expect_symbol(b'%'))?;
        Ok(Node::Pattern(self.fields(), Pattern::Fuzzy(word, edits)))
    }

    /// Takes a pattern of words or tags. Returns `None` if it is too short.
    pub(super) fn pattern(&mut self, normalize: impl Fn(&[u8]) -> Vec<u8>) -> Result<Option<Pattern>, Error> {
        self.counters.patterns.add(1)?;
        let token = self.take()?;
        let (make, form): (fn(_) -> _, _) = match token.kind {
            Kind::Prefix(form) => (Pattern::Prefix, form),
            Kind::Suffix(form) => (Pattern::Suffix, form),
            Kind::Infix(form) => (Pattern::Infix, form),
            Kind::Wildcard => return self.wildcard(token, normalize).map(Some),
            _ => return Err(syntax_error(token)),
        };
        let text = normalize(&unescape(self.resolve(token, form)?));
        Ok((text.len() >= self.options.min_prefix).then(|| make(text)))
    }

    fn wildcard(&mut self, token: Token<'a>, normalize: impl Fn(&[u8]) -> Vec<u8>) -> Result<Pattern, Error> {
        let text = normalize(match token.text {
            [b'$', text @ ..] => self.resolve(Token { text, ..token }, Form::Parameter)?,
            text => text,
        });
        if !is_within_limit(&text) {
            return Err(error_at(&format!("More than {WILDCARD_BYTES_MAX} bytes follow a wildcard"), token));
        }
        Ok(Pattern::Wildcard(text))
    }
}
