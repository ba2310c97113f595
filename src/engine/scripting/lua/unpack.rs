//! `unpack`. That of Lua 5.1.5 counts its results in a C `int`, and writes beyond the stack if the count overflows.
#![allow(unsafe_code)]

use std::ffi::c_int;

use mlua::ffi::{self, lua_State};
use mlua::{Function, Lua};

/// Scripts pass their arguments to commands with it, so it works on the stack, without mlua's conversions.
pub(super) fn function(lua: &Lua) -> mlua::Result<Function> {
    // SAFETY: `unpack` keeps the rules for a C function of Lua, and needs no upvalue.
    unsafe { lua.create_c_function(unpack) }
}

unsafe extern "C-unwind" fn unpack(state: *mut lua_State) -> c_int {
    // SAFETY: Lua has called this function, and nothing needs to be dropped if a call raises. The first argument
    // is a table, and the stack has room for each value that is pushed.
    unsafe {
        ffi::luaL_checktype(state, 1, ffi::LUA_TTABLE);
        // Lua cuts indexes to an `int`.
        let first = ffi::luaL_optinteger(state, 2, 1) as c_int;
        let last = ffi::luaL_optinteger(state, 3, ffi::lua_objlen(state, 1) as ffi::lua_Integer) as c_int;
        let count = c_int::try_from((i64::from(last) - i64::from(first) + 1).max(0)).ok();
        let Some(count) = count.filter(|count| ffi::lua_checkstack(state, *count) != 0) else {
            return ffi::luaL_error(state, c"too many results to unpack".as_ptr());
        };
        (0..count).for_each(|offset| ffi::lua_rawgeti_(state, 1, first + offset));
        count
    }
}
