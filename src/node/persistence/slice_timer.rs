//! How long a slice of a snapshot takes. Clients wait during a slice.
//!
//! While the event loop has turns with little to do, short slices cost the snapshot nothing. Under a load without such
//! turns they grow to half of the clients' time, so that the snapshot ends.

use std::time::Duration;

use seawall_runtime::Monotonic;

const SLICE_MIN: Duration = Duration::from_micros(15);
const SLICE_MAX: Duration = Duration::from_micros(300);

#[derive(Default)]
pub(super) struct SliceTimer {
    length: Duration,
    ends_at: Monotonic,
    /// When the last step ended.
    worked_at: Monotonic,
}

impl SliceTimer {
    pub fn begin(&mut self, now: Monotonic) {
        self.length = ((now - self.worked_at) / 2).min(self.length * 5 / 4).clamp(SLICE_MIN, SLICE_MAX);
        self.ends_at = now + self.length;
    }

    pub fn is_short(&self) -> bool {
        self.length < SLICE_MAX / 3
    }

    /// Call it after each step. Returns whether the slice is over.
    pub fn on_step(&mut self, now: Monotonic) -> bool {
        self.worked_at = now;
        now > self.ends_at
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The microseconds of the last slice, after clients have had these between the slices.
    fn last_slice_us(pauses_us: &[u64]) -> usize {
        let (mut timer, mut now, mut steps) = (SliceTimer::default(), Monotonic::default(), 0);
        for pause_us in pauses_us {
            now = now + Duration::from_micros(*pause_us);
            timer.begin(now);
            steps = (1..).take_while(|us| !timer.on_step(now + Duration::from_micros(*us))).count();
            now = timer.worked_at;
        }
        steps
    }

    #[test]
    fn slices_are_long_only_under_lasting_load() {
        assert!(last_slice_us(&[2, 2, 5000]) < 20);
        assert_eq!(last_slice_us(&[5000; 20]), 300);
        assert_eq!(last_slice_us(&[&[5000; 20][..], &[2]].concat()), 15);
    }
}
