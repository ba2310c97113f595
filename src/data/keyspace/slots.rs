//! Counts the keys of a cluster's database, in ranges of hash slots of two sizes. Counting a key takes two
//! additions in memory that stays in the cache. Finding the hash slot of the n-th key, or the next one with
//! keys, takes at most a few dozen steps. The count of a single hash slot is the length of its table.

use super::key::SLOT_COUNT;

const SLOTS: usize = SLOT_COUNT as usize;
/// The numbers of hash slots in a range.
const NARROW: usize = 8;
const WIDE: usize = 512;

/// The figures of all hash slots.
pub(super) struct Slots {
    pub keys: Counts,
    /// The keys with an expiry.
    pub volatile: Counts,
    pub bytes: usize,
    /// The part of `bytes` that keys with an expiry have.
    pub volatile_bytes: usize,
    /// The part of `bytes` that is neither keys nor values.
    pub overhead_bytes: usize,
}

impl Slots {
    pub(super) const MEMORY_BYTES: usize = 2 * SLOTS / NARROW * size_of::<u32>();

    pub(super) fn new() -> Self {
        Self { keys: Counts::new(), volatile: Counts::new(), bytes: 0, volatile_bytes: 0, overhead_bytes: 0 }
    }
}

/// The number of keys in ranges of hash slots, and their total.
pub(super) struct Counts {
    narrow: Box<[u32; SLOTS / NARROW]>,
    wide: [usize; SLOTS / WIDE],
    pub len: usize,
}

impl Counts {
    fn new() -> Self {
        Self { narrow: Box::new([0; _]), wide: [0; _], len: 0 }
    }

    /// Adds `change` to the number of keys in a hash slot. It is negative when keys leave.
    #[inline]
    pub(super) fn count(&mut self, slot: u16, change: isize) {
        let slot = usize::from(slot) % SLOTS;
        self.len = self.len.wrapping_add_signed(change);
        self.wide[slot / WIDE] = self.wide[slot / WIDE].wrapping_add_signed(change);
        self.narrow[slot / NARROW] = self.narrow[slot / NARROW].wrapping_add(change as u32);
    }

    /// The hash slot of the key with this rank, among the keys of the hash slots from `slot` on. Ranks begin
    /// at 0 and follow the order of hash slots.
    pub(super) fn of_rank(
        &self,
        mut slot: usize,
        mut rank: usize,
        keys_in: impl Fn(usize) -> usize,
    ) -> Option<usize> {
        while slot < SLOTS {
            let (width, keys) = self.range_to_skip(slot, rank).unwrap_or_else(|| (1, keys_in(slot)));
            if rank < keys {
                return Some(slot);
            }
            (slot, rank) = (slot + width, rank - keys);
        }
        None
    }

    /// The width and count of the widest range that begins at `slot` and has at most so many keys.
    fn range_to_skip(&self, slot: usize, keys_max: usize) -> Option<(usize, usize)> {
        let ranges = [(WIDE, self.wide[slot / WIDE]), (NARROW, self.narrow[slot / NARROW] as usize)];
        ranges.into_iter().find(|(width, keys)| slot.is_multiple_of(*width) && *keys <= keys_max)
    }
}

#[cfg(test)]
mod tests {
    use super::{Counts, SLOTS};
    use proptest::prelude::*;

    proptest! {
        #![proptest_config(ProptestConfig { cases: if cfg!(miri) { 2 } else { 64 }, ..<_>::default() })]

        #[test]
        fn finds_what_a_plain_list_finds(mut keys in proptest::collection::vec(0..SLOTS, 0..100), from in 0..SLOTS) {
            let mut slots = Counts::new();
            keys.sort_unstable();
            keys.iter().for_each(|slot| slots.count(*slot as u16, 1));
            let keys_in = |slot| keys.iter().filter(|key| **key == slot).count();
            for (from, rank) in (0..=keys.len()).flat_map(|rank| [(0, rank), (from, rank)]) {
                let expected = keys.iter().copied().filter(|slot| *slot >= from).nth(rank);
                prop_assert_eq!(slots.of_rank(from, rank, keys_in), expected);
            }
            keys.iter().for_each(|slot| slots.count(*slot as u16, -1));
            prop_assert_eq!(slots.of_rank(0, 0, |_| 1), None);
        }
    }
}
