//! The Lua library `cjson`: JSON with the settings and quirks of lua-cjson 2.1
//! (<https://kyne.au/~mark/software/lua-cjson-manual.html>).
//!
//! If a script changes the settings, they stay changed for later scripts, as in Redis. Each library of functions has
//! settings of its own (`prelude.lua`).
#![allow(unsafe_code)]

mod decode;
mod encode;
mod number;
mod tokens;

use std::cell::Cell;
use std::ffi::{CStr, c_int};

use mlua::ffi;

use super::frame::{self, Frame, Native};
use super::stack::Seen;

/// Upper limit for the depth that a script may set, because the machine's stack is limited.
const DEPTH_MAX: i64 = 2000;

/// The settings of the library.
#[derive(Debug)]
struct Settings {
    sparse_convert: Cell<bool>,
    sparse_ratio: Cell<i64>,
    sparse_safe: Cell<i64>,
    encode_depth_max: Cell<i64>,
    decode_depth_max: Cell<i64>,
    /// Number of significant digits of encoded numbers.
    precision: Cell<i64>,
    keep_buffer: Cell<bool>,
    encode_invalid: Cell<Invalid>,
    decode_invalid: Cell<bool>,
}

/// What to do with numbers that JSON does not allow.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum Invalid {
    Refused,
    Written,
    Null,
}

impl Default for Settings {
    fn default() -> Settings {
        Settings {
            sparse_convert: Cell::new(false),
            sparse_ratio: Cell::new(2),
            sparse_safe: Cell::new(10),
            encode_depth_max: Cell::new(1000),
            decode_depth_max: Cell::new(1000),
            precision: Cell::new(14),
            keep_buffer: Cell::new(true),
            encode_invalid: Cell::new(Invalid::Refused),
            decode_invalid: Cell::new(true),
        }
    }
}

/// Each has its settings as its upvalue.
const FUNCTIONS: &[(&CStr, Native)] = &[
    (c"encode", |frame| encode::encode(with_one_argument(frame), settings(frame))),
    (c"decode", |frame| decode::decode(with_one_argument(frame), settings(frame))),
    (c"encode_sparse_array", encode_sparse_array),
    (c"encode_max_depth", |frame| integer(frame, &settings(frame).encode_depth_max, i32::MAX)),
    (c"decode_max_depth", |frame| integer(frame, &settings(frame).decode_depth_max, i32::MAX)),
    (c"encode_number_precision", |frame| integer(frame, &settings(frame).precision, 14)),
    (c"encode_keep_buffer", |frame| truth(frame, &settings(frame).keep_buffer)),
    (c"decode_invalid_numbers", |frame| truth(frame, &settings(frame).decode_invalid)),
    (c"encode_invalid_numbers", encode_invalid_numbers),
    (c"new", new),
];

/// Makes the library's table, with settings of its own.
pub(super) fn new(frame: Frame<'_>) -> c_int {
    let state = frame.state();
    // SAFETY: a C function has room for the settings, the table and a function's two upvalues. Lua aligns the
    // block for any number, and the settings need not be dropped.
    unsafe {
        ffi::lua_newuserdata(state, size_of::<Settings>()).cast::<Settings>().write(Settings::default());
        push_constants(frame);
        for (name, native) in FUNCTIONS {
            ffi::lua_pushvalue(state, -2);
            frame::enclose(state, *native, 1);
            ffi::lua_setfield(state, -2, name.as_ptr());
        }
    }
    1
}

fn push_constants(frame: Frame<'_>) {
    frame.push(|slot| {
        slot.table((0, 0), |table| {
            table.field("null", |slot| slot.null());
            table.field("_NAME", |slot| slot.text(b"cjson"));
            table.field("_VERSION", |slot| slot.text(b"2.1.0"));
        })
    });
}

fn settings(frame: Frame<'_>) -> &Settings {
    // SAFETY: only functions that `new` has made ask for them, and keep them alive.
    unsafe { &*ffi::lua_touserdata(frame.state(), Frame::upvalue(1)).cast() }
}

fn with_one_argument(frame: Frame<'_>) -> Frame<'_> {
    if frame.count() == 1 { frame } else { frame.bad_argument(1, "expected 1 argument") }
}

fn at_most(frame: Frame<'_>, count: c_int) {
    if frame.count() > count {
        frame.bad_argument(count + 1, "found too many arguments");
    }
}

/// Changes a setting, unless the argument is nil.
fn set_integer(frame: Frame<'_>, at: c_int, setting: &Cell<i64>, (min, max): (i32, i32)) {
    if matches!(frame.argument(at), Seen::Nil) {
        return;
    }
    let value = frame.number(at) as i64;
    if value < i64::from(min) || value > i64::from(max) {
        frame.bad_argument(at, format_args!("expected integer between {min} and {max}"));
    }
    setting.set(value);
}

fn integer(frame: Frame<'_>, setting: &Cell<i64>, max: i32) -> c_int {
    at_most(frame, 1);
    set_integer(frame, 1, setting, (1, max));
    frame.push_number(setting.get() as f64)
}

/// The first argument, unless it is nil.
fn given_truth(frame: Frame<'_>) -> Option<bool> {
    match frame.argument(1) {
        Seen::Nil => None,
        Seen::Boolean(value) => Some(value),
        Seen::Text(b"on") => Some(true),
        Seen::Text(b"off") => Some(false),
        _ => frame.bad_argument(1, format_args!("invalid option '{}'", frame.text(1).escape_ascii())),
    }
}

fn truth(frame: Frame<'_>, setting: &Cell<bool>) -> c_int {
    at_most(frame, 1);
    setting.set(given_truth(frame).unwrap_or(setting.get()));
    frame.push(|slot| slot.boolean(setting.get()))
}

fn encode_sparse_array(frame: Frame<'_>) -> c_int {
    let Settings { sparse_convert, sparse_ratio, sparse_safe, .. } = settings(frame);
    at_most(frame, 3);
    sparse_convert.set(given_truth(frame).unwrap_or(sparse_convert.get()));
    set_integer(frame, 2, sparse_ratio, (0, i32::MAX));
    set_integer(frame, 3, sparse_safe, (0, i32::MAX));
    frame.push(|slot| slot.boolean(sparse_convert.get()))
        + frame.push_number(sparse_ratio.get() as f64)
        + frame.push_number(sparse_safe.get() as f64)
}

fn encode_invalid_numbers(frame: Frame<'_>) -> c_int {
    let setting = &settings(frame).encode_invalid;
    at_most(frame, 1);
    if let Seen::Text(b"null") = frame.argument(1) {
        setting.set(Invalid::Null);
    } else if let Some(is_written) = given_truth(frame) {
        setting.set(if is_written { Invalid::Written } else { Invalid::Refused });
    }
    frame.push(|slot| match setting.get() {
        Invalid::Null => slot.text(b"null"),
        other => slot.boolean(other == Invalid::Written),
    })
}
