//! The sizes of the places in slabs.
//!
//! Up to 512 bytes they lie 8 bytes apart. Above that, each size is the largest of which a certain number of places fits
//! into a slab, so that a slab has no unused end. An entry then wastes 1 to 6 % on average, where jemalloc's size classes
//! would waste 10 %.

pub(super) const QUANTUM_BYTES: usize = 8;
/// The header at the beginning of each slab.
pub(super) const HEADER_BYTES: usize = 64;
/// Up to this size, each multiple of [`QUANTUM_BYTES`] is a size.
pub(super) const DENSE_BYTES_MAX: usize = 512;
/// Larger entries come from the allocator.
pub(super) const PLACE_BYTES_MAX: usize = largest_place(WIDE_SLAB_BYTES, 8);
/// The number of sizes.
pub(super) const COUNT: usize = count();

const NARROW_SLAB_BYTES: usize = 32 << 10;
const WIDE_SLAB_BYTES: usize = 128 << 10;
/// With fewer places in a narrow slab, the sizes would lie too far apart.
const NARROW_PLACE_BYTES_MAX: usize = largest_place(NARROW_SLAB_BYTES, 16);

/// For each number of quanta: the size of the smallest place that holds them, and the number of that size.
static PLACES: [(u16, u8); PLACE_BYTES_MAX / QUANTUM_BYTES + 1] = table();

/// The size of the smallest place for an entry of at most [`PLACE_BYTES_MAX`].
#[inline]
pub(super) fn place_bytes(entry_bytes: usize) -> usize {
    PLACES[entry_bytes.div_ceil(QUANTUM_BYTES)].0.into()
}

/// The number of a place's size, below [`COUNT`].
#[inline]
pub(super) fn number_of(place_bytes: usize) -> usize {
    PLACES[place_bytes / QUANTUM_BYTES].1.into()
}

/// The size and alignment of the slabs that hold entries or places of this size.
#[inline]
pub(super) const fn slab_bytes(bytes: usize) -> usize {
    if bytes <= NARROW_PLACE_BYTES_MAX { NARROW_SLAB_BYTES } else { WIDE_SLAB_BYTES }
}

const fn largest_place(slab_bytes: usize, places: usize) -> usize {
    (slab_bytes - HEADER_BYTES) / places / QUANTUM_BYTES * QUANTUM_BYTES
}

const fn table() -> [(u16, u8); PLACE_BYTES_MAX / QUANTUM_BYTES + 1] {
    let mut table = [(QUANTUM_BYTES as u16, 0); _];
    let mut quanta = 1;
    while quanta < table.len() {
        let (bytes, (below, number)) = (quanta * QUANTUM_BYTES, table[quanta - 1]);
        let widened = largest_place(slab_bytes(bytes), (slab_bytes(bytes) - HEADER_BYTES) / bytes);
        let place = if bytes <= DENSE_BYTES_MAX { bytes } else { widened } as u16;
        table[quanta] = (place, number + (place != below) as u8);
        quanta += 1;
    }
    table
}

const fn count() -> usize {
    table()[PLACE_BYTES_MAX / QUANTUM_BYTES].1 as usize + 1
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_entry_gets_a_place_that_fits_and_a_slab_that_it_can_find() {
        for bytes in 1..=PLACE_BYTES_MAX {
            let place = place_bytes(bytes);
            assert!(place >= bytes && place - bytes < (place / 8).max(QUANTUM_BYTES), "{bytes} in {place}");
            assert_eq!((place_bytes(place), slab_bytes(place)), (place, slab_bytes(bytes)));
            assert_eq!(
                number_of(place) == number_of(place_bytes(bytes - 1)),
                place == place_bytes(bytes - 1)
            );
        }
    }
}
