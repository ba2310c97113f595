//! Follows a command that has changed a value here: changes the cells, and adds the operations to the open batch.

use seawall_base::injected;
use seawall_data::keyspace::{Database, Entry, EntryRef, Expiry, Hash, Item, Key, NewValue, Value};

use super::element::OpenKey;
use super::head::{Part, Simple};
use super::state::Store;
use super::tables::{CELLS, HEADS, TOMBSTONES, bytes_of};
use super::values::{self, Place};
use super::view::View;
use crate::conflicts::{hash_of_inputs, is_exact, resolve};
use crate::format::cell::{Amount, Cell, CellId, Cells, Content, Kind, Payload, Rounded};
use crate::format::codec::{Buffer, Dot};
use crate::format::operation::Operations;
use crate::format::{OpenBatch, position};

/// Records the changes of one key. The batch must have begun, and the key must not be pending.
pub struct Recorder<'a> {
    pub store: &'a mut Store,
    pub batch: &'a mut OpenBatch,
    /// It has the key as the command has left it.
    pub database: &'a Database,
    pub db: usize,
    pub key: Key<'a>,
}

impl<'a> Recorder<'a> {
    #[inline]
    pub(super) fn open(self) -> Write<'a> {
        let operations = self.batch.section(self.db, self.key.bytes);
        Write { dot: operations.reference, operations, open: OpenKey::new(self.store, self.db, self.key) }
    }

    /// The key was replaced as a whole, or removed.
    #[inline]
    pub fn replaced(mut self) {
        let (database, entry) = (self.database, self.database.get(&self.key));
        if entry.and_then(|entry| self.replaced_simply(entry)).is_none() {
            self.open().replace(database, entry);
        }
    }

    /// The short way for a string that replaces nothing, or a simple string.
    #[inline]
    fn replaced_simply(&mut self, entry: EntryRef<'_>) -> Option<()> {
        let (dot, expiry, room) =
            (self.batch.dot().filter(|_| !entry.is_object())?, entry.expiry(), &mut Buffer::new());
        let Payload { bytes, .. } = values::read(entry.value(), Place::Name(b""), room)?;
        let old = self.store.replace_simple(self.db, &self.key, Simple { dot, expiry }, |_| true)?;
        self.batch.set(self.db, self.key.bytes, old.unwrap_or(dot), Payload { bytes, expiry });
        Some(())
    }

    /// Calls `edit` for a key that was changed in part, unless nothing is left of it.
    #[inline]
    pub(super) fn edited<T>(
        self,
        sets_ttl: bool,
        edit: impl FnOnce(&mut Write<'_>, Kind, Value<'_>) -> T,
    ) -> Option<T> {
        let (entry, mut write) = (self.database.get(&self.key), self.open());
        let Some((kind, entry)) = entry.and_then(|entry| Some((Kind::of(entry.value())?, entry))) else {
            write.clear_all();
            return None;
        };
        write.begin_edit(kind, entry.expiry(), sets_ttl);
        Some(edit(&mut write, kind, entry.value()))
    }

    pub fn ttl_set(self) {
        self.edited(true, |_, _, _| ());
    }

    /// These fields or members were written or removed. The value tells which.
    pub fn elements_written(self, names: &mut dyn Iterator<Item = &[u8]>) {
        self.edited(false, |write, kind, value| {
            names.for_each(|name| {
                write.element(kind, name, values::read(value, Place::Name(name), &mut Buffer::new()))
            });
        });
    }

    /// The short way for an integer without a TTL that this writer alone has incremented from nothing. If the key is
    /// another, nothing changes, and the caller goes on with [`Recorder::incremented`].
    #[inline]
    pub fn incremented_simply(&mut self, old: i64, by: i64) -> Option<()> {
        let Store { tables, head, scratch, .. } = &mut *self.store;
        let dot = self.batch.dot().filter(|_| tables.all.databases[TOMBSTONES].is_empty())?;
        let Entry::Occupied(mut entry) = tables.all.databases[HEADS + self.db].entry(&self.key) else {
            return None;
        };
        head.load(bytes_of(entry.entry()));
        let (removed, sum) = head.increment_only_sum(dot, old, by)?;
        self.batch.section(self.db, self.key.bytes).write(Kind::String, b"", Some(removed), &[sum]);
        scratch.clear();
        head.write(scratch);
        drop(entry.set(NewValue::Bytes(scratch), Expiry::Keep));
        Some(())
    }

    /// An element was incremented. Returns the key's type if the value needs [`Store::refresh`]: the command has
    /// counted from a saturated integer.
    pub fn incremented(self, name: &[u8], old: Option<&[u8]>, by: Amount) -> Option<Kind> {
        self.edited(false, |write, kind, value| {
            let room = &mut Buffer::new();
            let new = values::read(value, Place::Name(name), room)?;
            let is_saturated =
                new.expiry.is_none().then(|| write.increment(kind, name, (old, new), by)).flatten();
            if is_saturated.is_none() {
                write.element(kind, name, Some(new));
            }
            is_saturated?.then_some(kind)
        })?
    }
}

/// Gives a key without cells those of one write of its whole value.
pub fn create(open: &mut OpenKey<'_>, entry: EntryRef<'_>, dot: Dot) -> Option<Kind> {
    let kind = Kind::of(entry.value())?;
    open.head.ttls.push((dot, entry.expiry()));
    open.head.add_part(Part::whole(kind, dot));
    let mut last = Buffer::new();
    for _ in 0..if kind == Kind::List { entry.value().len() } else { 0 } {
        last = position::between(&last, b"", dot);
        open.set_position(&last, true);
    }
    Some(kind)
}

pub struct Write<'a> {
    pub open: OpenKey<'a>,
    pub operations: Operations<'a>,
    pub dot: Dot,
}

impl Write<'_> {
    fn replace(&mut self, database: &Database, entry: Option<EntryRef<'_>>) {
        self.clear_all();
        let Some(kind) = entry.and_then(|entry| create(&mut self.open, entry, self.dot)) else { return };
        let view = View {
            tables: self.open.tables,
            head: self.open.head,
            database,
            db: self.open.db,
            key: self.open.key,
        };
        for kind in [kind, Kind::Ttl] {
            view.each_cell(kind, &mut |name, cell| self.operations.write(kind, name, None, &[cell]));
        }
    }

    /// A finite TTL is written again, so that what survives a concurrent DEL still expires.
    #[inline]
    fn begin_edit(&mut self, kind: Kind, expiry: Option<i64>, sets_ttl: bool) {
        let is_new = self.open.head.shown != Some(kind);
        self.clear_parts(Some(kind).filter(|_| !is_new));
        if is_new {
            self.open.head.add_part(Part::new(kind, self.dot));
        }
        if is_new || sets_ttl || expiry.is_some() {
            self.replace_ttl(Some(expiry));
        }
    }

    pub fn clear_all(&mut self) {
        self.clear_parts(None);
        self.replace_ttl(None);
    }

    fn replace_ttl(&mut self, new: Option<Option<i64>>) {
        let removed = self.open.head.ttls.drain(..).map(|(dot, _)| CellId::Value(dot));
        self.operations.write(
            Kind::Ttl,
            b"",
            removed,
            new.map(|expiry| Cell::ttl(self.dot, expiry)).as_slice(),
        );
        self.open.head.ttls.extend(new.map(|expiry| (self.dot, expiry)));
    }

    #[inline]
    fn clear_parts(&mut self, kept: Option<Kind>) {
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

    fn clear_collection(&mut self, kind: Kind) {
        self.with_foreign_sums(kind).iter().flatten().for_each(|name| self.element(kind, name, None));
        self.operations
            .clear(kind, self.open.head.part(kind).into_iter().flat_map(|it| &it.highest).copied());
    }

    /// The elements whose removal needs resets.
    fn with_foreign_sums(&self, kind: Kind) -> Option<Vec<Vec<u8>>> {
        let is_foreign = |dot: Dot| dot.writer != self.dot.writer;
        let part = self
            .open
            .head
            .part(kind)
            .filter(|it| it.may_have_sums && it.highest.iter().copied().any(is_foreign))?;
        let mut names = Vec::new();
        self.open.tables.object::<Hash>(CELLS, &self.open.name(kind, b""))?.each(i64::MIN, |field| {
            if let Item::Bytes(cells) = field.value
                && Cell::all(cells, part.base).filter_map(|cell| cell.sum_name()).any(is_foreign)
            {
                names.push(field.name.to_vec());
            }
        });
        Some(names)
    }

    /// Replaces the values and sums of an element. Whether it existed is not known any more, but to remove a cell that
    /// this server has seen and does not have changes nothing.
    pub fn element(&mut self, kind: Kind, name: &[u8], payload: Option<Payload<'_>>) {
        let element = self.open.load(kind, name);
        let (mut old, mut new) = (Cells::new(), Cells::new());
        element.read_cells(true, &mut old);
        // An older reset of a sum is replaced too, so resets do not pile up while that sum keeps returning.
        let has_no_cell =
            |sum| old.iter().all(|it| it.sum_name() != Some(sum)) && !injected!("region-del-removes-resets");
        let stays = |cell: &&Cell<'_>| cell.reset_sum().is_some_and(has_no_cell);
        payload.into_iter().for_each(|payload| new.push(Cell::value(self.dot, payload)));
        old.iter().filter_map(|cell| self.reset_of(cell)).for_each(|reset| new.push(reset));
        self.operations.write(kind, name, old.iter().filter(|it| !stays(it)).map(Cell::id), &new);
        payload.into_iter().for_each(|_| new[0].content = Content::Shown);
        old.iter().filter(stays).for_each(|reset| new.push(*reset));
        self.open.save(&element, &new);
    }

    /// This writer's own sum needs no reset, since it cannot return.
    #[inline]
    fn reset_of(&self, cell: &Cell<'_>) -> Option<Cell<'static>> {
        let Content::Sum { total, .. } = cell.content else { return None };
        let sum =
            cell.sum_name().filter(|sum| sum.writer != self.dot.writer && !injected!("region-no-reset"))?;
        Some(Cell { dot: self.dot, content: Content::Reset { sum, seen: cell.dot.time, total } })
    }

    /// Replaces this writer's sum. `None` if the total is not finite. Otherwise it tells whether the cells give another value.
    fn increment(
        &mut self,
        kind: Kind,
        name: &[u8],
        (old, new): (Option<&[u8]>, Payload<'_>),
        by: Amount,
    ) -> Option<bool> {
        let element = self.open.load(kind, name);
        let mut cells = Cells::new();
        element.read_cells(old.is_some(), &mut cells);
        let shown = cells.iter_mut().filter(|cell| matches!(cell.content, Content::Shown));
        shown.for_each(|cell| cell.content = Content::Value(Payload::of(old.unwrap_or_default())));
        let own = cells.iter().position(|it| it.sum_name().is_some() && it.dot.writer == self.dot.writer);
        let own = own.map(|at| cells.swap_remove(at));
        cells.push(self.sum_after(own, by)?);
        let differs =
            resolve(kind, &cells).payload() != Some(new) && !keep_rounding(kind, &mut cells, new, by);
        self.operations.write(kind, name, own.map(|it| it.id()), &cells[cells.len() - 1..]);
        self.open.save(&element, &cells);
        Some(differs)
    }

    #[inline]
    fn sum_after(&self, own: Option<Cell<'_>>, by: Amount) -> Option<Cell<'static>> {
        let (since, total) = match own.map(|cell| cell.content) {
            Some(Content::Sum { since, total, .. }) => (since, total.plus(by)),
            _ => (self.dot.time, by),
        };
        total
            .float
            .is_finite()
            .then_some(Cell { dot: self.dot, content: Content::Sum { since, total, rounded: None } })
    }
}

/// Puts a command's result into its sum, which is the last cell. False if no float takes part.
fn keep_rounding<'c>(kind: Kind, cells: &mut Cells<'c>, new: Payload<'c>, by: Amount) -> bool {
    let has_floats = by.float != 0.0 || !is_exact(kind, cells);
    let result = has_floats.then(|| Rounded { inputs_hash: hash_of_inputs(cells), bytes: new.bytes });
    if let Some(Cell { content: Content::Sum { rounded, .. }, .. }) = cells.last_mut() {
        *rounded = result;
    }
    has_floats
}
