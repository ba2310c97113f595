//! The rate at which writers go on, whatever their replicas do.
//!
//! [Flow control](super::flow_control) lets writers advance when a replica does. But a replica can stand still for a long
//! time and still count as moving: it is sent one large value, or its link has just failed. Writers would then stop.
//! So they may always add a small part of the replica's limit each second. A replica that cannot keep up even with
//! that is dropped at its limit, as Redis would have dropped it long before.

use std::time::Duration;

use seawall_base::time::Monotonic;

/// At the least rate, writers need this time to fill the limit of a replica.
const FILL_TIME: Duration = Duration::from_secs(600);
/// Writers that do not use the least rate can save up what it gives in this time.
const SAVED_TIME_MAX: Duration = Duration::from_secs(1);

/// How far the least rate lets writers go.
#[doc(hidden)]
#[derive(Clone, Copy, Debug, Default)]
pub struct LeastRate {
    /// The offset that the least rate allowed at the last update. It is behind the stream after a large write, which
    /// then has to be paid for by waiting. Otherwise large writes would escape flow control.
    until: u64,
    /// The offset that the replicas allowed at the last update.
    reach: u64,
    updated_at: Monotonic,
}

impl LeastRate {
    /// Returns the offset up to which writers may go, which is at least `reach`, the one that the replicas allow.
    /// `offset` is the end of the stream, and `limit_bytes` is how far a replica may be behind.
    pub fn write_until(&mut self, reach: u64, offset: u64, limit_bytes: u64, now: Monotonic) -> u64 {
        let bytes_in = |time: Duration| {
            (u128::from(limit_bytes) * time.min(FILL_TIME).as_nanos() / FILL_TIME.as_nanos()) as u64
        };
        // What the replicas have allowed needs no waiting.
        let paid = self.until.max(offset.min(self.reach));
        let earned = paid.saturating_add(bytes_in(now - self.updated_at));
        let until = earned.min(offset.saturating_add(bytes_in(SAVED_TIME_MAX)));
        *self = LeastRate { until, reach, updated_at: now };
        reach.max(until)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The least rate is 1,000 bytes a second.
    const LIMIT_BYTES: u64 = 600_000;

    /// Writes of one size arrive without a pause for 100 s. Returns their bytes, and the longest wait in milliseconds.
    fn write_beside(reach_at_ms: impl Fn(u64) -> u64, write_bytes: u64) -> (u64, u64) {
        let (mut rate, mut offset, mut wrote_at_ms, mut wait_ms) = (LeastRate::default(), 0, 0, 0);
        for ms in (0..=100_000).step_by(20) {
            let now = Monotonic::default() + Duration::from_millis(ms);
            let until = rate.write_until(reach_at_ms(ms), offset, LIMIT_BYTES, now);
            wait_ms = wait_ms.max(ms - wrote_at_ms);
            while offset < until {
                (offset, wrote_at_ms) = (offset + write_bytes, ms);
            }
        }
        (offset, wait_ms)
    }

    #[test]
    fn a_replica_that_stands_still_slows_writers_but_does_not_stop_them() {
        assert_eq!(write_beside(|_| 150_000, 10), (250_000, 20));
    }

    #[test]
    fn large_writes_get_no_more_than_small_ones() {
        assert_eq!(write_beside(|_| 150_000, 5000), (250_000, 5000));
    }

    #[test]
    fn a_replica_that_is_faster_than_the_least_rate_sets_the_pace() {
        let (bytes, _) = write_beside(|ms| 150_000 + ms / 1000 * 5000, 10);
        assert_eq!(bytes, 650_000);
    }
}
