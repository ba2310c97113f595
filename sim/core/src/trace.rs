//! The trace hash. It combines every poll of a task and every event of the world, in order, into 64 bits.
//!
//! Two runs with the same hash did the same things at the same virtual times. If a run depends on a memory
//! address, a real clock or the order of a hash map, its repetition gets another hash.

/// The kind of an entry in the trace.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[repr(u8)]
pub enum Kind {
    /// A task was polled.
    Poll = 1,
    /// A segment arrived or was lost.
    Network,
    /// A connection attempt made one step.
    Connect,
    /// A disk operation.
    Disk,
    /// A clock was changed.
    Clock,
    /// A fault was injected or healed, or a node's life changed.
    Fault,
    /// An entry that a scenario has added.
    Scenario,
}

/// The hash of all entries so far, and their number.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Trace {
    hash: u64,
    entries: u64,
    /// Of contents only the lengths count.
    pub(crate) is_blind: bool,
}

impl Default for Trace {
    fn default() -> Self {
        Trace { hash: 0xcbf2_9ce4_8422_2325, entries: 0, is_blind: false }
    }
}

impl Trace {
    /// Adds an entry: its kind, its virtual time in nanoseconds, and two words that tell it from others of
    /// its kind.
    pub fn record(&mut self, kind: Kind, at: u64, first: u64, second: u64) {
        self.entries += 1;
        self.word(at ^ (kind as u64) << 56);
        self.word(first);
        self.word(second);
    }

    /// Adds the content of a segment, or of a write to a disk.
    pub fn bytes(&mut self, bytes: &[u8]) {
        if self.is_blind {
            return self.word(bytes.len() as u64);
        }
        let (words, rest) = bytes.as_chunks::<8>();
        words.iter().for_each(|word| self.word(u64::from_le_bytes(*word)));
        self.word(rest.iter().fold(bytes.len() as u64, |word, byte| word << 8 | u64::from(*byte)));
    }

    /// The hash of all entries so far.
    pub fn hash(&self) -> u64 {
        self.hash
    }

    /// Number of entries so far.
    pub fn entries(&self) -> u64 {
        self.entries
    }

    /// FNV over 64-bit words, with the high half folded into the low one. It is a bijection, so one step
    /// never hides a difference.
    fn word(&mut self, word: u64) {
        let mixed = (self.hash ^ word).wrapping_mul(0x100_0000_01b3);
        self.hash = mixed ^ mixed >> 32;
    }
}
