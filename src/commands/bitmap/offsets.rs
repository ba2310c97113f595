//! BITRANGEINTARRAY: the offsets of the set or clear bits in a range.

use std::ops::{Range, RangeInclusive};

use seawall_base::protocol::reply::{Mark, Reply};
use seawall_base::tuned;
use seawall_bitmaps::{Bitmap, Bits};
use seawall_data::keyspace::bitmap;
use seawall_data::types::module::ModuleValue;
use seawall_engine::command::{Command, Flag, KeySpec};
use seawall_engine::key_flags::{ACCESS, RO};
use seawall_engine::{Call, Failure, LongRead};

use super::range::{Part, unit};
use super::roaring::BASE;
use super::value::bits;

/// About a slice of work.
const OFFSETS_PER_STEP: u64 = 8192;
const FREED_PER_STEP: usize = 256;
/// The bytes of a string whose bits are counted together, to find where a LIMIT is reached.
const BLOCK_BYTES: usize = 512;

pub(super) const BITRANGEINTARRAY: Command = Command {
    name: "bitrangeintarray",
    arity: -4,
    flags: &[Flag::ReadOnly],
    keys: &[KeySpec::one(1, &[RO, ACCESS])],
    summary: "Returns the offsets of the bits that are 1, or 0, in a part of a string or a Roaring bitmap.",
    complexity: "O(N + M) with the length of the part and the number of offsets",
    syntax: "key start end [BYTE | BIT] [LIMIT count] [ZEROS]",
    handler: bitrangeintarray,
    ..BASE
};

#[derive(Clone, Copy, Debug)]
struct Query {
    part: Part,
    value: bool,
    limit: u64,
}

impl Query {
    /// Of an option that is repeated, the last counts.
    fn parse(call: &Call<'_>) -> Result<Query, Failure> {
        let part = Part { start: call.integer(2)?, end: call.integer(3)?, is_bits: false };
        let (mut query, mut i) = (Query { part, value: true, limit: u64::MAX }, 4);
        while i < call.len() {
            if call.arg_is(i, "limit") && i + 1 < call.len() {
                i += 1;
                let limit = call.integer(i)?.try_into();
                query.limit = limit.map_err(|_| Failure::fixed("ERR LIMIT can't be negative"))?;
            } else if call.arg_is(i, "zeros") {
                query.value = false;
            } else {
                query.part.is_bits = unit(call, i)?;
            }
            i += 1;
        }
        Ok(query)
    }

    /// The bytes of a string in which the answer lies, so that a page does not cost as much as the whole range.
    fn bytes_of(&self, text: &[u8], range: &RangeInclusive<u64>) -> Range<usize> {
        let (start, end) = ((range.start() / 8) as usize, (range.end() / 8) as usize + 1);
        // Up to seven matches of the first byte lie before the range.
        let (mut missing, mut taken) = (self.limit.saturating_add(7), start);
        for block in text[start..end].chunks(BLOCK_BYTES) {
            let ones = bitmap::count(block);
            missing = missing.saturating_sub(if self.value { ones } else { 8 * block.len() as u64 - ones });
            taken += block.len();
            if missing == 0 {
                break;
            }
        }
        start..taken
    }
}

fn bitrangeintarray(call: &mut Call<'_>) -> Result<(), Failure> {
    let (query, key, bytes_max) = (Query::parse(call)?, call.key(1), call.budget_bytes());
    let mut digits = itoa::Buffer::new();
    let (entry, reply) = call.read(&key);
    let source = bits(entry, &mut digits)?;
    let Some(range) = query.part.counted_bits(source.len_bytes()).filter(|_| query.limit > 0) else {
        reply.array(0);
        return Ok(());
    };
    // A string may change between two slices, so the read works on a compressed copy of its part.
    let (bitmap, held_bytes) = match source {
        Bits::Roaring(bitmap) => (bitmap.clone(), 0),
        Bits::Text(text) => {
            let copy = Bitmap::of_text(text, query.bytes_of(text, &range), bytes_max);
            copy.map(|copy| (copy.clone(), copy.memory_bytes())).ok_or(Failure::OVER_BUDGET)?
        }
    };
    let rest = *range.start()..range.end() + 1;
    call.read_in_slices(Offsets { bitmap, held_bytes, query, rest, written: 0, head: None });
    Ok(())
}

#[derive(Debug)]
struct Offsets {
    bitmap: Bitmap,
    held_bytes: usize,
    query: Query,
    /// The bits that are still to be looked at.
    rest: Range<u64>,
    written: u64,
    head: Option<Mark>,
}

impl LongRead for Offsets {
    fn step(&mut self, reply: &mut Reply<'_>) -> bool {
        let head = self.head.take().unwrap_or_else(|| reply.deferred_array());
        let Offsets { bitmap, query, rest, written, .. } = self;
        let pause = query.limit.min(*written + tuned!(OFFSETS_PER_STEP, 1..=16));
        let mut write = |value, rest: &mut Range<u64>, most| write_offsets(bitmap, value, rest, most, reply);
        *written += write(query.value, rest, pause - *written);
        if *written == query.limit {
            // A page in bytes ends with a whole byte, so that the next can begin at the following one.
            rest.end = if query.part.is_bits { rest.start } else { rest.start.next_multiple_of(8) };
            *written += write(query.value, rest, u64::MAX);
        }
        if !rest.is_empty() {
            self.head = Some(head);
            return false;
        }
        reply.close(head, *written as usize);
        true
    }

    fn held_bytes(&self) -> usize {
        self.held_bytes
    }

    fn dismantle(&mut self) -> bool {
        self.bitmap.dismantle(tuned!(FREED_PER_STEP, 1..=4))
    }
}

/// Writes up to `most` offsets, and takes the bits that it has passed off `rest`. Returns the number of offsets.
fn write_offsets(
    bitmap: &Bitmap,
    value: bool,
    rest: &mut Range<u64>,
    most: u64,
    reply: &mut Reply<'_>,
) -> u64 {
    let mut count = 0;
    let is_complete = rest.is_empty()
        || bitmap.each_run(value, rest.start..=rest.end - 1, &mut |run| {
            rest.start = run.end.min(run.start.saturating_add(most - count));
            (run.start..rest.start).for_each(|bit| reply.integer(bit as i64));
            count += rest.start - run.start;
            count < most
        });
    if is_complete {
        rest.start = rest.end;
    }
    count
}
