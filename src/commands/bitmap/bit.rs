//! Single bits: SETBIT and GETBIT.

use seawall_data::keyspace::bitmap;
use seawall_engine::command::{Category, Command, Flag, Group, KeySpec};
use seawall_engine::key_flags::{ACCESS, RO, RW, UPDATE};
use seawall_engine::regions::BitEdit;
use seawall_engine::{Call, Class, Failure};

use super::roaring;
use super::value::{Edit, bits, edit, offset};

const BASE: Command =
    Command { group: Group::Bitmap, categories: &[Category::Bitmap], since: "2.2.0", ..Command::DEFAULT };

pub(super) const SETBIT: Command = Command {
    name: "setbit",
    arity: 4,
    flags: &[Flag::Write, Flag::DenyOom],
    keys: &[KeySpec::one(1, &[RW, ACCESS, UPDATE])],
    summary: "Sets or clears one bit of a string, extending it with zero bytes if necessary.",
    syntax: "key offset value:integer",
    handler: setbit,
    ..BASE
};

fn setbit(call: &mut Call<'_>) -> Result<(), Failure> {
    let offset = offset(call, 2, None)?;
    let value = match call.integer(3) {
        Ok(0) => false,
        Ok(1) => true,
        _ => return Err(Failure::fixed("ERR bit is not an integer or out of range")),
    };
    let key = call.key(1);
    let old = match edit(call, &key, offset, |bytes| bitmap::set(bytes, offset, value))? {
        Edit::Done(old, grown) => {
            if grown || old != value {
                let edit = if old && !value { BitEdit::Cleared } else { BitEdit::Written };
                call.record_bits(&key, &[(offset, edit)]);
                call.changed(Class::String, "setbit", &key);
            }
            old
        }
        Edit::NoString { converts } => set_in_bitmap(call, offset, value, converts)?,
    };
    call.reply.integer(i64::from(old));
    Ok(())
}

/// Returns what the bit was.
#[inline(never)]
fn set_in_bitmap(call: &mut Call<'_>, offset: u64, value: bool, converts: bool) -> Result<bool, Failure> {
    let mut old = false;
    roaring::edit(call, &call.key(1), (offset, converts), &mut |bitmap| {
        old = bitmap.set(offset, value);
        usize::from(old != value)
    })?;
    Ok(old)
}

pub(super) const GETBIT: Command = Command {
    name: "getbit",
    arity: 3,
    flags: &[Flag::ReadOnly, Flag::Fast],
    keys: &[KeySpec::one(1, &[RO, ACCESS])],
    summary: "Returns one bit of a string, or 0 beyond its end.",
    syntax: "key offset",
    handler: getbit,
    ..BASE
};

fn getbit(call: &mut Call<'_>) -> Result<(), Failure> {
    let offset = offset(call, 2, None)?;
    let key = call.key(1);
    let (entry, reply) = call.read(&key);
    let bit = bits(entry, &mut itoa::Buffer::new())?.get(offset);
    reply.integer(i64::from(bit));
    Ok(())
}
