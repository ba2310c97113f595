//! Rust functions that Lua calls: their arguments, results and errors.
//!
//! They are plain C functions to Lua. mlua's own callbacks would be slower, keep memory that no budget sees, and put
//! objects with finalizers within reach of scripts.
//!
//! What must hold: Lua raises errors with `longjmp`, which skips the stack frames in between, and whatever makes a
//! value or counts work may raise. So no value that needs to be dropped may be held then. Bytes are collected in a
//! [`Buffer`](super::buffer::Buffer).
#![allow(unsafe_code)]

use std::ffi::{CStr, c_int, c_void};
use std::fmt::Display;
use std::io::Write;
use std::ptr;

use mlua::ffi::{self, lua_State};
use mlua::{IntoLua, Lua, Table, Value};

use super::exchange::Exchange;
use super::stack::{Filled, Seen, SeenTable, Slot, Stack};

/// The field that marks an error table whose failure has been counted. Scripts can see it, so it has Redis's name.
pub(super) const COUNTED: &str = "ignore_error_stats_update";
/// The longest error message of a library.
const MESSAGE_BYTES_MAX: usize = 256;

/// A function for scripts. It returns how many of the values on top of the stack are its results.
pub(super) type Native = fn(Frame<'_>) -> c_int;

/// The call of a [`Native`]. Its arguments are numbered from 1, and stay on the stack during `'a`.
#[derive(Clone, Copy)]
pub(super) struct Frame<'a> {
    state: *mut lua_State,
    pub exchange: &'a Exchange,
}

/// A table of functions.
pub(super) fn library(lua: &Lua, functions: &[(&str, Native)]) -> mlua::Result<Table> {
    let table = lua.create_table()?;
    replace(lua, &table, functions)?;
    Ok(table)
}

/// Sets functions in a table. Each has what it replaces as its [upvalue](Frame::upvalue).
pub(super) fn replace(lua: &Lua, table: &Table, functions: &[(&str, Native)]) -> mlua::Result<()> {
    functions.iter().try_for_each(|(name, native)| {
        table.raw_set(*name, function(lua, *native, table.raw_get::<Value>(*name)?)?)
    })
}

fn function(lua: &Lua, native: Native, upvalue: impl IntoLua) -> mlua::Result<Value> {
    // SAFETY: the closure runs as a C function, whose only argument is the upvalue.
    unsafe { lua.exec_raw(upvalue, |state| enclose(state, native, 1)) }
}

/// Replaces the values on top by a function that has them as upvalues.
///
/// # Safety
/// There must be that many values, which nothing borrows, and room for one more.
pub(super) unsafe fn enclose(state: *mut lua_State, native: Native, upvalues: c_int) {
    // SAFETY: the address becomes the first upvalue, where `enter` expects it.
    unsafe {
        ffi::lua_pushlightuserdata(state, native as *mut c_void);
        ffi::lua_insert(state, -1 - upvalues);
        ffi::lua_pushcclosure(state, enter, upvalues + 1);
    }
}

unsafe extern "C-unwind" fn enter(state: *mut lua_State) -> c_int {
    // SAFETY: Lua has called this function, which `enclose` has made.
    unsafe {
        let address = ffi::lua_touserdata(state, ffi::lua_upvalueindex(1));
        std::mem::transmute::<*mut c_void, Native>(address)(Frame::of(state))
    }
}

impl<'a> Frame<'a> {
    /// # Safety
    /// The state must be the running thread of a machine during `'a`.
    #[inline]
    pub unsafe fn of(state: *mut lua_State) -> Frame<'a> {
        let mut exchange = ptr::null_mut();
        // SAFETY: the allocator's data is the address of the exchange, which outlives the state.
        unsafe {
            ffi::lua_getallocf(state, &mut exchange);
            Frame { state, exchange: &*exchange.cast() }
        }
    }

    #[inline]
    pub fn state(self) -> *mut lua_State {
        self.state
    }

    #[inline]
    pub fn stack(self) -> Stack<'a> {
        // SAFETY: the thread is running during `'a`.
        unsafe { Stack::of(self.state) }
    }

    /// The index of an upvalue. The first one is 1.
    pub const fn upvalue(number: c_int) -> c_int {
        ffi::lua_upvalueindex(number + 1)
    }

    /// The number of arguments, and of values that were pushed since.
    #[inline]
    pub fn count(self) -> c_int {
        // SAFETY: the thread is alive.
        unsafe { ffi::lua_gettop(self.state) }
    }

    /// An argument. A missing one is nil.
    #[inline]
    pub fn argument(self, at: c_int) -> Seen<'a> {
        // SAFETY: there is a value at this index, and arguments stay.
        if (1..=self.count()).contains(&at) { unsafe { self.stack().seen(at) } } else { Seen::Nil }
    }

    /// An argument that must be a string or a number.
    #[inline]
    pub fn text(self, at: c_int) -> &'a [u8] {
        let mut length = 0;
        // SAFETY: Lua checks the type. The string lives as long as the argument.
        unsafe {
            std::slice::from_raw_parts(ffi::luaL_checklstring(self.state, at, &mut length).cast(), length)
        }
    }

    /// An argument as text, if it is a string or a number.
    pub fn as_text(self, at: c_int) -> Option<&'a [u8]> {
        matches!(self.argument(at), Seen::Text(_) | Seen::Number(_)).then(|| self.text(at))
    }

    /// An argument that must be a number, or a string that contains one.
    #[inline]
    pub fn number(self, at: c_int) -> f64 {
        // SAFETY: Lua checks the type.
        unsafe { ffi::luaL_checknumber(self.state, at) }
    }

    /// An argument as Lua's own functions read an integer.
    #[inline]
    pub fn integer(self, at: c_int) -> i64 {
        // SAFETY: Lua checks the type.
        unsafe { ffi::luaL_checkinteger(self.state, at) }
    }

    #[inline]
    pub fn integer_or(self, at: c_int, default: i64) -> i64 {
        // SAFETY: Lua checks the type.
        unsafe { ffi::luaL_optinteger(self.state, at, default) }
    }

    /// An argument that must be a table.
    #[inline]
    pub fn table(self, at: c_int) -> SeenTable<'a> {
        match self.argument(at) {
            Seen::Table(table) => table,
            _ if at > self.count() => self.bad_argument(at, "table expected, got no value"),
            other => self.bad_argument(at, format_args!("table expected, got {}", other.type_name())),
        }
    }

    /// Pushes a value. Returns 1, so that results can be added up.
    #[inline]
    pub fn push(self, fill: impl FnOnce(Slot<'_>) -> Filled<'_>) -> c_int {
        self.stack().push(fill);
        1
    }

    #[inline]
    pub fn push_text(self, text: &[u8]) -> c_int {
        self.push(|slot| slot.text(text))
    }

    #[inline]
    pub fn push_number(self, number: f64) -> c_int {
        self.push(|slot| slot.number(number))
    }

    /// Puts a number before the last results.
    pub fn push_number_below(self, results: c_int, number: f64) {
        self.push_number(number);
        // SAFETY: the index is that of a value, and no value is removed.
        unsafe { ffi::lua_insert(self.state, (self.count() - results).clamp(1, self.count())) };
    }

    /// Leaves the call to the function of Lua that this one has [replaced](replace), which must have no upvalues.
    ///
    /// # Safety
    /// No argument may be used afterwards.
    pub unsafe fn call_replaced(self) -> c_int {
        // SAFETY: a C function finds its arguments where it expects them.
        unsafe {
            ffi::lua_tocfunction(self.state, Frame::upvalue(1)).map_or(0, |function| function(self.state))
        }
    }

    #[cold]
    pub fn raise(self, error: impl FnOnce(Slot<'_>) -> Filled<'_>) -> ! {
        self.push(error);
        // SAFETY: the error is on top of the stack.
        unsafe { ffi::lua_error(self.state) }
    }

    /// Raises a table with the field `err`.
    #[cold]
    pub fn refuse(self, text: impl Display) -> ! {
        self.raise(|slot| error_table(slot, message(&mut [0; _], &text).to_bytes(), false))
    }

    /// Raises a string that begins with the script's name and line.
    #[cold]
    pub fn fail(self, text: impl Display) -> ! {
        self.stack().fail(message(&mut [0; _], &text))
    }

    /// Raises Lua's standard error for a bad argument.
    #[cold]
    pub fn bad_argument(self, at: c_int, what: impl Display) -> ! {
        self.stack().reserve(3);
        // SAFETY: there is room for the parts of the message.
        unsafe { ffi::luaL_argerror(self.state, at, message(&mut [0; _], &what).as_ptr()) };
        unreachable!("Lua has raised an error")
    }
}

/// Writes as much of a text as fits into zeroed bytes.
fn message<'b>(bytes: &'b mut [u8; MESSAGE_BYTES_MAX], text: &dyn Display) -> &'b CStr {
    _ = write!(&mut bytes[..MESSAGE_BYTES_MAX - 1], "{text}");
    CStr::from_bytes_until_nul(bytes).unwrap_or_default()
}

/// Makes `{err = text}`, with a mark if INFO's errorstats has counted the failure already.
pub(super) fn error_table<'s>(slot: Slot<'s>, text: &[u8], is_counted: bool) -> Filled<'s> {
    slot.table((0, 2), |table| {
        table.field("err", |slot| slot.text(text));
        if is_counted {
            table.field(COUNTED, |slot| slot.boolean(true));
        }
    })
}
