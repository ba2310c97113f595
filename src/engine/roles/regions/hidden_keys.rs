//! Counts the hidden keys of one database. The expiry cycle meets each of them once in each walk through that database.

/// The keys that have expired here, and are kept because a peer may have extended their TTL.
#[derive(Default)]
pub(crate) struct HiddenKeys {
    /// The number that INFO shows: that of the last complete walk, or that of the present walk if it is higher already.
    pub count: usize,
    in_this_walk: usize,
    /// When the walk before the present one began, in Unix milliseconds. It has met all keys that had expired by then.
    pub last_walk_began_ms: i64,
    this_walk_began_ms: i64,
}

impl HiddenKeys {
    /// Adds the keys that one step of the walk has kept.
    pub fn add(&mut self, kept: usize) {
        self.in_this_walk += kept;
        self.count = self.count.max(self.in_this_walk);
    }

    /// Ends the present walk, and begins the next.
    pub fn end_walk(&mut self, now_ms: i64) {
        self.count = std::mem::take(&mut self.in_this_walk);
        self.last_walk_began_ms = std::mem::replace(&mut self.this_walk_began_ms, now_ms);
    }
}
