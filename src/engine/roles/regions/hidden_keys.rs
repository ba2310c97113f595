//! Counts the hidden keys of one database, and tells which are due for their notification. The expiry cycle meets each of
//! them once in each walk through that database.

use std::ops::Range;

/// What was announced is remembered this long after the last key was hidden, since the keys are deleted only then.
const REMEMBERED_MS: i64 = 10_000;

/// The keys that have expired here, and are kept because a peer may have extended their TTL.
#[derive(Default)]
pub(crate) struct HiddenKeys {
    /// The number that INFO shows: that of the last complete walk, or that of the present walk if it is higher already.
    pub count: usize,
    in_this_walk: usize,
    /// When the walk before the present one began, in Unix milliseconds. It has met all keys that had expired by then.
    pub last_walk_began_ms: i64,
    this_walk_began_ms: i64,
    /// The expiries for which the present walk publishes the notification. Earlier walks have done so from the first on.
    announcing_ms: Range<i64>,
    first_announced_ms: Option<i64>,
    last_hidden_ms: i64,
}

impl HiddenKeys {
    /// Adds the keys that one step of the walk has kept.
    pub fn add(&mut self, kept: usize) {
        self.in_this_walk += kept;
        self.count = self.count.max(self.in_this_walk);
    }

    /// Whether the present walk has to publish the notification for a hidden key with this expiry.
    pub fn announces(&mut self, expiry_ms: i64) -> bool {
        let is_due = self.announcing_ms.contains(&expiry_ms);
        if is_due {
            self.first_announced_ms =
                Some(self.first_announced_ms.map_or(expiry_ms, |first| first.min(expiry_ms)));
        }
        is_due
    }

    /// Whether an earlier walk has published it. In doubt it is false, since two notifications do less harm than none.
    pub fn has_announced(&self, expiry_ms: i64) -> bool {
        self.first_announced_ms.is_some_and(|first| (first..self.announcing_ms.start).contains(&expiry_ms))
    }

    /// Ends the present walk, and begins the next. That announces the keys which have been hidden for `wait_ms` by now.
    pub fn end_walk(&mut self, now_ms: i64, wait_ms: i64) {
        if self.count > 0 {
            self.last_hidden_ms = now_ms;
        }
        let is_idle = now_ms > self.last_hidden_ms + REMEMBERED_MS;
        self.count = std::mem::take(&mut self.in_this_walk);
        self.last_walk_began_ms = std::mem::replace(&mut self.this_walk_began_ms, now_ms);
        let start = if is_idle { 0 } else { self.announcing_ms.end };
        self.announcing_ms = start..start.max(now_ms - wait_ms);
        self.first_announced_ms.take_if(|_| is_idle);
    }
}
