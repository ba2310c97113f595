//! The typed fields of the parameters of active defragmentation.

/// The parameters of active defragmentation. Fields have the names of redis.conf without `active-defrag-`.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct DefragSettings {
    /// `activedefrag`
    pub enabled: bool,
    /// No pass begins with fewer fragmented bytes.
    pub ignore_bytes: u64,
    /// No pass begins with less fragmentation.
    pub threshold_lower_percent: u32,
    /// The fragmentation from which the most CPU time is used.
    pub threshold_upper_percent: u32,
    /// The share of the main thread's time at the lower threshold.
    pub cycle_min_percent: u32,
    /// The share of the main thread's time at the upper threshold.
    pub cycle_max_percent: u32,
    /// The length of a slice.
    pub cycle_us: u32,
}
