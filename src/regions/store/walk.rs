//! Walks through all cells in slices, while writes go on. A cell that is there throughout is shown at least once.
//!
//! Both ends of a merge walk so: the sender to send its cells or their hashes, and the reader to find its own cells that
//! the sender has deleted. A walk takes the heads of each database, and then the resets. A *simple string* has one cell
//! for its value and one for its TTL, both from one write. Most keys are such strings, so they have a short way.

use seawall_base::tuned;
use seawall_data::keyspace::{EntryRef, Key, Keyspace};
use xxhash_rust::xxh3::xxh3_128_with_seed;

use super::head::{Head, Simple};
use super::state::Store;
pub(crate) use super::tables::Address;
use super::tables::{HEADS, TOMBSTONES, bytes_of};
use super::values::{self, Place};
use super::view::{Cursor, View};
use crate::format::cell::{Cell, Kind, Payload};
use crate::format::codec::{Buffer, Dot};
use crate::format::kind::PartKind;

/// A slice shows about this many bytes. Each cell and each step count as [`CELL_BYTES`] more.
const SLICE_BYTES: usize = 128 << 10;
const CELL_BYTES: usize = 64;

/// Gets the cells of a [`Walk`].
pub trait Visitor {
    /// Gets one cell of the element at this address.
    fn on_cell(&mut self, address: Address<'_>, cell: Cell<'_>);

    /// Whether the visitor needs the payload of a simple string with this dot, and so [`Visitor::on_string`]. Otherwise
    /// [`Visitor::on_dot_of_string`] is called, which spares the lookup of the key.
    fn wants_string(&self, _dot: Dot) -> bool {
        false
    }

    /// Gets both cells of a simple string, with its value and its expiry.
    fn on_string(&mut self, _db: usize, _key: &[u8], _dot: Dot, _payload: Payload<'_>) {}

    /// Is called before each step within a part.
    fn on_part(&mut self) {}

    /// Is called if all cells of a part have been shown in one step, since the last [`Visitor::on_part`].
    fn on_whole_part(&mut self, _address: Address<'_>) {}

    /// Gets the dot of a simple string. By default it shows both cells, without their payloads.
    fn on_dot_of_string(&mut self, db: usize, key: &[u8], dot: Dot) {
        [PartKind::Ttl, PartKind::String]
            .into_iter()
            .for_each(|it| self.on_cell(Address::of(db, key, it), Cell::shown(dot)));
    }
}

impl<F: FnMut(Address<'_>, Cell<'_>)> Visitor for F {
    fn on_cell(&mut self, address: Address<'_>, cell: Cell<'_>) {
        self(address, cell);
    }
}

/// Names cells by hashes, which are the same on each server with the same seed.
#[derive(Default)]
pub struct CellHasher {
    seed: u64,
    scratch: Vec<u8>,
}

impl CellHasher {
    pub fn new(seed: u64) -> CellHasher {
        CellHasher { seed, scratch: Vec::new() }
    }

    /// One hash that stands for both cells of a simple string. The element of a string has an empty name, so with the
    /// name `+` no single cell has this hash.
    pub fn hash_of_string(&mut self, db: usize, key: &[u8], dot: Dot) -> u128 {
        self.hash(Address { db, key, kind: PartKind::String, element: b"+" }, &Cell::shown(dot))
    }

    /// A hash that stands for a part which has been compared as a whole. No cell has the dot 0, so none has this hash.
    pub fn hash_of_part(&mut self, address: Address<'_>) -> u128 {
        self.hash(Address { element: b"", ..address }, &Cell::shown(Dot::default()))
    }

    /// The hash of a cell's address and ID. The payload does not count, since a dot is never used for two.
    pub fn hash(&mut self, address: Address<'_>, cell: &Cell<'_>) -> u128 {
        self.scratch.clear();
        cell.id().write(&mut self.scratch, Dot::default());
        address.write(&mut self.scratch);
        xxh3_128_with_seed(&self.scratch, self.seed)
    }
}

/// The place of a walk between its slices.
#[derive(Default)]
pub struct Walk {
    /// The database of the next bucket. The tombstones follow the last one.
    db: usize,
    /// The cursor of SCAN for the next bucket.
    cursor: u64,
    /// The keys of the last bucket that are not done. The walk is within the last of them.
    keys: Vec<(usize, Vec<u8>)>,
    /// The index in [`PartKind::ALL`] of the part within which the walk is.
    kind: usize,
    /// The place within that part.
    within: Cursor,
    /// The head of that key. It is loaded for each step, and kept for its allocations.
    head: Head,
    /// The work of the present slice.
    shown_bytes: usize,
}

impl Walk {
    /// Shows the next cells. False if they were the last.
    pub fn slice(&mut self, store: &Store, keyspace: &Keyspace, visitor: &mut impl Visitor) -> bool {
        self.shown_bytes = 0;
        while self.shown_bytes < tuned!(SLICE_BYTES, 200..=4000) && self.db <= store.databases() {
            self.shown_bytes += CELL_BYTES;
            if self.keys.is_empty() {
                self.next_bucket(store, keyspace, visitor)
            } else {
                self.step_in_key(store, keyspace, visitor)
            }
        }
        self.db <= store.databases()
    }

    /// Takes the next bucket of heads, or after the last database the next bucket of tombstones.
    fn next_bucket(&mut self, store: &Store, keyspace: &Keyspace, visitor: &mut impl Visitor) {
        let tables = &store.tables.all.databases;
        self.cursor = match tables.get(HEADS + self.db) {
            Some(heads) => heads.scan(self.cursor, |head| self.on_head(head, keyspace, visitor)),
            None => tables[TOMBSTONES].scan(self.cursor, |entry| self.on_tombstone(entry, visitor)),
        };
        self.db += usize::from(self.cursor == 0);
    }

    /// Shows the resets of an entry of the table of tombstones.
    fn on_tombstone(&mut self, entry: EntryRef<'_>, visitor: &mut impl Visitor) {
        let Some(address) = Address::parse(entry.key()) else { return };
        // A key that has only a TTL is just listed here. Its cells were shown with its head.
        if address.kind == PartKind::Ttl {
            return;
        }
        self.shown_bytes += entry.plain_memory_bytes();
        Cell::all(bytes_of(entry), Dot::default()).for_each(|cell| visitor.on_cell(address, cell));
    }

    /// Shows a simple string at once. Any other key may be large, so it is put on the list for [`Walk::step_in_key`].
    fn on_head(&mut self, head: EntryRef<'_>, keyspace: &Keyspace, visitor: &mut impl Visitor) {
        let (db, key, room) = (self.db, head.key(), &mut Buffer::new());
        let Some(Simple { dot, expiry }) = Simple::parse(bytes_of(head)) else {
            return self.keys.push((db, key.to_vec()));
        };
        self.shown_bytes += CELL_BYTES + key.len();
        if !visitor.wants_string(dot) {
            return visitor.on_dot_of_string(db, key, dot);
        }
        let entry = keyspace.databases[db].get(&keyspace.hasher().key(key));
        match entry.and_then(|it| values::read(it.value(), Place::Name(b""), room)) {
            Some(Payload { bytes, .. }) if bytes.len() <= SLICE_BYTES => {
                self.shown_bytes += bytes.len();
                visitor.on_string(db, key, dot, Payload::timed(bytes, expiry));
            }
            // Each large string gets a slice of its own.
            _ => self.keys.push((db, key.to_vec())),
        }
    }

    /// Shows the next cells of the last key on the list, until a part needs another step. It takes the key from the list
    /// after its last part.
    fn step_in_key(&mut self, store: &Store, keyspace: &Keyspace, visitor: &mut impl Visitor) {
        let Some(&(db, ref name)) = self.keys.last() else { return };
        let key = keyspace.hasher().key(name);
        // The key may have changed since the last step.
        store.tables.load_head(&mut self.head, &keyspace.databases[db], db, &key);
        let view = store.view(keyspace, &self.head, db, key);
        while let Some(&kind) = PartKind::ALL.get(self.kind) {
            let is_first = self.within == Cursor::default();
            visitor.on_part();
            let has_more = view.step(kind, &mut self.within, &mut |element, cell| {
                self.shown_bytes +=
                    CELL_BYTES + name.len() + element.len() + cell.payload().map_or(0, |it| it.bytes.len());
                visitor.on_cell(Address { db, key: name, kind, element }, cell);
            });
            if has_more {
                return;
            }
            if is_first {
                visitor.on_whole_part(Address::of(db, name, kind));
            }
            (self.kind, self.within) = (self.kind + 1, Cursor::default());
        }
        self.keys.pop();
        self.kind = 0;
    }
}

impl Store {
    fn view<'a>(&'a self, keyspace: &'a Keyspace, head: &'a Head, db: usize, key: Key<'a>) -> View<'a> {
        View { tables: &self.tables, head, database: &keyspace.databases[db], db, key }
    }

    /// Shows all values and sums of a part in one go.
    pub(crate) fn visit_part(&self, keyspace: &Keyspace, part: Address<'_>, visitor: &mut impl Visitor) {
        let key = keyspace.hasher().key(part.key);
        let head = self.tables.head(&keyspace.databases[part.db], part.db, &key);
        self.view(keyspace, &head, part.db, key)
            .each_cell(part.kind, &mut |element, cell| visitor.on_cell(Address { element, ..part }, cell));
    }

    /// A hash of all cells, which is equal on servers that have the same ones. It takes time in proportion to all of
    /// them.
    pub fn fingerprint(&self, keyspace: &Keyspace) -> u64 {
        let (mut walk, mut hasher, mut sum) = (Walk::default(), CellHasher::default(), 0_u64);
        let mut add =
            |address: Address<'_>, cell: Cell<'_>| sum = sum.wrapping_add(hasher.hash(address, &cell) as u64);
        while walk.slice(self, keyspace, &mut add) {}
        sum
    }

    /// [`Store::fingerprint`] for the TTL and the shown type of one key, without resets.
    pub fn fingerprint_of(&self, keyspace: &Keyspace, db: usize, key: &Key<'_>) -> u64 {
        let (head, mut hasher, mut sum) =
            (self.tables.head(&keyspace.databases[db], db, key), CellHasher::default(), 0_u64);
        for kind in head.shown.into_iter().chain([PartKind::Ttl]) {
            self.view(keyspace, &head, db, *key).each_cell(kind, &mut |element, cell| {
                sum = sum
                    .wrapping_add(hasher.hash(Address { db, key: key.bytes, kind, element }, &cell) as u64);
            });
        }
        sum
    }

    /// [`Store::explain_parts`] with the types of the first format.
    pub fn explain(
        &self,
        keyspace: &Keyspace,
        key: (usize, &Key<'_>),
        only: Option<&[u8]>,
        mut each: impl FnMut(Kind, &[u8], Cell<'_>) -> bool,
    ) {
        self.explain_parts(keyspace, key, only, |kind, element, cell| each(kind.into(), element, cell));
    }

    /// Shows the cells of a key for REGION EXPLAIN, or with `only` those of one element. Once `each` has returned false,
    /// it shows only the rest of that step, and one step of each further type. Resets are shown only for a string and for
    /// a single element, since they cannot be looked up by their key alone.
    #[doc(hidden)]
    pub fn explain_parts(
        &self,
        keyspace: &Keyspace,
        (db, key): (usize, &Key<'_>),
        only: Option<&[u8]>,
        mut each: impl FnMut(PartKind, &[u8], Cell<'_>) -> bool,
    ) {
        let head = self.tables.head(&keyspace.databases[db], db, key);
        let (view, mut goes_on) = (self.view(keyspace, &head, db, *key), true);
        for kind in PartKind::ALL {
            let mut show = |name: &[u8], cell: Cell<'_>| goes_on = each(kind, name, cell);
            match only {
                Some(element) if kind.is_collection() => explain_element(view, kind, element, &mut show),
                Some(_) => {}
                None if kind == PartKind::String => explain_element(view, kind, b"", &mut show),
                None => {
                    let cursor = &mut Cursor::default();
                    while view.step(kind, cursor, &mut |name, cell| goes_on = each(kind, name, cell))
                        && goes_on
                    {}
                }
            }
        }
    }
}

/// Shows the values and sums of one element if it exists, and then its resets, which a deleted one may have too.
fn explain_element(view: View<'_>, kind: PartKind, element: &[u8], each: super::view::EachCell<'_>) {
    let room = &mut Buffer::new();
    let payload = view.value(kind).and_then(|value| values::read(value, Place::of(kind, element), room));
    if let Some((part, payload)) = view.head.part(kind).zip(payload) {
        view.with_cells(part, each)(element, payload);
    }
    let name = view.tables.name(Address { db: view.db, key: view.key.bytes, kind, element });
    Cell::all(view.tables.bytes(TOMBSTONES, &name.key()), Dot::default())
        .for_each(|cell| each(element, cell));
}
