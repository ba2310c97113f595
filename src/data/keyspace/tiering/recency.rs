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
