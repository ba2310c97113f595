//! What a member does about a disk that fills. The disks of a group fill together, so a failover does not help.
//!
//! First it rewrites the AOF, while a new base still fits. Then it refuses writes that add data, and keeps a margin
//! for deletions and elections. If another program takes that margin, it removes a file that it holds in reserve.

/// The size of the file in reserve.
pub const RESERVE_BYTES: u64 = 1 << 20;
const MARGIN_BYTES_MAX: u64 = 64 << 20;
/// A rewrite that gains less is not worth its cost.
const GAIN_BYTES_MIN: u64 = 64 << 10;

/// A look at the disk.
#[derive(Clone, Copy, Debug, Default)]
pub struct Usage {
    /// What the file system has left.
    pub free_bytes: u64,
    /// The base of the AOF.
    pub base_bytes: u64,
    /// Its increments.
    pub increment_bytes: u64,
    /// The memory of the data, which is seldom less than a new base.
    pub data_bytes: u64,
}

/// What follows from the looks so far.
#[derive(Clone, Copy, Debug, Default)]
pub struct Space {
    is_full: bool,
    is_short: bool,
    base_bytes: Option<u64>,
    /// By how much the last new base was larger than its data. Without it, such data would be rewritten again and again.
    excess_percent: u64,
}

impl Space {
    /// Takes a look into account.
    pub fn update(&mut self, Usage { free_bytes, base_bytes, increment_bytes, data_bytes }: Usage) {
        let aof_bytes = base_bytes + increment_bytes;
        let margin = (free_bytes.saturating_add(aof_bytes) / 8).clamp(RESERVE_BYTES, MARGIN_BYTES_MAX);
        // Removing the reserve must not end the state in which it was removed.
        self.is_full = free_bytes < margin + if self.is_full { 2 * RESERVE_BYTES } else { 0 };
        if self.base_bytes.replace(base_bytes).is_some_and(|before| before != base_bytes) {
            self.excess_percent = (100 * base_bytes / data_bytes.max(1)).clamp(100, 800) - 100;
        }
        let new_base = (data_bytes + data_bytes * self.excess_percent / 100).min(aof_bytes);
        let is_worth_it = increment_bytes > 0 && aof_bytes - new_base >= (aof_bytes / 4).max(GAIN_BYTES_MIN);
        self.is_short = is_worth_it && (new_base..aof_bytes + 2 * margin).contains(&free_bytes);
    }

    /// Whether writes are refused, and the reserve is given up.
    pub fn is_full(self) -> bool {
        self.is_full
    }

    /// Whether a rewrite would make room, and might not fit later.
    pub fn is_short(self) -> bool {
        self.is_short
    }
}
