//! The metadata are a second keyspace, whose databases are called *tables* here. So they have snapshots, lazy freeing,
//! defragmentation and a count of their memory without code of their own.

use seawall_data::keyspace::{
    Database, Entry, EntryRef, Expiry, Hash, Hasher, Key, Keyspace, Kind as Type, NewValue, Place, Removed,
    Value, is_large,
};

use super::definitions::Definitions;
use super::head::{Head, Part};
use super::packed::Numbers;
use super::stored::Stored;
use crate::format::codec::{Buffer, Input, Output};
use crate::format::kind::PartKind;
use crate::vector::Vector;

/// For each part whose head does not have them: a hash from elements to their values and sums.
pub const CELLS: usize = 0;
/// For each list: a sorted set of its positions. Their ranks are the indexes of the list.
pub const POSITIONS: usize = 1;
/// For each part that has lost a conflict of types: its value.
pub const HIDDEN: usize = 2;
/// For each element: its resets. A key that has only a TTL is listed here too.
pub const TOMBSTONES: usize = 3;
/// For each key: a list of the operations that a merge has for it.
pub const STAGED: usize = 4;
/// From here on, for each database: the heads, under the names of their keys.
pub const HEADS: usize = 5;

/// An encoded [`Address`] with its hash: the key of an entry in the tables that all databases share.
pub struct Name {
    bytes: Buffer,
    place: Place,
}

impl Name {
    #[inline]
    pub fn key(&self) -> Key<'_> {
        self.place.key(&self.bytes)
    }
}

/// Names an element. With an empty `element` it names a part, and with [`PartKind::Ttl`] a key.
#[derive(Clone, Copy)]
pub struct Address<'a> {
    pub db: usize,
    pub key: &'a [u8],
    pub kind: PartKind,
    pub element: &'a [u8],
}

impl<'a> Address<'a> {
    /// The address of a key's part of one type.
    #[inline]
    pub fn of(db: usize, key: &'a [u8], kind: PartKind) -> Address<'a> {
        Address { db, key, kind, element: b"" }
    }

    /// Appends the bytes that [`Address::parse`] reads. The element comes last, so it needs no length.
    #[inline]
    pub fn write(self, out: &mut impl Output) {
        out.number(self.db as u64);
        out.text(self.key);
        out.byte(self.kind as u8);
        if !self.element.is_empty() {
            out.raw(self.element);
        }
    }

    /// Reads the key of an entry in a shared table. `None` if it is damaged.
    pub fn parse(bytes: &'a [u8]) -> Option<Address<'a>> {
        let input = &mut Input(bytes);
        Some(Address {
            db: input.size()?,
            key: input.text()?,
            kind: PartKind::read(input)?,
            element: input.0,
        })
    }
}

/// All tables. The constants of this file are their numbers.
pub struct Tables {
    pub all: Keyspace,
    /// Large values that were removed. The engine frees them in slices.
    pub garbage: Vec<Removed>,
    pub numbers: Numbers,
    /// Covers each batch that may have extended the TTL of a key here.
    pub extensions: Vector,
    pub definitions: Definitions,
}

impl Tables {
    pub fn new(databases: usize, hasher: Hasher) -> Tables {
        let (garbage, numbers, extensions, definitions) = Default::default();
        Tables { all: Keyspace::new(HEADS + databases, hasher), garbage, numbers, extensions, definitions }
    }

    /// Encodes and hashes an address.
    #[inline]
    pub fn name(&self, address: Address<'_>) -> Name {
        let mut bytes = Buffer::new();
        address.write(&mut bytes);
        Name { place: self.all.hasher().key(&bytes).place(), bytes }
    }

    /// The value of an entry that is a string. Empty if there is no entry.
    #[inline]
    pub fn bytes(&self, table: usize, key: &Key<'_>) -> &[u8] {
        self.all.databases[table].get(key).map_or(b"", bytes_of)
    }

    /// Sets an entry to a string. Empty bytes remove the entry.
    #[inline]
    pub fn set_bytes(&mut self, table: usize, key: &Key<'_>, bytes: &[u8]) {
        match bytes {
            [] => self.remove(table, key),
            _ => put(self.all.databases[table].entry(key), NewValue::Bytes(bytes), Expiry::Keep, 0),
        }
    }

    /// Makes `head` that of a key. `database` has the key's real value.
    #[inline]
    pub fn load_head(&self, head: &mut Head, database: &Database, db: usize, key: &Key<'_>) {
        head.load(self.bytes(HEADS + db, key), &self.numbers, || database.get(key)?.expiry());
    }

    /// A copy of a key's head, for reading. It is empty for a key without cells.
    pub fn head(&self, database: &Database, db: usize, key: &Key<'_>) -> Head {
        let mut head = Head::default();
        self.load_head(&mut head, database, db, key);
        head
    }

    /// The stored cells of a key's part.
    pub fn stored<'a>(&'a self, db: usize, key: &[u8], part: &'a Part) -> Stored<'a> {
        let name = part.uses_table().then(|| self.name(Address::of(db, key, part.kind)));
        self.stored_as(name.as_ref(), part)
    }

    /// [`Tables::stored`] with the name of the part, if it uses the table.
    #[inline]
    pub fn stored_as<'a>(&'a self, name: Option<&Name>, part: &'a Part) -> Stored<'a> {
        let table = name.and_then(|name| self.object::<Hash>(CELLS, name));
        Stored { kind: part.kind, base: part.base, in_head: &part.cells, table, numbers: &self.numbers }
    }

    /// The value of an entry that is a collection of the type `T`. `None` if there is no such entry.
    #[inline]
    pub fn object<T: Type>(&self, table: usize, name: &Name) -> Option<T::Ref<'_>> {
        let Value::Object(object) = self.all.databases[table].get(&name.key())?.value() else { return None };
        T::of(object)
    }

    /// Changes the collection in an entry, as the function [`edit`] does.
    #[inline]
    pub fn edit<T: Type + Default>(&mut self, table: usize, name: &Name, change: impl FnOnce(&mut T)) {
        edit(&mut self.all.databases[table], &name.key(), 0, change);
    }

    /// Removes an entry, if there is one.
    pub fn remove(&mut self, table: usize, key: &Key<'_>) {
        let removed = self.all.databases[table].remove(key);
        self.discard(removed);
    }

    /// Frees a small value at once, and keeps a large one for the engine, since freeing that would stall all clients.
    pub fn discard(&mut self, removed: Option<Removed>) {
        self.garbage.extend(removed.filter(is_large));
    }
}

/// The string in an entry of the tables. None is stored as an integer, since each has a byte that is no digit.
#[inline]
pub fn bytes_of(entry: EntryRef<'_>) -> &[u8] {
    if let Value::Bytes(bytes) = entry.value() { bytes } else { b"" }
}

/// Stores a value in an entry, whether that exists or not. `clock` is the access clock of a new one.
#[inline]
pub fn put(entry: Entry<'_>, value: NewValue<'_>, expiry: Expiry, clock: u32) {
    match entry {
        Entry::Occupied(mut occupied) => drop(occupied.set(value, expiry)),
        Entry::Vacant(vacant) => vacant.insert(value, expiry.after(None), clock),
    }
}

/// Changes a collection, which begins empty if it is missing. An empty one is removed. True if it exists afterwards.
#[inline]
pub fn edit<T: Type + Default>(
    database: &mut Database,
    key: &Key<'_>,
    clock: u32,
    change: impl FnOnce(&mut T),
) -> bool {
    let stays = |value: &mut T| {
        change(value);
        !value.is_gone()
    };
    match database.entry(key) {
        Entry::Occupied(mut occupied) => {
            let is_emptied = occupied.edit(stays) == Some(false);
            if is_emptied {
                drop(occupied.remove());
            }
            !is_emptied
        }
        Entry::Vacant(vacant) => {
            let mut value = T::default();
            let has_elements = stays(&mut value);
            if has_elements {
                vacant.insert(NewValue::Object(value.into_object()), None, clock);
            }
            has_elements
        }
    }
}
