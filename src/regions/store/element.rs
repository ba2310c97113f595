//! Reads and writes the stored cells of one key. Its real value is left to the caller.
//!
//! The values and sums of a string or document stand in the key's head, and most of a collection in the table `CELLS`.
//! Resets stand in the table `TOMBSTONES`, because they outlive the key. Most elements of a collection have one cell,
//! which is *implied*: it is not stored, since the real value has its payload, and the part or the position has its dot.

use seawall_data::keyspace::{Database, Expiry, Growth, Hash, Key, SortedSet, SortedSetRef};
use seawall_data::types::sorted_set::Limits;

use super::head::{Head, Part};
use super::packed::Numbers;
use super::state::Store;
use super::stored::{self, SHORT_LIST_BYTES_MAX, Stored};
use super::tables::{Address, CELLS, HEADS, HIDDEN, Name, POSITIONS, TOMBSTONES, Tables};
use crate::format::cell::{Cell, Cells, Content};
use crate::format::codec::{Buffer, Dot};
use crate::format::kind::PartKind;
use crate::format::position;

/// The limits of a listpack in the tables. Each write searches it twice.
const LISTPACK_ENTRIES_MAX: usize = 32;
const LISTPACK_BYTES_MAX: usize = 128;
/// A real value is a listpack up to about this size. Beside it, a hash table of cells would take three times as much.
const LISTPACK_CELLS_MAX: usize = 128;
const SCRATCH_KEPT_BYTES: usize = 4096;

/// The dot of an element that exists and has no stored cells. The position of a list's element contains it. In other
/// collections it is that of the write that has made the part.
#[inline]
pub fn implied_dot(part: &Part, element: &[u8]) -> Dot {
    if part.kind == PartKind::List { position::dot_of(element) } else { part.base }
}

/// The positions of a list that is about to get another key.
#[derive(Default)]
pub struct Positions(pub(super) Vec<Buffer>);

/// A copy of what is stored for an element.
pub struct Element<'a> {
    pub kind: PartKind,
    pub name: &'a [u8],
    /// The dot of its implied cell, if it is in a collection and has no stored cells. Only the real value tells whether
    /// it then exists.
    pub implied: Option<Dot>,
    /// The dot relative to which `stored` is encoded.
    base: Dot,
    /// Its encoded values and sums.
    stored: Buffer,
    /// Its encoded resets.
    resets: Vec<u8>,
}

impl Element<'_> {
    /// Appends all cells of the element, with its resets. The implied cell is among them only if the element `exists`.
    #[inline]
    pub fn read_cells<'c>(&'c self, exists: bool, numbers: &Numbers, cells: &mut Cells<'c>) {
        if exists && let Some(dot) = self.implied {
            cells.push(Cell::shown(dot));
        }
        numbers.cells(&self.stored, self.base).for_each(|cell| cells.push(cell));
        Cell::all(&self.resets, Dot::default()).for_each(|cell| cells.push(cell));
    }
}

/// A key whose cells are being changed. Its head is stored when this is dropped.
pub struct OpenKey<'a> {
    pub tables: &'a mut Tables,
    pub head: &'a mut Head,
    pub db: usize,
    pub key: Key<'a>,
    /// Whether it may get what only the second format has.
    pub has_format_2: bool,
    pub has_format_3: bool,
    scratch: &'a mut Vec<u8>,
    /// Whether the key was listed among the tombstones when it was opened.
    had_only_ttl: bool,
    /// The name of the part that was used last, since hashing it is costly.
    named: Option<(PartKind, Name)>,
}

impl<'a> OpenKey<'a> {
    /// Loads the head of a key, whose real value is in `database`. That of an unknown key is empty.
    #[inline]
    pub fn new(store: &'a mut Store, database: &Database, db: usize, key: Key<'a>) -> OpenKey<'a> {
        let Store { tables, head, scratch, vector, .. } = store;
        tables.load_head(head, database, db, &key);
        let (had_only_ttl, has_format_2) = (head.has_only_ttl(), vector.has_format_2());
        OpenKey {
            had_only_ttl,
            has_format_2,
            has_format_3: vector.format() >= 3,
            tables,
            head,
            db,
            key,
            scratch,
            named: None,
        }
    }

    /// The name of an element of this key in the tables. With an empty `element`, it names the part of that type.
    pub fn name(&self, kind: PartKind, element: &[u8]) -> Name {
        self.tables.name(Address { db: self.db, key: self.key.bytes, kind, element })
    }

    /// Lends three things together: the tables, the name of this key's part of a type in them, and the bytes that were
    /// encoded last.
    #[inline]
    fn of_part(&mut self, kind: PartKind) -> (&mut Tables, &Name, &[u8]) {
        let name = named(&mut self.named, self.tables, Address::of(self.db, self.key.bytes, kind));
        (self.tables, name, self.scratch)
    }

    /// The stored cells of the key's part of a type. `None` if it has no such part.
    #[inline]
    pub fn stored(&mut self, kind: PartKind) -> Option<Stored<'_>> {
        let (part, address) = (self.head.part(kind)?, Address::of(self.db, self.key.bytes, kind));
        let name = part.uses_table().then(|| named(&mut self.named, self.tables, address));
        Some(self.tables.stored_as(name, part))
    }

    /// Copies what is stored for an element, so that the tables may change while its cells are in use.
    #[inline]
    pub fn load<'n>(&mut self, kind: PartKind, name: &'n [u8]) -> Element<'n> {
        let resets = self.resets(kind, name);
        let (base, stored) =
            self.stored(kind).map(|it| (it.base, Buffer::from(it.bytes(name)))).unwrap_or_default();
        let part = self.head.part(kind).filter(|_| stored.is_empty() && kind.lists(name));
        Element { kind, name, implied: part.map(|part| implied_dot(part, name)), base, stored, resets }
    }

    /// The encoded resets of an element.
    #[inline]
    fn resets(&self, kind: PartKind, name: &[u8]) -> Vec<u8> {
        // There are seldom any tombstones, and this spares each write the hashing of a name.
        if self.tables.all.databases[TOMBSTONES].is_empty() {
            return Vec::new();
        }
        self.tables.bytes(TOMBSTONES, &self.name(kind, name).key()).to_vec()
    }

    /// Replaces the cells of an element. If there are values or sums among them, their part must exist.
    pub fn save(&mut self, element: &Element<'_>, cells: &[Cell<'_>]) {
        self.save_resets(element, cells);
        let Some(part) = self.head.part_mut(element.kind) else { return };
        let live = cells.iter().filter(|cell| cell.reset_sum().is_none());
        live.clone().for_each(|cell| part.note(cell));
        self.scratch.clear();
        let is_implied = |cell: &Cell<'_>| {
            matches!(cell.content, Content::Shown) && cell.dot == implied_dot(part, element.name)
        };
        match element.kind.lists(element.name) && live.clone().all(is_implied) {
            true => {}
            false if self.has_format_2 => self.tables.numbers.pack(live, part.base, self.scratch),
            false => live.for_each(|cell| cell.write(self.scratch, part.base)),
        }
        if !element.kind.is_collection() {
            part.cells = Buffer::from(&self.scratch[..]);
        } else if !self.scratch.is_empty() || !element.stored.is_empty() {
            // If nothing was stored and nothing is to be, the table is not looked at.
            self.save_in_collection(element);
        }
    }

    /// Stores the bytes that were encoded last as the cells of an element of a collection. No bytes remove its entry.
    fn save_in_collection(&mut self, Element { kind, name, .. }: &Element<'_>) {
        let may_have_list =
            self.has_format_2 && matches!(kind, PartKind::Hash | PartKind::Set | PartKind::SortedSet);
        if !may_have_list || self.stored(*kind).is_some_and(|it| it.table.is_some()) {
            let (tables, part, bytes) = self.of_part(*kind);
            return save_in_table(tables, part, name, bytes);
        }
        let Some(part) = self.head.part_mut(*kind) else { return };
        part.cells = stored::with_entry(&part.cells, &self.tables.numbers, name, self.scratch);
        if part.cells.len() > SHORT_LIST_BYTES_MAX {
            let list = std::mem::take(&mut part.cells);
            let (tables, part, _) = self.of_part(*kind);
            for entry in Vec::from_iter(stored::entries(&list, &tables.numbers)) {
                save_in_table(tables, part, &entry.name(), entry.cells);
            }
        }
    }

    /// Stores the resets among `cells` in place of those that the element had.
    #[inline]
    fn save_resets(&mut self, element: &Element<'_>, cells: &[Cell<'_>]) {
        self.scratch.clear();
        cells
            .iter()
            .filter(|it| it.reset_sum().is_some())
            .for_each(|it| it.write(self.scratch, Dot::default()));
        if !self.scratch.is_empty() || !element.resets.is_empty() {
            let name = self.name(element.kind, element.name);
            self.tables.set_bytes(TOMBSTONES, &name.key(), self.scratch);
        }
    }

    /// Forgets a part with its values and sums, and its value if that is hidden. Its resets stay. A real value in the
    /// keyspace is the caller's to remove.
    pub fn drop_part(&mut self, kind: PartKind) {
        self.head.parts.retain(|part| part.kind != kind);
        if self.head.shown == Some(kind) {
            self.head.shown = None;
        } else {
            self.remove_from(HIDDEN, kind);
        }
        if kind.is_collection() {
            self.remove_from(CELLS, kind);
        }
        if kind == PartKind::List {
            self.remove_from(POSITIONS, kind);
        }
    }

    /// Removes the entry of this key's part of a type from a table.
    fn remove_from(&mut self, table: usize, kind: PartKind) {
        let (tables, part, _) = self.of_part(kind);
        tables.remove(table, &part.key());
    }

    /// The positions of the key's list, in the order of its elements. `None` if it has no list.
    pub fn positions(&mut self) -> Option<SortedSetRef<'_>> {
        let (tables, part, _) = self.of_part(PartKind::List);
        tables.object::<SortedSet>(POSITIONS, part)
    }

    /// Adds a position to the key's list, or removes it. All have the score 0, so they sort by their bytes.
    pub fn set_position(&mut self, position: &[u8], exists: bool) {
        let (tables, part, _) = self.of_part(PartKind::List);
        let hash_key = tables.all.hasher().hash_key();
        let limits =
            Limits { entries: LISTPACK_ENTRIES_MAX as u64, value_bytes: LISTPACK_BYTES_MAX as u64, hash_key };
        tables.edit(POSITIONS, part, |set: &mut SortedSet| match exists {
            true => _ = set.set(position, 0.0, &limits),
            false => _ = set.remove(position),
        });
    }
}

/// The name of a part in the tables. `last` has the one that was used last.
#[inline]
fn named<'n>(last: &'n mut Option<(PartKind, Name)>, tables: &Tables, part: Address<'_>) -> &'n Name {
    last.take_if(|(kind, _)| *kind != part.kind);
    &last.get_or_insert_with(|| (part.kind, tables.name(part))).1
}

fn save_in_table(tables: &mut Tables, part: &Name, element: &[u8], cells: &[u8]) {
    let hash_key = tables.all.hasher().hash_key();
    let growth = Growth { fields_max: LISTPACK_CELLS_MAX, text_bytes_max: LISTPACK_BYTES_MAX, hash_key };
    tables.edit(CELLS, part, |hash: &mut Hash| match cells {
        [] => _ = hash.remove(element),
        _ => _ = hash.set(element, cells, Expiry::Keep, growth),
    });
}

impl Drop for OpenKey<'_> {
    /// Stores the head, and lists the key among the tombstones exactly while it has nothing but a TTL.
    fn drop(&mut self) {
        // Without a conflict of types, local writes do not keep the latest dot up to date.
        if let [only] = &mut self.head.parts[..] {
            only.latest = None;
        }
        self.scratch.clear();
        self.head.write(&mut self.tables.numbers, self.has_format_2, self.scratch);
        self.tables.set_bytes(HEADS + self.db, &self.key, self.scratch);
        if self.head.has_only_ttl() != self.had_only_ttl {
            let name = self.name(PartKind::Ttl, b"");
            self.tables.set_bytes(TOMBSTONES, &name.key(), if self.had_only_ttl { b"" } else { b"ttl" });
        }
        self.head.parts.clear();
        self.scratch.clear();
        self.scratch.shrink_to(SCRATCH_KEPT_BYTES);
    }
}
