//! Asks for cold values before they are read. The work then goes on where it was, so its order is the same as with hot ones.

use seawall_data::flex::type_name;
use seawall_data::keyspace::EntryRef;
use seawall_engine::state::Data;
use seawall_search_query::schema::KeyType;
use seawall_search_query::work::Work;

use super::parts::Index;
use super::upkeep::has_prefix;

/// How many keys or buckets are looked at for one batch.
pub const AHEAD_MAX: usize = 256;

impl Index {
    /// Whether a hot or cold entry has the type of the documents.
    pub fn has_type_of(&self, entry: EntryRef<'_>) -> bool {
        type_name(entry)
            == if self.definition().rule.key_type == KeyType::Hash { "hash" } else { "ReJSON-RL" }
    }

    pub fn is_dirty(&self, key: &[u8]) -> bool {
        self.dirty.contains(key)
    }

    fn entry<'a>(&self, key: &[u8], data: Data<'a>) -> Option<EntryRef<'a>> {
        has_prefix(&self.definition().rule, key).then(|| data.get(key))?.filter(|it| self.has_type_of(*it))
    }

    pub fn is_cold(&self, key: &[u8], data: Data<'_>) -> bool {
        self.entry(key, data).is_some_and(|entry| entry.is_cold())
    }

    /// If the first key is cold, it asks for a batch of the keys, ends the slice and returns true.
    #[inline]
    pub fn waits_for<'k>(
        &self,
        mut keys: impl Iterator<Item = &'k [u8]>,
        data: Data<'_>,
        work: &mut Work,
    ) -> bool {
        data.may_fetch() && self.fetch_if_cold(&mut keys, data, work)
    }

    fn fetch_if_cold(&self, keys: &mut dyn Iterator<Item = &[u8]>, data: Data<'_>, work: &mut Work) -> bool {
        let Some(first) = keys.next().filter(|key| self.is_cold(key, data)) else { return false };
        self.fetch(first, data);
        self.fetch_ahead(keys, data);
        work.spend(work.left_units());
        true
    }

    /// Asks for as many keys as the batch has room for.
    pub fn fetch_ahead<'k>(&self, keys: impl Iterator<Item = &'k [u8]>, data: Data<'_>) {
        keys.take(AHEAD_MAX).take_while(|_| data.may_fetch_ahead()).for_each(|key| self.fetch(key, data));
    }

    fn fetch(&self, key: &[u8], data: Data<'_>) {
        self.entry(key, data).into_iter().for_each(|entry| data.fetch(entry));
    }

    /// Whether its scan has a batch. A step of another index would take the pins away.
    pub fn has_batch(&self) -> bool {
        self.batch_steps > 0 && !self.is_current() && !self.is_paused()
    }

    /// Ends the slice before a bucket with cold keys, since writers and queries would have to wait for those on the
    /// dirty list. It also ends it after a batch, so that indexes take turns.
    pub(super) fn scan_waits(&mut self, data: Data<'_>, work: &mut Work) -> bool {
        let (is_used_up, mut is_cold) = (self.batch_steps == 1, false);
        self.batch_steps = self.batch_steps.saturating_sub(1);
        if !is_used_up {
            self.peek(None, data, |entry| is_cold = is_cold || self.is_cold(entry.key(), data));
        }
        if is_cold {
            self.batch_steps = self.fetch_buckets(data) + 1;
        }
        (is_cold || is_used_up).then(|| work.spend(work.left_units())).is_some()
    }

    /// Returns their number.
    fn fetch_buckets(&self, data: Data<'_>) -> usize {
        let mut cursor = None;
        let is_last = |_: &usize| {
            cursor = Some(self.peek(cursor, data, |entry| self.fetch(entry.key(), data)));
            cursor == Some(0) || !data.may_fetch_ahead()
        };
        (1..=AHEAD_MAX).find(is_last).unwrap_or(AHEAD_MAX)
    }

    /// Shows a bucket of the present scan, by default its next. Returns the cursor behind it.
    fn peek(&self, cursor: Option<u64>, data: Data<'_>, each: impl FnMut(EntryRef<'_>)) -> u64 {
        match self.backfill.as_ref().filter(|_| !self.slots.has_scans()) {
            Some(backfill) => data.scan(cursor.unwrap_or(backfill.cursor()), each),
            None => self.slots.peek(cursor, data, each),
        }
    }
}
