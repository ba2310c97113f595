//! Conversion from JSON to Lua values.

use mlua::{Lua, Value};

use super::tokens::{Placed, Token, Tokens};
use super::{DEPTH_MAX, Settings};
use crate::scripting::lua::raise;
use crate::scripting::lua::stack::{self, Filled, Slot, TopTable};

/// Converts a JSON text to a value.
pub(super) fn decode(lua: &Lua, text: &[u8], settings: &Settings) -> mlua::Result<Value> {
    if text.len() >= 2 && (text[0] == 0 || text[1] == 0) {
        return Err(raise::here(lua, "JSON parser does not support UTF-16 or UTF-32"));
    }
    let mut tokens = Tokens::new(text, settings.decode_invalid.get());
    let first = tokens.read();
    let mut decoder =
        Decoder { tokens, depth_max: settings.decode_depth_max.get().min(DEPTH_MAX), failure: None };
    let value = stack::make(lua, |slot| decoder.value(slot, first, 0))?;
    decoder.expect("the end", |token| matches!(token, Token::End));
    decoder.failure.map_or(Ok(value), |text| Err(raise::here(lua, text)))
}

/// It owns all that needs to be dropped, since Lua may raise while a value is made.
struct Decoder<'a> {
    tokens: Tokens<'a>,
    depth_max: i64,
    /// The first error. From then on nothing is read.
    failure: Option<String>,
}

impl<'a> Decoder<'a> {
    fn fail(&mut self, wanted: &str, (at, token): Placed<'_>) {
        self.failure = Some(format!("Expected {wanted} but found {} at character {}", token.name(), at + 1));
    }

    /// The next token, if it fits and nothing has failed.
    fn expect(&mut self, wanted: &str, fits: impl Fn(Token<'_>) -> bool) -> Option<Token<'a>> {
        if self.failure.is_some() {
            return None;
        }
        let placed = self.tokens.read();
        if !fits(placed.1) {
            self.fail(wanted, placed);
        }
        self.failure.is_none().then_some(placed.1)
    }

    /// Makes the value that begins with this token.
    fn value<'s>(&mut self, slot: Slot<'s>, first: Placed<'_>, depth: i64) -> Filled<'s> {
        match first.1 {
            Token::String(bytes) => slot.text(bytes),
            Token::Escaped => slot.text(&self.tokens.unescaped),
            Token::Number(number) => slot.number(number),
            Token::Boolean(truth) => slot.boolean(truth),
            Token::Null => slot.null(),
            Token::ObjectBegin | Token::ArrayBegin if depth >= self.depth_max => {
                self.fail_for_depth(depth + 1);
                slot.nil()
            }
            Token::ObjectBegin => slot.table((0, 0), |table| self.object(table, depth + 1)),
            Token::ArrayBegin => slot.table((0, 0), |table| self.array(table, depth + 1)),
            _ => {
                self.fail("value", first);
                slot.nil()
            }
        }
    }

    fn fail_for_depth(&mut self, depth: i64) {
        let at = self.tokens.at;
        self.failure = Some(format!("Found too many nested data structures ({depth}) at character {at}"));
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
                Some(Token::Comma) => key = self.tokens.read(),
                _ => return,
            }
        }
        self.fail("object key string", key);
    }

    /// Makes the value that follows a key.
    fn field_value<'s>(&mut self, slot: Slot<'s>, depth: i64) -> Filled<'s> {
        if self.expect("colon", |token| matches!(token, Token::Colon)).is_none() {
            return slot.nil();
        }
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
                Some(Token::Comma) => first = self.tokens.read(),
                _ => return,
            }
        }
    }
}
