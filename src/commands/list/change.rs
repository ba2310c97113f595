//! LSET, LINSERT, LREM and LTRIM: they change elements within a list.

use seawall_data::keyspace::Key;
use seawall_data::types::list::End;
use seawall_data::types::{EntryRef, List, ObjectRef, Payload, Value, View};
use seawall_engine::LookupFlags;
use seawall_engine::command::{Command, Flag, KeySpec};
use seawall_engine::flex::make_room_for_rewrite;
use seawall_engine::key_flags::{DELETE, INSERT, RW, UPDATE};
use seawall_engine::regions::ListEdit;
use seawall_engine::{Call, Class, Failure};
use std::ops::ControlFlow;

use super::search::OUT_OF_RANGE;
use super::words::{BASE, limits, report_loss};

pub(super) const LSET: Command = Command {
    name: "lset",
    arity: 4,
    flags: &[Flag::Write, Flag::DenyOom],
    keys: &[KeySpec::one(1, &[RW, UPDATE])],
    summary: "Replaces the list element at an index.",
    complexity: "O(N) with the distance to the nearer end",
    syntax: "key index element",
    handler: lset,
    ..BASE
};

fn lset(call: &mut Call<'_>) -> Result<(), Failure> {
    let (key, index, text) = (call.key(1), call.integer(2), call.arg(3));
    let edited = call.edit(&key, |list: &mut List, around| match index {
        Ok(index) if list.set(index, text, limits(around.config)) => Ok(index),
        Ok(_) => Err(Failure::fixed("ERR index out of range")),
        Err(failure) => Err(failure),
    })?;
    let index = edited.ok_or(Failure::NO_SUCH_KEY)?.result?;
    call.record_list(&key, ListEdit::Set(index));
    call.changed(Class::List, "lset", &key);
    call.reply.ok();
    Ok(())
}

pub(super) const LINSERT: Command = Command {
    name: "linsert",
    arity: 5,
    flags: &[Flag::Write, Flag::DenyOom],
    keys: &[KeySpec::one(1, &[RW, INSERT])],
    since: "2.2.0",
    summary: "Inserts an element into a list, before or after another element.",
    complexity: "O(N) with the number of elements before that one",
    syntax: "key <BEFORE | AFTER> pivot element",
    handler: linsert,
    ..BASE
};

fn linsert(call: &mut Call<'_>) -> Result<(), Failure> {
    let after = call.arg_is(2, "after");
    if !after && !call.arg_is(2, "before") {
        return Err(Failure::SYNTAX);
    }
    let (key, pivot, text) = (call.key(1), call.arg(3), call.arg(4));
    let pivots = indexes_for_region(call, &key, pivot, 1);
    let edited = call.edit(&key, |list: &mut List, around| {
        let inserted = list.insert(pivot, after, text, limits(around.config));
        around.reply.integer(if inserted { list.view().len() as i64 } else { -1 });
        inserted
    })?;
    match edited {
        None => call.reply.integer(0),
        Some(edited) if edited.result => {
            pivots.iter().for_each(|at| call.record_list(&key, ListEdit::Inserted(at + usize::from(after))));
            call.changed(Class::List, "linsert", &key);
        }
        Some(_) => {}
    }
    Ok(())
}

pub(super) const LREM: Command = Command {
    name: "lrem",
    arity: 4,
    flags: &[Flag::Write],
    keys: &[KeySpec::one(1, &[RW, DELETE])],
    summary: "Removes list elements that are equal to the given one, all or up to a count.",
    complexity: "O(N+M) with the length N of the list and the number M of removed elements",
    syntax: "key count element",
    handler: lrem,
    ..BASE
};

fn lrem(call: &mut Call<'_>) -> Result<(), Failure> {
    let (key, count, text) = (call.key(1), call.integer(2)?, call.arg(3));
    if count == i64::MIN {
        return Err(OUT_OF_RANGE);
    }
    let indexes = indexes_for_region(call, &key, text, count);
    make_room_for_rewrite(call, &key, |entry| {
        removals_max(entry, text, count).saturating_mul(NODE_BYTES_MAX)
    });
    let edited = call.edit(&key, |list: &mut List, around| {
        let removed = list.remove_equal(text, count, limits(around.config));
        around.reply.integer(removed as i64);
        removed
    })?;
    match edited {
        None => call.reply.integer(0),
        Some(edited) if edited.result > 0 => {
            call.record_list(&key, ListEdit::Removed(&indexes));
            report_loss(call, "lrem", &key, edited.removed);
            call.count_elements(edited.result);
        }
        Some(_) => {}
    }
    Ok(())
}

/// The most that `list-max-listpack-size` allows.
const NODE_BYTES_MAX: usize = 64 << 10;

fn removals_max(entry: EntryRef<'_>, text: &[u8], count: i64) -> usize {
    let mut most = count.unsigned_abs() as usize;
    if let (0, Value::Object(ObjectRef::List(list))) = (count, entry.value()) {
        list.take(End::Front, 0, usize::MAX, |item| {
            most += usize::from(item.text(&mut itoa::Buffer::new()) == text)
        });
    }
    most
}

pub(super) const LTRIM: Command = Command {
    name: "ltrim",
    arity: 4,
    flags: &[Flag::Write],
    keys: &[KeySpec::one(1, &[RW, DELETE])],
    summary: "Removes all list elements outside a range of indexes.",
    complexity: "O(N) with the number of removed elements",
    syntax: "key start stop",
    handler: ltrim,
    ..BASE
};

fn ltrim(call: &mut Call<'_>) -> Result<(), Failure> {
    let (key, start, stop) = (call.key(1), call.integer(2)?, call.integer(3)?);
    let mut kept = 0..0;
    let edited = call.edit(&key, |list: &mut List, around| {
        let (range, before) = (list.view().range(start, stop), list.view().len());
        kept = range.clone();
        list.trim(range, limits(around.config));
        before - list.view().len()
    })?;
    match edited {
        Some(edited) if edited.result > 0 => {
            call.record_list(&key, ListEdit::Trimmed(kept));
            report_loss(call, "ltrim", &key, edited.removed);
            call.count_elements(edited.result);
        }
        // As in Redis, an LTRIM that removes nothing still sends its event and touches watched keys.
        Some(_) => {
            call.touched(&key);
            call.event(Class::List, "ltrim", &key);
        }
        None => {}
    }
    call.reply.ok();
    Ok(())
}

/// The indexes that LREM removes with this count, in rising order. Only a region needs them.
fn indexes_for_region(call: &mut Call<'_>, key: &Key<'_>, text: &[u8], count: i64) -> Vec<usize> {
    let entry = call.is_in_region().then(|| call.lookup(key, LookupFlags::NONE).0).flatten();
    let Some(Value::Object(ObjectRef::List(list))) = entry.map(|it| it.value()) else { return Vec::new() };
    let (mut unseen, mut found) = (0..list.len(), Vec::new());
    list.walk(if count < 0 { End::Back } else { End::Front }, 0, |item| {
        let index = if count < 0 { unseen.next_back() } else { unseen.next() };
        found.extend(index.filter(|_| item.text(&mut itoa::Buffer::new()) == text));
        if count != 0 && found.len() as u64 == count.unsigned_abs() {
            ControlFlow::Break(())
        } else {
            ControlFlow::Continue(())
        }
    });
    found.sort_unstable();
    found
}
