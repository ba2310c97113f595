//! Follows a command that has changed a real value here: changes the cells, and adds the operations to the open batch.
//!
//! A write removes the cells that this server has of an element, and may add one. So it wins against all that it has
//! seen, and against nothing else. The removal of another writer's sum (`counting.rs`) leaves a *reset*: if that sum
//! returns with further increments, what was removed is subtracted.

use seawall_base::injected;
use seawall_data::keyspace::{Database, EntryRef, Key, ObjectRef, Value};

use super::element::{OpenKey, Positions};
use super::head::{Part, Simple};
use super::state::Store;
use super::streams::{create_cells, stream_of};
use super::values::{self, Place};
use super::view::View;
use crate::conflicts::{Outcome, anchors, elide};
use crate::format::cell::{Cell, CellId, Cells, Content, Payload, Role};
use crate::format::codec::{Buffer, Dot};
use crate::format::kind::PartKind;
use crate::format::operation::Operations;
use crate::format::{OpenBatch, position};

/// Records the changes of one key. The batch must have begun, and the key must not be pending.
pub struct Recorder<'a> {
    pub store: &'a mut Store,
    pub batch: &'a mut OpenBatch,
    /// The database, which has the key as the command has left it.
    pub database: &'a Database,
    pub db: usize,
    pub key: Key<'a>,
}

impl<'a> Recorder<'a> {
    /// Begins the key's section in the batch, and loads its head.
    #[inline]
    pub(super) fn open(self) -> Write<'a> {
        let operations = self.batch.section(self.db, self.key.bytes);
        let open = OpenKey::new(self.store, self.database, self.db, self.key);
        Write { dot: operations.reference, operations, open, is_new: false }
    }

    /// Records that the key was replaced as a whole, or removed.
    #[inline]
    pub fn replaced(self) {
        self.replaced_with(&Positions::default());
    }

    /// [`Recorder::replaced`] for a key that may have got the list which had these positions.
    #[inline]
    pub fn replaced_with(mut self, positions: &Positions) {
        let (database, entry) = (self.database, self.database.get(&self.key));
        if !entry.is_some_and(|entry| self.replaced_simply(entry)) {
            self.open().replace(database, entry, positions);
        }
    }

    /// The short way for a string that replaces nothing, or a string with a simple head. Otherwise it changes nothing, and
    /// returns false.
    #[inline]
    fn replaced_simply(&mut self, entry: EntryRef<'_>) -> bool {
        if entry.is_object() {
            return false;
        }
        let (expiry, room) = (entry.expiry(), &mut Buffer::new());
        let Some(dot) = self.batch.dot() else { return false };
        let Some(Payload { bytes, .. }) = values::read(entry.value(), Place::Name(b""), room) else {
            return false;
        };
        let Some(old) = self.store.replace_simple(self.db, &self.key, Simple { dot, expiry }, |_| true)
        else {
            return false;
        };
        // For a new key, the operation names its own dot as the cell to remove, which no server has.
        self.batch.set(self.db, self.key.bytes, old.unwrap_or(dot), Payload::timed(bytes, expiry));
        true
    }

    /// Calls `edit` with the type and the real value of a key that was changed in part. If nothing is left of the key, it
    /// records its deletion instead, and returns `None`. `sets_ttl` says that the command has set or cleared the TTL.
    #[inline]
    pub(super) fn edited<T>(
        self,
        sets_ttl: bool,
        edit: impl FnOnce(&mut Write<'_>, PartKind, Value<'_>) -> T,
    ) -> Option<T> {
        self.edited_as(None, sets_ttl, edit)
    }

    /// [`Recorder::edited`] for a command that makes a string a bitmap or a sketch.
    #[inline]
    pub(super) fn edited_as<T>(
        self,
        wanted: Option<PartKind>,
        sets_ttl: bool,
        edit: impl FnOnce(&mut Write<'_>, PartKind, Value<'_>) -> T,
    ) -> Option<T> {
        let (entry, mut write) = (self.database.get(&self.key), self.open());
        let Some((kind, entry)) = entry.and_then(|entry| Some((PartKind::of(entry.value())?, entry))) else {
            write.clear_all();
            return None;
        };
        // A change of the TTL leaves the chunks of a string as they are.
        let kind = wanted.or(write.open.head.shown.filter(|it| sets_ttl && it.has_chunks())).unwrap_or(kind);
        write.begin_edit(kind, entry.expiry(), sets_ttl);
        write.open.head.check_invariants();
        Some(edit(&mut write, kind, entry.value()))
    }

    /// Records that the key's TTL was set or cleared.
    pub fn ttl_set(self) {
        self.edited(true, |_, _, _| ());
    }

    /// Records that these fields or members were written or removed. The real value tells which.
    pub fn elements_written(self, names: &mut dyn Iterator<Item = &[u8]>) {
        self.elements_written_as(Role::Plain, false, names);
    }

    /// [`Recorder::elements_written`] for values of any role. [`Role::Ttl`], with any dot, says that only the TTLs of
    /// these fields were set. The first format has only plain values. `is_update` says that they had to exist.
    #[doc(hidden)]
    pub fn elements_written_as(self, role: Role, is_update: bool, names: &mut dyn Iterator<Item = &[u8]>) {
        self.edited(false, |write, kind, value| {
            let role = if write.open.has_format_2 { role } else { Role::Plain };
            names.for_each(|name| match (values::read(value, Place::Name(name), &mut Buffer::new()), role) {
                (Some(real), Role::Ttl { .. }) => write.field_ttl(name, real),
                (real, _) => write.element_as(kind, name, real.map(|it| Payload { role, ..it }), is_update),
            });
        });
    }
}

/// Gives a key without cells those of one write of its whole value, and returns its type. Its elements' cells are implied, so
/// only a list's positions and a stream's groups take time. `None` for a type that regions do not support.
pub fn create(open: &mut OpenKey<'_>, entry: EntryRef<'_>, dot: Dot) -> Option<PartKind> {
    let kind = PartKind::of(entry.value())?;
    open.head.ttls.push((dot, entry.expiry()));
    open.head.add_part(Part::whole(kind, dot));
    if kind == PartKind::List {
        let mut last = Buffer::new();
        for _ in 0..entry.value().len() {
            last = position::between(&last, b"", dot);
            open.set_position(&last, true);
        }
    }
    stream_of(entry.value()).into_iter().for_each(|stream| create_cells(open, stream, dot));
    Some(kind)
}

/// A write of this server to one key. Each of its methods changes the cells here, and adds the operations by which other
/// servers make the same change.
pub struct Write<'a> {
    pub open: OpenKey<'a>,
    pub operations: Operations<'a>,
    /// The dot of the open batch, which all new cells get.
    pub dot: Dot,
    /// Whether this write has given the key its type, so that it has no elements with cells yet.
    pub is_new: bool,
}

impl Write<'_> {
    /// Removes all values and sums of the key. If the key exists, each of its elements and its TTL get a new cell.
    fn replace(&mut self, database: &Database, entry: Option<EntryRef<'_>>, positions: &Positions) {
        self.clear_all();
        if let Some(entry) = entry.filter(|_| self.open.has_format_3)
            && let Value::Object(ObjectRef::List(list)) = entry.value()
        {
            self.begin_edit(PartKind::List, entry.expiry(), true);
            return self.store_list(list, positions);
        }
        let Some(kind) = entry.and_then(|entry| create(&mut self.open, entry, self.dot)) else { return };
        let view = View {
            tables: self.open.tables,
            head: self.open.head,
            database,
            db: self.open.db,
            key: self.open.key,
        };
        for kind in [kind, PartKind::Ttl] {
            view.each_cell(kind, &mut |name, cell| self.operations.write(kind, name, None, &[cell]));
        }
    }

    /// Prepares a change of some elements of a key that now has this type and this expiry.
    #[inline]
    fn begin_edit(&mut self, kind: PartKind, expiry: Option<i64>, sets_ttl: bool) {
        let is_new = self.open.head.shown != Some(kind);
        // Hidden values of other types go, since they would reappear when this one is emptied.
        self.clear_parts(if is_new { None } else { Some(kind) });
        if is_new {
            self.open.head.add_part(Part::new(kind, self.dot));
        }
        self.is_new = is_new;
        // Any TTL that is written can be longer than one that a peer has set concurrently, also a key's first.
        if !is_new && (sets_ttl || expiry.is_some()) {
            self.open.tables.extensions.raise(self.dot, "");
        }
        // An unchanged expiry is written again too, so that an element which survives a concurrent DEL still expires.
        if is_new || sets_ttl || expiry.is_some() {
            self.replace_ttl(Some(expiry));
        }
    }

    /// Records the deletion of the key: of its values and sums of all types, and of its TTL.
    pub fn clear_all(&mut self) {
        self.clear_parts(None);
        self.replace_ttl(None);
    }

    /// Removes the cells of the TTL. With `Some`, it adds one that has this expiry, or says that the key has none.
    fn replace_ttl(&mut self, new: Option<Option<i64>>) {
        let removed = self.open.head.ttls.drain(..).map(|(dot, _)| CellId::Value(dot));
        let added = new.map(|expiry| Cell::ttl(self.dot, expiry));
        self.operations.write(PartKind::Ttl, b"", removed, added.as_slice());
        if let Some(expiry) = new {
            self.open.head.ttls.push((self.dot, expiry));
        }
    }

    /// Removes the values and sums of all types but `kept`.
    #[inline]
    fn clear_parts(&mut self, kept: Option<PartKind>) {
        while let Some(kind) = self.open.head.parts.iter().map(|part| part.kind).find(|it| Some(*it) != kept)
        {
            if kind.is_collection() {
                self.clear_collection(kind)
            } else {
                self.element(kind, b"", None)
            }
            self.open.drop_part(kind);
        }
    }

    /// Adds the operations that remove a collection. One names the latest dot of each writer, whatever the number of
    /// elements. Only elements with the sums of other writers are removed one by one, because they leave resets.
    fn clear_collection(&mut self, kind: PartKind) {
        for name in self.with_foreign_sums(kind) {
            self.element(kind, &name, None);
        }
        let highest = self.open.head.part(kind).map_or(&[][..], |part| &part.highest);
        self.operations.clear(kind, highest.iter().copied());
    }

    /// The names of the elements of a collection that have a sum of another writer.
    fn with_foreign_sums(&self, kind: PartKind) -> Vec<Vec<u8>> {
        let is_foreign = |dot: Dot| dot.writer != self.dot.writer;
        // The head tells for most collections that there can be none, which spares the walk through their cells.
        let may_have_some = |part: &&Part| part.may_have_sums && part.highest.iter().copied().any(is_foreign);
        let Some(part) = self.open.head.part(kind).filter(may_have_some) else { return Vec::new() };
        let stored = self.open.tables.stored(self.open.db, self.open.key.bytes, part);
        stored.names(|_, cells| {
            stored.numbers.cells(cells, part.base).filter_map(|it| it.sum_name()).any(is_foreign)
        })
    }

    /// Replaces the values and sums of an element by one value with this payload, or without a payload by nothing. Each sum
    /// of another writer leaves a reset.
    pub fn element(&mut self, kind: PartKind, name: &[u8], payload: Option<Payload<'_>>) {
        self.element_as(kind, name, payload, false);
    }

    /// [`Write::element`] that with `is_update` keeps the latest value as the anchor of the new one.
    pub fn element_as(&mut self, kind: PartKind, name: &[u8], payload: Option<Payload<'_>>, is_update: bool) {
        let element = self.open.load(kind, name);
        let (mut old, mut new) = (Cells::new(), Cells::new());
        // The command has run, so it is not known whether the element existed. Its implied cell is removed in any case: to
        // remove a cell that no server has changes nothing.
        element.read_cells(true, &self.open.tables.numbers, &mut old);
        // A reset stays, since its sum may still return. If the sum has returned, the new reset takes its place.
        let has_no_cell =
            |sum| old.iter().all(|it| it.sum_name() != Some(sum)) && !injected!("region-del-removes-resets");
        let stays = |cell: &&Cell<'_>| cell.reset_sum().is_some_and(has_no_cell);
        // No other server can have deleted a value of this batch.
        let may_have_anchor = is_update && payload.is_some() && self.open.has_format_3;
        let anchor = may_have_anchor.then(|| anchors(&old).max()).flatten().filter(|dot| *dot != self.dot);
        let payload = payload.map(|it| Payload { anchor, ..it });
        let is_removed = |cell: &&Cell<'_>| !stays(cell) && Some(cell.id()) != anchor.map(CellId::Value);
        if let Some(payload) = payload {
            new.push(Cell::value(self.dot, payload));
        }
        old.iter().filter_map(|cell| self.reset_of(cell)).for_each(|reset| new.push(reset));
        self.operations.write(kind, name, old.iter().filter(is_removed).map(Cell::id), &new);
        // The operation has the payload, and here the real value has it.
        if let Some(payload) = payload {
            elide(kind, name, &mut new[..1], &Outcome::Winner(self.dot, payload));
        }
        anchor.into_iter().for_each(|dot| new.insert(0, Cell::value(dot, Payload::default().elided())));
        old.iter().filter(stays).for_each(|reset| new.push(*reset));
        self.open.save(&element, &new);
    }

    /// The reset that the removal of a cell leaves, if that cell is the sum of another writer. Without it, a concurrent
    /// increment there would bring back all that was deleted. This writer's own sum needs none, since it cannot return.
    #[inline]
    fn reset_of(&self, cell: &Cell<'_>) -> Option<Cell<'static>> {
        let (Content::Sum { total, .. }, Some(sum)) = (cell.content, cell.sum_name()) else { return None };
        if sum.writer == self.dot.writer || injected!("region-no-reset") {
            return None;
        }
        Some(Cell { dot: self.dot, content: Content::Reset { sum, seen: cell.dot.time, total } })
    }

    /// Replaces the TTL cells of a field by one for the expiry that it has now. Its values and sums stay, so a concurrent
    /// write of those is not undone.
    pub fn field_ttl(&mut self, name: &[u8], real: Payload<'_>) {
        let (element, mut cells) = (self.open.load(PartKind::Hash, name), Cells::new());
        element.read_cells(true, &self.open.tables.numbers, &mut cells);
        let overridden = |cell: &Cell<'_>| match cell.content {
            Content::Value(Payload { role: Role::Ttl { over }, .. }) => Some(over),
            Content::Value(_) | Content::Shown if !cell.is_superseded(&cells) => Some(cell.dot),
            _ => None,
        };
        let role = Role::Ttl { over: cells.iter().filter_map(overridden).max().unwrap_or_default() };
        // With other values or sums beside the anchor, the field could outlast it, and would lose its TTL.
        let is_alone = self.open.has_format_3
            && anchors(&cells).count() == 1
            && cells.iter().all(|it| it.sum_name().is_none());
        let real = Payload { anchor: anchors(&cells).next().filter(|_| is_alone), ..real };
        let removed = cells.iter().filter(|cell| cell.ttl_payload().is_some()).map(Cell::id);
        self.operations.write(
            PartKind::Hash,
            name,
            removed,
            &[Cell::value(self.dot, Payload { role, ..real })],
        );
        cells.retain(|cell| cell.ttl_payload().is_none());
        // The expiry of a shown value is lost here. It never counts again, since each later TTL cell overrides it too.
        for cell in cells.iter_mut().filter(|cell| cell.content == Content::Shown) {
            cell.content = Content::Value(Payload::default().elided());
        }
        cells.push(Cell::value(self.dot, Payload { role, ..real }.elided()));
        self.open.save(&element, &cells);
    }
}
