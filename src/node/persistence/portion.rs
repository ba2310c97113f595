//! Decides how much of the pending effects is written in one turn. Other tasks must run in between, but the
//! write must also end at some time.

use seawall_base::tuned;

use super::held::Held;

/// Minimum size of a portion. Writing this much to the page cache takes a quarter of a millisecond.
const PORTION_BYTES: usize = 128 * 1024;
/// After this many bytes a portion may end within an atomic batch. Writing them takes two milliseconds.
const LARGE_BYTES: usize = 1024 * 1024;
/// If less than this is left of a batch, it is written with the same portion.
const REST_BYTES_MIN: usize = 64 * 1024;
/// Large effects are spread over this number of portions.
const TURNS: usize = 32;

fn large_bytes() -> usize {
    tuned!(LARGE_BYTES, 128..=2048)
}

/// The effects that have arrived since a write in portions began.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Arrivals {
    /// Small effects since the last portion.
    fresh_bytes: usize,
    /// Large effects since the write began.
    large_bytes: usize,
}

impl Arrivals {
    /// Records newly arrived effects.
    pub fn add(&mut self, bytes: usize) {
        let kind = if bytes > large_bytes() { &mut self.large_bytes } else { &mut self.fresh_bytes };
        *kind += bytes;
    }

    /// Returns the size of the next portion. It contains as much as has arrived since the last one, and a
    /// growing share of large effects. So the write ends, however fast more arrives.
    pub fn next_portion(&mut self) -> Portion {
        Portion(
            tuned!(PORTION_BYTES, 1..=512) + std::mem::take(&mut self.fresh_bytes) + self.large_bytes / TURNS,
        )
    }
}

/// Minimum number of bytes to write in one turn.
#[derive(Clone, Copy, Debug)]
pub(super) struct Portion(usize);

impl Portion {
    /// Whether a portion may end after `written` bytes, with `held` still pending. If the process is killed
    /// then, the AOF ends with a complete batch, except within a large one.
    pub fn may_end(self, written: usize, held: &Held) -> bool {
        let Portion(bytes) = self;
        let may_leave_batch =
            || written >= large_bytes() && held.batch_rest_bytes() >= tuned!(REST_BYTES_MIN, 1..=64);
        written >= bytes && (!held.is_within_batch() || may_leave_batch())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn held(batches: &[usize]) -> Held {
        let mut held = Held::default();
        for bytes in batches {
            held.extend(|chunk| chunk.resize(chunk.len() + bytes, 0));
            held.end_batch();
        }
        held
    }

    /// Writes atomic batches of these lengths. Returns the positions at which portions end.
    fn ends(batches: &[usize]) -> Vec<usize> {
        let (mut held, mut ends, mut at) = (held(batches), vec![], 0);
        while !held.first(1).is_empty() {
            let (portion, mut done) = (Arrivals::default().next_portion(), 0);
            while !held.first(1).is_empty() && !portion.may_end(done, &held) {
                let piece = held.first(LARGE_BYTES).len();
                held.forget(piece);
                done += piece;
            }
            at += done;
            ends.push(at);
        }
        ends
    }

    #[test]
    fn only_large_batches_are_left_in_their_middle() {
        const MB: usize = 1 << 20;
        assert_eq!(ends(&[100_000, 100_000, 100_000]), [200_000, 300_000]);
        assert_eq!(ends(&[MB, 5]), [MB, MB + 5]);
        assert_eq!(ends(&[3 * MB + 5, 5]), [MB, 2 * MB, 3 * MB + 5, 3 * MB + 10]);
    }

    /// Pipelining clients can send large values faster than the first portions write them.
    #[test]
    fn there_is_an_end_however_much_comes() {
        const VALUE: usize = 64 << 20;
        let (mut arrivals, mut left, mut turns) = (Arrivals::default(), VALUE, 0);
        while left > 0 {
            let Portion(bytes) = arrivals.next_portion();
            left = left.saturating_sub(bytes.max(LARGE_BYTES));
            turns += 1;
            // Eight clients, each of which sends 1 MiB in a turn.
            if turns % 8 == 0 {
                arrivals.add(VALUE);
                left += VALUE;
            }
            assert!(turns < 1000, "{left} bytes are left");
        }
    }
}
