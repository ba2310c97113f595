//! Access to the entry of one key, to read and change it with one lookup. Every change is reported to the
//! ledger.

use super::key::Key;
use super::ledger::{Figures, Ledger};
use super::tier::Tier;
use super::timed_hashes::TimedHashes;
use crate::types::with_blocks::breaks_block_rules;
use crate::types::{EntryRef, Expiry, Kind, NewValue, Object, OwnedEntry, Table, Value, table};

/// The result of looking up a key that may then be changed.
pub enum Entry<'a> {
    /// The key exists.
    Occupied(Occupied<'a>),
    /// The key does not exist.
    Vacant(Vacant<'a>),
}

impl<'a> Entry<'a> {
    #[inline(always)]
    pub(super) fn new(
        table: &'a mut Table,
        ledger: Option<&'a mut Ledger>,
        timed: &'a mut TimedHashes,
        key: Key<'a>,
    ) -> Self {
        match table.entry(key.hash, key.bytes) {
            table::Entry::Occupied(inner) => {
                Entry::Occupied(Occupied { inner, ledger, timed, slot: key.slot, hash: key.hash })
            }
            table::Entry::Vacant(inner) => {
                Entry::Vacant(Vacant { inner, ledger, timed, slot: key.slot, hash: key.hash })
            }
        }
    }
}

/// The entry of an existing key, held exclusively.
pub struct Occupied<'a> {
    inner: table::Occupied<'a, Object>,
    ledger: Option<&'a mut Ledger>,
    timed: &'a mut TimedHashes,
    slot: u16,
    hash: u64,
}

impl<'a> Occupied<'a> {
    /// A view of the entry.
    #[inline]
    pub fn entry(&self) -> EntryRef<'_> {
        self.inner.entry()
    }

    /// Sets the access clock (its low 24 bits). This does not count as a write, so snapshots ignore it.
    #[inline]
    pub fn set_clock(&mut self, clock: u32) {
        self.inner.set_clock(clock);
    }

    /// Overwrites the value. This happens in place if the entry's size class stays the same. Returns the old
    /// object if it had an allocation of its own: it may be large, so the caller should free it in slices.
    #[must_use = "a large value must not be freed at once"]
    #[inline(always)]
    pub fn set(&mut self, value: NewValue<'_>, expiry: Expiry) -> Option<Box<Object>> {
        let before = self.before_replacement();
        self.timed.on_store(&value);
        let old = self.inner.set(value, expiry);
        self.after_change(before);
        old
    }

    /// Overwrites the value with an integer. The expiry stays.
    #[inline(always)]
    pub fn set_int(&mut self, number: i64) {
        drop(self.set(NewValue::Int(number), Expiry::Keep));
    }

    /// Edits a string in place. Its encoding is `raw` afterwards, and it keeps the capacity that the edit
    /// left. Check the type first: if the value is an object, it is lost, and `edit` gets an empty string.
    pub fn with_bytes<R>(&mut self, edit: impl FnOnce(&mut Vec<u8>) -> R) -> R {
        let before = self.before_replacement();
        let result = self.inner.with_bytes(edit);
        self.after_change(before);
        result
    }

    /// Edits an object in place. `None` if the value is a string or an object of another type.
    #[inline]
    pub fn edit<K: Kind, R>(&mut self, edit: impl FnOnce(&mut K) -> R) -> Option<R> {
        let before = self.before_change();
        let result =
            self.inner.with_object(|object| K::of_mut(object).map(|value| self.timed.edit(value, edit)));
        self.after_change(before);
        result.flatten()
    }

    /// Sets or clears the expiry (Unix time in milliseconds).
    pub fn set_expiry(&mut self, expiry: Option<i64>) {
        let before = self.before_any_change();
        self.inner.set_expiry(expiry);
        self.after_any_change(before);
    }

    /// Removes the entry from the database and returns it.
    #[inline]
    pub fn remove(self) -> OwnedEntry {
        self.timed.on_loss(self.inner.entry());
        match self.ledger {
            None => self.inner.remove(),
            Some(ledger) => remove_noted(self.inner, ledger, self.slot, self.hash),
        }
    }

    /// The value, borrowed for as long as the database was.
    pub fn into_value(self) -> Value<'a> {
        self.inner.into_value()
    }

    /// [`Occupied::before_change`] for a change by which an object is lost.
    #[inline(always)]
    fn before_replacement(&mut self) -> Option<Figures> {
        self.timed.on_loss(self.inner.entry());
        self.ledger.as_deref_mut()?.before_loss(self.slot, self.hash, self.inner.entry());
        self.before_change()
    }

    /// Tells the ledger, if there is one. The result is for [`Occupied::after_change`], which must follow.
    #[inline(always)]
    fn before_change(&mut self) -> Option<Figures> {
        let before = self.before_any_change()?;
        if let Some(tier) = &mut self.ledger.as_deref_mut()?.tier {
            tier.before_change(self.slot, self.hash, self.inner.entry());
        }
        Some(before)
    }

    /// The part that also applies if the value stays as it is.
    #[inline(always)]
    fn before_any_change(&mut self) -> Option<Figures> {
        if self.ledger.as_deref_mut()?.before_change(self.slot, self.hash, self.inner.entry()) {
            self.inner.set_mark(true);
        }
        Some(Figures::of_entries(self.inner.table()))
    }

    #[inline(always)]
    fn after_change(&mut self, before: Option<Figures>) {
        if before.is_some() {
            if let Some(tier) = self.ledger.as_deref_mut().and_then(|ledger| ledger.tier.as_mut()) {
                tell_tier(&mut self.inner, tier, self.slot, self.hash);
            }
            self.after_any_change(before);
        }
    }

    #[inline(always)]
    fn after_any_change(&mut self, before: Option<Figures>) {
        if let (Some(before), Some(ledger)) = (before, self.ledger.as_deref_mut()) {
            ledger.after_change(self.slot, before, Figures::of_entries(self.inner.table()));
        }
    }
}

/// It may change the memory of the value, so the counts of the table are taken afterwards.
#[inline(never)]
fn tell_tier(changed: &mut table::Occupied<'_, Object>, tier: &mut Tier, slot: u16, hash: u64) {
    if breaks_block_rules(changed.entry(), &tier.block_rules) {
        changed.with_object(|object| object.follow_block_rules(&tier.block_rules));
    }
    tier.after_change(slot, hash, Some(changed.entry()));
}

#[cold]
fn remove_noted(inner: table::Occupied<'_, Object>, ledger: &mut Ledger, slot: u16, hash: u64) -> OwnedEntry {
    ledger.blessed.remove(inner.entry().key());
    ledger.before_loss(slot, hash, inner.entry());
    ledger.before_change(slot, hash, inner.entry());
    if let Some(tier) = &mut ledger.tier {
        tier.before_change(slot, hash, inner.entry());
        tier.after_change(slot, hash, None);
    }
    let before = Figures::of(inner.table());
    let (removed, table) = inner.remove_from();
    ledger.after_change(slot, before, Figures::of(table));
    removed
}

/// A key that does not exist.
pub struct Vacant<'a> {
    inner: table::Vacant<'a, Object>,
    ledger: Option<&'a mut Ledger>,
    timed: &'a mut TimedHashes,
    slot: u16,
    hash: u64,
}

impl Vacant<'_> {
    /// Creates the entry. The expiry is Unix time in milliseconds. Of the access clock, the low 24 bits
    /// count.
    #[inline]
    pub fn insert(self, mut value: NewValue<'_>, expiry: Option<i64>, clock: u32) {
        self.timed.on_store(&value);
        let Some(ledger) = self.ledger else {
            self.inner.insert(value, expiry, clock, false);
            return;
        };
        if let (Some(tier), NewValue::Object(object)) = (&ledger.tier, &mut value) {
            object.follow_block_rules(&tier.block_rules);
        }
        let mark = ledger.marks_new(self.slot, self.hash);
        let (before, key) = (Figures::of(self.inner.table()), self.inner.key());
        let table = self.inner.insert(value, expiry, clock, mark);
        ledger.after_change(self.slot, before, Figures::of(table));
        if let Some(tier) = &mut ledger.tier {
            tier.on_insert(self.slot, self.hash, table.get(self.hash, key));
        }
    }
}
