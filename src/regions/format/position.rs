//! The names of a list's elements. A position is a path of pairs, each a number and a dot. Positions sort as their bytes do.
//!
//! The last pair has the dot of the batch that has made the position. So two writers never make the same one, unless both
//! store a whole list.

use super::codec::{Buffer, Dot, Output};

const PAIR_BYTES: usize = 24;
/// The distance between pushes. 16 insertions fit into the middle of it before a path gets longer.
const DISTANCE: u64 = 1 << 16;
const FIRST: u64 = 1 << 63;

pub fn is_valid(position: &[u8]) -> bool {
    !position.is_empty() && position.len().is_multiple_of(PAIR_BYTES)
}

/// The dot of the batch that has made a position.
pub fn dot_of(position: &[u8]) -> Dot {
    let word = |back| word_at(position, position.len().saturating_sub(back)).unwrap_or(0);
    Dot { time: word(16), writer: word(8) }
}

fn word_at(position: &[u8], at: usize) -> Option<u64> {
    position.get(at..)?.first_chunk().copied().map(u64::from_be_bytes)
}

/// The shortest new position between two neighbours. An empty one stands for the end of the list.
pub fn between(before: &[u8], after: &[u8], dot: Dot) -> Buffer {
    let mut shared = 0;
    loop {
        let upper = word_at(after, shared).filter(|_| after[..shared] == before[..shared]);
        if let Some(number) = number_between(word_at(before, shared), upper) {
            let mut position = Buffer::from(&before[..shared]);
            position.raw([number, dot.time, dot.writer].map(u64::to_be_bytes).as_flattened());
            return position;
        }
        shared = (shared + PAIR_BYTES).min(before.len());
    }
}

fn number_between(lower: Option<u64>, upper: Option<u64>) -> Option<u64> {
    match (lower, upper) {
        (None, None) => Some(FIRST),
        (None, Some(upper)) => Some(upper.saturating_sub(DISTANCE)),
        (Some(lower), None) => lower.checked_add(DISTANCE),
        (Some(lower), Some(upper)) => Some(lower.midpoint(upper)).filter(|middle| *middle > lower),
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    proptest! {
        #[test]
        fn new_position_sorts_between_its_neighbours(places in prop::collection::vec((0..6_usize, 0..3_u64), 1..300)) {
            let mut list: Vec<Buffer> = Vec::new();
            for (place, writer) in places {
                let at = [0, list.len(), list.len().min(1)].get(place).copied().unwrap_or(list.len() / 2);
                let neighbour = |index: usize| list.get(index).map_or(&[][..], |it| it);
                let dot = Dot { time: 7, writer };
                let position = between(neighbour(at.wrapping_sub(1)), neighbour(at), dot);
                prop_assert!(is_valid(&position) && dot_of(&position) == dot);
                list.insert(at, position);
            }
            prop_assert!(list.is_sorted_by(|a, b| a < b));
        }
    }
}
