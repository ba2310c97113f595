//! Lua's allocator, which keeps a run within its budget of memory.
//!
//! Lua 5.1 cannot collect garbage inside an allocation. So there are two limits. Beyond the budget the allocator makes
//! the collector eager and has the hook called, where [`Heap::verify`] collects and judges what is left. It refuses
//! only what is more than the budget by itself, or more than twice the budget together with the rest.
#![allow(unsafe_code)]

use std::alloc::{self, Layout};
use std::cell::{Cell, RefCell};
use std::collections::TryReserveError;
use std::ffi::{c_int, c_void};
use std::ptr;

use mlua::ffi::{self, lua_State};

/// Lua counts the length of tokens and stacks in a C `int`.
const BLOCK_BYTES_MAX: usize = i32::MAX as usize;
/// Filling a block beyond this size takes as long as many instructions, so the hook is called after it.
const UNTIMED_BYTES_MAX: usize = 256 << 10;
/// A run that has taken more keeps a [`reserve`].
const UNRESERVED_BYTES_MAX: usize = 2 << 20;

/// The collector's pause and speed in percent. The pause is twice Lua's default, since scripts leave little garbage,
/// and most of the memory to scan belongs to the machine.
const USUAL_COLLECTOR: (c_int, c_int) = (400, 200);
/// The speed 0 means a whole cycle at once.
const EAGER_COLLECTOR: (c_int, c_int) = (120, 0);

const OVER_BUDGET: &str = "ERR The request needs more memory than 'request-max-memory' allows";
const NO_MEMORY: &str = "ERR The script needs more memory than the server can allocate";

#[derive(Default)]
pub(super) struct Heap {
    /// What the next run may add.
    pub budget_bytes: Cell<usize>,
    /// What the present run may add beyond that. Unlike the budget, it does not count twice for garbage.
    pub extension_bytes: Cell<usize>,
    /// The error that ends the present run.
    pub failure: Cell<Option<&'static str>>,
    /// Whether [`Heap::reset`] has something to do.
    pub needs_reset: Cell<bool>,
    /// Set while Lua can catch an error. At other times nothing is refused for the budget.
    pub may_refuse: Cell<bool>,
    /// Whether the collector has its usual settings. A script may change them.
    pub has_usual_collector: Cell<bool>,
    /// Addresses decide when some blocks are made, so in simulations these must not move the hook's count.
    pub is_simulated: Cell<bool>,
    main: Cell<*mut lua_State>,
    /// Lua's memory with its garbage, and `held_bytes`.
    used_bytes: Cell<usize>,
    /// The run's buffers outside Lua.
    held_bytes: Cell<usize>,
    /// `used_bytes` when the run began.
    base_bytes: Cell<usize>,
    /// Beyond this, `used_bytes` has to be verified.
    verified_bytes: Cell<usize>,
    is_eager: Cell<bool>,
    reserve: RefCell<Vec<Vec<u8>>>,
}

/// Gives a Lua state its earlier allocator back when dropped, since mlua frees its own data through that.
pub(super) struct Installed(*mut lua_State, ffi::lua_Alloc, *mut c_void);

impl Drop for Installed {
    fn drop(&mut self) {
        // SAFETY: the state is alive, and both allocators use the same layouts.
        unsafe { ffi::lua_setallocf(self.0, self.1, self.2) };
    }
}

/// Makes a heap the allocator of a state that has `used_bytes` from mlua's.
///
/// # Safety
/// The heap and the main thread must outlive the result. The heap's methods may be used only until then.
pub(super) unsafe fn install(heap: *const Heap, main: *mut lua_State, used_bytes: usize) -> Installed {
    // SAFETY: both are alive. mlua too takes its blocks from the global allocator, with the same alignment.
    unsafe {
        let mut data = ptr::null_mut();
        let earlier = ffi::lua_getallocf(main, &mut data);
        (*heap).main.set(main);
        (*heap).used_bytes.set(used_bytes);
        (*heap).budget_bytes.set(usize::MAX);
        (*heap).reset();
        ffi::lua_setallocf(main, allocate, heap.cast_mut().cast());
        Installed(main, earlier, data)
    }
}

unsafe extern "C" fn allocate(heap: *mut c_void, block: *mut c_void, old: usize, new: usize) -> *mut c_void {
    // SAFETY: `install` has passed the heap. Lua passes a block with its size, or null and 0. `admits` bounds `new`.
    unsafe {
        let heap = &*heap.cast::<Heap>();
        let used = (heap.used_bytes.get() - old).wrapping_add(new);
        if new == 0 {
            if old != 0 {
                heap.used_bytes.set(used);
                alloc::dealloc(block.cast(), layout(old));
            }
            return ptr::null_mut();
        }
        let is_usual = new <= UNTIMED_BYTES_MAX && used <= heap.verified_bytes.get();
        if !is_usual && new > old && !heap.admits(new, used) {
            return ptr::null_mut();
        }
        let made =
            if old == 0 { alloc::alloc(layout(new)) } else { alloc::realloc(block.cast(), layout(old), new) };
        if made.is_null() {
            return after_failure(heap, block, old, new);
        }
        heap.used_bytes.set(used);
        made.cast()
    }
}

/// # Safety
/// As for [`allocate`].
#[cold]
unsafe fn after_failure(heap: &Heap, block: *mut c_void, old: usize, new: usize) -> *mut c_void {
    heap.note_no_memory();
    if new > old {
        return ptr::null_mut();
    }
    heap.used_bytes.set(heap.used_bytes.get() - (old - new));
    // SAFETY: the block is unchanged. Lua relies on it that shrinking succeeds, so it is tried with the reserve.
    unsafe {
        let made = alloc::realloc(block.cast(), layout(old), new);
        if made.is_null() { alloc::handle_alloc_error(layout(new)) } else { made.cast() }
    }
}

/// # Safety
/// The size must be at most [`BLOCK_BYTES_MAX`].
#[inline(always)]
unsafe fn layout(bytes: usize) -> Layout {
    // SAFETY: the alignment is a power of two, and the size is far from overflowing.
    unsafe { Layout::from_size_align_unchecked(bytes, ffi::SYS_MIN_ALIGN) }
}

/// About a megabyte, to be freed when the system has no more, so that the run can end in order. It has blocks of all
/// small sizes, because jemalloc does not make those from a large block that was just freed.
fn reserve() -> Result<Vec<Vec<u8>>, TryReserveError> {
    let mut blocks = Vec::new();
    for bytes in std::iter::successors(Some(1), |bytes| (*bytes < 16 << 10).then_some(bytes + 1 + bytes / 64))
    {
        let mut block = Vec::new();
        block.try_reserve_exact(bytes).and(blocks.try_reserve(1))?;
        blocks.push(block);
    }
    Ok(blocks)
}

impl Heap {
    pub fn used_bytes(&self) -> usize {
        self.used_bytes.get()
    }

    /// From now on memory counts against the budget.
    #[inline]
    pub fn begin(&self) {
        self.base_bytes.set(self.used_bytes.get());
        self.verified_bytes.set(self.limit_bytes());
        self.may_refuse.set(true);
    }

    /// Forgets the last run, and what it has told the collector.
    pub fn reset(&self) {
        self.release(self.held_bytes.get());
        self.failure.set(None);
        self.needs_reset.set(false);
        self.reserve.take();
        if !self.has_usual_collector.get() {
            self.set_eager(false);
        }
    }

    #[inline]
    fn limit_bytes(&self) -> usize {
        self.base_bytes.get().saturating_add(self.budget_bytes.get() + self.extension_bytes.get())
    }

    /// Whether a block may be made, after which `used` bytes are in use.
    #[cold]
    fn admits(&self, block_bytes: usize, used: usize) -> bool {
        let (budget, may_refuse) = (self.budget_bytes.get(), self.may_refuse.get());
        let is_too_large = block_bytes > budget + self.extension_bytes.get();
        if may_refuse && (is_too_large || used > self.limit_bytes().saturating_add(budget)) {
            return self.fail(OVER_BUDGET);
        }
        if block_bytes > BLOCK_BYTES_MAX {
            return self.fail(NO_MEMORY);
        }
        if may_refuse && !self.is_eager.get() {
            self.ask_for_hook(used > self.verified_bytes.get());
        }
        true
    }

    fn ask_for_hook(&self, is_beyond_budget: bool) {
        if is_beyond_budget {
            self.needs_reset.set(true);
            self.set_eager(true);
        } else if self.is_simulated.get() {
            return;
        }
        let main = self.main.get();
        // SAFETY: the main thread is alive, and Lua allows this call at any moment.
        unsafe { ffi::lua_sethook(main, ffi::lua_gethook(main), ffi::LUA_MASKCOUNT, 1) };
    }

    fn set_eager(&self, is_eager: bool) {
        self.is_eager.set(is_eager);
        self.has_usual_collector.set(!is_eager);
        let (pause, speed) = if is_eager { EAGER_COLLECTOR } else { USUAL_COLLECTOR };
        for (what, value) in
            [(ffi::LUA_GCSETPAUSE, pause), (ffi::LUA_GCSETSTEPMUL, speed), (ffi::LUA_GCRESTART, 0)]
        {
            // SAFETY: the main thread is alive. These only store a number, so they may be used within an allocation.
            unsafe { ffi::lua_gc(self.main.get(), what, value) };
        }
    }

    /// Always false.
    fn fail(&self, text: &'static str) -> bool {
        self.failure.set(self.failure.get().or(Some(text)));
        self.needs_reset.set(true);
        false
    }

    /// Ends the run because an allocation has failed.
    pub fn note_no_memory(&self) {
        self.reserve.take();
        self.fail(NO_MEMORY);
    }

    /// Counts a buffer outside Lua. [`Heap::verify`] says whether it fits.
    pub fn hold(&self, bytes: usize) {
        self.needs_reset.set(true);
        self.held_bytes.set(self.held_bytes.get() + bytes);
        self.used_bytes.set(self.used_bytes.get() + bytes);
    }

    pub fn release(&self, bytes: usize) {
        self.held_bytes.set(self.held_bytes.get() - bytes);
        self.used_bytes.set(self.used_bytes.get() - bytes);
    }

    /// Sets [`Heap::failure`] if the run needs more than its budget. `collect` runs one cycle of the collector.
    pub fn verify(&self, collect: impl Fn()) {
        if self.failure.get().is_some() {
            return;
        }
        if self.is_eager.get() || self.used_bytes.get() > self.verified_bytes.get() {
            self.set_eager(false);
            self.shrink(collect);
            self.judge_live_bytes();
        }
        if self.used_bytes.get() > self.base_bytes.get() + UNRESERVED_BYTES_MAX
            && self.reserve.borrow().is_empty()
        {
            self.needs_reset.set(true);
            match reserve() {
                Ok(blocks) => *self.reserve.borrow_mut() = blocks,
                Err(_) => self.note_no_memory(),
            }
        }
    }

    fn judge_live_bytes(&self) {
        let (live, limit) = (self.used_bytes.get(), self.limit_bytes());
        // Without this distance, a run close to its budget would do nothing but collect.
        self.verified_bytes.set(limit.max(live + self.budget_bytes.get() / 8));
        if live > limit {
            self.fail(OVER_BUDGET);
        }
    }

    /// Collects as long as it pays. Each cycle only halves Lua's stacks, its buffer and its table of strings.
    pub fn shrink(&self, collect: impl Fn()) {
        let mut before = usize::MAX;
        while self.used_bytes.get() < before - before / 16 {
            before = self.used_bytes.get();
            collect();
        }
    }
}
