//! One database: its tables, and the operations on them.

mod blessing;
mod compressing;
mod defrag;
mod due;
mod moving;
mod tiered;

pub use defrag::DefragCursor;

use seawall_base::tuned;

use super::cleared::Cleared;
use super::cold_copies::ColdCopies;
use super::entry::Entry;
use super::field_expiries::{Element, FieldExpiries};
use super::key::{Hasher, Key, SLOT_COUNT};
use super::ledger::Ledger;
use super::slots::Slots;
use super::snapshot::{Shown, Snapshot, SnapshotStep, WHOLE_BYTES_MAX};
use super::terms::{self, Terms};
use super::timed_hashes::TimedHashes;
use crate::types::table::{ExpireLimits, ExpireStep, below};
use crate::types::{EntryRef, HashKey, ObjectRef, OwnedEntry, Table, Value, size_class};

/// The number of low bits of a SCAN cursor that hold the hash slot, in a cluster.
const SLOT_BITS: u32 = SLOT_COUNT.trailing_zeros();

/// How many keys of a batch are followed into overflow buckets. About one in seven is there.
const OVERFLOWED_MAX: usize = 24;

/// One database. All methods that take a [`Key`] need one made by the hasher that the database was created
/// with.
pub struct Database {
    /// One table, or in a cluster one for each hash slot. An [unused](Self::unused) database has none.
    tables: Vec<Table>,
    /// Present only if the node is part of a cluster, a snapshot is under way, keys have been blessed, or values have
    /// terms or may be cold.
    ledger: Option<Box<Ledger>>,
    /// Index of the hashes and sets that have fields or members with a TTL.
    fields: FieldExpiries,
    timed: TimedHashes,
    /// Index of the streams that remember idempotent IDs, which expire too.
    producers: FieldExpiries,
    hash_key: HashKey,
}

impl Database {
    /// Creates an empty database for keys made by `hasher`. In a cluster it has a table for each hash slot.
    pub fn new(hasher: Hasher) -> Self {
        let mut database = Self::unused(hasher);
        if hasher.is_cluster() {
            database.make_slot_tables();
        }
        database
    }

    /// An empty database. In a cluster, where tables take megabytes, it gets them with its first [`entry`](Self::entry).
    pub(super) fn unused(hasher: Hasher) -> Self {
        let slots = hasher.is_cluster().then(Slots::new);
        let ledger = slots.map(|slots| Box::new(Ledger { slots: Some(slots), ..Ledger::default() }));
        let count = if hasher.is_cluster() { 0 } else { 1 };
        let (tables, hash_key) = (empty_tables(count, hasher.hash_key()), hasher.hash_key());
        let (fields, producers) = (FieldExpiries::default(), FieldExpiries::default());
        Self { tables, ledger, fields, timed: TimedHashes::default(), producers, hash_key }
    }

    #[cold]
    fn make_slot_tables(&mut self) {
        self.tables.resize_with(SLOT_COUNT.into(), || Table::new(self.hash_key));
    }

    #[inline]
    fn slots(&self) -> Option<&Slots> {
        self.ledger.as_ref().and_then(|ledger| ledger.slots.as_ref())
    }

    #[inline]
    fn terms(&self) -> Option<&Terms> {
        self.ledger.as_ref().and_then(|ledger| ledger.terms.as_ref())
    }

    fn snapshot(&self) -> Option<&Snapshot> {
        self.ledger.as_ref().and_then(|ledger| ledger.snapshot.as_ref())
    }

    /// The number of keys, including expired keys that have not been removed yet.
    #[inline]
    pub fn len(&self) -> usize {
        self.slots().map_or_else(|| self.tables[0].len(), |slots| slots.keys.len)
    }

    /// Whether the database has no keys.
    #[inline]
    pub fn is_empty(&self) -> bool {
        self.len() == 0
    }

    /// The number of keys that have an expiry.
    #[inline]
    pub fn volatile_len(&self) -> usize {
        self.slots().map_or_else(|| self.tables[0].volatile_len(), |slots| slots.volatile.len)
    }

    /// The bytes of the keys that have an expiry, and of their values.
    #[doc(hidden)]
    pub fn volatile_bytes(&self) -> usize {
        self.slots().map_or_else(|| self.tables[0].volatile_bytes(), |slots| slots.volatile_bytes)
    }

    /// Bytes allocated for keys, values and tables, by size class. Memory that only a snapshot holds is not
    /// included; see [`snapshot_memory_bytes`](Self::snapshot_memory_bytes).
    #[inline]
    pub fn memory_bytes(&self) -> usize {
        let tables = self.slots().map_or_else(|| self.tables[0].memory_bytes(), |slots| slots.bytes);
        self.empty_bytes() + tables + self.index_bytes()
    }

    /// The part of [`memory_bytes`](Self::memory_bytes) that is neither keys nor values: first the bytes of
    /// the tables, then those of the indexes of hash fields, idempotent IDs, terms and blessed keys.
    pub fn overhead_bytes(&self) -> (usize, usize) {
        let tables =
            self.slots().map_or_else(|| self.tables[0].overhead_bytes(), |slots| slots.overhead_bytes);
        debug_assert_eq!(tables, self.tables.iter().map(Table::overhead_bytes).sum::<usize>());
        (self.empty_bytes() + tables, self.index_bytes())
    }

    #[inline]
    fn index_bytes(&self) -> usize {
        self.fields.memory_bytes()
            + self.producers.memory_bytes()
            + self.ledger.as_deref().map_or(0, Ledger::index_bytes)
    }

    /// Bytes that an empty database takes.
    #[inline]
    fn empty_bytes(&self) -> usize {
        let slots = if self.slots().is_some() { Slots::MEMORY_BYTES } else { 0 };
        size_class(self.tables.len() * size_of::<Table>()) + slots
    }

    /// The number of keys in a hash slot; 0 outside a cluster.
    pub fn slot_len(&self, slot: u16) -> usize {
        self.slot_table(slot).map_or(0, Table::len)
    }

    /// Bytes allocated for the keys, values and table of a hash slot; 0 outside a cluster.
    pub fn slot_memory_bytes(&self, slot: u16) -> usize {
        self.slot_table(slot).map_or(0, Table::memory_bytes)
    }

    fn next_slot_with_keys(&self, from: usize) -> Option<usize> {
        self.slots()?.keys.of_rank(from, 0, |slot| self.tables.get(slot).map_or(0, Table::len))
    }

    /// The hash slots that have keys, in rising order. Outside a cluster there are none.
    pub fn slots_with_keys(&self) -> impl Iterator<Item = u16> {
        let next = |from| self.next_slot_with_keys(from);
        std::iter::successors(next(0), move |slot| next(slot + 1)).map(|slot| slot as u16)
    }

    /// Calls `each` for up to `count` keys of a hash slot. Outside a cluster there are none.
    pub fn slot_keys(&self, slot: u16, count: usize, mut each: impl FnMut(EntryRef<'_>)) {
        let Some(table) = self.slot_table(slot) else { return };
        let (mut left, mut cursor) = (count, 0);
        while left > 0 {
            cursor = table.scan(cursor, |entry| {
                if left > 0 {
                    left -= 1;
                    each(entry);
                }
            });
            if cursor == 0 {
                return;
            }
        }
    }

    fn slot_table(&self, slot: u16) -> Option<&Table> {
        self.slots().and_then(|_| self.tables.get(usize::from(slot)))
    }

    #[inline]
    fn table(&self, key: &Key<'_>) -> Option<&Table> {
        self.tables.get(usize::from(key.slot))
    }

    /// Reserves buckets for `keys` keys, if the database has no buckets yet. Does nothing in a cluster,
    /// because it is not known how the keys are spread over the hash slots.
    pub fn expect(&mut self, keys: usize) {
        if let [table] = &mut self.tables[..] {
            table.expect(keys);
        }
    }

    /// Prefetches the table of a key's hash slot. In a cluster, this comes before the other passes.
    #[inline]
    pub fn prefetch_table(&self, key: &Key<'_>) {
        if let Some(table) = self.table(key) {
            table.prefetch_fields();
        }
    }

    /// Prefetches the cache line of a key's bucket. For a batch of keys, this is the first pass.
    #[inline]
    pub fn prefetch_bucket(&self, key: &Key<'_>) {
        if let Some(table) = self.table(key) {
            table.prefetch_bucket(key.hash);
        }
    }

    /// Prefetches the entry that a key probably has. For a batch of keys, this is the second pass.
    #[inline]
    pub fn prefetch_entry(&self, key: &Key<'_>) {
        if let Some(table) = self.table(key) {
            table.prefetch_entry(key.hash);
        }
    }

    /// [`Database::prefetch_entry`] for a batch of keys. Those in overflow buckets get a third pass.
    #[inline(always)]
    pub fn prefetch_entries<'k>(&self, keys: impl Iterator<Item = Key<'k>>) {
        let (mut overflowed, mut count) = ([None; OVERFLOWED_MAX], 0);
        for key in keys {
            let Some(table) = self.table(&key) else { return };
            if table.prefetch_entry(key.hash) && count < OVERFLOWED_MAX {
                overflowed[count] = Some((table, key.hash));
                count += 1;
            }
        }
        overflowed[..count].iter().flatten().for_each(|(table, hash)| table.prefetch_overflowed(*hash));
    }

    /// May follow [`Database::prefetch_entries`]. It does nothing while that covers most values, or the cache has them all.
    #[doc(hidden)]
    #[inline]
    pub fn prefetch_values<'k>(&self, keys: impl Iterator<Item = Key<'k>>) {
        const MEAN_BYTES_MIN: usize = 160;
        const KEYS_MIN: usize = 4096;
        if self.len() >= seawall_base::tuned!(KEYS_MIN, 1..=2)
            && self.memory_bytes() > MEAN_BYTES_MIN * self.len()
        {
            keys.for_each(|key| self.table(&key).into_iter().for_each(|it| it.prefetch_contents(key.hash)));
        }
    }

    /// The entry of a key, even if it has expired. To record an access, use [`EntryRef::set_clock`].
    #[inline(always)]
    pub fn get(&self, key: &Key<'_>) -> Option<EntryRef<'_>> {
        self.table(key)?.get(key.hash, key.bytes)
    }

    /// The entry of a key, or its absence, ready to be changed without a second lookup.
    #[inline(always)]
    pub fn entry<'a>(&'a mut self, key: &Key<'a>) -> Entry<'a> {
        if usize::from(key.slot) >= self.tables.len() {
            self.make_slot_tables();
        }
        Entry::new(&mut self.tables[usize::from(key.slot)], self.ledger.as_deref_mut(), &mut self.timed, *key)
    }

    /// Removes a key and returns its entry.
    #[inline]
    pub fn remove(&mut self, key: &Key<'_>) -> Option<OwnedEntry> {
        match self.entry(key) {
            Entry::Occupied(occupied) => Some(occupied.remove()),
            Entry::Vacant(_) => None,
        }
    }

    /// Stores the value, expiry and access clock of a removed entry (or of a copy of one) under `key`.
    /// Returns the entry that was there before.
    #[must_use = "a large value must not be freed at once"]
    pub fn insert_removed(&mut self, key: &Key<'_>, mut removed: OwnedEntry) -> Option<OwnedEntry> {
        let old = self.remove(key);
        let (expiry, clock) = (removed.expiry(), removed.entry().clock());
        if let Entry::Vacant(vacant) = self.entry(key) {
            vacant.insert(removed.take_value(), expiry, clock);
        }
        self.note_fields(key);
        old
    }

    /// The number of hashes and sets in which a field or member has a TTL.
    #[doc(hidden)]
    pub fn timed_hashes(&self) -> usize {
        self.timed.0
    }

    /// Sets whether each lookup must take the slow path, as with cold values, since its key may be out of date.
    #[doc(hidden)]
    pub fn set_pending(&mut self, is_pending: bool) {
        if is_pending || self.tier().is_some() {
            self.fields.always_needs_care()
        } else {
            self.fields.needs_usual_care()
        }
    }

    /// Whether a hash field may have expired. A cheap check that may be true when no field has expired.
    #[inline]
    pub fn fields_may_be_due(&self, now_ms: i64) -> bool {
        self.fields.is_due(now_ms)
    }

    /// Adds a key to the indexes if it holds a hash or set with TTLs inside, a stream with idempotent IDs, or a value
    /// with terms. Call it after a command has given fields an expiry or stored such a value. Otherwise expired fields
    /// are hidden but never removed. [`insert_removed`](Self::insert_removed) calls it itself.
    pub fn note_fields(&mut self, key: &Key<'_>) {
        let tables = &self.tables;
        let entry = tables.get(usize::from(key.slot)).and_then(|table| table.get(key.hash, key.bytes));
        let indexes: [(_, Soonest); 2] =
            [(&mut self.fields, fields_soonest), (&mut self.producers, producers_soonest)];
        for (index, soonest) in indexes {
            let Some(soonest_ms) = entry.and_then(soonest) else { continue };
            index.add((soonest_ms, key.slot, key.hash));
            for _ in 0..FIELDS_CHECKED {
                if let Some(element) = index.next_to_check() {
                    check(tables, index, soonest, element);
                }
            }
        }
        if let Some(entry) = entry {
            self.timed.note_first(entry);
            terms::of_entry(entry, |term| {
                let index = &mut self.ledger.get_or_insert_default().terms;
                index.get_or_insert_with(|| Terms::new(self.hash_key)).add(term, key.slot, key.hash);
            });
        }
    }

    /// Takes the terms of a key's value out of the index, before an edit changes them.
    pub fn forget_terms(&mut self, key: &Key<'_>) {
        let entry = self.tables.get(usize::from(key.slot)).and_then(|table| table.get(key.hash, key.bytes));
        if let (Some(ledger), Some(entry)) = (&mut self.ledger, entry) {
            ledger.before_loss(key.slot, key.hash, entry);
        }
    }

    /// Calls `each` for the entries whose values have a term, and perhaps for others, until it returns false.
    pub fn each_with_term(&self, term: &[u8], mut each: impl FnMut(EntryRef<'_>) -> bool) {
        let mut goes_on = true;
        for (slot, hash) in self.terms().into_iter().flat_map(|terms| terms.keys(term)) {
            self.tables[usize::from(slot)].each_of_hash(hash, |entry| goes_on = goes_on && each(entry));
            if !goes_on {
                return;
            }
        }
    }

    /// About how many values have a term. Counting ends at `most`.
    pub fn count_with_term(&self, term: &[u8], most: usize) -> usize {
        self.terms().map_or(0, |terms| terms.keys(term).take(most).count())
    }

    /// Finds a key that holds a hash or set with TTLs inside, if there is one. Looks at up to `elements`
    /// elements of the index. An error means that more are left: call it again.
    pub fn key_with_timed_fields(&mut self, elements: usize) -> Result<Option<Vec<u8>>, StillSearching> {
        for _ in 0..elements {
            let Some(element) = self.fields.first() else { return Ok(None) };
            if let Some((_, key)) = check(&self.tables, &mut self.fields, fields_soonest, element) {
                return Ok(Some(key));
            }
        }
        Err(StillSearching)
    }

    /// One step of the search for hashes with expired fields.
    pub fn next_due_fields(&mut self, now_ms: i64) -> DueFields {
        self.next_due_fields_outside(now_ms, |_| false)
    }

    /// [`Database::next_due_fields`] that passes over some hash slots.
    #[doc(hidden)]
    pub fn next_due_fields_outside(&mut self, now_ms: i64, is_spared: impl Fn(u16) -> bool) -> DueFields {
        next_due(&self.tables, &mut self.fields, fields_soonest, now_ms, is_spared)
    }

    /// One step of the search for streams that remember expired idempotent IDs.
    pub fn next_due_producers(&mut self, now_ms: i64) -> DueFields {
        next_due(&self.tables, &mut self.producers, producers_soonest, now_ms, |_| false)
    }

    /// Empties the database, and returns what was in it, to be freed in slices. If a snapshot under way still
    /// needs the old contents, it gets them instead.
    pub fn clear(&mut self) -> Cleared {
        let fresh = empty_tables(self.tables.len(), self.hash_key);
        let mut tables = Some(std::mem::replace(&mut self.tables, fresh));
        (self.fields, self.producers) = (FieldExpiries::default(), FieldExpiries::default());
        self.timed = TimedHashes::default();
        let terms = self.ledger.as_mut().and_then(|ledger| ledger.terms.take());
        let blessed = self.ledger.as_mut().map(|ledger| std::mem::take(&mut ledger.blessed));
        if let Some(ledger) = &mut self.ledger {
            ledger.slots = ledger.slots.as_ref().map(|_| Slots::new());
            ledger.trimmed.clear();
            if let Some(snapshot) = &mut ledger.snapshot {
                tables = tables.and_then(|tables| snapshot.on_clear(tables));
            }
        }
        let candidates = self.ledger.as_mut().and_then(|it| it.tier.as_mut()).map(|tier| tier.clear());
        if candidates.is_some() {
            self.fields.always_needs_care();
        }
        Cleared::new(tables.unwrap_or_default())
            .with_indexes(terms, candidates.unwrap_or_default())
            .with_blessed(blessed.unwrap_or_default())
    }

    /// Replaces the contents of this database with those of `other`, and returns the old contents, to be
    /// freed in slices. A snapshot under way still shows the old contents.
    pub fn take_over(&mut self, other: Database) -> Cleared {
        let cleared = self.clear();
        (self.tables, self.fields, self.producers) = (other.tables, other.fields, other.producers);
        self.timed = other.timed;
        if let Some(ledger) = &mut self.ledger {
            let other = other.ledger.unwrap_or_default();
            (ledger.slots, ledger.terms, ledger.trimmed) = (other.slots, other.terms, other.trimmed);
            ledger.blessed = other.blessed;
            if let Some(own) =
                std::mem::replace(&mut ledger.tier, other.tier).filter(|_| ledger.tier.is_none())
            {
                while self.forget_trimmed() {}
                self.attach(own.store.clone(), own.id);
            }
        } else {
            self.ledger = other.ledger;
        }
        cleared
    }

    /// Calls `each` for the entries of one bucket and returns the next cursor. A walk begins at cursor 0 and
    /// ends when 0 is returned.
    ///
    /// An entry that is present throughout a walk is shown at least once, whatever changes between the steps.
    /// Any cursor is valid.
    pub fn scan(&self, cursor: u64, each: impl FnMut(EntryRef<'_>)) -> u64 {
        if self.slots().is_none() {
            return self.tables[0].scan(cursor, each);
        }
        let slot = cursor as usize % usize::from(SLOT_COUNT);
        let next = self.tables.get(slot).map_or(0, |table| table.scan(cursor >> SLOT_BITS, each));
        if next != 0 {
            // Nothing is lost by the shift: a table's cursor is below twice its number of buckets, far below
            // 2^50.
            return next << SLOT_BITS | slot as u64;
        }
        self.next_slot_with_keys(slot + 1).map_or(0, |slot| slot as u64)
    }

    /// A random key. All keys are equally likely. `random` must return uniformly distributed numbers.
    pub fn random(&self, mut random: impl FnMut() -> u64) -> Option<EntryRef<'_>> {
        self.tables[self.random_slot(&mut random)?].random(&mut random)
    }

    /// A random key among those with an expiry. All are about equally likely.
    pub fn random_volatile(&self, mut random: impl FnMut() -> u64) -> Option<EntryRef<'_>> {
        let slot = match self.slots().map(|slots| &slots.volatile).filter(|counts| counts.len > 0) {
            Some(counts) => {
                counts.of_rank(0, below(random(), counts.len), |slot| self.tables[slot].volatile_len())?
            }
            None => 0,
        };
        self.tables.get(slot)?.random_volatile(&mut random)
    }

    /// Calls `each` for about `count` entries that are near each other, from a random place on. There are
    /// fewer if keys are sparse.
    pub fn sample(&self, count: usize, mut random: impl FnMut() -> u64, mut each: impl FnMut(EntryRef<'_>)) {
        let Some(slot) = self.random_slot(&mut random) else { return };
        let mut left = count.min(self.len());
        for table in self.tables_from(slot).filter(|table| !table.is_empty()).take(count) {
            table.sample(left, &mut random, |entry| {
                left -= 1;
                each(entry);
            });
            if left == 0 {
                return;
            }
        }
    }

    /// The index of a random table. A table's probability is proportional to its number of keys.
    fn random_slot(&self, random: &mut impl FnMut() -> u64) -> Option<usize> {
        if self.is_empty() {
            return None;
        }
        match self.slots() {
            None => Some(0),
            Some(slots) => {
                slots.keys.of_rank(0, below(random(), slots.keys.len), |slot| self.tables[slot].len())
            }
        }
    }

    /// All tables, beginning with number `slot` and wrapping around.
    fn tables_from(&self, slot: usize) -> impl Iterator<Item = &Table> {
        self.tables[slot..].iter().chain(&self.tables[..slot])
    }

    /// Calls `each` for keys that have expired at `now_ms` (Unix time in milliseconds), from a cursor on,
    /// within limits. The caller removes them. A walk begins at cursor 0. It may miss entries that move
    /// between buckets meanwhile; the next walk finds them.
    pub fn expire_step(
        &self,
        cursor: u64,
        now_ms: i64,
        limits: ExpireLimits,
        each: impl FnMut(EntryRef<'_>),
    ) -> ExpireStep {
        self.expire_step_outside((cursor, now_ms), limits, |_| false, each)
    }

    /// [`Database::expire_step`] that passes over some hash slots.
    #[doc(hidden)]
    pub fn expire_step_outside(
        &self,
        (cursor, now_ms): (u64, i64),
        limits: ExpireLimits,
        is_spared: impl Fn(u16) -> bool,
        each: impl FnMut(EntryRef<'_>),
    ) -> ExpireStep {
        if self.slots().is_none() {
            return self.tables[0].expire_step(cursor, now_ms, limits, each);
        }
        self.expire_slots(cursor, now_ms, limits, is_spared, each)
    }

    /// Does the work of [`expire_step`](Self::expire_step) in a cluster, over the tables of the hash slots.
    /// Each table counts as at least one bucket.
    fn expire_slots(
        &self,
        cursor: u64,
        now_ms: i64,
        limits: ExpireLimits,
        is_spared: impl Fn(u16) -> bool,
        mut each: impl FnMut(EntryRef<'_>),
    ) -> ExpireStep {
        let mut all = ExpireStep { cursor, ..ExpireStep::default() };
        while all.buckets < limits.buckets && all.volatile < limits.entries {
            let slot = all.cursor as usize % usize::from(SLOT_COUNT);
            let Some(table) = self.tables.get(slot) else { return ExpireStep::default() };
            let left = ExpireLimits {
                buckets: limits.buckets - all.buckets,
                entries: limits.entries - all.volatile,
            };
            let step = match is_spared(slot as u16) {
                true => ExpireStep::default(),
                false => table.expire_step(all.cursor >> SLOT_BITS, now_ms, left, &mut each),
            };
            all.buckets += step.buckets.max(1);
            all.volatile += step.volatile;
            all.expired += step.expired;
            all.left_ms = all.left_ms.saturating_add(step.left_ms);
            all.cursor = match step.cursor {
                0 => self.next_slot_with_keys(slot + 1).map_or(0, |slot| slot as u64),
                cursor => cursor << SLOT_BITS | slot as u64,
            };
            if all.cursor == 0 {
                break;
            }
        }
        all
    }

    /// Begins a point-in-time iteration over the database as it is now. Returns false if the previous one is
    /// not done. [`snapshot_label`](Self::snapshot_label) returns `label` later, even if SWAPDB has given the
    /// database another number.
    pub fn snapshot_begin(&mut self, label: usize) -> bool {
        self.snapshot_begin_parting(label, tuned!(WHOLE_BYTES_MAX, 0..=512))
    }

    /// Begins an iteration like [`snapshot_begin`](Self::snapshot_begin), in which values that take more than
    /// `whole_bytes_max` bytes are shown in parts.
    pub(super) fn snapshot_begin_parting(&mut self, label: usize, whole_bytes_max: usize) -> bool {
        let ledger = self.ledger.get_or_insert_default();
        if ledger.snapshot.is_some() {
            return false;
        }
        let cold = ledger.tier.as_ref().map(|tier| Box::new(ColdCopies::new(tier.store.clone(), tier.id)));
        ledger.snapshot = Some(Snapshot::new(label, whole_bytes_max, cold, ledger.blessed.clone()));
        true
    }

    /// Continues the iteration for up to `buckets` buckets, or for eight times as many elements of a large
    /// value. Over all steps, `sink` gets every entry that existed when the iteration began, each once, in no
    /// particular order.
    pub fn snapshot_step(&mut self, buckets: usize, sink: impl FnMut(Shown<'_>)) -> SnapshotStep {
        let Some(ledger) = &mut self.ledger else { return SnapshotStep::Done };
        let Some(snapshot) = &mut ledger.snapshot else { return SnapshotStep::Done };
        let step = snapshot.step(&self.tables, buckets, sink);
        if step == SnapshotStep::Done {
            ledger.snapshot = None;
            if ledger.slots.is_none()
                && ledger.tier.is_none()
                && ledger.blessed.is_empty()
                && ledger.terms.as_ref().is_none_or(Terms::is_empty)
            {
                self.ledger = None;
            }
        }
        step
    }

    /// Aborts the iteration: it shows nothing more. It must still be stepped until it returns `Done`.
    pub fn snapshot_abort(&mut self) {
        if let Some(snapshot) = self.ledger.as_mut().and_then(|ledger| ledger.snapshot.as_mut()) {
            snapshot.abort();
        }
    }

    /// Sets whether the iteration that has begun shows the long strings of modules' values compressed.
    #[doc(hidden)]
    pub fn set_snapshot_compression(&mut self, compress: bool) {
        if let Some(snapshot) = self.ledger.as_mut().and_then(|ledger| ledger.snapshot.as_mut()) {
            snapshot.compresses = compress;
        }
    }

    /// The label given to [`snapshot_begin`](Self::snapshot_begin), while the iteration still has something
    /// to show.
    pub fn snapshot_label(&self) -> Option<usize> {
        self.snapshot().filter(|snapshot| snapshot.is_live()).map(Snapshot::label)
    }

    /// Whether the iteration has shown some parts of a value, but not all.
    pub fn snapshot_is_within_value(&self) -> bool {
        self.snapshot().is_some_and(Snapshot::is_within_value)
    }

    #[cfg(test)]
    pub(super) fn tables_for_tests(&self) -> &[Table] {
        &self.tables
    }

    /// Bytes that only the iteration still needs: copies of old entries, saved parts of large values, large
    /// values that the database no longer has, and the tables of a cleared database.
    pub fn snapshot_memory_bytes(&self) -> usize {
        self.snapshot().map_or(0, Snapshot::memory_bytes)
    }
}

/// How many elements of an index of expiries are checked for each one that is added. This keeps outdated
/// elements from piling up.
const FIELDS_CHECKED: usize = 2;

/// A search in slices has not finished yet: call it again.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct StillSearching;

/// The result of one step of the search for expired hash fields or idempotent IDs.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum DueFields {
    /// Nothing in the index is due.
    None,
    /// The index was outdated for the key that was checked. Search again.
    Stale,
    /// This key holds a hash with expired fields, or a stream with expired idempotent IDs.
    Of(Vec<u8>),
}

/// Returns the earliest expiry among the hash fields, or the idempotent IDs, of a value.
type Soonest = fn(EntryRef<'_>) -> Option<i64>;

/// Checks the first element of an index, and returns its key if something in it has expired.
fn next_due(
    tables: &[Table],
    index: &mut FieldExpiries,
    soonest: Soonest,
    now_ms: i64,
    is_spared: impl Fn(u16) -> bool,
) -> DueFields {
    let Some(element) = index.next_due(now_ms, &is_spared) else { return DueFields::None };
    if is_spared(element.1) {
        return DueFields::Stale;
    }
    match check(tables, index, soonest, element) {
        Some((soonest_ms, key)) if soonest_ms < now_ms => DueFields::Of(key),
        _ => DueFields::Stale,
    }
}

/// Brings an element of an index up to date. Returns the key and its earliest expiry, if anything in it still
/// expires.
fn check(
    tables: &[Table],
    index: &mut FieldExpiries,
    soonest: Soonest,
    element: Element,
) -> Option<(i64, Vec<u8>)> {
    let mut found: Option<(i64, Vec<u8>)> = None;
    tables[usize::from(element.1)].each_of_hash(element.2, |entry| {
        let due = soonest(entry).filter(|at_ms| found.as_ref().is_none_or(|first| *at_ms < first.0));
        if let Some(soonest_ms) = due {
            found = Some((soonest_ms, entry.key().to_vec()));
        }
    });
    index.correct(element, found.as_ref().map(|(soonest_ms, _)| *soonest_ms));
    found
}

fn producers_soonest(entry: EntryRef<'_>) -> Option<i64> {
    match entry.plain_value()? {
        Value::Object(ObjectRef::Stream(stream)) => stream.producers().soonest_expiry(),
        _ => None,
    }
}

/// The earliest expiry among the fields of a hash or the members of a set.
fn fields_soonest(entry: EntryRef<'_>) -> Option<i64> {
    match entry.plain_value()? {
        Value::Object(object) => object.soonest(),
        _ => None,
    }
}

fn empty_tables(count: usize, hash_key: HashKey) -> Vec<Table> {
    (0..count).map(|_| Table::new(hash_key)).collect()
}
