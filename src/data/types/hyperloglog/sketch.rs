//! Changing and counting whole sketches, in either form.

use super::count::{Registers, estimate};
use super::hash::{REGISTERS, register_of};
use super::header::{DENSE, ENCODING_AT, HEADER_BYTES, MAGIC, SPARSE, is_dense, outdate};
use super::sparse::Corrupted;
use super::{dense, sparse};

/// Creates an empty sketch.
pub fn create() -> Vec<u8> {
    let mut sketch = vec![0; HEADER_BYTES];
    sketch[..MAGIC.len()].copy_from_slice(MAGIC);
    sketch[ENCODING_AT] = SPARSE;
    sparse::push_zeros(&mut sketch, REGISTERS);
    sketch
}

/// Adds a text. Returns true if a register changed. A sparse sketch becomes dense if it would take more than
/// `sparse_max` bytes.
pub fn add(sketch: &mut Vec<u8>, text: &[u8], sparse_max: usize) -> Result<bool, Corrupted> {
    let (index, value) = register_of(text);
    raise(sketch, index, value, sparse_max)
}

/// Raises a register to a value, if it is lower. Returns true if it was.
pub fn raise(sketch: &mut Vec<u8>, index: usize, value: u8, sparse_max: usize) -> Result<bool, Corrupted> {
    if !is_dense(sketch) {
        match sparse::raise(sketch, index, value, sparse_max)? {
            sparse::Raised::Yes => outdate(sketch),
            sparse::Raised::No => return Ok(false),
            sparse::Raised::NoRoom => {
                make_dense(sketch)?;
                dense::raise(&mut sketch[HEADER_BYTES..], index, value);
            }
        }
        return Ok(true);
    }
    Ok(dense::raise(&mut sketch[HEADER_BYTES..], index, value))
}

/// Makes a sketch dense. Returns false if it is dense already.
pub fn make_dense(sketch: &mut Vec<u8>) -> Result<bool, Corrupted> {
    if is_dense(sketch) {
        return Ok(false);
    }
    let mut dense = vec![0; HEADER_BYTES + dense::BYTES];
    sparse::each_run(sketch, |run, first| {
        for index in first..first + run.length {
            dense::raise(&mut dense[HEADER_BYTES..], index, run.value);
        }
    })?;
    dense[..HEADER_BYTES].copy_from_slice(&sketch[..HEADER_BYTES]);
    dense[ENCODING_AT] = DENSE;
    *sketch = dense;
    Ok(true)
}

/// Raises the registers of a sketch to these values. None of them may be higher already. The sketch becomes
/// dense if `dense` is true or if it must.
pub fn store(
    sketch: &mut Vec<u8>,
    registers: &Registers,
    dense: bool,
    sparse_max: usize,
) -> Result<(), Corrupted> {
    if dense {
        make_dense(sketch)?;
    }
    for (index, value) in registers.iter().enumerate().filter(|(_, value)| *value > 0) {
        raise(sketch, index, value, sparse_max)?;
    }
    outdate(sketch);
    Ok(())
}

/// The estimated number of different texts that were added.
pub fn count(sketch: &[u8]) -> Result<u64, Corrupted> {
    let mut histogram = [0; 64];
    if is_dense(sketch) {
        dense::each(&sketch[HEADER_BYTES..], |_, value| histogram[usize::from(value)] += 1);
    } else {
        sparse::each_run(sketch, |run, _| histogram[usize::from(run.value)] += run.length as u32)?;
    }
    Ok(estimate(&histogram))
}

/// The check behind PFSELFTEST. It tests that both forms change in the same way and give the same count, and
/// that the count is close to the truth.
pub fn is_sound() -> bool {
    let (mut sketch, mut dense) = (create(), create());
    let mut sound = make_dense(&mut dense) == Ok(true);
    for number in 0..20_000_u64 {
        let text = number.to_le_bytes();
        let changed = add(&mut sketch, &text, 3000);
        sound &= changed.is_ok() && changed == add(&mut dense, &text, 0);
        if (number + 1).is_power_of_two() {
            let (counted, truth) = (count(&sketch), number + 1);
            let near = counted.is_ok_and(|counted| counted.abs_diff(truth) * 20 <= truth + 20);
            sound &= near && counted == count(&dense);
        }
    }
    sound
}
