//! Decides when a pass begins. Passes that find nothing take about a hundredth of the time.

use std::time::Duration;

use seawall_base::time::Monotonic;
use seawall_base::{sometimes, tuned};

/// The least pause after a pass, and the pause for each key. The latter is a hundred times the look at a key.
const PAUSE_MIN: Duration = Duration::from_secs(1);
const PAUSE_PER_KEY: Duration = Duration::from_micros(10);
/// An urgent pass that has freed more than this part of the data is followed by another at once.
const FRUITFUL_DIVISOR: usize = 64;
/// A rest ends when this part of the data is new.
const REST_DIVISOR: usize = 16;
/// If a pass frees less than this part after such a rest, new values do not shrink.
const FUTILE_DIVISOR: usize = 256;
/// Pauses are then longer by this factor, since passes read each new value in vain.
const FUTILE_PAUSE_FACTOR: u32 = 16;

/// What a pass has done.
pub(super) struct Outcome {
    pub is_urgent: bool,
    pub keys: usize,
    pub freed_bytes: usize,
}

#[derive(Debug, Default)]
pub(super) struct Schedule {
    /// Whether a further pass may find a value.
    pub has_news: bool,
    next_at: Monotonic,
    /// During a rest: the bytes that may still be added. No urgent pass begins before `next_at`, or before they are.
    rest_bytes: Option<usize>,
    /// Whether the last rest has ended by its bytes.
    is_rested: bool,
    /// While new values do not shrink, passes begin only at `next_at`, and writers neither help nor wait. That ends when
    /// values that do not look random have added up to this number of bytes.
    futile_bytes: Option<usize>,
    /// Whether no pass has begun since [`Schedule::reset`]. One that ends meanwhile has seen keys under the earlier rules, so
    /// it must not delay the next.
    is_reset: bool,
}

impl Schedule {
    pub fn is_due(&self, is_short_of_memory: bool, now: Monotonic) -> bool {
        self.has_news && (now >= self.next_at || is_short_of_memory && self.admits_urgent_pass())
    }

    /// Whether an urgent pass may begin before its time.
    #[inline]
    pub fn admits_urgent_pass(&self) -> bool {
        self.rest_bytes.is_none() && !self.is_futile()
    }

    #[inline]
    pub fn is_futile(&self) -> bool {
        self.futile_bytes.is_some()
    }

    /// A value of this size was written that may well shrink.
    pub fn on_promising_value(&mut self, bytes: usize) {
        self.futile_bytes = self.futile_bytes.and_then(|left| left.checked_sub(bytes));
        if !self.is_futile() {
            self.rest_bytes = None;
        }
    }

    pub fn on_begin(&mut self) {
        (self.has_news, self.rest_bytes, self.is_reset) = (false, None, false);
    }

    /// Counts what was added to the data towards the end of a rest.
    #[inline]
    pub fn on_growth(&mut self, added_bytes: usize) {
        if let Some(left) = self.rest_bytes {
            self.rest_bytes = left.checked_sub(added_bytes);
            self.is_rested = self.rest_bytes.is_none();
        }
    }

    /// `idle` is the time after which an ordinary pass compresses a value.
    pub fn on_end(&mut self, outcome: Outcome, (data_bytes, idle): (usize, Duration), now: Monotonic) {
        if self.is_reset {
            return;
        }
        let is_rested = std::mem::take(&mut self.is_rested);
        let is_futile = (self.is_futile() || is_rested) && outcome.freed_bytes <= data_bytes / FUTILE_DIVISOR;
        self.futile_bytes = is_futile.then_some(data_bytes / REST_DIVISOR);
        let pause =
            tuned!(PAUSE_MIN, 1..=200).max(PAUSE_PER_KEY * outcome.keys.min(u32::MAX as usize) as u32);
        let pause = if is_futile { pause * FUTILE_PAUSE_FACTOR } else { pause };
        self.next_at = now + if outcome.is_urgent { pause } else { pause.max(idle / 4) };
        let rests = outcome.is_urgent && outcome.freed_bytes <= data_bytes / FRUITFUL_DIVISOR;
        self.rest_bytes = rests.then_some(data_bytes / REST_DIVISOR);
        sometimes!("compression: rests at the limit", rests);
    }

    /// What earlier passes have found says nothing about the next, so it begins with the next tick.
    pub fn reset(&mut self) {
        *self = Schedule { has_news: true, is_reset: true, ..Schedule::default() };
    }
}
