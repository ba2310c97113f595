//! How long a slice of background work takes. Clients wait during a slice.
//!
//! While the event loop has turns with little to do, short slices cost the work nothing. Under load a slice grows with
//! the turn before it, so that the work gets its share. If the turns are long, clients wait for one another's slow
//! commands anyway, and a short slice after each turn would leave the work almost no time.

use std::time::Duration;

use seawall_base::injected;
use seawall_base::time::Monotonic;

/// No client notices a slice of this length.
const ORDINARY_MAX: Duration = Duration::from_micros(300);
/// Beyond this, a turn of the event loop is long.
const SHORT_TURN_MAX: Duration = Duration::from_millis(2);
/// However long the turns are, a slice must not look like a stall to a sentinel or a replica.
const SLICE_MAX: Duration = Duration::from_millis(100);

/// The time in which steps of one kind of work follow each other.
#[derive(Clone, Copy, Debug, Default)]
pub struct Slice {
    pub(super) began: Monotonic,
    pub(super) length: Duration,
}

impl Slice {
    /// Ask after each step.
    pub fn is_over(&self, now: Monotonic) -> bool {
        now - self.began > self.length
    }

    /// How many times longer than an ordinary slice this one may be, at least 1.
    pub fn scale(&self) -> usize {
        self.length.as_micros().div_ceil(ORDINARY_MAX.as_micros()).max(1) as usize
    }

    /// Whether clients leave the event loop time to spare.
    pub fn is_short(&self) -> bool {
        self.length < ORDINARY_MAX / 3
    }
}

/// What the length of the next slice depends on.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct History {
    pub last_length: Duration,
    /// The last two turns of the clients. The shorter one counts, so that a single slow command lengthens no slice.
    pub turns: [Duration; 2],
}

impl History {
    /// The length of the next slice, if the work has a share of `percent` and has not run for `waited`.
    pub fn next_length(&self, percent: u32, waited: Duration) -> Duration {
        let share_of = |others: Duration| others * percent / (100 - percent);
        let turn = self.turns[0].min(self.turns[1]);
        let ordinary = (self.last_length * 5 / 4).min(ORDINARY_MAX);
        // Bytes need several turns on their way to a disk or a replica, so a slice may make up for more than one turn.
        // `waited` cannot decide alone: it is also long if that way is slow and clients are few.
        let making_up = turn.saturating_sub(SHORT_TURN_MAX) * 2;
        let longest = if injected!("slices-stay-short") { ORDINARY_MAX } else { SLICE_MAX };
        share_of(waited).min(share_of(turn).max(ordinary).max(making_up)).min(longest)
    }
}
