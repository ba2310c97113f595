//! STRLEN, GETRANGE, APPEND and SETRANGE.

use std::ops::Range;

use seawall_data::keyspace::{Entry, NewValue};
use seawall_engine::command::{Category, Command, Flag, Group, KeySpec};
use seawall_engine::key_flags::{ACCESS, INSERT, RO, RW, UPDATE};
use seawall_engine::regions::TextEdit;
use seawall_engine::{Call, Class, Failure};

use super::value::{answer_part, length, make_room, stored, text};

const BASE: Command = Command { group: Group::String, categories: &[Category::String], ..Command::DEFAULT };

pub(super) const STRLEN: Command = Command {
    name: "strlen",
    arity: 2,
    flags: &[Flag::ReadOnly, Flag::Fast],
    keys: &[KeySpec::one(1, &[RO])],
    since: "2.2.0",
    summary: "Returns the length of a string in bytes.",
    syntax: "key",
    handler: strlen,
    ..BASE
};

fn strlen(call: &mut Call<'_>) -> Result<(), Failure> {
    let key = call.key(1);
    let (entry, reply) = call.read(&key);
    let length = entry.map_or(Ok(0), |entry| length(entry.value()))?;
    reply.integer(length as i64);
    Ok(())
}

pub(super) const GETRANGE: Command = Command {
    name: "getrange",
    arity: 4,
    flags: &[Flag::ReadOnly],
    keys: &[KeySpec::one(1, &[RO, ACCESS])],
    since: "2.4.0",
    summary: "Returns the part of a string between two offsets.",
    complexity: "O(N) with the length of the part",
    syntax: "key start end",
    handler: getrange,
    ..BASE
};

pub(super) const SUBSTR: Command = Command {
    name: "substr",
    since: "1.0.0",
    summary: "Returns the part of a string between two offsets (old name of GETRANGE).",
    ..GETRANGE
};

fn getrange(call: &mut Call<'_>) -> Result<(), Failure> {
    let (start, end) = (call.integer(2)?, call.integer(3)?);
    let key = call.key(1);
    let (entry, reply) = call.read(&key);
    let Some(entry) = entry else {
        reply.bulk(b"");
        return Ok(());
    };
    let mut digits = itoa::Buffer::new();
    let text = text(entry.value(), &mut digits)?;
    answer_part(reply, entry, text, part(start, end, text.len()));
    Ok(())
}

/// The range between two positions in a string of `length` bytes, both included. Negative positions count
/// from the end.
fn part(start: i64, end: i64, length: usize) -> Range<usize> {
    let length = length as i64;
    if start < 0 && end < 0 && start > end {
        return 0..0;
    }
    let from_front = |position: i64| if position < 0 { (position + length).max(0) } else { position };
    let (start, end) = (from_front(start), from_front(end).min(length - 1));
    if start > end { 0..0 } else { start as usize..end as usize + 1 }
}

pub(super) const APPEND: Command = Command {
    name: "append",
    arity: 3,
    flags: &[Flag::Write, Flag::DenyOom, Flag::Fast],
    keys: &[KeySpec::one(1, &[RW, INSERT])],
    since: "2.0.0",
    summary: "Appends to a string, or creates it, and returns its new length.",
    complexity: "O(1), averaged over many calls",
    syntax: "key value",
    handler: append,
    ..BASE
};

fn append(call: &mut Call<'_>) -> Result<(), Failure> {
    let (key, clock, tail) = (call.key(1), call.new_clock(), call.arg(2));
    let limit = call.string_bytes_max();
    let may_take = call.may_take_argument(2);
    let entry = call.entry(&key);
    let created = matches!(entry, Entry::Vacant(_));
    let length = match entry {
        Entry::Occupied(mut occupied) => {
            check_length(length(occupied.entry().value())?, tail.len(), limit)?;
            occupied.with_bytes(|bytes| {
                make_room(bytes, tail.len())?;
                bytes.extend_from_slice(tail);
                Ok::<_, Failure>(bytes.len())
            })?
        }
        Entry::Vacant(vacant) => {
            let value = if may_take { NewValue::Heap(Vec::new()) } else { stored(tail) };
            vacant.insert(value, None, clock);
            tail.len()
        }
    };
    if created && may_take {
        call.take_argument(2, &key);
    }
    call.record_text(&key, &[TextEdit::Appended(length - tail.len()..length)]);
    call.written(created, Class::String, "append", &key);
    call.reply.integer(length as i64);
    Ok(())
}

/// Refuses a string of `length + more` bytes if that is above `limit`.
fn check_length(length: usize, more: usize, limit: u64) -> Result<(), Failure> {
    let fits = length.checked_add(more).is_some_and(|total| total as u64 <= limit);
    if fits { Ok(()) } else { Err(Failure::STRING_TOO_LONG) }
}

pub(super) const SETRANGE: Command = Command {
    name: "setrange",
    arity: 4,
    flags: &[Flag::Write, Flag::DenyOom],
    keys: &[KeySpec::one(1, &[RW, UPDATE])],
    since: "2.2.0",
    summary: "Overwrites part of a string at an offset, extending it with zero bytes if necessary.",
    complexity: "O(N) with the length of the new part",
    syntax: "key offset value",
    handler: setrange,
    ..BASE
};

fn setrange(call: &mut Call<'_>) -> Result<(), Failure> {
    let offset =
        usize::try_from(call.integer(2)?).map_err(|_| Failure::fixed("ERR offset is out of range"))?;
    let (key, clock, patch) = (call.key(1), call.new_clock(), call.arg(3));
    let (limit, growth_max) = (call.string_bytes_max(), call.growth_bytes_max(offset as u64));
    let check_gap =
        |old: usize| if offset.saturating_sub(old) > growth_max { Err(Failure::OOM) } else { Ok(()) };
    let entry = call.entry(&key);
    let created = matches!(entry, Entry::Vacant(_));
    let length = match entry {
        Entry::Occupied(mut occupied) => {
            let old = length(occupied.entry().value())?;
            if !patch.is_empty() {
                check_length(offset, patch.len(), limit)?;
                check_gap(old)?;
                occupied.with_bytes(|bytes| lay_over(bytes, offset, patch))?;
            }
            old
        }
        Entry::Vacant(_) if patch.is_empty() => 0,
        Entry::Vacant(vacant) => {
            check_length(offset, patch.len(), limit)?;
            check_gap(0)?;
            let mut bytes = Vec::new();
            lay_over(&mut bytes, offset, patch)?;
            vacant.insert(NewValue::Heap(bytes), None, clock);
            0
        }
    };
    if patch.is_empty() {
        call.reply.integer(length as i64);
    } else {
        call.record_text(&key, &[TextEdit::Written(8 * offset as u64..8 * (offset + patch.len()) as u64)]);
        call.written(created, Class::String, "setrange", &key);
        call.reply.integer(length.max(offset + patch.len()) as i64);
    }
    Ok(())
}

/// Writes `patch` at `offset`. A gap between the old end and `offset` is filled with zero bytes.
fn lay_over(bytes: &mut Vec<u8>, offset: usize, patch: &[u8]) -> Result<(), Failure> {
    let end = offset + patch.len();
    if let Some(missing) = end.checked_sub(bytes.len()) {
        make_room(bytes, missing)?;
        bytes.resize(end, 0);
    }
    bytes[offset..end].copy_from_slice(patch);
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::part;
    use proptest::prelude::*;

    #[test]
    fn a_part_may_count_from_the_end() {
        assert_eq!(part(1, 2, 5), 1..3);
        assert_eq!(part(-2, -1, 5), 3..5);
        assert_eq!(part(-100, 1, 5), 0..2);
        assert_eq!(part(3, 100, 5), 3..5);
        assert_eq!(part(5, 100, 5), 0..0);
        assert_eq!(part(-1, -2, 5), 0..0);
        assert_eq!(part(-100, -50, 5), 0..1);
    }

    proptest! {
        #[test]
        fn a_part_lies_within_the_string(start: i64, end: i64, length in 0usize..100) {
            prop_assert!(part(start, end, length).end <= length);
        }

        #[test]
        fn positions_count_from_either_end(start in 0i64..30, count in 1i64..30, rest in 0i64..30) {
            let (end, length) = (start + count - 1, start + count + rest);
            for (from, to) in [(start, end), (start - length, end), (start, end - length), (start - length, end - length)] {
                prop_assert_eq!(part(from, to, length as usize), start as usize..end as usize + 1);
            }
        }
    }
}
