//! How often keys were used lately.
//!
//! Access clocks cannot tell: they count seconds or minutes, and ignore reads under some policies. So each hash has a
//! counter of two bits here, which it may share with others.

/// The part of `maxmemory` that the counters take, and their limits in bytes.
const MEMORY_DIVISOR: usize = 512;
const BYTES_MIN: usize = 64;
const BYTES_MAX: usize = 64 << 20;

pub(super) struct Recency(Vec<u8>);

impl Default for Recency {
    fn default() -> Recency {
        Recency(vec![0; BYTES_MIN])
    }
}

impl Recency {
    pub fn resize(&mut self, memory_bytes: usize) {
        let bytes = (memory_bytes / MEMORY_DIVISOR).clamp(BYTES_MIN, BYTES_MAX);
        if bytes != self.0.len() {
            self.0 = vec![0; bytes];
        }
    }

    pub fn memory_bytes(&self) -> usize {
        self.0.len()
    }

    /// The bytes are in the order of the hashes, as are the candidates.
    #[inline]
    fn counter(&mut self, hash: u64) -> (&mut u8, u64) {
        let index = crate::types::table::below(hash, self.0.len());
        (&mut self.0[index], hash % 4 * 2)
    }

    #[inline]
    pub fn note(&mut self, hash: u64) {
        let (byte, shift) = self.counter(hash);
        *byte += u8::from(*byte >> shift & 3 < 3) << shift;
    }

    /// The uses since the last call, up to 3.
    pub fn take(&mut self, hash: u64) -> u8 {
        let (byte, shift) = self.counter(hash);
        let uses = *byte >> shift & 3;
        *byte &= !(3 << shift);
        uses
    }
}

/// Keys that were fetched and have become cold again. There are about as many as hot ones, so a key that is still here at its
/// next fetch would have stayed hot if the least recently used ones went first.
#[derive(Default)]
pub(super) struct FetchedBefore(Vec<u8>);

impl FetchedBefore {
    /// Notes a key, by eight bits of its hash and in place of another. True if it was there already.
    pub fn replace(&mut self, hash: u64, hot_values: usize) -> bool {
        let wanted = hot_values.clamp(1, BYTES_MAX);
        if !(wanted / 2 + 1..=wanted * 2).contains(&self.0.len()) {
            self.0 = vec![0; wanted];
        }
        let (index, print) = (crate::types::table::below(hash, self.0.len()), (hash as u8).max(1));
        std::mem::replace(&mut self.0[index], print) == print
    }
}
