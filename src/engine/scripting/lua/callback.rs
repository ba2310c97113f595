//! Rust functions that Lua calls.
//!
//! mlua assumes that making a string or a table raises no Lua error. But the collector may call a finalizer
//! then (mlua's errors and functions have one), and that call raises if calls are nested to one of Lua's
//! limits. The `longjmp` would skip mlua's stack frames, and leave it with a pointer to a dead coroutine.
//!
//! So a function made here first calls an empty function, at the depth at which a finalizer would be called.
//! At a limit this raises Lua's usual error before mlua is entered. What
//! [`stack::make`](super::stack::make) runs is one level deeper, and in a protected call of its own.
//!
//! What must hold: every function that mlua makes passes through [`guarded`] before Lua gets it.
#![allow(unsafe_code)]

use mlua::ffi::{self, lua_State};
use mlua::{FromLuaMulti, Function, IntoLuaMulti, Lua};

use super::stack::Stack;

/// The usual case of a function whose result is a number. It reads the stack, which costs far less than mlua's call.
pub(super) trait Direct {
    /// The result for these arguments, or `None` if the general function has to look at them.
    fn result(&self, arguments: &Stack<'_>) -> Option<f64>;
}

/// Makes a Lua function from a Rust function.
pub(super) fn new<A: FromLuaMulti, R: IntoLuaMulti>(
    lua: &Lua,
    function: impl Fn(&Lua, A) -> mlua::Result<R> + 'static,
) -> mlua::Result<Function> {
    guarded(lua, lua.create_function(function)?)
}

/// Puts the check for Lua's limits before a function that mlua has made.
pub(super) fn guarded(lua: &Lua, function: Function) -> mlua::Result<Function> {
    let info = function.info();
    assert!(info.what == "C" && info.num_upvalues == 1, "mlua makes C functions with one upvalue");
    // SAFETY: the function is the only value on the stack, and has one upvalue. The closure takes all three
    // values: that upvalue, the function and the empty function.
    unsafe {
        lua.exec_raw(function, |state| {
            ffi::lua_getupvalue(state, -1, 1);
            ffi::lua_insert(state, -2);
            ffi::lua_pushcfunction(state, empty);
            ffi::lua_pushcclosure(state, enter, 3);
        })
    }
}

/// Puts the usual case before a function that mlua has made.
pub(super) fn direct<D: Direct>(lua: &Lua, usual: &'static D, general: Function) -> mlua::Result<Function> {
    let guarded = guarded(lua, general)?;
    // SAFETY: the guarded function is the only value on the stack. The closure takes its three upvalues, and the
    // address. Then that function is removed.
    unsafe {
        lua.exec_raw(guarded, |state| {
            (1..=3).for_each(|number| _ = ffi::lua_getupvalue(state, 1, number));
            ffi::lua_pushlightuserdata(state, std::ptr::from_ref(usual).cast_mut().cast());
            ffi::lua_pushcclosure(state, enter_direct::<D>, 4);
            ffi::lua_remove(state, 1);
        })
    }
}

unsafe extern "C-unwind" fn enter_direct<D: Direct>(state: *mut lua_State) -> i32 {
    // SAFETY: Lua has called this function. `direct` has given it the upvalues that `enter` expects, and the address
    // of a `D` that is never dropped.
    unsafe {
        let (usual, stack) =
            (&*ffi::lua_touserdata(state, ffi::lua_upvalueindex(4)).cast::<D>(), Stack::of(state));
        let Some(number) = usual.result(&stack) else { return enter(state) };
        stack.leave(|slot| slot.number(number));
    }
    1
}

/// Checks the limits, and runs mlua's function in the same Lua frame, so that it adds no level of calls.
unsafe extern "C-unwind" fn enter(state: *mut lua_State) -> i32 {
    // SAFETY: Lua guarantees a C function room for one value, and nothing here needs to be dropped if a call
    // raises. mlua's function finds its arguments and its upvalue where it expects them.
    unsafe {
        ffi::lua_pushvalue(state, ffi::lua_upvalueindex(3));
        ffi::lua_call(state, 0, 0);
        ffi::lua_tocfunction(state, ffi::lua_upvalueindex(2)).map_or(0, |function| function(state))
    }
}

extern "C-unwind" fn empty(_: *mut lua_State) -> i32 {
    0
}
