//! HINCRBY and HINCRBYFLOAT.

use seawall_base::text::LongDouble;
use seawall_base::text::number::parse_i64;
use seawall_data::keyspace::{Expiry, Hash, Item, Payload};
use seawall_engine::command::{Category, Command, Flag, Group, KeySpec};
use seawall_engine::key_flags::{ACCESS, RW, UPDATE};
use seawall_engine::{Call, Failure};

use super::events;
use super::growth::growth;
use super::lookup::settle;
use super::set_until::propagate_set;
use crate::string::counter::record_float;

const BASE: Command = Command {
    arity: 4,
    group: Group::Hash,
    categories: &[Category::Hash],
    flags: &[Flag::Write, Flag::DenyOom, Flag::Fast],
    keys: &[KeySpec::one(1, &[RW, ACCESS, UPDATE])],
    syntax: "key field increment",
    ..Command::DEFAULT
};

pub(super) const HINCRBY: Command = Command {
    name: "hincrby",
    since: "2.0.0",
    element: 2,
    summary: "Increments the integer in a hash field, starting at 0 if the field is missing.",
    handler: hincrby,
    ..BASE
};

fn hincrby(call: &mut Call<'_>) -> Result<(), Failure> {
    let (key, field, by) = (call.key(1), call.arg(2), call.integer(3)?);
    settle(call, &key, 2..3, 1);
    let edited = call.edit_or_create::<Hash, _>(&key, |hash, around| {
        let sum = integer(hash, field)?.checked_add(by).ok_or(Failure::OVERFLOW)?;
        let mut digits = itoa::Buffer::new();
        let is_new = hash.set(field, digits.format(sum).as_bytes(), Expiry::Keep, growth(around));
        Ok::<_, Failure>((sum, is_new))
    })?;
    let (sum, is_new) = edited.result?;
    call.record_integer_increment(&key, field, (!is_new).then(|| sum - by), by);
    events::changed(call, "hincrby", &key, || vec![field]);
    call.reply.integer(sum);
    Ok(())
}

fn integer(hash: &Hash, field: &[u8]) -> Result<i64, Failure> {
    match hash.view().get(field, i64::MIN) {
        None => Ok(0),
        Some(Item::Int(number)) => Ok(number),
        Some(Item::Bytes(bytes)) => {
            parse_i64(bytes).ok_or(Failure::fixed("ERR hash value is not an integer"))
        }
    }
}

pub(super) const HINCRBYFLOAT: Command = Command {
    name: "hincrbyfloat",
    syntax: "key field increment:double",
    since: "2.6.0",
    element: 2,
    summary: "Increments the floating-point number in a hash field, starting at 0 if the field is missing.",
    handler: hincrbyfloat,
    ..BASE
};

fn hincrbyfloat(call: &mut Call<'_>) -> Result<(), Failure> {
    let (key, field) = (call.key(1), call.arg(2));
    let by = LongDouble::parse(call.arg(3)).ok_or(Failure::NOT_FLOAT)?;
    if !by.is_finite() {
        return Err(Failure::fixed("ERR value is NaN or Infinity"));
    }
    settle(call, &key, 2..3, 1);
    let (mut text, is_in_region) = (Vec::new(), call.is_in_region());
    let edited = call.edit_or_create::<Hash, _>(&key, |hash, around| {
        add(hash, field, by, &mut text)?;
        let old = is_in_region.then(|| hash.view().get(field, i64::MIN)).flatten().map(Item::to_vec);
        hash.set(field, &text, Expiry::Keep, growth(around));
        Ok::<_, Failure>(old)
    })?;
    record_float(call, &key, field, edited.result?, call.arg(3));
    events::changed(call, "hincrbyfloat", &key, || vec![field]);
    // The sum is propagated, not the increment: another machine may round differently.
    propagate_set(call, &key, &[field, &text])?;
    call.reply.bulk(&text);
    Ok(())
}

/// Adds to the field's number and appends the sum to `text`.
fn add(hash: &Hash, field: &[u8], by: LongDouble, text: &mut Vec<u8>) -> Result<(), Failure> {
    let found = hash.view().find(field, i64::MIN);
    let old = found.map_or(Item::Int(0), |found| found.value);
    let old = LongDouble::parse(old.text(&mut itoa::Buffer::new()))
        .ok_or(Failure::fixed("ERR hash value is not a float"))?;
    let sum = old + by;
    if !sum.is_finite() {
        return Err(Failure::fixed("ERR increment would produce NaN or Infinity"));
    }
    sum.write(text);
    Ok(())
}
