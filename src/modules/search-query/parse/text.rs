//! Words and phrases.

use super::lexer::{Form, Kind};
use super::parser::Parser;
use super::splitting::Matching;
use super::word::{Expansion, Word};
use crate::error::Error;
use crate::query::{Node, Proximity};
use crate::words::{Tokenizer, WordRules};

impl Parser<'_> {
    /// Returns `None` for a stop word.
    pub(super) fn text(&mut self) -> Result<Option<Node>, Error> {
        match self.peek_text() {
            Kind::Symbol(b'"') if self.is_dialect_1() => self.phrase_of_tokens(),
            Kind::Symbol(b'%') => self.fuzzy().map(Some),
            Kind::Text(Form::Quoted) => self.phrase().map(Some),
            Kind::Text(_) if self.is_dialect_1() => self.row_of_words(),
            Kind::Text(_) => self.word(self.options.verbatim),
            _ => self.text_pattern().map(Some),
        }
    }

    /// The kind of the next token, where words are expected.
    pub(super) fn peek_text(&mut self) -> Kind {
        if self.rules != WordRules::Ascii {
            self.lexer.join_hyphenated();
        }
        self.peek()
    }

    /// In dialect 1 words in a row are one operand. A stop word ends the row unless two words stand before it.
    fn row_of_words(&mut self) -> Result<Option<Node>, Error> {
        let mut words = Vec::new();
        while matches!(self.peek_text(), Kind::Text(_)) && !(words.len() == 1 && self.is_at_stop_word()) {
            words.extend(self.word(self.options.verbatim)?);
            if words.is_empty() {
                break;
            }
        }
        Ok(Node::all_of(words, self.options.proximity))
    }

    fn is_at_stop_word(&self) -> bool {
        if self.peek() != Kind::Text(Form::Word) {
            return false;
        }
        let text = &*self.folding.apply(self.lexer.token.text);
        self.is_dropped(&Word::new(self.rules, text, self.rules.normalized(text).into_owned()))
    }

    fn word(&mut self, verbatim: bool) -> Result<Option<Node>, Error> {
        let Kind::Text(form) = self.peek_text() else { return Err(self.unexpected()) };
        if self.is_at_stop_word() {
            return self.take().map(|_| None);
        }
        let expansion = match form {
            _ if verbatim => Expansion::None,
            Form::Number => Expansion::Synonyms,
            _ => Expansion::All,
        };
        let text = &*self.folding.apply(self.value()?);
        if self.is_one_word(text, form) {
            return self.expanded(Word::whole(self.rules, text), expansion).map(Some);
        }
        self.split(text, form, Matching::Words(expansion))
    }

    fn phrase(&mut self) -> Result<Node, Error> {
        match self.take()?.text {
            [] => self.empty_word(),
            text => Ok(self.phrase_of(&self.folding.apply(text))?.unwrap_or(Node::Nothing)),
        }
    }

    /// It is split as a document is, and loses its stop words as a document does.
    pub(super) fn phrase_of(&mut self, text: &[u8]) -> Result<Option<Node>, Error> {
        let (mut words, mut at, mut tokenizer) = (Vec::new(), 0, Tokenizer::default());
        while at < text.len() {
            let (bytes, end, next) = tokenizer.word_at(self.rules, text, at);
            let word = Word::new(self.rules, &text[at..end], bytes.to_vec());
            if !word.bytes.is_empty() && !self.is_dropped(&word) {
                words.push(self.expanded(word, Expansion::None)?);
            }
            at = next;
        }
        Ok(Node::all_of(words, Proximity::PHRASE))
    }

    /// A phrase of dialect 1, where operators between the quotes are errors.
    fn phrase_of_tokens(&mut self) -> Result<Option<Node>, Error> {
        self.take()?;
        let mut words = Vec::from_iter(self.word(true)?);
        while !self.accept(b'"')? {
            words.extend(self.word(true)?);
        }
        if let [Node::Split(only)] = &mut words[..] {
            only.proximity = Proximity::PHRASE;
        }
        Ok(Node::all_of(words, Proximity::PHRASE).or(Some(Node::Nothing)))
    }
}
