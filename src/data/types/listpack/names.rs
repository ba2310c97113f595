//! Names of fields that hashes share. A lean listpack stores such a name as a number of two bytes.
//!
//! The numbers are those of the process and never change, so a listpack can be read on any thread, and dropped without
//! bookkeeping. No number reaches a file or a reply. When all are taken, further names stay in their hashes.
//!
//! Each thread counts for itself which names are frequent. So what a simulated run shares does not depend on other runs.

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::hash::{BuildHasher, Hasher};
use std::ops::RangeInclusive;
use std::sync::{Mutex, OnceLock, PoisonError};

use seawall_base::sometimes;

pub(super) const NAMES_MAX: usize = 1 << 14;
/// A shorter name would gain nothing. Longer ones are mostly identifiers, which would use the numbers up.
const NAME_BYTES: RangeInclusive<usize> = 2..=31;
/// A name is shared once it has been added so often. The limit is lower in tests, which have few hashes.
const USES_MIN: u8 = if cfg!(test) { 2 } else { 32 };
const COUNTER_PAIRS: usize = 2048;

static NAMES: [OnceLock<&[u8]>; NAMES_MAX] = [const { OnceLock::new() }; _];
static NUMBERS: Mutex<BTreeMap<&[u8], u16>> = Mutex::new(BTreeMap::new());

thread_local!(static COUNTERS: RefCell<Vec<[Counter; 2]>> = RefCell::new(vec![Default::default(); COUNTER_PAIRS]));

/// Counts the uses of one name. Other names that want its place count it down, so rare ones pass without a trace.
#[derive(Clone, Copy, Default)]
struct Counter {
    fingerprint: u32,
    uses: u8,
    number: Option<u16>,
}

#[inline]
pub(super) fn name(number: u16) -> &'static [u8] {
    NAMES[usize::from(number) % NAMES_MAX].get().expect("a number is given out after its name is stored")
}

/// Counts a use of the name, and returns its number if it is shared.
#[inline]
pub(super) fn share(text: &[u8]) -> Option<u16> {
    NAME_BYTES.contains(&text.len()).then_some(())?;
    let mut hasher = foldhash::quality::FixedState::default().build_hasher();
    hasher.write(text);
    let hash = hasher.finish();
    let number = COUNTERS.try_with(|counters| {
        counter_for(&mut counters.borrow_mut()[hash as usize % COUNTER_PAIRS], (hash >> 32) as u32)?
            .count(text)
    });
    number.ok()?.filter(|number| name(*number) == text)
}

#[inline]
fn counter_for(pair: &mut [Counter; 2], fingerprint: u32) -> Option<&mut Counter> {
    if let Some(own) = pair.iter().position(|it| it.fingerprint == fingerprint) {
        return Some(&mut pair[own]);
    }
    let rarer = &mut pair[usize::from(pair[1].uses < pair[0].uses)];
    match rarer.uses {
        0 => *rarer = Counter { fingerprint, uses: 1, number: None },
        _ => rarer.uses -= 1,
    }
    None
}

impl Counter {
    #[inline]
    fn count(&mut self, text: &[u8]) -> Option<u16> {
        self.uses = self.uses.saturating_add(1);
        if self.uses == USES_MIN {
            self.number = number_of(text);
        }
        self.number
    }
}

#[cold]
fn number_of(text: &[u8]) -> Option<u16> {
    sometimes!("hash: name is shared");
    let mut numbers = NUMBERS.lock().unwrap_or_else(PoisonError::into_inner);
    if !numbers.contains_key(text) {
        let next = numbers.len();
        numbers.insert(*NAMES.get(next)?.get_or_init(|| text.to_vec().leak()), next as u16);
    }
    numbers.get(text).copied()
}
