//! Lets handlers tell a region which part of a value they have changed, beside [`Call::changed`]. Only that part is then
//! sent to the peers, and it merges with their changes of other parts. On a plain server each call is one test.
//!
//! The keys of a handler that reports nothing count as replaced as a whole. One that reports anything must do so for each
//! key that it changes, right after the change. A key that it leaves out would be changed here and nowhere else.

use seawall_data::dump::Loaded;
use seawall_data::keyspace::Key;
use seawall_regions::Amount;
use seawall_regions::store::{ListEdit, Recorder};

use super::aside::delete_aside;
use super::figures::Figures;
use super::files::unsupported_type;
use super::rules::unsupported;
use super::state::{Region, Source};
use crate::{Call, Failure};

#[doc(hidden)]
impl Call<'_> {
    /// Whether the keys have the metadata of a region.
    #[inline(always)]
    pub fn is_in_region(&self) -> bool {
        Figures::of(self.engine).store().is_some()
    }

    /// Reports that these fields or members were written or removed. To write what is there already counts too, since
    /// that write must win against a concurrent removal.
    #[inline(always)]
    pub fn record_elements<'n>(&mut self, key: &Key<'_>, names: impl IntoIterator<Item = &'n [u8]>) {
        if self.is_in_region() {
            self.record_names(*key, &mut names.into_iter());
        }
    }

    #[inline(never)]
    fn record_names(&mut self, key: Key<'_>, names: &mut dyn Iterator<Item = &[u8]>) {
        let mut names = names.peekable();
        // Without a name, the command has written nothing, and must make no batch.
        if names.peek().is_some() {
            self.record(key, |recorder| recorder.elements_written(&mut names));
        }
    }

    /// Reports which elements of a list were added, removed or set.
    #[inline(always)]
    pub fn record_list(&mut self, key: &Key<'_>, edit: ListEdit<'_>) {
        if self.is_in_region() {
            self.record(*key, |recorder| recorder.list_edited(edit));
        }
    }

    /// Reports that the key's TTL was set or cleared.
    #[inline(always)]
    pub fn record_ttl(&mut self, key: &Key<'_>) {
        if self.is_in_region() {
            self.record(*key, |recorder| recorder.ttl_set());
        }
    }

    /// Reports that an integer was incremented, so that concurrent increments add up. `name` is the field, or empty for a
    /// string. `old` is `None` if the integer did not exist.
    #[inline(always)]
    pub fn record_integer_increment(&mut self, key: &Key<'_>, name: &[u8], old: Option<i64>, by: i64) {
        if self.is_in_region() {
            self.record_integer(*key, name, old, by);
        }
    }

    #[inline(never)]
    fn record_integer(&mut self, key: Key<'_>, name: &[u8], old: Option<i64>, by: i64) {
        // Most counters are strings that only this writer has incremented, and those have a short way.
        let simply = |mut recorder: Recorder<'_>| {
            old.is_some_and(|old| recorder.incremented_simply(old, by).is_some())
        };
        if name.is_empty() && self.record(key, simply) == Some(true) {
            return;
        }
        let digits = &mut itoa::Buffer::new();
        self.record_increment(&key, name, old.map(|old| digits.format(old).as_bytes()), by.into());
    }

    /// [`Call::record_integer_increment`] for any number. `old` is a text, or the eight bytes of a score.
    pub fn record_increment(&mut self, key: &Key<'_>, name: &[u8], old: Option<&[u8]>, by: Amount) {
        let Some(Some(kind)) = self.record(*key, |recorder| recorder.incremented(name, old, by)) else {
            return;
        };
        // The command's result is not what the cells add up to. Every other server will show their sum, so this one must too.
        if let Some(mut region) = Region::of(self.engine) {
            region.change(|store, data| store.refresh(data, (self.db, key), kind, name));
        }
    }

    /// Lets `report` record the changes of a key. `None` if this command's changes are not recorded, as when it comes
    /// from a plain AOF.
    #[inline(never)]
    fn record<T>(&mut self, key: Key<'_>, report: impl FnOnce(Recorder<'_>) -> T) -> Option<T> {
        let state = self.engine.regions.as_mut()?;
        if state.source == Source::Other {
            return None;
        }
        state.source = Source::ReportingHandler;
        // The cells of an expired key of this name must go first, or they would merge with the new value.
        delete_aside(self.engine, self.db, &key);
        Region::of(self.engine)?.recorder(self.db, &key).map(report)
    }

    /// Fails for a value that a region cannot have.
    pub fn check_type_for_region(&self, loaded: &Loaded<'_>) -> Result<(), Failure> {
        match unsupported_type(&self.engine.config, loaded) {
            Some(name) => Err(unsupported(&format!("The type {name}"))),
            None => Ok(()),
        }
    }
}
