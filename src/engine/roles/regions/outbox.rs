//! The messages and the names of read keys that `passing.rs` has still to send.

use seawall_data::keyspace::Key;

/// What waits to enter the backlog.
#[derive(Default)]
pub(crate) struct Outbox {
    /// The messages of the running atomic batch. They follow its writes, so that a subscriber finds those.
    pub messages: Vec<Vec<u8>>,
    pub used: Vec<u8>,
    /// The offset of the backlog at which the round has begun, and its bits.
    pub round: u64,
    pub told: Vec<u64>,
}

impl Outbox {
    pub fn memory_bytes(&self) -> usize {
        size_of_val(&self.told[..]) + self.used.len()
    }

    /// True only for the first call for a key in this round.
    pub fn is_first_use(&mut self, db: usize, key: &Key<'_>) -> bool {
        let mixed = (key.hash ^ self.round ^ db as u64).wrapping_mul(0x9e37_79b9_7f4a_7c15);
        let place = ((u128::from(mixed) * (64 * self.told.len()) as u128) >> 64) as usize;
        let (word, bit) = (&mut self.told[place / 64], 1 << (place % 64));
        std::mem::replace(word, *word | bit) & bit == 0
    }
}
