//! `unpack`, and the functions of the library `table` whose time the table's memory does not bound. A table with 31
//! elements can have a length of a billion. Like Lua, these cut indexes to a C `int`.
#![allow(unsafe_code)]

use std::ffi::c_int;

use mlua::ffi;

use super::frame::{self, Frame, Native};
use super::stack::{Seen, SeenTable};

/// Lua's sort takes quadratic time at worst. Up to this many short values are sorted without counting.
const UNCOUNTED_VALUES_MAX: usize = 16_384;
/// A string counts as another value for each multiple of this length.
const VALUE_BYTES: usize = 256;

pub(super) const GLOBALS: &[(&str, Native)] = &[("unpack", unpack)];
pub(super) const FUNCTIONS: &[(&str, Native)] =
    &[("insert", insert), ("remove", remove), ("sort", sort), ("foreach", visit), ("foreachi", visit)];

/// That of Lua 5.1.5 writes beyond the stack if the count overflows.
fn unpack(frame: Frame<'_>) -> c_int {
    let (state, length) = (frame.state(), frame.table(1).border() as i64);
    let (first, last) = (frame.integer_or(2, 1) as c_int, frame.integer_or(3, length) as c_int);
    let count = c_int::try_from((i64::from(last) - i64::from(first) + 1).max(0)).ok();
    // SAFETY: the first argument is a table, and the stack has room for each value that is pushed.
    unsafe {
        let Some(count) = count.filter(|count| ffi::lua_checkstack(state, *count) != 0) else {
            frame.fail("too many results to unpack")
        };
        (0..count).for_each(|offset| ffi::lua_rawgeti_(state, 1, first + offset));
        count
    }
}

fn insert(frame: Frame<'_>) -> c_int {
    let end = (frame.table(1).border() as c_int).wrapping_add(1);
    let at = match frame.count() {
        2 => end,
        3 => frame.integer(2) as c_int,
        _ => frame.fail("wrong number of arguments to 'insert'"),
    };
    // SAFETY: the first argument is a table, and the last one the value.
    unsafe {
        (at..end).rev().for_each(|from| copy(frame, from, from + 1));
        ffi::lua_rawseti_(frame.state(), 1, at);
    }
    0
}

fn remove(frame: Frame<'_>) -> c_int {
    let last = frame.table(1).border() as c_int;
    let at = frame.integer_or(2, last.into()) as c_int;
    if !(1..=last).contains(&at) {
        return 0;
    }
    // SAFETY: the first argument is a table, and a C function has room for two values.
    unsafe {
        ffi::lua_rawgeti_(frame.state(), 1, at);
        (at..last).for_each(|to| copy(frame, to + 1, to));
        ffi::lua_pushnil(frame.state());
        ffi::lua_rawseti_(frame.state(), 1, last);
    }
    1
}

/// # Safety
/// The first argument must be a table, and there must be room for a value.
#[inline]
unsafe fn copy(frame: Frame<'_>, from: c_int, to: c_int) {
    frame.spend(1);
    // SAFETY: the value is pushed and popped.
    unsafe {
        ffi::lua_rawgeti_(frame.state(), 1, from);
        ffi::lua_rawseti_(frame.state(), 1, to);
    }
}

fn sort(frame: Frame<'_>) -> c_int {
    let weight = weight(&frame.table(1));
    frame.spend(weight);
    if weight <= UNCOUNTED_VALUES_MAX || !matches!(frame.argument(2), Seen::Nil) {
        return visit(frame);
    }
    // SAFETY: the comparison becomes the second argument, and the call ends here.
    unsafe {
        ffi::lua_settop(frame.state(), 1);
        frame::enclose(frame.state(), is_less, 0);
        frame.call_replaced()
    }
}

/// The number of short values that take as long to sort.
fn weight(table: &SeenTable<'_>) -> usize {
    let count = table.border();
    let has_texts = count <= UNCOUNTED_VALUES_MAX && table.element(1, |first| matches!(first, Seen::Text(_)));
    let bytes = |at| table.element(at, |value| value.text_bytes());
    count + if has_texts { (1..=count).map(bytes).sum::<usize>() / VALUE_BYTES } else { 0 }
}

fn is_less(frame: Frame<'_>) -> c_int {
    frame.spend(1 + frame.argument(1).text_bytes() / VALUE_BYTES);
    // SAFETY: only the sort calls this function, with two values.
    let is_less = unsafe { ffi::lua_lessthan(frame.state(), 1, 2) != 0 };
    frame.push(|slot| slot.boolean(is_less))
}

/// For a function that calls its second argument in a loop. The hook does not see the calls of a C function.
fn visit(frame: Frame<'_>) -> c_int {
    // SAFETY: the second argument is replaced by a function that has it as its upvalue, and the call ends here.
    unsafe {
        if ffi::lua_iscfunction(frame.state(), 2) != 0 {
            ffi::lua_settop(frame.state(), 2);
            frame::enclose(frame.state(), call_counted, 1);
        }
        frame.call_replaced()
    }
}

fn call_counted(frame: Frame<'_>) -> c_int {
    frame.spend_much();
    // SAFETY: a C function has room for the upvalue, which is called with all arguments.
    unsafe {
        ffi::lua_pushvalue(frame.state(), Frame::upvalue(1));
        ffi::lua_insert(frame.state(), 1);
        ffi::lua_call(frame.state(), frame.count() - 1, 1);
    }
    1
}
