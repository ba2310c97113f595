//! VREM and VSETATTR.

use seawall_engine::command::{Command, Flag, KeySpec};
use seawall_engine::key_flags::{DELETE, RW, UPDATE};
use seawall_engine::{Call, Failure};

use super::common::{READ, answer_write};
use crate::set::VectorSet;

/// VSETATTR runs above `maxmemory`, as in Redis. But a longer attribute needs room, or it could fill any memory.
const UNCHECKED_BYTES_MAX: usize = 1024;

pub const VREM: Command = Command {
    name: "vrem",
    arity: 3,
    flags: &[Flag::Write],
    keys: &[KeySpec::one(1, &[RW, DELETE])],
    summary: "Removes an element from a vector set, and the key with the last one.",
    complexity: "O(log N) with the size of the set",
    syntax: "key element",
    handler: vrem,
    ..READ
};

pub const VSETATTR: Command = Command {
    name: "vsetattr",
    arity: 4,
    flags: &[Flag::Write, Flag::Fast],
    keys: &[KeySpec::one(1, &[RW, UPDATE])],
    summary: "Sets the attribute of an element of a vector set. An empty one removes it.",
    complexity: "O(log N) with the size of the set",
    syntax: "key element json",
    handler: vsetattr,
    ..READ
};

fn vrem(call: &mut Call<'_>) -> Result<(), Failure> {
    let (key, name, slices) = (call.key(1), call.arg(2), call.budget_slices());
    let edited = call.edit(&key, |set: &mut VectorSet, _| {
        let node = set.contents().elements.find(name)?;
        let work_bytes = set.change_within(slices, 0, |set, allowance| set.remove(node, allowance));
        Some(work_bytes.map(|bytes| set.ends_turn(bytes)).ok_or(Failure::OVER_TIME))
    })?;
    let ends_turn = edited.and_then(|edited| edited.result).transpose()?;
    if ends_turn.is_some() {
        call.changed_quietly(&key);
    }
    answer_write(call, ends_turn.is_some(), ends_turn == Some(true));
    Ok(())
}

fn vsetattr(call: &mut Call<'_>) -> Result<(), Failure> {
    let (key, name, attribute) = (call.key(1), call.arg(2), call.arg(3));
    let room_bytes = if attribute.len() > UNCHECKED_BYTES_MAX { call.room_bytes() } else { usize::MAX };
    let edited = call.edit(&key, |set: &mut VectorSet, _| {
        let node = set.contents().elements.find(name)?;
        let old = set.contents().elements.attribute(node);
        if attribute.len().saturating_sub(old.len()) > room_bytes {
            return Some(Err(Failure::OOM));
        }
        let differs = old != attribute;
        if differs {
            set.contents_mut().elements.set_attribute(node, attribute);
        }
        Some(Ok(differs))
    })?;
    let has_changed = edited.and_then(|edited| edited.result).transpose()?;
    if has_changed == Some(true) {
        call.changed_quietly(&key);
    }
    call.reply.boolean(has_changed.is_some());
    Ok(())
}
