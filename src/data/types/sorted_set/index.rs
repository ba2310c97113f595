//! Finds the cell of a member: a hash table of cell numbers.
//!
//! It uses linear hashing (Litwin 1980), like the tables of databases. The table grows by splitting one
//! bucket and shrinks by merging one, so no step takes long. A walk in the order of the reversed hash shows
//! every member that is present throughout. A bucket is one cache line with ten cells and 16 bits of the hash
//! of each. Further cells go to an overflow bucket.

use super::arena::{Arena, CellId};
use crate::types::table::prefetch_value;
use crate::types::{HashKey, size_class};
use crate::types::{Movable, Moves};

const SLOTS: usize = 10;
/// A bucket is split when there are more than `FILL_MAX / 2` members for each bucket. Two are merged when
/// there are fewer than half of that.
const FILL_MAX: usize = 15;
/// The number of buckets in a chunk.
const CHUNK: usize = 256;
/// The lowest bit of the hash that is part of the tag.
const TAG_SHIFT: u32 = 8;

#[derive(Clone, Debug)]
#[repr(C, align(64))]
struct Bucket {
    cells: [CellId; SLOTS],
    /// The number of the overflow bucket plus one, or 0 if there is none.
    link: u32,
    tags: [u16; SLOTS],
}

impl Bucket {
    const EMPTY: Bucket = Bucket { cells: [CellId::NONE; SLOTS], link: 0, tags: [0; SLOTS] };

    #[inline]
    fn free_slot(&self) -> Option<usize> {
        self.cells.iter().position(|cell| *cell == CellId::NONE)
    }

    /// Whether a slot has this tag. It may be a free one. Without a branch, the compiler compares all at once.
    #[inline]
    fn has_tag(&self, tag: u16) -> bool {
        self.tags.iter().fold(false, |found, other| found | (*other == tag))
    }

    fn is_empty(&self) -> bool {
        self.cells.iter().all(|cell| *cell == CellId::NONE)
    }
}

/// An array of buckets in chunks. When it grows, it never moves more than one chunk.
#[derive(Clone, Debug, Default)]
struct Buckets {
    chunks: Vec<Vec<Bucket>>,
    len: usize,
}

impl Buckets {
    #[inline]
    fn get(&self, index: usize) -> &Bucket {
        &self.chunks[index / CHUNK][index % CHUNK]
    }

    #[inline]
    fn get_mut(&mut self, index: usize) -> &mut Bucket {
        &mut self.chunks[index / CHUNK][index % CHUNK]
    }

    fn push(&mut self) {
        if self.len.is_multiple_of(CHUNK) {
            let room = if self.len == 0 { 1 } else { CHUNK };
            self.chunks.push(Vec::with_capacity(room));
        }
        let chunk = &mut self.chunks[self.len / CHUNK];
        if chunk.len() == chunk.capacity() {
            chunk.reserve_exact((chunk.len() / 2).max(1));
        }
        chunk.push(Bucket::EMPTY);
        self.len += 1;
    }

    fn pop(&mut self) {
        self.len -= 1;
        let chunk = &mut self.chunks[self.len / CHUNK];
        chunk.pop();
        if chunk.is_empty() {
            self.chunks.pop();
        } else if self.len < CHUNK && chunk.len() <= chunk.capacity() / 4 {
            chunk.shrink_to(chunk.capacity() / 2);
        }
    }

    fn memory_bytes(&self) -> usize {
        let Some(last) = self.chunks.last() else {
            return size_class(self.chunks.capacity() * size_of::<Vec<Bucket>>());
        };
        let whole = (self.chunks.len() - 1) * CHUNK * size_of::<Bucket>();
        whole
            + size_class(last.capacity() * size_of::<Bucket>())
            + size_class(self.chunks.capacity() * size_of::<Vec<Bucket>>())
    }

    /// Frees up to `chunks` chunks. Returns true when none is left.
    fn dismantle(&mut self, chunks: usize) -> bool {
        self.chunks.truncate(self.chunks.len().saturating_sub(chunks));
        self.len = self.len.min(self.chunks.len() * CHUNK);
        self.chunks.is_empty()
    }
}

/// Where a cell number is stored: the bucket, and the position within it.
#[derive(Clone, Copy)]
struct Place {
    bucket: BucketAt,
    slot: usize,
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum BucketAt {
    Main(usize),
    Overflow(usize),
}

/// The hash table that finds the cell of a member.
#[derive(Clone)]
pub(super) struct Index {
    main: Buckets,
    overflow: Buckets,
    /// The numbers of unused overflow buckets.
    overflow_free: Vec<u32>,
    len: usize,
    /// Bytes allocated, by size class.
    bytes: usize,
    pub(super) hash_key: HashKey,
}

impl std::fmt::Debug for Index {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Index").field("len", &self.len).finish_non_exhaustive()
    }
}

impl Index {
    pub(super) fn new(hash_key: HashKey) -> Index {
        let (main, overflow) = (Buckets::default(), Buckets::default());
        Index { main, overflow, overflow_free: Vec::new(), len: 0, bytes: 0, hash_key }
    }

    /// The number of members.
    #[inline]
    pub(super) fn len(&self) -> usize {
        self.len
    }

    /// Bytes allocated, by size class.
    #[inline]
    pub(super) fn memory_bytes(&self) -> usize {
        debug_assert_eq!(self.bytes, self.allocated_bytes());
        self.bytes
    }

    /// Must be called after buckets were added or freed.
    pub(super) fn measure(&mut self) {
        self.bytes = self.allocated_bytes();
    }

    fn allocated_bytes(&self) -> usize {
        self.main.memory_bytes()
            + self.overflow.memory_bytes()
            + size_class(self.overflow_free.capacity() * size_of::<u32>())
    }

    /// The hash of a member.
    #[inline]
    pub(super) fn hash(&self, member: &[u8]) -> u64 {
        self.hash_key.hash(member)
    }

    /// The cell of a member.
    #[inline]
    pub(super) fn find(&self, hash: u64, member: &[u8], arena: &Arena) -> Option<CellId> {
        self.search(hash, |cell| arena.member(cell) == member).map(|(_, cell)| cell)
    }

    /// Prefetches the bucket that a hash belongs to.
    #[inline]
    pub(super) fn prefetch_bucket(&self, hash: u64) {
        if self.main.len != 0 {
            prefetch_value(self.main.get(self.bucket_of(hash)));
        }
    }

    /// Prefetches the cell with the tag of this hash, or else the overflow bucket.
    #[inline]
    pub(super) fn prefetch_cell(&self, hash: u64, arena: &Arena) {
        let Some(first) = (self.main.len != 0).then(|| BucketAt::Main(self.bucket_of(hash))) else { return };
        let bucket = self.bucket(first);
        match (bucket.tags.iter().position(|tag| *tag == tag_of(hash)), self.next(first)) {
            (Some(slot), _) => arena.prefetch(bucket.cells[slot]),
            (None, Some(overflow)) => prefetch_value(self.bucket(overflow)),
            (None, None) => {}
        }
    }

    /// Adds a cell whose member is not in the table yet.
    pub(super) fn insert(&mut self, hash: u64, cell: CellId, arena: &Arena) {
        if self.main.len == 0 {
            self.main.push();
            self.measure();
        }
        self.put(self.bucket_of(hash), cell, tag_of(hash));
        self.len += 1;
        if self.len * 2 > self.main.len * FILL_MAX {
            self.part(arena);
        }
    }

    /// A member has moved to another cell.
    pub(super) fn replace(&mut self, hash: u64, old: CellId, new: CellId) {
        let Some((place, _)) = self.search(hash, |found| found == old) else { return };
        self.bucket_mut(place.bucket).cells[place.slot] = new;
    }

    /// Removes a cell.
    pub(super) fn remove(&mut self, hash: u64, cell: CellId) {
        let Some((place, _)) = self.search(hash, |found| found == cell) else { return };
        self.bucket_mut(place.bucket).cells[place.slot] = CellId::NONE;
        self.len -= 1;
        let first = self.bucket_of(hash);
        if self.main.get(first).link != 0 {
            self.fill_hole(first, place);
        }
        if self.len * 4 < self.main.len * FILL_MAX && self.main.len > 1 {
            self.join();
        }
    }

    /// Calls `each` for the cells of one bucket and returns the next cursor. A walk begins at cursor 0 and
    /// ends when 0 is returned.
    pub(super) fn scan(&self, cursor: u64, mut each: impl FnMut(CellId)) -> u64 {
        if self.main.len == 0 {
            return 0;
        }
        let index = self.bucket_of(cursor);
        let mut at = Some(BucketAt::Main(index));
        while let Some(bucket) = at {
            self.bucket(bucket)
                .cells
                .iter()
                .filter(|cell| **cell != CellId::NONE)
                .for_each(|cell| each(*cell));
            at = self.next(bucket);
        }
        let covered = 1_u64.checked_shl(64 - self.depth(index));
        let end = covered.and_then(|covered| (index as u64).reverse_bits().checked_add(covered));
        end.map_or(0, u64::reverse_bits)
    }

    /// Frees up to `chunks` chunks of buckets. Returns true when none is left.
    pub(super) fn dismantle(&mut self, chunks: usize) -> bool {
        self.len = 0;
        let overflow_gone = self.overflow.dismantle(chunks);
        let main_gone = self.main.dismantle(chunks);
        self.measure();
        main_gone && overflow_gone
    }

    /// `2^level - 1`, where `2^level` is the highest power of two that is not above the number of buckets.
    #[inline]
    fn mask(&self) -> usize {
        (1 << self.main.len.ilog2()) - 1
    }

    /// The number of the bucket that a hash belongs to.
    #[inline]
    fn bucket_of(&self, hash: u64) -> usize {
        let mask = self.mask();
        let index = hash as usize & (mask << 1 | 1);
        if index < self.main.len { index } else { hash as usize & mask }
    }

    /// How many low bits of a hash decide that it belongs to a bucket.
    fn depth(&self, index: usize) -> u32 {
        let mask = self.mask();
        let parted = self.main.len - (mask + 1);
        mask.count_ones() + u32::from(index < parted || index > mask)
    }

    #[inline]
    fn bucket(&self, at: BucketAt) -> &Bucket {
        match at {
            BucketAt::Main(index) => self.main.get(index),
            BucketAt::Overflow(index) => self.overflow.get(index),
        }
    }

    #[inline]
    fn bucket_mut(&mut self, at: BucketAt) -> &mut Bucket {
        match at {
            BucketAt::Main(index) => self.main.get_mut(index),
            BucketAt::Overflow(index) => self.overflow.get_mut(index),
        }
    }

    #[inline]
    fn next(&self, at: BucketAt) -> Option<BucketAt> {
        let link = self.bucket(at).link;
        (link != 0).then(|| BucketAt::Overflow(link as usize - 1))
    }

    #[inline]
    fn search(&self, hash: u64, is_wanted: impl Fn(CellId) -> bool) -> Option<(Place, CellId)> {
        if self.main.len == 0 {
            return None;
        }
        let tag = tag_of(hash);
        let mut at = BucketAt::Main(self.bucket_of(hash));
        loop {
            let bucket = self.bucket(at);
            if bucket.has_tag(tag) {
                for slot in (0..SLOTS).filter(|slot| bucket.tags[*slot] == tag) {
                    let cell = bucket.cells[slot];
                    if cell != CellId::NONE && is_wanted(cell) {
                        return Some((Place { bucket: at, slot }, cell));
                    }
                }
            }
            at = self.next(at)?;
        }
    }

    /// Puts a cell at the first free position of a chain.
    #[inline]
    fn put(&mut self, index: usize, cell: CellId, tag: u16) {
        let mut at = BucketAt::Main(index);
        loop {
            let bucket = self.bucket_mut(at);
            if let Some(slot) = bucket.free_slot() {
                (bucket.cells[slot], bucket.tags[slot]) = (cell, tag);
                return;
            }
            at = match self.next(at) {
                Some(next) => next,
                None => self.extend(at),
            };
        }
    }

    /// Adds an overflow bucket after the last bucket of a chain.
    fn extend(&mut self, last: BucketAt) -> BucketAt {
        let number = self.overflow_free.pop().map_or(self.overflow.len, |number| number as usize);
        if number == self.overflow.len {
            self.overflow.push();
            self.measure();
        }
        // The number fits: there are fewer buckets than cells, whose numbers have 32 bits.
        self.bucket_mut(last).link = number as u32 + 1;
        BucketAt::Overflow(number)
    }

    /// Fills the gap that a removed cell has left with the last cell of the chain. So an overflow bucket is
    /// never empty.
    fn fill_hole(&mut self, first: usize, hole: Place) {
        let (mut before, mut last) = (BucketAt::Main(first), BucketAt::Main(first));
        while let Some(next) = self.next(last) {
            (before, last) = (last, next);
        }
        if last != hole.bucket
            && let Some(slot) = self.bucket(last).cells.iter().rposition(|cell| *cell != CellId::NONE)
        {
            let bucket = self.bucket_mut(last);
            let (cell, tag) = (bucket.cells[slot], bucket.tags[slot]);
            bucket.cells[slot] = CellId::NONE;
            let bucket = self.bucket_mut(hole.bucket);
            (bucket.cells[hole.slot], bucket.tags[hole.slot]) = (cell, tag);
        }
        if let BucketAt::Overflow(number) = last
            && self.bucket(last).is_empty()
        {
            self.bucket_mut(before).link = 0;
            self.free_overflow(number);
            self.measure();
        }
    }

    /// Frees an overflow bucket, and returns what it held.
    fn free_overflow(&mut self, number: usize) -> Bucket {
        let held = std::mem::replace(self.overflow.get_mut(number), Bucket::EMPTY);
        self.overflow_free.push(number as u32);
        if self.overflow_free.len() == self.overflow.len {
            self.overflow = Buckets::default();
            self.overflow_free = Vec::new();
        }
        held
    }

    /// Empties the chain of a bucket, and puts each of its cells into the bucket that `to` names for it.
    fn redistribute(&mut self, index: usize, to: impl Fn(&Index, CellId, u16) -> usize) {
        let mut taken = std::mem::replace(self.main.get_mut(index), Bucket::EMPTY);
        loop {
            // The overflow bucket is freed first, so that the cells can use it again.
            let next = (taken.link as usize).checked_sub(1).map(|number| self.free_overflow(number));
            for (cell, tag) in
                taken.cells.into_iter().zip(taken.tags).filter(|(cell, _)| *cell != CellId::NONE)
            {
                self.put(to(self, cell, tag), cell, tag);
            }
            let Some(next) = next else { return };
            taken = next;
        }
    }

    /// Adds a bucket, and distributes the cells of its buddy between the two.
    fn part(&mut self, arena: &Arena) {
        self.main.push();
        let last = self.main.len - 1;
        let level = last.ilog2();
        let buddy = last & !(1 << level);
        self.redistribute(buddy, |index, cell, tag| {
            let moves = match level.checked_sub(TAG_SHIFT).filter(|bit| *bit < u16::BITS) {
                Some(bit) => tag >> bit & 1 == 1,
                None => index.hash(arena.member(cell)) >> level & 1 == 1,
            };
            if moves { last } else { buddy }
        });
        self.measure();
    }

    /// Removes the last bucket. Its cells move to its buddy.
    fn join(&mut self) {
        let last = self.main.len - 1;
        let buddy = last & !(1 << last.ilog2());
        self.redistribute(last, |_, _, _| buddy);
        self.main.pop();
        self.measure();
    }
}

/// The tag of a hash: the bits that a bucket stores.
#[inline]
fn tag_of(hash: u64) -> u16 {
    (hash >> TAG_SHIFT) as u16
}

impl Movable for Index {
    fn defrag(&mut self, moves: &mut Moves<'_>) -> bool {
        for buckets in [&mut self.main, &mut self.overflow] {
            // Only the first chunk can be smaller than a page of the allocator.
            buckets.chunks.iter_mut().take(1).for_each(|chunk| moves.vec(chunk));
            moves.vec(&mut buckets.chunks);
        }
        self.overflow_free.defrag(moves)
    }
}
