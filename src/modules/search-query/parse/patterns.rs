//! Prefixes, suffixes, infixes, wildcards and fuzzy words.

use super::lexer::{Form, Kind, Token, unescape};
use super::parser::{Parser, error_at, syntax_error};
use super::splitting::{Matching, Stars};
use super::word::Word;
use crate::error::Error;
use crate::pattern::{WILDCARD_BYTES_MAX, is_within_limit};
use crate::query::{Node, Pattern};
use crate::words::WordRules;

const EDITS_MAX: u8 = 3;

fn stars_of(token: Token) -> Result<(Form, Stars), Error> {
    match token.kind {
        Kind::Prefix(form) => Ok((form, Stars { before: false, behind: true })),
        Kind::Suffix(form) => Ok((form, Stars { before: true, behind: false })),
        Kind::Infix(form) => Ok((form, Stars { before: true, behind: true })),
        _ => Err(syntax_error(token)),
    }
}

/// The text of a wildcard that is only a prefix, a suffix or an infix.
fn as_affix(wildcard: &[u8]) -> Option<(&[u8], Stars)> {
    let stars = Stars { before: wildcard.starts_with(b"*"), behind: wildcard.ends_with(b"*") };
    let text = wildcard.get(usize::from(stars.before)..wildcard.len() - usize::from(stars.behind))?;
    (!text.iter().any(|byte| b"*?\\".contains(byte))).then_some((text, stars))
}

impl<'a> Parser<'a> {
    pub(super) fn fuzzy(&mut self) -> Result<Node, Error> {
        let mut edits = 0;
        while edits < EDITS_MAX && self.accept(b'%')? {
            edits += 1;
        }
        let Kind::Text(form) = self.peek_text() else { return Err(self.unexpected()) };
        let text = self.value()?;
        (0..edits).try_for_each(|_| self.expect_symbol(b'%'))?;
        self.pattern_of_text(text, form, Matching::Fuzzy(edits))
    }

    /// Takes a pattern of words.
    pub(super) fn text_pattern(&mut self) -> Result<Node, Error> {
        let token = self.take()?;
        if token.kind == Kind::Wildcard {
            return self.text_wildcard(token);
        }
        let (form, stars) = stars_of(token)?;
        let text = self.resolve(token, form)?;
        self.pattern_of_text(text, form, Matching::Affix(stars))
    }

    fn pattern_of_text(&mut self, text: &[u8], form: Form, matching: Matching) -> Result<Node, Error> {
        let text = &*self.folding.apply(text);
        let node = match self.is_one_word(text, form) {
            true => self.matching_word(Word::whole(self.rules, text), matching)?,
            false => self.split(text, form, matching)?,
        };
        Ok(node.unwrap_or(Node::Nothing))
    }

    /// A wildcard fits single words. But `w'*北京*'` means a phrase, since each of these characters is a word.
    fn text_wildcard(&mut self, token: Token<'a>) -> Result<Node, Error> {
        let (text, rules) = (&*self.folding.apply(self.wildcard_text(token)?), self.rules);
        match as_affix(text).filter(|it| rules != WordRules::Ascii && !it.0.is_ascii()) {
            Some((text, stars)) if !self.is_one_word(text, Form::Quoted) => {
                self.pattern_of_text(text, Form::Quoted, Matching::Affix(stars))
            }
            _ => Ok(Node::Pattern(self.fields(), self.wildcard(token, rules.as_word(text))?)),
        }
    }

    /// Takes a pattern of tags. Returns `None` if it is too short.
    pub(super) fn pattern(&mut self, normalize: impl Fn(&[u8]) -> Vec<u8>) -> Result<Option<Pattern>, Error> {
        let token = self.take()?;
        if token.kind == Kind::Wildcard {
            let text = normalize(self.wildcard_text(token)?);
            return self.wildcard(token, text).map(Some);
        }
        let (form, stars) = stars_of(token)?;
        let text = normalize(&unescape(self.resolve(token, form)?));
        self.affix(text, stars)
    }

    /// `None` if the text is too short.
    pub(super) fn affix(&mut self, text: Vec<u8>, stars: Stars) -> Result<Option<Pattern>, Error> {
        self.counters.patterns.add(1)?;
        let make = match stars {
            Stars { before: false, .. } => Pattern::Prefix,
            Stars { behind: false, .. } => Pattern::Suffix,
            Stars { .. } => Pattern::Infix,
        };
        Ok((text.len() >= self.options.min_prefix).then(|| make(text)))
    }

    fn wildcard_text(&mut self, token: Token<'a>) -> Result<&'a [u8], Error> {
        match token.text {
            [b'$', text @ ..] => self.resolve(Token { text, ..token }, Form::Parameter),
            text => Ok(text),
        }
    }

    fn wildcard(&mut self, token: Token<'a>, text: Vec<u8>) -> Result<Pattern, Error> {
        self.counters.patterns.add(1)?;
        if !is_within_limit(&text) {
            return Err(error_at(&format!("More than {WILDCARD_BYTES_MAX} bytes follow a wildcard"), token));
        }
        Ok(Pattern::Wildcard(text))
    }
}
