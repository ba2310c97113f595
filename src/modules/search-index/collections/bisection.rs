//! Binary search over a range of numbers.

use std::ops::Range;

/// The first number of the range for which `is_before` is false.
#[inline]
pub fn bisect(mut range: Range<usize>, is_before: impl Fn(usize) -> bool) -> usize {
    while !range.is_empty() {
        let middle = range.start.midpoint(range.end);
        range = if is_before(middle) { middle + 1..range.end } else { range.start..middle };
    }
    range.start
}

/// Like [`bisect`], for an answer near the start.
#[inline]
pub fn gallop(mut range: Range<usize>, is_before: impl Fn(usize) -> bool) -> usize {
    let mut stride = 0;
    while stride < range.len() && is_before(range.start + stride) {
        range.start += stride + 1;
        stride = 2 * stride + 1;
    }
    bisect(range.start..range.end.min(range.start + stride), is_before)
}
