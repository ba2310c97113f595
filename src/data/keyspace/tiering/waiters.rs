//! Who waits for values. All its keys are *pinned*: they do not become cold, or a request with two keys might never run.

use std::cell::Cell;
use std::collections::BTreeMap;
use std::collections::btree_map::Entry;
use std::rc::Rc;
use std::time::Duration;

use seawall_base::injected;

/// One who has its values and does not come for them is held up by something else, such as a pause.
const UNUSED_MAX: Duration = Duration::from_secs(1);

/// The caller chooses it. Each waits for one set of keys at a time.
pub type WaiterId = usize;

/// One wait, as its reads know it.
#[derive(Default)]
pub(super) struct Wait {
    id: WaiterId,
    missing: Cell<usize>,
}

#[derive(Default)]
struct Waiter {
    wait: Rc<Wait>,
    pins: Vec<u64>,
    bytes: usize,
    unused_for: Duration,
}

/// All who wait, or have not used their values yet.
#[derive(Default)]
pub struct Waiters {
    all: BTreeMap<WaiterId, Waiter>,
    /// By hash, in whatever database.
    pins: BTreeMap<u64, usize>,
    /// Those whose last value has come. The caller takes them.
    pub ready: Vec<WaiterId>,
}

impl Waiters {
    fn get(&mut self, id: WaiterId) -> &mut Waiter {
        self.all.entry(id).or_insert_with(|| Waiter {
            wait: Rc::new(Wait { id, ..Wait::default() }),
            pins: Vec::new(),
            bytes: 0,
            unused_for: Duration::ZERO,
        })
    }

    /// Keeps a key hot until [`Waiters::remove`].
    pub fn pin(&mut self, id: WaiterId, hash: u64) {
        self.get(id).pins.push(hash);
        *self.pins.entry(hash).or_default() += 1;
    }

    pub(super) fn is_pinned(&self, hash: u64) -> bool {
        self.pins.contains_key(&hash) && !injected!("flex-no-pins")
    }

    pub(super) fn add_bytes(&mut self, id: WaiterId, bytes: usize) {
        self.get(id).bytes += bytes;
    }

    /// Adds a read to a wait.
    pub(super) fn expect(&mut self, id: WaiterId, bytes: usize) -> Rc<Wait> {
        let waiter = self.get(id);
        (waiter.bytes, waiter.unused_for) = (waiter.bytes + bytes, Duration::ZERO);
        waiter.wait.missing.update(|missing| missing + 1);
        waiter.wait.clone()
    }

    pub(super) fn on_read(&mut self, wait: &Rc<Wait>) {
        wait.missing.update(|missing| missing - 1);
        if wait.missing.get() == 0 && self.all.get(&wait.id).is_some_and(|it| Rc::ptr_eq(&it.wait, wait)) {
            self.ready.push(wait.id);
        }
    }

    /// Ends a wait and its pins. False if there was none.
    #[inline]
    pub fn remove(&mut self, id: WaiterId) -> bool {
        let waiter = if self.all.is_empty() { None } else { self.all.remove(&id) };
        waiter.map(|waiter| unpin(&mut self.pins, &waiter)).is_some()
    }

    /// Whether a read for it has not ended.
    pub fn is_waiting(&self, id: WaiterId) -> bool {
        self.all.get(&id).is_some_and(|waiter| waiter.wait.missing.get() > 0)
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
            waiter.unused_for += if waiter.wait.missing.get() == 0 { passed } else { Duration::ZERO };
            waiter.unused_for > UNUSED_MAX
        };
        self.all.extract_if(.., is_late).for_each(|(_, waiter)| unpin(&mut self.pins, &waiter));
    }
}

fn unpin(pins: &mut BTreeMap<u64, usize>, waiter: &Waiter) {
    for hash in &waiter.pins {
        match pins.entry(*hash) {
            Entry::Occupied(last) if *last.get() == 1 => _ = last.remove(),
            shared => _ = shared.and_modify(|count| *count -= 1),
        }
    }
}
