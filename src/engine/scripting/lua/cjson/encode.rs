//! Conversion from Lua values to JSON.

use std::ffi::c_int;

use super::{DEPTH_MAX, Invalid, Settings, number};
use crate::scripting::lua::buffer::Buffer;
use crate::scripting::lua::frame::Frame;
use crate::scripting::lua::stack::{Seen, SeenTable};

/// Converts the first argument to JSON.
pub(super) fn encode(frame: Frame<'_>, settings: &Settings) -> c_int {
    frame.push_written(|out| Encoder { settings, out }.value(frame.argument(1), 0))
}

struct Encoder<'a, 'b> {
    settings: &'a Settings,
    out: &'a mut Buffer<'b>,
}

impl Encoder<'_, '_> {
    fn refuse(&self, kind: &str, why: &str) -> ! {
        self.out.frame.fail(format_args!("Cannot serialise {kind}: {why}"))
    }

    fn value(&mut self, value: Seen<'_>, depth: i64) {
        self.out.frame.spend(1);
        match value {
            Seen::Text(text) => self.string(text),
            Seen::Number(number) => self.number(number),
            Seen::Boolean(true) => self.out.extend_from_slice(b"true"),
            Seen::Boolean(false) => self.out.extend_from_slice(b"false"),
            Seen::Nil | Seen::Null => self.out.extend_from_slice(b"null"),
            Seen::Table(table) => self.table(&table, depth + 1),
            Seen::Other(kind) => self.refuse(kind, "type not supported"),
        }
    }

    fn table(&mut self, table: &SeenTable<'_>, depth: i64) {
        if depth > self.settings.encode_depth_max.get().min(DEPTH_MAX) {
            self.out.frame.fail(format_args!("Cannot serialise, excessive nesting ({depth})"));
        }
        match self.array_length(table) {
            Some(length) if length > 0 => self.array(table, length, depth),
            _ => self.object(table, depth),
        }
    }

    fn string(&mut self, mut text: &[u8]) {
        self.out.push(b'"');
        while let Some(at) = text.iter().position(|byte| IS_ESCAPED[usize::from(*byte)]) {
            self.out.extend_from_slice(&text[..at]);
            self.escape(text[at]);
            text = &text[at + 1..];
        }
        self.out.extend_from_slice(text);
        self.out.push(b'"');
    }

    fn escape(&mut self, byte: u8) {
        let digit = |value: u8| b"0123456789abcdef"[usize::from(value)];
        let letter = match byte {
            b'"' | b'\\' | b'/' => byte,
            8 => b'b',
            b'\t' => b't',
            b'\n' => b'n',
            12 => b'f',
            b'\r' => b'r',
            _ => return self.out.extend([b'\\', b'u', b'0', b'0', digit(byte >> 4), digit(byte & 15)]),
        };
        self.out.extend([b'\\', letter]);
    }

    fn number(&mut self, value: f64) {
        match self.settings.encode_invalid.get() {
            Invalid::Refused if !value.is_finite() => {
                self.refuse("number", "must not be NaN or Inf");
            }
            Invalid::Null if !value.is_finite() => self.out.extend_from_slice(b"null"),
            _ => number::write(self.out, value, self.settings.precision.get() as usize),
        }
    }

    /// The length of a table if it is an array: all keys are positive integers of 32 bits, and not too many are
    /// missing. So a table with timestamps as keys is an object.
    fn array_length(&self, table: &SeenTable<'_>) -> Option<usize> {
        let (items, max) = table.indexes().filter(|(_, max)| *max <= i32::MAX as usize)?;
        let [ratio, safe] =
            [&self.settings.sparse_ratio, &self.settings.sparse_safe].map(|it| it.get() as usize);
        match ratio > 0 && max > items * ratio && max > safe {
            false => Some(max),
            true if self.settings.sparse_convert.get() => None,
            true => self.refuse("table", "excessively sparse array"),
        }
    }

    fn array(&mut self, table: &SeenTable<'_>, length: usize, depth: i64) {
        for at in 1..=length {
            self.out.push(if at == 1 { b'[' } else { b',' });
            table.element(at, |value| self.value(value, depth));
        }
        self.out.push(b']');
    }

    fn object(&mut self, table: &SeenTable<'_>, depth: i64) {
        self.out.push(b'{');
        let start = self.out.len();
        table.each_pair(|key, value| {
            if self.out.len() > start {
                self.out.push(b',');
            }
            self.key(&key);
            self.value(value, depth)
        });
        self.out.push(b'}');
    }

    fn key(&mut self, key: &Seen<'_>) {
        match key {
            Seen::Text(text) => self.string(text),
            Seen::Number(number) => {
                self.out.push(b'"');
                self.number(*number);
                self.out.push(b'"');
            }
            key => self.refuse(key.type_name(), "table key must be a number or string"),
        }
        self.out.push(b':');
    }
}

/// For each byte, whether a string has an escape in its place.
const IS_ESCAPED: [bool; 256] = {
    let (mut table, mut byte) = ([false; 256], 0);
    while byte < 128 {
        table[byte] = matches!(byte as u8, 0..32 | 127 | b'"' | b'\\' | b'/');
        byte += 1;
    }
    table
};
