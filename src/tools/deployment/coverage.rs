//! Decides whether a SCAN has given all keys of one database of one server. Pure.
//!
//! A proxy may end a scan after one of its shards, while its INFO counts the keys of all. SCAN gives each key that
//! exists throughout, and of the others about as many as exist at a time, since it goes by hashes. So it gives the
//! lowest count that INFO has shown meanwhile, but for keys that others have replaced.

use crate::replies::KeyCount;

/// Each replaced key adds to the variance of a scan's length, by less than one. Chance explains this many standard
/// deviations.
const DEVIATIONS_MAX: u64 = 4;

/// One scan, with the counts of keys before and after each of its pages.
pub struct Coverage {
    pub scanned: u64,
    pub lowest: KeyCount,
    highest: u64,
    /// The most keys that can have expired, or were evicted or deleted.
    removed: u64,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Verdict {
    Complete,
    /// The count has changed by so much that it can hide missing keys. A faster scan tells more.
    Unclear,
    /// Only keys with a TTL may be missing. A server whose writes are paused counts expired keys, and hides them.
    ShortUnlessPaused,
    Short,
}

impl Coverage {
    pub fn new(count: KeyCount) -> Coverage {
        Coverage { scanned: 0, lowest: count, highest: count.all, removed: 0 }
    }

    /// `removed` is the most keys that can have gone since the last count, and `count` is from after the page.
    pub fn on_page(&mut self, names: u64, count: KeyCount, removed: u64) {
        self.scanned += names;
        self.lowest.all = self.lowest.all.min(count.all);
        self.lowest.without_ttl = self.lowest.without_ttl.min(count.without_ttl);
        self.highest = self.highest.max(count.all);
        self.removed = self.removed.saturating_add(removed);
    }

    pub fn verdict(&self) -> Verdict {
        let replaced = self.removed.min(self.lowest.all);
        let enough = self.scanned + replaced.min(DEVIATIONS_MAX * replaced.isqrt());
        match () {
            () if enough < self.lowest.without_ttl => Verdict::Short,
            () if enough < self.lowest.all => Verdict::ShortUnlessPaused,
            () if self.scanned < self.highest => Verdict::Unclear,
            () => Verdict::Complete,
        }
    }
}
