//! The tokens of a query. Punctuation that means nothing separates words, as a space does.

use std::borrow::Cow;

/// How a piece of text is written.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Form {
    Word,
    Number,
    /// `$name`
    Parameter,
    /// In single or double quotes, from dialect 2 on.
    Quoted,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Kind {
    Text(Form),
    Prefix(Form),
    Suffix(Form),
    Infix(Form),
    /// `w'…'`
    Wildcard,
    /// `@name`
    Field,
    /// `==`, `!=`, `<`, `<=`, `>` or `>=` after a field.
    Comparison,
    /// `=>{`
    Attributes,
    /// `=>[`
    Knn,
    Symbol(u8),
    End,
}

#[derive(Clone, Copy, Debug)]
pub(super) struct Token<'a> {
    pub(super) kind: Kind,
    /// Without quotes, stars, `@` and `$`, but with escapes. A symbol keeps the text before it, which errors show.
    pub(super) text: &'a [u8],
    /// The end has the offset of the last token.
    pub(super) offset: usize,
}

impl Token<'_> {
    pub(super) fn is_keyword(&self, name: &str) -> bool {
        self.kind == Kind::Text(Form::Word) && self.text.eq_ignore_ascii_case(name.as_bytes())
    }
}

/// The kind and text of a token, and where it ends.
type Scanned<'a, K = Kind> = Option<(K, &'a [u8], usize)>;

#[derive(Clone)]
pub(super) struct Lexer<'a> {
    text: &'a [u8],
    at: usize,
    pub(super) is_dialect_1: bool,
    pub(super) token: Token<'a>,
}

impl<'a> Lexer<'a> {
    pub(super) fn new(text: &'a [u8], is_dialect_1: bool) -> Lexer<'a> {
        let mut lexer =
            Lexer { text, at: 0, is_dialect_1, token: Token { kind: Kind::End, text: &[], offset: 0 } };
        lexer.advance();
        lexer
    }

    pub(super) fn advance(&mut self) {
        for offset in self.at..self.text.len() {
            if let Some((kind, text, end)) = self.scan(offset) {
                (self.token, self.at) = (Token { kind, text, offset }, end);
                return;
            }
        }
        (self.token.kind, self.at) = (Kind::End, self.text.len());
    }

    /// Extends a word or a number over the hyphens within it, so that `wi-fi` is no negation. In `1.5x` the letter
    /// belongs to the number too.
    pub(super) fn join_hyphenated(&mut self) {
        let (Kind::Text(Form::Word | Form::Number) | Kind::Suffix(Form::Word | Form::Number)) =
            self.token.kind
        else {
            return;
        };
        let (start, mut end) = (self.at - self.token.text.len(), self.at);
        while let Some(((), _, next)) = self.word((), end + usize::from(self.byte(end) == b'-')) {
            end = next;
        }
        if end > self.at {
            let has_stars = (self.token.offset < start, self.byte(end) == b'*');
            self.token =
                Token { kind: with_stars(Form::Word, has_stars), text: &self.text[start..end], ..self.token };
            self.at = end + usize::from(has_stars.1);
        }
    }

    fn scan(&self, at: usize) -> Scanned<'a> {
        let symbol = Some((Kind::Symbol(self.text[at]), self.token.text, at + 1));
        match self.text[at] {
            b'(' | b')' | b'[' | b']' | b'{' | b'}' | b'|' | b'~' | b'%' | b':' | b';' => symbol,
            b'*' | b'-' | b'"' => self.affixed(at).or(symbol),
            b'@' => self.word(Kind::Field, at + 1),
            b'=' | b'!' | b'<' | b'>' => self.arrow(at).or_else(|| self.comparison(at)),
            b'w' => self.wildcard(at + 1).or_else(|| self.affixed(at)),
            ..=b' ' | b',' | b'/' | b'?' | b'#' | b'&' | b'^' | b'`' => None,
            _ => self.affixed(at),
        }
    }

    fn byte(&self, at: usize) -> u8 {
        self.text.get(at).copied().unwrap_or(0)
    }

    fn arrow(&self, at: usize) -> Scanned<'a> {
        let rest = self.text[at..].strip_prefix(b"=>")?.trim_ascii_start();
        let end = self.text.len() - rest.len() + 1;
        Some(match rest.first() {
            Some(b'{') => (Kind::Attributes, b">{", end),
            Some(b'[') => (Kind::Knn, b">[", end),
            _ => (Kind::Symbol(b'='), b">", at + 2),
        })
    }

    fn comparison(&self, at: usize) -> Scanned<'a> {
        let end = at + 1 + usize::from(self.byte(at + 1) == b'=');
        let text = &self.text[at..end];
        let is_one = !self.is_dialect_1 && self.token.kind == Kind::Field && !matches!(text, b"=" | b"!");
        is_one.then_some((Kind::Comparison, text, end))
    }

    fn wildcard(&self, at: usize) -> Scanned<'a> {
        if self.byte(at) == b'\'' {
            self.quoted(Kind::Wildcard, at).filter(|it| !it.1.is_empty())
        } else {
            None
        }
    }

    /// A piece of text with the stars that touch it.
    fn affixed(&self, at: usize) -> Scanned<'a> {
        let has_star = self.byte(at) == b'*';
        let (form, text, end) = self.piece(at + usize::from(has_star))?;
        let has_stars = (has_star, self.byte(end) == b'*');
        Some((with_stars(form, has_stars), text, end + usize::from(has_stars.1)))
    }

    fn piece(&self, at: usize) -> Scanned<'a, Form> {
        match self.byte(at) {
            b'$' => self.word(Form::Parameter, at + 1),
            b'"' | b'\'' => self.quoted(Form::Quoted, at),
            b'+' if self.is_dialect_1 => None,
            _ => {
                let word = self.word(Form::Word, at);
                let end = self.number_end(at).filter(|end| word.is_none_or(|word| word.2 <= *end));
                end.map(|end| (Form::Number, &self.text[at..end], end)).or(word)
            }
        }
    }

    fn word<K>(&self, kind: K, start: usize) -> Scanned<'a, K> {
        let mut end = start;
        loop {
            match self.byte(end) {
                byte if is_word_byte(byte) => end += 1,
                b'\\' if can_be_escaped(self.byte(end + 1)) => end += 2,
                _ => return (end > start).then(|| (kind, &self.text[start..end], end)),
            }
        }
    }

    fn quoted<K>(&self, kind: K, start: usize) -> Scanned<'a, K> {
        if self.is_dialect_1 {
            return None;
        }
        let mut end = start + 1;
        while *self.text.get(end)? != self.text[start] {
            end += 1 + usize::from(self.text[end] == b'\\');
        }
        Some((kind, &self.text[start + 1..end], end + 1))
    }

    fn number_end(&self, start: usize) -> Option<usize> {
        let at = self.sign_end(start);
        if self.text.get(at..at + 3).is_some_and(|it| it.eq_ignore_ascii_case(b"inf")) {
            return (!is_word_byte(self.byte(at + 3))).then_some(at + 3);
        }
        let fraction_end = |at| (self.byte(at) == b'.').then(|| self.digits_end(at + 1)).flatten();
        let end = match self.digits_end(at) {
            Some(end) => fraction_end(end).unwrap_or(end),
            None if at > 0 && is_word_byte(self.byte(at - 1)) => return None,
            None => fraction_end(at)?,
        };
        let exponent_end =
            matches!(self.byte(end), b'e' | b'E').then(|| self.digits_end(self.sign_end(end + 1)));
        Some(exponent_end.flatten().unwrap_or(end))
    }

    fn sign_end(&self, at: usize) -> usize {
        at + usize::from(matches!(self.byte(at), b'+' | b'-'))
    }

    fn digits_end(&self, start: usize) -> Option<usize> {
        (start..=self.text.len()).find(|at| !self.byte(*at).is_ascii_digit()).filter(|end| *end > start)
    }
}

/// A piece of text, given whether a star stands before and behind it.
fn with_stars(form: Form, has_stars: (bool, bool)) -> Kind {
    match has_stars {
        (false, false) => Kind::Text(form),
        (false, true) => Kind::Prefix(form),
        (true, false) => Kind::Suffix(form),
        (true, true) => Kind::Infix(form),
    }
}

fn is_word_byte(byte: u8) -> bool {
    byte.is_ascii_alphanumeric() | (byte == b'_') | !byte.is_ascii()
}

fn can_be_escaped(byte: u8) -> bool {
    byte.is_ascii_punctuation() || byte.is_ascii_whitespace()
}

/// Removes the backslashes that stand before punctuation or white space.
pub(super) fn unescape(text: &[u8]) -> Cow<'_, [u8]> {
    if !text.contains(&b'\\') {
        return Cow::Borrowed(text);
    }
    let (mut plain, mut bytes) = (Vec::with_capacity(text.len()), text.iter().copied().peekable());
    while let Some(byte) = bytes.next() {
        plain.push(bytes.next_if(|next| byte == b'\\' && can_be_escaped(*next)).unwrap_or(byte));
    }
    Cow::Owned(plain)
}
