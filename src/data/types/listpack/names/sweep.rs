//! Frees the numbers of names that no hash has any more.
//!
//! A sweep clears all marks, marks the names of every hash, and frees the rest. Writers go on meanwhile, so a name is
//! also marked whenever a hash gets it. Only a program that has one keyspace, and knows where its hashes are, can do that.

#![allow(unsafe_code)]

use std::sync::atomic::AtomicBool;
use std::sync::atomic::Ordering::Relaxed;

use super::{NAMES_MAX, NameCounters, numbers, shared_names};
use crate::types::listpack::lean;
use crate::types::{EntryRef, HashRef, ObjectRef, Value};

static IS_ENABLED: AtomicBool = AtomicBool::new(false);

/// Call it only in a process that runs a single server, and has no hashes beside it.
pub fn enable() {
    IS_ENABLED.store(true, Relaxed);
}

/// Whether sweeps are enabled, and so many numbers are taken that one is worth its time.
pub fn is_wanted() -> bool {
    IS_ENABLED.load(Relaxed) && shared_names() >= NAMES_MAX / 2
}

/// Begins a sweep.
pub fn clear_marks() {
    numbers::clear_marks();
}

/// Marks the shared names of an entry, if it is a hash.
pub fn mark_entry(entry: EntryRef<'_>) {
    if entry.is_object() {
        entry.with_plain(mark_plain);
    }
}

fn mark_plain(entry: EntryRef<'_>) {
    if let Some(Value::Object(ObjectRef::Hash(HashRef::Small(pack) | HashRef::Timed(pack)))) =
        entry.hot_value()
        && pack.is_lean()
    {
        lean::each_name_number(pack.bytes(), numbers::mark);
    }
}

/// Ends a sweep.
///
/// # Safety
///
/// Each hash that will be read again must have been marked since [`clear_marks`], or made since then. No name of a field
/// may be borrowed, and no other thread may have used shared names, unless it has borrowed this thread's counters.
pub unsafe fn free_unmarked() {
    // SAFETY: the caller promises that.
    let kept = unsafe { numbers::free_unmarked() };
    NameCounters::here().0.borrow_mut().keep(&kept);
}
