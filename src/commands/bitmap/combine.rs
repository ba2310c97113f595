//! BITOP: combines strings and Roaring bitmaps bit by bit.

use seawall_base::work::Work;
use seawall_bitmaps::{Allowed, Bitmap, Bits, Exceeded};
use seawall_data::keyspace::bitmap::{Operation, combine};
use seawall_data::keyspace::{Entry, Expiry, Key, NewValue, Value};
use seawall_engine::command::{Category, Command, Flag, Group, KeySpec};
use seawall_engine::key_flags::{ACCESS, OW, RO, UPDATE};
use seawall_engine::{Call, Class, Failure, NewerClass};

use super::roaring;
use super::value::bits;

pub(super) const BITOP: Command = Command {
    name: "bitop",
    arity: -4,
    flags: &[Flag::Write, Flag::DenyOom],
    keys: &[KeySpec::one(2, &[OW, UPDATE]), KeySpec::range(3, -1, 1, &[RO, ACCESS])],
    categories: &[Category::Bitmap],
    group: Group::Bitmap,
    since: "2.6.0",
    summary: "Combines strings with a bitwise operation, stores the result and returns its length.",
    complexity: "O(N) with the length of the strings",
    syntax: "<AND | OR | XOR | NOT | DIFF | DIFF1 | ANDOR | ONE> destkey key [key ...]",
    handler: |call| bitop(call, false),
    ..Command::DEFAULT
};

pub(super) const BITROAROP: Command = Command {
    name: "bitroarop",
    flags: &[Flag::Write, Flag::DenyOom, Flag::NoScript],
    since: roaring::BASE.since,
    module: roaring::BASE.module,
    summary: "Is BITOP with a Roaring bitmap as its result, in the AOF and on replicas (internal command).",
    handler: |call| bitop(call, true),
    ..BITOP
};

/// The result is a Roaring bitmap if `wants_bitmap` or the parameter says so, or if a source is one.
fn bitop(call: &mut Call<'_>, wants_bitmap: bool) -> Result<(), Failure> {
    let (operation, is_default) = (operation(call)?, roaring::is_default(call)?);
    let keys = keys(call)?;
    let mut digits = vec![itoa::Buffer::new(); keys.len()];
    let mut sources = Vec::with_capacity(keys.len());
    for (key, digits) in keys.iter().zip(&mut digits) {
        sources.push(bits(key.as_ref().and_then(|key| call.database().get(key)), digits)?);
    }
    let length = sources.iter().map(|source| source.len_bytes()).max().unwrap_or(0);
    let texts =
        sources.iter().filter_map(|source| if let Bits::Text(text) = source { Some(*text) } else { None });
    let has_bitmap = texts.clone().count() < sources.len();
    if length > 0 && (wants_bitmap || is_default || has_bitmap) {
        let result = combine_bitmaps(call, operation, &sources)?;
        store_bitmap(call, result, is_default && !has_bitmap);
    } else {
        let result = combine(operation, texts, length as usize);
        store_text(call, operation, result);
    }
    call.reply.integer(length as i64);
    Ok(())
}

fn combine_bitmaps(call: &Call<'_>, operation: Operation, sources: &[Bits<'_>]) -> Result<Bitmap, Failure> {
    let (bytes, failure) = roaring::memory_limit(call);
    let mut allowed = Allowed { bytes, work: Work::of_slices(call.budget_slices()) };
    seawall_bitmaps::combine(operation, sources, &mut allowed).map_err(|exceeded| match exceeded {
        Exceeded::Memory => failure,
        Exceeded::Time => Failure::OVER_TIME,
    })
}

/// `is_by_parameter` says that only `bitmap-default-roaring` has made the result a bitmap.
fn store_bitmap(call: &mut Call<'_>, result: Bitmap, is_by_parameter: bool) {
    let target = call.key(2);
    call.put(&target, result);
    call.changed_newer(NewerClass::Bitmap, "set", &target);
    if is_by_parameter {
        let request: Vec<_> = [&b"BITROAROP"[..]].into_iter().chain(call.request.iter_from(1)).collect();
        call.propagate(&request);
    }
}

fn store_text(call: &mut Call<'_>, operation: Operation, result: Vec<u8>) {
    let changes = call.engine.changes;
    store(call, result);
    if call.engine.changes != changes && is_new(operation) {
        // Older replicas do not know the operation.
        call.propagate_bytes_of(&call.key(2));
    }
}

/// Whether Valkey and Redis before 8.2 do not know the operation.
fn is_new(operation: Operation) -> bool {
    !matches!(operation, Operation::And | Operation::Or | Operation::Xor | Operation::Not)
}

fn operation(call: &Call<'_>) -> Result<Operation, Failure> {
    const NAMES: [(&str, Operation); 8] = [
        ("and", Operation::And),
        ("or", Operation::Or),
        ("xor", Operation::Xor),
        ("not", Operation::Not),
        ("diff", Operation::Diff),
        ("diff1", Operation::Diff1),
        ("andor", Operation::AndOr),
        ("one", Operation::One),
    ];
    let named = NAMES.iter().find(|(name, _)| call.arg_is(1, name));
    let (name, operation) = named.ok_or(Failure::SYNTAX)?;
    if *operation == Operation::Not && call.len() != 4 {
        return Err(Failure::fixed("ERR BITOP NOT must be called with a single source key."));
    }
    let wants_others = matches!(operation, Operation::Diff | Operation::Diff1 | Operation::AndOr);
    if wants_others && call.len() < 5 {
        let name = name.to_ascii_uppercase();
        return Err(Failure::new(format!("ERR BITOP {name} must be called with at least two source keys.")));
    }
    Ok(*operation)
}

/// The source keys, with `None` for each that does not exist. Fails if one of them holds neither a string nor a bitmap.
fn keys<'a>(call: &mut Call<'a>) -> Result<Vec<Option<Key<'a>>>, Failure> {
    let mut keys = Vec::with_capacity(call.len() - 3);
    for i in 3..call.len() {
        let key = call.key(i);
        let (entry, _) = call.read(&key);
        bits(entry, &mut itoa::Buffer::new())?;
        keys.push(entry.map(|_| key));
    }
    call.check_room_to_decompress(keys.iter().flatten().copied())?;
    Ok(keys)
}

/// Stores the result at the destination. An empty result removes the destination key.
fn store(call: &mut Call<'_>, result: Vec<u8>) {
    let (target, clock) = (call.key(2), call.new_clock());
    if result.is_empty() {
        if let Some(removed) = call.remove(&target) {
            call.engine.discard(removed);
            call.changed(Class::Generic, "del", &target);
        }
        return;
    }
    let entry = call.entry(&target);
    let created = matches!(entry, Entry::Vacant(_));
    let was_object =
        matches!(&entry, Entry::Occupied(old) if matches!(old.entry().value(), Value::Object(_)));
    let replaced = match entry {
        Entry::Occupied(mut occupied) => occupied.set(NewValue::Heap(result), Expiry::Clear),
        Entry::Vacant(vacant) => {
            vacant.insert(NewValue::Heap(result), None, clock);
            None
        }
    };
    call.engine.discard_value(replaced);
    if !created {
        call.overwritten(call.db_index(), &target, was_object);
    }
    call.written(created, Class::String, "set", &target);
}
