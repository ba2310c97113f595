//! Conversion from replies to Lua values and back, by Redis's rules
//! (<https://redis.io/docs/latest/develop/interact/programmability/lua-api/>).

use std::cell::Cell;

use seawall_base::protocol::reply::{Reply, Version};
use seawall_base::text::{parse_f64, parse_i64};

use super::exchange::Errors;
use super::raise::COUNTED;
use super::stack::{Filled, Seen, SeenTable, Slot};

/// Maximum nesting. A deeper value in a result is replaced with an error.
const DEPTH_MAX: usize = 200;
/// Up to this length, looking at all keys of an array is faster than looking up each special field.
const SHORT_ARRAY_MAX: usize = 8;

/// Converts a complete reply to a Lua value.
pub(super) fn read_reply<'s>(slot: Slot<'s>, reply: &[u8]) -> Filled<'s> {
    Reader { rest: Cell::new(reply) }.value(slot, 0)
}

struct Reader<'b> {
    rest: Cell<&'b [u8]>,
}

impl<'b> Reader<'b> {
    /// Reads the next value. Replies come from our own commands, so they are well-formed; anything else
    /// becomes nil.
    fn value<'s>(&self, slot: Slot<'s>, depth: usize) -> Filled<'s> {
        let Some((mark, line)) = self.line().filter(|_| depth < DEPTH_MAX) else {
            // The position of the next value is unknown.
            self.rest.set(&[]);
            return slot.nil();
        };
        match mark {
            // Integers become doubles, the only numbers of Lua 5.1.
            b':' => slot.number(parse_i64(line).unwrap_or(-1) as f64),
            b'$' => match length(line) {
                Some(length) => slot.text(self.bytes(length)),
                None => slot.boolean(false),
            },
            _ => self.other(slot, (mark, line), depth + 1),
        }
    }

    /// Reads a value that is neither an integer nor a string. Its elements have this depth.
    #[inline(never)]
    fn other<'s>(&self, mut slot: Slot<'s>, (mark, line): (u8, &[u8]), depth: usize) -> Filled<'s> {
        let count = length(line).unwrap_or(0);
        match mark {
            b'+' => field(slot, "ok", |slot| slot.text(line)),
            b'-' => slot.table((0, 2), |table| {
                table.field("err", |slot| slot.text(line));
                table.field(COUNTED, |slot| slot.boolean(true));
            }),
            b'*' | b'>' if length(line).is_none() => slot.boolean(false),
            b'*' | b'>' => self.array(slot, count, depth),
            b'%' => field(slot, "map", |slot| self.map(slot, count, depth)),
            b'~' => field(slot, "set", |slot| self.set(slot, count, depth)),
            b',' => field(slot, "double", |slot| slot.number(parse_f64(line).unwrap_or(f64::NAN))),
            b'(' => field(slot, "big_number", |slot| slot.text(line)),
            b'#' => slot.boolean(line == b"t"),
            b'=' => field(slot, "verbatim_string", |slot| self.verbatim(slot, count)),
            b'|' => {
                slot.discard(|slot| self.map(slot, count, depth));
                self.value(slot, depth)
            }
            _ => slot.nil(),
        }
    }

    #[inline]
    fn line(&self) -> Option<(u8, &'b [u8])> {
        let (mark, rest) = self.rest.get().split_first()?;
        let end = rest.iter().position(|byte| *byte == b'\r')?;
        self.rest.set(rest.get(end + 2..)?);
        Some((*mark, &rest[..end]))
    }

    fn bytes(&self, length: usize) -> &'b [u8] {
        let (bytes, rest) = self.rest.get().split_at_checked(length).unwrap_or((self.rest.get(), &[]));
        self.rest.set(rest.get(2..).unwrap_or_default());
        bytes
    }

    /// The numbers from 1 to `count`, as long as the reply goes on.
    fn places(&self, count: usize) -> impl Iterator<Item = usize> {
        (1..count + 1).take_while(|_| !self.rest.get().is_empty())
    }

    fn array<'s>(&self, slot: Slot<'s>, count: usize, depth: usize) -> Filled<'s> {
        slot.table((count.min(self.rest.get().len()), 0), |table| {
            self.places(count).for_each(|at| table.element(at, |slot| self.value(slot, depth)));
        })
    }

    fn map<'s>(&self, slot: Slot<'s>, count: usize, depth: usize) -> Filled<'s> {
        slot.table((0, 0), |table| {
            for _ in self.places(count) {
                table.pair(|slot| self.value(slot, depth), |slot| self.value(slot, depth));
            }
        })
    }

    fn set<'s>(&self, slot: Slot<'s>, count: usize, depth: usize) -> Filled<'s> {
        slot.table((0, 0), |table| {
            for _ in self.places(count) {
                table.pair(|slot| self.value(slot, depth), |slot| slot.boolean(true));
            }
        })
    }

    fn verbatim<'s>(&self, slot: Slot<'s>, length: usize) -> Filled<'s> {
        let bytes = self.bytes(length);
        let (format, text) = bytes.split_at_checked(4).unwrap_or((b"txt:", bytes));
        slot.table((0, 2), |table| {
            table.field("format", |slot| slot.text(&format[..3]));
            table.field("string", |slot| slot.text(text));
        })
    }
}

/// The length in the first line of a value. `None` for null.
fn length(line: &[u8]) -> Option<usize> {
    usize::try_from(parse_i64(line)?).ok()
}

/// A table with one field.
fn field<'s>(slot: Slot<'s>, name: &str, value: impl FnOnce(Slot<'_>) -> Filled<'_>) -> Filled<'s> {
    slot.table((0, 1), |table| table.field(name, value))
}

/// Writes a script's result as a reply, and returns the errors in it. `versions` are the protocol versions of
/// the client and of the script.
pub(super) fn write_result(
    out: &mut Vec<u8>,
    value: Seen<'_>,
    (client, script): (Version, Version),
) -> Errors {
    let mut writer = Writer { reply: Reply::new(out, client), script, errors: Errors::default() };
    writer.value(value, 0);
    writer.errors
}

/// The fields that make a table something other than an array. The first one with a fitting value counts.
const SPECIAL_FIELDS: [&str; 7] = ["err", "ok", "double", "map", "set", "big_number", "verbatim_string"];

struct Writer<'a> {
    reply: Reply<'a>,
    script: Version,
    errors: Errors,
}

impl Writer<'_> {
    fn value(&mut self, value: Seen<'_>, depth: usize) {
        match value {
            Seen::Text(text) => self.reply.bulk(text),
            Seen::Number(number) => self.reply.integer(truncated(number)),
            Seen::Boolean(truth) if self.script == Version::Resp3 => self.reply.boolean(truth),
            Seen::Boolean(true) => self.reply.integer(1),
            Seen::Table(_) if depth >= DEPTH_MAX => self.error(b"ERR reached lua stack limit", false),
            Seen::Table(table) => self.table(&table, depth + 1),
            _ => self.reply.null(),
        }
    }

    fn error(&mut self, text: &[u8], is_counted: bool) {
        self.reply.error(text);
        self.errors.any = true;
        if !is_counted {
            self.errors.uncounted.push(text.to_vec());
        }
    }

    /// Writes a table, whose elements have this depth.
    #[inline(never)]
    fn table(&mut self, table: &SeenTable<'_>, depth: usize) {
        let special = |name: &&str| table.field(name, |value| self.special(table, (*name, value), depth));
        if is_short_array(table) || !SPECIAL_FIELDS.iter().any(special) {
            self.array(table, depth);
        }
    }

    /// Writes a table by one of its special fields. Returns false if the value does not fit the field.
    fn special(&mut self, table: &SeenTable<'_>, field: (&str, Seen<'_>), depth: usize) -> bool {
        match field {
            ("err", Seen::Text(text)) => {
                self.error(text, table.field(COUNTED, |mark| matches!(mark, Seen::Boolean(true))));
            }
            ("ok", Seen::Text(text)) => self.reply.simple_bytes(text),
            ("double", Seen::Number(number)) => self.reply.double(number),
            ("map", Seen::Table(map)) => self.map(&map, depth),
            ("set", Seen::Table(set)) => self.set(&set, depth),
            ("big_number", Seen::Text(digits)) => {
                self.reply.big_number(&String::from_utf8_lossy(digits).replace(['\r', '\n'], " "));
            }
            ("verbatim_string", Seen::Table(parts)) => {
                return parts
                    .field("format", |format| parts.field("string", |text| self.verbatim(format, text)));
            }
            _ => return false,
        }
        true
    }

    /// Returns false if the format or the text is no string.
    fn verbatim(&mut self, format: Seen<'_>, text: Seen<'_>) -> bool {
        let (Seen::Text(format), Seen::Text(text)) = (format, text) else { return false };
        let format = str::from_utf8(format).ok().filter(|format| format.len() == 3 && format.is_ascii());
        self.reply.verbatim(format.unwrap_or("txt"), text);
        true
    }

    /// Writes the elements before the first nil.
    fn array(&mut self, table: &SeenTable<'_>, depth: usize) {
        let mark = self.reply.deferred_array();
        let mut write = |value: Seen<'_>| (!matches!(value, Seen::Nil)).then(|| self.value(value, depth));
        let length = (1..).map_while(|at| table.element(at, &mut write)).count();
        self.reply.close(mark, length);
    }

    fn map(&mut self, map: &SeenTable<'_>, depth: usize) {
        let (mark, mut length) = (self.reply.deferred_map(), 0);
        map.each_pair(|key, value| {
            self.value(key, depth);
            self.value(value, depth);
            length += 1;
        });
        self.reply.close(mark, length);
    }

    fn set(&mut self, set: &SeenTable<'_>, depth: usize) {
        let (mark, mut length) = (self.reply.deferred_set(), 0);
        set.each_pair(|member, _| {
            self.value(member, depth);
            length += 1;
        });
        self.reply.close(mark, length);
    }
}

/// Whether a table has a few elements and no fields.
fn is_short_array(table: &SeenTable<'_>) -> bool {
    let mut is_array = (1..=SHORT_ARRAY_MAX).contains(&table.border());
    if is_array {
        table.each_pair(|key, _| is_array &= matches!(key, Seen::Number(_)));
    }
    is_array
}

/// Converts as C does on x86: a number out of range becomes the smallest integer.
fn truncated(number: f64) -> i64 {
    if (-9.223_372_036_854_776e18..9.223_372_036_854_776e18).contains(&number) {
        number as i64
    } else {
        i64::MIN
    }
}
