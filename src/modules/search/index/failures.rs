//! The documents that could not be indexed, as FT.INFO tells them.

use std::collections::BTreeMap;

use seawall_search_query::schema::FieldId;

use crate::source::BadDocument;

const SHOWN_KEY_BYTES_MAX: usize = 1024;

#[derive(Clone, Default, Debug)]
pub struct Failed {
    pub count: u64,
    /// The latest error, and its key.
    pub last: Option<(String, Vec<u8>)>,
}

#[derive(Default, Debug)]
pub struct Failures {
    pub all: Failed,
    pub by_field: BTreeMap<FieldId, Failed>,
}

impl Failures {
    /// A failure that repeats the latest one does not count: an EXPIRE or the backfill has met the key again.
    pub(super) fn note(&mut self, key: &[u8], bad: BadDocument) {
        let last = Some((bad.error.0, key[..key.len().min(SHOWN_KEY_BYTES_MAX)].to_vec()));
        if self.all.last == last {
            return;
        }
        let of_field = bad.field.map(|field| self.by_field.entry(field).or_default());
        for failed in of_field.into_iter().chain([&mut self.all]) {
            *failed = Failed { count: failed.count + 1, last: last.clone() };
        }
    }
}
