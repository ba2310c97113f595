//! The sparse form of registers: runs of equal values.
//!
//! | run | bytes |
//! |---|---|
//! | 1 to 64 zeros | `00` and six bits: length minus one |
//! | 1 to 16384 zeros | `01` and fourteen bits: length minus one |
//! | 1 to 4 of a value from 1 to 32 | `1`, five bits: value minus one, two bits: length minus one |

use super::hash::REGISTERS;
use super::header::HEADER_BYTES;

const SHORT_MAX: usize = 64;
const VALUE_MAX: u8 = 32;
const EQUALS_MAX: usize = 4;
/// How many runs are checked after a change, to join neighbours with the same value.
const JOIN_RUNS: usize = 5;

/// The error for a sketch with malformed registers.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Corrupted;

/// Consecutive registers with the same value.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Run {
    /// The value of the registers.
    pub value: u8,
    /// The number of registers.
    pub length: usize,
    /// The bytes that the run takes: 2 for the long form of zeros, otherwise 1.
    pub bytes: usize,
}

impl Run {
    /// The run that begins at a place. `None` at the end, or if the run is cut off.
    fn at(bytes: &[u8], place: usize) -> Option<Run> {
        let head = *bytes.get(place)?;
        Some(match head >> 6 {
            0 => Run { value: 0, length: usize::from(head) + 1, bytes: 1 },
            1 => {
                let low = *bytes.get(place + 1)?;
                Run { value: 0, length: (usize::from(head & 0x3F) << 8 | usize::from(low)) + 1, bytes: 2 }
            }
            _ => Run { value: (head >> 2 & 0x1F) + 1, length: usize::from(head & 3) + 1, bytes: 1 },
        })
    }
}

/// The result of raising a register.
pub(super) enum Raised {
    Yes,
    /// The register is not lower than the value.
    No,
    /// The sketch would become too long, or the value is too high for the sparse form.
    NoRoom,
}

/// The runs of a sparse sketch, up to the first that is cut off.
pub fn runs(sketch: &[u8]) -> impl Iterator<Item = Run> {
    let mut place = HEADER_BYTES;
    std::iter::from_fn(move || {
        let run = Run::at(sketch, place)?;
        place += run.bytes;
        Some(run)
    })
}

/// Calls `each` for all runs, with the index of their first register. Fails if the runs do not cover exactly
/// all registers.
pub(super) fn each_run(sketch: &[u8], mut each: impl FnMut(Run, usize)) -> Result<(), Corrupted> {
    let mut index = 0;
    for run in runs(sketch) {
        if index + run.length > REGISTERS {
            return Err(Corrupted);
        }
        each(run, index);
        index += run.length;
    }
    if index == REGISTERS { Ok(()) } else { Err(Corrupted) }
}

/// The bytes of up to three runs.
#[derive(Default)]
struct Few {
    bytes: [u8; 5],
    length: usize,
}

impl Few {
    fn push(&mut self, byte: u8) {
        self.bytes[self.length] = byte;
        self.length += 1;
    }

    fn push_zeros(&mut self, length: usize) {
        match length {
            0 => {}
            1..=SHORT_MAX => self.push((length - 1) as u8),
            _ => {
                self.push(0x40 | ((length - 1) >> 8) as u8);
                self.push((length - 1) as u8);
            }
        }
    }

    /// Adds a run of registers with a value above 0, if `length` is not 0. It must be at most `EQUALS_MAX`.
    fn push_equals(&mut self, value: u8, length: usize) {
        if length > 0 {
            self.push(equals(value, length));
        }
    }

    fn as_slice(&self) -> &[u8] {
        &self.bytes[..self.length]
    }
}

fn equals(value: u8, length: usize) -> u8 {
    0x80 | (value - 1) << 2 | (length - 1) as u8
}

/// Appends a run of zeros.
pub(super) fn push_zeros(sketch: &mut Vec<u8>, length: usize) {
    let mut few = Few::default();
    few.push_zeros(length);
    sketch.extend_from_slice(few.as_slice());
}

/// The run that holds a register.
struct Found {
    run: Run,
    place: usize,
    /// The index of the run's first register.
    first: usize,
    /// The place of the run before it, or of the run itself if it is the first.
    before: usize,
}

fn find(sketch: &[u8], index: usize) -> Result<Found, Corrupted> {
    let (mut place, mut before, mut first) = (HEADER_BYTES, HEADER_BYTES, 0);
    loop {
        let run = Run::at(sketch, place).ok_or(Corrupted)?;
        if index < first + run.length {
            return Ok(Found { run, place, first, before });
        }
        before = place;
        place += run.bytes;
        first += run.length;
    }
}

/// Raises a register to a value, if it is lower. The sketch may become up to `bytes_max` bytes long.
pub(super) fn raise(
    sketch: &mut Vec<u8>,
    index: usize,
    value: u8,
    bytes_max: usize,
) -> Result<Raised, Corrupted> {
    if value > VALUE_MAX {
        return Ok(Raised::NoRoom);
    }
    let Found { run, place, first, before } = find(sketch, index)?;
    if run.value >= value {
        return Ok(Raised::No);
    }
    if run.length == 1 && run.bytes == 1 {
        sketch[place] = equals(value, 1);
    } else {
        let parts = split(run, index - first, value);
        if parts.length > run.bytes && sketch.len() + parts.length - run.bytes > bytes_max {
            return Ok(Raised::NoRoom);
        }
        sketch.splice(place..place + run.bytes, parts.as_slice().iter().copied());
    }
    join(sketch, before);
    Ok(Raised::Yes)
}

/// Splits a run so that its register number `at` has another value.
fn split(run: Run, at: usize, value: u8) -> Few {
    let (mut parts, behind) = (Few::default(), run.length - at - 1);
    if run.value == 0 {
        parts.push_zeros(at);
        parts.push_equals(value, 1);
        parts.push_zeros(behind);
    } else {
        parts.push_equals(run.value, at);
        parts.push_equals(value, 1);
        parts.push_equals(run.value, behind);
    }
    parts
}

/// Joins neighbours with the same value, among the next few runs from a place on.
fn join(sketch: &mut Vec<u8>, mut place: usize) {
    for _ in 0..JOIN_RUNS {
        let Some(run) = Run::at(sketch, place) else { return };
        let next = Run::at(sketch, place + run.bytes);
        match next {
            Some(next)
                if run.value > 0 && next.value == run.value && run.length + next.length <= EQUALS_MAX =>
            {
                sketch[place + 1] = equals(run.value, run.length + next.length);
                sketch.remove(place);
            }
            _ => place += run.bytes,
        }
    }
}
