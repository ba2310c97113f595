//! The functions of the library `string` that in Lua 5.1.5 can overflow the C stack, or run for hours without a call
//! of the hook.
#![allow(unsafe_code)]

mod class;
mod matcher;

use std::ffi::c_int;
use std::ops::Range;

use mlua::ffi;

use super::buffer::Buffer;
use super::frame::{self, Frame, Native};
use super::stack::Seen;
use matcher::{Captured, Matcher};

/// Scanning this many bytes counts as one step of work.
const SCANNED_BYTES: usize = 64;

pub(super) const FUNCTIONS: &[(&str, Native)] =
    &[("find", find), ("match", first_match), ("gmatch", gmatch), ("gsub", gsub), ("rep", rep)];

fn rep(frame: Frame<'_>) -> c_int {
    let (text, count) = (frame.text(1), frame.integer(2) as c_int);
    frame.push_written(|out| {
        if count > 0 {
            out.extend_from_slice(text);
            out.repeat_to(text.len() * count as usize);
        }
    })
}

/// An argument as a pattern, which ends at a zero.
fn pattern(frame: Frame<'_>, at: c_int) -> &[u8] {
    let text = frame.text(at);
    frame.spend(1 + text.len() / SCANNED_BYTES);
    text.split(|byte| *byte == 0).next().unwrap_or(text)
}

/// A pattern without its `^`, and whether it had one.
fn anchored(pattern: &[u8]) -> (&[u8], bool) {
    pattern.strip_prefix(b"^").map_or((pattern, false), |rest| (rest, true))
}

/// Where a search begins, counted from 0.
fn start(frame: Frame<'_>, text: &[u8]) -> usize {
    let (given, length) = (frame.integer_or(3, 1), text.len() as i64);
    (if given < 0 { given + length } else { given - 1 }).clamp(0, length) as usize
}

fn find(frame: Frame<'_>) -> c_int {
    let (text, whole) = (frame.text(1), pattern(frame, 2));
    let (from, (pattern, is_anchored)) = (start(frame, text), anchored(whole));
    let is_special =
        |byte: &u8| matches!(byte, b'^' | b'$' | b'*' | b'+' | b'?' | b'.' | b'(' | b'[' | b'%' | b'-');
    if !matches!(frame.argument(4), Seen::Nil | Seen::Boolean(false)) || !whole.iter().any(is_special) {
        return find_plain(frame, text, from);
    }
    let mut matcher = Matcher::new(frame, text);
    match matcher.search(pattern, from, is_anchored) {
        Some(found) => push_range(frame, &found) + push_captures(&matcher, matcher.count, &found),
        None => frame.push(|slot| slot.nil()),
    }
}

fn find_plain(frame: Frame<'_>, text: &[u8], from: usize) -> c_int {
    let (wanted, rest) = (frame.text(2), &text[from..]);
    let found =
        if let [byte] = wanted { memchr::memchr(*byte, rest) } else { memchr::memmem::find(rest, wanted) };
    frame.spend(found.unwrap_or(rest.len()) / SCANNED_BYTES);
    match found {
        Some(at) => push_range(frame, &(from + at..from + at + wanted.len())),
        None => frame.push(|slot| slot.nil()),
    }
}

fn push_range(frame: Frame<'_>, found: &Range<usize>) -> c_int {
    frame.push_number((found.start + 1) as f64) + frame.push_number(found.end as f64)
}

fn push_captures(matcher: &Matcher<'_>, count: usize, found: &Range<usize>) -> c_int {
    let push = |number| match matcher.captured(number, found) {
        Captured::Text(text) => matcher.frame.push_text(text),
        Captured::Position(at) => matcher.frame.push_number(at.into()),
    };
    (0..count).map(push).sum()
}

fn first_match(frame: Frame<'_>) -> c_int {
    let (text, (pattern, is_anchored)) = (frame.text(1), anchored(pattern(frame, 2)));
    let mut matcher = Matcher::new(frame, text);
    match matcher.search(pattern, start(frame, text), is_anchored) {
        Some(found) => push_captures(&matcher, matcher.count.max(1), &found),
        None => frame.push(|slot| slot.nil()),
    }
}

fn gmatch(frame: Frame<'_>) -> c_int {
    _ = (frame.text(1), frame.text(2));
    // SAFETY: the two strings and the position become the upvalues. A C function has room for two more values.
    unsafe {
        ffi::lua_settop(frame.state(), 2);
        frame.push_number(0.0);
        frame::enclose(frame.state(), next_match, 3);
    }
    1
}

fn next_match(frame: Frame<'_>) -> c_int {
    let mut matcher = Matcher::new(frame, frame.text(Frame::upvalue(1)));
    let from = frame.number(Frame::upvalue(3)) as usize;
    let Some(found) = matcher.search(pattern(frame, Frame::upvalue(2)), from, false) else { return 0 };
    frame.push_number(after(&found) as f64);
    // SAFETY: the number on top replaces the position.
    unsafe { ffi::lua_replace(frame.state(), Frame::upvalue(3)) };
    push_captures(&matcher, matcher.count.max(1), &found)
}

/// Where the search for the next match begins.
fn after(found: &Range<usize>) -> usize {
    found.end.max(found.start + 1)
}

fn gsub(frame: Frame<'_>) -> c_int {
    let (text, (pattern, is_anchored)) = (frame.text(1), anchored(pattern(frame, 2)));
    let most =
        (frame.integer_or(4, c_int::MAX.into()) as c_int).min(if is_anchored { 1 } else { c_int::MAX });
    let (template, mut matcher) = (template(frame), Matcher::new(frame, text));
    let (mut count, mut copied, mut from) = (0, 0, 0);
    frame.push_written(|out| {
        while count < most
            && let Some(found) = matcher.search(pattern, from, is_anchored)
        {
            out.extend_from_slice(&text[copied..found.start]);
            match template {
                Some(template) => write_template(out, template, &matcher, &found),
                None => write_looked_up(out, &matcher, &found),
            }
            (count, copied, from) = (count + 1, found.end, after(&found));
        }
        out.extend_from_slice(&text[copied..]);
    }) + frame.push_number(count.into())
}

/// The third argument of `gsub`, unless it is a table or a function.
fn template(frame: Frame<'_>) -> Option<&[u8]> {
    match frame.argument(3) {
        Seen::Text(_) | Seen::Number(_) => Some(frame.text(3)),
        Seen::Table(_) | Seen::Other("function") => None,
        _ => frame.bad_argument(3, "string/function/table expected"),
    }
}

fn write_template(out: &mut Buffer<'_>, template: &[u8], matcher: &Matcher<'_>, found: &Range<usize>) {
    matcher.frame.spend(1 + template.len());
    let mut bytes = template.iter().copied();
    while let Some(byte) = bytes.next() {
        match (byte == b'%').then(|| bytes.next().unwrap_or(0)) {
            Some(b'0') => out.extend_from_slice(&matcher.text[found.clone()]),
            Some(digit @ b'1'..=b'9') => match matcher.captured(usize::from(digit - b'1'), found) {
                Captured::Text(text) => out.extend_from_slice(text),
                Captured::Position(at) => out.extend_from_slice(itoa::Buffer::new().format(at).as_bytes()),
            },
            escaped => out.push(escaped.unwrap_or(byte)),
        }
    }
}

/// Writes what the table or function gives for a match.
fn write_looked_up(out: &mut Buffer<'_>, matcher: &Matcher<'_>, found: &Range<usize>) {
    let frame = matcher.frame;
    frame.spend(8);
    push_looked_up(matcher, found);
    out.extend_from_slice(match frame.argument(frame.count()) {
        Seen::Nil | Seen::Boolean(false) => &matcher.text[found.clone()],
        Seen::Text(_) | Seen::Number(_) => frame.text(frame.count()),
        other => frame.fail(format_args!("invalid replacement value (a {})", other.type_name())),
    });
    // SAFETY: the value on top has been copied.
    unsafe { ffi::lua_pop(frame.state(), 1) };
}

fn push_looked_up(matcher: &Matcher<'_>, found: &Range<usize>) {
    let state = matcher.frame.state();
    // SAFETY: a C function has room for the third argument. Both ways replace what they push by one value.
    unsafe {
        if ffi::lua_type(state, 3) == ffi::LUA_TTABLE {
            push_captures(matcher, 1, found);
            ffi::lua_gettable_(state, 3);
        } else {
            ffi::lua_pushvalue(state, 3);
            ffi::lua_call(state, push_captures(matcher, matcher.count.max(1), found), 1);
        }
    }
}
