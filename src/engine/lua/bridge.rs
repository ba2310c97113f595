//! `redis.call` and `redis.pcall`: from Lua to the driver and back.
//!
//! These are C functions instead of closures made by mlua. mlua keeps each string that it passes in a table
//! and counts references to it, which costs a short script much of its time. Here arguments go
//! straight from Lua's stack into the request. A reply that is one number, string or status goes straight
//! back. All others, and errors, are left to a function `end` that mlua made
//! ([`call::end`](super::call::end)).
//!
//! What must hold: Lua raises errors with `longjmp`, which skips the stack frames in between. So while a call
//! that may raise is running, these functions must not hold any value that needs to be dropped.
#![allow(unsafe_code)]

use mlua::ffi::{self, lua_State};
use mlua::{Function, Lua};
use seawall_base::text::parse_i64;

use super::call::{NO_WORD, NO_WORDS, push_number};
use super::exchange::{Exchange, Pause};
use super::vm::Way;

/// What the C functions need.
pub(super) struct Bridge<'a> {
    pub way: &'a Way,
    pub exchange: &'a Exchange,
}

/// A reply that can be passed without `end`, or `Other`.
enum Simple<'a> {
    Number(f64),
    Text(&'a [u8]),
    Status(&'a [u8]),
    Nothing,
    Other,
}

/// Makes a function for scripts. `end` converts the replies that are not [`Simple`].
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
    // SAFETY: the stack is that of a C function which Lua has just called.
    let refused = unsafe { take_words(state, bridge.exchange) };
    match refused {
        None => {
            bridge.way.suspend(Pause::Call);
        }
        Some(text) => refuse(bridge.exchange, text),
    }
    let reply = bridge.exchange.reply.as_ptr();
    // SAFETY: nothing borrows the reply while Lua runs, and nothing changes it before the next call.
    let reply: &[u8] = unsafe { &*reply };
    // SAFETY: Lua guarantees a C function enough stack for these values. If one of these calls raises,
    // nothing here needs to be dropped.
    unsafe {
        match simple(reply) {
            Simple::Number(number) => ffi::lua_pushnumber(state, number),
            Simple::Text(text) => ffi::lua_pushlstring_(state, text.as_ptr().cast(), text.len()),
            Simple::Status(text) => {
                ffi::lua_createtable(state, 0, 1);
                ffi::lua_pushlstring_(state, c"ok".as_ptr(), 2);
                ffi::lua_pushlstring_(state, text.as_ptr().cast(), text.len());
                ffi::lua_rawset(state, -3);
            }
            Simple::Nothing => ffi::lua_pushboolean(state, 0),
            Simple::Other => {
                ffi::lua_pushvalue(state, ffi::lua_upvalueindex(1));
                ffi::lua_call(state, 0, 1);
            }
        }
    }
    1
}

/// Writes the arguments on the stack as a request. Returns an error text if they are invalid.
///
/// # Safety
/// `state` is the argument of a C function that Lua has called.
unsafe fn take_words(state: *mut lua_State, exchange: &Exchange) -> Option<&'static str> {
    let mut request = exchange.request.borrow_mut();
    request.clear();
    // SAFETY: the indices are those of the function's arguments. Each is read as the type that it has,
    // without a conversion, so nothing raises. A string lives as long as it is on the stack.
    unsafe {
        let count = ffi::lua_gettop(state);
        for at in 1..=count {
            match ffi::lua_type(state, at) {
                ffi::LUA_TSTRING => {
                    let mut length = 0;
                    let text = ffi::lua_tolstring(state, at, &mut length);
                    request.push(std::slice::from_raw_parts(text.cast(), length));
                }
                ffi::LUA_TNUMBER => push_number(&mut request, ffi::lua_tonumber(state, at)),
                _ => return Some(NO_WORD),
            }
        }
        (count == 0).then_some(NO_WORDS)
    }
}

/// Sets an error of the machine as the reply to the call.
fn refuse(exchange: &Exchange, text: &str) {
    exchange.is_refused.set(true);
    let mut reply = exchange.reply.borrow_mut();
    reply.clear();
    reply.push(b'-');
    reply.extend_from_slice(text.as_bytes());
}

/// Classifies a reply. An incomplete one is `Other`.
fn simple(reply: &[u8]) -> Simple<'_> {
    let Some((mark, rest)) = reply.split_first() else { return Simple::Other };
    let Some(end) = memchr::memchr(b'\r', rest) else { return Simple::Other };
    if *mark == b'+' {
        return Simple::Status(&rest[..end]);
    }
    match (mark, parse_i64(&rest[..end])) {
        (b':', Some(number)) => Simple::Number(number as f64),
        (b'$', Some(-1)) => Simple::Nothing,
        (b'$', Some(length)) => {
            let text = rest.get(end + 2..).zip(usize::try_from(length).ok());
            text.and_then(|(rest, length)| rest.get(..length)).map_or(Simple::Other, Simple::Text)
        }
        _ => Simple::Other,
    }
}
