//! Walks through all cells in slices, while writes go on. A cell that is there throughout is shown at least once.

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

/// A slice shows about this many bytes. Each cell and each step count as [`CELL_BYTES`] more.
const SLICE_BYTES: usize = 128 << 10;
const CELL_BYTES: usize = 64;

pub trait Visitor {
    fn on_cell(&mut self, address: Address<'_>, cell: Cell<'_>);

    /// Whether it wants a simple string with this dot in one call. Otherwise [`Visitor::on_dot_of_string`] is called.
    fn wants_string(&self, _dot: Dot) -> bool {
        false
    }

    fn on_string(&mut self, _db: usize, _key: &[u8], _dot: Dot, _payload: Payload<'_>) {}

    /// The cells of a part are about to be shown.
    fn on_part(&mut self) {}

    /// They have all been shown in one step.
    fn on_whole_part(&mut self, _address: Address<'_>) {}

    /// The two cells of a simple string, without their payloads.
    fn on_dot_of_string(&mut self, db: usize, key: &[u8], dot: Dot) {
        [Kind::Ttl, Kind::String]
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

    /// One hash for both cells of a simple string. No element of a string has this name.
    pub fn hash_of_string(&mut self, db: usize, key: &[u8], dot: Dot) -> u128 {
        self.hash(Address { db, key, kind: Kind::String, element: b"+" }, &Cell::shown(dot))
    }

    /// Stands for a part that has been compared as a whole. No cell has this dot.
    pub fn hash_of_part(&mut self, address: Address<'_>) -> u128 {
        self.hash(Address { element: b"", ..address }, &Cell::shown(Dot::default()))
    }

    pub fn hash(&mut self, address: Address<'_>, cell: &Cell<'_>) -> u128 {
        self.scratch.clear();
        cell.id().write(&mut self.scratch, Dot::default());
        address.write(&mut self.scratch);
        xxh3_128_with_seed(&self.scratch, self.seed)
    }
}

#[derive(Default)]
pub struct Walk {
    /// The database of the next bucket. The tombstones follow the last one.
    db: usize,
    cursor: u64,
    /// The keys of the last bucket that are not done. `kind` and `within` are the place in the last of them.
    keys: Vec<(usize, Vec<u8>)>,
    kind: usize,
    within: Cursor,
    head: Head,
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

    fn next_bucket(&mut self, store: &Store, keyspace: &Keyspace, visitor: &mut impl Visitor) {
        let tables = &store.tables.all.databases;
        self.cursor = match tables.get(HEADS + self.db) {
            Some(heads) => heads.scan(self.cursor, |head| self.on_head(head, keyspace, visitor)),
            None => tables[TOMBSTONES].scan(self.cursor, |entry| self.on_tombstone(entry, visitor)),
        };
        self.db += usize::from(self.cursor == 0);
    }

    fn on_tombstone(&mut self, entry: EntryRef<'_>, visitor: &mut impl Visitor) {
        let Some(address) = Address::parse(entry.key()).filter(|it| it.kind != Kind::Ttl) else { return };
        self.shown_bytes += entry.memory_bytes();
        Cell::all(bytes_of(entry), Dot::default()).for_each(|cell| visitor.on_cell(address, cell));
    }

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
                visitor.on_string(db, key, dot, Payload { bytes, expiry });
            }
            // Each large string gets a slice of its own.
            _ => self.keys.push((db, key.to_vec())),
        }
    }

    fn step_in_key(&mut self, store: &Store, keyspace: &Keyspace, visitor: &mut impl Visitor) {
        let Some(&(db, ref name)) = self.keys.last() else { return };
        let key = keyspace.hasher().key(name);
        self.head.load(store.tables.bytes(HEADS + db, &key));
        let view = store.view(keyspace, &self.head, db, key);
        while let Some(&kind) = Kind::ALL.get(self.kind) {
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

    /// Shows the values and sums of a part.
    pub(crate) fn visit_part(&self, keyspace: &Keyspace, part: Address<'_>, visitor: &mut impl Visitor) {
        let key = keyspace.hasher().key(part.key);
        let head = self.tables.head(part.db, &key);
        self.view(keyspace, &head, part.db, key)
            .each_cell(part.kind, &mut |element, cell| visitor.on_cell(Address { element, ..part }, cell));
    }

    /// Equal on servers that have the same cells. It takes time in proportion to all of them.
    pub fn fingerprint(&self, keyspace: &Keyspace) -> u64 {
        let (mut walk, mut hasher, mut sum) = (Walk::default(), CellHasher::default(), 0_u64);
        let mut add =
            |address: Address<'_>, cell: Cell<'_>| sum = sum.wrapping_add(hasher.hash(address, &cell) as u64);
        while walk.slice(self, keyspace, &mut add) {}
        sum
    }

    /// [`Store::fingerprint`] for the TTL and the shown type of one key.
    pub fn fingerprint_of(&self, keyspace: &Keyspace, db: usize, key: &Key<'_>) -> u64 {
        let (head, mut hasher, mut sum) = (self.tables.head(db, key), CellHasher::default(), 0_u64);
        for kind in head.shown.into_iter().chain([Kind::Ttl]) {
            self.view(keyspace, &head, db, *key).each_cell(kind, &mut |element, cell| {
                sum = sum
                    .wrapping_add(hasher.hash(Address { db, key: key.bytes, kind, element }, &cell) as u64);
            });
        }
        sum
    }

    /// Shows the cells of a key, or of one element, until `each` returns false. Only a single element comes with its resets.
    pub fn explain(
        &self,
        keyspace: &Keyspace,
        (db, key): (usize, &Key<'_>),
        only: Option<&[u8]>,
        mut each: impl FnMut(Kind, &[u8], Cell<'_>) -> bool,
    ) {
        let head = self.tables.head(db, key);
        let (view, mut goes_on) = (self.view(keyspace, &head, db, *key), true);
        for kind in Kind::ALL.into_iter().filter(|kind| only.is_none() || kind.is_collection()) {
            let cursor = &mut Cursor::default();
            match only.or(Some(&b""[..]).filter(|_| kind == Kind::String)) {
                Some(element) => {
                    explain_element(view, kind, element, &mut |name, cell| goes_on = each(kind, name, cell))
                }
                None => {
                    while view.step(kind, cursor, &mut |name, cell| goes_on = each(kind, name, cell))
                        && goes_on
                    {}
                }
            }
        }
    }
}

fn explain_element(view: View<'_>, kind: Kind, element: &[u8], each: super::view::EachCell<'_>) {
    let room = &mut Buffer::new();
    let payload = view.value(kind).and_then(|value| values::read(value, Place::Name(element), room));
    if let Some((part, payload)) = view.head.part(kind).zip(payload) {
        view.with_cells(part, each)(element, payload);
    }
    let name = view.tables.name(Address { db: view.db, key: view.key.bytes, kind, element });
    Cell::all(view.tables.bytes(TOMBSTONES, &name.key()), Dot::default())
        .for_each(|cell| each(element, cell));
}
