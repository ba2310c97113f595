//! Conversion from replies to Lua values, by Redis's rules
//! (<https://redis.io/docs/latest/develop/interact/programmability/lua-api/>).

use std::cell::Cell;

use seawall_base::text::{parse_f64, parse_i64};

use super::frame::{Frame, error_table};
use super::stack::{Filled, Slot};

/// Maximum nesting.
const DEPTH_MAX: usize = 200;
/// The work for this many elements is counted at once.
const COUNTED_ELEMENTS: usize = 256;

/// Converts a complete reply to a Lua value.
pub(super) fn read_reply<'s>(frame: Frame<'_>, slot: Slot<'s>, reply: &[u8]) -> Filled<'s> {
    Reader { frame, rest: Cell::new(reply) }.value(slot, 0)
}

struct Reader<'b> {
    frame: Frame<'b>,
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
            b'-' => error_table(slot, line, true),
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
        (1..count + 1).take_while(|_| !self.rest.get().is_empty()).inspect(|at| {
            if at % COUNTED_ELEMENTS == 0 {
                self.frame.spend(COUNTED_ELEMENTS);
            }
        })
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
