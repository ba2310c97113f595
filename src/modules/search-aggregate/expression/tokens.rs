//! Splits an expression into tokens.

use seawall_search_query::error::{Error, shown};

#[derive(Clone, Copy, PartialEq, Debug)]
pub enum Token<'a> {
    Number(&'a [u8]),
    /// Without its quotes, but with its backslashes.
    Text(&'a [u8]),
    /// Without `@`, but with its backslashes.
    Property(&'a [u8]),
    Name(&'a [u8]),
    /// An operator, a bracket, or a byte that begins no token.
    Symbol(&'a [u8]),
    End,
}

pub struct Tokens<'a> {
    pub current: Token<'a>,
    text: &'a [u8],
    rest: &'a [u8],
    /// Where the last token before the end began.
    offset: usize,
    /// The last token that was no symbol.
    near: &'a [u8],
}

impl<'a> Tokens<'a> {
    pub fn new(text: &'a [u8]) -> Tokens<'a> {
        let mut tokens = Tokens { current: Token::End, text, rest: text, offset: 0, near: b"" };
        tokens.advance();
        tokens
    }

    pub fn advance(&mut self) {
        let rest = self.rest.trim_ascii_start();
        let (token, len) = first_token(rest);
        if token != Token::End {
            self.offset = self.text.len() - rest.len();
        }
        if let Token::Number(it) | Token::Text(it) | Token::Property(it) | Token::Name(it) = token {
            self.near = it;
        }
        (self.current, self.rest) = (token, &rest[len..]);
    }

    /// Passes the current token if it is this symbol.
    pub fn accept(&mut self, symbol: &[u8]) -> bool {
        let is_there = self.current == Token::Symbol(symbol);
        if is_there {
            self.advance();
        }
        is_there
    }

    pub fn expect(&mut self, symbol: &[u8]) -> Result<(), Error> {
        if self.accept(symbol) { Ok(()) } else { Err(self.syntax_error()) }
    }

    pub fn syntax_error(&self) -> Error {
        format!("Syntax error at offset {} near '{}'", self.offset, shown(self.near)).into()
    }
}

/// The token at the start, and its length.
fn first_token<'a>(text: &'a [u8]) -> (Token<'a>, usize) {
    let of_len = |token: fn(&'a [u8]) -> Token<'a>, len: usize| (token(&text[..len]), len);
    match text {
        [] => (Token::End, 0),
        [b'0'..=b'9', ..] | [b'.', b'0'..=b'9', ..] => of_len(Token::Number, number_len(text)),
        [b'a'..=b'z' | b'A'..=b'Z', ..] => of_len(Token::Name, escaped_len(text, is_in_name)),
        [b'@', rest @ ..] => match escaped_len(rest, is_in_name) {
            0 => of_len(Token::Symbol, 1),
            len => (Token::Property(&rest[..len]), len + 1),
        },
        [quote @ (b'"' | b'\''), rest @ ..] => match escaped_len(rest, |byte| byte != *quote) {
            len if len == rest.len() => of_len(Token::Symbol, 1),
            len => (Token::Text(&rest[..len]), len + 2),
        },
        [b'=' | b'!' | b'<' | b'>', b'=', ..] | [b'&', b'&', ..] | [b'|', b'|', ..] => {
            of_len(Token::Symbol, 2)
        }
        _ => of_len(Token::Symbol, 1),
    }
}

fn is_in_name(byte: u8) -> bool {
    byte.is_ascii_alphanumeric() || byte == b'_' || !byte.is_ascii()
}

/// The length of the first bytes that belong to a token or are protected by a backslash.
fn escaped_len(text: &[u8], belongs: impl Fn(u8) -> bool) -> usize {
    let mut len = 0;
    loop {
        match text[len..] {
            [b'\\', _, ..] => len += 2,
            [byte, ..] if belongs(byte) => len += 1,
            _ => return len,
        }
    }
}

fn number_len(text: &[u8]) -> usize {
    let after_digits = |from: usize| from + text[from..].iter().take_while(|it| it.is_ascii_digit()).count();
    let whole = after_digits(0);
    let len = if text.get(whole) == Some(&b'.') { after_digits(whole + 1) } else { whole };
    match text[len..] {
        [b'e' | b'E', b'0'..=b'9', ..] | [b'e' | b'E', b'+' | b'-', b'0'..=b'9', ..] => after_digits(len + 2),
        _ => len,
    }
}

/// Removes each backslash that stands before punctuation or a space.
pub fn unescaped(text: &[u8]) -> Vec<u8> {
    let mut bytes = text.iter().copied().peekable();
    let mut plain = Vec::with_capacity(text.len());
    while let Some(byte) = bytes.next() {
        let protected =
            bytes.next_if(|it| byte == b'\\' && (it.is_ascii_punctuation() || it.is_ascii_whitespace()));
        plain.push(protected.unwrap_or(byte));
    }
    plain
}
