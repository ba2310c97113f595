//! The buckets of a table under linear hashing (Litwin 1980), and where they are in memory.
//!
//! There are `n = 2^level + split` buckets. The low `level + 1` bits of a hash name its bucket. If that
//! bucket does not exist yet, the low `level` bits name it. Buckets are added and removed one by one at the
//! end.
//!
//! The buckets are in chunks of 1024. A chunk is allocated when growth reaches it, and freed when the table
//! has shrunk below it. While there is only one chunk, it may be shorter, and doubles or halves as needed. A
//! directory without buckets allocates nothing.
#![allow(unsafe_code)]

use std::alloc::{Layout, alloc_zeroed, dealloc, handle_alloc_error};
use std::ops::Range;
use std::ptr;

use super::bucket::Bucket;
use super::chain;
use super::soonest::{NEVER_MS, Soonest};
use crate::types::reallocation::Reallocations;
use crate::types::size_class;

/// The number of buckets in a full chunk.
pub(super) const CHUNK: usize = 1024;
const CHUNK_BITS: u32 = CHUNK.trailing_zeros();

struct Chunk {
    /// An array of `CHUNK` buckets. The first chunk has `first_capacity` buckets.
    buckets: *mut Bucket,
    /// The number of entries in this chunk that have an expiry, including those in overflow buckets.
    volatile: usize,
    soonest: Soonest,
}

impl Chunk {
    fn new(capacity: usize) -> Chunk {
        Chunk { buckets: allocate(capacity), volatile: 0, soonest: Soonest::default() }
    }
}

/// The list of a table's buckets. It owns the memory of the buckets but not the entries in them. The table
/// must empty the buckets before the directory is dropped.
pub(super) struct Directory {
    chunks: Vec<Chunk>,
    /// The buckets of the first chunk. A cluster has thousands of small tables, whose lists are not in the
    /// cache.
    first: *mut Bucket,
    /// The number of buckets: `2^level + split`, or 0.
    len: usize,
    /// `2^level - 1`.
    mask: usize,
    /// The number of buckets that the first chunk has space for: a power of two up to `CHUNK`, or 0 if there
    /// are no buckets.
    first_capacity: u32,
    /// The bytes of the index of expiries. They would overflow only beyond eight billion keys in one table.
    index_bytes: u32,
    /// No entry expires before this Unix time, if the table keeps the index of expiries.
    pub soonest_ms: i64,
    /// The number of overflow buckets.
    pub overflow: usize,
}

impl Directory {
    pub(super) const fn new() -> Self {
        Self {
            chunks: Vec::new(),
            first: ptr::null_mut(),
            len: 0,
            mask: 0,
            first_capacity: 0,
            index_bytes: 0,
            soonest_ms: NEVER_MS,
            overflow: 0,
        }
    }

    /// The number of buckets, without overflow buckets.
    #[inline]
    pub(super) fn len(&self) -> usize {
        self.len
    }

    /// How many low bits of a hash decide that it belongs to bucket `index`.
    #[inline]
    pub(super) fn depth(&self, index: usize) -> u32 {
        let split = self.len - (self.mask + 1);
        self.mask.count_ones() + u32::from(index < split || index > self.mask)
    }

    /// The bucket that a hash belongs to. The directory must not be empty.
    #[inline]
    pub(super) fn index_of(&self, hash: u64) -> usize {
        let index = hash as usize & (self.mask << 1 | 1);
        if index < self.len { index } else { hash as usize & self.mask }
    }

    /// A pointer to bucket `index`, the first of its chain.
    #[inline]
    pub(super) fn bucket(&self, index: usize) -> *mut Bucket {
        debug_assert!(index < self.len);
        if self.len <= CHUNK {
            return self.first.wrapping_add(index);
        }
        // SAFETY: buckets below `len` are in allocated chunks.
        unsafe { self.chunks.get_unchecked(index >> CHUNK_BITS).buckets.add(index & (CHUNK - 1)) }
    }

    /// The number of entries with an expiry in the chunk of bucket `index`.
    #[inline]
    pub(super) fn chunk_volatile(&self, index: usize) -> usize {
        self.chunks[index >> CHUNK_BITS].volatile
    }

    /// Adds `change` to the number of entries with an expiry in the chunk of bucket `index`.
    #[inline]
    pub(super) fn count_volatile(&mut self, index: usize, change: isize) {
        let volatile = &mut self.chunks[index >> CHUNK_BITS].volatile;
        *volatile = volatile.wrapping_add_signed(change);
    }

    /// The index of expiries for the chunk of bucket `index`.
    #[inline]
    pub(super) fn soonest(&self, index: usize) -> &Soonest {
        &self.chunks[index >> CHUNK_BITS].soonest
    }

    pub(super) fn soonest_mut(&mut self, index: usize) -> &mut Soonest {
        &mut self.chunks[index >> CHUNK_BITS].soonest
    }

    /// Notes that an entry of bucket `index` expires at this time.
    #[inline]
    pub(super) fn note_expiry(&mut self, index: usize, at_ms: i64) {
        if at_ms < self.soonest(index).of_bucket(index % CHUNK) {
            self.lower_soonest(index, at_ms);
        }
    }

    #[inline(never)]
    fn lower_soonest(&mut self, index: usize, at_ms: i64) {
        if !self.soonest(index).is_allocated() {
            self.resize_index(index, if index < CHUNK { self.first_capacity() } else { CHUNK });
        }
        self.soonest_mut(index).lower(index % CHUNK, at_ms);
        self.soonest_ms = self.soonest_ms.min(at_ms);
    }

    /// Notes that entries move from one bucket to another.
    #[inline]
    pub(super) fn note_move(&mut self, from: usize, to: usize) {
        self.note_expiry(to, self.soonest(from).of_bucket(from % CHUNK));
    }

    /// Updates the times of the chunks that a step over these buckets has left, and at the end that of the table.
    pub(super) fn raise_chunks(&mut self, passed: Range<usize>, now_ms: i64) {
        let is_at_end = passed.end >= self.len;
        let end = if is_at_end { self.chunks.len() } else { passed.end >> CHUNK_BITS };
        let left =
            self.chunks.iter_mut().take(end).skip(passed.start >> CHUNK_BITS).map(|it| &mut it.soonest);
        left.filter(|it| it.of_chunk() <= now_ms).for_each(Soonest::raise_chunk);
        if is_at_end {
            self.soonest_ms = self.chunks.iter().map(|it| it.soonest.of_chunk()).min().unwrap_or(NEVER_MS);
        }
    }

    fn resize_index(&mut self, index: usize, buckets: usize) {
        let soonest = &mut self.chunks[index >> CHUNK_BITS].soonest;
        self.index_bytes = self.index_bytes.wrapping_sub(soonest.memory_bytes() as u32);
        soonest.resize(buckets);
        self.index_bytes = self.index_bytes.wrapping_add(soonest.memory_bytes() as u32);
    }

    /// Bytes allocated for the index of expiries. They are no part of [`Directory::memory_bytes`].
    #[inline]
    pub(super) fn index_bytes(&self) -> usize {
        self.index_bytes as usize
    }

    #[inline]
    fn first_capacity(&self) -> usize {
        self.first_capacity as usize
    }

    /// The first bucket of the chunk that holds the `rank`-th entry with an expiry.
    pub(super) fn volatile_chunk(&self, mut rank: usize) -> Option<usize> {
        for (number, chunk) in self.chunks.iter().enumerate() {
            if rank < chunk.volatile {
                return Some(number << CHUNK_BITS);
            }
            rank -= chunk.volatile;
        }
        None
    }

    /// Adds an empty bucket at the end. The entries that belong to it now are still in its buddy. The caller
    /// must move them.
    pub(super) fn grow(&mut self) {
        let index = self.len;
        if index < CHUNK {
            if index == self.first_capacity() {
                self.resize_first((index * 2).max(1));
            }
        } else if index & (CHUNK - 1) == 0 {
            self.chunks.push(Chunk::new(CHUNK));
        }
        self.len += 1;
        if self.len == (self.mask + 1) * 2 {
            self.mask = self.mask << 1 | 1;
        }
    }

    /// The buddy of the last bucket: the bucket that its entries belong to when the last bucket does not
    /// exist. The very first bucket is its own buddy.
    pub(super) fn buddy_of_last(&self) -> usize {
        let last = self.len - 1;
        if last == 0 { 0 } else { last & !(1 << last.ilog2()) }
    }

    /// Removes the last bucket, which must be empty.
    pub(super) fn shrink(&mut self) {
        self.len -= 1;
        if self.len <= self.mask {
            self.mask >>= 1;
        }
        if self.len >= CHUNK {
            if self.len & (CHUNK - 1) == 0
                && let Some(chunk) = self.chunks.pop()
            {
                free(chunk.buckets, CHUNK);
                self.index_bytes = self.index_bytes.wrapping_sub(chunk.soonest.memory_bytes() as u32);
                self.release_directory();
            }
        } else if self.len == 0 {
            self.resize_first(0);
        } else if self.len <= self.first_capacity() / 4 {
            self.resize_first(self.first_capacity() / 2);
        }
    }

    /// Releases memory of the list of chunks when at most a quarter of it is used.
    fn release_directory(&mut self) {
        let capacity = self.chunks.capacity();
        if self.chunks.len() <= capacity / 4 {
            self.chunks.shrink_to(capacity / 2);
        }
    }

    /// Moves the list of chunks, and the buckets of a small table. The directory must not be empty.
    pub(super) fn reallocate(&mut self, counts: &mut Reallocations) {
        counts.move_vec(&mut self.chunks);
        if self.chunks.len() == 1 && counts.admit(layout(self.first_capacity()).size()) {
            self.resize_first(self.first_capacity());
        }
    }

    /// Moves the buckets of the only chunk into an array of another capacity.
    fn resize_first(&mut self, capacity: usize) {
        let old = self.first;
        match self.chunks.first_mut() {
            _ if capacity == 0 => {
                (self.chunks, self.index_bytes, self.soonest_ms) = (Vec::new(), 0, NEVER_MS)
            }
            None => self.chunks = vec![Chunk::new(capacity)],
            Some(chunk) => {
                chunk.buckets = allocate(capacity);
                // SAFETY: both arrays have space for `len` buckets, and only the directory points at them.
                unsafe { ptr::copy_nonoverlapping(old, chunk.buckets, self.len) };
                if chunk.soonest.is_allocated() {
                    self.resize_index(0, capacity);
                }
            }
        }
        if !old.is_null() {
            free(old, self.first_capacity());
        }
        self.first = self.chunks.first().map_or(ptr::null_mut(), |chunk| chunk.buckets);
        self.first_capacity = capacity as u32;
    }

    /// Bytes allocated for buckets and the list of chunks, by size class.
    #[inline]
    pub(super) fn memory_bytes(&self) -> usize {
        let whole = self.chunks.len().saturating_sub(1) * CHUNK + self.first_capacity();
        (whole + self.overflow) * size_of::<Bucket>()
            + size_class(self.chunks.capacity() * size_of::<Chunk>())
    }

    /// Counts the entries of bucket `index` and its overflow buckets, and those of them that have an expiry.
    pub(super) fn count(&self, index: usize) -> (usize, usize) {
        // SAFETY: the chain is alive, and borrowed for reading.
        unsafe { chain::count(self.bucket(index)) }
    }
}

impl Drop for Directory {
    fn drop(&mut self) {
        let mut capacity = self.first_capacity();
        for chunk in &self.chunks {
            free(chunk.buckets, capacity);
            capacity = CHUNK;
        }
    }
}

fn layout(capacity: usize) -> Layout {
    Layout::array::<Bucket>(capacity).expect("a chunk is 64 KiB at most")
}

/// Allocates an array of empty buckets.
fn allocate(capacity: usize) -> *mut Bucket {
    // SAFETY: capacities are never 0, and a bucket of all zeros is empty.
    let buckets = unsafe { alloc_zeroed(layout(capacity)) };
    if buckets.is_null() {
        handle_alloc_error(layout(capacity));
    }
    buckets.cast()
}

fn free(buckets: *mut Bucket, capacity: usize) {
    // SAFETY: `allocate` made it with this capacity, and the directory no longer uses it.
    unsafe { dealloc(buckets.cast(), layout(capacity)) }
}
