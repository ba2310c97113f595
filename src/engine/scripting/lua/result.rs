//! Conversion from a script's result to a reply, by Redis's rules.
//!
//! A table can be an element many times, so a small result can be a huge reply. Writing it therefore counts as memory
//! and work of the script. No Lua error can be caught here, so a writer that has to stop just skips the rest.

use seawall_base::protocol::reply::{Mark, Reply, Version};

use super::exchange::Errors;
use super::frame::{COUNTED, Frame};
use super::stack::{Seen, SeenTable};

/// Maximum nesting. A deeper value is replaced with an error.
const DEPTH_MAX: usize = 200;
/// Up to this length, looking at all keys of an array is faster than looking up each special field.
const SHORT_ARRAY_MAX: usize = 8;
/// Room for a value apart from its text, and for the lengths of all tables around it.
const SPARE_BYTES: usize = 16 * DEPTH_MAX + 512;

/// Writes a result into the exchange, and returns the errors in it.
#[inline]
pub(super) fn write(frame: Frame<'_>, value: Seen<'_>, client: Version) -> Errors {
    let mut out = frame.exchange.result.borrow_mut();
    out.clear();
    let mut writer =
        Writer { reply: Reply::new(&mut out, client), frame, is_stopped: false, errors: Errors::default() };
    writer.value(value, 0);
    writer.errors
}

/// The fields that make a table something other than an array. The first one with a fitting value counts.
const SPECIAL_FIELDS: [&str; 7] = ["err", "ok", "double", "map", "set", "big_number", "verbatim_string"];

struct Writer<'a> {
    reply: Reply<'a>,
    frame: Frame<'a>,
    is_stopped: bool,
    errors: Errors,
}

impl Writer<'_> {
    /// Makes room for a value with this much text. False if the script has to stop.
    #[inline]
    fn reserve(&mut self, bytes: usize) -> bool {
        let out = self.reply.out();
        out.len() + bytes + SPARE_BYTES <= out.capacity() || self.grow(bytes + SPARE_BYTES)
    }

    #[cold]
    fn grow(&mut self, bytes: usize) -> bool {
        let out = self.reply.out();
        let more = bytes + out.len() / 4;
        self.is_stopped = self.is_stopped || !self.frame.try_hold(out.len() + more - out.capacity());
        if !self.is_stopped && out.try_reserve_exact(more).is_err() {
            self.stop_without_memory();
        }
        !self.is_stopped
    }

    fn stop_without_memory(&mut self) {
        self.frame.exchange.heap.note_no_memory();
        self.is_stopped = true;
    }

    #[inline]
    fn spend(&mut self, steps: usize) {
        if !self.frame.try_spend(steps) {
            self.is_stopped = true;
        }
    }

    fn value(&mut self, value: Seen<'_>, depth: usize) {
        match value {
            _ if !self.reserve(value.text_bytes()) => {}
            Seen::Text(text) => self.reply.bulk(text),
            Seen::Number(number) => self.reply.integer(truncated(number)),
            Seen::Boolean(truth) if self.frame.exchange.version.get() == Version::Resp3 => {
                self.reply.boolean(truth)
            }
            Seen::Boolean(true) => self.reply.integer(1),
            Seen::Table(_) if self.is_stopped => {}
            Seen::Table(_) if depth >= DEPTH_MAX => self.error(b"ERR reached lua stack limit", false),
            Seen::Table(table) => self.table(&table, depth + 1),
            _ => self.reply.null(),
        }
    }

    fn error(&mut self, text: &[u8], is_counted: bool) {
        self.reply.error(text);
        self.errors.any = true;
        if !is_counted {
            self.keep_error(text);
        }
    }

    fn keep_error(&mut self, text: &[u8]) {
        let mut copy = Vec::new();
        if !self.frame.try_hold(text.len() + 3 * size_of_val(&copy)) {
            self.is_stopped = true;
        } else if copy.try_reserve_exact(text.len()).and(self.errors.uncounted.try_reserve(1)).is_err() {
            self.stop_without_memory();
        } else {
            copy.extend_from_slice(text);
            self.errors.uncounted.push(copy);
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
            (_, Seen::Text(text)) if !self.reserve(text.len()) => {}
            ("err", Seen::Text(text)) => {
                self.error(text, table.field(COUNTED, |mark| matches!(mark, Seen::Boolean(true))));
            }
            ("ok", Seen::Text(text)) => self.reply.simple_bytes(text),
            ("double", Seen::Number(number)) => self.reply.double(number),
            ("map", Seen::Table(map)) => self.map(&map, depth),
            ("set", Seen::Table(set)) => self.set(&set, depth),
            ("big_number", Seen::Text(digits)) => self.big_number(digits),
            ("verbatim_string", Seen::Table(parts)) => {
                return parts
                    .field("format", |format| parts.field("string", |text| self.verbatim(format, text)));
            }
            _ => return false,
        }
        true
    }

    /// As in Redis, any text passes for one, but without its line breaks.
    fn big_number(&mut self, digits: &[u8]) {
        let start = self.reply.position();
        if self.reply.version() == Version::Resp3 {
            self.reply.simple_bytes(digits);
            self.reply.out()[start] = b'(';
        } else {
            self.reply.bulk(digits);
            let written = self.reply.out()[start..].iter_mut().rev().skip(2).take(digits.len());
            written.filter(|byte| matches!(byte, b'\r' | b'\n')).for_each(|byte| *byte = b' ');
        }
    }

    /// Returns false if the format or the text is no string.
    fn verbatim(&mut self, format: Seen<'_>, text: Seen<'_>) -> bool {
        let (Seen::Text(format), Seen::Text(text)) = (format, text) else { return false };
        let format = (format.len() == 3 && format.is_ascii()).then(|| str::from_utf8(format).ok()).flatten();
        if self.reserve(text.len()) {
            self.reply.verbatim(format.unwrap_or("txt"), text);
        }
        true
    }

    /// Writes the elements before the first nil.
    fn array(&mut self, table: &SeenTable<'_>, depth: usize) {
        let mark = self.reply.deferred_array();
        let mut write = |value: Seen<'_>| (!matches!(value, Seen::Nil)).then(|| self.value(value, depth));
        let length = (1..).map_while(|at| table.element(at, &mut write)).count();
        self.close(mark, length);
    }

    /// Puts the length before the elements, which moves them.
    #[inline]
    fn close(&mut self, mark: Mark, length: usize) {
        self.spend(8 + length);
        if !self.is_stopped {
            self.reply.close(mark, length);
        }
    }

    fn map(&mut self, map: &SeenTable<'_>, depth: usize) {
        let (mark, mut length) = (self.reply.deferred_map(), 0);
        map.each_pair(|key, value| {
            self.value(key, depth);
            self.value(value, depth);
            length += 1;
        });
        self.close(mark, length);
    }

    fn set(&mut self, set: &SeenTable<'_>, depth: usize) {
        let (mark, mut length) = (self.reply.deferred_set(), 0);
        set.each_pair(|member, _| {
            self.value(member, depth);
            length += 1;
        });
        self.close(mark, length);
    }
}

/// Whether a table has a few elements and no fields.
fn is_short_array(table: &SeenTable<'_>) -> bool {
    let mut places = 0..SHORT_ARRAY_MAX;
    (1..=SHORT_ARRAY_MAX).contains(&table.border())
        && table
            .try_each_pair(|key, _| {
                places.next().filter(|_| matches!(key, Seen::Number(_))).map(drop).ok_or(())
            })
            .is_ok()
}

/// Converts as C does on x86: a number out of range becomes the smallest integer.
fn truncated(number: f64) -> i64 {
    if (-9.223_372_036_854_776e18..9.223_372_036_854_776e18).contains(&number) {
        number as i64
    } else {
        i64::MIN
    }
}
