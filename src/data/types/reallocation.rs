//! Moves bytes to a new allocation of the same size, for active defragmentation.

/// Larger allocations have pages of their own, so they leave no holes within pages.
const SLAB_ALLOCATION_BYTES_MAX: usize = 14 * 1024;

/// Counts the allocations that defragmentation has looked at.
#[derive(Clone, Copy, Debug, Default)]
pub struct Reallocations {
    /// Those that have moved.
    pub moved: u64,
    /// Those that are too large for that, or in a slab that is needed.
    pub skipped: u64,
}

impl Reallocations {
    /// Counts an allocation of this size, and returns whether it is to move.
    pub(super) fn admit(&mut self, bytes: usize) -> bool {
        self.count(bytes <= SLAB_ALLOCATION_BYTES_MAX)
    }

    pub(super) fn count(&mut self, moves: bool) -> bool {
        *(if moves { &mut self.moved } else { &mut self.skipped }) += 1;
        moves
    }

    /// The capacity stays the same, and with it all counts of memory.
    pub(super) fn move_vec<T>(&mut self, items: &mut Vec<T>) {
        if self.admit(items.capacity() * size_of::<T>()) {
            let mut moved = Vec::with_capacity(items.capacity());
            moved.append(items);
            *items = moved;
        }
    }
}
