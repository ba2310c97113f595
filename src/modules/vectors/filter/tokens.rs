//! Splits an expression into operands, operators and parentheses.

use super::json::number;
use super::value::{Constant, Operator};

#[derive(Debug)]
pub enum Token<'a> {
    Constant(Constant),
    Field(&'a [u8]),
    Operator(Operator),
    Open,
    Close,
}

/// Each stands before those that are its beginning.
const OPERATORS: [(&str, Operator); 19] = [
    ("**", Operator::Power),
    ("*", Operator::Times),
    ("/", Operator::Divided),
    ("%", Operator::Remainder),
    ("+", Operator::Plus),
    ("-", Operator::Minus),
    ("<=", Operator::AtMost),
    ("<", Operator::Less),
    (">=", Operator::AtLeast),
    (">", Operator::Greater),
    ("==", Operator::Equal),
    ("!=", Operator::Unequal),
    ("!", Operator::Not),
    ("not", Operator::Not),
    ("in", Operator::In),
    ("and", Operator::And),
    ("&&", Operator::And),
    ("or", Operator::Or),
    ("||", Operator::Or),
];

/// Yields the offset of a token that is malformed.
pub struct Tokens<'a> {
    len: usize,
    rest: &'a [u8],
    /// After an operand, `-` is an operator and no sign.
    follows_operand: bool,
}

impl<'a> Iterator for Tokens<'a> {
    type Item = Result<Token<'a>, usize>;

    fn next(&mut self) -> Option<Self::Item> {
        self.skip_spaces();
        let offset = self.len - self.rest.len();
        let token = (offset < self.len).then(|| self.token())?;
        self.follows_operand = matches!(token, Some(Token::Constant(_) | Token::Field(_) | Token::Close));
        Some(token.ok_or(offset))
    }
}

impl<'a> Tokens<'a> {
    pub fn new(text: &'a [u8]) -> Tokens<'a> {
        Tokens { len: text.len(), rest: text, follows_operand: false }
    }

    fn skip_spaces(&mut self) {
        self.take_while(|byte| matches!(byte, b' ' | b'\t'..=b'\r'));
    }

    fn take_while(&mut self, mut is_wanted: impl FnMut(u8) -> bool) -> &'a [u8] {
        let (taken, rest) = self.rest.split_at(self.rest.iter().take_while(|byte| is_wanted(**byte)).count());
        self.rest = rest;
        taken
    }

    fn skip(&mut self, text: &str) -> bool {
        self.rest.strip_prefix(text.as_bytes()).map(|rest| self.rest = rest).is_some()
    }

    fn token(&mut self) -> Option<Token<'a>> {
        let is_signed = !self.follows_operand && matches!(self.rest, [b'-', b'0'..=b'9', ..]);
        if !is_signed && let Some((_, operator)) = OPERATORS.iter().find(|(text, _)| self.skip(text)) {
            Some(Token::Operator(*operator))
        } else if self.skip("(") {
            Some(Token::Open)
        } else if self.skip(")") {
            Some(Token::Close)
        } else if self.skip(".") {
            let name = self.take_while(|byte| byte.is_ascii_alphanumeric() || matches!(byte, b'_' | b'-'));
            (!name.is_empty()).then_some(Token::Field(name))
        } else {
            if self.skip("[") { self.list() } else { self.scalar() }.map(Token::Constant)
        }
    }

    fn scalar(&mut self) -> Option<Constant> {
        match *self.rest.first()? {
            b'0'..=b'9' | b'-' => self.number(),
            quote @ (b'"' | b'\'') => self.string(quote),
            _ => match self.take_while(|byte| byte.is_ascii_alphabetic()) {
                b"null" => Some(Constant::Null),
                b"true" => Some(Constant::Number(1.0)),
                b"false" => Some(Constant::Number(0.0)),
                _ => None,
            },
        }
    }

    fn number(&mut self) -> Option<Constant> {
        let mut may_be_sign = true;
        let text = self.take_while(|byte| {
            let is_sign = may_be_sign && matches!(byte, b'-' | b'+');
            may_be_sign = matches!(byte, b'e' | b'E');
            is_sign || may_be_sign || matches!(byte, b'0'..=b'9' | b'.')
        });
        number(text).map(Constant::Number)
    }

    /// A backslash protects a quote or a backslash. Before other bytes it stands for itself.
    fn string(&mut self, quote: u8) -> Option<Constant> {
        let mut text = Vec::new();
        self.rest.split_off_first();
        loop {
            match *self.rest.split_off_first()? {
                byte if byte == quote => return Some(Constant::Text(text.into())),
                b'\\' if matches!(self.rest, [b'"' | b'\'' | b'\\', ..]) => {
                    text.extend(self.rest.split_off_first())
                }
                byte => text.push(byte),
            }
        }
    }

    /// Reads a list after its opening bracket. A comma may follow its last item.
    fn list(&mut self) -> Option<Constant> {
        // A long list takes twice the time if it has to grow.
        let commas = self.rest.iter().take_while(|it| **it != b']').filter(|it| **it == b',').count();
        let mut items = Vec::with_capacity(commas + 1);
        loop {
            self.skip_spaces();
            if self.skip("]") {
                return Some(Constant::List(items.into()));
            }
            items.push(self.scalar()?);
            self.skip_spaces();
            (self.skip(",") || self.rest.starts_with(b"]")).then_some(())?;
        }
    }
}
