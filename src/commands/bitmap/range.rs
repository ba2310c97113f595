//! BITCOUNT and BITPOS: commands that look at a range of a bitmap.

use std::ops::RangeInclusive;

use seawall_engine::command::{Category, Command, Flag, Group, KeySpec};
use seawall_engine::key_flags::{ACCESS, RO};
use seawall_engine::{Call, Failure};

use super::value::bits;

const BASE: Command = Command {
    group: Group::Bitmap,
    categories: &[Category::Bitmap],
    flags: &[Flag::ReadOnly],
    keys: &[KeySpec::one(1, &[RO, ACCESS])],
    complexity: "O(N) with the length of the part",
    ..Command::DEFAULT
};

/// A range of a string, both ends included. Negative positions count from the end.
#[derive(Clone, Copy, Debug)]
pub(super) struct Part {
    pub start: i64,
    pub end: i64,
    /// Whether positions are bits. Otherwise they are bytes.
    pub is_bits: bool,
}

impl Part {
    /// Parses `start [end [BYTE | BIT]]`, which begins at argument `i`.
    fn parse(call: &Call<'_>, i: usize) -> Result<Part, Failure> {
        let mut part = Part { start: 0, end: -1, is_bits: false };
        if i < call.len() {
            part.start = call.integer(i)?;
        }
        if i + 2 < call.len() {
            part.is_bits = unit(call, i + 2)?;
        }
        if i + 1 < call.len() {
            part.end = call.integer(i + 1)?;
        }
        Ok(part)
    }

    /// The range as bit positions, for a string of `bytes` bytes. `None` if it is empty.
    fn bits(self, bytes: u64) -> Option<RangeInclusive<u64>> {
        let unit = if self.is_bits { 1 } else { 8 };
        // The product cannot overflow: no string or bitmap has 2^60 bytes.
        let length = bytes as i64 * 8 / unit;
        let from_front = |at: i64| if at < 0 { at.saturating_add(length).max(0) } else { at };
        let (start, end) = (from_front(self.start), from_front(self.end).min(length - 1));
        (start <= end).then(|| (start * unit) as u64..=(end * unit + unit - 1) as u64)
    }

    /// [`Part::bits`] as BITCOUNT has it: a range from the end that runs backwards is empty, even before the start.
    pub fn counted_bits(self, bytes: u64) -> Option<RangeInclusive<u64>> {
        let is_backwards = self.start < 0 && self.end < 0 && self.start > self.end;
        if is_backwards { None } else { self.bits(bytes) }
    }
}

/// Parses BYTE or BIT. Returns whether it is BIT.
pub(super) fn unit(call: &Call<'_>, i: usize) -> Result<bool, Failure> {
    match (call.arg_is(i, "bit"), call.arg_is(i, "byte")) {
        (true, _) => Ok(true),
        (_, true) => Ok(false),
        _ => Err(Failure::SYNTAX),
    }
}

pub(super) const BITCOUNT: Command = Command {
    name: "bitcount",
    arity: -2,
    since: "2.6.0",
    summary: "Counts the bits that are 1 in a string or in a part of it.",
    syntax: "key [start [end [BYTE | BIT]]]",
    handler: bitcount,
    ..BASE
};

fn bitcount(call: &mut Call<'_>) -> Result<(), Failure> {
    if call.len() > 5 {
        return Err(Failure::SYNTAX);
    }
    let part = Part::parse(call, 2)?;
    let key = call.key(1);
    let (entry, reply) = call.read(&key);
    let mut digits = itoa::Buffer::new();
    let source = bits(entry, &mut digits)?;
    reply.integer(part.counted_bits(source.len_bytes()).map_or(0, |range| source.count(range) as i64));
    Ok(())
}

pub(super) const BITPOS: Command = Command {
    name: "bitpos",
    arity: -3,
    since: "2.8.7",
    summary: "Returns the position of the first bit that is 1, or 0, in a string or in a part of it.",
    syntax: "key bit [start [end [BYTE | BIT]]]",
    handler: bitpos,
    ..BASE
};

fn bitpos(call: &mut Call<'_>) -> Result<(), Failure> {
    let wanted = match call.integer(2)? {
        0 => false,
        1 => true,
        _ => return Err(Failure::fixed("ERR The bit argument must be 1 or 0.")),
    };
    if call.len() > 6 {
        return Err(Failure::SYNTAX);
    }
    let (part, has_end) = (Part::parse(call, 3)?, call.len() > 4);
    let key = call.key(1);
    let (entry, reply) = call.read(&key);
    let Some(entry) = entry else {
        reply.integer(if wanted { -1 } else { 0 });
        return Ok(());
    };
    let mut digits = itoa::Buffer::new();
    let source = bits(Some(entry), &mut digits)?;
    let place = part.bits(source.len_bytes()).map_or(-1, |range| match source.find(wanted, range) {
        Some(at) => at as i64,
        // Without an explicit end, the string counts as followed by zero bits.
        None if !wanted && !has_end => source.len_bytes() as i64 * 8,
        None => -1,
    });
    reply.integer(place);
    Ok(())
}
