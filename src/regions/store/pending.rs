//! Merges and adoptions. Each comes into force in one step, although it may concern millions of keys.
//!
//! A *merge* brings the writes of a peer whose backlog no longer has them. Its parts are first *staged*: for each key,
//! the table `STAGED` gets a list of items, each with a reference dot and encoded operations. The items of a large
//! merge are in a file (`spool.rs`). An *adoption* gives cells to the keys that a server had before it became a region.
//!
//! After the one step, those keys are *pending*. Nothing may read or change one before [`Store::update`] has been called
//! for it.

use std::borrow::Cow;
use std::rc::Rc;

use seawall_base::{injected, sometimes, tuned};
use seawall_data::keyspace::{Cleared, EntryRef, Key, Keyspace, Kind as _, List, ObjectRef, Value, View};
use seawall_data::types::list::{End, Limits};

use super::applying::{Changes, Data};
use super::element::OpenKey;
use super::recording::create;
use super::spool::{self, MergeFile, Spool};
use super::state::{Pending, Store};
use super::tables::{Address, HEADS, Name, STAGED};
use crate::format::Section;
use crate::format::codec::{Dot, Input, Output};
use crate::format::kind::PartKind;
use crate::vector::Vector;

/// A step ends when its keys take this many bytes. Each bucket counts as [`BUCKET_BYTES`].
const STEP_BYTES: usize = 64 << 10;
const BUCKET_BYTES: usize = 64;
/// A key with at most this many staged items gets them at once, however large they are.
const FEW_ITEMS: usize = 4;

impl Store {
    /// Metadata for the keys that a plain server has. `vector` has the dot of their adoption, or is empty if there are no
    /// keys.
    pub fn adopting(keyspace: &Keyspace, vector: &Vector) -> Store {
        let mut store = Store::new(keyspace);
        store.pending = vector.dots().next().map(Pending::Adoption);
        sometimes!("region: keys are adopted", store.pending.is_some());
        store.vector = vector.clone();
        // No batch has these keys, so a peer can get them only by a merge.
        store.backlog.missing = vector.clone();
        store
    }

    /// Keeps the sections of a checked part of a merge, each at the end of the list of its key. No key changes yet.
    pub fn stage(&mut self, sections: &[u8]) {
        debug_assert!(self.pending.is_none(), "they would count as committed");
        let all = || Section::all(sections, Dot::default());
        let item = |it: Section<'_>| {
            let mut item = Vec::with_capacity(size_of::<Dot>() + it.operations.len());
            item.whole_dot(it.reference);
            item.raw(it.operations);
            item
        };
        // If the file is full, the items stay in memory.
        match self.spool.as_ref().and_then(|spool| spool.keep(all().map(item))) {
            Some(references) => {
                all().zip(references).for_each(|(it, reference)| self.stage_item(it, &reference))
            }
            None => all().for_each(|it| self.stage_item(it, &item(it))),
        }
        self.staged_parts += 1;
    }

    fn stage_item(&mut self, Section { db, key, .. }: Section<'_>, item: &[u8]) {
        let name = self.tables.name(Address::of(db, key, PartKind::Ttl));
        self.tables.edit(STAGED, &name, |list: &mut List| {
            list.push(End::Back, std::iter::once(item), list_limits())
        });
    }

    /// The memory of the staged operations, and the length of their file if they have one.
    #[doc(hidden)]
    pub fn staged_bytes(&self) -> (usize, Option<u64>) {
        let table = &self.tables.all.databases[STAGED];
        (
            if table.is_empty() { 0 } else { table.memory_bytes() },
            self.spool.as_ref().map(|spool| spool.length()),
        )
    }

    /// Lets the further parts of the present merge go into a file.
    #[doc(hidden)]
    pub fn stage_in(&mut self, file: Box<dyn MergeFile>) {
        debug_assert!(self.spool.is_none(), "references name places in the first file");
        sometimes!("region: merge is staged in a file");
        self.spool = Some(Rc::new(Spool::new(file)));
    }

    /// Drops the parts of a merge that was given up. Returns them, to be freed in slices.
    pub fn discard_staged(&mut self) -> Cleared {
        debug_assert!(self.pending.is_none(), "committed parts would be lost");
        (self.staged_parts, self.spool) = (0, None);
        self.tables.all.databases[STAGED].clear()
    }

    /// Puts the staged parts into force, which makes their keys pending. `vector` is that of the peer that has sent them.
    pub fn commit(&mut self, vector: &Vector) {
        // The backlog lacks the batches that the merge has brought. A third region that resumed from it would miss them.
        // Only what is new counts, or two regions would ask each other for merges without end.
        if !injected!("region-peer-skips-commit") {
            self.backlog.missing.join(&vector.beyond(&self.vector));
        }
        if injected!("region-commit-causes-merge") {
            self.backlog.missing.raise(Dot { time: 1, writer: 0 }, "");
        }
        self.vector.join(vector);
        self.tables.extensions.join(vector);
        self.pending = if self.staged_parts > 0 { Some(Pending::Merge) } else { None };
        self.staged_parts = 0;
        self.pending_cursor = (0, 0);
    }

    /// The next keys that may be pending, each with its database. Each must get [`Store::advance`] before the next call.
    /// The call after the last keys ends the merge or the adoption.
    pub fn next_pending(&mut self, keyspace: &Keyspace) -> Vec<(usize, Vec<u8>)> {
        // The removals of a key are its last items. Until then it has both its old and its new values, so it goes first.
        if !self.sliced.is_empty() {
            return std::mem::take(&mut self.sliced);
        }
        // A merge walks through the one table of staged keys, and an adoption through each database.
        let tables = if self.has_pending_merge() { 1 } else { self.databases() };
        if self.has_pending_merge() && !self.tables.all.databases[STAGED].is_empty() {
            // The walk begins again until nothing is staged.
            self.pending_cursor.0 = 0;
        }
        if self.pending_cursor.0 >= tables {
            self.pending = None;
            // Without pending keys, the file may be that of a merge which has not been committed.
            self.spool.take_if(|_| self.staged_parts == 0);
        }
        let (mut keys, mut bytes) = (Vec::new(), 0);
        while bytes < tuned!(STEP_BYTES, 1..=512) && self.pending.is_some() && self.pending_cursor.0 < tables
        {
            bytes += self.next_bucket(keyspace, &mut keys);
        }
        keys
    }

    /// Adds the keys at the cursor to `keys`, and advances it. Returns their size, as a measure of the work for them.
    fn next_bucket(&mut self, keyspace: &Keyspace, keys: &mut Vec<(usize, Vec<u8>)>) -> usize {
        let ((db, cursor), is_merge) = (self.pending_cursor, self.has_pending_merge());
        let table = if is_merge { &self.tables.all.databases[STAGED] } else { &keyspace.databases[db] };
        let mut bytes = BUCKET_BYTES;
        let cursor = table.scan(cursor, |entry| {
            if !is_merge {
                keys.push((db, entry.key().to_vec()));
            } else if let Some(address) = Address::parse(entry.key()) {
                keys.push((address.db, address.key.to_vec()));
            }
            bytes += entry.plain_memory_bytes()
                + if is_merge && self.spool.is_some() { spooled_bytes(entry) } else { 0 };
        });
        self.pending_cursor = if cursor == 0 { (db + 1, 0) } else { (db, cursor) };
        bytes
    }

    /// Brings a key up to date, if it is pending. Returns what a merge has changed. An adoption changes nothing that
    /// clients see.
    pub fn update(&mut self, data: &mut Data<'_>, db: usize, key: &Key<'_>) -> Option<Changes> {
        match self.pending? {
            Pending::Merge => self.apply_staged(data, db, key),
            Pending::Adoption(dot) => {
                let database = &data.keyspace.databases[db];
                let entry = database.get(key)?;
                // A key with a head has been adopted already, or was written since.
                if self.tables.bytes(HEADS + db, key).is_empty() {
                    create(&mut OpenKey::new(self, database, db, *key), entry, dot);
                }
                None
            }
        }
    }

    /// [`Store::update`] for background work. A key with many staged operations gets only a slice of them, and stays
    /// pending, so that no client waits for it.
    pub fn advance(&mut self, data: &mut Data<'_>, db: usize, key: &Key<'_>) -> Option<Changes> {
        let name = self.tables.name(Address::of(db, key.bytes, PartKind::Ttl));
        if self.tables.all.databases[STAGED].get(&name.key()).is_none_or(|it| it.value().len() <= FEW_ITEMS) {
            return self.update(data, db, key);
        }
        self.sliced.push((db, key.bytes.to_vec()));
        let items = self.take_oldest_items(&name, tuned!(STEP_BYTES, 1..=512));
        Some(self.change(data, (db, key), |applier| {
            for section in items.iter().filter_map(|item| section(db, key.bytes, item)) {
                applier.apply_all(section.operations, section.reference);
            }
        }))
    }

    /// Removes about this many bytes of items from the front of a key's staged list, and returns them.
    fn take_oldest_items(&mut self, name: &Name, mut left_bytes: usize) -> Vec<Vec<u8>> {
        let (mut items, spool) = (Vec::new(), self.spool.as_deref());
        self.tables.edit(STAGED, name, |list: &mut List| {
            while left_bytes > 0 && !list.is_gone() {
                list.pop(End::Front, 1, list_limits(), |item| {
                    items.push(resolved(item.text(&mut itoa::Buffer::new()), spool).into_owned())
                });
                left_bytes = left_bytes.saturating_sub(items.last().map_or(0, Vec::len));
            }
        });
        items
    }

    /// Applies all that a committed merge has for a key, in the order of its arrival. `None` if it has nothing.
    fn apply_staged(&mut self, data: &mut Data<'_>, db: usize, key: &Key<'_>) -> Option<Changes> {
        let name = self.tables.name(Address::of(db, key.bytes, PartKind::Ttl));
        let staged = self.tables.all.databases[STAGED].remove(&name.key())?;
        let Value::Object(ObjectRef::List(list)) = staged.value() else { return None };
        let spool = self.spool.clone();
        let each_section = |apply: &mut dyn FnMut(Section<'_>)| {
            list.take(End::Front, 0, usize::MAX, |item| {
                let digits = &mut itoa::Buffer::new();
                if let Some(section) = section(db, key.bytes, &resolved(item.text(digits), spool.as_deref()))
                {
                    apply(section);
                }
            });
        };
        if list.len() == 1 {
            // Most keys of a merge are strings with one section, for which `apply` has a short way.
            let mut changes = None;
            each_section(&mut |section| changes = Some(self.apply(data, key, section)));
            return changes;
        }
        Some(self.change(data, (db, key), |applier| {
            each_section(&mut |section| applier.apply_all(section.operations, section.reference));
        }))
    }
}

/// The encoding of the staged lists: nodes of 8 KB, without compression.
fn list_limits() -> Limits {
    Limits::new(-2, 0)
}

/// An item of a staged list, from the file if the list has only a reference.
fn resolved<'a>(item: &'a [u8], spool: Option<&Spool>) -> Cow<'a, [u8]> {
    spool
        .zip(spool::reference(item))
        .map_or(item.into(), |(spool, (offset, length))| spool.item(offset, length).into())
}

/// How much the first items of a staged list have in the file.
fn spooled_bytes(entry: EntryRef<'_>) -> usize {
    let Value::Object(ObjectRef::List(list)) = entry.value() else { return 0 };
    let mut bytes = 0_usize;
    list.take(End::Front, 0, 64, |item| {
        bytes =
            bytes.saturating_add(spool::reference(item.text(&mut itoa::Buffer::new())).map_or(0, |it| it.1));
    });
    bytes.min(STEP_BYTES)
}

/// Reads an item of a staged list, as [`Store::stage`] has written it.
fn section<'a>(db: usize, key: &'a [u8], item: &'a [u8]) -> Option<Section<'a>> {
    let mut input = Input(item);
    Some(Section { db, key, reference: input.whole_dot()?, operations: input.0 })
}
