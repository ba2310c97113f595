//! The work of one step of a read.

use seawall_base::tuned;

/// A step does about as much work as copying this many bytes into a reply.
const STEP_BYTES: usize = 256 * 1024;

#[inline]
pub fn step_bytes() -> usize {
    tuned!(STEP_BYTES, 1..=200)
}

/// The work that is left in a step, in bytes.
pub struct Budget(pub usize);

impl Budget {
    #[inline]
    pub fn is_left(&self) -> bool {
        self.0 > 0
    }

    /// True if something is left.
    #[inline]
    pub fn spend(&mut self, bytes: usize) -> bool {
        self.0 = self.0.saturating_sub(bytes);
        self.is_left()
    }
}
