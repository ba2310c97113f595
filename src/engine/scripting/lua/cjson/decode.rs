//! Conversion from JSON to Lua values.

use std::ffi::c_int;

use super::tokens::{Placed, Token, Tokens};
use super::{DEPTH_MAX, Settings};
use crate::scripting::lua::frame::Frame;
use crate::scripting::lua::stack::{Filled, Slot, TopTable};

/// Converts the first argument from JSON.
pub(super) fn decode(frame: Frame<'_>, settings: &Settings) -> c_int {
    let text = frame.text(1);
    if text.len() >= 2 && (text[0] == 0 || text[1] == 0) {
        frame.fail("JSON parser does not support UTF-16 or UTF-32");
    }
    frame.with_buffer(|unescaped| {
        let mut tokens = Tokens::new(text, settings.decode_invalid.get(), unescaped);
        let first = tokens.read();
        let mut decoder =
            Decoder { frame, tokens, depth_max: settings.decode_depth_max.get().min(DEPTH_MAX) };
        frame.push(|slot| decoder.value(slot, first, 0));
        decoder.expect("the end", |token| matches!(token, Token::End));
    });
    1
}

struct Decoder<'a, 'b> {
    frame: Frame<'a>,
    tokens: Tokens<'a, 'b>,
    depth_max: i64,
}

impl<'a> Decoder<'a, '_> {
    fn fail(&self, wanted: &str, (at, token): Placed<'_>) -> ! {
        self.frame.fail(format_args!("Expected {wanted} but found {} at character {}", token.name(), at + 1))
    }

    /// The next token, which must fit.
    fn expect(&mut self, wanted: &str, fits: impl Fn(Token<'_>) -> bool) -> Token<'a> {
        let placed = self.tokens.read();
        if fits(placed.1) { placed.1 } else { self.fail(wanted, placed) }
    }

    /// Makes the value that begins with this token.
    fn value<'s>(&mut self, slot: Slot<'s>, first: Placed<'_>, depth: i64) -> Filled<'s> {
        self.frame.spend(1);
        match first.1 {
            Token::String(bytes) => slot.text(bytes),
            Token::Escaped => slot.text(self.tokens.unescaped),
            Token::Number(number) => slot.number(number),
            Token::Boolean(truth) => slot.boolean(truth),
            Token::Null => slot.null(),
            Token::ObjectBegin | Token::ArrayBegin if depth >= self.depth_max => {
                self.fail_for_depth(depth + 1)
            }
            Token::ObjectBegin => slot.table((0, 0), |table| self.object(table, depth + 1)),
            Token::ArrayBegin => slot.table((0, 0), |table| self.array(table, depth + 1)),
            _ => self.fail("value", first),
        }
    }

    fn fail_for_depth(&self, depth: i64) -> ! {
        let at = self.tokens.at;
        self.frame.fail(format_args!("Found too many nested data structures ({depth}) at character {at}"));
    }

    fn object(&mut self, table: &mut TopTable<'_>, depth: i64) {
        let mut key = self.tokens.read();
        if matches!(key.1, Token::ObjectEnd) {
            return;
        }
        while let Token::String(_) | Token::Escaped = key.1 {
            _ = table.pair_from(
                self,
                |it, slot| it.value(slot, key, depth),
                |it, slot| it.field_value(slot, depth),
            );
            match self.expect("comma or object end", |token| matches!(token, Token::Comma | Token::ObjectEnd))
            {
                Token::Comma => key = self.tokens.read(),
                _ => return,
            }
        }
        self.fail("object key string", key);
    }

    /// Makes the value that follows a key.
    fn field_value<'s>(&mut self, slot: Slot<'s>, depth: i64) -> Filled<'s> {
        self.expect("colon", |token| matches!(token, Token::Colon));
        let first = self.tokens.read();
        self.value(slot, first, depth)
    }

    fn array(&mut self, table: &mut TopTable<'_>, depth: i64) {
        let mut first = self.tokens.read();
        if matches!(first.1, Token::ArrayEnd) {
            return;
        }
        for at in 1.. {
            table.element(at, |slot| self.value(slot, first, depth));
            match self.expect("comma or array end", |token| matches!(token, Token::Comma | Token::ArrayEnd)) {
                Token::Comma => first = self.tokens.read(),
                _ => return,
            }
        }
    }
}
