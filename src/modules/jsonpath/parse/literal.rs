//! Strings, numbers and other constants.

use std::borrow::Cow;
use std::collections::BTreeMap;

use super::parser::{Parsed, Parser, is_word_byte};
use crate::node::View;
use crate::portable::is_portable_name;
use crate::syntax::Literal;

type Member<'t> = (Cow<'t, [u8]>, Literal<'t>);

const ESCAPES: &str = r"after a backslash: the quote, \, /, b, f, n, r, t, or u and the code of a character";

impl<'t> Parser<'t> {
    /// A string in either kind of quotes, if one begins here.
    pub fn string(&mut self) -> Parsed<Option<Cow<'t, [u8]>>> {
        let Some(quote @ (b'"' | b'\'')) = self.peek() else { return Ok(None) };
        self.at += 1;
        if self.dialect.is_of_redis() {
            self.skip_spaces();
        }
        let text = self.quoted(quote)?;
        self.is_spelled_portably &= is_portable_name(&text);
        Ok(Some(text))
    }

    fn quoted(&mut self, quote: u8) -> Parsed<Cow<'t, [u8]>> {
        let mut text = Cow::Borrowed(self.unescaped_run(quote));
        while self.take("\\") {
            let letter = self.escape(quote)?;
            text.to_mut().extend_from_slice(letter.encode_utf8(&mut [0; 4]).as_bytes());
            text.to_mut().extend_from_slice(self.unescaped_run(quote));
        }
        if self.peek().is_none() {
            return self.expected("the closing quote");
        }
        self.at += 1;
        Ok(text)
    }

    fn unescaped_run(&mut self, quote: u8) -> &'t [u8] {
        match quote {
            b'"' => self.take_while(|byte| !matches!(byte, b'"' | b'\\')),
            _ => self.take_while(|byte| !matches!(byte, b'\'' | b'\\')),
        }
    }

    /// After a backslash.
    fn escape(&mut self, quote: u8) -> Parsed<char> {
        let start = self.at;
        self.is_spelled_portably = false;
        self.escaped_letter(quote).map_or_else(|| self.expected_at(start, ESCAPES), Ok)
    }

    fn escaped_letter(&mut self, quote: u8) -> Option<char> {
        let byte = self.peek()?;
        self.at += 1;
        match byte {
            b'b' => Some('\u{8}'),
            b'f' => Some('\u{c}'),
            b'n' => Some('\n'),
            b'r' => Some('\r'),
            b't' => Some('\t'),
            b'u' => self.code_point(),
            _ => [quote, b'\\', b'/'].contains(&byte).then_some(char::from(byte)),
        }
    }

    /// One unit of UTF-16, or a pair of surrogates.
    fn code_point(&mut self) -> Option<char> {
        let first = self.code_unit()?;
        let is_pair = (0xd800..0xdc00).contains(&first) && self.take("\\u");
        let second = if is_pair { self.code_unit()? } else { 0 };
        char::decode_utf16([first, second]).next()?.ok()
    }

    fn code_unit(&mut self) -> Option<u16> {
        let digits = self.rest().get(..4)?;
        self.at += 4;
        digits.iter().try_fold(0, |unit, digit| Some(unit << 4 | char::from(*digit).to_digit(16)? as u16))
    }

    /// A minus sign or none, and digits without a leading zero.
    pub fn integer_digits(&mut self) -> Option<&'t str> {
        let start = self.at;
        self.attempt(|parser| {
            parser.take("-");
            (parser.take("0") || parser.take_digits()).then_some(())
        })?;
        std::str::from_utf8(&self.text[start..self.at]).ok()
    }

    fn take_digits(&mut self) -> bool {
        !self.take_while(|byte| byte.is_ascii_digit()).is_empty()
    }

    /// `None` also for a number beyond the range of a double.
    fn number(&mut self) -> Option<View<'static>> {
        let start = self.at;
        self.integer_digits()?;
        self.attempt(|parser| (parser.take(".") && parser.take_digits()).then_some(()));
        self.attempt(|parser| parser.take_exponent().then_some(()));
        let text = std::str::from_utf8(&self.text[start..self.at]).ok()?;
        let integer = text.parse().map(View::Int).or_else(|_| text.parse().map(View::Uint));
        integer.ok().or_else(|| text.parse().ok().filter(|float: &f64| float.is_finite()).map(View::Float))
    }

    fn take_exponent(&mut self) -> bool {
        ["e+", "e-", "e", "E+", "E-", "E"].iter().any(|start| self.take(start)) && self.take_digits()
    }

    fn keyword(&mut self) -> Option<View<'static>> {
        match self.take_while(is_word_byte) {
            b"true" => Some(View::Bool(true)),
            b"false" => Some(View::Bool(false)),
            b"null" => Some(View::Null),
            _ => None,
        }
    }

    pub fn literal(&mut self) -> Parsed<Literal<'t>> {
        if let Some(text) = self.string()? {
            Ok(Literal::Text(text))
        } else if self.take("[") {
            self.list(Self::literal, "]", "',', ']'").map(Literal::Array)
        } else if self.take("{") {
            self.list(Self::member, "}", "',', '}'").map(without_repeated_names).map(Literal::Object)
        } else {
            let scalar = self.attempt(Self::number).or_else(|| self.attempt(Self::keyword));
            scalar.map_or_else(
                || self.expected("'@', '$', a function, a JSON value"),
                |it| Ok(Literal::Scalar(it)),
            )
        }
    }

    fn member(&mut self) -> Parsed<Member<'t>> {
        let Some(name) = self.string()? else { return self.expected("a name in quotes") };
        if !self.take_after_blanks(":") {
            return self.expected("':'");
        }
        self.skip_blanks();
        Ok((name, self.literal()?))
    }
}

/// Of two members with one name the last value counts, in the first place.
fn without_repeated_names(members: Vec<Member<'_>>) -> Vec<Member<'_>> {
    let (mut distinct, mut places) = (Vec::new(), BTreeMap::new());
    for member in members {
        let place = *places.entry(member.0.clone()).or_insert(distinct.len());
        match distinct.get_mut(place) {
            Some(earlier) => *earlier = member,
            None => distinct.push(member),
        }
    }
    distinct
}
