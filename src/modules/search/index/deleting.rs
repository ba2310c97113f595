//! The end of an index together with its documents: by DD, or because it is TEMPORARY.
//!
//! As in Redis, a node deletes them in one step. Between slices, the name could come to mean another index or other keys.

use std::time::Duration;

use seawall_base::time::Monotonic;
use seawall_engine::state::Data;
use seawall_search_query::work::Work;

use super::parts::Index;

impl Index {
    /// After how long without use it is dropped with its documents.
    pub fn lifetime(&self) -> Option<Duration> {
        self.definition().options.temporary_ms.map(Duration::from_millis)
    }

    pub fn note_use(&mut self) {
        (self.has_expired, self.last_use) = (false, None);
    }

    pub fn check_lifetime(&mut self, now: Monotonic) {
        let idle = now - *self.last_use.get_or_insert(now);
        self.has_expired = self.lifetime().is_some_and(|lifetime| idle >= lifetime);
    }

    /// The keys of all documents. `None` if the slice has ended before all of them were known.
    pub fn document_keys(&mut self, data: Data<'_>, work: &mut Work) -> Option<Vec<Vec<u8>>> {
        (self.complete(data, work) && self.catch_up(data, work))
            .then(|| self.store.keys().map(Vec::from).collect())
    }
}
