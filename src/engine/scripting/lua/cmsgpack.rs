//! The Lua library `cmsgpack`: the part of MessagePack that Redis supports
//! (<https://github.com/msgpack/msgpack/blob/master/spec.md>).

use mlua::{Lua, MultiValue, Table, Value};

use super::random::{bytes, number};
use super::stack::{self, BadKey, Filled, Seen, SeenTable, Slot, TopTable};
use super::{callback, raise};

/// Maximum nesting of packed tables. Deeper ones become nil.
const PACK_DEPTH_MAX: usize = 16;
/// Maximum nesting of unpacked arrays and maps.
const UNPACK_DEPTH_MAX: usize = 2000;
/// Most packed values fit into this without growing.
const FIRST_BYTES: usize = 512;

const KEY_IS_NIL: &str = "table index is nil";
const KEY_IS_NAN: &str = "table index is NaN";

/// Makes the library's table.
pub(super) fn library(lua: &Lua) -> mlua::Result<Table> {
    let table = lua.create_table()?;
    table.raw_set("pack", callback::new(lua, |lua, words: MultiValue| pack(lua, &words))?)?;
    table.raw_set("unpack", callback::new(lua, |lua, words: MultiValue| unpack(lua, &words))?)?;
    table.raw_set("unpack_one", callback::new(lua, |lua, words: MultiValue| unpack_one(lua, &words))?)?;
    table.raw_set("unpack_limit", callback::new(lua, |lua, words: MultiValue| unpack_limit(lua, &words))?)?;
    table.raw_set("_NAME", "cmsgpack")?;
    table.raw_set("_VERSION", "lua-cmsgpack 0.4.0")?;
    table.raw_set("_COPYRIGHT", "Copyright (C) 2012, Redis Ltd.")?;
    table.raw_set("_DESCRIPTION", "MessagePack C implementation for Lua")?;
    Ok(table)
}

fn pack(lua: &Lua, words: &MultiValue) -> mlua::Result<Value> {
    if words.is_empty() {
        return Err(raise::argument(lua, 0, "pack", "MessagePack pack needs input."));
    }
    let mut out = Vec::with_capacity(FIRST_BYTES);
    for word in words.iter() {
        stack::show(lua, word, |value| pack_value(&mut out, &value, 0))?;
    }
    Ok(Value::String(lua.create_string(&out)?))
}

fn pack_value(out: &mut Vec<u8>, value: &Seen<'_>, depth: usize) {
    match value {
        Seen::Boolean(truth) => out.push(0xc2 | u8::from(*truth)),
        Seen::Number(number) => pack_number(out, *number),
        Seen::Text(text) => {
            match text.len() {
                length @ 0..32 => out.push(0xa0 | length as u8),
                length @ 32..256 => out.extend([0xd9, length as u8]),
                length => head(out, length, 0xda),
            }
            out.extend_from_slice(text);
        }
        Seen::Table(table) if depth < PACK_DEPTH_MAX => match table.indexes() {
            Some((count, max)) if count == max => pack_array(out, table, count, depth + 1),
            _ => pack_map(out, table, depth + 1),
        },
        _ => out.push(0xc0),
    }
}

/// Writes a length in two or four bytes. `mark` is the type byte of the shorter form, `mark + 1` that of the
/// longer.
fn head(out: &mut Vec<u8>, length: usize, mark: u8) {
    match u16::try_from(length) {
        Ok(length) => {
            out.push(mark);
            out.extend(length.to_be_bytes());
        }
        Err(_) => {
            out.push(mark + 1);
            out.extend((length as u32).to_be_bytes());
        }
    }
}

fn pack_integer(out: &mut Vec<u8>, number: i64) {
    match number {
        0..128 => out.push(number as u8),
        128..=0xff => out.extend([0xcc, number as u8]),
        0x100..=0xffff => {
            out.push(0xcd);
            out.extend((number as u16).to_be_bytes());
        }
        0x1_0000..=0xffff_ffff => {
            out.push(0xce);
            out.extend((number as u32).to_be_bytes());
        }
        0x1_0000_0000.. => {
            out.push(0xcf);
            out.extend(number.to_be_bytes());
        }
        -32..0 => out.push(number as i8 as u8),
        -128..-32 => out.extend([0xd0, number as i8 as u8]),
        -32768..-128 => {
            out.push(0xd1);
            out.extend((number as i16).to_be_bytes());
        }
        -2_147_483_648..-32768 => {
            out.push(0xd2);
            out.extend((number as i32).to_be_bytes());
        }
        _ => {
            out.push(0xd3);
            out.extend(number.to_be_bytes());
        }
    }
}

fn pack_number(out: &mut Vec<u8>, number: f64) {
    let whole = number as i64;
    if whole as f64 == number && whole != i64::MAX {
        return pack_integer(out, whole);
    }
    let short = number as f32;
    if f64::from(short) == number {
        out.push(0xca);
        out.extend(short.to_be_bytes());
    } else {
        out.push(0xcb);
        out.extend(number.to_be_bytes());
    }
}

fn pack_array(out: &mut Vec<u8>, table: &SeenTable<'_>, count: usize, depth: usize) {
    match count {
        0..16 => out.push(0x90 | count as u8),
        _ => head(out, count, 0xdc),
    }
    (1..=count).for_each(|at| table.element(at, |value| pack_value(out, &value, depth)));
}

fn pack_map(out: &mut Vec<u8>, table: &SeenTable<'_>, depth: usize) {
    let mut count = 0;
    table.each_pair(|_, _| count += 1);
    match count {
        0..16 => out.push(0x80 | count as u8),
        _ => head(out, count, 0xde),
    }
    table.each_pair(|key, value| [key, value].iter().for_each(|it| pack_value(out, it, depth)));
}

fn unpack(lua: &Lua, words: &MultiValue) -> mlua::Result<MultiValue> {
    let data = bytes(lua, words, 0, "unpack")?;
    Ok(decode(lua, &data, 0, usize::MAX)?.0.into_iter().collect())
}

fn unpack_one(lua: &Lua, words: &MultiValue) -> mlua::Result<MultiValue> {
    let data = bytes(lua, words, 0, "unpack_one")?;
    let offset = if words.len() > 1 { number(lua, words, 1, "unpack_one")? } else { 0.0 };
    unpack_some(lua, &data, offset, 1.0)
}

fn unpack_limit(lua: &Lua, words: &MultiValue) -> mlua::Result<MultiValue> {
    let data = bytes(lua, words, 0, "unpack_limit")?;
    let limit = number(lua, words, 1, "unpack_limit")?;
    if limit == 0.0 {
        // Without a limit, the position of the next value is not returned.
        return unpack(lua, words);
    }
    let offset = if words.len() > 2 { number(lua, words, 2, "unpack_limit")? } else { 0.0 };
    unpack_some(lua, &data, offset, limit)
}

fn unpack_some(lua: &Lua, data: &[u8], offset: f64, limit: f64) -> mlua::Result<MultiValue> {
    let (offset, limit) = (offset as i64, limit as i64);
    let (Ok(start), Ok(count)) = (usize::try_from(offset), usize::try_from(limit)) else {
        let text = format!("Invalid request to unpack with offset of {offset} and limit of {}.", data.len());
        return Err(raise::here(lua, text));
    };
    if start > data.len() {
        let text = format!("Start offset {start} greater than input length {}.", data.len());
        return Err(raise::here(lua, text));
    }
    let (values, end) = decode(lua, data, start, count)?;
    let next = if end == data.len() { -1.0 } else { end as f64 };
    Ok(std::iter::once(Value::Number(next)).chain(values).collect())
}

/// Decodes up to `limit` values from `start`. Also returns the position after them.
fn decode(lua: &Lua, data: &[u8], start: usize, limit: usize) -> mlua::Result<(Vec<Value>, usize)> {
    let mut reader = Reader { rest: &data[start..], failure: None };
    let mut values = Vec::new();
    while !reader.rest.is_empty() && values.len() < limit {
        values.push(stack::make(lua, |slot| reader.value(slot, 0))?);
        match reader.failure {
            // These are errors of Lua itself, which names no place within a C function.
            Some(text @ (KEY_IS_NIL | KEY_IS_NAN)) => return Err(raise::text(text)),
            Some(text) => return Err(raise::here(lua, text)),
            None => {}
        }
    }
    Ok((values, data.len() - reader.rest.len()))
}

/// A value that has been read, or the head of an array or a map with its length.
enum Item<'b> {
    Nil,
    Boolean(bool),
    Number(f64),
    Text(&'b [u8]),
    Array(usize),
    Map(usize),
}

struct Reader<'b> {
    rest: &'b [u8],
    /// The first error. From then on nothing is read.
    failure: Option<&'static str>,
}

impl<'b> Reader<'b> {
    fn bytes(&mut self, length: usize) -> Result<&'b [u8], &'static str> {
        self.rest.split_off(..length).ok_or("Missing bytes in input.")
    }

    /// Reads a big-endian number of up to eight bytes.
    fn number(&mut self, length: usize) -> Result<u64, &'static str> {
        Ok(self.bytes(length)?.iter().fold(0, |number, byte| number << 8 | u64::from(*byte)))
    }

    fn item(&mut self) -> Result<Item<'b>, &'static str> {
        let mark = self.bytes(1)?[0];
        let real = Item::Number;
        Ok(match mark {
            0..0x80 => real(f64::from(mark)),
            0xe0.. => real(f64::from(mark as i8)),
            0x80..0x90 => Item::Map(usize::from(mark & 15)),
            0x90..0xa0 => Item::Array(usize::from(mark & 15)),
            0xa0..0xc0 => Item::Text(self.bytes(usize::from(mark & 31))?),
            0xc0 => Item::Nil,
            0xc2 | 0xc3 => Item::Boolean(mark == 0xc3),
            0xca => real(f64::from(f32::from_bits(self.number(4)? as u32))),
            0xcb => real(f64::from_bits(self.number(8)?)),
            // As in Redis, an unsigned number from 2^63 on comes out negative.
            0xcc..=0xcf => real(self.number(1 << (mark - 0xcc))? as i64 as f64),
            0xd0 => real(f64::from(self.number(1)? as i8)),
            0xd1 => real(f64::from(self.number(2)? as i16)),
            0xd2 => real(f64::from(self.number(4)? as i32)),
            0xd3 => real(self.number(8)? as i64 as f64),
            0xd9..=0xdb => {
                Item::Text(self.number(1 << (mark - 0xd9)).and_then(|it| self.bytes(it as usize))?)
            }
            0xdc | 0xdd => Item::Array(self.number(2 << (mark - 0xdc))? as usize),
            0xde | 0xdf => Item::Map(self.number(2 << (mark - 0xde))? as usize),
            _ => return Err("Bad data format in input."),
        })
    }

    fn value<'s>(&mut self, slot: Slot<'s>, depth: usize) -> Filled<'s> {
        match self.failure.map_or_else(|| self.item(), Err) {
            Ok(Item::Nil) => slot.nil(),
            Ok(Item::Boolean(truth)) => slot.boolean(truth),
            Ok(Item::Number(number)) => slot.number(number),
            Ok(Item::Text(text)) => slot.text(text),
            Ok(Item::Array(_) | Item::Map(_)) if depth >= UNPACK_DEPTH_MAX => {
                self.fail(slot, "stack overflow (in function mp_decode_to_lua_array)")
            }
            Ok(Item::Array(length)) => slot.table((0, 0), |table| self.array(table, length, depth + 1)),
            Ok(Item::Map(length)) => slot.table((0, 0), |table| self.map(table, length, depth + 1)),
            Err(text) => self.fail(slot, text),
        }
    }

    fn fail<'s>(&mut self, slot: Slot<'s>, text: &'static str) -> Filled<'s> {
        self.failure = Some(text);
        slot.nil()
    }

    fn array(&mut self, table: &mut TopTable<'_>, length: usize, depth: usize) {
        for at in 1..=length {
            table.element(at, |slot| self.value(slot, depth));
            if self.failure.is_some() {
                return;
            }
        }
    }

    fn map(&mut self, table: &mut TopTable<'_>, length: usize, depth: usize) {
        for _ in 0..length {
            let set =
                table.pair_from(self, |it, slot| it.value(slot, depth), |it, slot| it.value(slot, depth));
            self.failure = self.failure.or(match set {
                Ok(()) => None,
                Err(BadKey::Nil) => Some(KEY_IS_NIL),
                Err(BadKey::NotANumber) => Some(KEY_IS_NAN),
            });
            if self.failure.is_some() {
                return;
            }
        }
    }
}
