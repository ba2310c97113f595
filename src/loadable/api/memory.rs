//! Allocations.

use crate::context::Context;
use crate::ffi::{CText, functions};
use crate::heap::{self, Block};

functions! {
    Alloc => heap::allocate,
    TryAlloc => heap::try_allocate,
    Calloc => heap::allocate_zeroed,
    TryCalloc => heap::try_allocate_zeroed,
    Realloc => heap::resize,
    TryRealloc => heap::try_resize,
    Free => heap::free,
    MallocSize => heap::size,
    MallocUsableSize => heap::size,
    Strdup => duplicate,
    PoolAlloc => allocate_for_context,
    AutoMemory => make_automatic,
}

extern "C" fn duplicate(text: CText) -> Block {
    Block::of(text.bytes())
}

extern "C" fn allocate_for_context(context: &Context, bytes: usize) -> *mut u128 {
    let mut room = Vec::with_capacity(bytes.div_ceil(size_of::<u128>()));
    let start = room.as_mut_ptr();
    context.keep(Box::new(room));
    if bytes == 0 { std::ptr::null_mut() } else { start }
}

extern "C" fn make_automatic(context: &Context) {
    context.is_automatic.set(true);
}
