//! Reads whose replies may be long. They work in slices on a clone.

use std::fmt::Debug;

use seawall_base::protocol::reply::Reply;
use seawall_base::tuned;
use seawall_base::work::{SLICE_UNITS, Work};
use seawall_data::types::module::ModuleValue;
use seawall_engine::{Call, Failure, LongRead};

use crate::fields::FieldMap;
use crate::paths::PathHash;

const FREED_PER_STEP: usize = 256;
/// The work of finding a path or a field.
const LOOKUP_UNITS: usize = 20;
/// Comparing or copying this many bytes is a unit of work.
const BYTES_PER_UNIT: usize = 10;

/// A reply that is written in steps.
pub trait Walk: Debug + 'static {
    /// Writes until the work is spent, and makes progress even then. True if the reply is complete.
    fn step(&mut self, hash: &PathHash, work: &mut Work, reply: &mut Reply<'_>) -> bool;

    /// The bytes of the arguments that it has copied.
    fn held_bytes(&self) -> usize {
        0
    }
}

pub fn slice() -> Work {
    Work::of_units(tuned!(SLICE_UNITS, 1..=100))
}

/// Counts the lookup of an element with this many bytes. True if the caller may go on.
pub fn spend(work: &mut Work, bytes: usize) -> bool {
    work.spend_step(LOOKUP_UNITS + bytes / BYTES_PER_UNIT)
}

/// A clone of the value of the command's key. A missing key has no paths.
pub fn clone_value(call: &mut Call<'_>) -> Result<PathHash, Failure> {
    let key = call.key(1);
    Ok(call.read_as::<PathHash>(&key)?.0.cloned().unwrap_or_default())
}

pub fn answer(call: &mut Call<'_>, hash: PathHash, walk: impl Walk) {
    call.read_in_slices(Reading { hash, walk: Box::new(walk) });
}

/// Writes a map of fields from the rank `next` on, and advances that. True if the map is complete.
pub fn write_map(fields: &FieldMap, next: &mut usize, work: &mut Work, reply: &mut Reply<'_>) -> bool {
    if *next == 0 {
        reply.map(fields.len());
    }
    for (name, value) in fields.iter_from(*next) {
        reply.bulk(name);
        reply.bulk(value);
        *next += 1;
        if !spend(work, name.len() + value.len()) {
            break;
        }
    }
    *next == fields.len()
}

/// Writes the value of a field, or a null. Returns its length.
pub fn write_value(fields: Option<&FieldMap>, name: &[u8], reply: &mut Reply<'_>) -> usize {
    let value = fields.and_then(|fields| fields.get(name));
    match value {
        Some(value) => reply.bulk(value),
        None => reply.null(),
    }
    value.map_or(0, <[u8]>::len)
}

#[derive(Debug)]
struct Reading {
    hash: PathHash,
    walk: Box<dyn Walk>,
}

impl LongRead for Reading {
    fn step(&mut self, reply: &mut Reply<'_>) -> bool {
        self.walk.step(&self.hash, &mut slice(), reply)
    }

    fn held_bytes(&self) -> usize {
        self.walk.held_bytes()
    }

    fn dismantle(&mut self) -> bool {
        self.hash.dismantle(tuned!(FREED_PER_STEP, 1..=4))
    }
}
