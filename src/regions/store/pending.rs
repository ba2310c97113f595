//! Merges and adoptions. Each comes into force in one step, although it may concern millions of keys.
//!
//! Those keys are then *pending*. Nothing may read or change one before [`Store::update`] has been called for it.

use seawall_base::{injected, sometimes, tuned};
use seawall_data::keyspace::{Cleared, Key, Keyspace, Kind as _, List, ObjectRef, Value, View};
use seawall_data::types::list::{End, Limits};

use super::applying::{Changes, Data};
use super::element::OpenKey;
use super::recording::create;
use super::state::{Pending, Store};
use super::tables::{Address, HEADS, STAGED};
use crate::format::Section;
use crate::format::cell::Kind;
use crate::format::codec::{Dot, Input, Output};
use crate::vector::Vector;

/// A step ends when its keys take this many bytes. Each bucket counts as [`BUCKET_BYTES`].
const STEP_BYTES: usize = 64 << 10;
const BUCKET_BYTES: usize = 64;

impl Store {
    /// Metadata for the keys that a plain server has.
    pub fn adopting(keyspace: &Keyspace, vector: &Vector) -> Store {
        let mut store = Store::new(keyspace);
        store.pending = vector.dots().next().map(Pending::Adoption);
        sometimes!("region: keys are adopted", store.pending.is_some());
        store.vector = vector.clone();
        store.backlog.missing = vector.clone();
        store
    }

    /// Keeps the sections of a part that has been checked.
    pub fn stage(&mut self, sections: &[u8]) {
        debug_assert!(self.pending.is_none(), "they would count as committed");
        let (limits, mut item) = (list_limits(), Vec::new());
        for Section { db, key, reference, operations } in Section::all(sections, Dot::default()) {
            item.clear();
            item.whole_dot(reference);
            item.raw(operations);
            let name = self.tables.name(Address::of(db, key, Kind::Ttl));
            self.tables.edit(STAGED, &name, |list: &mut List| {
                list.push(End::Back, std::iter::once(&item[..]), limits)
            });
        }
        self.staged_parts += 1;
    }

    pub fn discard_staged(&mut self) -> Cleared {
        debug_assert!(self.pending.is_none(), "committed parts would be lost");
        self.staged_parts = 0;
        self.tables.all.databases[STAGED].clear()
    }

    pub fn commit(&mut self, vector: &Vector) {
        if !injected!("region-peer-skips-commit") {
            self.backlog.missing.join(&vector.beyond(&self.vector));
        }
        if injected!("region-commit-causes-merge") {
            self.backlog.missing.raise(Dot { time: 1, writer: 0 }, "");
        }
        self.vector.join(vector);
        self.pending = (std::mem::take(&mut self.staged_parts) > 0).then_some(Pending::Merge);
        self.pending_cursor = (0, 0);
    }

    /// The next keys that may be pending. Each must get [`Store::advance`] before the next call, which ends the state after the last.
    pub fn next_pending(&mut self, keyspace: &Keyspace) -> Vec<(usize, Vec<u8>)> {
        let tables = if self.has_pending_merge() { 1 } else { self.databases() };
        if self.has_pending_merge() && !self.tables.all.databases[STAGED].is_empty() {
            // A large key takes several walks.
            self.pending_cursor.0 = 0;
        }
        self.pending.take_if(|_| self.pending_cursor.0 >= tables);
        let (mut keys, mut bytes) = (Vec::new(), 0);
        while bytes < tuned!(STEP_BYTES, 1..=512) && self.pending.is_some() && self.pending_cursor.0 < tables
        {
            bytes += self.next_bucket(keyspace, &mut keys);
        }
        keys
    }

    fn next_bucket(&mut self, keyspace: &Keyspace, keys: &mut Vec<(usize, Vec<u8>)>) -> usize {
        let ((db, cursor), is_merge, mut bytes) =
            (self.pending_cursor, self.has_pending_merge(), BUCKET_BYTES);
        let table = if is_merge { &self.tables.all.databases[STAGED] } else { &keyspace.databases[db] };
        let cursor = table.scan(cursor, |entry| {
            let address = if is_merge {
                Address::parse(entry.key())
            } else {
                Some(Address::of(db, entry.key(), Kind::Ttl))
            };
            keys.extend(address.map(|it| (it.db, it.key.to_vec())));
            bytes += entry.memory_bytes();
        });
        self.pending_cursor = (db + usize::from(cursor == 0), cursor);
        bytes
    }

    /// Brings a key up to date, if it is pending. An adoption changes nothing that clients see.
    pub fn update(&mut self, data: &mut Data<'_>, db: usize, key: &Key<'_>) -> Option<Changes> {
        let Pending::Adoption(dot) = self.pending? else { return self.apply_staged(data, db, key) };
        let entry =
            data.keyspace.databases[db].get(key).filter(|_| self.tables.bytes(HEADS + db, key).is_empty())?;
        create(&mut OpenKey::new(self, db, *key), entry, dot);
        None
    }

    /// [`Store::update`] that does only a slice for a key with many operations, which then stays pending.
    pub fn advance(&mut self, data: &mut Data<'_>, db: usize, key: &Key<'_>) -> Option<Changes> {
        let (name, mut items) = (self.tables.name(Address::of(db, key.bytes, Kind::Ttl)), Vec::new());
        let mut left_bytes = tuned!(STEP_BYTES, 1..=512);
        if self.tables.all.databases[STAGED].get(&name.key()).is_none_or(|it| it.memory_bytes() <= left_bytes)
        {
            return self.update(data, db, key);
        }
        self.tables.edit(STAGED, &name, |list: &mut List| {
            while left_bytes > 0 && !list.is_gone() {
                list.pop(End::Front, 1, list_limits(), |item| items.push(item.to_vec()));
                left_bytes = left_bytes.saturating_sub(items.last().map_or(0, Vec::len));
            }
        });
        let sections = items.iter().filter_map(|item| section(db, key.bytes, item));
        Some(self.change(data, (db, key), |applier| {
            sections.for_each(|it| applier.apply_all(it.operations, it.reference))
        }))
    }

    fn apply_staged(&mut self, data: &mut Data<'_>, db: usize, key: &Key<'_>) -> Option<Changes> {
        let name = self.tables.name(Address::of(db, key.bytes, Kind::Ttl));
        let staged = self.tables.all.databases[STAGED].remove(&name.key())?;
        let Value::Object(ObjectRef::List(list)) = staged.value() else { return None };
        let each = |apply: &mut dyn FnMut(Section<'_>)| {
            list.take(End::Front, 0, usize::MAX, |item| {
                section(db, key.bytes, item.text(&mut itoa::Buffer::new())).into_iter().for_each(&mut *apply);
            });
        };
        let mut changes = None;
        match list.len() {
            1 => each(&mut |section| changes = Some(self.apply(data, key, section))),
            _ => {
                changes = Some(self.change(data, (db, key), |applier| {
                    each(&mut |it| applier.apply_all(it.operations, it.reference))
                }))
            }
        }
        changes
    }
}

/// Nodes of 8 KB, without compression.
fn list_limits() -> Limits {
    Limits::new(-2, 0)
}

fn section<'a>(db: usize, key: &'a [u8], item: &'a [u8]) -> Option<Section<'a>> {
    let mut input = Input(item);
    Some(Section { db, key, reference: input.whole_dot()?, operations: input.0 })
}
