//! The memory of modules, and its count.

use std::alloc::{Layout, handle_alloc_error};
use std::cell::Cell;
use std::ffi::c_void;
use std::sync::atomic::Ordering::Relaxed;
use std::sync::atomic::{AtomicIsize, AtomicUsize};

#[cfg(sanitized)]
use nix::libc as allocator;
use seawall_data::types::size_class;
#[cfg(not(sanitized))]
use tikv_jemalloc_sys as allocator;

/// It has a cache line of its own.
#[repr(align(128))]
struct Counter(AtomicIsize);

/// Threads take them in turns. One is negative if its threads free what others have allocated.
static COUNTERS: [Counter; 16] = [const { Counter(AtomicIsize::new(0)) }; _];
static THREADS: AtomicUsize = AtomicUsize::new(0);

thread_local!(static OWN: Cell<Option<&'static Counter>> = const { Cell::new(None) });

#[inline]
fn count(bytes: isize) {
    let counter = OWN.get().unwrap_or_else(|| &COUNTERS[THREADS.fetch_add(1, Relaxed) % COUNTERS.len()]);
    OWN.set(Some(counter));
    counter.0.fetch_add(bytes, Relaxed);
}

pub fn used_bytes() -> usize {
    COUNTERS.iter().take(THREADS.load(Relaxed)).map(|counter| counter.0.load(Relaxed)).sum::<isize>().max(0)
        as usize
}

/// A live allocation of this heap, or null. Dropping it frees nothing. It cannot be copied, so it is freed at most once.
#[repr(transparent)]
#[derive(Default)]
pub struct Block(*mut c_void);

impl Block {
    /// # Safety
    /// The address must be null or that of a live block, which only one of its [`Block`]s may free or resize.
    pub unsafe fn from_raw(address: *mut c_void) -> Block {
        Block(address)
    }

    pub fn as_ptr(&self) -> *mut c_void {
        self.0
    }

    pub fn usable_bytes(&self) -> usize {
        // SAFETY: a block is null or alive.
        unsafe { allocator::malloc_usable_size(self.0) }
    }

    fn counted(self) -> Block {
        count(self.usable_bytes() as isize);
        self
    }

    /// Modules do not expect null, so the process ends as it does for its own allocations.
    fn or_abort(self, bytes: usize) -> Block {
        if self.0.is_null() {
            handle_alloc_error(Layout::array::<u8>(bytes).unwrap_or(Layout::new::<u8>()))
        } else {
            self
        }
    }

    /// A copy of the bytes, with a zero behind them.
    pub fn of(bytes: &[u8]) -> Block {
        let block = allocate(bytes.len() + 1);
        // SAFETY: the block is new, and has this length.
        unsafe { write_terminated(block.0.cast(), bytes) };
        block
    }
}

/// # Safety
/// `to` must have room for one byte more than `bytes`.
pub unsafe fn write_terminated(to: *mut u8, bytes: &[u8]) {
    // SAFETY: the caller has the room.
    unsafe {
        to.copy_from(bytes.as_ptr(), bytes.len());
        to.add(bytes.len()).write(0);
    }
}

pub extern "C" fn size(block: Block) -> usize {
    block.usable_bytes()
}

pub extern "C" fn try_allocate(bytes: usize) -> Block {
    // SAFETY: any size is allowed.
    Block(unsafe { allocator::malloc(bytes.max(1)) }).counted()
}

pub extern "C" fn allocate(bytes: usize) -> Block {
    try_allocate(bytes).or_abort(bytes)
}

pub extern "C" fn try_allocate_zeroed(count: usize, bytes: usize) -> Block {
    // SAFETY: any size is allowed.
    Block(unsafe { allocator::calloc(1, count.saturating_mul(bytes).max(1)) }).counted()
}

pub extern "C" fn allocate_zeroed(count: usize, bytes: usize) -> Block {
    try_allocate_zeroed(count, bytes).or_abort(count.saturating_mul(bytes))
}

pub extern "C" fn try_resize(block: Block, bytes: usize) -> Block {
    if bytes == 0 && !block.0.is_null() {
        free(block);
        return Block::default();
    }
    let before = block.usable_bytes();
    // SAFETY: a block is null or alive.
    let resized = Block(unsafe { allocator::realloc(block.0, bytes.max(1)) });
    count(if resized.0.is_null() { 0 } else { resized.usable_bytes() as isize - before as isize });
    resized
}

pub extern "C" fn resize(block: Block, bytes: usize) -> Block {
    if bytes == 0 { try_resize(block, 0) } else { try_resize(block, bytes).or_abort(bytes) }
}

pub extern "C" fn free(block: Block) {
    count(-(block.usable_bytes() as isize));
    // SAFETY: a block is null or alive.
    unsafe { allocator::free(block.0) }
}

/// For a caller that keeps the size for [`free_small`]. Asking the allocator for it costs more than the allocation.
#[inline]
pub fn allocate_small(bytes: u8) -> Block {
    count(size_class(bytes.into()) as isize);
    // SAFETY: any size is allowed.
    Block(unsafe { allocator::malloc(bytes.max(1).into()) }).or_abort(bytes.into())
}

#[inline]
pub fn free_small(block: Block, bytes: u8) {
    count(-(size_class(bytes.into()) as isize));
    // SAFETY: a block is null or alive.
    unsafe { allocator::free(block.0) }
}
