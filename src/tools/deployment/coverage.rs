//! Decides whether a SCAN has given all keys of one database of one server. Pure.
//!
//! A proxy may end a scan after one of its shards, while its INFO counts the keys of all. SCAN gives each key that
//! exists throughout, and of the others about as many as exist at a time, since it goes by hashes. So it gives the
//! lowest count that INFO has shown meanwhile, but for keys that others have replaced.
//!
//! Eviction does not go by hashes: a copy reads each key that it has scanned, so a cache prefers to evict the others. So
//! each evicted key may be missing.
//!
//! INFO also counts keys that have expired, until a scan or the server removes them. So each key that is removed for
//! that reason counts as one that still exists, and that the scan has given.

use crate::replies::KeyCount;

/// Each replaced key adds to the variance of a scan's length, by less than one. Chance explains this many standard
/// deviations.
const DEVIATIONS_MAX: u64 = 4;

/// One scan, with the counts of keys before and after each of its pages.
pub struct Coverage {
    pub scanned: u64,
    pub lowest: KeyCount,
    highest: u64,
    gone: Gone,
}

/// The keys that a server has removed in some time.
#[derive(Clone, Copy, Default)]
pub struct Gone {
    pub expired: u64,
    pub evicted: u64,
    /// The most that clients can have deleted.
    pub deleted: u64,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Verdict {
    Complete,
    /// The change of the count is large enough to hide missing keys. A faster scan tells more.
    Unclear,
    /// Only keys with a TTL may be missing. A server whose writes are paused counts expired keys, and hides them.
    ShortUnlessPaused,
    Short,
}

impl Coverage {
    pub fn new(count: KeyCount) -> Coverage {
        Coverage { scanned: 0, lowest: count, highest: count.all, gone: Gone::default() }
    }

    /// `gone` is since the last count, and `count` is from after the page.
    pub fn on_page(&mut self, names: u64, count: KeyCount, gone: Gone) {
        self.scanned += names;
        self.gone.expired = self.gone.expired.saturating_add(gone.expired);
        self.gone.evicted = self.gone.evicted.saturating_add(gone.evicted);
        self.gone.deleted = self.gone.deleted.saturating_add(gone.deleted);
        self.lowest.all = self.lowest.all.min(count.all.saturating_add(self.gone.expired));
        self.lowest.without_ttl = self.lowest.without_ttl.min(count.without_ttl);
        self.highest = self.highest.max(count.all);
    }

    pub fn verdict(&self) -> Verdict {
        let replaced = self.gone.deleted.min(self.lowest.all);
        let by_chance = replaced.min(DEVIATIONS_MAX * replaced.isqrt());
        let enough = (self.scanned + by_chance).saturating_add(self.gone.evicted);
        match () {
            () if enough < self.lowest.without_ttl => Verdict::Short,
            () if enough.saturating_add(self.gone.expired) < self.lowest.all => Verdict::ShortUnlessPaused,
            () if self.scanned < self.highest => Verdict::Unclear,
            () => Verdict::Complete,
        }
    }
}
