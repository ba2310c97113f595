//! Splits JSON into tokens.

use super::number;
use crate::scripting::lua::buffer::Buffer;

#[derive(Clone, Copy, Debug)]
pub(super) enum Token<'a> {
    ObjectBegin,
    ObjectEnd,
    ArrayBegin,
    ArrayEnd,
    String(&'a [u8]),
    /// A string with escapes. Its bytes are in [`Tokens::unescaped`] until the next string is read.
    Escaped,
    Number(f64),
    Boolean(bool),
    Null,
    Colon,
    Comma,
    End,
    Wrong(&'static str),
}

impl Token<'_> {
    /// The token's name in cjson's error messages.
    pub fn name(&self) -> &'static str {
        match self {
            Token::ObjectBegin => "T_OBJ_BEGIN",
            Token::ObjectEnd => "T_OBJ_END",
            Token::ArrayBegin => "T_ARR_BEGIN",
            Token::ArrayEnd => "T_ARR_END",
            Token::String(_) | Token::Escaped => "T_STRING",
            Token::Number(_) => "T_NUMBER",
            Token::Boolean(_) => "T_BOOLEAN",
            Token::Null => "T_NULL",
            Token::Colon => "T_COLON",
            Token::Comma => "T_COMMA",
            Token::End => "T_END",
            Token::Wrong(what) => what,
        }
    }
}

/// A token and its position in the text.
pub(super) type Placed<'a> = (usize, Token<'a>);

pub(super) struct Tokens<'a, 'b> {
    text: &'a [u8],
    /// Whether numbers are read that JSON does not allow.
    allows_invalid: bool,
    pub at: usize,
    pub unescaped: &'a mut Buffer<'b>,
}

impl<'a, 'b> Tokens<'a, 'b> {
    pub fn new(text: &'a [u8], allows_invalid: bool, unescaped: &'a mut Buffer<'b>) -> Tokens<'a, 'b> {
        Tokens { text, allows_invalid, at: 0, unescaped }
    }

    pub fn read(&mut self) -> Placed<'a> {
        while matches!(self.text.get(self.at), Some(b' ' | b'\t' | b'\n' | b'\r')) {
            self.at += 1;
        }
        let start = self.at;
        // For cjson the text is a C string.
        let Some(byte @ 1..) = self.text.get(start) else { return (start, Token::End) };
        let single = match byte {
            b'{' => Some(Token::ObjectBegin),
            b'}' => Some(Token::ObjectEnd),
            b'[' => Some(Token::ArrayBegin),
            b']' => Some(Token::ArrayEnd),
            b':' => Some(Token::Colon),
            b',' => Some(Token::Comma),
            _ => None,
        };
        if let Some(token) = single {
            self.at += 1;
            return (start, token);
        }
        match byte {
            b'"' => self.string(),
            b'-' | b'0'..=b'9' => (start, self.number()),
            _ => (start, self.word()),
        }
    }

    fn number(&mut self) -> Token<'a> {
        let rest = &self.text[self.at..];
        if !self.allows_invalid && is_invalid(rest) {
            return Token::Wrong("invalid number");
        }
        match number::read(rest) {
            Some((value, length)) => {
                self.at += length;
                Token::Number(value)
            }
            None => Token::Wrong("invalid number"),
        }
    }

    fn word(&mut self) -> Token<'a> {
        let rest = &self.text[self.at..];
        for (word, token) in
            [("true", Token::Boolean(true)), ("false", Token::Boolean(false)), ("null", Token::Null)]
        {
            if rest.starts_with(word.as_bytes()) {
                self.at += word.len();
                return token;
            }
        }
        if self.allows_invalid && is_invalid(rest) {
            return self.number();
        }
        Token::Wrong("invalid token")
    }

    fn string(&mut self) -> Placed<'a> {
        let start = self.at;
        self.at += 1;
        let plain = self.plain();
        let token = if self.text.get(self.at) == Some(&b'"') {
            Ok(Token::String(plain))
        } else {
            self.escaped(plain)
        };
        match token {
            Ok(token) => {
                self.at += 1;
                (start, token)
            }
            Err(what) => (self.at, Token::Wrong(what)),
        }
    }

    /// Reads the bytes of a string up to its end or its next escape.
    fn plain(&mut self) -> &'a [u8] {
        let rest = &self.text[self.at..];
        let length = memchr::memchr3(b'"', b'\\', 0, rest).unwrap_or(rest.len());
        self.at += length;
        &rest[..length]
    }

    /// Reads the rest of a string that has begun with these bytes, up to its closing quote.
    fn escaped(&mut self, mut plain: &'a [u8]) -> Result<Token<'a>, &'static str> {
        self.unescaped.clear();
        loop {
            self.unescaped.extend_from_slice(plain);
            match self.text.get(self.at) {
                Some(b'"') => return Ok(Token::Escaped),
                Some(b'\\') => self.escape()?,
                _ => return Err("unexpected end of string"),
            }
            plain = self.plain();
        }
    }

    fn escape(&mut self) -> Result<(), &'static str> {
        let plain = match self.text.get(self.at + 1) {
            Some(byte @ (b'"' | b'\\' | b'/')) => *byte,
            Some(b'b') => 8,
            Some(b'f') => 12,
            Some(b'n') => b'\n',
            Some(b'r') => b'\r',
            Some(b't') => b'\t',
            Some(b'u') => return self.unicode(),
            _ => return Err("invalid escape code"),
        };
        self.unescaped.push(plain);
        self.at += 2;
        Ok(())
    }

    /// Reads `\uXXXX`. Characters above U+FFFF are pairs of them.
    fn unicode(&mut self) -> Result<(), &'static str> {
        const WRONG: &str = "invalid unicode escape code";
        let high = self.code(self.at).ok_or(WRONG)?;
        let mut length = 6;
        let code = match high {
            0xd800..0xdc00 => {
                let low = self.code(self.at + 6).filter(|low| (0xdc00..0xe000).contains(low)).ok_or(WRONG)?;
                length = 12;
                0x1_0000 + ((high - 0xd800) << 10) + (low - 0xdc00)
            }
            code => code,
        };
        let character = char::from_u32(code).ok_or(WRONG)?;
        self.unescaped.extend_from_slice(character.encode_utf8(&mut [0; 4]).as_bytes());
        self.at += length;
        Ok(())
    }

    fn code(&self, at: usize) -> Option<u32> {
        let digits = self.text.get(at..at + 6)?.strip_prefix(b"\\u")?;
        if !digits.iter().all(u8::is_ascii_hexdigit) {
            return None;
        }
        u32::from_str_radix(std::str::from_utf8(digits).ok()?, 16).ok()
    }
}

/// Whether a text begins with a number that JSON does not allow: hexadecimal, infinity, NaN, or one with
/// leading zeros or a plus sign.
fn is_invalid(text: &[u8]) -> bool {
    if text.first() == Some(&b'+') {
        return true;
    }
    let rest = text.strip_prefix(b"-").unwrap_or(text);
    match rest.first() {
        Some(b'0') => matches!(rest.get(1), Some(b'x' | b'X' | b'0'..=b'9')),
        Some(first) if *first <= b'9' => false,
        _ => rest
            .get(..3)
            .is_some_and(|name| name.eq_ignore_ascii_case(b"inf") || name.eq_ignore_ascii_case(b"nan")),
    }
}
