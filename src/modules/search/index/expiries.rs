//! For which times each document was indexed rightly.
//!
//! A replica keeps an expired key until its primary deletes it, and a clock may go back. So a document can change with
//! the time alone, in both directions.

use std::collections::{BTreeMap, BTreeSet};
use std::rc::Rc;

use super::key_set::ENTRY_BYTES;

const SOON_MS: i64 = 100;

/// Times in milliseconds, both included.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Validity {
    pub from_ms: Option<i64>,
    pub until_ms: Option<i64>,
}

impl Validity {
    pub const ALWAYS: Validity = Validity { from_ms: None, until_ms: None };
}

#[derive(Default, Debug)]
pub struct Expiries {
    starts: Times,
    ends: Times,
}

impl Expiries {
    pub fn set(&mut self, key: &[u8], validity: Validity) {
        self.starts.set(key, validity.from_ms);
        self.ends.set(key, validity.until_ms);
    }

    /// A key that has to be indexed again for a query at this time.
    pub fn outdated(&self, now_ms: i64) -> Option<Rc<[u8]>> {
        let ended = self.ends.by_time.first().filter(|it| it.0 < now_ms);
        ended.or(self.starts.by_time.last().filter(|it| it.0 > now_ms)).map(|it| it.1.clone())
    }

    /// The keys that are outdated now or soon. If only the first were fetched, others might always expire meanwhile.
    pub fn outdated_soon(&self, now_ms: i64) -> impl Iterator<Item = &[u8]> {
        let ending = self.ends.by_time.iter().take_while(move |it| it.0 < now_ms + SOON_MS);
        ending.chain(self.starts.by_time.iter().rev().take_while(move |it| it.0 > now_ms)).map(|it| &*it.1)
    }

    /// False if nothing was left.
    pub fn free_one(&mut self) -> bool {
        let key = self.ends.by_time.first().or(self.starts.by_time.first()).map(|it| it.1.clone());
        key.map(|key| self.set(&key, Validity::ALWAYS)).is_some()
    }

    pub fn memory_bytes(&self) -> usize {
        self.starts.bytes + self.ends.bytes
    }
}

#[derive(Default, Debug)]
struct Times {
    by_key: BTreeMap<Rc<[u8]>, i64>,
    by_time: BTreeSet<(i64, Rc<[u8]>)>,
    bytes: usize,
}

impl Times {
    fn set(&mut self, key: &[u8], at_ms: Option<i64>) {
        if let Some((key, at_ms)) = self.by_key.remove_entry(key) {
            self.bytes -= key.len() + 2 * ENTRY_BYTES;
            self.by_time.remove(&(at_ms, key));
        }
        let Some(at_ms) = at_ms else { return };
        let key = Rc::<[u8]>::from(key);
        self.bytes += key.len() + 2 * ENTRY_BYTES;
        self.by_key.insert(key.clone(), at_ms);
        self.by_time.insert((at_ms, key));
    }
}
