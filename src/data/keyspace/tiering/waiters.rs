//! Who waits for values. All its keys are *pinned*: they do not become cold, or a request with two keys might never run.

use std::cell::Cell;
use std::collections::btree_map::Entry;
use std::collections::{BTreeMap, BTreeSet};
use std::rc::Rc;
use std::time::Duration;

use seawall_base::{injected, sometimes};

use crate::flex::extent::Owner;
use crate::keyspace::database::Database;

/// One who has its values and does not come for them is held up by something else, such as a pause.
const UNUSED_MAX: Duration = Duration::from_secs(1);

/// The caller chooses it. Each waits for one set of keys at a time.
pub type WaiterId = usize;

/// The ID of a database, and the hash of a key. The same name in another database is not pinned, or one request could keep
/// many times its own values from being spilled.
type Pin = (u32, u64);

/// One wait, as its reads know it.
#[derive(Default)]
pub(super) struct Wait {
    id: WaiterId,
    /// The reads that have not ended.
    missing: Cell<usize>,
    /// The reads that it was the first to ask for, and the bytes of their records. A key that it names twice counts once.
    asked: Cell<(usize, usize)>,
    /// The memory of the values that have come.
    received_bytes: Cell<usize>,
    /// The records of the fetched values that it has found in memory, and keeps there.
    found_bytes: Cell<usize>,
    is_for_write: Cell<bool>,
    /// Its values do not fit into memory together, so it does not get the rest.
    is_cancelled: Cell<bool>,
}

impl Wait {
    fn is_open(&self) -> bool {
        self.missing.get() > 0 && !self.is_cancelled()
    }

    pub fn note_asked(&self, record_bytes: usize) {
        self.asked.update(|(count, bytes)| (count + 1, bytes + record_bytes));
    }

    pub fn asked_bytes(&self) -> usize {
        self.asked.get().1
    }

    pub fn has_several_reads(&self) -> bool {
        self.asked.get().0 > 1
    }

    /// All fetched values that it keeps in memory. Otherwise overlapping requests could each add to those of the last.
    pub fn held_bytes(&self) -> usize {
        self.received_bytes() + self.found_bytes.get()
    }

    fn received_bytes(&self) -> usize {
        self.received_bytes.get()
    }

    pub fn is_for_write(&self) -> bool {
        self.is_for_write.get()
    }

    pub fn is_cancelled(&self) -> bool {
        self.is_cancelled.get()
    }
}

#[derive(Default)]
struct Waiter {
    wait: Rc<Wait>,
    pins: BTreeSet<Pin>,
    bytes: usize,
    unused_for: Duration,
}

/// All who wait, or have not used their values yet.
#[derive(Default)]
pub struct Waiters {
    all: BTreeMap<WaiterId, Waiter>,
    /// How many waiters have each.
    pins: BTreeMap<Pin, usize>,
    /// Those whose last value has come. The caller takes them.
    pub ready: Vec<WaiterId>,
}

impl Waiters {
    fn get(&mut self, id: WaiterId) -> &mut Waiter {
        self.all.entry(id).or_insert_with(|| Waiter {
            wait: Rc::new(Wait { id, ..Wait::default() }),
            pins: BTreeSet::new(),
            bytes: 0,
            unused_for: Duration::ZERO,
        })
    }

    /// Keeps a key hot until [`Waiters::remove`].
    pub fn pin(&mut self, id: WaiterId, database: &Database, hash: u64) {
        self.pin_fetched(id, database, hash, 0);
    }

    /// The same for a hot value whose record has these bytes.
    pub(super) fn pin_fetched(&mut self, id: WaiterId, database: &Database, hash: u64, bytes: usize) {
        let waiter = self.get(id);
        waiter.bytes += bytes;
        if let Some(pin) = database.tier().map(|tier| (tier.id, hash))
            && waiter.pins.insert(pin)
        {
            waiter.wait.found_bytes.update(|found| found + bytes);
            *self.pins.entry(pin).or_default() += 1;
        }
    }

    pub(super) fn is_pinned(&self, owner: Owner) -> bool {
        self.pins.contains_key(&(owner.database, owner.hash)) && !injected!("flex-no-pins")
    }

    /// Adds a read to a wait.
    pub(super) fn expect(&mut self, id: WaiterId, bytes: usize) -> Rc<Wait> {
        let waiter = self.get(id);
        (waiter.bytes, waiter.unused_for) = (waiter.bytes + bytes, Duration::ZERO);
        waiter.wait.missing.update(|missing| missing + 1);
        waiter.wait.clone()
    }

    /// A read that was asked for so many times has ended, with a value that takes this memory.
    pub(super) fn on_read(&mut self, wait: &Rc<Wait>, times: usize, bytes: usize) {
        wait.missing.update(|missing| missing - times);
        wait.received_bytes.update(|received| received + bytes);
        if wait.missing.get() == 0 && !wait.is_cancelled() {
            self.wake(wait);
        }
    }

    pub(super) fn cancel(&mut self, wait: &Rc<Wait>) {
        if !wait.is_cancelled.replace(true) {
            sometimes!("flex: values of a request do not fit together");
            self.wake(wait);
        }
    }

    /// Cancels the open waits that hold more than so many bytes.
    pub(super) fn cancel_above(&mut self, bytes: usize) {
        let waits = self.all.values().map(|waiter| &waiter.wait);
        let large = Vec::from_iter(waits.filter(|wait| wait.is_open() && wait.held_bytes() > bytes).cloned());
        large.iter().for_each(|wait| self.cancel(wait));
    }

    fn wake(&mut self, wait: &Rc<Wait>) {
        if self.all.get(&wait.id).is_some_and(|it| Rc::ptr_eq(&it.wait, wait)) {
            self.ready.push(wait.id);
        }
    }

    /// Notes that a waiter will change its values, so that they cannot become cold without a write.
    pub fn note_write(&mut self, id: WaiterId) {
        self.get(id).wait.is_for_write.set(true);
    }

    /// Whether a wait has ended without all values, since they do not fit into memory together.
    pub fn is_cancelled(&self, id: WaiterId) -> bool {
        self.all.get(&id).is_some_and(|waiter| waiter.wait.is_cancelled())
    }

    /// Whether a waiter has fetched values and needs no more, so that its pins end soon.
    pub(super) fn has_ready(&self) -> bool {
        self.all.values().any(|waiter| !waiter.wait.is_open() && waiter.wait.received_bytes() > 0)
    }

    /// Ends a wait and its pins. False if there was none.
    #[inline]
    pub fn remove(&mut self, id: WaiterId) -> bool {
        let waiter = if self.all.is_empty() { None } else { self.all.remove(&id) };
        waiter.map(|waiter| unpin(&mut self.pins, &waiter)).is_some()
    }

    /// Leaves only the pins of one waiter. The other waits go on, and fetch again what they miss then.
    pub fn unpin_all_but(&mut self, id: WaiterId) {
        for (_, waiter) in self.all.iter_mut().filter(|(other, _)| **other != id) {
            unpin(&mut self.pins, waiter);
            waiter.pins.clear();
            waiter.wait.found_bytes.take();
        }
    }

    /// Whether a read for it has not ended.
    pub fn is_waiting(&self, id: WaiterId) -> bool {
        self.all.get(&id).is_some_and(|waiter| waiter.wait.is_open())
    }

    /// The bytes of the records that it has asked for.
    pub fn bytes_of(&self, id: WaiterId) -> usize {
        self.all.get(&id).map_or(0, |waiter| waiter.bytes)
    }

    /// All who wait or have pins.
    pub fn ids(&self) -> impl Iterator<Item = WaiterId> {
        self.all.keys().copied()
    }

    pub(super) fn tick(&mut self, passed: Duration) {
        let is_late = |_: &WaiterId, waiter: &mut Waiter| {
            waiter.unused_for += if waiter.wait.is_open() { Duration::ZERO } else { passed };
            waiter.unused_for > UNUSED_MAX
        };
        self.all.extract_if(.., is_late).for_each(|(_, waiter)| unpin(&mut self.pins, &waiter));
    }
}

fn unpin(pins: &mut BTreeMap<Pin, usize>, waiter: &Waiter) {
    for pin in &waiter.pins {
        match pins.entry(*pin) {
            Entry::Occupied(last) if *last.get() == 1 => _ = last.remove(),
            shared => _ = shared.and_modify(|count| *count -= 1),
        }
    }
}
