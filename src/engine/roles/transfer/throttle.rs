//! Decides when writers to exported slots wait, so that memory stays bounded and the target catches up.
//!
//! During the snapshot, changes may fill half of the buffer at once. The other half opens as the snapshot advances, so
//! writers slow down and do not stop. After the snapshot, writers get half of the bytes that the target takes.
//!
//! The lag also counts the time that the changes took here, as bytes. So the freeze begins only when the rest is quick.

use seawall_base::tuned;

use crate::durability::effects::exported_bytes_max;

/// The part of the buffer of changes that the snapshot's copies of changed entries may take in addition.
const COPIES_DIVISOR: usize = 8;
/// The part of the buffer that writers may add after the snapshot before they have to pay for it.
const CREDIT_DIVISOR: usize = 16;
/// Writers that have used their credit leave less unsent than one chunk. Valkey's protocol freezes only an empty buffer.
const UNSENT_BYTES_MAX: usize = 64 << 10;

/// What writers have caused.
#[derive(Clone, Copy, Default)]
pub(super) struct Written {
    /// All changes and their time.
    pub total_bytes: usize,
    pub buffered_bytes: usize,
    pub is_buffer_full: bool,
    /// The time of the changes that the target has not applied.
    pub work_bytes: usize,
    pub copies_bytes: usize,
}

impl Written {
    pub fn is_at_bound(self) -> bool {
        self.is_buffer_full || self.copies_bytes > exported_bytes_max() / COPIES_DIVISOR
    }
}

#[derive(Default)]
pub(super) struct Throttle {
    /// An estimate of the snapshot's size.
    pub expected_bytes: usize,
    /// What has been taken of the snapshot.
    pub snapshot_bytes: usize,
    pub unacknowledged_bytes: usize,
    /// The target is near if it lacks no more.
    pub near_bytes: usize,
    /// The lag plus the total of changes when the snapshot ended.
    at_end_bytes: Option<usize>,
}

impl Throttle {
    fn lag_bytes(&self, written: Written) -> usize {
        (written.buffered_bytes + written.work_bytes).saturating_add(self.unacknowledged_bytes)
    }

    pub fn on_snapshot_end(&mut self, written: Written) {
        self.at_end_bytes = Some(self.lag_bytes(written).saturating_add(written.total_bytes));
    }

    pub fn is_near(&self, written: Written) -> bool {
        self.at_end_bytes.is_some() && self.lag_bytes(written) <= self.near_bytes
    }

    pub fn holds_writers(&self, written: Written) -> bool {
        written.is_at_bound()
            || match self.at_end_bytes {
                None => written.buffered_bytes > self.open_bytes(),
                Some(at_end_bytes) => self.gains_too_little(written, at_end_bytes),
            }
    }

    fn open_bytes(&self) -> usize {
        let progress = (self.snapshot_bytes as f64 / self.expected_bytes.max(1) as f64).min(1.0);
        ((1.0 + progress) / 2.0 * exported_bytes_max() as f64) as usize
    }

    /// The lag has to fall by a byte for each byte that is written.
    fn gains_too_little(&self, written: Written, at_end_bytes: usize) -> bool {
        let allowed = at_end_bytes
            .saturating_add(exported_bytes_max() / CREDIT_DIVISOR)
            .saturating_sub(written.total_bytes);
        let is_small = self.lag_bytes(written) <= self.near_bytes / 2
            && written.buffered_bytes <= tuned!(UNSENT_BYTES_MAX, 0..=64);
        self.lag_bytes(written) > allowed && !is_small
    }
}
