//! The parser's state, and how it takes tokens, parameters and fields.

use std::collections::BTreeMap;

use super::lexer::{Form, Kind, Lexer, Token, unescape};
use super::limits::Counters;
use crate::error::{Error, shown};
use crate::language::Language;
use crate::number;
use crate::query::{Proximity, VectorQuery};
use crate::schema::{self, Definition, Field, FieldId, TextFields};
use crate::words::{Folding, WordRules};

/// In a larger schema, the parser remembers the fields that it has looked up.
const FEW_FIELDS: usize = 32;

/// The options of a command that change what its query means.
#[derive(Clone, PartialEq, Debug)]
pub struct Options {
    /// DIALECT
    pub dialect: u8,
    /// PARAMS
    pub params: BTreeMap<Vec<u8>, Vec<u8>>,
    /// VERBATIM: no stems, synonyms or phonetic codes.
    pub verbatim: bool,
    /// NOSTOPWORDS
    pub no_stop_words: bool,
    /// LANGUAGE. The default is that of the index.
    pub language: Option<Language>,
    /// INFIELDS
    pub in_fields: Option<TextFields>,
    /// SLOP and INORDER, for every intersection.
    pub proximity: Proximity,
    /// A prefix, suffix or infix of fewer bytes matches nothing.
    pub min_prefix: usize,
}

impl Default for Options {
    fn default() -> Options {
        Options {
            dialect: 1,
            params: BTreeMap::new(),
            verbatim: false,
            no_stop_words: false,
            language: None,
            in_fields: None,
            proximity: Proximity::default(),
            min_prefix: 2,
        }
    }
}

/// The TEXT fields that have each option.
#[derive(Default)]
pub(super) struct FieldSets {
    pub(super) stemmed: TextFields,
    pub(super) phonetic: TextFields,
    pub(super) index_empty: TextFields,
}

impl FieldSets {
    fn new(definition: &Definition) -> FieldSets {
        let mut sets = FieldSets { stemmed: TextFields::MAX, ..FieldSets::default() };
        for field in &definition.fields {
            if let schema::Kind::Text(text) = field.kind {
                sets.stemmed &= !(TextFields::from(text.no_stem) << text.number);
                sets.phonetic |= TextFields::from(text.phonetic) << text.number;
                sets.index_empty |= TextFields::from(field.flags.index_empty) << text.number;
            }
        }
        sets
    }
}

pub(super) struct Parser<'a> {
    pub(super) lexer: Lexer<'a>,
    pub(super) definition: &'a Definition,
    pub(super) options: &'a Options,
    pub(super) sets: FieldSets,
    pub(super) counters: Counters,
    /// The fields of the `@field:` that the parser is in.
    pub(super) scope: Option<TextFields>,
    pub(super) nesting: usize,
    pub(super) rules: WordRules,
    /// Each text of words is folded after the lexer has found it, so that folding makes no syntax.
    pub(super) folding: Folding,
    /// Whether it has made a [`Node::Split`](crate::query::Node::Split).
    pub(super) has_split_text: bool,
    pub(super) ranges: Vec<VectorQuery>,
    known_fields: BTreeMap<&'a [u8], Option<(FieldId, &'a Field)>>,
}

pub(super) fn error_at(what: &str, token: Token) -> Error {
    format!("{what} at offset {} near {}", token.offset, shown(token.text)).into()
}

pub(super) fn syntax_error(token: Token) -> Error {
    error_at("Syntax error", token)
}

impl<'a> Parser<'a> {
    pub(super) fn new(
        text: &'a [u8],
        definition: &'a Definition,
        options: &'a Options,
    ) -> Result<Parser<'a>, Error> {
        let mut counters = Counters::new();
        counters.bytes.add(text.len())?;
        Ok(Parser {
            lexer: Lexer::new(text, options.dialect < 2),
            definition,
            options,
            sets: FieldSets::new(definition),
            counters,
            scope: None,
            nesting: 0,
            rules: definition.word_rules(),
            folding: definition.folding(),
            has_split_text: false,
            ranges: Vec::new(),
            known_fields: BTreeMap::new(),
        })
    }

    pub(super) fn is_dialect_1(&self) -> bool {
        self.lexer.is_dialect_1
    }

    /// The kind of the next token.
    pub(super) fn peek(&self) -> Kind {
        self.lexer.token.kind
    }

    pub(super) fn unexpected(&self) -> Error {
        syntax_error(self.lexer.token)
    }

    pub(super) fn take(&mut self) -> Result<Token<'a>, Error> {
        self.counters.tokens.add(1)?;
        let token = self.lexer.token;
        self.lexer.advance();
        Ok(token)
    }

    /// Takes the symbol if it comes next.
    pub(super) fn accept(&mut self, symbol: u8) -> Result<bool, Error> {
        if self.peek() == Kind::Symbol(symbol) { self.take().map(|_| true) } else { Ok(false) }
    }

    pub(super) fn expect(&mut self, kind: Kind) -> Result<Token<'a>, Error> {
        if self.peek() == kind { self.take() } else { Err(self.unexpected()) }
    }

    pub(super) fn expect_symbol(&mut self, symbol: u8) -> Result<(), Error> {
        self.expect(Kind::Symbol(symbol)).map(drop)
    }

    pub(super) fn parameter(&self, name: Token) -> Result<&'a [u8], Error> {
        if self.is_dialect_1() {
            return Err(syntax_error(name));
        }
        let value = self.options.params.get(name.text);
        Ok(value.ok_or_else(|| format!("No such parameter `{}`", shown(name.text)))?)
    }

    /// The text of a token, or the value of its parameter.
    pub(super) fn resolve(&mut self, token: Token<'a>, form: Form) -> Result<&'a [u8], Error> {
        if form != Form::Parameter {
            return Ok(token.text);
        }
        let value = self.parameter(token)?;
        self.counters.bytes.add(value.len())?;
        Ok(value)
    }

    /// Takes a piece of text in any form.
    pub(super) fn value(&mut self) -> Result<&'a [u8], Error> {
        let Kind::Text(form) = self.peek() else { return Err(self.unexpected()) };
        let token = self.take()?;
        self.resolve(token, form)
    }

    /// Takes a number or a parameter, and reads it.
    pub(super) fn numeric<T>(&mut self, read: impl FnOnce(&[u8]) -> Option<T>) -> Result<T, Error> {
        let token = self.lexer.token;
        let Kind::Text(form @ (Form::Number | Form::Parameter)) = token.kind else {
            return Err(self.unexpected());
        };
        let value = self.value()?;
        read(value).ok_or_else(|| match form {
            Form::Number => syntax_error(token),
            _ => format!("Invalid numeric value ({}) for parameter `{}`", shown(value), shown(token.text))
                .into(),
        })
    }

    /// Takes any number of minus signs, and returns their factor.
    pub(super) fn sign(&mut self) -> Result<f64, Error> {
        let mut sign = 1.0;
        while self.accept(b'-')? {
            sign = -sign;
        }
        Ok(sign)
    }

    pub(super) fn number(&mut self) -> Result<f64, Error> {
        Ok(self.sign()? * self.numeric(number::parse)?)
    }

    /// The field of this name. In dialect 1 an unknown field is no error, and matches nothing.
    pub(super) fn field(&mut self, name: Token<'a>) -> Result<Option<(FieldId, &'a Field)>, Error> {
        self.counters.parts.add(1)?;
        let definition = self.definition;
        let find = || definition.field(&unescape(name.text));
        let found = match definition.fields.len() {
            ..=FEW_FIELDS => find(),
            _ => *self.known_fields.entry(name.text).or_insert_with(find),
        };
        if found.is_none() && !self.is_dialect_1() {
            return Err(error_at("Unknown field", name));
        }
        found.map_or(Ok(()), |it| definition.check_served(it.0))?;
        Ok(found)
    }

    /// In dialect 1 a field of another type is no error, and matches nothing.
    pub(super) fn refuse_type(&self, name: Token, expected: &str) -> Result<(), Error> {
        if self.is_dialect_1() { Ok(()) } else { Err(wrong_type(name, expected)) }
    }
}

pub(super) fn wrong_type(name: Token, expected: &str) -> Error {
    error_at(&format!("Expected a {expected} field"), name)
}
