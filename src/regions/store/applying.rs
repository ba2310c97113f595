//! Applies operations that another server has made: changes the cells, and makes the real value what they say.
//!
//! An operation only names cells to remove and cells to add. The real value of an element is then computed from the cells
//! that are left, so the order of concurrent operations does not matter. After concurrent writes of different types, a
//! key has a *part* for each type. The part with the latest cell is *shown* in the keyspace, and the values of the others
//! are *hidden* in a table, since they return if the shown one is deleted.

use seawall_base::sometimes;
use seawall_data::dump::Limits;
use seawall_data::keyspace::{Database, Entry, Expiry, Key, Keyspace, NewValue};

use super::element::{Element, OpenKey};
use super::head::{Part, Simple};
use super::state::Store;
use super::tables::{HEADS, HIDDEN, bytes_of, put};
use super::values::{self, Place, Target};
use super::view::{View, rank};
use crate::conflicts::{Outcome, resolve};
use crate::format::Section;
use crate::format::cell::{Cell, CellId, Cells, Content, Kind, Payload};
use crate::format::codec::{Buffer, Dot, Input};
use crate::format::operation::Operation;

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
        let Payload { bytes, expiry } = payload;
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
        self.change(data, (db, key), |applier| applier.write(kind, name, |_| false, None));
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
            let (open, changes) = (OpenKey::new(self, db, *key), Changes::default());
            let before = Before {
                existed: open.head.shown.is_some(),
                expiry: open.head.shown.and(open.head.expiry()),
            };
            let mut applier =
                Applier { open, database, limits, clock, changes, conflicts: 0, has_timed_field: false };
            work(&mut applier);
            (applier.end(before), applier.conflicts)
        };
        self.conflicts += conflicts;
        changes
    }
}

/// What a key was before the operations.
#[derive(Clone, Copy)]
struct Before {
    existed: bool,
    /// `None` if it did not exist, or had no TTL.
    expiry: Option<i64>,
}

/// Applies operations to one key.
pub struct Applier<'a> {
    open: OpenKey<'a>,
    database: &'a mut Database,
    limits: &'a Limits,
    clock: u32,
    changes: Changes,
    /// The number of values that have met a different concurrent one.
    conflicts: u64,
    /// A field with a TTL was written, which the expiry cycle has to learn.
    has_timed_field: bool,
}

impl Applier<'_> {
    fn view(&self) -> View<'_> {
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
                    Kind::String,
                    b"",
                    is_old,
                    Some(Cell::value(reference, Payload::of(payload.bytes))),
                );
                self.write(Kind::Ttl, b"", is_old, Some(Cell::ttl(reference, payload.expiry)));
            }
            Operation::Write { kind, name, removed, added } => {
                let is_removed =
                    |id| Input(removed).checked_items(|it| CellId::read(it, reference)).any(|it| it == id);
                self.write(kind, name, is_removed, Cell::all(added, reference));
            }
            Operation::Clear { kind, seen } => {
                let latest_seen = || Input(seen).checked_items(|it| it.dot(reference));
                self.clear(kind, |dot| latest_seen().any(|it| it.writer == dot.writer && it >= dot));
            }
        }
    }

    /// Removes the cells of a collection that its deletion has seen. Elements that were written concurrently survive.
    fn clear(&mut self, kind: Kind, is_seen: impl Fn(Dot) -> bool) {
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
        kind: Kind,
        name: &[u8],
        is_removed: impl Fn(CellId) -> bool,
        added: impl IntoIterator<Item = Cell<'c>>,
    ) {
        if kind == Kind::Ttl {
            return self.write_ttl(is_removed, added);
        }
        let (element, place) = (self.open.load(kind, name), self.place(kind, name));
        let (mut room, mut cells) = (Buffer::new(), Cells::new());
        // An element without stored cells has an implied one only if the real value has that element.
        element.read_cells(element.implied.is_some() && self.exists(kind, place), &mut cells);
        let latest_before = latest(&cells);
        cells.retain(|cell| !is_removed(cell.id()));
        let shown = self.fetch_shown(kind, place, &mut cells, &mut room);
        added.into_iter().for_each(|cell| self.add(&mut cells, cell));
        self.update_part(kind, latest_before, latest(&cells));
        self.show(&element, place, &mut cells, latest_before.is_some(), shown);
    }

    /// [`Applier::write`] for the cells of the key's TTL, which stand in its head. [`Applier::end`] sets the real TTL.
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
    fn place<'n>(&mut self, kind: Kind, name: &'n [u8]) -> Place<'n> {
        if kind != Kind::List {
            return Place::Name(name);
        }
        let Some(positions) = self.open.positions() else { return Place::Index(Err(0)) };
        let index = rank(positions, name, false);
        Place::Index(if positions.score(name).is_some() { Ok(index) } else { Err(index) })
    }

    /// Whether the value of this type has an element, be that value shown or hidden.
    fn exists(&self, kind: Kind, place: Place<'_>) -> bool {
        match place {
            Place::Index(index) => index.is_ok(),
            Place::Name(_) => self
                .view()
                .value(kind)
                .is_some_and(|it| values::read(it, place, &mut Buffer::new()).is_some()),
        }
    }

    /// Gives the shown cell among `cells` a copy of its payload, which is kept in `room`. That payload stands only in the
    /// real value, and would be lost if another cell wins. Returns the dot of that cell, or `None` if none is shown.
    #[inline]
    fn fetch_shown<'c>(
        &self,
        kind: Kind,
        place: Place<'_>,
        cells: &mut Cells<'c>,
        room: &'c mut Buffer,
    ) -> Option<Dot> {
        let cell = cells.iter_mut().find(|cell| matches!(cell.content, Content::Shown))?;
        let made = &mut Buffer::new();
        let Payload { bytes, expiry } = values::read(self.view().value(kind)?, place, made)?;
        *room = Buffer::from_slice(bytes);
        cell.content = Content::Value(Payload { bytes: room, expiry });
        Some(cell.dot)
    }

    /// Adds a cell, and counts a conflict if it is a value that differs from another. A cell that is there already is not
    /// added again: the walk of a merge may show it twice, and a sum would then count twice.
    #[inline]
    fn add<'c>(&mut self, cells: &mut Cells<'c>, cell: Cell<'c>) {
        if cells.iter().all(|other| other.id() != cell.id()) {
            let differs = |new| cells.iter().filter_map(Cell::payload).any(|other| other != new);
            self.conflicts += u64::from(cell.payload().is_some_and(differs));
            cells.push(cell);
        }
    }

    /// Keeps the latest dot of a part up to date, by which a conflict of types is decided. `before` and `after` are the
    /// highest dots of one element around a write. It makes the part if the element is the first of its type.
    #[inline]
    fn update_part(&mut self, kind: Kind, before: Option<Dot>, after: Option<Dot>) {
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
    /// `shown` is the dot of the cell that was shown then, if that cell is still there.
    fn show(
        &mut self,
        element: &Element<'_>,
        place: Place<'_>,
        cells: &mut Cells<'_>,
        existed: bool,
        shown: Option<Dot>,
    ) {
        let outcome = resolve(element.kind, cells);
        let winner = if let Outcome::Winner(dot, _) = outcome { Some(dot) } else { None };
        // The winner's payload is kept only once, in the real value.
        if let Some(cell) = cells.iter_mut().find(|it| Some(it.id()) == winner.map(CellId::Value)) {
            cell.content = Content::Shown;
        }
        self.open.save(element, cells);
        let payload = outcome.payload();
        if element.kind == Kind::List && existed != payload.is_some() {
            self.open.set_position(element.name, !existed);
        }
        // A write that has lost its conflict must cause no event, and break no watch.
        let is_as_before = if payload.is_some() { winner.is_some() && winner == shown } else { !existed };
        if !is_as_before && !self.write_value(element.kind, place, payload) {
            self.open.drop_part(element.kind);
        }
    }

    /// Sets an element of the value of this type, or removes it if there is no payload. True if that value has elements
    /// afterwards. The changes of a hidden value are none that clients can see.
    fn write_value(&mut self, kind: Kind, place: Place<'_>, payload: Option<Payload<'_>>) -> bool {
        let (limits, clock) = (self.limits, self.clock);
        if self.open.head.shown != Some(kind) {
            let name = self.open.name(kind, b"");
            let database = &mut self.open.tables.all.databases[HIDDEN];
            return Target { database, key: name.key(), limits, clock }.write(kind, place, payload);
        }
        self.changes.has_written |= payload.is_some();
        self.changes.has_removed |= payload.is_none();
        self.has_timed_field |= payload.is_some_and(|it| it.expiry.is_some());
        Target { database: self.database, key: self.open.key, limits, clock }.write(kind, place, payload)
    }

    /// Gives the key the type and the TTL that its cells say, after all operations. Returns what clients can see of them.
    fn end(&mut self, before: Before) -> Changes {
        if self.has_timed_field {
            self.database.note_fields(&self.open.key);
        }
        let has_hidden_part = self.open.head.parts.len() > usize::from(self.open.head.shown.is_some());
        if has_hidden_part {
            self.show_latest_type();
        }
        self.open.head.check_invariants();
        let (kind, expiry) = (self.open.head.shown, self.open.head.expiry());
        // Most keys have no TTL before or after, and need no further lookup. A value that was hidden may have an old one.
        if (has_hidden_part || expiry.is_some() || before.expiry.is_some())
            && let Entry::Occupied(mut occupied) = self.database.entry(&self.open.key)
        {
            occupied.set_expiry(expiry);
        }
        let changed_expiry = match kind {
            Some(_) if expiry != before.expiry => Some(expiry),
            None if before.existed => Some(before.expiry),
            _ => None,
        };
        Changes { existed: before.existed, kind, expiry: changed_expiry, ..self.changes }
    }

    /// Decides a conflict of types: the part with the latest cell goes into the keyspace, and the one that was there is
    /// hidden. All servers with the same cells choose the same.
    #[cold]
    fn show_latest_type(&mut self) {
        sometimes!("region: types conflict");
        let kinds = Vec::from_iter(self.open.head.parts.iter().map(|part| part.kind));
        let Some(winner) = kinds.into_iter().max_by_key(|kind| self.latest_of(*kind)) else { return };
        let loser = self.open.head.shown.replace(winner);
        if loser == Some(winner) {
            return;
        }
        let (winner, loser) = (self.open.name(winner, b""), loser.map(|kind| self.open.name(kind, b"")));
        let hidden = &mut self.open.tables.all.databases[HIDDEN];
        if let Some(value) = hidden.remove(&winner.key())
            && let Some(displaced) = self.database.insert_removed(&self.open.key, value)
            && let Some(loser) = loser
        {
            drop(hidden.insert_removed(&loser.key(), displaced));
        }
        self.changes.has_written = true;
    }

    /// The highest dot among the cells of a part. If that is not known, it walks through them, and remembers the result.
    fn latest_of(&mut self, kind: Kind) -> Option<Dot> {
        let mut latest = self.open.head.part(kind)?.latest;
        if latest.is_none() {
            self.view().each_cell(kind, &mut |_, cell| latest = latest.max(Some(cell.dot)));
            self.open.head.part_mut(kind)?.latest = latest;
        }
        latest
    }
}

/// The highest dot of an element's values and sums. `None` if it has none, and so does not exist. Resets do not count.
#[inline]
fn latest(cells: &[Cell<'_>]) -> Option<Dot> {
    cells.iter().filter(|cell| cell.reset_sum().is_none()).map(|cell| cell.dot).max()
}
