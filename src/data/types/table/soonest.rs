//! The index by which expired entries are found without reading the others.
//!
//! Four neighbouring buckets form a *group*. For each group, each chunk and the whole table, the index has a time before
//! which none of their entries expires. These times are lower bounds. A new expiry lowers them at once, but a removal
//! leaves them alone. They rise only when a [search](super::due) has read the entries of a group.

use crate::types::size_class;

/// The number of buckets in a group. With about 21 entries in a group, the index takes half a byte for each.
pub(super) const GROUP_BUCKETS: usize = 4;
/// The time of a part in which nothing expires.
pub(super) const NEVER_MS: i64 = i64::MAX;

/// The times of one chunk: first its own, then those of its groups. A chunk that never had an expiry allocates none.
#[derive(Default)]
pub(super) struct Soonest(Box<[i64]>);

impl Soonest {
    #[inline]
    pub(super) fn is_allocated(&self) -> bool {
        !self.0.is_empty()
    }

    /// Makes room for the groups of this many buckets. Groups beyond them must be empty.
    #[cold]
    pub(super) fn resize(&mut self, buckets: usize) {
        let times = self.0.iter().copied().chain(std::iter::repeat(NEVER_MS));
        self.0 = times.take(1 + buckets.div_ceil(GROUP_BUCKETS)).collect();
    }

    pub(super) fn memory_bytes(&self) -> usize {
        size_class(size_of_val(&*self.0))
    }

    pub(super) fn of_chunk(&self) -> i64 {
        self.0.first().copied().unwrap_or(NEVER_MS)
    }

    /// The time of the group of a bucket. Buckets are counted from the beginning of the chunk, here and below.
    #[inline]
    pub(super) fn of_bucket(&self, bucket: usize) -> i64 {
        self.0.get(1 + bucket / GROUP_BUCKETS).copied().unwrap_or(NEVER_MS)
    }

    /// Notes that an entry of a bucket expires at this time.
    #[inline]
    pub(super) fn lower(&mut self, bucket: usize, at_ms: i64) {
        self.0[1 + bucket / GROUP_BUCKETS] = at_ms;
        self.0[0] = self.0[0].min(at_ms);
    }

    /// Sets the time of a bucket's group, after all its entries have been read.
    pub(super) fn raise(&mut self, bucket: usize, at_ms: i64) {
        debug_assert!(at_ms >= self.of_bucket(bucket), "the index has missed an expiry");
        self.0[1 + bucket / GROUP_BUCKETS] = at_ms;
    }

    /// Sets the time of the chunk from those of its groups.
    pub(super) fn raise_chunk(&mut self) {
        if let [chunk, groups @ ..] = &mut *self.0 {
            *chunk = groups.iter().copied().min().unwrap_or(NEVER_MS);
        }
    }

    /// The first bucket of the first group, from that of `bucket` on, in which something may have expired.
    pub(super) fn next_due(&self, bucket: usize, now_ms: i64) -> Option<usize> {
        let first = bucket / GROUP_BUCKETS;
        let later = self.0.get(1 + first..)?.iter().position(|at_ms| *at_ms <= now_ms)?;
        Some((first + later) * GROUP_BUCKETS)
    }
}
