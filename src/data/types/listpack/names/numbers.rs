//! The numbers of shared names, and their texts. They are those of the process.

#![allow(unsafe_code)]

use std::cell::UnsafeCell;
use std::collections::{BTreeMap, VecDeque};
use std::sync::atomic::AtomicBool;
use std::sync::atomic::Ordering::Relaxed;
use std::sync::{Mutex, PoisonError};

use seawall_base::sometimes;

use super::{NAME_BYTES, NAMES_MAX};

/// A text, and in the last byte its length. That is 0 while the number is free.
struct Slot(UnsafeCell<[u8; LENGTH_AT + 1]>);

const LENGTH_AT: usize = *NAME_BYTES.end();

// SAFETY: a slot is written only with the lock of `NUMBERS`, while no listpack has its number. Its readers have got that
// number with the lock, or from a thread that has.
unsafe impl Sync for Slot {}

static SLOTS: [Slot; NAMES_MAX] = [const { Slot(UnsafeCell::new([0; _])) }; _];
/// For each number, whether a hash has had it since the last sweep began.
static MARKS: [AtomicBool; NAMES_MAX] = [const { AtomicBool::new(false) }; _];
static NUMBERS: Mutex<Numbers> = Mutex::new(Numbers { taken: BTreeMap::new(), freed: VecDeque::new() });

struct Numbers {
    taken: BTreeMap<Box<[u8]>, u16>,
    /// They are given out as late as possible. Until then, a listpack that a sweep has missed would cause a panic, and no
    /// wrong name.
    freed: VecDeque<u16>,
}

#[inline]
pub(in crate::types::listpack) fn name(number: u16) -> &'static [u8] {
    // SAFETY: the number has been given out, so nothing writes the slot until `free_unmarked` is called. Its caller
    // promises that no name is borrowed then.
    let slot = unsafe { &*SLOTS[usize::from(number) % NAMES_MAX].0.get() };
    let length = usize::from(slot[LENGTH_AT]) % slot.len();
    assert!(length != 0, "a hash has the number of a name that is not shared");
    &slot[..length]
}

/// The number of a name, which may be a new one. `None` if all are taken.
#[cold]
pub(super) fn number_of(text: &[u8]) -> Option<u16> {
    sometimes!("hash: name is shared");
    let mut numbers = NUMBERS.lock().unwrap_or_else(PoisonError::into_inner);
    if let Some(number) = numbers.taken.get(text) {
        return Some(*number);
    }
    let unused = numbers.taken.len() + numbers.freed.len();
    let number = if unused < NAMES_MAX { unused as u16 } else { numbers.freed.pop_front()? };
    // SAFETY: the number is free, so nothing reads its slot, and the lock keeps other writers out.
    let slot = unsafe { &mut *SLOTS[usize::from(number)].0.get() };
    slot[..text.len()].copy_from_slice(text);
    slot[LENGTH_AT] = text.len() as u8;
    numbers.taken.insert(text.into(), number);
    Some(number)
}

pub(super) fn clear_marks() {
    MARKS.iter().for_each(|mark| mark.store(false, Relaxed));
}

#[inline]
pub(super) fn mark(number: u16) {
    MARKS[usize::from(number) % NAMES_MAX].store(true, Relaxed);
}

/// Frees the numbers that have no mark, and returns the others.
///
/// # Safety
///
/// No text of a freed number may be borrowed, and no other thread may use shared names.
pub(super) unsafe fn free_unmarked() -> Vec<u16> {
    let Numbers { taken, freed } = &mut *NUMBERS.lock().unwrap_or_else(PoisonError::into_inner);
    for (_, number) in taken.extract_if(.., |_, number| !MARKS[usize::from(*number)].load(Relaxed)) {
        // SAFETY: the caller promises that nothing reads the slot, and the lock keeps other writers out.
        unsafe { (*SLOTS[usize::from(number)].0.get())[LENGTH_AT] = 0 };
        freed.push_back(number);
    }
    taken.values().copied().collect()
}
