//! The server's allocator: jemalloc, with huge pages for large allocations.
//!
//! The first touch of a page of 4 KB costs more than copying into it. Copying a value of 64 MB takes 60 ms
//! with small pages and 10 ms with huge ones, and all clients wait meanwhile. Smaller allocations get no huge
//! pages, because partly used ones waste memory.
//!
//! Huge pages for everything (`_RJEM_MALLOC_CONF=thp:always`) make lookups in a large keyspace faster. They
//! are not the default, because an insertion can then wait for milliseconds while the kernel makes one.
//!
//! AddressSanitizer does not see jemalloc's allocations. So `ci/sanitize` builds with `cfg(sanitized)`, under which
//! memory comes from the system's allocator.
#![allow(unsafe_code)]

#[cfg(sanitized)]
use std::alloc::System as Heap;
use std::alloc::{GlobalAlloc, Layout};
use std::ffi::{CStr, c_void};
use std::ptr;

use tikv_jemalloc_ctl::{Access, Name, Result as Controlled};
#[cfg(not(sanitized))]
use tikv_jemallocator::Jemalloc as Heap;

const HUGE_PAGE_BYTES: usize = 2 * 1024 * 1024;
/// A multiple of the size of an ordinary page, on x86-64 and on arm64.
#[cfg(not(portable))]
const SMALL_PAGE_BYTES_MAX: usize = 64 << 10;
/// The smallest allocation that gets huge pages. The last page wastes at most a quarter of it.
const HUGE_FROM_BYTES: usize = 4 * HUGE_PAGE_BYTES;
/// Addresses for the stacks and the allocations of other threads.
const OTHER_THREADS_BYTES: usize = 96 << 20;

/// The global allocator of the server program.
#[derive(Debug)]
pub struct Allocator;

// SAFETY: `Heap` allocates, moves and frees all memory by the rules of this trait. Advice to the kernel
// changes neither the content of memory nor its owner.
unsafe impl GlobalAlloc for Allocator {
    #[inline]
    unsafe fn alloc(&self, layout: Layout) -> *mut u8 {
        // SAFETY: the caller's layout is passed on unchanged.
        let at = or_after_purge(move || unsafe { Heap.alloc(layout) });
        if layout.size() >= HUGE_FROM_BYTES {
            prepare_large(at, layout.size());
        }
        at
    }

    #[inline]
    unsafe fn alloc_zeroed(&self, layout: Layout) -> *mut u8 {
        // SAFETY: the caller's layout is passed on unchanged.
        let at = or_after_purge(move || unsafe { Heap.alloc_zeroed(layout) });
        if layout.size() >= HUGE_FROM_BYTES {
            prepare_large(at, layout.size());
        }
        at
    }

    #[inline]
    unsafe fn dealloc(&self, at: *mut u8, layout: Layout) {
        if layout.size() >= HUGE_FROM_BYTES {
            // SAFETY: the caller's allocation and layout are passed on unchanged.
            return unsafe { free_large(at, layout) };
        }
        // SAFETY: the caller's allocation and layout are passed on unchanged.
        unsafe { Heap.dealloc(at, layout) };
    }

    #[inline]
    unsafe fn realloc(&self, at: *mut u8, layout: Layout, bytes: usize) -> *mut u8 {
        if bytes >= HUGE_FROM_BYTES && bytes > layout.size() {
            // SAFETY: the caller guarantees what `realloc` requires, and `bytes` is more than the present
            // size.
            return unsafe { self.grow(at, layout, bytes) };
        }
        if layout.size() >= HUGE_FROM_BYTES && bytes < HUGE_FROM_BYTES {
            advise(at, layout.size(), Pages::Small);
        }
        // SAFETY: the caller's allocation and layout are passed on unchanged. A failure leaves them valid.
        or_after_purge(move || unsafe { Heap.realloc(at, layout, bytes) })
    }
}

impl Allocator {
    /// Grows an allocation in place if possible. Otherwise it moves to a new one with huge pages.
    ///
    /// # Safety
    /// As for [`GlobalAlloc::realloc`]. `bytes` must be more than the present size.
    unsafe fn grow(&self, at: *mut u8, layout: Layout, bytes: usize) -> *mut u8 {
        // SAFETY: `at` is a live allocation of jemalloc, and `bytes` is not 0.
        #[cfg(not(sanitized))]
        if unsafe { tikv_jemalloc_sys::xallocx(at.cast::<c_void>(), bytes, 0, 0) } >= bytes {
            prepare_large(at, bytes);
            return at;
        }
        // SAFETY: the caller guarantees that `bytes`, rounded up to the alignment, does not overflow. The new
        // allocation is larger than the old one and does not overlap it. The old one is not used after it is
        // freed.
        unsafe {
            let grown = self.alloc(Layout::from_size_align_unchecked(bytes, layout.align()));
            if !grown.is_null() {
                move_bytes(at, grown, layout.size());
                self.dealloc(at, layout);
            }
            grown
        }
    }
}

/// Call it before the new pages of a large allocation are touched.
#[cold]
#[inline(never)]
fn prepare_large(at: *mut u8, bytes: usize) {
    advise(at, bytes, Pages::Huge);
    purge_near_limit(bytes);
}

/// # Safety
/// As for [`GlobalAlloc::dealloc`].
#[cold]
#[inline(never)]
unsafe fn free_large(at: *mut u8, layout: Layout) {
    // jemalloc may use this range for small allocations next.
    advise(at, layout.size(), Pages::Small);
    // SAFETY: the caller's allocation and layout are passed on unchanged.
    unsafe { Heap.dealloc(at, layout) };
    purge_near_limit(0);
}

/// Freed pages count for a cgroup until jemalloc returns them, and large and small allocations do not reuse each other's.
/// This makes only small allocations, so it does not call itself.
fn purge_near_limit(more_bytes: usize) {
    if super::memory_limit::is_near_limit(more_bytes) {
        purge_all();
    }
}

/// Copies an allocation that is about to be freed, and gives its pages back on the way. Otherwise a buffer that grows would
/// be in memory twice, until jemalloc purges the old one.
///
/// # Safety
/// Both ranges must be live allocations of at least `bytes` that do not overlap. The content of `from` is lost.
unsafe fn move_bytes(from: *mut u8, to: *mut u8, bytes: usize) {
    let mut done = 0;
    while done < bytes {
        let piece = from.wrapping_add(done);
        let length = (HUGE_PAGE_BYTES - piece.addr() % HUGE_PAGE_BYTES).min(bytes - done);
        // SAFETY: the piece lies within both ranges.
        unsafe { ptr::copy_nonoverlapping(piece, to.add(done), length) };
        #[cfg(not(portable))]
        if let Some((pages, bytes)) = whole_pages(piece, length, SMALL_PAGE_BYTES_MAX) {
            // SAFETY: these are whole pages of the caller's allocation, whose content is not needed any more.
            let _ = unsafe { rustix::mm::madvise(pages, bytes, rustix::mm::Advice::LinuxDontNeed) };
        }
        done += length;
    }
}

/// Ranges that were freed lately join their neighbours only when they are purged. So a failure gets a second attempt.
#[inline(always)]
fn or_after_purge(allocate: impl Fn() -> *mut u8) -> *mut u8 {
    let at = allocate();
    if at.is_null() { after_purge(allocate) } else { at }
}

#[cold]
#[inline(never)]
fn after_purge(allocate: impl Fn() -> *mut u8) -> *mut u8 {
    purge_all();
    allocate()
}

fn purge_all() {
    control(c"arena.4096.purge");
}

/// Returns the pages to the system that have been unused for the decay time.
#[cfg(portable)]
pub(super) fn return_decayed_pages() {
    control(c"arena.4096.decay");
}

/// The GNU C library maps a large buffer by itself, but raises its limit for that whenever it frees one. Later buffers then
/// stay with their thread for good. To set the limit, here to its default, ends that.
pub(super) fn return_large_buffers() {
    // SAFETY: it takes only numbers.
    #[cfg(all(not(portable), target_env = "gnu"))]
    unsafe {
        nix::libc::mallopt(nix::libc::M_MMAP_THRESHOLD, 128 << 10)
    };
}

/// Calls a control of jemalloc that has no value. The arena 4096 stands for all.
fn control(name: &CStr) {
    // SAFETY: the name ends with a zero, and no value is read or written.
    unsafe {
        tikv_jemalloc_sys::mallctl(name.as_ptr(), ptr::null_mut(), ptr::null_mut(), ptr::null_mut(), 0)
    };
}

/// Sets the time within which an arena returns unused pages, and returns the time that it had. `None` stands for the
/// arenas that are yet to be created.
pub(super) fn replace_decay_ms(arena: Option<u32>, decay_ms: isize) -> Controlled<isize> {
    let name = arena.map_or("arenas.dirty_decay_ms\0".into(), |it| format!("arena.{it}.dirty_decay_ms\0"));
    // SAFETY: both settings are an `ssize_t`, and any thread may give them any value.
    unsafe { Name::<isize>::new(name.as_bytes()) }?.update(decay_ms)
}

/// Turns the cache of this thread on or off, and returns whether it was on.
pub(super) fn replace_thread_cache(is_enabled: bool) -> Controlled<bool> {
    // SAFETY: the setting is a `bool`, and concerns only this thread.
    unsafe { Name::<bool>::from_c_str(c"thread.tcache.enabled") }?.update(is_enabled)
}

/// Creates an arena from which this thread allocates.
fn use_new_arena() -> Controlled<()> {
    // SAFETY: both values are an `unsigned`, and jemalloc checks the number of the arena.
    let (create, own) =
        unsafe { (Name::<u32>::from_c_str(c"arenas.create")?, Name::<u32>::from_c_str(c"thread.arena")?) };
    own.write(create.read()?)
}

/// For `ulimit -v`: gives this thread one range of addresses, with most of those that are left. jemalloc never unmaps, and
/// joins no ranges that it has mapped apart, so after some large replies none would be long enough.
pub(super) fn reserve_addresses(left_bytes: usize) {
    // SAFETY: it takes only numbers. Otherwise the C library reserves 64 MB for each thread.
    #[cfg(all(not(portable), target_env = "gnu"))]
    unsafe {
        nix::libc::mallopt(nix::libc::M_ARENA_MAX, 1)
    };
    let bytes = (left_bytes - left_bytes / 16).saturating_sub(OTHER_THREADS_BYTES);
    if bytes > HUGE_FROM_BYTES && use_new_arena().is_ok() {
        // There are four sizes for each doubling, and jemalloc maps the next one above that of an allocation.
        let step = 1 << (bytes.ilog2() - 2);
        // SAFETY: the memory is freed unused, and `free` accepts the result of a failure.
        unsafe { tikv_jemalloc_sys::free(tikv_jemalloc_sys::malloc((bytes / step - 1) * step)) };
        purge_all();
    }
}

#[derive(Clone, Copy)]
enum Pages {
    Huge,
    Small,
}

#[cfg(portable)]
fn advise(_: *mut u8, _: usize, _: Pages) {}

/// Gives the kernel advice about the huge pages that lie completely within an allocation. On kernels without
/// huge pages it has no effect.
#[cold]
#[cfg(not(portable))]
fn advise(at: *mut u8, bytes: usize, pages: Pages) {
    use rustix::mm::{Advice, madvise};
    let advice = match pages {
        Pages::Huge => Advice::LinuxHugepage,
        Pages::Small => Advice::LinuxNoHugepage,
    };
    if let Some((pages, bytes)) = whole_pages(at, bytes, HUGE_PAGE_BYTES) {
        // SAFETY: the range lies within a live allocation, and this advice does not change its content.
        let _ = unsafe { madvise(pages, bytes, advice) };
    }
}

/// The start and the length of the pages that lie completely within a range.
#[cfg(not(portable))]
fn whole_pages(at: *mut u8, bytes: usize, page_bytes: usize) -> Option<(*mut c_void, usize)> {
    let skipped = at.align_offset(page_bytes);
    let whole = bytes.saturating_sub(skipped) / page_bytes * page_bytes;
    (!at.is_null() && whole > 0).then(|| (at.wrapping_add(skipped).cast(), whole))
}

/// `disable-thp`: where the system gives huge pages to all memory, this process gets only those that it asks for. Linux
/// before 6.18 cannot make that exception, so there it gets none.
#[allow(clippy::disallowed_methods, reason = "src/runtime is where the operating system may be used")]
pub fn avoid_huge_pages() {
    #[cfg(not(portable))]
    if std::fs::read_to_string("/sys/kernel/mm/transparent_hugepage/enabled")
        .is_ok_and(|s| s.contains("[always]"))
    {
        use nix::libc::{PR_SET_THP_DISABLE, c_ulong, prctl};
        let [on, except_advised, unused]: [c_ulong; 3] = [1, 2, 0];
        // SAFETY: this call takes only numbers, and changes no content of memory.
        let disable = |flags: c_ulong| unsafe { prctl(PR_SET_THP_DISABLE, on, flags, unused, unused) } == 0;
        if !disable(except_advised) && !disable(0) {
            tracing::warn!("Can't turn off huge pages: {}", std::io::Error::last_os_error());
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn what_is_allocated_keeps_its_content_as_it_grows_and_shrinks() {
        let layout = |bytes| Layout::from_size_align(bytes, 1).unwrap();
        // One byte of each page contains the page's number.
        let marks = |bytes: usize| (0..bytes).step_by(4096).map(|i| (i, (i >> 12) as u8));
        let mut has = 1 << 20;
        // SAFETY: each layout has the present size of the allocation, and only bytes that were written are
        // read.
        unsafe {
            let mut at = Allocator.alloc(layout(has));
            marks(has).for_each(|(i, mark)| at.add(i).write(mark));
            for bytes in [7, 9, 8, 40, 41, 64, 3, 20, 1].map(|megabytes| megabytes << 20) {
                at = Allocator.realloc(at, layout(has), bytes);
                assert!(marks(bytes.min(has)).all(|(i, mark)| at.add(i).read() == mark));
                marks(bytes).for_each(|(i, mark)| at.add(i).write(mark));
                has = bytes;
            }
            Allocator.dealloc(at, layout(has));
        }
    }

    #[test]
    fn zeroed_memory_has_nothing_of_what_was_freed() {
        for bytes in [100, HUGE_FROM_BYTES] {
            let layout = Layout::from_size_align(bytes, 1).unwrap();
            // SAFETY: each allocation is used within its size, and freed once.
            unsafe {
                let used = Allocator.alloc(layout);
                used.write_bytes(1, bytes);
                Allocator.dealloc(used, layout);
                let zeroed = Allocator.alloc_zeroed(layout);
                assert!(std::slice::from_raw_parts(zeroed, bytes) == vec![0; bytes]);
                Allocator.dealloc(zeroed, layout);
            }
        }
    }

    #[test]
    fn an_allocation_that_cannot_grow_stays_valid() {
        let layout = Layout::new::<u64>();
        // SAFETY: the allocation has this layout until it is freed, since it does not grow.
        unsafe {
            let at = Allocator.alloc(layout);
            at.cast::<u64>().write(7);
            assert!(std::hint::black_box(Allocator.realloc(at, layout, 1 << 60)).is_null());
            assert_eq!(at.cast::<u64>().read(), 7);
            Allocator.dealloc(at, layout);
        }
    }

    #[test]
    #[cfg(not(portable))]
    fn reserved_addresses_stay_with_the_arena_of_the_thread() {
        use tikv_jemalloc_ctl::{epoch, raw};
        reserve_addresses(1 << 30);
        epoch::advance().unwrap();
        // SAFETY: the values are an `unsigned` and a `size_t`.
        let retained: usize = unsafe {
            let arena: u32 = raw::read(b"thread.arena\0").unwrap();
            raw::read(format!("stats.arenas.{arena}.retained\0").as_bytes()).unwrap()
        };
        assert!((1 << 29..1 << 30).contains(&retained), "{retained} bytes");
    }

    #[test]
    #[cfg(sanitized)]
    fn the_sanitizer_knows_what_is_freed() {
        unsafe extern "C" {
            safe fn __asan_address_is_poisoned(at: *const u8) -> std::ffi::c_int;
        }
        let layout = Layout::new::<u64>();
        // SAFETY: the allocation is freed once, and never read.
        unsafe {
            let at = Allocator.alloc(layout);
            assert_eq!(__asan_address_is_poisoned(at), 0);
            Allocator.dealloc(at, layout);
            assert_eq!(__asan_address_is_poisoned(at), 1);
        }
    }
}
