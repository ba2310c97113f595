//! The former contents of a database that was emptied, to be freed in steps.

use super::blessed::Blessed;
use super::terms::Terms;
use super::tier::Candidates;
use crate::types::{Object, ObjectRef, OwnedEntry, Payload, Table, Value, View};

/// Collections with more elements than this are freed in several steps.
pub const FREED_AT_ONCE_MAX: usize = 64;

/// An entry that has left its database. Dropping it frees it.
pub type Removed = OwnedEntry;

/// The tables of an emptied database. Dropping them frees everything at once. [`Cleared::free_step`] frees
/// only a part.
#[derive(Default)]
pub struct Cleared {
    tables: Vec<Table>,
    /// Large values from buckets that have already been freed.
    large: Vec<Removed>,
    terms: Option<Box<Terms>>,
    candidates: Candidates,
    blessed: Option<Box<Blessed>>,
}

impl Cleared {
    pub(super) fn new(tables: Vec<Table>) -> Cleared {
        Cleared { tables, ..Cleared::default() }
    }

    pub(super) fn with_indexes(self, terms: Option<Terms>, candidates: Candidates) -> Cleared {
        Cleared { terms: terms.map(Box::new), candidates, ..self }
    }

    pub(super) fn with_blessed(self, blessed: Blessed) -> Cleared {
        Cleared { blessed: (!blessed.is_empty()).then(|| Box::new(blessed)), ..self }
    }

    /// The number of keys that have not been freed yet.
    pub fn len(&self) -> usize {
        self.large.len() + self.tables.iter().map(Table::len).sum::<usize>()
    }

    /// Whether all keys have been freed.
    pub fn is_empty(&self) -> bool {
        self.len() == 0
    }

    /// Bytes allocated, by size class.
    pub fn memory_bytes(&self) -> usize {
        let large = self.large.iter().map(|entry| entry.entry().memory_bytes());
        let terms = self.terms.as_deref().map(Terms::memory_bytes);
        let blessed = self.blessed.as_deref().map(Blessed::memory_bytes);
        large.chain(terms).chain(blessed).chain(self.tables.iter().map(Table::memory_bytes)).sum()
    }

    /// Frees up to `buckets` buckets with their entries, or about as many elements of a large value. Returns
    /// true when nothing is left.
    pub fn free_step(&mut self, buckets: usize) -> bool {
        if self.terms.is_some() {
            self.terms.take_if(|terms| terms.dismantle(buckets));
        } else if self.blessed.is_some() {
            self.blessed.take_if(|blessed| blessed.free_page());
        } else if let Some(last) = self.large.last_mut() {
            if last.dismantle(buckets) {
                self.large.pop();
            }
        } else {
            // A bucket has fewer keys than this.
            (0..buckets.saturating_mul(8)).map_while(|_| self.candidates.pop_last()).count();
            self.free_buckets(buckets);
        }
        self.is_freed()
    }

    /// Whether all memory has been freed.
    pub fn is_freed(&self) -> bool {
        self.tables.is_empty() && self.large.is_empty() && self.terms.is_none() && self.blessed.is_none()
    }

    fn free_buckets(&mut self, buckets: usize) {
        let (tables, large) = (&mut self.tables, &mut self.large);
        let mut left = buckets;
        while let Some(table) = tables.last_mut() {
            let before = table.buckets();
            let gone = table.take_apart(left, |entry| {
                if is_large(&entry) {
                    large.push(entry);
                }
            });
            if !gone {
                return;
            }
            left -= before;
            tables.pop();
        }
    }
}

/// Whether an entry takes so long to free that it must be done in steps.
#[inline]
pub fn is_large(entry: &Removed) -> bool {
    match entry.entry().plain_value() {
        Some(Value::Object(ObjectRef::Module(_))) => entry.entry().memory_bytes() > MODULE_BYTES_MAX,
        Some(Value::Object(object)) => object.len() > FREED_AT_ONCE_MAX,
        _ => false,
    }
}

/// [`is_large`] for an object that has no entry.
pub fn is_large_object(object: &Object) -> bool {
    match object {
        Object::Module(_) => object.memory_bytes() > MODULE_BYTES_MAX,
        _ => object.view().len() > FREED_AT_ONCE_MAX,
    }
}

/// The elements of a module's value say little about its allocations, so its size decides.
const MODULE_BYTES_MAX: usize = 64 << 10;
