//! The header of a sketch: its form, and the last count.

use super::dense;

pub(super) const HEADER_BYTES: usize = 16;
pub(super) const MAGIC: &[u8] = b"HYLL";
pub(super) const ENCODING_AT: usize = 4;
pub(super) const DENSE: u8 = 0;
pub(super) const SPARSE: u8 = 1;
const COUNT_AT: usize = 8;
const OUTDATED: u64 = 1 << 63;

/// Whether the header and length of a string are those of a sketch. All functions that take a sketch
/// require this.
pub fn is_sketch(bytes: &[u8]) -> bool {
    bytes.len() >= HEADER_BYTES
        && bytes.starts_with(MAGIC)
        && match bytes[ENCODING_AT] {
            DENSE => bytes.len() == HEADER_BYTES + dense::BYTES,
            encoding => encoding == SPARSE,
        }
}

/// Whether a sketch is dense.
pub fn is_dense(sketch: &[u8]) -> bool {
    sketch[ENCODING_AT] == DENSE
}

/// The count that is stored in the sketch, if it is not outdated.
pub fn last_count(sketch: &[u8]) -> Option<u64> {
    let (count, _) = sketch[COUNT_AT..HEADER_BYTES].as_chunks::<8>();
    let count = u64::from_le_bytes(count[0]);
    (count & OUTDATED == 0).then_some(count)
}

/// Stores the count in the sketch.
pub fn set_last_count(sketch: &mut [u8], count: u64) {
    sketch[COUNT_AT..HEADER_BYTES].copy_from_slice(&count.to_le_bytes());
}

/// Marks the stored count as outdated.
pub fn outdate(sketch: &mut [u8]) {
    sketch[HEADER_BYTES - 1] |= (OUTDATED >> 56) as u8;
}
