//! The memory of modules is never moved, so their callbacks for that are accepted and not called.
//!
//! The functions for such callbacks exist, because some modules refuse to start without them.

use std::ffi::c_int;

use crate::ffi::{Data, ERR, OK, functions};
use crate::heap::{self, Block};

functions! {
    RegisterDefragFunc => constant::<{ OK.0 }>,
    RegisterDefragFunc2 => constant::<{ OK.0 }>,
    RegisterDefragCallbacks => constant::<{ OK.0 }>,
    DefragAlloc => null,
    DefragRedisModuleString => null,
    DefragValkeyModuleString => null,
    DefragRedisModuleDict => null,
    DefragAllocRaw => allocate,
    DefragFreeRaw => free,
    DefragShouldStop => constant::<1>,
    DefragCursorSet => constant::<{ ERR.0 }>,
    DefragCursorGet => constant::<{ ERR.0 }>,
    GetDbIdFromDefragCtx => constant::<-1>,
    GetKeyNameFromDefragCtx => null,
}

/// In the C calling conventions of our platforms, a function may ignore further arguments.
extern "C" fn constant<const RESULT: c_int>() -> c_int {
    RESULT
}

extern "C" fn null() -> Data {
    Data::default()
}

extern "C" fn allocate(_: Data, bytes: usize) -> Block {
    heap::allocate(bytes)
}

extern "C" fn free(_: Data, block: Block) {
    heap::free(block);
}
