//! Writes to Roaring bitmaps, and the choice between them and strings.
//!
//! Only the server that a client asks goes by `bitmap-default-roaring`. It propagates what it has chosen as BITCONVERT or
//! BITROAROP, so replicas and the AOF get the same types whatever their own parameter says.

use seawall_bitmaps::{Bitmap, Bits, LOADER};
use seawall_data::keyspace::{Entry, Expiry, Key, Kind, NewValue};
use seawall_engine::command::{Category, Command, Flag, Group, KeySpec};
use seawall_engine::key_flags::{ACCESS, RW, UPDATE};
use seawall_engine::module::Module;
use seawall_engine::{Call, Class, Failure, LookupFlags, NewerClass};

use super::value::bits;

static MODULE: Module = Module { loaders: &[LOADER], ..Module::DEFAULT };

/// What the commands that came with Roaring bitmaps have in common.
pub(super) const BASE: Command = Command {
    group: Group::Bitmap,
    categories: &[Category::Bitmap],
    since: "8.12.0",
    module: Some(&MODULE),
    ..Command::DEFAULT
};

pub(super) const BITCONVERT: Command = Command {
    name: "bitconvert",
    arity: 2,
    flags: &[Flag::Write, Flag::DenyOom, Flag::NoScript],
    keys: &[KeySpec::one(1, &[RW, ACCESS, UPDATE])],
    summary: "Turns a string or a missing key into a Roaring bitmap, in the AOF and on replicas (internal command).",
    complexity: "O(N) with the length of the string",
    syntax: "key",
    handler: |call| convert(call, &call.key(1)).map(|_| call.reply.ok()),
    ..BASE
};

/// Whether this command has to make bitmaps where it would make strings.
#[inline]
pub(super) fn is_default(call: &Call<'_>) -> Result<bool, Failure> {
    match call.config().bitmap_default_roaring && !call.is_applying() {
        true if call.config().region.is_enabled() => Err(Failure::fixed(
            "ERR a Roaring bitmap (bitmap-default-roaring) is not supported in an active-active region",
        )),
        is_default => Ok(is_default),
    }
}

/// The memory that a new bitmap may take, and the error if it needs more.
pub(super) fn memory_limit(call: &Call<'_>) -> (usize, Failure) {
    match (call.growth_bytes_max(u64::MAX), call.budget_bytes()) {
        (growth, budget) if growth < budget => (growth, Failure::OOM),
        (_, budget) => (budget, Failure::OVER_BUDGET),
    }
}

/// Lets a key hold a bitmap with the bits and the TTL that it has. True if it has held a string or nothing.
fn convert(call: &mut Call<'_>, key: &Key<'_>) -> Result<bool, Failure> {
    let ((bytes_max, failure), clock) = (memory_limit(call), call.new_clock());
    let mut digits = itoa::Buffer::new();
    let bitmap = match bits(call.lookup(key, LookupFlags::NONE).0, &mut digits)? {
        Bits::Roaring(_) => return Ok(false),
        Bits::Text(text) => Bitmap::of_text(text, 0..text.len(), bytes_max).ok_or(failure)?,
    };
    let value = NewValue::Object(bitmap.into_object());
    let (replaced, class, event) = match call.entry(key) {
        Entry::Occupied(mut occupied) => {
            (occupied.set(value, Expiry::Keep), Class::TypeChanged, "type_changed")
        }
        Entry::Vacant(vacant) => {
            vacant.insert(value, None, clock);
            (None, Class::New, "new")
        }
    };
    call.engine.discard_value(replaced);
    call.changed(class, event, key);
    Ok(true)
}

/// Changes the bitmap at a key, which is first extended until it contains `last_bit`. With `converts`, the key may also
/// hold a string or nothing. `change` returns the number of its changes.
#[inline(never)]
pub(super) fn edit(
    call: &mut Call<'_>,
    key: &Key<'_>,
    (last_bit, converts): (u64, bool),
    change: &mut dyn FnMut(&mut Bitmap) -> usize,
) -> Result<(), Failure> {
    if last_bit / 8 >= Bitmap::BYTES_MAX {
        return Err(Failure::fixed("ERR bit offset is out of range"));
    }
    if converts && convert(call, key)? {
        let request: Vec<_> = [call.original_name()].into_iter().chain(call.request.iter_from(1)).collect();
        call.propagate(&[b"BITCONVERT", key.bytes]);
        call.propagate(&request);
    }
    let edited = call.edit(key, |bitmap: &mut Bitmap, _| (bitmap.extend_to(last_bit), change(bitmap)))?;
    let (has_grown, changes) = edited.ok_or(Failure::WRONG_TYPE)?.result;
    if has_grown || changes > 0 {
        call.changed_newer(NewerClass::Bitmap, "setbit", key);
        call.count_elements(changes);
    }
    Ok(())
}
