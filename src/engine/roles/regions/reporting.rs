//! Lets handlers tell a region which part of a value they have changed, beside [`Call::changed`]. Only that part is then
//! sent to the peers, and it merges with their changes of other parts. On a plain server each call is one test.
//!
//! The keys of a handler that reports nothing count as replaced as a whole. One that reports anything must do so for each
//! key that it changes, right after the change. A key that it leaves out would be changed here and nowhere else.

use seawall_data::dump::Loaded;
use seawall_data::keyspace::{Key, ObjectRef, Payload};
use seawall_data::types::stream::StreamId;
use seawall_regions::store::{BitEdit, ListEdit, Recorder, Store, StreamEdit};
use seawall_regions::{Amount, DocumentEdit, DocumentStep, Role, TextEdit};

use super::aside::delete_aside;
use super::figures::Figures;
use super::files::unsupported_type;
use super::handlers::command;
use super::rules::{NO_STREAMS_YET, is_update, unsupported};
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
        self.record_elements_as(Role::Plain, key, names);
    }

    /// [`Call::record_elements`] for scores that keep the extreme, or for a change of only the TTLs of fields.
    #[inline(always)]
    pub fn record_elements_as<'n>(
        &mut self,
        role: Role,
        key: &Key<'_>,
        names: impl IntoIterator<Item = &'n [u8]>,
    ) {
        if self.is_in_region() {
            self.record_names(role, *key, &mut names.into_iter());
        }
    }

    #[inline(never)]
    fn record_names(&mut self, role: Role, key: Key<'_>, names: &mut dyn Iterator<Item = &[u8]>) {
        let mut names = names.peekable();
        // Without a name, the command has written nothing, and must make no batch.
        if names.peek().is_some() {
            let is_update = is_update(command(self), self.request);
            self.record(key, |recorder| recorder.elements_written_as(role, is_update, &mut names));
        }
    }

    /// Whether the keys have the metadata of a region that uses the second format.
    #[inline(always)]
    pub fn has_region_format_2(&self) -> bool {
        Figures::of(self.engine).format() >= 2
    }

    /// Whether they are those of a region that uses the third format.
    #[inline(always)]
    pub fn has_region_format_3(&self) -> bool {
        Figures::of(self.engine).format() >= 3
    }

    /// Reports edits of a string. Before the third format, it counts as replaced.
    #[inline(always)]
    pub fn record_text(&mut self, key: &Key<'_>, edits: &[TextEdit]) {
        if self.has_region_format_3() {
            self.record(*key, |recorder| recorder.text_edited(edits));
        }
    }

    /// Reports edits of a JSON document, each with the way to its value. Without any, the document is new.
    pub fn record_document(&mut self, key: &Key<'_>, edits: &[(Vec<DocumentStep>, DocumentEdit)]) {
        if self.has_region_format_3() {
            let sets_root = edits.iter().any(|(steps, edit)| steps.is_empty() && *edit == DocumentEdit::Set);
            let is_new = edits.is_empty() || sets_root && !is_update(command(self), self.request);
            self.record(
                *key,
                |recorder| if is_new { recorder.replaced() } else { recorder.document_edited(edits) },
            );
        }
    }

    /// Reports what a command has done to single bits of a string. In the first format, the string counts as replaced.
    #[inline(always)]
    pub fn record_bits(&mut self, key: &Key<'_>, bits: &[(u64, BitEdit)]) {
        if self.has_region_format_2() {
            self.record(*key, |recorder| recorder.bits_written(bits));
        }
    }

    /// Reports that registers of a HyperLogLog were raised. `old` is the string before, and needs the second format.
    pub fn record_registers(&mut self, key: &Key<'_>, old: &[u8]) {
        if self.record(*key, |recorder| recorder.registers_raised(old)) == Some(true)
            && let Some(mut region) = Region::of(self.engine)
        {
            region.change(|_, data| Store::normalize_sketch(data, self.db, key));
        }
    }

    /// Reports a change of a stream. Every change has to be reported. Those of the change feed are not recorded.
    #[inline(always)]
    pub fn record_stream(&mut self, key: &Key<'_>, edit: StreamEdit<'_>) {
        if self.is_in_region() && !matches!(edit, StreamEdit::Removed([]) | StreamEdit::Pending(_, [])) {
            self.record(*key, |recorder| recorder.stream_edited(edit));
        }
    }

    /// The first entries that have come from another region when a group had passed their IDs. `None` if there can be
    /// none. Otherwise the caller has to report [`StreamEdit::Read`].
    #[inline]
    pub fn late_entries(&self, key: &Key<'_>, group: &[u8], count: usize) -> Option<Vec<StreamId>> {
        let store = Figures::of(self.engine).store().filter(|_| !self.is_feed(key.bytes))?;
        store.late_entries((self.database(), self.db, key), group, count)
    }

    /// The first entry that is late for any group. The real stream counts it as delivered, so ACKED would remove it.
    #[inline]
    pub fn first_late_entry(&self, key: &Key<'_>) -> Option<StreamId> {
        Figures::of(self.engine).store()?.first_late_entry((self.database(), self.db, key))
    }

    /// The memory of a key's metadata.
    pub fn region_bytes_of(&self, key: &Key<'_>) -> usize {
        Figures::of(self.engine).store().map_or(0, |store| store.memory_bytes_of(self.db, key))
    }

    /// Fails in a region for an option of a command that regions cannot merge.
    #[inline]
    pub fn check_not_in_region(&self, what: &str) -> Result<(), Failure> {
        if self.engine.config.region.is_enabled() && !self.is_applying() {
            Err(unsupported(what))
        } else {
            Ok(())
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
        let is_stream = matches!(loaded, Loaded::Object(it) if matches!(it.view(), ObjectRef::Stream(_)));
        match unsupported_type(&self.engine.config, loaded) {
            Some(name) => Err(unsupported(&format!("The type {name}"))),
            None if is_stream && self.is_in_region() && !self.has_region_format_2() => Err(NO_STREAMS_YET),
            None => Ok(()),
        }
    }
}
