//! `redis.call` and `redis.pcall`: from Lua to the driver and back.
//!
//! These are C functions instead of closures made by mlua. So arguments go straight from Lua's
//! [stack](super::stack) into the request, and the reply goes straight back. Errors are left to a function
//! `end` that mlua made ([`call::end`](super::call::end)).
//!
//! What must hold: Lua raises errors with `longjmp`, which skips the stack frames in between. So while a call
//! that may raise is running, these functions must not hold any value that needs to be dropped.
#![allow(unsafe_code)]

use mlua::ffi::{self, lua_State};
use mlua::{Function, Lua};

use super::call::{NO_WORD, NO_WORDS, push_number};
use super::convert;
use super::exchange::{Exchange, Pause};
use super::stack::{Seen, Stack};
use super::vm::Way;

/// What the C functions need.
pub(super) struct Bridge<'a> {
    pub way: &'a Way,
    pub exchange: &'a Exchange,
}

/// Makes a function for scripts. `end` deals with replies that are errors.
///
/// # Safety
/// The function must not be called after the bridge is gone.
pub(super) unsafe fn function(lua: &Lua, bridge: &Bridge<'_>, end: Function) -> mlua::Result<Function> {
    let address = std::ptr::from_ref(bridge).cast_mut().cast();
    // SAFETY: the closure takes the two values on top of the stack, which are `end` and the address.
    unsafe {
        lua.exec_raw(end, |state| {
            ffi::lua_pushlightuserdata(state, address);
            ffi::lua_pushcclosure(state, call, 2);
        })
    }
}

/// Sends a command to the driver, and returns the reply to Lua.
unsafe extern "C-unwind" fn call(state: *mut lua_State) -> i32 {
    // SAFETY: the second upvalue is the address of a bridge: `function` has set it, and its caller keeps the
    // bridge alive.
    let bridge = unsafe { &*ffi::lua_touserdata(state, ffi::lua_upvalueindex(2)).cast::<Bridge<'_>>() };
    // SAFETY: Lua has called this function, and the stack is not used after it has returned.
    let stack = unsafe { Stack::of(state) };
    match take_words(&stack, bridge.exchange) {
        None => {
            bridge.way.suspend(Pause::Call);
        }
        Some(text) => refuse(bridge.exchange, text),
    }
    // SAFETY: nothing changes the reply before the next call. A guard would stay borrowed for good if Lua raised.
    let reply: &[u8] = unsafe { &*bridge.exchange.reply.as_ptr() };
    if reply.starts_with(b"-") {
        // SAFETY: Lua guarantees a C function room for this value. If the call raises, nothing here needs to be
        // dropped.
        unsafe {
            ffi::lua_pushvalue(state, ffi::lua_upvalueindex(1));
            ffi::lua_call(state, 0, 1);
        }
    } else {
        stack.leave(|slot| convert::read_reply(slot, reply));
    }
    1
}

/// Writes the arguments on the stack as a request. Returns an error text if they are invalid.
fn take_words(stack: &Stack<'_>, exchange: &Exchange) -> Option<&'static str> {
    let mut request = exchange.request.borrow_mut();
    request.clear();
    for word in stack.values() {
        match word {
            Seen::Text(text) => request.push(text),
            Seen::Number(number) => push_number(&mut request, number),
            _ => return Some(NO_WORD),
        }
    }
    request.is_empty().then_some(NO_WORDS)
}

/// Sets an error of the machine as the reply to the call.
fn refuse(exchange: &Exchange, text: &str) {
    exchange.is_refused.set(true);
    let mut reply = exchange.reply.borrow_mut();
    reply.clear();
    reply.push(b'-');
    reply.extend_from_slice(text.as_bytes());
}
