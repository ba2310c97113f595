//! Searches for expired entries with [the index](super::soonest). Its cost follows the number of entries that expire,
//! however many others the table has.

use seawall_base::tuned;

use super::directory::CHUNK;
use super::handle::EntryRef;
use super::soonest::{GROUP_BUCKETS, NEVER_MS};
use super::store::Table;
use crate::types::Payload;

/// A step reads at most this many groups. Their memory is fetched together.
const STEP_GROUPS_MAX: usize = 4;
/// A step looks at the times of at most this many chunks.
const STEP_CHUNKS_MAX: usize = 64;

/// What a search for expired entries looks for.
#[doc(hidden)]
#[derive(Clone, Copy, Debug)]
pub struct DueSearch {
    /// Entries that expire at this Unix time or before are found.
    pub now_ms: i64,
    /// The most groups of buckets that a step may read. A group has about 21 entries.
    pub groups: usize,
    /// Whether the caller may leave found entries in the table. If not, the index forgets them at once, so that their
    /// groups need not be read again.
    pub may_keep: bool,
}

impl<V: Payload> Table<V> {
    /// Whether an entry may have expired.
    #[inline]
    pub(crate) fn may_have_due(&self, now_ms: i64) -> bool {
        self.directory.soonest_ms <= now_ms
    }

    /// Whether the index will find an entry in time.
    pub(crate) fn is_expiry_indexed(&self, entry: EntryRef<'_, V>) -> bool {
        let bucket = self.directory.index_of(self.hash_of(entry.key()));
        let soonest = self.directory.soonest(bucket);
        let bounds = [self.directory.soonest_ms, soonest.of_chunk(), soonest.of_bucket(bucket % CHUNK)];
        bounds.is_sorted() && bounds[2] <= entry.expiry().unwrap_or(NEVER_MS)
    }

    /// Calls `each` for some expired entries, and returns the next cursor. A search begins at cursor 0, and ends when 0 is
    /// returned. It may miss entries that move between buckets meanwhile. The next search finds those.
    pub(crate) fn due_step(
        &mut self,
        cursor: u64,
        search: DueSearch,
        mut each: impl FnMut(EntryRef<'_, V>),
    ) -> u64 {
        let mut groups = [0; STEP_GROUPS_MAX];
        let groups_max = search.groups.clamp(1, STEP_GROUPS_MAX);
        let (count, next) = self.find_due_groups(cursor as usize, search.now_ms, &mut groups[..groups_max]);
        let groups = &groups[..count];
        self.prefetch_groups(groups);
        for first in groups {
            let soonest_ms = self.read_group(*first, search, &mut each);
            self.directory.soonest_mut(*first).raise(first % CHUNK, soonest_ms);
        }
        self.directory.raise_chunks(cursor as usize..next, search.now_ms);
        if next < self.directory.len() { next as u64 } else { 0 }
    }

    /// Fills `groups` with the first buckets of groups that are due. Returns their number, and the bucket at which the
    /// next step goes on.
    fn find_due_groups(&self, mut bucket: usize, now_ms: i64, groups: &mut [usize]) -> (usize, usize) {
        let chunks = tuned!(STEP_CHUNKS_MAX, 1..=2);
        let (mut count, end) = (0, self.directory.len().min((bucket / CHUNK + chunks) * CHUNK));
        while bucket < end && count < groups.len() {
            let (start, soonest) = (bucket / CHUNK * CHUNK, self.directory.soonest(bucket));
            let due =
                if soonest.of_chunk() <= now_ms { soonest.next_due(bucket - start, now_ms) } else { None };
            let Some(first) = due else {
                bucket = start + CHUNK;
                continue;
            };
            (groups[count], bucket) = (start + first, start + first + GROUP_BUCKETS);
            count += 1;
        }
        (count, bucket)
    }

    /// The buckets of a group that exist. A table that has shrunk may have none of them.
    fn buckets_of(&self, first: usize) -> std::ops::Range<usize> {
        first..self.directory.len().min(first + GROUP_BUCKETS)
    }

    fn prefetch_groups(&self, groups: &[usize]) {
        let buckets = || groups.iter().flat_map(|first| self.buckets_of(*first));
        buckets().for_each(|bucket| self.prefetch_first(bucket));
        buckets().for_each(|bucket| self.prefetch_expiries(bucket));
    }

    /// Calls `each` for the expired entries of a group, and returns its new time.
    fn read_group(&self, first: usize, search: DueSearch, mut each: impl FnMut(EntryRef<'_, V>)) -> i64 {
        let mut soonest_ms = NEVER_MS;
        for bucket in self.buckets_of(first) {
            self.visit_volatile(bucket, |entry| {
                let at_ms = entry.expiry().unwrap_or(NEVER_MS);
                if at_ms <= search.now_ms {
                    each(entry);
                }
                if at_ms > search.now_ms || search.may_keep {
                    soonest_ms = soonest_ms.min(at_ms);
                }
            });
        }
        soonest_ms
    }
}
