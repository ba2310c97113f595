//! Loops that stop when a slice is spent. Throughout this crate, a `step` returns whether its job is done.

use std::ops::Range;

use seawall_base::tuned;
use seawall_search_query::work::Work;

const CHUNK_ITEMS_MAX: usize = 1024;

/// Calls `step`, at least once, until it is done or the slice is spent.
#[inline]
pub fn repeat(work: &mut Work, mut step: impl FnMut(&mut Work) -> bool) -> bool {
    loop {
        work.spend(1);
        if step(work) {
            return true;
        }
        if work.is_spent() {
            return false;
        }
    }
}

/// Visits and removes items of `rest`, at least one, until the slice is spent.
#[inline]
pub fn each(rest: &mut Range<usize>, work: &mut Work, mut visit: impl FnMut(usize, &mut Work)) -> bool {
    repeat(work, |work| rest.next().map(|at| visit(at, work)).is_none())
}

/// Removes some items from the start of `rest`, and pays for them. For loops too tight to ask after each item.
#[inline]
pub fn take_chunk(rest: &mut Range<usize>, item_ns: usize, work: &mut Work) -> Range<usize> {
    let len = (work.left_units().saturating_mul(10) / item_ns)
        .clamp(1, tuned!(CHUNK_ITEMS_MAX, 1..=8))
        .min(rest.len());
    work.spend(1 + len * item_ns / 10);
    rest.start += len;
    rest.start - len..rest.start
}

/// The work of copying bytes to new memory.
pub fn copy_units(bytes: usize) -> usize {
    bytes / 32
}
