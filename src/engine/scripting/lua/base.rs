//! Functions of Lua's base library that need more checks than Lua 5.1.5 has, and helpers of `prelude.lua`.
#![allow(unsafe_code)]

use std::ffi::{CStr, c_char, c_int, c_void};

use mlua::ffi::{self, lua_State};

use super::exchange::Task;
use super::frame::{Frame, Native};
use super::globals;
use super::stack::Seen;

/// The name of the chunk `prelude.lua`.
pub(super) const PRELUDE: &str = "=seawall";
/// The parser gets this much at once. It takes quadratic time for some texts.
const PIECE_BYTES: usize = 1024;
/// The place of an error is sought in this many levels. Each tail call leaves one.
const LEVELS_MAX: c_int = 1000;

pub(super) const GLOBALS: &[(&str, Native)] =
    &[("loadstring", loadstring), ("collectgarbage", collectgarbage), ("pcall", pcall), ("xpcall", xpcall)];

/// The hook's count begins at 0 in each coroutine, so short ones would never be seen.
pub(super) const COROUTINES: &[(&str, Native)] = &[("create", counted), ("wrap", counted)];

pub(super) const HELPERS: &[(&str, Native)] = &[
    ("where", place),
    ("compile", compile_order),
    ("clock", clock),
    ("is_stopped", |frame| frame.push(|slot| slot.boolean(frame.exchange.stop_text().is_some()))),
    ("assigns", |frame| frame.push(|slot| slot.boolean(globals::assigns(frame.text(1))))),
];

fn clock(frame: Frame<'_>) -> c_int {
    let start = frame.exchange.run.borrow().time_us as f64 / 1e6;
    frame.push_number(start + frame.exchange.pace.elapsed().as_secs_f64())
}

/// What a script tells the collector holds only until the script ends.
fn collectgarbage(frame: Frame<'_>) -> c_int {
    if !matches!(frame.argument(1), Seen::Text(b"count")) {
        frame.exchange.heap.needs_reset.set(true);
        frame.exchange.heap.has_usual_collector.set(false);
    }
    counted(frame)
}

fn counted(frame: Frame<'_>) -> c_int {
    frame.spend_much();
    // SAFETY: the call ends here.
    unsafe { frame.call_replaced() }
}

fn pcall(frame: Frame<'_>) -> c_int {
    // SAFETY: the function and its arguments come after a new first value, for which a C function has room.
    unsafe {
        ffi::luaL_checkany(frame.state(), 1);
        ffi::lua_pushboolean(frame.state(), 1);
        ffi::lua_insert(frame.state(), 1);
        call_protected(frame, 1, 0)
    }
}

fn xpcall(frame: Frame<'_>) -> c_int {
    // SAFETY: a C function has room for these four values: function, handler, `true`, and the function again.
    unsafe {
        ffi::lua_settop(frame.state(), 2);
        ffi::lua_pushboolean(frame.state(), 1);
        ffi::lua_pushvalue(frame.state(), 1);
        call_protected(frame, 3, 2)
    }
}

/// Lua 5.1.5 pushes the status after the call, when the results may have taken all room.
///
/// # Safety
/// One of the first values, `status`, must be `true`, and be followed by a function. `handler` is 0 or below it.
unsafe fn call_protected(frame: Frame<'_>, status: c_int, handler: c_int) -> c_int {
    // SAFETY: a failed call leaves only its error, so there is room again.
    unsafe {
        if ffi::lua_pcall(frame.state(), frame.count() - status - 1, ffi::LUA_MULTRET, handler) != 0 {
            ffi::lua_pushboolean(frame.state(), 0);
            ffi::lua_replace(frame.state(), status);
        }
    }
    frame.count() - status + 1
}

fn loadstring(frame: Frame<'_>) -> c_int {
    let text = frame.text(1);
    let name = if matches!(frame.argument(2), Seen::Nil) { text } else { frame.text(2) };
    // SAFETY: a zero follows each string of Lua.
    compile(frame, text, unsafe { CStr::from_ptr(name.as_ptr().cast()) })
}

/// Compiles the source that the driver has passed.
fn compile_order(frame: Frame<'_>) -> c_int {
    // SAFETY: nothing changes the source during an order. A guard would stay borrowed for good if Lua raised.
    let source: &[u8] = unsafe { &*frame.exchange.source.as_ptr() };
    // Skips a first line with `#!`, but keeps its newline, so that line numbers stay right.
    let start =
        if source.starts_with(b"#!") { memchr::memchr(b'\n', source).unwrap_or(source.len()) } else { 0 };
    let name = if frame.exchange.task.get() == Task::Load { c"@user_function" } else { c"@user_script" };
    compile(frame, &source[start..], name)
}

struct Source<'a> {
    frame: Frame<'a>,
    next: &'a [u8],
    rest: std::slice::Chunks<'a, u8>,
}

/// Pushes the function, or nil and Lua's message.
fn compile(frame: Frame<'_>, text: &[u8], name: &CStr) -> c_int {
    // Lua knows bytecode by its first byte, and does not check it. After a space everything is read as text.
    let mut source = Source { frame, next: b" ", rest: text.chunks(PIECE_BYTES) };
    frame.push(|slot| slot.nil());
    // SAFETY: `read` gets the source, which outlives the call. A C function has room for the result.
    let status = unsafe { ffi::lua_load(frame.state(), read, (&raw mut source).cast(), name.as_ptr()) };
    if frame.exchange.stop_text().is_some() {
        frame.stop();
    }
    if status == 0 { 1 } else { 2 }
}

/// It must not let the collector run, from which the parser does not protect the chunk's name.
unsafe extern "C-unwind" fn read(
    _: *mut lua_State,
    source: *mut c_void,
    length: *mut usize,
) -> *const c_char {
    // SAFETY: `compile` has passed the source, and Lua the place for the length.
    let (source, length) = unsafe { (&mut *source.cast::<Source<'_>>(), &mut *length) };
    let piece = std::mem::replace(&mut source.next, source.rest.next().unwrap_or_default());
    *length = if source.frame.report_time(0) { piece.len() } else { 0 };
    piece.as_ptr().cast()
}

/// The chunk's name and the line of the innermost stack frame that is neither C nor `prelude.lua`.
fn place(frame: Frame<'_>) -> c_int {
    // SAFETY: zeros are a valid record, which Lua fills for a level that exists. The name lives as long as that level.
    unsafe {
        let mut info: ffi::lua_Debug = std::mem::zeroed();
        for level in 1..LEVELS_MAX {
            if ffi::lua_getstack(frame.state(), level, &mut info) == 0 {
                break;
            }
            ffi::lua_getinfo(frame.state(), c"Sl".as_ptr(), &mut info);
            let name = CStr::from_ptr(info.source).to_bytes();
            if info.currentline >= 0 && name != PRELUDE.as_bytes() {
                return frame.push_text(name) + frame.push_number(info.currentline.into());
            }
        }
    }
    0
}
