//! Reads the elements that SORT works on.

use std::ops::ControlFlow;

use seawall_data::keyspace::set::Live;
use seawall_data::keyspace::{Item, ListRef, ObjectRef, SortedSetRef, Value, View};
use seawall_data::types::block_bytes;
use seawall_data::types::list::End;
use seawall_engine::{Call, Failure};

use super::options::Options;

/// What an element takes while it is sorted, beside its text. In a list it may have as little as two bytes.
const ELEMENT_BYTES: usize = 64;

/// The elements, as bytes.
pub(super) struct Loaded {
    /// In their order within the value.
    pub texts: Vec<Vec<u8>>,
    /// Whether LIMIT has already been applied.
    pub cut: bool,
    /// Whether another server may have them in another order.
    pub is_unordered: bool,
    /// Whether another server may see members that have expired here.
    pub has_expiries: bool,
}

/// Reads the elements of the key. If they need no sorting, only those within LIMIT are read.
pub(super) fn load(call: &mut Call<'_>, options: &mut Options<'_>) -> Result<Loaded, Failure> {
    // The result must be repeatable if it is stored. In transactions and scripts it must be as well, because
    // their writes may depend on it.
    let (key, repeatable) = (call.key(1), options.store.is_some() || !call.may_block());
    let budget_bytes = call.budget_bytes();
    let elements_max = budget_bytes / ELEMENT_BYTES;
    let now_ms = call.now.wall.millis();
    let entry = call.read(&key).0;
    if entry.is_some_and(|entry| loaded_len(entry.value(), options) > elements_max) {
        return Err(Failure::OVER_BUDGET);
    }
    // Only a list with blocks can be larger than the memory.
    let bytes_max = if entry.is_some_and(|it| block_bytes(it) > 0) { budget_bytes } else { usize::MAX };
    match entry.map(|entry| entry.value()) {
        None => Ok(Loaded { texts: Vec::new(), cut: true, is_unordered: false, has_expiries: false }),
        Some(Value::Object(ObjectRef::List(list))) => elements(list, options, bytes_max),
        Some(Value::Object(ObjectRef::Set(set))) => {
            if options.unsorted && repeatable {
                // A set has no order of its own. Sorting its elements keeps the result independent of the
                // memory layout.
                (options.unsorted, options.alpha, options.by) = (false, true, None);
            }
            Ok(members(Live::at(set, now_ms)))
        }
        Some(Value::Object(ObjectRef::SortedSet(set))) => Ok(ranked(set, options)),
        Some(_) => Err(Failure::WRONG_TYPE),
    }
}

fn loaded_len(value: Value<'_>, options: &Options<'_>) -> usize {
    let len = match value {
        Value::Object(ObjectRef::Set(set)) => return set.len(),
        Value::Object(ObjectRef::List(list)) => list.len(),
        Value::Object(ObjectRef::SortedSet(set)) => set.len(),
        _ => 0,
    };
    if options.unsorted { options.window(len).len() } else { len }
}

fn elements(list: ListRef<'_>, options: &Options<'_>, bytes_max: usize) -> Result<Loaded, Failure> {
    let window = if options.unsorted { options.window(list.len()) } else { 0..list.len() };
    // Even without sorting, DESC returns the elements from the end.
    let end = if options.unsorted && options.descending { End::Back } else { End::Front };
    let (mut texts, mut bytes) = (Vec::with_capacity(window.len()), 0);
    list.walk(end, window.start, |item| {
        if texts.len() == window.len() || bytes > bytes_max {
            return ControlFlow::Break(());
        }
        let text = item.to_vec();
        bytes += text.len();
        texts.push(text);
        ControlFlow::Continue(())
    });
    (bytes <= bytes_max)
        .then_some(Loaded { texts, cut: options.unsorted, is_unordered: false, has_expiries: false })
        .ok_or(Failure::OVER_BUDGET)
}

fn members(set: Live<'_>) -> Loaded {
    let mut texts = Vec::with_capacity(set.len());
    set.for_each(|item: Item<'_>| texts.push(item.to_vec()));
    Loaded { texts, cut: false, is_unordered: true, has_expiries: set.has_expiries() }
}

/// The members by score, which is the final order if no other sorting is wanted.
fn ranked(set: SortedSetRef<'_>, options: &Options<'_>) -> Loaded {
    let len = set.len();
    let window = if options.unsorted { options.window(len) } else { 0..len };
    let reverse = options.unsorted && options.descending;
    let ranks = if reverse { len - window.end..len - window.start } else { window };
    let texts = set.elements(ranks, reverse).map(|element| element.member.to_vec()).collect();
    Loaded { texts, cut: options.unsorted, is_unordered: false, has_expiries: false }
}
