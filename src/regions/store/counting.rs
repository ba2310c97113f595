//! Records increments. An increment replaces only its writer's own *sum*, so that concurrent ones add up.

use seawall_data::keyspace::{Entry, Expiry, NewValue};

use super::recording::{Recorder, Write};
use super::state::Store;
use super::tables::{HEADS, TOMBSTONES, bytes_of};
use super::values::{self, Place};
use crate::conflicts::{hash_of_inputs, is_exact, resolve};
use crate::format::cell::{Amount, Cell, Cells, Content, Kind, Payload, Rounded};
use crate::format::codec::Buffer;
use crate::format::kind::PartKind;

impl Recorder<'_> {
    /// The short way for an integer without a TTL that this writer alone has incremented from nothing. For any other key
    /// it changes nothing and returns `None`, and the caller goes on with [`Recorder::incremented`].
    #[inline]
    pub fn incremented_simply(&mut self, old: i64, by: i64) -> Option<()> {
        let Store { tables, head, scratch, vector, .. } = &mut *self.store;
        // A reset may be subtracted from this sum, and only the long way looks resets up.
        if !tables.all.databases[TOMBSTONES].is_empty() || !vector.has_format_2() {
            return None;
        }
        let dot = self.batch.dot()?;
        let Entry::Occupied(mut entry) = tables.all.databases[HEADS + self.db].entry(&self.key) else {
            return None;
        };
        head.load(bytes_of(entry.entry()), &tables.numbers, || None);
        let (removed, sum) = head.only_sum_after(dot, (old, by), &tables.numbers)?;
        self.batch.section(self.db, self.key.bytes).write(PartKind::String, b"", Some(removed), &[sum]);
        scratch.clear();
        tables.numbers.pack([&sum].into_iter(), head.parts[0].base, scratch);
        head.parts[0].cells = Buffer::from(&scratch[..]);
        scratch.clear();
        head.write_packed(&mut tables.numbers, scratch);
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
            // In the first format, the TTL of a field is part of its value, and a sum has no place for it.
            let has_sum = new.expiry.is_none() || write.open.has_format_2;
            let Some(agrees) = has_sum.then(|| write.increment(kind, name, old, new, by)).flatten() else {
                write.element(kind, name, Some(new));
                return None;
            };
            // The TTL is written again, so that an increment which survives a concurrent HDEL still expires.
            if new.expiry.is_some() {
                write.field_ttl(name, new);
            }
            (!agrees).then_some(kind.into())
        })?
    }
}

impl Write<'_> {
    /// Replaces this writer's sum at an element by one that is greater by `by`. The command has changed the real value
    /// from `old` to `new`. Returns whether the cells give `new`. It changes nothing and returns `None` if the sum would not
    /// be finite, or if no value or sum stands for `old`, as with a bitmap that reads as a number.
    fn increment(
        &mut self,
        kind: PartKind,
        name: &[u8],
        old: Option<&[u8]>,
        new: Payload<'_>,
        by: Amount,
    ) -> Option<bool> {
        let (element, mut cells) = (self.open.load(kind, name), Cells::new());
        element.read_cells(old.is_some(), &self.open.tables.numbers, &mut cells);
        if old.is_some() && cells.iter().all(|it| it.reset_sum().is_some() || it.ttl_payload().is_some()) {
            return None;
        }
        // The real value is a sum from now on, so the value from which it counts has to keep its payload itself.
        cells.iter_mut().for_each(|cell| cell.complete(Payload::timed(old.unwrap_or_default(), new.expiry)));
        let own_at = cells.iter().position(|it| it.sum_name().is_some() && it.dot.writer == self.dot.writer);
        let own = own_at.map(|at| cells.remove(at));
        cells.push(self.sum_after(own, by)?);
        let agrees = resolve(kind, &cells).payload().is_some_and(|it| it.bytes == new.bytes)
            || keep_rounding(kind, &mut cells, new, by);
        self.operations.write(kind, name, own.map(|it| it.id()), &cells[cells.len() - 1..]);
        self.open.save(&element, &cells);
        Some(agrees)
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
fn keep_rounding<'c>(kind: PartKind, cells: &mut Cells<'c>, new: Payload<'c>, by: Amount) -> bool {
    if by.float == 0.0 && is_exact(kind, cells) {
        return false;
    }
    let result = Rounded { inputs_hash: hash_of_inputs(cells), bytes: new.bytes };
    if let Some(Cell { content: Content::Sum { rounded, .. }, .. }) = cells.last_mut() {
        *rounded = Some(result);
    }
    true
}
