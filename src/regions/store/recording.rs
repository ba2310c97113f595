//! Follows a command that has changed a real value here: changes the cells, and adds the operations to the open batch.
//!
//! A write removes the cells that this server has of an element, and may add one. So it wins against all that it has
//! seen, and against nothing else. An increment replaces only its writer's own *sum*, so that concurrent increments add
//! up. The removal of another writer's sum leaves a *reset*: if that sum returns with further increments, what was
//! removed is subtracted.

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
        Write { dot: operations.reference, operations, open: OpenKey::new(self.store, self.db, self.key) }
    }

    /// Records that the key was replaced as a whole, or removed.
    #[inline]
    pub fn replaced(mut self) {
        let (database, entry) = (self.database, self.database.get(&self.key));
        if !entry.is_some_and(|entry| self.replaced_simply(entry)) {
            self.open().replace(database, entry);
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
        self.batch.set(self.db, self.key.bytes, old.unwrap_or(dot), Payload { bytes, expiry });
        true
    }

    /// Calls `edit` with the type and the real value of a key that was changed in part. If nothing is left of the key, it
    /// records its deletion instead, and returns `None`. `sets_ttl` says that the command has set or cleared the TTL.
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
        write.open.head.check_invariants();
        Some(edit(&mut write, kind, entry.value()))
    }

    /// Records that the key's TTL was set or cleared.
    pub fn ttl_set(self) {
        self.edited(true, |_, _, _| ());
    }

    /// Records that these fields or members were written or removed. The real value tells which.
    pub fn elements_written(self, names: &mut dyn Iterator<Item = &[u8]>) {
        self.edited(false, |write, kind, value| {
            names.for_each(|name| {
                write.element(kind, name, values::read(value, Place::Name(name), &mut Buffer::new()))
            });
        });
    }

    /// The short way for an integer without a TTL that this writer alone has incremented from nothing. For any other key
    /// it changes nothing and returns `None`, and the caller goes on with [`Recorder::incremented`].
    #[inline]
    pub fn incremented_simply(&mut self, old: i64, by: i64) -> Option<()> {
        let Store { tables, head, scratch, .. } = &mut *self.store;
        // A reset may be subtracted from this sum, and only the long way looks resets up.
        if !tables.all.databases[TOMBSTONES].is_empty() {
            return None;
        }
        let dot = self.batch.dot()?;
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

    /// Records that an element was incremented from the value `old`. Returns the key's type if the real value now differs
    /// from what the cells give, and needs [`Store::refresh`]. That happens if concurrent increments had added up beyond 64
    /// bits, so that the command has counted from a saturated integer.
    pub fn incremented(self, name: &[u8], old: Option<&[u8]>, by: Amount) -> Option<Kind> {
        self.edited(false, |write, kind, value| {
            let room = &mut Buffer::new();
            let new = values::read(value, Place::Name(name), room)?;
            // A sum has no place for the TTL of a field, so such a field is written as a plain value.
            let added =
                if new.expiry.is_some() { Added::Nothing } else { write.increment(kind, name, old, new, by) };
            match added {
                Added::Exactly => None,
                Added::WithOtherResult => Some(kind),
                Added::Nothing => {
                    write.element(kind, name, Some(new));
                    None
                }
            }
        })?
    }
}

/// What has become of an increment that was to be added to its writer's sum.
enum Added {
    /// The cells give the value that the command has stored.
    Exactly,
    /// The cells give another value.
    WithOtherResult,
    /// No cell has changed.
    Nothing,
}

/// Gives a key without cells those of one write of its whole value, and returns its type. All of them are implied, so only
/// a list takes time for each element: it needs positions. `None` for a type that regions do not support.
pub fn create(open: &mut OpenKey<'_>, entry: EntryRef<'_>, dot: Dot) -> Option<Kind> {
    let kind = Kind::of(entry.value())?;
    open.head.ttls.push((dot, entry.expiry()));
    open.head.add_part(Part::whole(kind, dot));
    if kind == Kind::List {
        let mut last = Buffer::new();
        for _ in 0..entry.value().len() {
            last = position::between(&last, b"", dot);
            open.set_position(&last, true);
        }
    }
    Some(kind)
}

/// A write of this server to one key. Each of its methods changes the cells here, and adds the operations by which other
/// servers make the same change.
pub struct Write<'a> {
    pub open: OpenKey<'a>,
    pub operations: Operations<'a>,
    /// The dot of the open batch, which all new cells get.
    pub dot: Dot,
}

impl Write<'_> {
    /// Removes all values and sums of the key. If the key exists, each of its elements and its TTL get a new cell.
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

    /// Prepares a change of some elements of a key that now has this type and this expiry.
    #[inline]
    fn begin_edit(&mut self, kind: Kind, expiry: Option<i64>, sets_ttl: bool) {
        let is_new = self.open.head.shown != Some(kind);
        // Hidden values of other types go, since they would reappear when this one is emptied.
        self.clear_parts(if is_new { None } else { Some(kind) });
        if is_new {
            self.open.head.add_part(Part::new(kind, self.dot));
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
        self.operations.write(Kind::Ttl, b"", removed, added.as_slice());
        if let Some(expiry) = new {
            self.open.head.ttls.push((self.dot, expiry));
        }
    }

    /// Removes the values and sums of all types but `kept`.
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

    /// Adds the operations that remove a collection. One names the latest dot of each writer, whatever the number of
    /// elements. Only elements with the sums of other writers are removed one by one, because they leave resets.
    fn clear_collection(&mut self, kind: Kind) {
        for name in self.with_foreign_sums(kind) {
            self.element(kind, &name, None);
        }
        let highest = self.open.head.part(kind).map_or(&[][..], |part| &part.highest);
        self.operations.clear(kind, highest.iter().copied());
    }

    /// The names of the elements of a collection that have a sum of another writer.
    fn with_foreign_sums(&self, kind: Kind) -> Vec<Vec<u8>> {
        let (mut names, is_foreign) = (Vec::new(), |dot: Dot| dot.writer != self.dot.writer);
        // The head tells for most collections that there can be none, which spares the walk through their cells.
        if let Some(part) = self.open.head.part(kind)
            && part.may_have_sums
            && part.highest.iter().copied().any(is_foreign)
            && let Some(table) = self.open.tables.object::<Hash>(CELLS, &self.open.name(kind, b""))
        {
            table.each(i64::MIN, |field| {
                if let Item::Bytes(cells) = field.value
                    && Cell::all(cells, part.base).filter_map(|cell| cell.sum_name()).any(is_foreign)
                {
                    names.push(field.name.to_vec());
                }
            });
        }
        names
    }

    /// Replaces the values and sums of an element by one value with this payload, or without a payload by nothing. Each sum
    /// of another writer leaves a reset.
    pub fn element(&mut self, kind: Kind, name: &[u8], payload: Option<Payload<'_>>) {
        let element = self.open.load(kind, name);
        let (mut old, mut new) = (Cells::new(), Cells::new());
        // The command has run, so it is not known whether the element existed. Its implied cell is removed in any case: to
        // remove a cell that no server has changes nothing.
        element.read_cells(true, &mut old);
        // A reset stays, since its sum may still return. If the sum has returned, the new reset takes its place.
        let has_no_cell =
            |sum| old.iter().all(|it| it.sum_name() != Some(sum)) && !injected!("region-del-removes-resets");
        let stays = |cell: &&Cell<'_>| cell.reset_sum().is_some_and(has_no_cell);
        if let Some(payload) = payload {
            new.push(Cell::value(self.dot, payload));
        }
        old.iter().filter_map(|cell| self.reset_of(cell)).for_each(|reset| new.push(reset));
        self.operations.write(kind, name, old.iter().filter(|it| !stays(it)).map(Cell::id), &new);
        // The operation has the payload, and here the real value has it.
        if payload.is_some() {
            new[0].content = Content::Shown;
        }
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

    /// Replaces this writer's sum at an element by one that is greater by `by`. The command has changed the real value
    /// from `old` to `new`. Nothing is added if the sum would not be finite.
    fn increment(
        &mut self,
        kind: Kind,
        name: &[u8],
        old: Option<&[u8]>,
        new: Payload<'_>,
        by: Amount,
    ) -> Added {
        let element = self.open.load(kind, name);
        let mut cells = Cells::new();
        element.read_cells(old.is_some(), &mut cells);
        // The real value is a sum from now on, so the value from which it counts has to keep its payload itself.
        for cell in cells.iter_mut().filter(|cell| matches!(cell.content, Content::Shown)) {
            cell.content = Content::Value(Payload::of(old.unwrap_or_default()));
        }
        let own_at = cells.iter().position(|it| it.sum_name().is_some() && it.dot.writer == self.dot.writer);
        let own = own_at.map(|at| cells.swap_remove(at));
        let Some(sum) = self.sum_after(own, by) else { return Added::Nothing };
        cells.push(sum);
        let agrees = resolve(kind, &cells).payload() == Some(new) || keep_rounding(kind, &mut cells, new, by);
        self.operations.write(kind, name, own.map(|it| it.id()), &cells[cells.len() - 1..]);
        self.open.save(&element, &cells);
        if agrees { Added::Exactly } else { Added::WithOtherResult }
    }

    /// This writer's sum after an increment. It keeps the name of `own`, the sum so far, so that resets of that still apply.
    /// `None` if the total is not finite.
    #[inline]
    fn sum_after(&self, own: Option<Cell<'_>>, by: Amount) -> Option<Cell<'static>> {
        let (since, total) = match own.map(|cell| cell.content) {
            Some(Content::Sum { since, total, .. }) => (since, total.plus(by)),
            _ => (self.dot.time, by),
        };
        if !total.float.is_finite() {
            return None;
        }
        Some(Cell { dot: self.dot, content: Content::Sum { since, total, rounded: None } })
    }
}

/// Puts the result of a command into its sum, which is the last cell, if floats take part. Sums add them in another order
/// and precision than the command, and other servers would show other last digits than the client was told. False if all
/// numbers are integers, so that rounding cannot be why the results differ.
fn keep_rounding<'c>(kind: Kind, cells: &mut Cells<'c>, new: Payload<'c>, by: Amount) -> bool {
    if by.float == 0.0 && is_exact(kind, cells) {
        return false;
    }
    let result = Rounded { inputs_hash: hash_of_inputs(cells), bytes: new.bytes };
    if let Some(Cell { content: Content::Sum { rounded, .. }, .. }) = cells.last_mut() {
        *rounded = Some(result);
    }
    true
}
