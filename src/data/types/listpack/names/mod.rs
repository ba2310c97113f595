//! Names of fields that hashes share. A lean listpack stores such a name as a number of two bytes.
//!
//! The numbers are those of the process, so a listpack can be read on any thread, and dropped without bookkeeping. No
//! number reaches a file or a reply. While all are taken, further names stay in their hashes. A [sweep](sweep) frees the
//! numbers that no hash has any more.
//!
//! A restart or a replica gets the hashes in another order, and must need about the same memory for them. So a shared name
//! stays shared, and there are several counters for each number.
//!
//! Each thread counts for itself which names are frequent. So what a simulated run shares does not depend on other runs.

mod numbers;
pub mod sweep;

use std::cell::RefCell;
use std::hash::{BuildHasher, Hasher};
use std::ops::RangeInclusive;
use std::rc::Rc;

pub(super) use numbers::name;

pub(super) const NAMES_MAX: usize = 1 << 14;
/// A shorter name would gain nothing. Longer ones are mostly identifiers, which would use the numbers up.
const NAME_BYTES: RangeInclusive<usize> = 2..=31;
/// A name is shared once it has been added so often. The limit is lower in tests, which have few hashes.
const USES_MIN: u16 = if cfg!(test) { 3 } else { 32 };
/// Identifiers that come and go must leave some numbers for the names that save most. So the last ones take more uses.
const RESERVED_NAMES: usize = 1024;
const RESERVED_USES_MIN: u16 = 2048;
const PLACES: usize = 2 * NAMES_MAX;
const SET_COUNTERS: usize = 8;
const SETS: usize = 4 * NAMES_MAX / SET_COUNTERS;

thread_local!(static COUNTERS: RefCell<Option<NameCounters>> = const { RefCell::new(None) });

/// The counters of a thread. One that borrows the keyspace uses the lender's meanwhile.
#[doc(hidden)]
#[derive(Clone)]
pub struct NameCounters(Rc<RefCell<Counters>>);

impl NameCounters {
    #[cold]
    fn new() -> NameCounters {
        let counters =
            Counters { shared: vec![[0; 2]; PLACES], shared_len: 0, sets: vec![Set::default(); SETS] };
        NameCounters(Rc::new(RefCell::new(counters)))
    }

    /// Those of this thread.
    pub fn here() -> NameCounters {
        COUNTERS.with_borrow_mut(|own| own.get_or_insert_with(NameCounters::new).clone())
    }

    /// Exchanges them with those of this thread. `None` stands for a thread that has needed none.
    pub fn swap(counters: &mut Option<NameCounters>) {
        // This fails only while the thread ends.
        let _ = COUNTERS.try_with(|own| *counters = own.replace(counters.take()));
    }
}

/// The fingerprints of some names that are not shared, and their uses.
type Set = [[u16; SET_COUNTERS]; 2];

/// Its tables begin as zeros, so their pages take no memory until they are used.
struct Counters {
    /// The fingerprint and the number of each shared name, at the first free place from its hash on.
    shared: Vec<[u16; 2]>,
    shared_len: usize,
    sets: Vec<Set>,
}

/// How many names the hashes of this thread share.
#[doc(hidden)]
pub fn shared_names() -> usize {
    COUNTERS.with_borrow(|own| own.as_ref().map_or(0, |counters| counters.0.borrow().shared_len))
}

/// Counts a use of the name, and returns its number if it is shared.
#[inline]
pub(super) fn share(text: &[u8]) -> Option<u16> {
    NAME_BYTES.contains(&text.len()).then_some(())?;
    let number = COUNTERS.try_with(|own| {
        own.borrow_mut().get_or_insert_with(NameCounters::new).0.borrow_mut().share(text, hash_of(text))
    });
    number.ok()?.inspect(|number| numbers::mark(*number))
}

#[inline]
fn hash_of(text: &[u8]) -> u64 {
    let mut hasher = foldhash::quality::FixedState::default().build_hasher();
    hasher.write(text);
    hasher.finish()
}

/// Where the search for a shared name begins, and its fingerprint, which is never 0.
#[inline]
fn place_of(hash: u64) -> (usize, u16) {
    (hash as usize % PLACES, (hash >> 48) as u16 | 1)
}

impl Counters {
    #[inline]
    fn share(&mut self, text: &[u8], hash: u64) -> Option<u16> {
        let (mut place, fingerprint) = place_of(hash);
        while let [other @ (1..), number] = self.shared[place] {
            if other == fingerprint && name(number) == text {
                return Some(number);
            }
            place = (place + 1) % PLACES;
        }
        let uses_min =
            if self.shared_len < NAMES_MAX - RESERVED_NAMES { USES_MIN } else { RESERVED_USES_MIN };
        *count(&mut self.sets[(hash >> 16) as usize % SETS], fingerprint).filter(|it| **it >= uses_min)? = 0;
        let number = numbers::number_of(text)?;
        (self.shared[place], self.shared_len) = ([fingerprint, number], self.shared_len + 1);
        Some(number)
    }

    /// Forgets all shared names but these.
    fn keep(&mut self, numbers: &[u16]) {
        self.shared.fill([0; 2]);
        for number in numbers {
            let (mut place, fingerprint) = place_of(hash_of(name(*number)));
            while self.shared[place][0] != 0 {
                place = (place + 1) % PLACES;
            }
            self.shared[place] = [fingerprint, *number];
        }
        self.shared_len = numbers.len();
    }
}

/// Returns the name's counter. A name that finds none counts all others down, so rare ones pass without a trace.
#[inline]
fn count([fingerprints, uses]: &mut Set, fingerprint: u16) -> Option<&mut u16> {
    let own = fingerprints.iter().position(|it| *it == fingerprint);
    let Some(at) = own.or_else(|| uses.iter().position(|it| *it == 0)) else {
        *uses = uses.map(|it| it - 1);
        return None;
    };
    (fingerprints[at], uses[at]) = (fingerprint, uses[at] + 1);
    Some(&mut uses[at])
}
