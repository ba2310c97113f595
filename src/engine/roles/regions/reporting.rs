//! What handlers tell a region beside [`Call::changed`]. On a plain server each call is one test.
//!
//! The keys of a handler that tells nothing count as replaced as a whole. One that tells anything must do so for each key
//! that it changes, right after the change.

use seawall_data::dump::Loaded;
use seawall_data::keyspace::Key;
use seawall_regions::Amount;
use seawall_regions::store::{ListEdit, Recorder};

use super::aside::delete_aside;
use super::files::unsupported_type;
use super::pending::change;
use super::rules::unsupported;
use super::state::{Source, store};
use super::writing::recorder;
use crate::{Call, Failure};

#[doc(hidden)]
impl Call<'_> {
    /// Whether the keys have the metadata of a region.
    #[inline(always)]
    pub fn is_in_region(&self) -> bool {
        store(self.engine).is_some()
    }

    /// These fields or members were written or removed. To write what is there already counts too.
    #[inline(always)]
    pub fn record_elements<'n>(&mut self, key: &Key<'_>, names: impl IntoIterator<Item = &'n [u8]>) {
        if self.is_in_region() {
            self.record_names(*key, &mut names.into_iter());
        }
    }

    #[inline(never)]
    fn record_names(&mut self, key: Key<'_>, names: &mut dyn Iterator<Item = &[u8]>) {
        let mut names = names.peekable();
        if names.peek().is_some() {
            self.record(key, |recorder| recorder.elements_written(&mut names));
        }
    }

    #[inline(always)]
    pub fn record_list(&mut self, key: &Key<'_>, edit: ListEdit<'_>) {
        if self.is_in_region() {
            self.record(*key, |recorder| recorder.list_edited(edit));
        }
    }

    /// The key's TTL was set or cleared.
    #[inline(always)]
    pub fn record_ttl(&mut self, key: &Key<'_>) {
        if self.is_in_region() {
            self.record(*key, |recorder| recorder.ttl_set());
        }
    }

    /// An element was incremented. That of a string has an empty name. `old` is `None` if it did not exist.
    #[inline(always)]
    pub fn record_integer_increment(&mut self, key: &Key<'_>, name: &[u8], old: Option<i64>, by: i64) {
        if self.is_in_region() {
            self.record_integer(*key, name, old, by);
        }
    }

    #[inline(never)]
    fn record_integer(&mut self, key: Key<'_>, name: &[u8], old: Option<i64>, by: i64) {
        let is_string = name.is_empty();
        if is_string && self.record(key, |mut it| it.incremented_simply(old?, by)).flatten().is_some() {
            return;
        }
        let digits = &mut itoa::Buffer::new();
        self.record_increment(&key, name, old.map(|old| digits.format(old).as_bytes()), by.into());
    }

    /// [`Call::record_integer_increment`] for any number. `old` is a text, or the eight bytes of a score.
    pub fn record_increment(&mut self, key: &Key<'_>, name: &[u8], old: Option<&[u8]>, by: Amount) {
        if let Some(Some(kind)) = self.record(*key, |recorder| recorder.incremented(name, old, by)) {
            change(self.engine, |store, data| store.refresh(data, (self.db, key), kind, name));
        }
    }

    #[inline(never)]
    fn record<T>(&mut self, key: Key<'_>, report: impl FnOnce(Recorder<'_>) -> T) -> Option<T> {
        let regions = self.engine.regions.as_mut().filter(|it| it.source != Source::Other)?;
        regions.source = Source::ReportingHandler;
        delete_aside(self.engine, self.db, &key);
        recorder(self.engine, self.db, &key).map(report)
    }

    /// Fails for a value that a region cannot have.
    pub fn check_type_for_region(&self, loaded: &Loaded<'_>) -> Result<(), Failure> {
        unsupported_type(self.engine, loaded)
            .map_or(Ok(()), |name| Err(unsupported(&format!("The type {name}"))))
    }
}
