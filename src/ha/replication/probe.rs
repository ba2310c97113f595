//! Measures how long replicas take to acknowledge a write.

use std::time::Duration;

use seawall_base::time::Monotonic;

/// Follows one write at a time until it is acknowledged.
#[derive(Debug, Default)]
pub struct Probe {
    /// The number of changes of the data when the last write was chosen.
    changes: u64,
    /// The offset after that write, and when it was chosen. The time is unknown for loaded data.
    awaited: Option<(u64, Option<Monotonic>)>,
}

impl Probe {
    /// Follows data that were loaded. Replicas may have lacked them for any time.
    pub fn follow_loaded(&mut self, offset: u64) {
        self.awaited = Some((offset, None));
    }

    /// Follows the write that ends at `offset`, if it is new and no other is followed. Returns whether replicas
    /// should be asked for an acknowledgement.
    pub fn follow(&mut self, changes: u64, offset: u64, now: Monotonic) -> bool {
        let is_new = self.awaited.is_none() && changes != self.changes;
        if is_new {
            *self = Probe { changes, awaited: Some((offset, Some(now))) };
        }
        is_new
    }

    /// Waits also for the writes up to `offset`, since the same time. Returns whether replicas should be asked for
    /// an acknowledgement.
    pub fn extend(&mut self, changes: u64, offset: u64) -> bool {
        let Some((awaited, _)) = self.awaited.as_mut().filter(|_| changes != self.changes) else {
            return false;
        };
        (*awaited, self.changes) = (offset, changes);
        true
    }

    /// For how long the write has been waiting, if the stream is acknowledged up to this offset.
    pub fn lag(&mut self, acknowledged: Option<u64>, now: Monotonic) -> Duration {
        self.awaited.take_if(|(offset, _)| acknowledged >= Some(*offset));
        self.awaited.map_or(Duration::ZERO, |(_, since)| since.map_or(Duration::MAX, |since| now - since))
    }
}
