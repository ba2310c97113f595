//! The access clock of an entry: 24 bits that record when, or how often, the entry was used.
//!
//! Under *LRU* it is the time in seconds modulo 2^24 (194 days). Under *LFU* the high 16 bits are the time in
//! minutes modulo 2^16. The low 8 bits are a logarithmic counter. The higher the counter is, the less likely
//! it is to grow; without use it decays. The arithmetic is that of Redis, so OBJECT FREQ and OBJECT IDLETIME
//! give the same answers.

/// The counter of a new entry. It is above 0 so that a new entry is not evicted before it can be used.
const LFU_INITIAL: u32 = 5;
const LRU_MASK: u32 = 0xff_ffff;

/// How to read the access clock. `maxmemory-policy` decides it.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Access {
    /// The clock holds the time of the last use.
    Lru,
    /// The clock holds how often the entry is used.
    Lfu {
        /// `lfu-log-factor`: a higher factor makes the counter grow more slowly.
        log_factor: u32,
        /// `lfu-decay-time`: how many minutes without use lower the counter by one. 0 means that it never
        /// decays.
        decay_minutes: u32,
    },
}

impl Access {
    /// The clock of an entry that is created at `now_ms` (Unix time in milliseconds).
    #[inline]
    pub fn clock_on_create(self, now_ms: i64) -> u32 {
        match self {
            Access::Lru => seconds(now_ms),
            Access::Lfu { .. } => minutes(now_ms) << 8 | LFU_INITIAL,
        }
    }

    /// The clock of an entry that is used at `now_ms`. `random` is called only if needed, and must return a
    /// uniformly distributed number.
    #[inline]
    pub fn clock_on_access(self, clock: u32, now_ms: i64, random: impl FnOnce() -> u64) -> u32 {
        match self {
            Access::Lru => seconds(now_ms),
            Access::Lfu { log_factor, .. } => self.counted(clock, log_factor, now_ms, random),
        }
    }

    #[inline(never)]
    fn counted(self, clock: u32, log_factor: u32, now_ms: i64, random: impl FnOnce() -> u64) -> u32 {
        minutes(now_ms) << 8 | grown(self.frequency(clock, now_ms), log_factor, random)
    }

    /// The seconds since an entry with this clock was last used. Always 0 under LFU, where the clock does not
    /// record it.
    pub fn idle_seconds(self, clock: u32, now_ms: i64) -> u32 {
        match self {
            Access::Lru => seconds(now_ms).wrapping_sub(clock) & LRU_MASK,
            Access::Lfu { .. } => 0,
        }
    }

    /// The end of the second in which an entry with this clock was last used, in Unix milliseconds. Under LFU it is the
    /// end of the minute. A clock that is up to a day ahead of `now_ms` is taken as such.
    #[doc(hidden)]
    pub fn used_before_ms(self, clock: u32, now_ms: i64) -> i64 {
        let (unit_ms, units, mask) = match self {
            Access::Lru => (1000, clock, LRU_MASK),
            Access::Lfu { .. } => (60_000, clock >> 8, 0xffff),
        };
        let latest = (now_ms + 86_400_000) / unit_ms;
        (latest - i64::from((latest as u32).wrapping_sub(units) & mask) + 1) * unit_ms
    }

    /// The counter of an entry with this clock after decay, 0 to 255. Always 0 under LRU.
    pub fn frequency(self, clock: u32, now_ms: i64) -> u32 {
        let Access::Lfu { decay_minutes, .. } = self else { return 0 };
        let elapsed = minutes(now_ms).wrapping_sub(clock >> 8) & 0xffff;
        (clock & 0xff).saturating_sub(elapsed.checked_div(decay_minutes).unwrap_or(0))
    }

    /// The clock for an entry restored with an idle time in seconds and a frequency (IDLETIME and FREQ of
    /// RESTORE). Only the one that fits the policy is used.
    pub fn clock_restored(self, idle_seconds: u32, frequency: u8, now_ms: i64) -> u32 {
        match self {
            Access::Lru => seconds(now_ms).wrapping_sub(idle_seconds) & LRU_MASK,
            Access::Lfu { .. } => minutes(now_ms) << 8 | u32::from(frequency),
        }
    }
}

fn grown(counter: u32, log_factor: u32, random: impl FnOnce() -> u64) -> u32 {
    if counter >= 255 {
        return 255;
    }
    // The counter grows with probability 1 / ((counter - LFU_INITIAL) * factor + 1).
    let odds = u64::from(counter.saturating_sub(LFU_INITIAL)) * u64::from(log_factor) + 1;
    let grows = odds == 1 || u128::from(random()) * u128::from(odds) < 1 << 64;
    counter + u32::from(grows)
}

#[inline]
fn seconds(now_ms: i64) -> u32 {
    (now_ms / 1000) as u32 & LRU_MASK
}

#[inline]
fn minutes(now_ms: i64) -> u32 {
    (now_ms / 60_000) as u32 & 0xffff
}

#[cfg(test)]
mod tests {
    use super::Access;

    const LFU: Access = Access::Lfu { log_factor: 10, decay_minutes: 1 };
    const DAY_MS: i64 = 86_400_000;

    #[test]
    fn idle_time_survives_the_clocks_wrap() {
        let wrap_ms = 0x100_0000 * 1000;
        let clock = Access::Lru.clock_on_create(wrap_ms - 5000);
        assert_eq!(Access::Lru.idle_seconds(clock, wrap_ms + 2000), 7);
    }

    #[test]
    fn frequency_decays_by_one_a_minute() {
        let clock = LFU.clock_restored(0, 40, DAY_MS);
        assert_eq!(LFU.frequency(clock, DAY_MS + 3 * 60_000), 37);
        assert_eq!(LFU.frequency(clock, DAY_MS + 50 * 60_000), 0);
        let frozen = Access::Lfu { log_factor: 10, decay_minutes: 0 };
        assert_eq!(frozen.frequency(clock, 2 * DAY_MS), 40);
    }

    #[test]
    fn frequency_grows_surely_when_low_and_seldom_when_high() {
        let clock = LFU.clock_on_create(DAY_MS);
        assert_eq!(LFU.clock_on_access(clock, DAY_MS, || u64::MAX) & 0xff, 6);
        let high = LFU.clock_restored(0, 105, DAY_MS);
        let threshold = u64::MAX / 1001;
        assert_eq!(LFU.clock_on_access(high, DAY_MS, || threshold - 1) & 0xff, 106);
        assert_eq!(LFU.clock_on_access(high, DAY_MS, || threshold + 1) & 0xff, 105);
        let full = LFU.clock_restored(0, 255, DAY_MS);
        assert_eq!(LFU.clock_on_access(full, DAY_MS, || 0) & 0xff, 255);
    }
}
