//! Finds a field in a JSON object. As in Redis, what follows the field is not looked at, and what precedes it is only
//! skipped.

use std::borrow::Cow;
use std::ops::ControlFlow;

/// The end of a longer string is searched for a vector at a time.
const SHORT_STRING_BYTES: usize = 32;

/// A value within an attribute.
#[derive(Clone, Copy, Debug)]
pub enum Json<'a> {
    Null,
    /// Also `true` and `false`, as 1 and 0.
    Number(f64),
    Text(&'a [u8]),
    /// A string with its backslashes.
    Escaped(&'a [u8]),
    /// What follows the opening bracket of an array that has no object.
    Array(&'a [u8]),
}

impl<'a> Json<'a> {
    pub fn text(self) -> Option<Cow<'a, [u8]>> {
        match self {
            Json::Text(text) => Some(Cow::Borrowed(text)),
            Json::Escaped(text) => Some(Cow::Owned(unescape(text))),
            _ => None,
        }
    }
}

/// The first field with this name. `None` if there is none, or if it is malformed or has an object.
#[inline(always)]
pub fn field<'a>(attribute: &'a [u8], name: &[u8]) -> Option<Json<'a>> {
    let mut rest = Rest(attribute);
    rest.expect(b'{')?;
    loop {
        if rest.key()? == name {
            return rest.value();
        }
        rest.skip_value()?;
        rest.expect(b',')?;
    }
}

/// The items of [`Json::Array`].
pub fn items(array: &[u8]) -> impl Iterator<Item = Json<'_>> {
    let mut reader = ArrayReader::NEW;
    std::iter::from_fn(move || reader.next_item(array, usize::MAX))
}

/// A place in a [`Json::Array`].
#[derive(Clone, Copy, Debug)]
pub struct ArrayReader {
    pub at: usize,
    depth: usize,
    last: Last,
}

/// The last token of an array.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum Last {
    Opening,
    Comma,
    Item,
    Malformed,
}

impl ArrayReader {
    pub const NEW: ArrayReader = ArrayReader { at: 0, depth: 1, last: Last::Opening };

    pub fn has_ended(&self) -> bool {
        self.depth == 0
    }

    /// The next item, unless it begins after the offset `end`.
    #[inline]
    pub fn next_item<'a>(&mut self, array: &'a [u8], end: usize) -> Option<Json<'a>> {
        while !self.has_ended() && self.at < end {
            let (mut rest, is_outermost) = (Rest(&array[self.at..]), self.depth == 1);
            let item = self.token(&mut rest).filter(|_| is_outermost);
            self.at = array.len() - rest.0.len();
            if item.is_some() {
                return item;
            }
        }
        None
    }

    /// Reads a token, and returns the item that it begins.
    #[inline(always)]
    fn token<'a>(&mut self, rest: &mut Rest<'a>) -> Option<Json<'a>> {
        let item;
        (self.depth, self.last, item) = if self.last != Last::Comma && rest.expect(b']').is_some() {
            (self.depth - 1, Last::Item, None)
        } else if self.last == Last::Item {
            rest.expect(b',').map_or((0, Last::Malformed, None), |()| (self.depth, Last::Comma, None))
        } else if rest.expect(b'[').is_some() {
            (self.depth + 1, Last::Opening, Some(Json::Array(rest.0)))
        } else {
            rest.scalar().map_or((0, Last::Malformed, None), |it| (self.depth, Last::Item, Some(it)))
        };
        item
    }

    /// Skips the items before the offset `end`. `None` if the array is malformed or has an object.
    fn check(&mut self, array: &[u8], end: usize) -> Option<()> {
        while self.next_item(array, end).is_some() {}
        (self.last != Last::Malformed).then_some(())
    }
}

/// [`field`] in steps, which end between two tokens.
#[derive(Debug, Default)]
pub struct FieldSearch {
    at: usize,
    within: Within,
}

#[derive(Debug, Default)]
enum Within {
    #[default]
    Members,
    /// The value of another field, with its brackets and their depth.
    Skipped([u8; 2], usize),
    /// The wanted value.
    Array(ArrayReader),
}

impl FieldSearch {
    pub fn read_bytes(&self) -> usize {
        self.at + if let Within::Array(reader) = self.within { reader.at } else { 0 }
    }

    /// Reads one member, or about `most` bytes of a nested value. `None` as for [`field`].
    pub fn advance<'a>(
        &mut self,
        attribute: &'a [u8],
        name: &[u8],
        most: usize,
    ) -> Option<ControlFlow<Json<'a>>> {
        let mut rest = Rest(&attribute[self.at..]);
        let found = match &mut self.within {
            Within::Members => self.member(&mut rest, name)?,
            Within::Skipped(_, 0) => {
                self.within = Within::Members;
                None
            }
            Within::Skipped(brackets, depth) => rest.skip_nested(*brackets, depth, most).map(|()| None)?,
            Within::Array(reader) => {
                reader.check(rest.0, reader.at + most)?;
                reader.has_ended().then(|| Json::Array(&rest.0[..reader.at]))
            }
        };
        self.at = attribute.len() - rest.0.len();
        Some(found.map_or(ControlFlow::Continue(()), ControlFlow::Break))
    }

    /// Reads a member, or enters its value if that is nested. Returns the value if it is the wanted scalar.
    fn member<'a>(&mut self, rest: &mut Rest<'a>, name: &[u8]) -> Option<Option<Json<'a>>> {
        rest.expect(if self.at == 0 { b'{' } else { b',' })?;
        self.within = match (rest.key()? == name, rest.peek()?) {
            (true, b'[') => Within::Array(ArrayReader::NEW),
            (true, _) => return rest.scalar().map(Some),
            (false, b'{') => Within::Skipped(*b"{}", 1),
            (false, b'[') => Within::Skipped(*b"[]", 1),
            (false, _) => return rest.skip_value().map(|()| None),
        };
        rest.take(1);
        Some(None)
    }
}

/// The bytes that have not been read. A scan reads every attribute, so the usual path is inlined and this stays in registers.
struct Rest<'a>(&'a [u8]);

impl<'a> Rest<'a> {
    /// The next byte that is no white space.
    #[inline(always)]
    fn peek(&mut self) -> Option<u8> {
        while let [b' ' | b'\t'..=b'\r', rest @ ..] = self.0 {
            self.0 = rest;
        }
        self.0.first().copied()
    }

    #[inline(always)]
    fn take(&mut self, len: usize) -> &'a [u8] {
        let (taken, rest) = self.0.split_at(len);
        self.0 = rest;
        taken
    }

    #[inline(always)]
    fn expect(&mut self, byte: u8) -> Option<()> {
        (self.peek()? == byte).then(|| self.0 = &self.0[1..])
    }

    /// Reads a string after its opening quote. Also tells whether it has a backslash.
    #[inline(always)]
    fn string(&mut self) -> Option<(&'a [u8], bool)> {
        let (mut at, mut is_escaped) = (0, false);
        loop {
            match self.0.get(at)? {
                b'"' => return Some((&self.take(at + 1)[..at], is_escaped)),
                b'\\' => (at, is_escaped) = (at + 2, true),
                _ if at < SHORT_STRING_BYTES => at += 1,
                _ => at += memchr::memchr2(b'"', b'\\', &self.0[at..])?,
            }
        }
    }

    #[inline(always)]
    fn number_text(&mut self) -> Option<&'a [u8]> {
        let len = self
            .0
            .iter()
            .take_while(|it| matches!(it, b'0'..=b'9' | b'-' | b'+' | b'.' | b'e' | b'E'))
            .count();
        (len > 0).then(|| self.take(len))
    }

    #[inline(always)]
    fn word(&mut self, word: &[u8], value: Json<'a>) -> Option<Json<'a>> {
        self.0 = self.0.strip_prefix(word)?;
        matches!(self.0.first(), None | Some(b',' | b']' | b'}' | b' ' | b'\t'..=b'\r')).then_some(value)
    }

    /// Reads the name of a member and its colon.
    #[inline(always)]
    fn key(&mut self) -> Option<&'a [u8]> {
        self.expect(b'"')?;
        let (key, _) = self.string()?;
        self.expect(b':').map(|()| key)
    }

    #[inline(always)]
    fn value(mut self) -> Option<Json<'a>> {
        if self.expect(b'[').is_none() {
            return self.scalar();
        }
        let mut reader = ArrayReader::NEW;
        reader.check(self.0, usize::MAX).map(|()| Json::Array(self.0))
    }

    #[inline(always)]
    fn scalar(&mut self) -> Option<Json<'a>> {
        match self.peek()? {
            b'"' => {
                self.take(1);
                self.string()
                    .map(|(text, is_escaped)| if is_escaped { Json::Escaped(text) } else { Json::Text(text) })
            }
            b't' => self.word(b"true", Json::Number(1.0)),
            b'f' => self.word(b"false", Json::Number(0.0)),
            b'n' => self.word(b"null", Json::Null),
            b'0'..=b'9' | b'-' | b'+' => number(self.number_text()?).map(Json::Number),
            _ => None,
        }
    }

    #[inline(always)]
    fn skip_value(&mut self) -> Option<()> {
        match self.peek()? {
            b'{' => self.0 = Rest(self.0).after_nested(*b"{}")?,
            b'[' => self.0 = Rest(self.0).after_nested(*b"[]")?,
            b'"' | b't' | b'f' | b'n' => _ = self.scalar()?,
            _ => _ = self.number_text()?,
        }
        Some(())
    }

    fn after_nested(mut self, brackets: [u8; 2]) -> Option<&'a [u8]> {
        self.take(1);
        self.skip_nested(brackets, &mut 1, usize::MAX).map(|()| self.0)
    }

    /// Skips until the depth is 0, or for about `most` bytes.
    #[inline]
    fn skip_nested(&mut self, [open, close]: [u8; 2], depth: &mut usize, most: usize) -> Option<()> {
        let kept = self.0.len().saturating_sub(most);
        while *depth > 0 && self.0.len() >= kept {
            match *self.0.split_off_first()? {
                b'"' => drop(self.string()?),
                byte if byte == open => *depth += 1,
                byte if byte == close => *depth -= 1,
                _ => {}
            }
        }
        Some(())
    }
}

/// A decimal number. Short whole ones, which most are, need no rounding.
#[inline(always)]
pub fn number(text: &[u8]) -> Option<f64> {
    if (1..=15).contains(&text.len()) && text.iter().all(u8::is_ascii_digit) {
        return Some(text.iter().fold(0, |sum, digit| sum * 10 + i64::from(digit - b'0')) as f64);
    }
    std::str::from_utf8(text).ok()?.parse().ok()
}

/// An escape that JSON does not know stands for its second byte.
fn unescape(mut text: &[u8]) -> Vec<u8> {
    let mut out = Vec::with_capacity(text.len());
    while let Some(&byte) = text.first() {
        if let Some((character, len)) = unicode_escape(text) {
            out.extend(character.encode_utf8(&mut [0; 4]).bytes());
            text = &text[len..];
        } else if let [b'\\', letter, rest @ ..] = text {
            out.push(b"bfnrt".iter().position(|it| it == letter).map_or(*letter, |at| b"\x08\x0c\n\r\t"[at]));
            text = rest;
        } else {
            out.push(byte);
            text = &text[1..];
        }
    }
    out
}

/// The character of one `\uXXXX` or a pair of them, and their length.
fn unicode_escape(text: &[u8]) -> Option<(char, usize)> {
    let unit = |escape: &[u8]| {
        let digits = escape.strip_prefix(b"\\u")?.first_chunk::<4>()?;
        digits.iter().try_fold(0, |unit, digit| Some(unit << 4 | char::from(*digit).to_digit(16)? as u16))
    };
    let character = char::decode_utf16(text.chunks(6).map_while(unit)).next()?.ok()?;
    Some((character, 6 * character.len_utf16()))
}
