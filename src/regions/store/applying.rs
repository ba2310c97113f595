//! Applies operations that another server has made: changes the cells, and makes the real value what they say.
//!
//! An operation only names cells to remove and cells to add. The real value of an element is then computed from the cells
//! that are left, so the order of concurrent operations does not matter. `finishing.rs` decides a conflict of types.

use seawall_data::dump::Limits;
use seawall_data::keyspace::{Database, Entry, Expiry, Key, Keyspace, NewValue};

use super::element::{Element, OpenKey};
use super::finishing::Before;
use super::head::{Part, Simple};
use super::state::Store;
use super::streams::stream_of;
use super::tables::{HEADS, HIDDEN, bytes_of, put};
use super::values::{self, Place, Target};
use super::view::{View, rank};
use crate::conflicts::{elide, remove_orphans, resolve};
use crate::format::Section;
use crate::format::cell::{Cell, CellId, Cells, Kind, Payload};
use crate::format::codec::{Buffer, Dot, Input};
use crate::format::kind::PartKind;
use crate::format::operation::Operation;
use crate::format::sketch;
use crate::format::stream::StreamElement;

/// The real values, and what it takes to change them.
pub struct Data<'a> {
    pub keyspace: &'a mut Keyspace,
    pub limits: &'a Limits,
    /// The access clock of a new key.
    pub clock: u32,
}

/// What clients can see of the operations on a key.
#[derive(Clone, Copy, PartialEq, Eq, Default)]
pub struct Changes {
    /// Whether the key was in the keyspace before.
    pub existed: bool,
    /// The type that the key has now. `None` if it is gone.
    pub kind: Option<Kind>,
    /// Whether the shown value has got a new element, or another payload for one.
    pub has_written: bool,
    /// Whether the shown value has lost an element.
    pub has_removed: bool,
    /// The new expiry, if it has changed. For a key that was removed, the one that it had.
    pub expiry: Option<Option<i64>>,
}

impl Changes {
    /// False if all operations have lost their conflicts, or the key was absent before and after them.
    #[doc(hidden)]
    #[inline]
    pub fn is_visible(self) -> bool {
        match self.kind {
            Some(_) => self.has_written || self.has_removed || self.expiry.is_some(),
            None => self.existed,
        }
    }
}

impl Store {
    /// Applies a section of a batch that has been checked. The key must not be pending.
    #[inline]
    pub fn apply(&mut self, data: &mut Data<'_>, key: &Key<'_>, section: Section<'_>) -> Changes {
        let Section { db, reference, operations, .. } = section;
        match self.apply_simply(data, key, section) {
            Some(changes) => changes,
            None => self.change(data, (db, key), |applier| applier.apply_all(operations, reference)),
        }
    }

    /// The short way for a section that is only a SET, and has no conflict. Otherwise it changes nothing, and returns `None`.
    #[inline]
    fn apply_simply(&mut self, data: &mut Data<'_>, key: &Key<'_>, section: Section<'_>) -> Option<Changes> {
        let (mut input, dot) = (Input(section.operations), section.reference);
        let Operation::Set { old, payload } = Operation::read(&mut input, dot)? else { return None };
        if !input.0.is_empty() {
            return None;
        }
        let Payload { bytes, expiry, .. } = payload;
        // A value that the SET has not seen is concurrent with it. Both cells must then stay, which a simple head cannot say.
        let before = self.replace_simple(section.db, key, Simple { dot, expiry }, |dot| dot == old)?;
        let entry = data.keyspace.databases[section.db].entry(key);
        put(entry, values::string(bytes), expiry.map_or(Expiry::Clear, Expiry::At), data.clock);
        Some(Changes {
            existed: before.is_some(),
            kind: Some(Kind::String),
            has_written: true,
            has_removed: false,
            expiry: expiry.map(Some),
        })
    }

    /// Gives a key a simple head, if it has no head, or a simple one whose dot `accepts` allows. Then it returns the dot of
    /// the old head, if there was one. Otherwise it changes nothing, and returns `None`.
    #[inline]
    pub(super) fn replace_simple(
        &mut self,
        db: usize,
        key: &Key<'_>,
        new: Simple,
        accepts: impl Fn(Dot) -> bool,
    ) -> Option<Option<Dot>> {
        let entry = self.tables.all.databases[HEADS + db].entry(key);
        let old = match &entry {
            Entry::Occupied(it) => {
                let Simple { dot, .. } = Simple::parse(bytes_of(it.entry()))?;
                if !accepts(dot) {
                    return None;
                }
                Some(dot)
            }
            Entry::Vacant(_) => None,
        };
        put(entry, NewValue::Bytes(new.encode(&mut [0; _])), Expiry::Keep, 0);
        Some(old)
    }

    /// Makes the real value of an element what its cells say, and changes no cell.
    pub fn refresh(&mut self, data: &mut Data<'_>, (db, key): (usize, &Key<'_>), kind: Kind, name: &[u8]) {
        self.change(data, (db, key), |applier| applier.write(kind.of_part(), name, |_| false, None));
    }

    /// Gives the real value of a sketch the bytes that other servers make of its cells.
    #[doc(hidden)]
    pub fn normalize_sketch(data: &mut Data<'_>, db: usize, key: &Key<'_>) {
        let (database, limits, clock) = (&mut data.keyspace.databases[db], data.limits, data.clock);
        Target { database, key: *key, limits, clock }.edit_string(sketch::normalize);
    }

    /// Opens a key, lets `work` apply operations to it, and then gives it the type and the TTL that its cells say.
    pub(super) fn change(
        &mut self,
        data: &mut Data<'_>,
        (db, key): (usize, &Key<'_>),
        work: impl FnOnce(&mut Applier<'_>),
    ) -> Changes {
        let (database, limits, clock) = (&mut data.keyspace.databases[db], data.limits, data.clock);
        let (changes, conflicts) = {
            let (open, changes) = (OpenKey::new(self, database, db, *key), Changes::default());
            let before = Before {
                existed: open.head.shown.is_some(),
                expiry: open.head.shown.and(open.head.expiry()),
            };
            let (conflicts, has_timed_field, has_unfinished_value) = Default::default();
            let mut applier = Applier {
                open,
                database,
                limits,
                clock,
                changes,
                conflicts,
                has_timed_field,
                has_unfinished_value,
            };
            work(&mut applier);
            (applier.finish(before), applier.conflicts)
        };
        self.conflicts += conflicts;
        changes
    }
}

/// Applies operations to one key.
pub struct Applier<'a> {
    pub(super) open: OpenKey<'a>,
    pub(super) database: &'a mut Database,
    limits: &'a Limits,
    clock: u32,
    pub(super) changes: Changes,
    /// The number of values that have met a different concurrent one.
    conflicts: u64,
    /// A field with a TTL was written, which the expiry cycle has to learn.
    pub(super) has_timed_field: bool,
    /// A bitmap, a sketch or a stream was written, and lacks its final form.
    pub(super) has_unfinished_value: bool,
}

impl Applier<'_> {
    pub(super) fn view(&self) -> View<'_> {
        View {
            tables: self.open.tables,
            head: self.open.head,
            database: self.database,
            db: self.open.db,
            key: self.open.key,
        }
    }

    /// Applies checked operations in their order. Their dots are encoded relative to `reference`.
    pub fn apply_all(&mut self, operations: &[u8], reference: Dot) {
        for operation in Input(operations).checked_items(|input| Operation::read(input, reference)) {
            self.apply(operation, reference);
        }
    }

    fn apply(&mut self, operation: Operation<'_>, reference: Dot) {
        match operation {
            Operation::Set { old, payload } => {
                let is_old = |id| id == CellId::Value(old);
                self.write(
                    PartKind::String,
                    b"",
                    is_old,
                    Some(Cell::value(reference, Payload::of(payload.bytes))),
                );
                self.write(PartKind::Ttl, b"", is_old, Some(Cell::ttl(reference, payload.expiry)));
            }
            Operation::Write { kind, name, removed, added } => {
                let is_removed =
                    |id| Input(removed).checked_items(|it| CellId::read(it, reference)).any(|it| it == id);
                self.write(kind, name, is_removed, Cell::all(added, reference));
            }
            Operation::Define { name, stamp, contents } => {
                self.open.tables.definitions.merge(name, stamp, contents)
            }
            Operation::Clear { kind, seen } => {
                let latest_seen = || Input(seen).checked_items(|it| it.dot(reference));
                self.clear(kind, |dot| latest_seen().any(|it| it.writer == dot.writer && it >= dot));
            }
        }
    }

    /// Removes the cells of a collection that its deletion has seen. Elements that were written concurrently survive.
    fn clear(&mut self, kind: PartKind, is_seen: impl Fn(Dot) -> bool) {
        let Some(part) = self.open.head.part(kind) else { return };
        // Without concurrent writes, the whole part goes at once, however many elements it has.
        if part.highest.iter().copied().all(&is_seen) {
            if self.open.head.shown == Some(kind) {
                self.open.tables.discard(self.database.remove(&self.open.key));
            }
            return self.open.drop_part(kind);
        }
        let mut seen = Vec::new();
        self.view().each_cell(kind, &mut |name, cell| {
            if is_seen(cell.dot) {
                seen.push((name.to_vec(), cell.id()));
            }
        });
        for (name, seen) in &seen {
            self.write(kind, name, |id| id == *seen, None);
        }
    }

    /// Removes and adds cells of one element, and makes its real value what the cells then say.
    fn write<'c>(
        &mut self,
        kind: PartKind,
        name: &[u8],
        is_removed: impl Fn(CellId) -> bool,
        added: impl IntoIterator<Item = Cell<'c>>,
    ) {
        if kind == PartKind::Ttl {
            return self.write_ttl(is_removed, added);
        }
        let (element, place) = (self.open.load(kind, name), self.place(kind, name));
        let (mut room, mut cells) = (Buffer::new(), Cells::new());
        // An element without stored cells has an implied one only if the real value has that element.
        element.read_cells(
            element.implied.is_some() && self.exists(kind, place),
            &self.open.tables.numbers,
            &mut cells,
        );
        let latest_before = latest(&cells);
        cells.retain(|cell| !is_removed(cell.id()));
        let shown = self.fetch_shown(kind, place, &mut cells, &mut room);
        added.into_iter().for_each(|cell| self.add(kind, &mut cells, cell));
        remove_orphans(&mut cells);
        self.update_part(kind, latest_before, latest(&cells));
        self.show(&element, place, &mut cells, latest_before.is_some(), shown);
    }

    /// [`Applier::write`] for the cells of the key's TTL, which stand in its head. [`Applier::finish`] sets the real TTL.
    fn write_ttl<'c>(
        &mut self,
        is_removed: impl Fn(CellId) -> bool,
        added: impl IntoIterator<Item = Cell<'c>>,
    ) {
        let ttls = &mut self.open.head.ttls;
        ttls.retain(|(dot, _)| !is_removed(CellId::Value(*dot)));
        for cell in added {
            // A merge may bring a cell twice.
            ttls.retain(|(dot, _)| *dot != cell.dot);
            ttls.push((cell.dot, cell.payload().and_then(|it| it.expiry)));
        }
    }

    /// Where an element is in the real value. The name of a list's element is a position, whose rank is its index.
    #[inline]
    fn place<'n>(&mut self, kind: PartKind, name: &'n [u8]) -> Place<'n> {
        if kind != PartKind::List {
            return Place::of(kind, name);
        }
        let Some(positions) = self.open.positions() else { return Place::Index(Err(0)) };
        let index = rank(positions, name, false);
        Place::Index(if positions.score(name).is_some() { Ok(index) } else { Err(index) })
    }

    /// Whether the value of this type has an element, be that value shown or hidden.
    fn exists(&self, kind: PartKind, place: Place<'_>) -> bool {
        match place {
            Place::Index(index) => index.is_ok(),
            _ => self
                .view()
                .value(kind)
                .is_some_and(|it| values::read(it, place, &mut Buffer::new()).is_some()),
        }
    }

    /// Gives the incomplete cells among `cells` a copy of the element's real payload, which is kept in `room`. It would be
    /// lost if another cell wins. Returns that payload, or `None` if no cell needs it.
    #[inline]
    fn fetch_shown<'c>(
        &self,
        kind: PartKind,
        place: Place<'_>,
        cells: &mut Cells<'c>,
        room: &'c mut Buffer,
    ) -> Option<Payload<'c>> {
        cells.iter().find(|cell| cell.is_incomplete())?;
        let made = &mut Buffer::new();
        let Payload { bytes, expiry, .. } = values::read(self.view().value(kind)?, place, made)?;
        *room = Buffer::from(bytes);
        let real = Payload::timed(room, expiry);
        cells.iter_mut().for_each(|cell| cell.complete(real));
        Some(real)
    }

    /// Adds a cell, and counts a conflict if it is a value that differs from another, and cannot be joined with it. A cell
    /// that is there already is not added again: the walk of a merge may show it twice, and a sum would then count twice.
    #[inline]
    fn add<'c>(&mut self, kind: PartKind, cells: &mut Cells<'c>, cell: Cell<'c>) {
        if cells.iter().all(|other| other.id() != cell.id()) {
            let value = |cell: &Cell<'c>| cell.payload().filter(|_| cell.ttl_payload().is_none());
            let others = || cells.iter().filter(|it| Some(it.dot) != cell.anchor()).filter_map(value);
            let differs = |new| others().any(|other| !other.looks_like(new));
            let joins = kind.has_chunks()
                || kind == PartKind::Stream
                || cell.payload().is_some_and(|it| !it.notes.is_empty());
            self.conflicts += u64::from(!joins && value(&cell).is_some_and(differs));
            cells.push(cell);
        }
    }

    /// Keeps the latest dot of a part up to date, by which a conflict of types is decided. `before` and `after` are the
    /// highest dots of one element around a write. It makes the part if the element is the first of its type.
    #[inline]
    fn update_part(&mut self, kind: PartKind, before: Option<Dot>, after: Option<Dot>) {
        if let Some(part) = self.open.head.part_mut(kind) {
            // If the latest cell has gone, only a walk through all cells could tell the next latest.
            let has_lost_latest = part.latest == before && after < before;
            part.latest =
                if part.latest.is_none() || has_lost_latest { None } else { part.latest.max(after) };
        } else if let Some(dot) = after {
            self.conflicts += u64::from(self.open.head.shown.is_some());
            self.open.head.add_part(Part::new(kind, dot));
        }
    }

    /// Stores the cells of an element, and the real value that they give. `existed` says whether it had a value before.
    /// `shown` is that value, if a cell that has needed it is still there.
    fn show(
        &mut self,
        element: &Element<'_>,
        place: Place<'_>,
        cells: &mut Cells<'_>,
        existed: bool,
        shown: Option<Payload<'_>>,
    ) {
        let (kind, outcome) = (element.kind, resolve(element.kind, cells));
        elide(kind, element.name, cells, &outcome);
        self.open.save(element, cells);
        let payload = outcome.payload();
        if kind == PartKind::List && existed != payload.is_some() {
            self.open.set_position(element.name, !existed);
        }
        // A write that has lost its conflict must cause no event, and break no watch.
        let is_as_before = payload.map_or(!existed, |new| shown.is_some_and(|old| old.looks_like(new)));
        if !is_as_before && !self.write_value(element, place, payload) {
            self.open.drop_part(kind);
        }
    }

    /// Sets an element of the value of its type, or removes it if there is no payload. True if that value exists afterwards.
    fn write_value(&mut self, element: &Element<'_>, place: Place<'_>, payload: Option<Payload<'_>>) -> bool {
        let kind = element.kind;
        if let (PartKind::Stream, Place::Name(name)) = (kind, place) {
            StreamElement::parse(name).into_iter().for_each(|it| self.show_in_stream(it, payload));
            return self.stays(kind);
        }
        self.note_change(kind, payload.is_some(), payload.is_none());
        self.has_timed_field |= payload.is_some_and(|it| it.expiry.is_some());
        let exists = self.with_target(kind, |target| target.write(kind, place, payload));
        if kind.has_chunks() || kind == PartKind::Stream { self.stays(kind) } else { exists }
    }

    /// Whether a string in chunks or a stream still has cells. Otherwise its value is removed.
    fn stays(&mut self, kind: PartKind) -> bool {
        self.has_unfinished_value = true;
        let has_entries =
            || self.view().value(kind).and_then(stream_of).is_some_and(|it| !it.log().is_empty());
        let stays = has_entries() || self.open.stored(kind).is_some_and(|it| it.table.is_some());
        if !stays {
            let removed = self.with_target(kind, |it| it.database.remove(&it.key));
            self.open.tables.discard(removed);
        }
        stays
    }

    /// The changes of a hidden value are none that clients can see.
    #[inline]
    pub(super) fn note_change(&mut self, kind: PartKind, has_written: bool, has_removed: bool) {
        if self.open.head.shown == Some(kind) {
            self.changes.has_written |= has_written;
            self.changes.has_removed |= has_removed;
        }
    }

    /// Lets `change` change the value of a type, be it shown or hidden.
    #[inline]
    pub(super) fn with_target<T>(&mut self, kind: PartKind, change: impl FnOnce(Target<'_>) -> T) -> T {
        let (limits, clock) = (self.limits, self.clock);
        let name = (self.open.head.shown != Some(kind)).then(|| self.open.name(kind, b""));
        let (database, key) = match &name {
            Some(name) => (&mut self.open.tables.all.databases[HIDDEN], name.key()),
            None => (&mut *self.database, self.open.key),
        };
        change(Target { database, key, limits, clock })
    }
}

/// The highest dot of an element's values and sums. `None` if it has none, and so does not exist. Resets do not count.
#[inline]
fn latest(cells: &[Cell<'_>]) -> Option<Dot> {
    cells.iter().filter(|cell| cell.reset_sum().is_none()).map(|cell| cell.dot).max()
}
