//! What databases and loaders need to know about the [blocks](super::block) of any value.

use super::block::BlockRules;
use super::list::ListRef;
use super::object::{Object, ObjectRef};
use super::stored::{EntryRef, Value};

/// The bytes that an entry's value has in blocks. They are no part of its memory.
#[inline]
pub fn block_bytes(entry: EntryRef<'_>) -> usize {
    match object_of(entry) {
        Some(ObjectRef::List(ListRef::Large(list))) => list.block_bytes(),
        Some(ObjectRef::Stream(stream)) => stream.block_bytes(),
        _ => 0,
    }
}

/// Whether [`Object::follow_block_rules`] would change anything.
#[inline]
pub(crate) fn breaks_block_rules(entry: EntryRef<'_>, rules: &BlockRules) -> bool {
    match object_of(entry) {
        Some(ObjectRef::List(ListRef::Large(list))) => list.breaks_block_rules(rules),
        Some(ObjectRef::Stream(stream)) => stream.breaks_block_rules(rules),
        _ => false,
    }
}

#[inline]
fn object_of(entry: EntryRef<'_>) -> Option<ObjectRef<'_>> {
    if let Value::Object(object) = entry.is_object().then(|| entry.plain_value())?? {
        Some(object)
    } else {
        None
    }
}

impl Object {
    /// Lets a list or stream that has become long give its inner nodes to the file, now and as it grows.
    pub(crate) fn follow_block_rules(&mut self, rules: &BlockRules) {
        match self {
            Object::List(list) => list.follow_block_rules(rules),
            Object::Stream(stream) => stream.follow_block_rules(rules),
            _ => {}
        }
    }
}
