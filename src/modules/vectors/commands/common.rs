//! What all commands share: their description, the lookup, and answering in slices.

use std::fmt::Debug;

use seawall_base::protocol::reply::Reply;
use seawall_base::tuned;
use seawall_base::work::{SLICE_UNITS, Work};
use seawall_data::types::module::ModuleValue;
use seawall_engine::command::{Command, Flag, Group, KeySpec};
use seawall_engine::key_flags::{ACCESS, RO};
use seawall_engine::module::Module;
use seawall_engine::{Call, Failure, LongRead};

use crate::set::{BYTES_PER_UNIT, Contents, LOADER, VectorSet};

/// The module of the commands.
pub static MODULE: Module =
    Module { name: Some("vectorset"), version: 1, loaders: &[LOADER], ..Module::DEFAULT };

pub const READ: Command = Command {
    group: Group::Module,
    flags: &[Flag::ReadOnly],
    keys: &[KeySpec::one(1, &[RO, ACCESS])],
    since: "8.0.0",
    module: Some(&MODULE),
    ..Command::DEFAULT
};

/// What an item of a reply costs beside its bytes.
const ITEM_UNITS: usize = 12;
/// A reply is written to new memory.
const REPLY_BYTES_PER_UNIT: usize = 5;
const FREED_PER_SLICE: usize = 2048;

/// It is twice as long as others, so that a usual search ends in its first slice, and no write finds the set shared.
pub fn slice() -> Work {
    Work::of_units(2 * tuned!(SLICE_UNITS, 1..=25))
}

/// The set of a reading command, and its reply.
pub fn read<'c, 'a>(call: &'c mut Call<'a>) -> Result<(Option<&'c VectorSet>, &'c mut Reply<'a>), Failure> {
    let key = call.key(1);
    call.read_as::<VectorSet>(&key)
}

pub fn attribute_or_null(reply: &mut Reply<'_>, attribute: &[u8]) {
    if attribute.is_empty() { reply.null() } else { reply.bulk(attribute) }
}

/// Calls `write_next` for about one slice. It writes an item, and returns the work of finding that. True when it has
/// returned `None`.
pub fn write_items(
    reply: &mut Reply<'_>,
    mut write_next: impl FnMut(&mut Reply<'_>) -> Option<usize>,
) -> bool {
    let mut work = slice();
    while !work.is_spent() {
        let start = reply.position();
        let Some(finding_bytes) = write_next(reply) else { return true };
        let reply_units = reply.position().saturating_sub(start) / REPLY_BYTES_PER_UNIT;
        work.spend_step(ITEM_UNITS + finding_bytes / BYTES_PER_UNIT + reply_units);
    }
    false
}

/// A reply that may take many slices.
pub trait Answer: Debug + 'static {
    /// Does a slice of work. True if the reply is complete.
    fn step(&mut self, set: &Contents, reply: &mut Reply<'_>) -> bool;

    /// Bytes of intermediate results.
    fn held_bytes(&self, _set: &Contents) -> usize {
        0
    }

    /// Frees about this many allocations. True if the rest can be dropped at once.
    fn free_step(&mut self, _allocations: usize) -> bool {
        true
    }
}

/// Answers from a clone of the set. If the turn ends, other clients run before this one's next command.
pub fn answer_in_slices(call: &mut Call<'_>, set: VectorSet, answer: impl Answer, ends_turn: bool) {
    call.read_in_slices(Answering { set, answer: Box::new(answer) });
    if ends_turn {
        call.end_turn();
    }
}

#[derive(Debug)]
struct Answering {
    set: VectorSet,
    answer: Box<dyn Answer>,
}

impl LongRead for Answering {
    fn step(&mut self, reply: &mut Reply<'_>) -> bool {
        self.answer.step(self.set.contents(), reply)
    }

    fn held_bytes(&self) -> usize {
        self.answer.held_bytes(self.set.contents())
    }

    fn dismantle(&mut self) -> bool {
        let allocations = tuned!(FREED_PER_SLICE, 1..=4);
        // If the key has changed meanwhile, the clone has pages of its own.
        self.answer.free_step(allocations) && self.set.dismantle(allocations)
    }
}

/// Answers a write. If the turn ends, other clients run before this one's next command.
pub fn answer_write(call: &mut Call<'_>, result: bool, ends_turn: bool) {
    call.reply.boolean(result);
    if ends_turn {
        call.end_turn();
    }
}
