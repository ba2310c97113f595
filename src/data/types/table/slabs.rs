//! The memory of a keyspace's entries: *slabs* of 32 or 128 KB, each with places of one size.
//!
//! The [sizes](super::places) lie closer together than those of jemalloc. And an entry can ask whether its slab is
//! needed ([`is_to_move`]), so compaction moves only the entries of slabs that it can free.
//!
//! A slab is aligned to its size, so an entry finds its header. It is *open* while it takes new entries, *full*, or
//! *evacuated*: chosen to become empty. No choice depends on an address.
//!
//! Each thread has its own slabs, and nothing here is synchronised. So their entries must not be `Send`. A thread that
//! borrows the keyspace uses the lender's slabs meanwhile ([`Slabs::swap`]).
#![allow(unsafe_code)]

use std::alloc::{Layout, alloc, dealloc, handle_alloc_error};
use std::cell::Cell;
use std::ptr::NonNull;
use std::sync::Mutex;
use std::sync::atomic::AtomicPtr;

use seawall_base::{sometimes, tuned};

use super::places::{self, HEADER_BYTES, slab_bytes};

/// A simulation lowers it, so that few keys fill many slabs.
const PLACES_MAX: usize = usize::MAX;
const _: () = assert!(size_of::<Header>() == HEADER_BYTES);

/// The beginning of a slab. The places follow it.
#[repr(align(64))]
struct Header {
    class: &'static Class,
    previous: Cell<Option<Slab>>,
    next: Cell<Option<Slab>>,
    /// The place that was freed last. Each begins with the address of the one before it. If there is none, the first
    /// `used` places are in use, and the others have never been touched.
    freed: Cell<Option<NonNull<u8>>>,
    used: Cell<usize>,
    is_evacuated: Cell<bool>,
}

/// A slab that has not been released.
#[derive(Clone, Copy)]
struct Slab(NonNull<Header>);

impl std::ops::Deref for Slab {
    type Target = Header;

    #[inline]
    fn deref(&self) -> &Header {
        // SAFETY: a slab is released when it has no entry and is in no list, so that nothing leads to it.
        unsafe { self.0.as_ref() }
    }
}

impl Slab {
    /// # Safety
    /// The place must be from [`allocate`] for an entry of `bytes`, and in use.
    #[inline]
    unsafe fn of(place: NonNull<u8>, bytes: usize) -> Slab {
        // SAFETY: that is the beginning of the place's allocation.
        Slab(unsafe { place.sub(place.addr().get() & (slab_bytes(bytes) - 1)) }.cast())
    }

    /// It must not be full, and `bytes` must be the size of its places.
    #[inline]
    fn take_place(self, bytes: usize) -> NonNull<u8> {
        let used = self.used.replace(self.used.get() + 1);
        // SAFETY: see `Header::freed`. Places are aligned to 8, and no smaller.
        unsafe {
            let freed = self.freed.get().inspect(|place| self.freed.set(place.cast().read()));
            freed.unwrap_or_else(|| self.0.add(1).cast().add(used * bytes))
        }
    }
}

#[derive(Default)]
struct List {
    first: Cell<Option<Slab>>,
    len: Cell<usize>,
}

impl List {
    fn push(&self, slab: Slab) {
        slab.previous.set(None);
        slab.next.set(self.first.replace(Some(slab)));
        slab.next.get().into_iter().for_each(|next| next.previous.set(Some(slab)));
        self.len.update(|len| len + 1);
    }

    fn remove(&self, slab: Slab) {
        let (previous, next) = (slab.previous.get(), slab.next.get());
        previous.as_ref().map_or(&self.first, |it| &it.next).set(next);
        next.into_iter().for_each(|next| next.previous.set(previous));
        self.len.update(|len| len - 1);
    }
}

/// The slabs with places of one size.
#[derive(Default)]
struct Class {
    /// New entries go to the first, which was full most recently.
    open: List,
    evacuated: List,
    slabs: Cell<usize>,
    entries: Cell<usize>,
    /// Of each slab.
    places: Cell<usize>,
    slab_bytes: Cell<usize>,
}

impl Class {
    #[cold]
    fn add_slab(&'static self, bytes: usize) -> Slab {
        if self.slabs.replace(self.slabs.get() + 1) == 0 {
            self.slab_bytes.set(slab_bytes(bytes));
            self.places.set(((slab_bytes(bytes) - HEADER_BYTES) / bytes).min(tuned!(PLACES_MAX, 4..=16)));
        }
        let (layout, (previous, next, freed, used, is_evacuated)) = (self.layout(), Default::default());
        // SAFETY: the layout is not empty.
        let at = NonNull::new(unsafe { alloc(layout) }).unwrap_or_else(|| handle_alloc_error(layout)).cast();
        // SAFETY: the memory is new and aligned.
        unsafe { at.write(Header { class: self, previous, next, freed, used, is_evacuated }) };
        self.open.push(Slab(at));
        Slab(at)
    }

    fn layout(&self) -> Layout {
        let bytes = self.slab_bytes.get();
        Layout::from_size_align(bytes, bytes).expect("the size of a slab is a power of two")
    }

    /// The only open slab stays, so that a key that comes and goes does not allocate one each time.
    #[cold]
    fn on_empty(&self, slab: Slab) {
        sometimes!("slabs: compaction frees a slab", slab.is_evacuated.get());
        if slab.is_evacuated.get() || self.open.len.get() > 1 {
            self.release(slab);
        }
    }

    fn release(&self, empty: Slab) {
        (if empty.is_evacuated.get() { &self.evacuated } else { &self.open }).remove(empty);
        self.slabs.update(|slabs| slabs - 1);
        // SAFETY: `add_slab` has used this layout.
        unsafe { dealloc(empty.0.as_ptr().cast(), self.layout()) };
    }

    /// Whether the others have room for its entries, and it is not much fuller than they are.
    fn can_do_without(&self, slab: Slab) -> bool {
        let (places, with_room) = (self.places.get(), self.open.len.get() + self.evacuated.len.get());
        let free = self.slabs.get() * places - self.entries.get();
        free >= (self.evacuated.len.get() + 1) * places
            && (places - slab.used.get()) * with_room * 4 >= free * 3
    }

    fn surplus_bytes(&self) -> usize {
        let needed = self.entries.get() / self.places.get().max(1) + 1;
        self.slabs.get().saturating_sub(needed) * self.slab_bytes.get()
    }

    fn reopen_one(&self) -> Option<()> {
        let slab = self.evacuated.first.get()?;
        self.evacuated.remove(slab);
        slab.is_evacuated.set(false);
        self.open.push(slab);
        Some(())
    }
}

/// The slabs of a thread.
#[doc(hidden)]
#[derive(Clone, Copy)]
pub struct Slabs(&'static [Class; places::COUNT]);

thread_local! {
    static CURRENT: Cell<Option<Slabs>> = const { Cell::new(None) };
    static OWN: Own = Own(Slabs::new());
}

/// Releases the empty slabs when their thread ends. The classes stay, since entries may be dropped even later.
struct Own(Slabs);

impl Drop for Own {
    fn drop(&mut self) {
        for class in self.0.0 {
            let open = std::iter::successors(class.open.first.get(), |slab| slab.next.get());
            Vec::from_iter(open.filter(|slab| slab.used.get() == 0))
                .into_iter()
                .for_each(|it| class.release(it));
        }
    }
}

/// Those of this thread.
impl Default for Slabs {
    #[inline]
    fn default() -> Slabs {
        CURRENT.get().unwrap_or_else(Slabs::begin)
    }
}

impl Slabs {
    fn new() -> Slabs {
        /// Shows checkers of leaks that the classes stay on purpose.
        static ALL: Mutex<Vec<AtomicPtr<Class>>> = Mutex::new(Vec::new());
        let slabs = Slabs(Box::leak(Box::new(std::array::from_fn(|_| Class::default()))));
        ALL.lock().into_iter().for_each(|mut all| all.push(slabs.0.as_ptr().cast_mut().into()));
        slabs
    }

    #[cold]
    fn begin() -> Slabs {
        let slabs = OWN.try_with(|own| own.0).unwrap_or_else(|_| Slabs::new());
        CURRENT.set(Some(slabs));
        slabs
    }

    /// Exchanges them with those of this thread. `None` stands for a thread that has needed none.
    pub fn swap(slabs: &mut Option<Slabs>) {
        *slabs = CURRENT.replace(*slabs);
    }

    /// The memory of all slabs.
    pub fn bytes(self) -> usize {
        self.0.iter().map(|class| class.slabs.get() * class.slab_bytes.get()).sum()
    }

    /// The part that compaction can free.
    pub fn surplus_bytes(self) -> usize {
        self.0.iter().map(Class::surplus_bytes).sum()
    }

    /// Opens up to so many slabs again that a pass has not emptied. False if none is left.
    pub fn reopen(self, slabs: usize) -> bool {
        self.0.iter().flat_map(|class| std::iter::from_fn(|| class.reopen_one())).take(slabs).count() == slabs
    }
}

/// `bytes` must be the [size of a place](places::place_bytes).
#[inline]
pub(super) fn allocate(bytes: usize) -> NonNull<u8> {
    debug_assert_eq!(bytes, places::place_bytes(bytes));
    let class = &Slabs::default().0[places::number_of(bytes)];
    let slab = class.open.first.get().unwrap_or_else(|| class.add_slab(bytes));
    let place = slab.take_place(bytes);
    class.entries.update(|entries| entries + 1);
    if slab.used == class.places {
        class.open.remove(slab);
    }
    place
}

/// # Safety
/// The place must be from [`allocate`] for an entry of `bytes`, and must not be used afterwards.
#[inline]
pub(super) unsafe fn free(place: NonNull<u8>, bytes: usize) {
    // SAFETY: the caller guarantees it.
    let slab = unsafe { Slab::of(place, bytes) };
    // SAFETY: nothing else uses the place, and it is aligned to 8 and no smaller.
    unsafe { place.cast().write(slab.freed.replace(Some(place))) };
    let (class, used) = (slab.class, slab.used.replace(slab.used.get() - 1));
    class.entries.update(|entries| entries - 1);
    if used == class.places.get() {
        class.open.push(slab);
    } else if used == 1 {
        class.on_empty(slab);
    }
}

/// Whether a pass over all entries must give this one another place. [`Slabs::reopen`] must follow the pass.
///
/// # Safety
/// The place must be from [`allocate`] for an entry of `bytes`, and in use.
pub(super) unsafe fn is_to_move(place: NonNull<u8>, bytes: usize) -> bool {
    // SAFETY: the caller guarantees it.
    let slab = unsafe { Slab::of(place, bytes) };
    if !slab.is_evacuated.get() && slab.class.can_do_without(slab) {
        debug_assert!(slab.used < slab.class.places, "a full slab is in no list");
        slab.class.open.remove(slab);
        slab.is_evacuated.set(true);
        slab.class.evacuated.push(slab);
    }
    slab.is_evacuated.get()
}

#[cfg(test)]
mod tests {
    use proptest::collection::vec;
    use proptest::prelude::*;

    use super::*;

    /// A place that is filled with one byte, which it must still have when it is freed.
    struct Filled(NonNull<u8>, usize, u8);

    impl Filled {
        fn new(bytes: usize, byte: u8) -> Filled {
            let place = allocate(bytes);
            // SAFETY: the place has this size.
            unsafe { place.write_bytes(byte, bytes) };
            Filled(place, bytes, byte)
        }
    }

    impl Drop for Filled {
        fn drop(&mut self) {
            // SAFETY: the place is filled, and is freed once.
            unsafe {
                assert!(std::slice::from_raw_parts(self.0.as_ptr(), self.1).iter().all(|it| *it == self.2));
                free(self.0, self.1);
            }
        }
    }

    fn compact(places: &mut [Filled]) {
        // SAFETY: the places are in use.
        places
            .iter_mut()
            .filter(|it| unsafe { is_to_move(it.0, it.1) })
            .for_each(|it| *it = Filled::new(it.1, it.2));
    }

    proptest! {
        #[test]
        fn places_keep_their_bytes_and_passes_free_the_surplus(
            rounds in vec((prop::sample::select(&[8, 200, 504, 512, 2040, 2072, 16376]), 0..700_usize, any::<u8>(), any::<bool>()), 1..8),
        ) {
            let (slabs, mut places) = (Slabs::default(), Vec::new());
            for (bytes, count, kept, is_reopened) in rounds {
                places.extend((0..count).map(|number| Filled::new(bytes, (number * 37) as u8)));
                places.retain(|it| it.2 < kept);
                let half = places.len() / 2;
                compact(&mut places[half..]);
                slabs.reopen(is_reopened.into());
            }
            for _ in 0..12 {
                compact(&mut places);
                while slabs.reopen(1) {}
            }
            prop_assert_eq!(slabs.surplus_bytes(), 0);
            places.clear();
            prop_assert!(slabs.0.iter().all(|class| class.slabs.get() <= 1));
        }
    }
}
