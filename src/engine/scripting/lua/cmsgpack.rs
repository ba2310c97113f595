//! The Lua library `cmsgpack`: the part of MessagePack that Redis supports
//! (<https://github.com/msgpack/msgpack/blob/master/spec.md>).

use std::ffi::c_int;

use mlua::{Lua, Table};

use super::buffer::Buffer;
use super::frame::{self, Frame, Native};
use super::stack::{BadKey, Filled, Seen, SeenTable, Slot, TopTable};

/// Maximum nesting of packed tables. Deeper ones become nil.
const PACK_DEPTH_MAX: usize = 16;
/// Maximum nesting of unpacked arrays and maps.
const UNPACK_DEPTH_MAX: usize = 2000;

const FUNCTIONS: &[(&str, Native)] =
    &[("pack", pack), ("unpack", unpack), ("unpack_one", unpack_one), ("unpack_limit", unpack_limit)];

/// Makes the library's table.
pub(super) fn library(lua: &Lua) -> mlua::Result<Table> {
    let table = frame::library(lua, FUNCTIONS)?;
    table.raw_set("_NAME", "cmsgpack")?;
    table.raw_set("_VERSION", "lua-cmsgpack 0.4.0")?;
    table.raw_set("_COPYRIGHT", "Copyright (C) 2012, Redis Ltd.")?;
    table.raw_set("_DESCRIPTION", "MessagePack C implementation for Lua")?;
    Ok(table)
}

fn pack(frame: Frame<'_>) -> c_int {
    let count = frame.count();
    if count == 0 {
        frame.bad_argument(0, "MessagePack pack needs input.");
    }
    frame.push_written(|out| (1..=count).for_each(|at| pack_value(out, &frame.argument(at), 0)))
}

fn pack_value(out: &mut Buffer<'_>, value: &Seen<'_>, depth: usize) {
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
fn head(out: &mut Buffer<'_>, length: usize, mark: u8) {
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

fn pack_integer(out: &mut Buffer<'_>, number: i64) {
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

fn pack_number(out: &mut Buffer<'_>, number: f64) {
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

fn pack_array(out: &mut Buffer<'_>, table: &SeenTable<'_>, count: usize, depth: usize) {
    out.frame.spend(1 + count);
    match count {
        0..16 => out.push(0x90 | count as u8),
        _ => head(out, count, 0xdc),
    }
    (1..=count).for_each(|at| table.element(at, |value| pack_value(out, &value, depth)));
}

fn pack_map(out: &mut Buffer<'_>, table: &SeenTable<'_>, depth: usize) {
    let mut count = 0;
    table.each_pair(|_, _| count += 1);
    out.frame.spend(1 + count);
    match count {
        0..16 => out.push(0x80 | count as u8),
        _ => head(out, count, 0xde),
    }
    table.each_pair(|key, value| [key, value].iter().for_each(|it| pack_value(out, it, depth)));
}

fn unpack(frame: Frame<'_>) -> c_int {
    Reader { frame, rest: frame.text(1) }.push_values(usize::MAX)
}

fn unpack_one(frame: Frame<'_>) -> c_int {
    unpack_some(frame, frame.text(1), 2, 1)
}

fn unpack_limit(frame: Frame<'_>) -> c_int {
    match (frame.text(1), frame.number(2)) {
        // Without a limit, the position of the next value is not returned.
        (_, 0.0) => unpack(frame),
        (data, limit) => unpack_some(frame, data, 3, limit as i64),
    }
}

/// Returns the position of the next value, and up to `limit` values. The argument `offset_at` says where they begin.
fn unpack_some(frame: Frame<'_>, data: &[u8], offset_at: c_int, limit: i64) -> c_int {
    let (offset, length) =
        (if frame.count() >= offset_at { frame.number(offset_at) as i64 } else { 0 }, data.len());
    let (Ok(start), Ok(limit)) = (usize::try_from(offset), usize::try_from(limit)) else {
        frame.fail(format_args!("Invalid request to unpack with offset of {offset} and limit of {length}."))
    };
    let Some(rest) = data.get(start..) else {
        frame.fail(format_args!("Start offset {start} greater than input length {length}."))
    };
    let mut reader = Reader { frame, rest };
    let count = reader.push_values(limit);
    frame.push_number_below(
        count,
        if reader.rest.is_empty() { -1.0 } else { (length - reader.rest.len()) as f64 },
    );
    count + 1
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
    frame: Frame<'b>,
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

    /// Pushes up to `limit` values, and returns their number.
    fn push_values(&mut self, limit: usize) -> c_int {
        let frame = self.frame;
        (0..limit)
            .map_while(|_| (!self.rest.is_empty()).then(|| frame.push(|slot| self.value(slot, 0))))
            .sum()
    }

    fn value<'s>(&mut self, slot: Slot<'s>, depth: usize) -> Filled<'s> {
        self.frame.spend(1);
        match self.item().unwrap_or_else(|text| self.frame.fail(text)) {
            Item::Nil => slot.nil(),
            Item::Boolean(truth) => slot.boolean(truth),
            Item::Number(number) => slot.number(number),
            Item::Text(text) => slot.text(text),
            _ if depth >= UNPACK_DEPTH_MAX => {
                self.frame.fail("stack overflow (in function mp_decode_to_lua_array)")
            }
            Item::Array(length) => slot.table((0, 0), |table| self.array(table, length, depth + 1)),
            Item::Map(length) => slot.table((0, 0), |table| self.map(table, length, depth + 1)),
        }
    }

    fn array(&mut self, table: &mut TopTable<'_>, length: usize, depth: usize) {
        for at in 1..=length {
            table.element(at, |slot| self.value(slot, depth));
        }
    }

    fn map(&mut self, table: &mut TopTable<'_>, length: usize, depth: usize) {
        for _ in 0..length {
            // These are errors of Lua itself, which names no place within a C function.
            match table.pair_from(self, |it, slot| it.value(slot, depth), |it, slot| it.value(slot, depth)) {
                Ok(()) => {}
                Err(BadKey::Nil) => self.frame.raise(|slot| slot.text(b"table index is nil")),
                Err(BadKey::NotANumber) => self.frame.raise(|slot| slot.text(b"table index is NaN")),
            }
        }
    }
}
