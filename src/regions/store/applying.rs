//! Applies operations that another server has made: changes the cells, and makes the value what they say.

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
    pub existed: bool,
    /// The type that it has now.
    pub kind: Option<Kind>,
    pub has_written: bool,
    pub has_removed: bool,
    /// The new expiry, if it has changed. For a key that was removed, the one that it had.
    pub expiry: Option<Option<i64>>,
}

impl Store {
    /// Applies a section of a batch that has been checked. The key must not be pending.
    #[inline]
    pub fn apply(&mut self, data: &mut Data<'_>, key: &Key<'_>, section: Section<'_>) -> Changes {
        let Section { db, reference, operations, .. } = section;
        self.apply_simply(data, key, section)
            .unwrap_or_else(|| self.change(data, (db, key), |it| it.apply_all(operations, reference)))
    }

    /// The short way for a SET that has no conflict.
    #[inline]
    fn apply_simply(&mut self, data: &mut Data<'_>, key: &Key<'_>, section: Section<'_>) -> Option<Changes> {
        let (mut input, dot) = (Input(section.operations), section.reference);
        let Operation::Set { old, payload } =
            Operation::read(&mut input, dot).filter(|_| input.0.is_empty())?
        else {
            return None;
        };
        let Payload { bytes, expiry } = payload;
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

    /// Sets a head if there is none, or a simple one whose dot is accepted. It then returns that dot.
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
                Some(Simple::parse(bytes_of(it.entry())).filter(|it| accepts(it.dot))?.dot)
            }
            Entry::Vacant(_) => None,
        };
        put(entry, NewValue::Bytes(new.encode(&mut [0; _])), Expiry::Keep, 0);
        Some(old)
    }

    /// Makes an element's value what its cells say.
    pub fn refresh(&mut self, data: &mut Data<'_>, (db, key): (usize, &Key<'_>), kind: Kind, name: &[u8]) {
        self.change(data, (db, key), |applier| applier.write(kind, name, |_| false, None));
    }

    pub(super) fn change(
        &mut self,
        data: &mut Data<'_>,
        (db, key): (usize, &Key<'_>),
        work: impl FnOnce(&mut Applier<'_>),
    ) -> Changes {
        let (database, limits, clock) = (&mut data.keyspace.databases[db], data.limits, data.clock);
        let (changes, conflicts) = {
            let (open, changes) = (OpenKey::new(self, db, *key), Changes::default());
            let before = open.head.shown.map(|_| open.head.expiry());
            let mut applier =
                Applier { open, database, limits, clock, changes, conflicts: 0, has_timed_field: false };
            work(&mut applier);
            (applier.end(before), applier.conflicts)
        };
        self.conflicts += conflicts;
        changes
    }
}

pub struct Applier<'a> {
    open: OpenKey<'a>,
    database: &'a mut Database,
    limits: &'a Limits,
    clock: u32,
    changes: Changes,
    conflicts: u64,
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

    pub fn apply_all(&mut self, operations: &[u8], reference: Dot) {
        for operation in Input(operations).checked_items(|input| Operation::read(input, reference)) {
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
                    let is_removed = |id| {
                        Input(removed).checked_items(|it| CellId::read(it, reference)).any(|it| it == id)
                    };
                    self.write(kind, name, is_removed, Cell::all(added, reference));
                }
                Operation::Clear { kind, seen } => self.clear(kind, |dot| {
                    Input(seen)
                        .checked_items(|it| it.dot(reference))
                        .any(|it| it.writer == dot.writer && it >= dot)
                }),
            }
        }
    }

    fn clear(&mut self, kind: Kind, is_seen: impl Fn(Dot) -> bool) {
        let Some(part) = self.open.head.part(kind) else { return };
        if part.highest.iter().copied().all(&is_seen) {
            if self.open.head.shown == Some(kind) {
                self.open.tables.discard(self.database.remove(&self.open.key));
            }
            return self.open.drop_part(kind);
        }
        let mut seen = Vec::new();
        self.view().each_cell(kind, &mut |name, cell| {
            seen.extend(is_seen(cell.dot).then(|| (name.to_vec(), cell.id())))
        });
        seen.iter().for_each(|(name, seen)| self.write(kind, name, |id| id == *seen, None));
    }

    /// A cell that is there already is not added again, since the walk of a merge may show it twice.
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
        element.read_cells(element.implied.is_some() && self.exists(kind, place), &mut cells);
        let latest_before = latest(&cells);
        cells.retain(|cell| !is_removed(cell.id()));
        let shown = self.fetch_shown(kind, place, &mut cells, &mut room);
        added.into_iter().for_each(|cell| self.add(&mut cells, cell));
        self.update_part(kind, latest_before, latest(&cells));
        self.show(&element, place, &mut cells, (latest_before.is_some(), shown));
    }

    fn write_ttl<'c>(
        &mut self,
        is_removed: impl Fn(CellId) -> bool,
        added: impl IntoIterator<Item = Cell<'c>>,
    ) {
        let ttls = &mut self.open.head.ttls;
        ttls.retain(|(dot, _)| !is_removed(CellId::Value(*dot)));
        for cell in added {
            ttls.retain(|(dot, _)| *dot != cell.dot);
            ttls.push((cell.dot, cell.payload().and_then(|it| it.expiry)));
        }
    }

    #[inline]
    fn place<'n>(&mut self, kind: Kind, name: &'n [u8]) -> Place<'n> {
        if kind != Kind::List {
            return Place::Name(name);
        }
        let Some(positions) = self.open.positions() else { return Place::Index(Err(0)) };
        let index = rank(positions, name, false);
        Place::Index(positions.score(name).map(|_| index).ok_or(index))
    }

    fn exists(&self, kind: Kind, place: Place<'_>) -> bool {
        match place {
            Place::Index(index) => index.is_ok(),
            Place::Name(_) => self
                .view()
                .value(kind)
                .is_some_and(|it| values::read(it, place, &mut Buffer::new()).is_some()),
        }
    }

    /// Gives the shown cell a copy of its payload, since it may lose. Returns its dot.
    #[inline]
    fn fetch_shown<'c>(
        &self,
        kind: Kind,
        place: Place<'_>,
        cells: &mut Cells<'c>,
        room: &'c mut Buffer,
    ) -> Option<Dot> {
        let (cell, made) =
            (cells.iter_mut().find(|cell| matches!(cell.content, Content::Shown))?, &mut Buffer::new());
        let Payload { bytes, expiry } = values::read(self.view().value(kind)?, place, made)?;
        *room = Buffer::from_slice(bytes);
        cell.content = Content::Value(Payload { bytes: room, expiry });
        Some(cell.dot)
    }

    #[inline]
    fn add<'c>(&mut self, cells: &mut Cells<'c>, cell: Cell<'c>) {
        if cells.iter().all(|other| other.id() != cell.id()) {
            let differs = |new| cells.iter().filter_map(Cell::payload).any(|other| other != new);
            self.conflicts += u64::from(cell.payload().is_some_and(differs));
            cells.push(cell);
        }
    }

    /// Takes the highest dot of an element before and after a write. It makes the part if the element needs one.
    #[inline]
    fn update_part(&mut self, kind: Kind, before: Option<Dot>, after: Option<Dot>) {
        if let Some(part) = self.open.head.part_mut(kind) {
            let stays_known = part.latest.is_some() && (part.latest != before || after >= before);
            part.latest = part.latest.max(after).filter(|_| stays_known);
        } else if let Some(dot) = after {
            self.conflicts += u64::from(self.open.head.shown.is_some());
            self.open.head.add_part(Part::new(kind, dot));
        }
    }

    /// Stores the cells and the value that they give. `shown` is the value cell that was shown, if it is still there.
    fn show(
        &mut self,
        element: &Element<'_>,
        place: Place<'_>,
        cells: &mut Cells<'_>,
        (existed, shown): (bool, Option<Dot>),
    ) {
        let outcome = resolve(element.kind, cells);
        let winner = if let Outcome::Winner(dot, _) = outcome { Some(dot) } else { None };
        cells
            .iter_mut()
            .filter(|it| Some(it.id()) == winner.map(CellId::Value))
            .for_each(|it| it.content = Content::Shown);
        self.open.save(element, cells);
        let payload = outcome.payload();
        if element.kind == Kind::List && existed != payload.is_some() {
            self.open.set_position(element.name, !existed);
        }
        let is_as_before = if payload.is_some() { winner.is_some() && winner == shown } else { !existed };
        if !is_as_before && !self.write_value(element.kind, place, payload) {
            self.open.drop_part(element.kind);
        }
    }

    /// True if the part has elements afterwards.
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

    /// Gives the key its type and TTL. `before` is the expiry that it had, if it existed.
    fn end(&mut self, before: Option<Option<i64>>) -> Changes {
        if self.has_timed_field {
            self.database.note_fields(&self.open.key);
        }
        let has_hidden_part = self.open.head.parts.len() > usize::from(self.open.head.shown.is_some());
        if has_hidden_part {
            self.show_latest_type();
        }
        let (kind, expiry) = (self.open.head.shown, self.open.head.expiry());
        if (has_hidden_part || expiry.or(before.flatten()).is_some())
            && let Entry::Occupied(mut occupied) = self.database.entry(&self.open.key)
        {
            occupied.set_expiry(expiry);
        }
        let expiry =
            if kind.is_some() { Some(expiry).filter(|_| expiry != before.flatten()) } else { before };
        Changes { existed: before.is_some(), kind, expiry, ..self.changes }
    }

    #[cold]
    fn show_latest_type(&mut self) {
        sometimes!("region: types conflict");
        let kinds = Vec::from_iter(self.open.head.parts.iter().map(|part| part.kind));
        let winner = kinds.into_iter().max_by_key(|kind| self.latest_of(*kind));
        let Some(winner) = winner.filter(|_| winner != self.open.head.shown) else { return };
        let (key, loser) = (self.open.key, self.open.head.shown.replace(winner));
        let (winner, loser) = (self.open.name(winner, b""), loser.map(|kind| self.open.name(kind, b"")));
        let hidden = &mut self.open.tables.all.databases[HIDDEN];
        let lost = hidden.remove(&winner.key()).and_then(|value| self.database.insert_removed(&key, value));
        loser.zip(lost).into_iter().for_each(|(name, value)| drop(hidden.insert_removed(&name.key(), value)));
        self.changes.has_written = true;
    }

    fn latest_of(&mut self, kind: Kind) -> Option<Dot> {
        let mut latest = self.open.head.part(kind)?.latest;
        if latest.is_none() {
            self.view().each_cell(kind, &mut |_, cell| latest = latest.max(Some(cell.dot)));
            self.open.head.part_mut(kind)?.latest = latest;
        }
        latest
    }
}

/// The highest dot of the values and sums.
#[inline]
fn latest(cells: &[Cell<'_>]) -> Option<Dot> {
    cells.iter().filter(|cell| cell.reset_sum().is_none()).map(|cell| cell.dot).max()
}
