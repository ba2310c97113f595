//! Which elements an index or a slice means.

use crate::syntax::{Dialect, Slice};

/// The position of an element, if the index is not before the start.
pub(super) fn position(index: i64, length: usize, dialect: Dialect) -> Option<usize> {
    let distance = usize::try_from(index.unsigned_abs()).unwrap_or(usize::MAX);
    match dialect {
        _ if index >= 0 => Some(distance),
        Dialect::Standard | Dialect::Valkey => length.checked_sub(distance),
        _ => Some(length.saturating_sub(distance)),
    }
}

/// The positions of a slice, in its order. No sum of these numbers overflows 128 bits.
pub(super) struct Positions {
    /// The element from which they are counted.
    pub origin: usize,
    next: i128,
    end: i128,
    step: i128,
}

impl Positions {
    pub fn of(slice: Slice, length: usize) -> Self {
        let (length, step) = (length as i128, i128::from(slice.step));
        let (least, most) = if step < 0 { (-1, length - 1) } else { (0, length) };
        let bound = |index: i64| (i128::from(index) + if index < 0 { length } else { 0 }).clamp(least, most);
        let (start, end) = if step < 0 { (most, least) } else { (least, most) };
        Self { origin: 0, next: slice.start.map_or(start, bound), end: slice.end.map_or(end, bound), step }
    }

    /// Reading the elements between them is cheaper than a look-up for each position.
    pub fn are_dense(&self) -> bool {
        const SKIPPED_PER_POSITION_MAX: i128 = 16;
        (1..=SKIPPED_PER_POSITION_MAX).contains(&self.step) && self.next < self.end
    }

    pub fn start(&self) -> usize {
        self.next as usize
    }

    /// Counts ascending positions from the first of them.
    pub fn relative(self) -> Self {
        Self { origin: self.start(), next: 0, end: self.end - self.next, step: self.step }
    }
}

impl Iterator for Positions {
    type Item = usize;

    fn next(&mut self) -> Option<usize> {
        let position = self.next;
        self.next += self.step;
        ((self.end - position).signum() * self.step > 0).then_some(position as usize)
    }
}
