//! The end of an index together with its documents: by DD, or because it is TEMPORARY.

use std::time::Duration;

use seawall_base::time::Monotonic;
use seawall_engine::state::Data;
use seawall_search_query::work::Work;

use super::parts::Index;

const DELETE_UNITS: usize = 150;
/// After this the background completes what a client has begun, since that client has gone.
const ABANDONED_AFTER: Duration = Duration::from_secs(10);

impl Index {
    /// After how long without use it is dropped with its documents.
    pub fn lifetime(&self) -> Option<Duration> {
        let of_definition = self.definition().options.temporary_ms.map(Duration::from_millis);
        self.undeleted.map(|_| ABANDONED_AFTER).or(of_definition)
    }

    /// A deletion that has begun is not put off by that.
    pub fn note_use(&mut self) {
        self.last_use.take_if(|_| self.undeleted.is_none());
    }

    pub fn check_lifetime(&mut self, now: Monotonic) {
        let idle = now - *self.last_use.get_or_insert(now);
        self.has_expired |= self.lifetime().is_some_and(|lifetime| idle >= lifetime);
    }

    pub fn stop_deleting(&mut self) {
        (self.undeleted, self.has_expired, self.last_use) = (None, false, None);
    }

    /// Takes a slice of documents out, whose keys the caller must delete. True with the last ones.
    ///
    /// Each slice leaves fewer than the one before, so that it ends although clients write.
    pub fn take_documents(&mut self, data: Data<'_>, keys: &mut Vec<Vec<u8>>, work: &mut Work) -> bool {
        let before = *self.undeleted.get_or_insert(usize::MAX);
        self.last_use = None;
        if !self.complete(data, work) || !self.catch_up(data, work) {
            return false;
        }
        while let Some(key) = self.store.any_key().filter(|_| !work.is_spent()).map(Vec::from) {
            work.spend(if self.store.len() <= before { DELETE_UNITS } else { 0 });
            self.forget(&key);
            keys.push(key);
        }
        self.undeleted = Some(self.store.len());
        self.store.is_empty()
    }
}
