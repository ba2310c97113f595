//! What a member does about a disk that fills. The disks of a group fill together, so a failover does not help.
//!
//! First it rewrites the AOF. Then it refuses writes that add data. At last it refuses all but flushes, so that elections
//! and reads go on. If another program takes that room, it removes a file that it holds in reserve.
//!
//! Memory says little about the size of a base. So a rewrite is tried until one has lacked room.

/// The size of the file in reserve.
pub const RESERVE_BYTES: u64 = 1 << 20;
const MARGIN_BYTES_MAX: u64 = 64 << 20;
/// A rewrite that gains less is not worth its cost.
const GAIN_BYTES_MIN: u64 = 64 << 10;

/// A look at the disk.
#[derive(Clone, Copy, Debug, Default)]
pub struct Usage {
    /// What the file system has left, without snapshots that are being written.
    pub free_bytes: u64,
    /// The base of the AOF.
    pub base_bytes: u64,
    /// Its increments.
    pub increment_bytes: u64,
    /// The memory of the data. `None` at a member that lacks them.
    pub data_bytes: Option<u64>,
}

impl Usage {
    fn aof_bytes(self) -> u64 {
        self.base_bytes + self.increment_bytes
    }

    fn margin_bytes(self) -> u64 {
        (self.free_bytes.saturating_add(self.aof_bytes()) / 8).clamp(RESERVE_BYTES, MARGIN_BYTES_MAX)
    }

    /// Whether the disk may soon be too full for a rewrite.
    pub fn is_low(self) -> bool {
        self.free_bytes < self.aof_bytes() + 2 * self.margin_bytes() + RESERVE_BYTES
    }

    fn free_per_data_byte(self) -> Option<f64> {
        Some(self.free_bytes as f64 / self.data_bytes?.max(1) as f64)
    }
}

/// What follows from the looks so far.
#[derive(Clone, Copy, Debug, Default)]
pub struct Space {
    last: Option<Usage>,
    is_full: bool,
    /// The look before the last attempt to write a base.
    tried: Usage,
    /// That attempt has lacked room.
    has_failed: bool,
    /// The memory of the data in the base. `None` for a base that this process has not made.
    base_data_bytes: Option<u64>,
}

/// Inputs.
impl Space {
    /// Takes a look into account.
    pub fn update(&mut self, usage: Usage) {
        // Removing the reserve must not end the state in which it was removed.
        self.is_full =
            usage.free_bytes < usage.margin_bytes() + if self.is_full { 2 * RESERVE_BYTES } else { 0 };
        self.last = Some(usage);
    }

    /// The member begins to write a base, or to copy one.
    pub fn on_base_begun(&mut self) {
        self.tried = self.last.unwrap_or_default();
    }

    /// That base is in force.
    pub fn on_base_written(&mut self) {
        (self.has_failed, self.base_data_bytes) = (false, self.tried.data_bytes);
        self.last.iter_mut().for_each(|usage| usage.increment_bytes = 0);
    }

    /// It has not fitted on the disk.
    pub fn on_lack_of_room(&mut self) {
        self.has_failed = true;
    }
}

/// Decisions.
impl Space {
    /// Whether writes that add data are refused, and the reserve is given up.
    pub fn is_full(self) -> bool {
        self.is_full
    }

    /// What can be written before writes that add data are refused. `None` if the file system does not tell.
    pub(super) fn room_bytes(self) -> Option<u64> {
        self.last.map(|usage| usage.free_bytes.saturating_sub(usage.margin_bytes()))
    }

    /// What a new base would take at most, as a rule. It is seldom larger than the memory of its data, or than the AOF.
    #[doc(hidden)]
    pub fn next_base_bytes(self) -> u64 {
        self.last.map_or(0, |usage| usage.aof_bytes().min(usage.data_bytes.unwrap_or(u64::MAX)))
    }

    /// Whether a rewrite is due that would soon not fit any more.
    #[doc(hidden)]
    pub fn is_rewrite_urgent(self) -> bool {
        let is_late = |usage: Usage| usage.free_bytes < self.next_base_bytes() + 2 * usage.margin_bytes();
        self.is_short() && self.last.is_some_and(is_late)
    }

    /// Whether the rest is kept for elections and flushes.
    pub(super) fn has_no_room(self) -> bool {
        self.last.is_some_and(|it| it.free_bytes < (it.margin_bytes() / 4).max(RESERVE_BYTES * 5 / 8))
    }

    /// Whether a rewrite might make room, and might not fit later.
    pub fn is_short(self) -> bool {
        let Some(usage) = self.last.filter(|usage| usage.is_low()) else { return false };
        let before = self.base_data_bytes.unwrap_or(usage.base_bytes);
        // A member without data cannot tell. It takes the next base that another one makes.
        let has_shrunk =
            usage.data_bytes.map_or(self.is_full, |now| is_gain(before.saturating_sub(now), before));
        (self.has_long_log() || has_shrunk) && self.may_fit()
    }

    /// Whether room is low, and much of it goes to the increments.
    pub(super) fn has_long_log(self) -> bool {
        self.last.is_some_and(|it| it.is_low() && is_gain(it.increment_bytes, it.aof_bytes()))
    }

    /// After a lack of room, a base needs more of it, or less data. A copy is tried anyway, since its size is told first.
    pub(super) fn may_fit(self) -> bool {
        let shares = self.last.and_then(Usage::free_per_data_byte).zip(self.tried.free_per_data_byte());
        !self.has_failed || shares.is_none_or(|(now, then)| now > 1.25 * then) || self.has_shrunk_to_fit()
    }

    /// Whether data have gone since the last attempt, such as those of a failed import, and the rest certainly fits.
    fn has_shrunk_to_fit(self) -> bool {
        let (Some(now), Some(then)) = (self.last, self.tried.data_bytes) else { return false };
        now.data_bytes.is_some_and(|bytes| bytes + GAIN_BYTES_MIN <= then)
            && now.free_bytes >= self.next_base_bytes()
    }

    /// Whether a base has lacked room, and nothing has changed since.
    pub(super) fn lacks_room_for_base(self) -> bool {
        self.has_failed && (!self.may_fit() || self.last.is_none_or(|usage| usage.data_bytes.is_none()))
    }
}

fn is_gain(part: u64, whole: u64) -> bool {
    part >= (whole / 4).max(GAIN_BYTES_MIN)
}
